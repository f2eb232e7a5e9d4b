//! The trait of the kinds of operator data that are stored inside the records of another kind.

use crate::registry::record::{Record, RecordKey};

/// A kind of operator data with one of the released forms. It maps typed keys and values to records, which gives them replication
/// without a quorum, repair, storage on disk and a place in backups. Features read and write them through
/// [`Registry::table`](crate::Registry::table). A new kind is a [`RecordKind`](crate::registry::RecordKind) instead.
pub trait DataKind {
    /// What an entry is about.
    type Key;
    /// What an entry says; `()` for a mark.
    type Value;

    /// The key of the record of an entry.
    fn record_key(key: &Self::Key) -> RecordKey;

    /// True for the key of a record of this kind.
    fn has_key(key: &RecordKey) -> bool;

    /// The record of an entry.
    fn encode(key: &Self::Key, value: &Self::Value) -> Record;

    /// The entry in a record of this kind; `None` if the record is malformed.
    fn decode(key: &RecordKey, record: &Record) -> Option<(Self::Key, Self::Value)>;

    /// The lowest possible key, if all records of this kind belong to one service. A scan then reads only these records.
    fn first_key() -> Option<RecordKey> {
        None
    }
}
