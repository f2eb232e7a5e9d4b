//! Operations, the entries of the log. A member writes its own operations into its log, and applies the operations
//! from the logs of other members.

use std::sync::Arc;

use crate::clock::Stamp;
use crate::events::{Cause, Provenance};
use crate::member_id::MemberId;
use crate::model::instance::{Instance, RowKey};
use crate::model::service_key::ServiceKey;
use crate::registry::client_id::ClientId;
use crate::registry::overrides::Override;
use crate::registry::record::{Record, RecordKey};
use crate::registry::sizes::NUMBERS;

/// Content of a versioned row. The version with the greatest stamp wins on every member.
#[derive(Clone, PartialEq, Debug)]
pub enum VersionedValue {
    /// An instance with beats.
    Beat(Arc<Instance>),
    /// An override by an operator.
    Override(Arc<Override>),
    /// The removal of an instance with beats.
    NoBeat {
        /// True when the owner removed the row because it got no beats. Then a member that gets the beats may write
        /// the row again.
        expired: bool,
    },
    /// The removal of an override.
    NoOverride,
    /// An instance that Nacos lists; `None` when a native registration has superseded it.
    Mirror(Option<Arc<Instance>>),
    /// The removal of a mirrored row.
    NoMirror,
}

/// One version of a versioned row.
#[derive(Clone, PartialEq, Debug)]
pub struct Versioned {
    /// Time and member of the write.
    pub stamp: Stamp,
    /// Content.
    pub value: VersionedValue,
}

impl Versioned {
    /// The removal of this version by a member. Its stamp is just above the stamp of this version, so any newer
    /// registration wins.
    pub fn removal(&self, by: MemberId) -> Versioned {
        let value = self.value.kind().removal(true);
        let stamp = Stamp {
            time: self.stamp.time + 1,
            member: by,
        };
        Versioned { stamp, value }
    }
}

/// The kinds of versioned rows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum VersionedKind {
    /// An instance with beats.
    Beat,
    /// An override by an operator.
    Override,
    /// An instance of Nacos.
    Mirror,
}

impl VersionedKind {
    /// The removal of a row of this kind.
    pub(crate) fn removal(self, expired: bool) -> VersionedValue {
        match self {
            VersionedKind::Beat => VersionedValue::NoBeat { expired },
            VersionedKind::Override => VersionedValue::NoOverride,
            VersionedKind::Mirror => VersionedValue::NoMirror,
        }
    }
}

impl VersionedValue {
    /// The kind of row that has this content.
    pub fn kind(&self) -> VersionedKind {
        match self {
            VersionedValue::Beat(_) | VersionedValue::NoBeat { .. } => VersionedKind::Beat,
            VersionedValue::Override(_) | VersionedValue::NoOverride => VersionedKind::Override,
            VersionedValue::Mirror(_) | VersionedValue::NoMirror => VersionedKind::Mirror,
        }
    }

    /// True for a removal.
    pub fn is_removal(&self) -> bool {
        matches!(
            self,
            VersionedValue::NoBeat { .. } | VersionedValue::NoOverride | VersionedValue::NoMirror
        )
    }
}

/// One change of one row, or the end of a client.
#[derive(Clone, PartialEq, Debug)]
pub enum RowOp {
    /// A connection publishes a row or changes it.
    Publish {
        /// The connection.
        client: ClientId,
        /// The service.
        service: ServiceKey,
        /// Content of the row.
        instance: Arc<Instance>,
        /// Time and member of the registration.
        stamp: Stamp,
    },
    /// A connection stops publishing a row.
    Withdraw {
        /// The connection.
        client: ClientId,
        /// The service.
        service: ServiceKey,
        /// The row.
        row: RowKey,
    },
    /// A connection has ended, and all its rows go.
    ClientGone {
        /// The connection.
        client: ClientId,
    },
    /// A versioned row changes.
    Versioned {
        /// The service.
        service: ServiceKey,
        /// The row.
        row: RowKey,
        /// Time and member of the write.
        stamp: Stamp,
        /// New content.
        value: VersionedValue,
    },
    /// A record of operator data changes.
    Record {
        /// Key of the record.
        key: RecordKey,
        /// Time and member of the write.
        stamp: Stamp,
        /// New content; `None` for a removal.
        record: Option<Record>,
    },
}

impl RowOp {
    /// The service, namespace or switch of the operation, as text for operators. `None` for the end of a client.
    pub fn subject(&self) -> Option<String> {
        match self {
            RowOp::Publish { service, .. }
            | RowOp::Withdraw { service, .. }
            | RowOp::Versioned { service, .. } => Some(service.to_string()),
            RowOp::Record { key, .. } => Some(key.subject()),
            RowOp::ClientGone { .. } => None,
        }
    }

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

    /// The provenance as far as the operation itself shows it, for operations that come without one.
    pub fn implied_provenance(&self) -> Provenance {
        let (cause, member) = match self {
            RowOp::Publish { stamp, .. } => (Cause::Registered, stamp.member),
            RowOp::Withdraw { client, .. } | RowOp::ClientGone { client } => (Cause::Unknown, client.origin),
            RowOp::Versioned { stamp, value, .. } => match value {
                VersionedValue::NoBeat { expired: true } => (Cause::BeatsStopped, stamp.member),
                VersionedValue::NoBeat { expired: false } => (Cause::Deregistered, stamp.member),
                VersionedValue::Mirror(_) | VersionedValue::NoMirror => (Cause::Mirrored, stamp.member),
                VersionedValue::Override(_) => (Cause::Operator, stamp.member),
                VersionedValue::Beat(_) | VersionedValue::NoOverride => (Cause::Unknown, stamp.member),
            },
            RowOp::Record { key, stamp, record } => match record.is_some() && key.kind().row().is_setting {
                true => (Cause::Operator, stamp.member),
                false => (Cause::Unknown, stamp.member),
            },
        };
        Provenance::at(member, cause)
    }

    /// The stamp of a versioned row or a record; `None` for other operations.
    pub fn version(&self) -> Option<Stamp> {
        match self {
            RowOp::Versioned { stamp, .. } | RowOp::Record { stamp, .. } => Some(*stamp),
            RowOp::Publish { .. } | RowOp::Withdraw { .. } | RowOp::ClientGone { .. } => None,
        }
    }

    /// True when this version of a row wins over the other. Two processes of one member may judge the same version, and give
    /// their verdicts the same stamp. Then the removal wins.
    pub fn replaces(&self, other: &RowOp) -> bool {
        let rank = |op: &RowOp| {
            (
                op.version(),
                matches!(op, RowOp::Versioned { value, .. } if value.is_removal()),
            )
        };
        rank(self) > rank(other)
    }
}
