//! Rollouts. `rollcall-rollout` decides, the store has the state, and its leader is the one driver.
//!
//! A rollout is one row in the store, together with a gray release by address for each file, which can also name single connections. One
//! command changes both if the row's revision is unchanged, and adds a notice from which events and webhooks are made.
//!
//! The driver surveys the listeners of all members, reads the events of instances, and collects traces: each member notes who has
//! fetched the content, and which listeners have ended with it. `rollcall-rollout` turns these observations into the next state,
//! and the preview rehearses the same transitions. Observations are only in memory, so a new leader reads the journal and the
//! traces, and restarts the wait of the current step.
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
