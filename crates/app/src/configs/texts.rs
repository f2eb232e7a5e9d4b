//! The texts that were read last, in memory up to a number of bytes. A text never changes: each change has a version of its
//! own.

use bytes::Bytes;
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use rollcall_consensus::parts::configurations as part;
use rollcall_consensus::{Store, StoreError};
use rollcall_platform::work_limit::WorkLimit;

use super::disk_reads::DiskReads;
use crate::weighted_cache::weighted_cache;

/// Length of a text for which the cache makes room at the start.
const USUAL: usize = 4 << 10;
/// Bytes that the cache needs for each text beside it.
const OVERHEAD: u64 = 100;

/// Texts by their version.
#[derive(Debug)]
pub struct Texts {
    cache: Cache<u64, Bytes, Weigh>,
    disk: DiskReads,
}

#[derive(Clone, Debug)]
struct Weigh;

impl Weighter<u64, Bytes> for Weigh {
    fn weight(&self, _: &u64, text: &Bytes) -> u64 {
        text.len() as u64 + OVERHEAD
    }
}

impl Texts {
    /// An empty cache for this number of bytes.
    pub fn new(store: &Store, bytes: usize) -> Self {
        Texts {
            cache: weighted_cache(bytes / USUAL, bytes as u64, Weigh),
            disk: DiskReads::new(store),
        }
    }

    /// The text of a version, if it is in memory.
    pub fn cached(&self, version: u64) -> Option<Bytes> {
        self.cache.get(&version)
    }

    /// The text of a version. Requests that come at the same moment share one read. `None` when the store no longer has it.
    ///
    /// # Errors
    /// The store cannot be read.
    pub async fn read(&self, version: u64) -> Result<Option<Bytes>, StoreError> {
        enum Missing {
            Gone,
            Unread(StoreError),
        }
        let read = async {
            let text = self.disk.read(move |rows| part::text(rows, version)).await;
            match text.map_err(Missing::Unread)? {
                Some(text) => Ok(Bytes::from(text)),
                None => Err(Missing::Gone),
            }
        };
        match self.cache.get_or_insert_async(&version, read).await {
            Ok(text) => Ok(Some(text)),
            Err(Missing::Gone) => Ok(None),
            Err(Missing::Unread(error)) => Err(error),
        }
    }

    /// The places for reads from the disk.
    pub(super) fn reads(&self) -> &WorkLimit {
        self.disk.places()
    }

    /// Number of bytes in the cache.
    pub fn n_bytes(&self) -> u64 {
        self.cache.weight()
    }
}
