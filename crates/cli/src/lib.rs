//! The command line: its arguments, and one module for each subcommand. Reaches nodes only through their ports.
//!
//! | files | contents |
//! |---|---|
//! | `run.rs`, `exit_code.rs` | runs a command, and gives its exit code |
//! | `arguments.rs`, `common_flags.rs` | the tree of subcommands; the flags that several of them have |
//! | `examples.rs` | the examples in the help of commands |
//! | `invocation.rs`, `error.rs` | what a command works with and returns; why it fails |
//! | `typed_name.rs` | the forms in which commands take the name of a service or a configuration |
//! | `connection/`, `password.rs` | the way to nodes: addresses, failover, credentials, the native API |
//! | `library.rs` | `rollcall-client`, for commands that go on running |
//! | `output/`, `progress.rs` | what commands print |
//! | `naming/`, `journal/`, `cluster/`, `config/`, `users/` | the commands of one area each |
//! | all others | one subcommand each |

mod ai;
mod arguments;
mod artifacts;
mod backup;
mod bridge;
mod cluster;
mod common_flags;
mod completion;
mod config;
mod connection;
mod demo;
mod drained_calls;
mod error;
mod examples;
#[cfg(test)]
mod examples_tests;
mod exit_code;
mod groups;
mod health;
mod invocation;
mod journal;
mod library;
mod login;
#[cfg(test)]
mod manual_tests;
mod migrate;
mod naming;
mod output;
mod password;
mod progress;
mod register;
mod restore;
mod run;
mod settings;
mod site_remarks;
mod sites;
mod store;
mod temporary_file;
mod terminal;
mod typed_name;
mod users;
mod verify;
mod webhooks;

pub use exit_code::BAD_SETTINGS;
pub use output::colour::is_wanted as wants_colour;
pub use output::complain;
pub use run::run;
