//! Records: settings of operators for namespaces, services, clusters, rows and switches.
//!
//! This is the home of their kinds. A kind is a row of the table `record_kinds!`, and an arm in each match below. No match over
//! the kinds has a wildcard, here or in the crates that send, save and show records, so a new kind does not compile until each
//! has its answer.

use std::fmt::Write;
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

/// The first letter of the keys of overrides, which share a file with the records.
pub const OVERRIDE_LETTER: char = 'o';

/// What holds for all records of a kind.
#[derive(Clone, Copy, Debug)]
pub struct RecordKindRow {
    /// The name in messages, after "a".
    pub noun: &'static str,
    /// The limit on the number of records, remembered removals included.
    pub limit: Option<Limit>,
    /// True when operators set the records, and backups have them. False for what members find out.
    pub is_setting: bool,
}

/// Makes [`RecordKey`], [`Record`] and [`RecordKind`] from rows of the form `Kind(key) => content, letter, { RecordKindRow };`.
macro_rules! record_kinds {
    ($($(#[$doc:meta])* $kind:ident($($key:ty),+) => $content:ty, $letter:literal, { $($row:tt)* };)*) => {
        /// Key of a record. Keys sort by their kind first, in the order of the table.
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum RecordKey {
            $($(#[$doc])* $kind($($key),+),)*
        }

        /// Content of a record, of the same kind as its key.
        #[derive(Clone, PartialEq, Debug)]
        pub enum Record {
            $($(#[$doc])* $kind($content),)*
        }

        /// A kind of record.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum RecordKind {
            $($(#[$doc])* $kind,)*
        }

        impl RecordKind {
            /// All kinds, in the order of the table.
            pub const ALL: &[RecordKind] = &[$(RecordKind::$kind,)*];

            /// The row of this kind.
            pub fn row(self) -> RecordKindRow {
                match self {
                    $(RecordKind::$kind => RecordKindRow { $($row)* },)*
                }
            }

            fn letter(self) -> char {
                match self {
                    $(RecordKind::$kind => $letter,)*
                }
            }

            /// The kind whose [texts of keys](RecordKey::text) begin with this letter.
            #[deny(unreachable_patterns)] // A letter is used twice.
            pub fn of_letter(letter: char) -> Option<RecordKind> {
                match letter {
                    OVERRIDE_LETTER => None,
                    $($letter => Some(RecordKind::$kind),)*
                    _ => None,
                }
            }
        }

        impl RecordKey {
            /// The kind of the record.
            pub fn kind(&self) -> RecordKind {
                match self {
                    $(RecordKey::$kind(..) => RecordKind::$kind,)*
                }
            }
        }

        impl Record {
            fn kind(&self) -> RecordKind {
                match self {
                    $(Record::$kind(_) => RecordKind::$kind,)*
                }
            }
        }
    };
}

// The letters are on disks and in digests, so they never change.
record_kinds! {
    /// A namespace, by its id.
    Namespace(SmolStr) => Arc<NamespaceSettings>, 'n',
        { noun: "namespace", limit: Some(Limit::Namespaces), is_setting: true };
    /// A service. The limit on services counts the catalogue, and not these records.
    Service(ServiceKey) => Arc<ServiceSettings>, 's',
        { noun: "service", limit: None, is_setting: true };
    /// A cluster of a service.
    Cluster(ServiceKey, SmolStr) => Arc<ClusterSettings>, 'c',
        { noun: "cluster", limit: Some(Limit::ClusterSettings), is_setting: true };
    /// Rows of a service that are hidden from readers.
    Quarantine(ServiceKey, HiddenRows) => Arc<Quarantine>, 'q',
        { noun: "quarantine", limit: Some(Limit::Quarantines), is_setting: true };
    /// A persistent instance whose health is not the one of its registration.
    Health(ServiceKey, RowKey) => bool, 'h',
        { noun: "persistent instance's health", limit: None, is_setting: false };
    /// Time for which readers see the last list after all instances of a service have fallen silent.
    ListGuard(Guarded) => Millis, 'g',
        { noun: "guard against empty lists", limit: None, is_setting: true };
    /// A switch, by its name. Switches stay the last row, so that reading them passes over no other record.
    Switch(SmolStr) => SmolStr, 'w',
        { noun: "switch", limit: None, is_setting: true };
}

/// What removes a record, beside a write. All but [`RecordEnd::Never`] need a key with a [service](RecordKey::service).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum RecordEnd<'a> {
    /// Nothing.
    Never,
    /// The deletion of its service.
    WithService,
    /// The owner of its service, at this [cluster time](crate::HybridClock::cluster_time).
    At(Millis),
    /// The owner of its service, when this persistent instance is gone.
    WithPersistent(&'a RowKey),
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

impl RecordKey {
    /// The service, for records of a service, a cluster, a quarantine or an instance. It decides the bucket, so the answer for a
    /// released kind never changes.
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

    /// A unique text for the key, the same on every member and in every version. It begins with the letter of the kind.
    pub fn text(&self) -> String {
        let mut text = String::with_capacity(self.size());
        text.push(self.kind().letter());
        // Writing to a `String` cannot fail.
        let _ = match self {
            RecordKey::Namespace(name) | RecordKey::Switch(name) => write!(text, "\0{name}"),
            RecordKey::Service(service) => write!(text, "\0{service}"),
            RecordKey::Cluster(service, cluster) => write!(text, "\0{service}\0{cluster}"),
            RecordKey::Quarantine(service, rows) => {
                let cluster = rows.cluster.as_deref().unwrap_or("\0");
                write!(text, "\0{service}\0{}\0{}\0{cluster}", rows.ip, rows.port)
            }
            RecordKey::Health(service, row) => {
                write!(text, "\0{service}\0{}\0{}\0{}", row.ip, row.port, row.cluster)
            }
            RecordKey::ListGuard(Guarded::Namespace(id)) => write!(text, "n\0{id}"),
            RecordKey::ListGuard(Guarded::Service(service)) => write!(text, "s\0{service}"),
        };
        text
    }

    /// What removes `record`, which has this key.
    pub(super) fn end(&self, record: &Record) -> RecordEnd<'_> {
        match (self, record) {
            (RecordKey::Cluster(..), _) => RecordEnd::WithService,
            (RecordKey::Quarantine(..), Record::Quarantine(why)) => {
                why.until.map_or(RecordEnd::Never, RecordEnd::At)
            }
            (RecordKey::Health(_, row), _) => RecordEnd::WithPersistent(row),
            // Deleting a service is a write of its own record.
            (
                RecordKey::Namespace(_)
                | RecordKey::Service(_)
                | RecordKey::Quarantine(..)
                | RecordKey::ListGuard(_)
                | RecordKey::Switch(_),
                _,
            ) => RecordEnd::Never,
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
        self.kind() == record.kind()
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
        match record {
            Record::Namespace(settings) => {
                if let RecordKey::Namespace(id) = key {
                    limits::check_namespace(id)?;
                }
                limits::check_namespace_name(&settings.name)?;
                Ok(limits::check_namespace_desc(&settings.description)?)
            }
            Record::Service(settings) => self.check_metadata(&settings.metadata),
            Record::Cluster(settings) => self.check_metadata(&settings.metadata),
            Record::Quarantine(_) | Record::Health(_) | Record::ListGuard(_) | Record::Switch(_) => Ok(()),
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

    /// A record of each kind and each form of key, in the order of keys, with the text of its key.
    fn samples() -> Vec<(RecordKey, Record, &'static str)> {
        let orders = || ServiceKey::new("dev", "G", "orders");
        let (ip, port) = (|| SmolStr::new("10.0.0.7"), 8080);
        let hidden = |cluster| {
            RecordKey::Quarantine(
                orders(),
                HiddenRows {
                    ip: ip(),
                    port,
                    cluster,
                },
            )
        };
        let quarantine = |until| {
            Record::Quarantine(Arc::new(Quarantine {
                until,
                reason: "disk".into(),
            }))
        };
        let namespace = NamespaceSettings {
            name: "n".into(),
            description: "d".into(),
        };
        let service = ServiceSettings {
            protect_threshold: 0.5,
            metadata: Metadata::default(),
            selector: "".into(),
            is_ephemeral: true,
        };
        let cluster = ClusterSettings {
            health_checker: "{}".into(),
            check_port: 80,
            uses_instance_port: true,
            metadata: Metadata::default(),
        };
        let row = RowKey {
            ip: ip(),
            port,
            cluster: "EU".into(),
        };
        let guard = |guarded, text| (RecordKey::ListGuard(guarded), Record::ListGuard(Millis(1)), text);
        vec![
            (
                RecordKey::Namespace("dev".into()),
                Record::Namespace(namespace.into()),
                "n|dev",
            ),
            (
                RecordKey::Service(orders()),
                Record::Service(service.into()),
                "s|dev##G@@orders",
            ),
            (
                RecordKey::Cluster(orders(), "EU".into()),
                Record::Cluster(cluster.into()),
                "c|dev##G@@orders|EU",
            ),
            (hidden(None), quarantine(None), "q|dev##G@@orders|10.0.0.7|8080||"),
            (
                hidden(Some("EU".into())),
                quarantine(Some(Millis(7))),
                "q|dev##G@@orders|10.0.0.7|8080|EU",
            ),
            (
                RecordKey::Health(orders(), row),
                Record::Health(false),
                "h|dev##G@@orders|10.0.0.7|8080|EU",
            ),
            guard(Guarded::Namespace("dev".into()), "gn|dev"),
            guard(Guarded::Service(orders()), "gs|dev##G@@orders"),
            (
                RecordKey::Switch("push".into()),
                Record::Switch("true".into()),
                "w|push",
            ),
        ]
    }

    #[test]
    fn each_kind_has_a_sample_and_switches_sort_last() {
        let keys = Vec::from_iter(samples().into_iter().map(|(key, ..)| key));
        assert!(keys.is_sorted());
        let mut kinds = Vec::from_iter(keys.iter().map(RecordKey::kind));
        kinds.dedup();
        assert_eq!(kinds, RecordKind::ALL);
        assert_eq!(kinds.last(), Some(&RecordKind::Switch));
    }

    #[test]
    fn the_texts_of_keys_never_change() {
        for (key, _, text) in samples() {
            assert_eq!(key.text(), text.replace('|', "\0"));
        }
    }

    #[test]
    fn a_record_that_ends_by_itself_has_a_service() {
        for (key, record, text) in samples() {
            assert!(key.fits(&record), "{text}");
            assert!(
                key.end(&record) == RecordEnd::Never || key.service().is_some(),
                "{text}"
            );
        }
    }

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
