//! The decisions of a rollout.

mod plan;

pub use plan::{Plan, StepSize};
