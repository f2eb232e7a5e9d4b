//! Tasks that must not wait behind clients: the traffic between members, and the tick.
//!
//! tokio has no priorities, and a second runtime would cost each write a wake-up of another thread. So these tasks share the
//! workers with clients while the queue is short, and move to a reserve runtime while it is long.

mod movable_task;
mod tasks;

pub use self::tasks::{Placement, PriorityTasks};
