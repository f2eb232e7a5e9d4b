//! The state of the store: what all applied commands have made.
//!
//! | files | contents |
//! |---|---|
//! | `machine.rs` | what an entry changes. Pure |
//! | `once.rs`, `parcels.rs` | writes that come twice, and writes that come in pieces. Pure |
//! | `database.rs` | the file with the rows, and how it shrinks |
//! | `disk_rows.rs` | the rows in this file |
//! | `write_buffer.rs` | the changes that this file does not have yet. Pure |
//! | `sorted_runs.rs` | how many changes go to a file together |
//! | `texts.rs` | a second file, for the texts of a large store |
//! | `deferred_texts.rs` | the texts of a snapshot that go straight to that file |
//! | `redb_file.rs` | what both files do after an error of the disk |
//! | `overlay.rs` | lets redb read a file on a full disk |
//! | `snapshot_file.rs` | all rows in one file, for members that are far behind |
//! | `snapshots.rs` | the snapshot of this node: how it is written, installed, and repaired after damage or a crash |
//! | `feed.rs`, `batch.rs` | the changes for readers within the node |
//! | `contents.rs` | all rows of one moment, for a backup |
//! | `checkpoints.rs` | the digests of all rows of one moment, for the comparison of replicas |
//! | `raft_state.rs` | the state as openraft wants it |

mod batch;
mod checkpoints;
mod contents;
mod database;
mod deferred_texts;
mod disk_rows;
mod feed;
mod machine;
mod once;
mod overlay;
mod parcels;
mod raft_state;
mod redb_file;
mod snapshot_file;
mod snapshots;
mod sorted_runs;
mod texts;
mod write_buffer;

pub use self::contents::Contents;
pub(crate) use self::feed::Reader;
pub use self::feed::Update;
pub(crate) use self::raft_state::{Raft, RaftState};
pub use self::redb_file::is_redb_open;
pub(crate) use self::snapshot_file::snapshot_row_size;
use crate::tables::Table;

/// All rows of all tables, in both files.
const ROWS: redb::TableDefinition<'_, &[u8], &[u8]> = redb::TableDefinition::new("rows");
type RowTable = redb::ReadOnlyTable<&'static [u8], &'static [u8]>;

/// Tables of the store itself. Parts have numbers below 200.
const COUNTS: Table = Table(240);
const OUTCOMES: Table = Table(241);
const OUTCOME_ORDER: Table = Table(242);
const PIECES: Table = Table(243);
const PARCELS: Table = Table(244);

#[cfg(test)]
mod tests;
