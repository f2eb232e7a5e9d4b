//! The replicated store: data that must survive the loss of any minority of the nodes.
//!
//! Every write is agreed upon by a majority of the members (Raft), and is on their disks before it is acknowledged. Every
//! node holds all data and answers reads from its own copy.
//!
//! | files | contents |
//! |---|---|
//! | [`store`](Store) | what the rest of the program calls: write, follow changes, see the status |
//! | [`parts`] | the kinds of data: their commands, and what each command changes. Pure: no I/O, clock or randomness |
//! | `rules` | who belongs to the group, whatever happens to disks, addresses and member lists. Pure too |
//! | [`tables`] | the rows that commands read and change |
//!
//! `CONTRIBUTING.md` says how to add a kind of data.

mod answers;
mod any_bytes;
mod appendix;
mod as_bytes;
mod catching_up;
mod changes;
mod command_levels;
mod compaction;
mod comparison;
mod damage;
mod digests;
mod directory;
mod disk_space;
mod elections;
mod error;
#[cfg(test)]
mod formats_tests;
mod founding;
mod frames;
mod group;
mod identity;
mod identity_problems;
mod introductions;
mod leader_reach;
mod listed;
mod log;
mod log_conflict;
mod lost_directory;
mod membership;
mod messages;
mod monitor;
mod newer_users;
pub mod parts;
mod peers;
mod problem;
mod progress;
mod raft_types;
mod replication;
mod restart;
mod rules;
mod settings;
mod snapshots_in;
mod state;
mod status;
mod store;
mod supervision;
pub mod tables;
mod tasks;
mod trouble;
mod verdicts;
mod writes;

pub use self::any_bytes::read_any_bytes;
pub use self::changes::Changes;
pub use self::damage::OpenError;
pub use self::disk_space::DiskSpace;
pub use self::error::{Failure, ReadError, StoreError};
pub use self::listed::Listed;
pub use self::membership::MembershipError;
pub use self::parts::{Change, Command, Outcome, PartCommand};
pub use self::peers::{AskError, IsSender, SendError, Sending, Transport};
pub use self::problem::{StoreProblem, StoreProblemKind};
pub use self::rules::readiness::{Objection, Readiness};
pub use self::settings::{LOG_GROWTH, Settings};
pub use self::state::{Contents, Update};
pub use self::status::{Figures, MemberStatus, Role, Status};
pub use self::store::Store;
pub use self::writes::COMMAND_MAX;
