//! Sizes of rows and records in messages and files, from the lengths of their texts. Nothing is encoded for this.
//!
//! A size is never below the number of encoded bytes, and only a few dozen bytes above it.

use crate::model::instance::{Instance, RowKey};
use crate::model::metadata::Metadata;
use crate::model::service_key::ServiceKey;
use crate::registry::operation::{RowOp, VersionedValue};
use crate::registry::record::{Guarded, Record, RecordKey};

/// Bytes of all numbers, flags and kinds of one operation.
const NUMBERS: usize = 96;
/// Bytes before each text, for its length.
const LENGTH: usize = 5;

fn text(text: &str) -> usize {
    LENGTH + text.len()
}

impl Metadata {
    /// Size of all pairs, in bytes.
    pub fn size(&self) -> usize {
        let pairs = self.iter().map(|(key, value)| text(key) + text(value));
        LENGTH + pairs.sum::<usize>()
    }
}

impl RowKey {
    /// Size of the key, in bytes.
    pub fn size(&self) -> usize {
        text(&self.ip) + text(&self.cluster) + LENGTH
    }
}

impl ServiceKey {
    /// Size of the key, in bytes.
    pub fn size(&self) -> usize {
        3 * LENGTH + self.as_str().len()
    }
}

impl Instance {
    /// Size of the instance, in bytes.
    pub fn size(&self) -> usize {
        let id = self.instance_id.as_deref().map_or(0, text);
        text(&self.ip) + text(&self.cluster) + id + self.metadata.size() + NUMBERS
    }
}

impl RecordKey {
    /// Size of the key, in bytes.
    pub fn size(&self) -> usize {
        match self {
            RecordKey::Namespace(name) | RecordKey::Switch(name) => text(name),
            RecordKey::ListGuard(Guarded::Namespace(id)) => text(id),
            RecordKey::Service(service) | RecordKey::ListGuard(Guarded::Service(service)) => service.size(),
            RecordKey::Cluster(service, cluster) => service.size() + text(cluster),
            RecordKey::Quarantine(service, rows) => {
                service.size() + text(&rows.ip) + rows.cluster.as_deref().map_or(0, text)
            }
            RecordKey::Health(service, row) => service.size() + row.size(),
        }
    }
}

impl Record {
    /// Size of the content, in bytes.
    pub fn size(&self) -> usize {
        match self {
            Record::Namespace(settings) => text(&settings.name) + text(&settings.description),
            Record::Service(settings) => settings.metadata.size() + text(&settings.selector),
            Record::Cluster(settings) => settings.metadata.size() + text(&settings.health_checker),
            Record::Quarantine(why) => text(&why.reason),
            Record::ListGuard(_) | Record::Health(_) => 0,
            Record::Switch(value) => text(value),
        }
    }
}

impl RowOp {
    /// Size of the operation, in bytes.
    pub fn size(&self) -> usize {
        let texts = match self {
            RowOp::Publish {
                service, instance, ..
            } => service.size() + instance.size(),
            RowOp::Withdraw { service, row, .. } => service.size() + row.size(),
            RowOp::ClientGone { .. } => 0,
            RowOp::Versioned {
                service, row, value, ..
            } => {
                let value = match value {
                    VersionedValue::Beat(instance) | VersionedValue::Mirror(Some(instance)) => {
                        instance.size()
                    }
                    VersionedValue::Override(over) => over.metadata.size(),
                    VersionedValue::NoBeat { .. }
                    | VersionedValue::NoOverride
                    | VersionedValue::Mirror(None)
                    | VersionedValue::NoMirror => 0,
                };
                service.size() + row.size() + value
            }
            RowOp::Record { key, record, .. } => key.size() + record.as_ref().map_or(0, Record::size),
        };
        texts + NUMBERS
    }
}
