//! The naming half of a bridge to Nacos as a state machine, without I/O and without a clock. See `docs/internals/mirroring.md`.
//!
//! | file | decides |
//! | --- | --- |
//! | `links` | which connections are open, and when each may send |
//! | `comparison` | how a list of Nacos changes the mirrored rows |
//! | `import` | when a service is subscribed and read |
//! | `batch` | which rows the next registration has, and which ones Nacos refuses |
//! | `export` | at which Nacos nodes a service is registered, and when it is withdrawn |
//! | `machine` | which services need a look |

mod batch;
mod comparison;
mod export;
mod import;
mod links;
mod machine;
mod member;
mod message;
mod report;

pub use machine::{Machine, TICK};
pub use member::{Member, Role};
pub use message::{Action, Failure, ID_PREFIX, LinkEvent, LinkId, NacosList, Request};
pub use report::{Refused, ServiceReport, Totals};
