//! The Rollcall process: puts the parts of a node together, starts them and ends them.
//!
//! Begin with [`program::main`]. It leaves subcommands to `rollcall_cli`. For a node, it starts the log and the runtime,
//! and calls [`process::run`]. That binds the ports and starts a [`process::Process`], which tests also run in a
//! simulated network. A [`start_error::StartError`] says why a node cannot start or go on.
//!
//! Before the process ends, [`shutdown::drain`] asks its clients to move to other members. `service_manager` keeps
//! systemd informed.

mod client_app;
mod data_dir;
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
