//! The texts that were read last, in memory up to a number of bytes. A text never changes: each change has a version of its
//! own. A text that clients read as JSON is also kept escaped.

use bytes::Bytes;
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use rollcall_configs::refusal::Refusal;
use rollcall_consensus::parts::configurations as part;
use rollcall_consensus::{Store, StoreError};
use rollcall_platform::work_limit::WorkLimit;
use rollcall_wire::json;

use crate::configs::disk_reads::DiskReads;
use crate::support::weighted_cache::weighted_cache;

/// Length of a text for which the cache makes room at the start.
const USUAL: usize = 4 << 10;
/// Bytes that the cache needs for each text beside it.
const OVERHEAD: u64 = 150;
/// Longest text that is also kept escaped, in bytes. Escaping it lets no other task run.
const MAX_ESCAPED: u64 = 1 << 20;
/// Bytes that a shard must have for each byte of such a text: one for the text, up to six for the escape, and a reserve.
const ROOM_TO_ESCAPE: u64 = 8;

/// Texts by their version.
#[derive(Debug)]
pub struct Texts {
    cache: Cache<u64, CachedText, Weigh>,
    /// Longest text that this cache keeps escaped, in bytes.
    max_escaped: u64,
    disk: DiskReads,
}

#[derive(Clone, Debug)]
struct CachedText {
    text: Bytes,
    /// The inside of its JSON string. It shares the memory of a text that needs no escape.
    escaped: Option<Bytes>,
}

#[derive(Clone, Debug)]
struct Weigh;

impl Weighter<u64, CachedText> for Weigh {
    fn weight(&self, _: &u64, CachedText { text, escaped }: &CachedText) -> u64 {
        let copy = escaped.as_ref().filter(|escaped| escaped.len() > text.len());
        (text.len() + copy.map_or(0, Bytes::len)) as u64 + OVERHEAD
    }
}

impl Texts {
    /// An empty cache for this number of bytes.
    pub fn new(store: &Store, bytes: usize) -> Self {
        let cache: Cache<u64, CachedText, Weigh> = weighted_cache(bytes / USUAL, bytes as u64, Weigh);
        Texts {
            max_escaped: MAX_ESCAPED.min(cache.shard_capacity() / ROOM_TO_ESCAPE),
            cache,
            disk: DiskReads::new(store),
        }
    }

    /// The text of a version, if it is in memory.
    pub fn cached(&self, version: u64) -> Option<Bytes> {
        self.cache.get(&version).map(|cached| cached.text)
    }

    /// The text of a version as the inside of a JSON string. `None` if it is not in memory, or too long to be kept twice.
    pub(crate) fn escaped(&self, version: u64) -> Option<Bytes> {
        let mut cached = self.cache.peek(&version)?;
        if cached.escaped.is_none() && cached.text.len() as u64 <= self.max_escaped {
            cached.escaped = Some(escape(&cached.text));
            // This fails if the text has just been evicted. Then only this response has the result.
            let _ = self.cache.replace(version, cached.clone(), true);
        }
        cached.escaped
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
                Some(text) => Ok(CachedText {
                    text: Bytes::from(text),
                    escaped: None,
                }),
                None => Err(Missing::Gone),
            }
        };
        match self.cache.get_or_insert_async(&version, read).await {
            Ok(cached) => Ok(Some(cached.text)),
            Err(Missing::Gone) => Ok(None),
            Err(Missing::Unread(error)) => Err(error),
        }
    }

    /// The text of a version, also of a former one.
    ///
    /// # Errors
    /// [`Refusal::Store`], also when the history has just dropped the text.
    pub async fn text(&self, version: u64) -> Result<Bytes, Refusal> {
        Ok(self.read(version).await?.ok_or(StoreError::JustRemoved)?)
    }

    /// The places for reads from the disk.
    pub(crate) fn reads(&self) -> &WorkLimit {
        self.disk.places()
    }

    /// Number of bytes in the cache.
    pub fn n_bytes(&self) -> u64 {
        self.cache.weight()
    }
}

fn escape(text: &Bytes) -> Bytes {
    let n_bytes = json::escaped_length(text);
    if n_bytes == text.len() {
        return text.clone();
    }
    let mut escaped = Vec::with_capacity(n_bytes);
    json::escaped(&mut escaped, text);
    escaped.into()
}
