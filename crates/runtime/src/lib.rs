//! Runs a node: calls it, and carries out its actions on streams, UDP, health checks and the disk.
//!
//! `rollcall_node` has no I/O and no clock; this crate gives it both. Begin with [`executor::Executor::with_node`], which
//! calls the node with the current time, and then performs the resulting actions in order. [`ticks::start`] runs the work
//! that is due without a request.
//!
//! | modules | contents |
//! |---|---|
//! | `client_streams`, `outgoing`, `client_questions` | the queue of each gRPC stream, its messages, and questions that await a response |
//! | `udp_push` | pushes to 1.x clients |
//! | `peer_links` | [`peer_links::PeerLinks`], the way to other members, which `rollcall_peer` implements |
//! | `health_checks` | probes persistent instances |
//! | `disk` | operator data, the snapshot of ephemeral instances, and the last member list |
//! | `task_wait`, `reserve_switch` | measures load and memory; moves the tasks with priority off busy workers |

pub mod client_questions;
pub mod client_streams;
pub mod disk;
mod ended_connections;
pub mod executor;
pub mod health_checks;
mod node_driver;
mod node_reports;
pub mod operator_writes;
pub mod outgoing;
pub mod peer_links;
mod reserve_switch;
pub mod task_wait;
pub mod ticks;
pub mod udp_push;
pub mod unusable_addresses;
