//! Runs a node as a program: its log, its runtime and its exit code.

use std::process::ExitCode;

use rollcall_cli::{BAD_SETTINGS, complain};
use rollcall_os::memory_use::{self, MemoryLimit};
use rollcall_settings::Config;
use tracing::warn;

use crate::log::{self, Log};
use crate::process;
use crate::start_error::StartError;

/// Hands the arguments to the command line, and starts a node when they name no subcommand. `version` is what `--version`
/// prints after the name.
pub fn main(version: &str) -> ExitCode {
    rollcall_cli::run(std::env::args_os(), version, serve)
}

/// Starts the log, and runs a node until it ends.
fn serve(config: Config) -> ExitCode {
    // The guard writes the last lines when the process ends.
    let (log, _guard) = match log::start(&config) {
        Ok(log) => log,
        Err(error) => {
            complain(format_args!("wrong setting: log_level: {error}"));
            return ExitCode::from(BAD_SETTINGS);
        }
    };
    match run(config, log) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            complain(format_args!("{error:#}"));
            match error.downcast_ref() {
                Some(StartError::FirstStart(_)) => ExitCode::from(BAD_SETTINGS),
                _ => ExitCode::FAILURE,
            }
        }
    }
}

fn run(config: Config, log: Log) -> anyhow::Result<()> {
    config.memory_limit.try_bytes()?;
    if config.memory_limit != MemoryLimit::Bytes(0) && memory_use::resident().is_none() {
        warn!("memory_limit has no effect: without the /proc of Linux, the node cannot measure its memory");
    }
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(config.worker_threads)
        // Tasks overflow into the shared queue. By default they would wait there for seconds, while newer ones pass them.
        .global_queue_interval(2)
        .thread_name("rollcall")
        .enable_all()
        .build()?;
    let result = runtime.block_on(process::run(config, log));
    runtime.shutdown_background(); // Only connections that did not end in time are left.
    Ok(result?)
}
