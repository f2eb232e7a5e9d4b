//! The history of configurations.
//!
//! | files | contents |
//! |---|---|
//! | this file | its entries |
//! | `versions.rs`, `key_history.rs` | native API: a configuration with its note; its versions; the versions of one key |
//! | `entries.rs` | native API: the entries, also those of gray releases |
//! | `eviction.rs` | the task that limits its size |

mod entries;
pub(crate) mod eviction;
mod key_history;
mod versions;

use std::sync::Arc;
use std::time::Duration;

use rollcall_configs::draft::store_key;
use rollcall_configs::refusal::Refusal;
use rollcall_configs::writer::Writer;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::{
    self as part, Authorship, ChangeKind, Entry, Kept, ReleaseKey,
};
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_core::{ConfigurationKey, Millis};
use rollcall_runtime::executor::Executor;
use rollcall_settings::features::ConfigurationSettings;
use tokio::sync::Notify;

use super::disk_reads::DiskReads;
use super::reading::Reads;

/// What configurations have been.
#[derive(Debug)]
pub struct History {
    pub(super) reads: Arc<Reads>,
    pub(super) rows: Arc<DiskReads>,
    /// The time for which it keeps an entry.
    pub life: Duration,
    /// `history_size`, in bytes.
    pub(crate) budget: u64,
    /// Notified before each change at this node.
    changing: Notify,
}

impl History {
    pub(super) fn new(reads: &Arc<Reads>, rows: &Arc<DiskReads>, settings: &ConfigurationSettings) -> Self {
        History {
            reads: reads.clone(),
            rows: rows.clone(),
            life: settings.history_life,
            budget: settings.history_bytes,
            changing: Notify::new(),
        }
    }

    /// Who makes a change and when, and how much history stays.
    pub fn authorship(&self, writer: &Writer, exec: &Executor) -> Authorship {
        self.changing.notify_one();
        let now = exec.now();
        let life = u64::try_from(self.life.as_millis()).unwrap_or(u64::MAX);
        Authorship {
            author: writer.author(),
            time: now.wall.0,
            kept: Kept {
                since: now.cutoff(Millis(life)).0,
                // Evictions limit the size.
                bytes: u64::MAX,
            },
        }
    }

    /// Reads from the store, within the limit for reads of the history.
    pub async fn read_rows<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn ReadRows) -> Result<T, RowsError> + Send + 'static,
    ) -> Result<T, StoreError> {
        self.rows.read(read).await
    }

    /// The numbers of all entries in the history of a configuration, the newest first.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    pub async fn numbers(&self, key: &ConfigurationKey) -> Result<Vec<u64>, Refusal> {
        let key = store_key(key);
        Ok(self.rows.read(move |rows| part::entries(rows, &key)).await?)
    }

    /// Entries of the history, in the order of their numbers. Leaves out those that are gone.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    pub async fn entries(&self, numbers: Vec<u64>) -> Result<Vec<(u64, Entry)>, Refusal> {
        let read = move |rows: &dyn ReadRows| {
            let mut found = Vec::with_capacity(numbers.len());
            for number in numbers {
                found.extend(part::entry(rows, number)?.map(|entry| (number, entry)));
            }
            Ok(found)
        };
        Ok(self.rows.read(read).await?)
    }
}

/// True when an entry does not tell what was there before: only a copy, as from a backup or a bridge, has no address.
pub(super) fn is_copy(entry: &Entry) -> bool {
    entry.what == ChangeKind::Created && entry.which == ReleaseKey::Formal && entry.by.ip.is_empty()
}
