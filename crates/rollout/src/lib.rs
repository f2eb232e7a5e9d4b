//! The decisions of a rollout, which `docs/use/rollouts.md` describes for users. The crate has no I/O and reads no clock.
//!
//! ```text
//! listeners, instances -> join -> survey -> choice of units --------------\
//!                                    \                                     -> next rollout (a row of the store)
//! events of instances, traces ------> signs -> troubles -> watch (leader) /
//! ```
//!
//! | word | meaning |
//! |---|---|
//! | unit | the fewest listeners that can get a content alone: an address, a connection, or the long polls of an address |
//! | group | the units of one application, as far as that can be told |
//! | host | the address of listeners, with the instances that may be theirs |
//! | trace | a fetch of the content, or the end of a listener that had it |
//! | supposed move | such an end at an unresponsive node, which clients leave although they live |

mod choice;
mod join;
mod plan;
mod preview;
mod rollout;
mod sign;
mod signs;
mod survey;
mod transitions;
mod troubles;
mod view;
mod watch;
mod watched_services;
mod wording;

pub use join::{Join, Listener, Publisher, Registration};
pub use plan::{Plan, StepSize};
pub use rollout::Rollout;
pub use sign::{EVENT_KINDS, Trace};
pub use survey::{Endpoint, Survey};
pub use transitions::Obstacle;
pub use troubles::Clocks;
pub use watch::Watch;
pub use watched_services::WatchedServices;
pub use wording::finding;
