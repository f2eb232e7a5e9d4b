//! Records of operator data in messages: what operators say of namespaces, services, clusters, rows and switches.
//!
//! The position of a variant is its number in messages and on disks, so a new kind goes to the end of both enums.

use std::sync::Arc;

use bincode::{Decode, Encode};
use rollcall_core::Millis;
use rollcall_core::registry::{
    ClusterSettings, Guarded, HiddenRows, NamespaceSettings, Quarantine, Record, RecordKey, ServiceSettings,
};
use smol_str::SmolStr;

use super::service::{WireRow, WireService};
use super::text::{WireText, metadata, pairs};

/// What a record is about.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum WireRecordKey {
    /// A namespace.
    Namespace(String),
    /// A service.
    Service(WireService),
    /// A cluster of a service.
    Cluster(WireService, String),
    /// Rows of a service that nobody shall see.
    Quarantine {
        /// The service.
        service: WireService,
        /// Address.
        ip: String,
        /// Port.
        port: u16,
        /// The cluster; `None` for all.
        cluster: Option<String>,
    },
    /// A guard against empty lists.
    ListGuard(WireGuarded),
    /// A switch.
    Switch(String),
    /// A persistent instance.
    Health(WireService, WireRow),
}

/// The services that a guard against empty lists is set for.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum WireGuarded {
    /// All services of a namespace.
    Namespace(String),
    /// One service.
    Service(WireService),
}

/// Content of a record.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum WireRecord {
    /// Of a namespace.
    Namespace {
        /// Name for people.
        name: String,
        /// Description.
        description: String,
    },
    /// Of a service.
    Service {
        /// Protection threshold.
        protect_threshold: f64,
        /// Metadata pairs in order.
        metadata: Vec<(WireText, WireText)>,
        /// Selector as JSON text.
        selector: String,
        /// Made for ephemeral instances.
        is_ephemeral: bool,
    },
    /// Of a cluster.
    Cluster {
        /// Health checker as JSON text.
        health_checker: String,
        /// Port that is checked.
        check_port: u16,
        /// The instance's own port is checked instead.
        uses_instance_port: bool,
        /// Metadata pairs in order.
        metadata: Vec<(WireText, WireText)>,
    },
    /// Of rows that nobody shall see.
    Quarantine {
        /// Wall time of its end, in milliseconds.
        until: Option<u64>,
        /// Reason, for people.
        reason: String,
    },
    /// How long the last list of a service is shown, in milliseconds.
    ListGuard(u64),
    /// Value of a switch.
    Switch(String),
    /// Health of a persistent instance.
    Health(bool),
}

impl WireRecordKey {
    /// The first format version that has records and tombstones with this key; `None` when the previous release has them.
    pub(crate) fn since(&self) -> Option<u8> {
        match self {
            // No wildcard: a new kind must name its version.
            WireRecordKey::Namespace(_)
            | WireRecordKey::Service(_)
            | WireRecordKey::Cluster(..)
            | WireRecordKey::Quarantine { .. }
            | WireRecordKey::ListGuard(_)
            | WireRecordKey::Switch(_)
            | WireRecordKey::Health(..) => None,
        }
    }
}

impl From<&RecordKey> for WireRecordKey {
    fn from(key: &RecordKey) -> Self {
        match key {
            RecordKey::Namespace(id) => WireRecordKey::Namespace(id.to_string()),
            RecordKey::Service(service) => WireRecordKey::Service(service.into()),
            RecordKey::Cluster(service, name) => WireRecordKey::Cluster(service.into(), name.to_string()),
            RecordKey::Quarantine(service, rows) => WireRecordKey::Quarantine {
                service: service.into(),
                ip: rows.ip.to_string(),
                port: rows.port,
                cluster: rows.cluster.as_ref().map(|c| c.to_string()),
            },
            RecordKey::ListGuard(guarded) => WireRecordKey::ListGuard(match guarded {
                Guarded::Namespace(id) => WireGuarded::Namespace(id.to_string()),
                Guarded::Service(service) => WireGuarded::Service(service.into()),
            }),
            RecordKey::Switch(name) => WireRecordKey::Switch(name.to_string()),
            RecordKey::Health(service, row) => WireRecordKey::Health(service.into(), row.into()),
        }
    }
}

impl From<WireRecordKey> for RecordKey {
    fn from(wire: WireRecordKey) -> Self {
        match wire {
            WireRecordKey::Namespace(id) => RecordKey::Namespace(id.into()),
            WireRecordKey::Service(service) => RecordKey::Service((&service).into()),
            WireRecordKey::Cluster(service, name) => RecordKey::Cluster((&service).into(), name.into()),
            WireRecordKey::Quarantine {
                service,
                ip,
                port,
                cluster,
            } => {
                let (ip, cluster) = (ip.into(), cluster.map(SmolStr::from));
                RecordKey::Quarantine((&service).into(), HiddenRows { ip, port, cluster })
            }
            WireRecordKey::ListGuard(guarded) => RecordKey::ListGuard(match guarded {
                WireGuarded::Namespace(id) => Guarded::Namespace(id.into()),
                WireGuarded::Service(service) => Guarded::Service((&service).into()),
            }),
            WireRecordKey::Switch(name) => RecordKey::Switch(name.into()),
            WireRecordKey::Health(service, row) => RecordKey::Health((&service).into(), row.into()),
        }
    }
}

impl From<&Record> for WireRecord {
    fn from(record: &Record) -> Self {
        match record {
            Record::Namespace(settings) => WireRecord::Namespace {
                name: settings.name.to_string(),
                description: settings.description.to_string(),
            },
            Record::Service(settings) => WireRecord::Service {
                protect_threshold: settings.protect_threshold,
                metadata: pairs(&settings.metadata),
                selector: settings.selector.to_string(),
                is_ephemeral: settings.is_ephemeral,
            },
            Record::Cluster(settings) => WireRecord::Cluster {
                health_checker: settings.health_checker.to_string(),
                check_port: settings.check_port,
                uses_instance_port: settings.uses_instance_port,
                metadata: pairs(&settings.metadata),
            },
            Record::Quarantine(why) => WireRecord::Quarantine {
                until: why.until.map(|until| until.0),
                reason: why.reason.to_string(),
            },
            Record::ListGuard(time) => WireRecord::ListGuard(time.0),
            Record::Switch(value) => WireRecord::Switch(value.to_string()),
            Record::Health(is_healthy) => WireRecord::Health(*is_healthy),
        }
    }
}

impl From<WireRecord> for Record {
    fn from(wire: WireRecord) -> Self {
        match wire {
            WireRecord::Namespace { name, description } => Record::Namespace(Arc::new(NamespaceSettings {
                name: name.into(),
                description: description.into(),
            })),
            WireRecord::Service {
                protect_threshold,
                metadata: pairs,
                selector,
                is_ephemeral,
            } => Record::Service(Arc::new(ServiceSettings {
                protect_threshold,
                metadata: metadata(pairs),
                selector: selector.into(),
                is_ephemeral,
            })),
            WireRecord::Cluster {
                health_checker,
                check_port,
                uses_instance_port,
                metadata: pairs,
            } => Record::Cluster(Arc::new(ClusterSettings {
                health_checker: health_checker.into(),
                check_port,
                uses_instance_port,
                metadata: metadata(pairs),
            })),
            WireRecord::Quarantine { until, reason } => Record::Quarantine(Arc::new(Quarantine {
                until: until.map(Millis),
                reason: reason.into(),
            })),
            WireRecord::ListGuard(time) => Record::ListGuard(Millis(time)),
            WireRecord::Switch(value) => Record::Switch(value.into()),
            WireRecord::Health(is_healthy) => Record::Health(is_healthy),
        }
    }
}
