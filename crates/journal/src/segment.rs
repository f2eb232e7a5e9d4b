//! The bytes of a segment. All numbers are little-endian.
//!
//! | part | bytes |
//! |---|---|
//! | begin | `RCEVENT`, format version (1) |
//! | each event | checksum of the rest (4), length of the rest (4), time (8), subject (4), keys (12), kind (1), record |
//! | summary, once the segment is sealed | Bloom filter (4,096), first and last time (16), length before the summary (8), checksum (8) |

use rollcall_api_types::events::EventKind;
use xxhash_rust::xxh3::xxh3_64;

use crate::filter::{Filter, Keys};
use crate::record::{EventId, Record};

/// The first bytes of a segment.
pub(crate) const MAGIC: &[u8; 8] = b"RCEVENT\x01";
/// Size of the Bloom filter, in bytes. With 2,000 events of different services and addresses, 2 % of the answers are wrong.
const FILTER_BYTES: usize = 4096;
/// Size of a summary, in bytes.
pub(crate) const SUMMARY_BYTES: usize = FILTER_BYTES + 32;

/// What a search must know of a segment without reading it.
#[derive(Clone, Debug)]
pub(crate) struct Summary {
    filter: Box<[u8; FILTER_BYTES]>,
    /// Time of the earliest event.
    pub(crate) first: u64,
    /// Time of the latest event.
    pub(crate) last: u64,
    /// Length of the segment without its summary, in bytes.
    pub(crate) len: usize,
}

impl Default for Summary {
    fn default() -> Self {
        Summary {
            filter: Box::new([0; FILTER_BYTES]),
            first: u64::MAX,
            last: 0,
            len: MAGIC.len(),
        }
    }
}

/// The places of a key in the filter, each as a byte and a mask.
fn bits(key: u32) -> [(usize, u8); 4] {
    let mixed = u64::from(key).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    [4, 19, 34, 49].map(|shift| {
        let bit = (mixed >> shift) as usize % (8 * FILTER_BYTES);
        (bit / 8, 1 << (bit % 8))
    })
}

fn key_of_kind(kind: u8) -> u32 {
    u32::from(kind) + 1
}

impl Summary {
    /// The summary of the events at the begin of `bytes`, up to the first damaged one.
    pub(crate) fn of(bytes: &[u8]) -> Self {
        let mut summary = Summary::default();
        entries(bytes).for_each(|entry| summary.add(&entry.head, entry.len));
        summary
    }

    fn add(&mut self, head: &Head, len: usize) {
        for (byte, mask) in head.keys.present().chain([key_of_kind(head.kind)]).flat_map(bits) {
            self.filter[byte] |= mask;
        }
        (self.first, self.last) = (self.first.min(head.id.time), self.last.max(head.id.time));
        self.len += len;
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len == MAGIC.len()
    }

    /// False when no event of the segment matches. `keys` are those of the filter.
    pub(crate) fn may_match(&self, filter: &Filter, keys: Keys) -> bool {
        let has = |key| {
            bits(key)
                .iter()
                .all(|(byte, mask)| self.filter[*byte] & mask != 0)
        };
        let has_kind = |kind: &EventKind| has(key_of_kind(*kind as u8));
        keys.present().all(has) && (filter.kinds.is_empty() || filter.kinds.iter().any(has_kind))
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = self.filter.to_vec();
        for number in [self.first, self.last, self.len as u64] {
            bytes.extend(number.to_le_bytes());
        }
        bytes.extend(xxh3_64(&bytes).to_le_bytes());
        bytes
    }

    /// Reads a summary; `None` for other or damaged bytes.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (mut rest, checksum) = bytes.split_last_chunk()?;
        if xxh3_64(rest) != u64::from_le_bytes(*checksum) {
            return None;
        }
        Some(Summary {
            filter: Box::new(take(&mut rest)?),
            first: u64::from_le_bytes(take(&mut rest)?),
            last: u64::from_le_bytes(take(&mut rest)?),
            len: u64::from_le_bytes(take(&mut rest)?).try_into().ok()?,
        })
    }
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    let (first, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(*first)
}

/// What a search must know of an event without decoding it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Head {
    pub(crate) id: EventId,
    pub(crate) keys: Keys,
    pub(crate) kind: u8,
}

/// One event in a segment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry<'a> {
    pub(crate) head: Head,
    /// Its length with the head, in bytes.
    pub(crate) len: usize,
    body: &'a [u8],
}

impl Entry<'_> {
    /// The record; `None` for one of a later release.
    pub(crate) fn record(&self) -> Option<Record> {
        let (record, rest) = postcard::take_from_bytes(self.body).ok()?;
        let (codes, rest) = postcard::take_from_bytes::<&str>(rest).unwrap_or_default();
        Some(Record {
            id: self.head.id,
            codes: (!codes.is_empty()).then(|| codes.into()),
            set: postcard::from_bytes(rest).ok(),
            ..record
        })
    }
}

/// The events of a segment, up to its end or the first damaged one.
pub(crate) fn entries(bytes: &[u8]) -> impl Iterator<Item = Entry<'_>> {
    let mut rest = bytes.strip_prefix(MAGIC).unwrap_or_default();
    std::iter::from_fn(move || next_entry(&mut rest)).fuse()
}

fn next_entry<'a>(rest: &mut &'a [u8]) -> Option<Entry<'a>> {
    let checksum = u32::from_le_bytes(take(rest)?);
    let len = (u32::from_le_bytes(*rest.first_chunk()?) as usize).checked_add(4)?;
    let (checked, after) = rest.split_at_checked(len)?;
    if xxh3_64(checked) as u32 != checksum {
        return None;
    }
    *rest = after;
    let mut body = checked.get(4..)?;
    let time = u64::from_le_bytes(take(&mut body)?);
    let mut number = || take(&mut body).map(u32::from_le_bytes);
    let (subject, keys) = (number()?, Keys([number()?, number()?, number()?]));
    let [kind] = take(&mut body)?;
    let id = EventId { time, subject };
    Some(Entry {
        head: Head { id, keys, kind },
        len: len + 4,
        body,
    })
}

/// The segment to which events are added.
#[derive(Clone, Debug)]
pub(crate) struct OpenSegment {
    pub(crate) bytes: Vec<u8>,
    pub(crate) summary: Summary,
}

impl Default for OpenSegment {
    fn default() -> Self {
        OpenSegment {
            bytes: MAGIC.to_vec(),
            summary: Summary::default(),
        }
    }
}

impl OpenSegment {
    pub(crate) fn append(&mut self, record: &Record) {
        let head = Head {
            id: record.id,
            keys: Keys::of_record(record),
            kind: record.kind as u8,
        };
        let (bytes, start) = (&mut self.bytes, self.summary.len);
        bytes.extend([0; 8]);
        bytes.extend(head.id.time.to_le_bytes());
        bytes.extend(head.id.subject.to_le_bytes());
        bytes.extend(head.keys.0.into_iter().flat_map(u32::to_le_bytes));
        bytes.push(head.kind);
        let written = match (record.codes.as_deref(), record.set) {
            (codes, Some(set)) => postcard::to_extend(&(record, codes.unwrap_or_default(), set), bytes),
            (Some(codes), None) => postcard::to_extend(&(record, codes), bytes),
            (None, None) => postcard::to_extend(record, bytes),
        };
        if written.is_err() {
            return bytes.truncate(start); // A vector takes all bytes, so this does not happen.
        }
        let len = bytes.len() - start;
        bytes[start + 4..start + 8].copy_from_slice(&(len as u32 - 8).to_le_bytes());
        let checksum = xxh3_64(&bytes[start + 4..]) as u32;
        bytes[start..start + 4].copy_from_slice(&checksum.to_le_bytes());
        self.summary.add(&head, len);
    }
}
