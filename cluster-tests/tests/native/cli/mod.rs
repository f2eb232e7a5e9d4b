//! The command line, as people use it: in a shell, with real nodes.

mod applications;
mod configurations;
mod connecting;
mod folders;
mod free_ports;
pub(crate) mod manual;
mod names;
mod output;
mod problems_of_nodes;
mod problems_of_subscribers;
#[cfg(feature = "all")]
mod recipes;
mod refused_listening;
mod register;
#[cfg(feature = "extended")]
mod saved_contents;
mod services;
pub(crate) mod shell;
mod status;
#[cfg(feature = "extended")]
mod task_pages;
mod tutorial;
mod versions;
mod why;
