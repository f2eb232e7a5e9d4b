//! Tasks that must not wait behind clients: the traffic between members, and the tick.
//!
//! tokio has no priorities, and a second runtime would cost each write a wake-up of another thread. So these tasks share the
//! workers with clients while the queue is short, and move to a reserve runtime while it is long.
//!
//! The reserve works under three conditions:
//!
//! - A connection polls every direction in which it waits again after a move. Registering its socket with the other runtime
//!   drops both of its wakers.
//! - No task relies on a running timer to move with it. That timer stays with the former runtime, and may fire late.
//! - tokio's queues behave as they do now, which tokio does not promise. The measured wait and the detection of hanging workers
//!   depend on that, so run the tests of overload after each upgrade of tokio.

mod movable_task;
mod tasks;

pub use self::tasks::{Placement, PriorityTasks};
