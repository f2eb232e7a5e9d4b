//! The log of the group on disk: entries, the vote of this node, and what is removed.
//!
//! | files | contents |
//! |---|---|
//! | `files.rs` | the files, in which only the end changes |
//! | `record.rs` | the records in these files |
//! | `index.rs` | where each entry is; the newest entries are in memory |
//! | `committed.rs` | how much of the log is committed |
//! | `slow_writes.rs` | whether the disk is slow |
//! | `writer.rs` | the queue of records, and the task that writes and syncs them |
//! | `raft_log.rs` | the log as openraft wants it |

mod committed;
mod files;
mod index;
mod raft_log;
mod record;
mod slow_writes;
mod writer;

use std::path::Path;

use self::files::Files;
use self::index::Index;
pub(crate) use self::raft_log::RaftLog;
use self::record::Record;
use crate::damage::OpenError;

/// Opens the log in `dir`.
fn open(dir: &Path) -> Result<(Files, Index), OpenError> {
    let mut index = Index::default();
    let files = Files::open(dir, |place, body| {
        index.replay(place, postcard::from_bytes(body)?)
    })?;
    index
        .check()
        .map_err(|what| OpenError::damaged(&dir.join("*.log"), what))?;
    index.files = files.all().to_vec();
    Ok((files, index))
}

/// True when the bytes are a record.
pub(crate) fn is_record(body: &[u8]) -> bool {
    postcard::from_bytes::<Record>(body).is_ok()
}

/// The bytes of one record of each kind.
#[cfg(test)]
pub(crate) fn sample_records() -> Vec<Vec<u8>> {
    let entries = crate::formats_tests::entries();
    let first = record::position(&entries[0]);
    let records = [
        Record::Vote(crate::raft_types::Vote::new(3, 7)),
        Record::Entries(entries),
        Record::Truncate(300),
        Record::Purge(first),
    ];
    records.iter().map(|record| record.encode().unwrap()).collect()
}

#[cfg(test)]
mod tests;
