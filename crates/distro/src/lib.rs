//! Distro: the replication between the members of a cluster.
//!
//! Every member keeps a log of what it writes, and each peer reads it. Digests in the same stream prove that both hold
//! the same rows. Pure: no I/O, no runtime, no clock. Depends on `rollcall-core` only; `rollcall-node` drives it.
//!
//! | files | subject |
//! |---|---|
//! | `message/`, `codec`, `disk_format`, `batches` | what members say to each other and keep on disk, and its bytes |
//! | `faults`, `config`, `turn` | settings, and what a call carries and asks for |
//! | `lifecycle`, `epoch`, `replication_log`, `this_member` | this member: may it serve, which process is it, what has it written |
//! | `members` | the other members: the list, who lives, who owns what |
//! | `links/` | what flows between two members: the log, snapshots and anti-entropy |
//! | `orphans` | rows of members that do not live |
//! | `start` | the readiness gate of a starting member, and the disk snapshot |
//! | `quorum_monitor` | whose data arrive, and whether the lists of this member are confirmed |
//! | `hold_down` | when a member that was impaired owns services again |
//! | `engine` | all of this together |
//!
//! Each file uses only files below it: `engine`, then `links`, then `start`, and so on up this table.

mod batches;
pub mod codec;
mod config;
pub mod disk_format;
mod engine;
mod epoch;
mod faults;
mod hold_down;
mod lifecycle;
mod links;
mod members;
pub mod message;
mod orphans;
mod quorum_monitor;
mod replication_log;
mod start;
mod this_member;
mod turn;

pub use config::{DistroConfig, LOG_BYTES, ROWS_AT_A_TIME};
pub use engine::Engine;
pub use engine::changes::LacksSelf;
pub use faults::{Fault, Faults};
pub use lifecycle::{ServingSource, Stage};
pub use links::LinkError;
pub use links::inbound::LinkId;
pub use links::repair_reports::Repair;
pub use members::member::{Impairment, Member, MemberState, ProbeResult};
pub use members::service_owner::OwnershipView;
pub use members::sides::Sides;
pub use members::table::MAX_MEMBERS;
pub use members::watch::Death;
pub use replication_log::Log;
pub use start::disk_snapshot_loader::DISK_SNAPSHOT_MAX_AGE;
pub use start::disk_snapshot_writer::{DiskSnapshotPlan, DiskSnapshotTime};
pub use start::gate::{GateWait, StoreGate, UNHEARD_LIMIT};
pub use turn::{Effect, Progress, Report, Turn};
