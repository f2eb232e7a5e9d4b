//! The decisions of a rollout, which `docs/use/rollouts.md` describes for users. The crate has no I/O and reads no clock.
//!
//! ```text
//! events of instances -> signs \
//!                               -> watch (the leader's memory) -> next rollout (a row of the store)
//! listeners and probes -> survey /
//! ```

mod plan;
mod rollout;
mod sign;
mod survey;
mod watch;
mod wording;

pub use plan::{Plan, StepSize};
pub use rollout::{Chosen, Obstacle, Rollout};
pub use sign::EVENT_KINDS;
pub use survey::{Address, Survey};
pub use watch::{Clocks, Watch};
pub use wording::finding;
