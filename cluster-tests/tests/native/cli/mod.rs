//! The command line, as people use it: in a shell, with real nodes.

mod configurations;
mod connecting;
mod free_ports;
mod manual;
mod output;
mod register;
mod services;
mod shell;
