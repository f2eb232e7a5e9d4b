//! TLS with real nodes: for clients, for the commands of `rollcall`, and between members. `docs/tls.md` says what is
//! promised. The official clients are in `tests/clients.rs`.

mod caller;
mod commands;
mod cost;
mod members;
mod ports;
