//! The stored forms of the six kinds of operator data that have no variant of [`Record`]. No other module knows these forms.
//!
//! | kind | stored as | service in the reserved group | cluster |
//! |---|---|---|---|
//! | [`TextForm::OverrideNote`] | health checker of a cluster | first two digits of the cluster | digest of the key |
//! | [`TextForm::ProductionFlag`] | the same | `production` | the same |
//! | [`TextForm::Dismissal`] | the same | `dismissed` | the same |
//! | [`NamespaceDrain`] | metadata of a cluster | `drains` | hash of the namespace |
//! | [`PassedValues`] | the same | `passed-` and the hash of the service | hash of the row |
//! | [`MemberDrain`] | the switch `drained ADDRESS` | | |
//!
//! These bytes are on disks and in backups, and the digests of members cover the keys, so they never change. The list is
//! closed: a new kind gets a row of its own in `record.rs`.

use std::sync::Arc;

use sha2::{Digest, Sha256};
use smol_str::{SmolStr, ToSmolStr, format_smolstr};

use crate::clock::Millis;
use crate::model::instance::{Instance, RowKey};
use crate::model::metadata::Metadata;
use crate::model::service_key::ServiceKey;
use crate::registry::data_kind::DataKind;
use crate::registry::record::{ClusterSettings, Record, RecordKey};

const RESERVED_GROUP: &str = "ROLLCALL_OVERRIDE_NOTES";
const PRODUCTION: &str = "production";
const DISMISSED: &str = "dismissed";
const DRAINS: &str = "drains";
const PASSED_PREFIX: &str = "passed-";
const MEMBER_DRAIN_PREFIX: &str = "drained ";
/// Notes spread over 256 services, and so over the buckets of replication.
const NOTE_SERVICE_DIGITS: usize = 2;

/// True for a service whose clusters cannot have settings, because those records hold other operator data.
pub fn has_reserved_clusters(service: &ServiceKey) -> bool {
    service.group() == RESERVED_GROUP
}

/// 128 bits of SHA-256 in hexadecimal digits. It is stored, so it never changes.
pub fn stable_digest(text: &str) -> String {
    let hash = Sha256::digest(text.as_bytes());
    let first = hash
        .iter()
        .take(16)
        .fold(0_u128, |number, byte| number << 8 | u128::from(*byte));
    format!("{first:032x}")
}

fn cluster_key(service: &str, cluster: impl Into<SmolStr>) -> RecordKey {
    RecordKey::Cluster(ServiceKey::new("", RESERVED_GROUP, service), cluster.into())
}

/// The name of the service, for a key that [`cluster_key`] has made.
fn service_in(key: &RecordKey) -> Option<&str> {
    match key {
        RecordKey::Cluster(service, _) if has_reserved_clusters(service) => Some(service.name()),
        _ => None,
    }
}

fn cluster_record(text: &str, pairs: impl IntoIterator<Item = (SmolStr, SmolStr)>) -> Record {
    Record::Cluster(Arc::new(ClusterSettings {
        health_checker: text.into(),
        check_port: 0,
        uses_instance_port: true,
        metadata: Metadata::from_pairs(pairs),
    }))
}

pub(super) fn text_in(record: &Record) -> Option<&str> {
    match record {
        Record::Cluster(settings) => Some(&settings.health_checker),
        _ => None,
    }
}

fn pairs_in(record: &Record) -> Option<&Metadata> {
    match record {
        Record::Cluster(settings) => Some(&settings.metadata),
        _ => None,
    }
}

/// The places of the kinds that are stored as a text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TextForm {
    /// Author, reason and end of an override.
    OverrideNote,
    /// The flag of a namespace that serves production.
    ProductionFlag,
    /// A dismissed problem of a service.
    Dismissal,
}

/// A [`DataKind`] whose entries are JSON. This crate knows no JSON, so the feature converts them to and from text.
pub trait TextKind {
    /// Where the texts are stored.
    const FORM: TextForm;
    /// See [`DataKind::Key`].
    type Key;
    /// See [`DataKind::Value`].
    type Value;

    /// A text of any length that identifies the key.
    fn key_text(key: &Self::Key) -> String;

    /// The text of an entry.
    fn to_text(key: &Self::Key, value: &Self::Value) -> String;

    /// The entry in a text; `None` if the text is malformed.
    fn from_text(text: &str) -> Option<(Self::Key, Self::Value)>;
}

impl<T: TextKind> DataKind for T {
    type Key = <T as TextKind>::Key;
    type Value = <T as TextKind>::Value;

    fn record_key(key: &Self::Key) -> RecordKey {
        let digest = stable_digest(&T::key_text(key));
        let service = match T::FORM {
            TextForm::OverrideNote => digest.get(..NOTE_SERVICE_DIGITS).unwrap_or_default(),
            TextForm::ProductionFlag => PRODUCTION,
            TextForm::Dismissal => DISMISSED,
        };
        cluster_key(service, digest.as_str())
    }

    fn has_key(key: &RecordKey) -> bool {
        service_in(key).is_some_and(|service| match T::FORM {
            TextForm::OverrideNote => service.len() == NOTE_SERVICE_DIGITS,
            TextForm::ProductionFlag => service == PRODUCTION,
            TextForm::Dismissal => service == DISMISSED,
        })
    }

    fn encode(key: &Self::Key, value: &Self::Value) -> Record {
        cluster_record(&T::to_text(key, value), [])
    }

    fn decode(_: &RecordKey, record: &Record) -> Option<(Self::Key, Self::Value)> {
        T::from_text(text_in(record)?)
    }
}

/// The drain of a namespace of this cluster: its id, and the [cluster time](crate::HybridClock::cluster_time) at which it ends.
#[derive(Debug)]
pub struct NamespaceDrain;

impl DataKind for NamespaceDrain {
    type Key = SmolStr;
    type Value = Millis;

    fn record_key(namespace: &SmolStr) -> RecordKey {
        let hash = ServiceKey::new(namespace, RESERVED_GROUP, DRAINS).stable_hash();
        cluster_key(DRAINS, format_smolstr!("{hash:016x}"))
    }

    fn has_key(key: &RecordKey) -> bool {
        service_in(key) == Some(DRAINS)
    }

    fn encode(namespace: &SmolStr, until: &Millis) -> Record {
        let pairs = [
            ("namespace".into(), namespace.clone()),
            ("until".into(), until.0.to_smolstr()),
        ];
        cluster_record("{}", pairs)
    }

    fn decode(key: &RecordKey, record: &Record) -> Option<(SmolStr, Millis)> {
        let pairs = pairs_in(record)?;
        let namespace = SmolStr::new(pairs.get("namespace")?);
        let until = Millis(pairs.get("until")?.parse().ok()?);
        (Self::record_key(&namespace) == *key).then_some((namespace, until))
    }

    fn first_key() -> Option<RecordKey> {
        Some(cluster_key(DRAINS, ""))
    }
}

/// The mark of a member that operators keep free of clients, by its address.
#[derive(Debug)]
pub struct MemberDrain;

impl DataKind for MemberDrain {
    type Key = SmolStr;
    type Value = ();

    fn record_key(address: &SmolStr) -> RecordKey {
        RecordKey::Switch(format_smolstr!("{MEMBER_DRAIN_PREFIX}{address}"))
    }

    fn has_key(key: &RecordKey) -> bool {
        matches!(key, RecordKey::Switch(name) if name.starts_with(MEMBER_DRAIN_PREFIX))
    }

    fn encode(_: &SmolStr, (): &()) -> Record {
        Record::Switch("true".into())
    }

    fn decode(key: &RecordKey, _: &Record) -> Option<(SmolStr, ())> {
        match key {
            RecordKey::Switch(name) => Some((name.strip_prefix(MEMBER_DRAIN_PREFIX)?.into(), ())),
            _ => None,
        }
    }
}

/// An override that a bridge has passed to Nacos, by service and row. It keeps the weight and `enabled` of both instances,
/// and their metadata if these differ.
#[derive(Clone, PartialEq, Debug)]
pub struct PassedValues {
    /// The instance as its provider has registered it.
    pub registered: Arc<Instance>,
    /// The instance as Nacos has been told it.
    pub passed: Arc<Instance>,
}

impl PassedValues {
    fn key_in(service: &ServiceKey, cluster: SmolStr) -> RecordKey {
        cluster_key(&format!("{PASSED_PREFIX}{:016x}", service.stable_hash()), cluster)
    }

    /// The lowest possible key of the records about a service.
    pub(super) fn first_key_of(service: &ServiceKey) -> RecordKey {
        Self::key_in(service, SmolStr::default())
    }
}

impl DataKind for PassedValues {
    type Key = (ServiceKey, RowKey);
    type Value = Self;

    fn record_key((service, row): &Self::Key) -> RecordKey {
        Self::key_in(service, format_smolstr!("{:016x}", row.stable_hash(service)))
    }

    fn has_key(key: &RecordKey) -> bool {
        service_in(key).is_some_and(|service| service.starts_with(PASSED_PREFIX))
    }

    fn encode((service, row): &Self::Key, values: &Self) -> Record {
        let mut pairs: Vec<(SmolStr, SmolStr)> = vec![
            ("namespace".into(), service.namespace().into()),
            ("group".into(), service.group().into()),
            ("name".into(), service.name().into()),
            ("ip".into(), row.ip.clone()),
            ("port".into(), row.port.to_smolstr()),
            ("cluster".into(), row.cluster.clone()),
        ];
        let has_metadata = !values.registered.metadata.has_same_pairs(&values.passed.metadata);
        for (side, instance) in [("registered", &values.registered), ("passed", &values.passed)] {
            pairs.push((format_smolstr!("{side}.enabled"), instance.enabled.to_smolstr()));
            pairs.push((format_smolstr!("{side}.weight"), instance.weight.to_smolstr()));
            let metadata = instance.metadata.iter().filter(|_| has_metadata);
            pairs.extend(
                metadata.map(|(key, value)| (format_smolstr!("{side}.metadata.{key}"), value.clone())),
            );
        }
        cluster_record("{}", pairs)
    }

    fn decode(_: &RecordKey, record: &Record) -> Option<(Self::Key, Self)> {
        let pairs = pairs_in(record)?;
        let instance_of = |side: &str| {
            let prefix = format!("{side}.metadata.");
            let metadata = pairs
                .iter()
                .filter_map(|(key, value)| Some((SmolStr::new(key.strip_prefix(&prefix)?), value.clone())));
            Some(Arc::new(Instance {
                cluster: pairs.get("cluster")?.into(),
                enabled: pairs.get(&format!("{side}.enabled"))?.parse().ok()?,
                weight: pairs.get(&format!("{side}.weight"))?.parse().ok()?,
                metadata: Metadata::from_pairs(metadata),
                ..Instance::at(pairs.get("ip")?, pairs.get("port")?.parse().ok()?)
            }))
        };
        let service = ServiceKey::new(pairs.get("namespace")?, pairs.get("group")?, pairs.get("name")?);
        let (registered, passed) = (instance_of("registered")?, instance_of("passed")?);
        Some((
            (service, registered.row_key()),
            PassedValues { registered, passed },
        ))
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Debug;

    use super::*;

    /// The record of an entry as one line, after a check that it reads back.
    fn stored<K>(key: K::Key, value: K::Value) -> String
    where
        K: DataKind<Key: PartialEq + Debug, Value: PartialEq + Debug>,
    {
        let (record_key, record) = (K::record_key(&key), K::encode(&key, &value));
        assert!(K::has_key(&record_key));
        assert_eq!(K::decode(&record_key, &record), Some((key, value)));
        match (record_key, record) {
            (RecordKey::Cluster(service, cluster), Record::Cluster(settings)) => {
                assert_eq!((settings.check_port, settings.uses_instance_port), (0, true));
                let pairs = settings
                    .metadata
                    .iter()
                    .map(|(key, value)| format!(" {key}={value}"));
                let pairs = String::from_iter(pairs);
                format!(
                    "{} {cluster} {}{pairs}",
                    service.as_str(),
                    settings.health_checker
                )
            }
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn the_forms_of_drains_never_change() {
        assert_eq!(
            stored::<NamespaceDrain>("prod".into(), Millis(7)),
            "public##ROLLCALL_OVERRIDE_NOTES@@drains d6a460abf17f8e5a {} namespace=prod until=7"
        );
        assert_eq!(
            stored::<MemberDrain>("10.0.0.1:8848".into(), ()),
            r#"(Switch("drained 10.0.0.1:8848"), Switch("true"))"#
        );
    }

    #[test]
    fn the_form_of_a_passed_override_never_changes() {
        let registered = Arc::new(Instance::at("10.0.0.1", 80));
        let key = (ServiceKey::new("", "", "orders"), registered.row_key());
        let passed = Arc::new(Instance {
            weight: 0.1,
            metadata: Metadata::from_pairs([("k".into(), "v".into())]),
            ..Instance::clone(&registered)
        });
        assert_eq!(
            stored::<PassedValues>(key, PassedValues { registered, passed }),
            "public##ROLLCALL_OVERRIDE_NOTES@@passed-973ca150fc5b570f fb6fc123d578f40a {} namespace=public \
             group=DEFAULT_GROUP name=orders ip=10.0.0.1 port=80 cluster=DEFAULT registered.enabled=true \
             registered.weight=1 passed.enabled=true passed.weight=0.1 passed.metadata.k=v"
        );
    }

    /// The kind with the place number `N`, whose text is its key.
    struct Plain<const N: usize>;

    impl<const N: usize> TextKind for Plain<N> {
        const FORM: TextForm = [
            TextForm::OverrideNote,
            TextForm::ProductionFlag,
            TextForm::Dismissal,
        ][N];
        type Key = String;
        type Value = ();

        fn key_text(key: &String) -> String {
            key.clone()
        }

        fn to_text(key: &String, (): &()) -> String {
            key.clone()
        }

        fn from_text(text: &str) -> Option<(String, ())> {
            Some((text.into(), ()))
        }
    }

    #[test]
    fn the_forms_of_texts_never_change() {
        let found = [stored::<Plain<0>>, stored::<Plain<1>>, stored::<Plain<2>>]
            .map(|stored| stored("prod".into(), ()));
        let expected = ["67", "production", "dismissed"].map(|name| {
            format!("public##ROLLCALL_OVERRIDE_NOTES@@{name} 6754af9632a2745e85c293e5aac08633 prod")
        });
        assert_eq!(found, expected);
    }
}
