//! How the drain of a namespace is stored, and what event its change makes.
//!
//! The record has the form of the settings of a cluster, which every release replicates and stores. For events, a drain is the
//! quarantine of a whole namespace: it hides instances until a time, and names neither a service nor an address.
//!
//! Each member removes the record itself when the drain ends, and tells nobody. But ticks differ by some milliseconds, and if a
//! digest falls between them, the removal reaches the slower member as a repair. So the stamp says that a drain has expired: the
//! one just above that of the record belongs to its expiry, and to no other write.

use std::sync::Arc;

use smol_str::{SmolStr, ToSmolStr, format_smolstr};

use crate::Metadata;
use crate::clock::{Millis, Stamp, ticks};
use crate::events::{Cause, OverrideChange, Provenance};
use crate::model::service_key::ServiceKey;
use crate::registry::record::{ClusterSettings, HiddenRows, Quarantine, Record, RecordKey};

/// Group of the services whose cluster settings hold notes of this program, such as drains.
pub const NOTES_GROUP: &str = "ROLLCALL_OVERRIDE_NOTES";
/// The name of the service that carries the records.
const CARRIER: &str = "drains";

/// The drain of a namespace of this cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct DrainRecord {
    /// The id of the namespace.
    pub namespace: SmolStr,
    /// The [cluster time](crate::HybridClock::cluster_time) at which the drain ends.
    pub until: Millis,
}

impl DrainRecord {
    /// The service whose cluster settings are the drains.
    pub fn carrier() -> ServiceKey {
        ServiceKey::new("", NOTES_GROUP, CARRIER)
    }

    /// True for the key of a drain.
    pub fn is_key(key: &RecordKey) -> bool {
        key.service()
            .is_some_and(|carrier| carrier.group() == NOTES_GROUP && carrier.name() == CARRIER)
    }

    /// The key for a namespace. It has a hash, because the id of a namespace may be longer than the name of a cluster.
    pub fn key(namespace: &str) -> RecordKey {
        let hash = ServiceKey::new(namespace, NOTES_GROUP, CARRIER).stable_hash();
        RecordKey::Cluster(Self::carrier(), format_smolstr!("{hash:016x}"))
    }

    /// The record that drains a namespace until this time.
    pub fn write(namespace: &str, until: Millis) -> Record {
        Record::Cluster(Arc::new(ClusterSettings {
            health_checker: "{}".into(),
            check_port: 0,
            uses_instance_port: true,
            metadata: Metadata::from_pairs([
                ("namespace".into(), namespace.into()),
                ("until".into(), until.0.to_smolstr()),
            ]),
        }))
    }

    /// The drain in a record. `None` for any other record.
    pub fn read(key: &RecordKey, record: &Record) -> Option<Self> {
        let Record::Cluster(settings) = record else {
            return None;
        };
        let namespace = settings.metadata.get("namespace");
        Some(DrainRecord {
            namespace: namespace.filter(|id| Self::key(id) == *key)?.into(),
            until: Millis(settings.metadata.get("until")?.parse().ok()?),
        })
    }

    /// The stamp of the removal with which a drain expires. It is the lowest one that removes the record, so that a prolongation
    /// wins which a member has missed.
    pub fn expiry_stamp(written: Stamp) -> Stamp {
        Stamp {
            time: written.time.saturating_add(1),
            ..written
        }
    }

    /// The provenance of a removal with this `stamp`, if it is the expiry of a drain. It is dated at the end of the drain, so that
    /// all members give the event one id.
    pub(super) fn expiry(
        key: &RecordKey,
        removed: &Record,
        written: Stamp,
        stamp: Stamp,
    ) -> Option<Provenance> {
        if stamp != Self::expiry_stamp(written) {
            return None;
        }
        Some(Provenance {
            time: ticks(Self::read(key, removed)?.until),
            ..Provenance::at(stamp.member, Cause::Expired)
        })
    }
}

impl OverrideChange {
    /// The change from one record of a drain to another.
    pub(super) fn of_drain(key: &RecordKey, records: [Option<&Record>; 2]) -> Option<Self> {
        let drains = records.map(|record| DrainRecord::read(key, record?));
        let everything = ServiceKey::new(&drains.iter().flatten().next()?.namespace, "", "");
        let rows = HiddenRows {
            ip: SmolStr::default(),
            port: 0,
            cluster: None,
        };
        let quarantines = drains.map(|drain| {
            Some(Arc::new(Quarantine {
                until: Some(drain?.until),
                reason: SmolStr::default(),
            }))
        });
        Some(OverrideChange::Quarantine(everything, rows, quarantines))
    }

    /// The id of the namespace, if this is the change of a drain.
    pub fn drained_namespace(&self) -> Option<&str> {
        match self {
            OverrideChange::Quarantine(service, ..) if service.name().is_empty() => Some(service.namespace()),
            _ => None,
        }
    }
}
