//! The replicated store: data that must survive the loss of any minority of the nodes.
//!
//! Every write is agreed upon by a majority of the members (Raft), and is on their disks before it is acknowledged. Every
//! node holds all data and answers reads from its own copy.
//! The Raft library is openraft, and no other crate names it. This crate gives it a log, a state machine and a network. It
//! adds pre-vote, bootstrap, automatic changes of membership, and the detection of cloned and restored disks.
//!
//! | topic | modules | contents |
//! |---|---|---|
//! | interface | [`store`](Store), `settings`, `changes`, `error` | what the rest of the program calls: write, and follow changes |
//! | | `writes` | batches writes, forwards them to the leader, and waits until this node has applied them |
//! | | `condition` | makes a write depend on a row being unchanged |
//! | | `catching_up` | linearizable reads: waits for the leader's commit index |
//! | | `newer_users` | fetches users from another member while there is no leader |
//! | data | [`parts`], [`tables`] | the kinds of data, their commands and their rows. Pure: no I/O, clock or randomness |
//! | | `command_levels` | keeps a command out of the log until all members can apply it |
//! | Raft | `raft_node`, `raft_types` | the openraft instance with its types, and the state that all tasks share |
//! | | `elections`, `heartbeat_gaps`, `leader_reach`, `lost_messages`, `snapshot_handover` | pre-vote, heartbeats, and when a leader steps down |
//! | | `replication`, `snapshots_in` | sends entries, votes and snapshots; receives snapshots |
//! | | `tasks`, `supervision` | starts the background tasks, and stops the store when one ends |
//! | RPC | `messages`, `appendix`, `as_bytes` | requests and responses, and their encoding |
//! | | `raft_peers`, `rpc_handler` | sends requests; handles those of other members |
//! | members | `policy` | who belongs to the group, votes and leads, whatever happens to disks, addresses and member lists; readiness. Pure |
//! | | `identity`, `configured_members`, `introductions` | this node's id and member list, and what nodes tell each other of them |
//! | | `bootstrap`, `membership`, `stopping` | creates the group; adds, promotes and removes members; hands a vote over at a graceful shutdown |
//! | disk | `log`, `frames`, `compaction` | the Raft log, and when a snapshot replaces its old part |
//! | | `state` | the state machine in redb, its snapshots, and the feed of changes |
//! | | `directory`, `restart`, `damage` | opens the files, prepares them for openraft, or says why they are unusable |
//! | | `disk_space`, `disk_budget`, `disk_guard` | measures free space, says what must be dropped or refused, and shrinks the files |
//! | | `lost_directory`, `log_conflict` | notices deleted files, and a leader that lacks applied entries |
//! | health | `status`, `problem`, `identity_problems`, `local_faults` | what operators see |
//! | | `monitor`, `progress` | notices members that fall behind |
//! | | `comparison`, `digests`, `verdicts` | compares the replicas, and reports differences |
//! | other | `formats_tests`, `any_bytes` | the test of released bytes, and the entry for fuzzing |
//!
//! `CONTRIBUTING.md` says how to add a kind of data.

mod any_bytes;
mod appendix;
mod as_bytes;
mod bootstrap;
mod catching_up;
mod changes;
mod command_levels;
mod compaction;
mod comparison;
mod condition;
mod configured_members;
mod damage;
mod digests;
mod directory;
mod disk_budget;
mod disk_guard;
mod disk_space;
mod elections;
mod error;
#[cfg(test)]
mod formats_tests;
mod frames;
mod heartbeat_gaps;
mod identity;
mod identity_problems;
mod introductions;
mod leader_reach;
mod local_faults;
mod log;
mod log_conflict;
mod lost_directory;
mod lost_messages;
mod membership;
mod messages;
mod monitor;
mod newer_users;
pub mod parts;
mod policy;
mod problem;
mod progress;
mod raft_node;
mod raft_peers;
mod raft_types;
mod replication;
mod restart;
mod rpc_handler;
mod settings;
mod snapshot_handover;
mod snapshots_in;
mod state;
mod status;
mod stopping;
mod store;
mod supervision;
pub mod tables;
mod tasks;
mod verdicts;
mod writes;

pub use self::any_bytes::read_any_bytes;
pub use self::changes::Changes;
pub use self::condition::Condition;
pub use self::configured_members::ConfiguredMembers;
pub use self::damage::OpenError;
pub use self::disk_budget::Allowance;
pub use self::error::{DiskShortage, Failure, OldRelease, ReadError, StoreError};
pub use self::membership::MembershipError;
pub use self::parts::{Change, Command, Outcome, PartCommand};
pub use self::policy::readiness::{Objection, Readiness};
pub use self::problem::{StoreProblem, StoreProblemKind};
pub use self::raft_peers::{AskError, IsSender, SendError, Sending, Transport};
pub use self::settings::{LOG_GROWTH, Settings};
pub use self::state::{Contents, Update, is_redb_open};
pub use self::status::{Figures, MemberStatus, Role, SeatSetting, Status};
pub use self::store::Store;
pub use self::writes::COMMAND_MAX;
