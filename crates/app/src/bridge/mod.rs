//! The bridge to a running Nacos: its start and end, its status, and the configurations. [`crate::mirror`] has the instances.
//!
//! Nacos is the home of configurations. A write goes there first. Whatever is applied here has the condition that the
//! configuration is unchanged since before Nacos was asked, so an old answer never undoes a newer write.
//!
//! | file | job |
//! | --- | --- |
//! | `state`, `health`, `error` | what the store says, and the metrics; the problems of the overview; failures |
//! | `nacos` | the way to Nacos |
//! | `link` | copies one configuration |
//! | `write_through` | passes writes to Nacos, and looks up misses |
//! | `comparison`, `sides` | compare the configurations of both sides; all else |
//! | `marks`, `holds` | what is remembered of Nacos; what is not copied after an accident there |
//! | `copier`, `listener` | the leader's copying: by lists, and by pushes |
//! | `lifecycle` | starts and stops all that as the store says |
//! | `preflight`, `start`, `push`, `finish` | checks a Nacos; the use cases of these names |
//! | `status`, `survey`, `applications`, `findings` | the status; what is still at Nacos; clients by application; the verdict |

pub(crate) mod applications;
mod comparison;
mod copier;
mod error;
mod findings;
mod finish;
pub(crate) mod health;
mod holds;
mod lifecycle;
mod link;
mod listener;
mod marks;
mod nacos;
mod preflight;
mod push;
mod sides;
mod start;
pub(crate) mod state;
mod status;
mod survey;
mod write_through;

pub use finish::{finish, prune};
pub use lifecycle::run;
pub(crate) use lifecycle::take;
pub use push::push;
pub use start::start;
pub use status::{describe, status};
