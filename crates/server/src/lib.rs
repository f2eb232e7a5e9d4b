//! The Rollcall process: puts the parts of a node together, starts them and ends them.

#[cfg(test)]
mod former_names_tests;
pub mod log;
#[cfg(test)]
mod metrics_tests;
mod ports;
pub mod process;
pub mod program;
mod readiness_log;
pub mod service_manager;
pub mod shutdown;
pub mod start_error;
mod started_line;
