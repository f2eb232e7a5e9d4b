//! Records: settings of operators for namespaces, services, clusters, rows and switches.

use std::sync::Arc;

use smol_str::SmolStr;

use crate::clock::Millis;
use crate::limit_table::Limit;
use crate::model::instance::RowKey;
use crate::model::limits;
use crate::model::metadata::Metadata;
use crate::model::service_key::N_BUCKETS;
use crate::model::service_key::ServiceKey;
use crate::registry::sizes::text_size;
use crate::registry::write_checks::{Refusal, WriteChecks};

/// Key of a record.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RecordKey {
    /// A namespace, by its id.
    Namespace(SmolStr),
    /// A service.
    Service(ServiceKey),
    /// A cluster of a service.
    Cluster(ServiceKey, SmolStr),
    /// Rows of a service that are hidden from readers.
    Quarantine(ServiceKey, HiddenRows),
    /// A persistent instance whose health is not the one of its registration.
    Health(ServiceKey, RowKey),
    /// Time for which readers see the last list after all instances of a service have fallen silent.
    ListGuard(Guarded),
    /// A switch, by its name.
    Switch(SmolStr),
}

/// The services of a guard against empty lists.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Guarded {
    /// All services of a namespace, except those with their own guard.
    Namespace(SmolStr),
    /// One service.
    Service(ServiceKey),
}

/// The rows that a quarantine hides.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct HiddenRows {
    /// IP address as registered.
    pub ip: SmolStr,
    /// Port.
    pub port: u16,
    /// Cluster; `None` for all clusters.
    pub cluster: Option<SmolStr>,
}

/// Content of a record, of the same kind as its key.
#[derive(Clone, PartialEq, Debug)]
pub enum Record {
    /// See [`RecordKey::Namespace`].
    Namespace(Arc<NamespaceSettings>),
    /// See [`RecordKey::Service`].
    Service(Arc<ServiceSettings>),
    /// See [`RecordKey::Cluster`].
    Cluster(Arc<ClusterSettings>),
    /// See [`RecordKey::Quarantine`].
    Quarantine(Arc<Quarantine>),
    /// See [`RecordKey::Health`].
    Health(bool),
    /// See [`RecordKey::ListGuard`].
    ListGuard(Millis),
    /// See [`RecordKey::Switch`].
    Switch(SmolStr),
}

/// Settings of a namespace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NamespaceSettings {
    /// Display name.
    pub name: SmolStr,
    /// Description; may be empty.
    pub description: SmolStr,
}

/// Settings of a service. A service with settings stays listed without instances.
#[derive(Clone, PartialEq, Debug)]
pub struct ServiceSettings {
    /// Protection threshold. If the share of healthy instances is not above it, readers see all instances as healthy.
    /// A negative value counts as 0.
    pub protect_threshold: f64,
    /// Pairs of text.
    pub metadata: Metadata,
    /// The selector as JSON text; empty for none.
    pub selector: SmolStr,
    /// False for a service of persistent instances.
    pub is_ephemeral: bool,
}

/// Settings of a cluster of a service.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClusterSettings {
    /// The health checker as JSON text.
    pub health_checker: SmolStr,
    /// Port for health checks if `uses_instance_port` is false.
    pub check_port: u16,
    /// True when health checks use the port of the instance.
    pub uses_instance_port: bool,
    /// Pairs of text.
    pub metadata: Metadata,
}

/// End and reason of a quarantine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Quarantine {
    /// Wall time when the quarantine ends. `None` when an operator must end it.
    pub until: Option<Millis>,
    /// Reason, as text for operators.
    pub reason: SmolStr,
}

/// Number of kinds of records.
pub(crate) const N_KINDS: usize = 7;

impl RecordKey {
    /// Number of the kind, below [`N_KINDS`].
    pub(crate) fn kind(&self) -> usize {
        match self {
            RecordKey::Namespace(_) => 0,
            RecordKey::Service(_) => 1,
            RecordKey::Cluster(..) => 2,
            RecordKey::Quarantine(..) => 3,
            RecordKey::ListGuard(_) => 4,
            RecordKey::Switch(_) => 5,
            RecordKey::Health(..) => 6,
        }
    }

    /// The service, for records of a service, a cluster, a quarantine or an instance.
    pub fn service(&self) -> Option<&ServiceKey> {
        match self {
            RecordKey::Service(service)
            | RecordKey::Cluster(service, _)
            | RecordKey::Quarantine(service, _)
            | RecordKey::Health(service, _) => Some(service),
            RecordKey::Namespace(_) | RecordKey::ListGuard(_) | RecordKey::Switch(_) => None,
        }
    }

    /// The service, namespace or switch of the record, as text for operators.
    pub fn subject(&self) -> String {
        match self {
            RecordKey::Namespace(id) => format!("namespace {id}"),
            RecordKey::Switch(name) => format!("switch {name}"),
            RecordKey::Service(service)
            | RecordKey::Cluster(service, _)
            | RecordKey::Quarantine(service, _)
            | RecordKey::Health(service, _)
            | RecordKey::ListGuard(Guarded::Service(service)) => service.to_string(),
            RecordKey::ListGuard(Guarded::Namespace(id)) => format!("guard of namespace {id}"),
        }
    }

    /// Size of the key, in bytes.
    pub fn size(&self) -> usize {
        match self {
            RecordKey::Namespace(name) | RecordKey::Switch(name) => text_size(name),
            RecordKey::ListGuard(Guarded::Namespace(id)) => text_size(id),
            RecordKey::Service(service) | RecordKey::ListGuard(Guarded::Service(service)) => service.size(),
            RecordKey::Cluster(service, cluster) => service.size() + text_size(cluster),
            RecordKey::Quarantine(service, rows) => {
                service.size() + text_size(&rows.ip) + rows.cluster.as_deref().map_or(0, text_size)
            }
            RecordKey::Health(service, row) => service.size() + row.size(),
        }
    }

    /// A unique text for the key, the same on every member and in every version.
    pub fn text(&self) -> String {
        match self {
            RecordKey::Namespace(id) => format!("n\0{id}"),
            RecordKey::Service(service) => format!("s\0{service}"),
            RecordKey::Cluster(service, cluster) => format!("c\0{service}\0{cluster}"),
            RecordKey::Quarantine(service, rows) => {
                let cluster = rows.cluster.as_deref().unwrap_or("\0");
                format!("q\0{service}\0{}\0{}\0{cluster}", rows.ip, rows.port)
            }
            RecordKey::Health(service, row) => {
                format!("h\0{service}\0{}\0{}\0{}", row.ip, row.port, row.cluster)
            }
            RecordKey::ListGuard(Guarded::Namespace(id)) => format!("gn\0{id}"),
            RecordKey::ListGuard(Guarded::Service(service)) => format!("gs\0{service}"),
            RecordKey::Switch(name) => format!("w\0{name}"),
        }
    }

    pub(crate) fn stable_hash(&self) -> u64 {
        xxhash_rust::xxh3::xxh3_64(self.text().as_bytes())
    }

    /// The bucket of the record. A record with a service is in the bucket of that service.
    pub(crate) fn bucket(&self) -> usize {
        let hash = self
            .service()
            .map_or_else(|| self.stable_hash(), ServiceKey::stable_hash);
        hash as usize % N_BUCKETS
    }

    /// True when `record` is of the same kind as this key.
    pub fn fits(&self, record: &Record) -> bool {
        matches!(
            (self, record),
            (RecordKey::Namespace(_), Record::Namespace(_))
                | (RecordKey::Service(_), Record::Service(_))
                | (RecordKey::Cluster(..), Record::Cluster(_))
                | (RecordKey::Quarantine(..), Record::Quarantine(_))
                | (RecordKey::Health(..), Record::Health(_))
                | (RecordKey::ListGuard(_), Record::ListGuard(_))
                | (RecordKey::Switch(_), Record::Switch(_))
        )
    }
}

impl Record {
    /// Size of the content, in bytes.
    pub fn size(&self) -> usize {
        match self {
            Record::Namespace(settings) => text_size(&settings.name) + text_size(&settings.description),
            Record::Service(settings) => settings.metadata.size() + text_size(&settings.selector),
            Record::Cluster(settings) => settings.metadata.size() + text_size(&settings.health_checker),
            Record::Quarantine(why) => text_size(&why.reason),
            Record::ListGuard(_) | Record::Health(_) => 0,
            Record::Switch(value) => text_size(value),
        }
    }
}

impl WriteChecks<'_> {
    /// Checks a setting of operators.
    ///
    /// # Errors
    /// [`Refusal`] with the first broken rule.
    pub fn check_record(&self, key: &RecordKey, record: &Record) -> Result<(), Refusal> {
        self.limits
            .check(Limit::RecordBytes, key.size() + record.size())?;
        match (key, record) {
            (RecordKey::Namespace(id), Record::Namespace(settings)) => {
                limits::check_namespace(id)?;
                limits::check_namespace_name(&settings.name)?;
                Ok(limits::check_namespace_desc(&settings.description)?)
            }
            (_, Record::Service(settings)) => self.check_metadata(&settings.metadata),
            (_, Record::Cluster(settings)) => self.check_metadata(&settings.metadata),
            _ => Ok(()),
        }
    }
}

impl HiddenRows {
    /// True when the quarantine hides this row.
    pub fn has(&self, ip: &str, port: u16, cluster: &str) -> bool {
        self.ip == ip && self.port == port && self.cluster.as_ref().is_none_or(|c| c == cluster)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limit_table::Limits;

    #[test]
    fn records_have_a_size_too() {
        let checks = WriteChecks {
            limits: &Limits::default(),
            metadata_limit: 1024,
        };
        let check = |length: usize| {
            let record = Record::Switch("x".repeat(length).into());
            checks.check_record(&RecordKey::Switch("s".into()), &record)
        };
        assert_eq!(check(60_000), Ok(()));
        assert!(check(66_000).is_err());
    }

    #[test]
    fn a_namespace_follows_the_rules_of_nacos() {
        let checks = WriteChecks {
            limits: &Limits::default(),
            metadata_limit: 1024,
        };
        let check = |name: &str, length: usize| {
            let settings = NamespaceSettings {
                name: name.into(),
                description: "x".repeat(length).into(),
            };
            let record = Record::Namespace(Arc::new(settings));
            checks.check_record(&RecordKey::Namespace("n".into()), &record)
        };
        assert_eq!(check("n", 256), Ok(()));
        assert!(check("n", 257).is_err());
        assert!(check("R&D", 0).is_err());
    }
}
