//! Rollouts. `rollcall-rollout` decides, the store has the state, and its leader is the one driver.
//!
//! | file | contents |
//! |---|---|
//! | `state` | this member's copy of the rows, and the metrics |
//! | `survey`, `traces` | finds listeners and their instances, and asks health paths; collects fetches and ends of listeners |
//! | `limits` | how many may be open |
//! | `transition` | writes the next state |
//! | `preview`, `start`, `control`, `status`, `backup` | the use cases |
//! | `driver` | the tasks of the leader |

pub(crate) mod backup;
pub mod control;
pub mod driver;
pub(crate) mod limits;
pub mod preview;
pub mod start;
pub(crate) mod state;
pub mod status;
pub(crate) mod survey;
pub(crate) mod traces;
mod transition;
