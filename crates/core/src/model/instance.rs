//! An instance of a service, and the key of its row.

use smallvec::SmallVec;
use smol_str::SmolStr;
use xxhash_rust::xxh3::xxh3_64;

use crate::clock::Millis;
use crate::limit_table::Limit;
use crate::model::metadata::Metadata;
use crate::model::service_key::{DEFAULT_CLUSTER, ServiceKey};

/// Time between two beats of an instance, unless its metadata say otherwise.
pub const DEFAULT_BEAT_INTERVAL: Millis = Millis(5_000);
/// Time without a beat after which an instance is unhealthy, unless its metadata say otherwise.
pub const DEFAULT_BEAT_TIMEOUT: Millis = Millis(15_000);
/// Time without a beat after which an instance is removed, unless its metadata say otherwise.
pub const DEFAULT_DELETE_TIMEOUT: Millis = Millis(30_000);
/// Metadata key: beat interval in milliseconds.
pub const KEY_BEAT_INTERVAL: &str = "preserved.heart.beat.interval";
/// Metadata key: time without a beat in milliseconds after which an instance is unhealthy.
pub(crate) const KEY_BEAT_TIMEOUT: &str = "preserved.heart.beat.timeout";
/// Metadata key: time without a beat in milliseconds after which an instance is removed.
pub(crate) const KEY_DELETE_TIMEOUT: &str = "preserved.ip.delete.timeout";
/// Metadata key: rule for instance ids. Only `simple` is supported.
pub const KEY_ID_GENERATOR: &str = "preserved.instance.id.generator";

/// One address of a service, with the data from its publisher.
#[derive(Clone, Debug, PartialEq)]
pub struct Instance {
    /// IP address or host name, as registered.
    pub ip: SmolStr,
    /// Port, 0 to 65535.
    pub port: u16,
    /// Cluster within the service; never blank.
    pub cluster: SmolStr,
    /// Share of traffic, 0 to 10000. Only clients use it.
    pub weight: f64,
    /// False for an instance that clients must not see.
    pub enabled: bool,
    /// Health. Comes from the publisher, or for an instance with beats from the owner of the service.
    pub healthy: bool,
    /// Pairs of text. Some keys have a meaning, such as `preserved.heart.beat.timeout`.
    pub metadata: Metadata,
    /// Id from the publisher. If there is none, [`Instance::id`] makes one.
    pub instance_id: Option<SmolStr>,
    /// True for an instance in the replicated store, or in that of Nacos. It stays listed until a client deregisters it.
    pub is_persistent: bool,
}

impl Instance {
    /// An enabled, healthy instance of weight 1 in cluster `DEFAULT` without metadata.
    pub fn at(ip: &str, port: u16) -> Self {
        Instance {
            ip: SmolStr::new(ip),
            port,
            cluster: SmolStr::new_static(DEFAULT_CLUSTER),
            weight: 1.0,
            enabled: true,
            healthy: true,
            metadata: Metadata::default(),
            instance_id: None,
            is_persistent: false,
        }
    }

    /// False for a blank ip, which releases before 0.10.0 have taken over gRPC.
    pub fn has_address(&self) -> bool {
        !self.ip.trim().is_empty()
    }

    /// The key of this instance's row in its service.
    pub fn row_key(&self) -> RowKey {
        RowKey {
            ip: self.ip.clone(),
            port: self.port,
            cluster: self.cluster.clone(),
        }
    }

    /// The same key without a copy, for comparisons.
    pub(crate) fn row(&self) -> (&str, u16, &str) {
        (&self.ip, self.port, &self.cluster)
    }

    /// The instance id from the publisher, or else `ip#port#cluster#group@@service`.
    pub fn id(&self, service: &ServiceKey) -> SmolStr {
        self.instance_id.clone().unwrap_or_else(|| {
            smol_str::format_smolstr!(
                "{}#{}#{}#{}",
                self.ip,
                self.port,
                self.cluster,
                service.grouped_name()
            )
        })
    }

    /// True when `id` is what [`Instance::id`] makes for an instance without an id from its publisher.
    pub fn has_usual_id(&self, id: &str, service: &ServiceKey) -> bool {
        let port = || {
            let rest = id.strip_prefix(self.ip.as_str())?.strip_prefix('#')?;
            let rest = rest.strip_suffix(service.grouped_name())?.strip_suffix('#')?;
            rest.strip_suffix(self.cluster.as_str())?.strip_suffix('#')
        };
        let is_plain = |port: &&str| is_number(port) && (*port == "0" || !port.starts_with('0'));
        port()
            .filter(is_plain)
            .is_some_and(|port| port.parse() == Ok(self.port))
    }

    /// True when both are the same for readers. The order of the metadata makes no difference.
    pub fn reads_like(&self, other: &Instance) -> bool {
        self == other
            || (self.metadata.has_same_pairs(&other.metadata)
                && *self
                    == Instance {
                        metadata: self.metadata.clone(),
                        ..other.clone()
                    })
    }

    /// True when a client that gets this instance sends it calls.
    pub fn is_usable(&self) -> bool {
        self.enabled && self.healthy && self.weight > 0.0
    }

    /// The beat times of this instance.
    pub fn beat_times(&self) -> BeatTimes {
        BeatTimes::from_metadata(&self.metadata)
    }
}

/// Key of a row within its service. The same address in two clusters makes two rows.
///
/// The field order makes rows sort by address.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RowKey {
    /// IP address or host name.
    pub ip: SmolStr,
    /// Port.
    pub port: u16,
    /// Cluster; never blank.
    pub cluster: SmolStr,
}

impl RowAddress<'_> {
    /// The row at this address; without a cluster, the one in cluster `DEFAULT`.
    pub fn row_key(&self) -> RowKey {
        RowKey {
            ip: self.ip.into(),
            port: self.port,
            cluster: self.cluster.unwrap_or(DEFAULT_CLUSTER).into(),
        }
    }

    /// The row that this address means among `rows`, which all have its IP address and port.
    pub(crate) fn meant_among(&self, mut rows: Vec<RowKey>) -> Option<RowKey> {
        let cluster = self.cluster.unwrap_or(DEFAULT_CLUSTER);
        match rows.iter().position(|key| key.cluster == cluster) {
            Some(at) => Some(rows.swap_remove(at)),
            None if self.cluster.is_none() && rows.len() == 1 => rows.pop(),
            None => None,
        }
    }
}

impl RowKey {
    /// A hash over service and row that is the same on every member.
    pub fn stable_hash(&self, service: &ServiceKey) -> u64 {
        let port = self.port.to_le_bytes();
        let (service, ip, cluster) = (
            service.as_str().as_bytes(),
            self.ip.as_bytes(),
            self.cluster.as_bytes(),
        );
        // Hashing in parts gives the same number, but first sets up 576 bytes of state.
        let mut text = SmallVec::<u8, 256>::new();
        for part in [service, &[0], ip, &[0], &port, cluster] {
            text.extend_from_slice_copy(part);
        }
        xxh3_64(&text)
    }
}

/// Address of a row in a request. Without a cluster, this means the row in cluster `DEFAULT`, or else the only row
/// with this IP address and port.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RowAddress<'a> {
    /// IP address or host name.
    pub ip: &'a str,
    /// Port.
    pub port: u16,
    /// Cluster, if the request has one.
    pub cluster: Option<&'a str>,
}

impl<'a> From<&'a RowKey> for RowAddress<'a> {
    fn from(key: &'a RowKey) -> Self {
        RowAddress {
            ip: &key.ip,
            port: key.port,
            cluster: Some(&key.cluster),
        }
    }
}

/// Time limits of an instance with beats.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BeatTimes {
    /// Time between two beats.
    pub interval: Millis,
    /// Time without a beat after which the instance is unhealthy.
    pub timeout: Millis,
    /// Time without a beat after which the instance is removed.
    pub delete: Millis,
}

impl BeatTimes {
    /// Reads the times from `metadata`. Ignores a value that is not all digits. A time above the limit for times that
    /// clients read counts as this limit: rows of earlier versions may have such a time.
    pub fn from_metadata(metadata: &Metadata) -> Self {
        let longest = Millis(Limit::ClientTime.row().default as u64);
        let read = |key, default| match metadata.get(key) {
            Some(text) if is_number(text) => text.parse().map_or(longest, |time| Millis(time).min(longest)),
            _ => default,
        };
        BeatTimes {
            interval: read(KEY_BEAT_INTERVAL, DEFAULT_BEAT_INTERVAL),
            timeout: read(KEY_BEAT_TIMEOUT, DEFAULT_BEAT_TIMEOUT),
            delete: read(KEY_DELETE_TIMEOUT, DEFAULT_DELETE_TIMEOUT),
        }
    }
}

/// True when clients read the text as a number.
pub(crate) fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn beat_times_come_from_metadata_digits_only() {
        let metadata = Metadata::from_pairs([
            (KEY_BEAT_INTERVAL.into(), "2000".into()),
            (KEY_BEAT_TIMEOUT.into(), "abc".into()),
            (KEY_DELETE_TIMEOUT.into(), "-1".into()),
        ]);
        let times = BeatTimes::from_metadata(&metadata);
        assert_eq!(times.interval, Millis(2000));
        assert_eq!(times.timeout, DEFAULT_BEAT_TIMEOUT);
        assert_eq!(times.delete, DEFAULT_DELETE_TIMEOUT);
    }

    #[test]
    fn no_beat_time_is_longer_than_a_day() {
        for long in ["86400001", "18446744073709551615", "99999999999999999999999"] {
            let metadata = Metadata::from_pairs([(KEY_DELETE_TIMEOUT.into(), long.into())]);
            assert_eq!(
                BeatTimes::from_metadata(&metadata).delete,
                Millis(86_400_000),
                "{long}"
            );
        }
    }

    #[test]
    fn only_the_derived_id_is_the_usual_one() {
        let service = ServiceKey::new("", "", "s");
        for port in [0, 80] {
            let instance = Instance::at("10.0.0.1", port);
            let usual = instance.id(&service);
            assert!(instance.has_usual_id(&usual, &service));
            for at in 0..usual.len() {
                let (before, after) = usual.split_at(at);
                for other in [
                    format!("{before}0{after}"),
                    format!("{before}+{after}"),
                    format!("{before}{}", &after[1..]),
                ] {
                    assert!(!instance.has_usual_id(&other, &service), "{other}");
                }
            }
        }
    }

    #[test]
    fn the_hash_of_a_row_is_the_one_that_earlier_releases_make_in_parts() {
        for n_bytes in [1, 90, 200, 240, 512] {
            let service = ServiceKey::new("", "", &"s".repeat(n_bytes));
            let mut hash = xxhash_rust::xxh3::Xxh3::new();
            hash.update(service.as_str().as_bytes());
            hash.update(b"\x0010.0.0.1\x00\x50\x00DEFAULT");
            assert_eq!(
                Instance::at("10.0.0.1", 80).row_key().stable_hash(&service),
                hash.digest()
            );
        }
    }

    #[test]
    fn a_missing_id_is_derived() {
        let service = ServiceKey::new("", "", "s");
        let mut instance = Instance::at("10.0.0.1", 80);
        assert_eq!(instance.id(&service), "10.0.0.1#80#DEFAULT#DEFAULT_GROUP@@s");
        instance.instance_id = Some("my-id".into());
        assert_eq!(instance.id(&service), "my-id");
    }
}
