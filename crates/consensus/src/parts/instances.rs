//! Persistent instances: bytes with a version under (namespace, group, service, ip, port).

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::parts::table_numbers::{INSTANCES, MIRRORED_INSTANCES};
use crate::tables::{Table, Tables};

/// The expected version by which a command means the [copy of a mirrored instance](super::mirrored_instances).
pub(super) const OF_COPY: u64 = u64::MAX;

/// Names one instance.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Key {
    /// Namespace of the service.
    pub namespace: SmolStr,
    /// Group of the service.
    pub group: SmolStr,
    /// Name of the service, without the group.
    pub service: SmolStr,
    /// Address of the instance.
    pub ip: SmolStr,
    /// Port of the instance.
    pub port: u16,
}

/// A stored instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Versioned {
    /// Rises with each write of this instance, also after a removal.
    pub version: u64,
    /// The instance, as the writer has encoded it.
    #[serde(with = "crate::as_bytes")]
    pub value: Vec<u8>,
}

/// A change of one instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Writes the instance.
    Put {
        /// The instance.
        key: Key,
        /// The new value.
        #[serde(with = "crate::as_bytes")]
        value: Vec<u8>,
    },
    /// Writes the instance if its version is `expected`; `None`: if there is none.
    PutIf {
        /// The instance.
        key: Key,
        /// The new value.
        #[serde(with = "crate::as_bytes")]
        value: Vec<u8>,
        /// The version that the writer has seen.
        expected: Option<u64>,
    },
    /// Removes the instance.
    Delete {
        /// The instance.
        key: Key,
    },
    /// Removes the instance if its version is `expected`.
    DeleteIf {
        /// The instance.
        key: Key,
        /// The version that the writer has seen.
        expected: u64,
    },
}

/// What a command has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The instance is written and has this version.
    Written {
        /// The new version.
        version: u64,
    },
    /// The instance is removed.
    Deleted,
    /// There was no instance to remove.
    Missing,
    /// Nothing has changed, because the instance has another version than expected.
    Conflict {
        /// The current version; `None`: there is no such instance.
        current: Option<u64>,
    },
}

/// An instance that has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The instance.
    pub key: Key,
    /// The new state; `None`: removed.
    pub now: Option<Versioned>,
}

impl Command {
    /// Does what the command says.
    pub(super) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        match self {
            Command::PutIf {
                key,
                value,
                expected: Some(OF_COPY),
            } => write(tables, MIRRORED_INSTANCES, &key, value),
            Command::DeleteIf {
                key,
                expected: OF_COPY,
            } => remove(tables, MIRRORED_INSTANCES, &key),
            Command::Put { key, value } => write(tables, INSTANCES, &key, value),
            Command::PutIf { key, value, expected } => match version_of(tables, &key) {
                current if current == expected => write(tables, INSTANCES, &key, value),
                current => Outcome::Conflict { current },
            },
            Command::Delete { key } => match version_of(tables, &key) {
                Some(_) => remove(tables, INSTANCES, &key),
                None => Outcome::Missing,
            },
            Command::DeleteIf { key, expected } => match version_of(tables, &key) {
                Some(current) if current == expected => remove(tables, INSTANCES, &key),
                current => Outcome::Conflict { current },
            },
        }
    }
}

impl Change {
    /// Reads a row of the table. A row of an unknown form gives nothing.
    pub(super) fn read(key: &[u8], value: Option<&[u8]>) -> Option<Change> {
        let now = match value {
            Some(value) => Some(postcard::from_bytes(value).ok()?),
            None => None,
        };
        Some(Change {
            key: read_key(key)?,
            now,
        })
    }
}

fn write(tables: &mut Tables<'_>, table: Table, key: &Key, value: Vec<u8>) -> Outcome {
    let version = tables.version();
    if let Ok(row) = postcard::to_vec(&Versioned { version, value }) {
        tables.put(table, &row_key(key), row);
    }
    Outcome::Written { version }
}

fn remove(tables: &mut Tables<'_>, table: Table, key: &Key) -> Outcome {
    tables.remove(table, &row_key(key));
    Outcome::Deleted
}

fn version_of(tables: &mut Tables<'_>, key: &Key) -> Option<u64> {
    let row = tables.get(INSTANCES, &row_key(key))?;
    postcard::from_bytes::<Versioned>(&row)
        .ok()
        .map(|row| row.version)
}

pub(super) fn row_key(key: &Key) -> Vec<u8> {
    postcard::to_vec(key).unwrap_or_default()
}

fn read_key(bytes: &[u8]) -> Option<Key> {
    postcard::from_bytes(bytes).ok()
}
