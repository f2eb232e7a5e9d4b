//! Runs a node: calls it, and carries out its actions on streams, UDP, health checks and the disk.

pub mod client_questions;
pub mod client_streams;
pub mod disk;
mod ended_connections;
pub mod executor;
mod former_names;
pub mod health_checks;
mod node_driver;
mod node_reports;
pub mod outgoing;
pub mod peer_links;
mod reserve_switch;
pub mod task_wait;
pub mod ticks;
pub mod udp_push;
pub mod unusable_addresses;
