//! The bridge to a running Nacos: its start and end, its status, and the configurations. [`mirror`] has the instances.
//!
//! Nacos is the home of configurations. A write goes there first. Whatever is applied here has the condition that the
//! configuration is unchanged since before Nacos was asked, so an old answer never undoes a newer write.
//!
//! The bridge is one row in the store, which each member watches. The leader copies changes from Nacos, and the store refuses all
//! other writes of configurations while the bridge runs. The store also keeps the last agreement of both sides on each configuration,
//! with the time that Nacos had for its content, and the counts of removals. With them, `holds` tells an accident at Nacos from a
//! change, also after a restart or under a new leader.
//!
//! | file | job |
//! | --- | --- |
//! | `hooks`, `attached` | what the features of a node call; finds the state in them |
//! | `state`, `error` | what the store says, and the metrics; failures |
//! | `nacos` | the way to Nacos |
//! | `link` | copies one configuration |
//! | `write_through` | passes writes to Nacos, and looks up misses |
//! | `comparison`, `sides` | compare the configurations of both sides; all else |
//! | `agreements`, `holds` | what is remembered of Nacos; what is not copied after an accident there |
//! | `copier`, `listener` | the leader's copying: by lists, and by pushes |
//! | `lifecycle` | starts and stops all that as the store says |
//! | `preflight`, `start`, `push`, `finish` | checks a Nacos; the use cases of these names |
//! | `hidden_registrations` | the overrides that a push needs |
//! | `status`, `survey`, `applications`, `findings` | the status; what is still at Nacos; clients by application; the verdict |

mod agreements;
mod applications;
mod attached;
mod comparison;
mod copier;
mod error;
mod findings;
mod finish;
mod hidden_registrations;
mod holds;
mod hooks;
mod lifecycle;
mod link;
mod listener;
mod mirror;
mod nacos;
mod preflight;
mod push;
mod sides;
mod start;
mod state;
mod status;
mod survey;
mod write_through;

pub use finish::{finish, prune};
pub use hooks::{QUESTIONS, attach};
pub use lifecycle::run;
pub use mirror::members::hand_over;
pub use push::push;
pub use start::start;
pub use status::{describe, status};
