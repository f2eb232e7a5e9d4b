//! One instance of a service.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use smol_str::SmolStr;

use crate::error::{Error, Result};
use crate::model::names::{authority, check_word, is_host};

/// The cluster of an instance that names none.
pub(crate) const DEFAULT_CLUSTER: &str = "DEFAULT";
/// The greatest weight that servers accept.
pub(crate) const MAX_WEIGHT: f64 = 10_000.0;
/// No setting of a server allows more bytes of metadata. Its default limit is 1,024 characters.
const MAX_METADATA_BYTES: usize = 64 << 10;

/// An address at which a service runs. IP address, port and cluster identify it within its service.
///
/// ```
/// use rollcall_client::Instance;
///
/// let instance = Instance::new("10.0.0.7", 8080).with_weight(2.0).with_metadata("version", "3");
/// assert_eq!(instance.address(), "10.0.0.7:8080");
/// assert_eq!(instance.metadata("version"), Some("3"));
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct Instance {
    pub(crate) ip: SmolStr,
    pub(crate) port: u16,
    pub(crate) cluster: SmolStr,
    pub(crate) weight: f64,
    pub(crate) is_healthy: bool,
    pub(crate) is_enabled: bool,
    pub(crate) is_ephemeral: bool,
    /// Sorted by key. The instances of a list share equal metadata.
    pub(crate) metadata: Arc<[(SmolStr, SmolStr)]>,
    pub(crate) id: Option<Box<str>>,
    /// False for an id from a server, which a registration does not carry.
    pub(crate) is_id_chosen: bool,
}

impl Instance {
    /// A healthy, enabled, ephemeral instance of weight 1 in the cluster `DEFAULT`. `ip` may be a host name.
    pub fn new(ip: impl ToString, port: u16) -> Self {
        Instance {
            ip: ip.to_string().into(),
            port,
            cluster: SmolStr::new_static(DEFAULT_CLUSTER),
            weight: 1.0,
            is_healthy: true,
            is_enabled: true,
            is_ephemeral: true,
            metadata: Arc::default(),
            id: None,
            is_id_chosen: false,
        }
    }

    /// Sets the cluster: up to 64 letters, digits and hyphens.
    #[must_use]
    pub fn with_cluster(mut self, cluster: &str) -> Self {
        self.cluster = cluster.into();
        self
    }

    /// Sets the weight, from 0 to 10,000. An instance of weight 0 is listed and never chosen.
    #[must_use]
    pub fn with_weight(mut self, weight: f64) -> Self {
        self.weight = weight;
        self
    }

    /// Sets the health that the instance is registered with.
    #[must_use]
    pub fn with_healthy(mut self, is_healthy: bool) -> Self {
        self.is_healthy = is_healthy;
        self
    }

    /// Enables or disables the instance. A disabled instance is registered and not listed.
    #[must_use]
    pub fn with_enabled(mut self, is_enabled: bool) -> Self {
        self.is_enabled = is_enabled;
        self
    }

    /// Adds or replaces one entry of the metadata.
    #[must_use]
    pub fn with_metadata(mut self, key: &str, value: &str) -> Self {
        let mut entries = self.metadata.to_vec();
        match entries.binary_search_by(|(known, _)| known.as_str().cmp(key)) {
            Ok(at) => entries[at].1 = value.into(),
            Err(at) => entries.insert(at, (key.into(), value.into())),
        }
        self.metadata = entries.into();
        self
    }

    /// Makes the instance persistent: it stays when its process dies, and the server checks its health.
    #[must_use]
    pub fn persistent(mut self) -> Self {
        self.is_ephemeral = false;
        self
    }

    /// The IP address or host name.
    pub fn ip(&self) -> &str {
        &self.ip
    }

    /// The port.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The form `ip:port`, as in a URL.
    pub fn address(&self) -> String {
        authority(&self.ip, self.port)
    }

    /// The socket address, or `None` if the instance has a host name.
    pub fn socket_addr(&self) -> Option<SocketAddr> {
        let ip = self.ip.trim_start_matches('[').trim_end_matches(']');
        Some(SocketAddr::new(ip.parse().ok()?, self.port))
    }

    /// The cluster.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// The weight.
    pub fn weight(&self) -> f64 {
        self.weight
    }

    /// Whether the instance is healthy.
    pub fn is_healthy(&self) -> bool {
        self.is_healthy
    }

    /// Whether the instance is enabled.
    pub fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    /// Whether the instance ends with the client that has registered it.
    pub fn is_ephemeral(&self) -> bool {
        self.is_ephemeral
    }

    /// One value of the metadata.
    pub fn metadata(&self, key: &str) -> Option<&str> {
        self.metadata_entries()
            .find(|(known, _)| *known == key)
            .map(|(_, value)| value)
    }

    /// All keys and values of the metadata, sorted by key.
    pub fn metadata_entries(&self) -> impl Iterator<Item = (&str, &str)> {
        self.metadata
            .iter()
            .map(|(key, value)| (key.as_str(), value.as_str()))
    }

    /// The id that the server has given to a listed instance.
    pub fn id(&self) -> Option<&str> {
        self.id.as_deref()
    }

    /// What identifies the instance within its service.
    pub(crate) fn key(&self) -> (&str, u16, &str) {
        (&self.ip, self.port, &self.cluster)
    }

    /// The heartbeat interval that the metadata ask for.
    pub(crate) fn heartbeat_interval(&self) -> Option<Duration> {
        self.metadata("preserved.heart.beat.interval")?
            .parse()
            .ok()
            .map(Duration::from_millis)
    }

    pub(crate) fn check(&self) -> Result<()> {
        if self.ip.len() > 128 || !is_host(&self.ip) {
            let rule = "must be an IP address or a host name of at most 128 characters, without a port";
            return Err(Error::invalid("instance address", &self.ip, rule));
        }
        if self
            .socket_addr()
            .is_some_and(|address| address.ip().is_unspecified())
        {
            let rule = "must be an address that others can reach; `Client::local_ip` finds one";
            return Err(Error::invalid("instance address", &self.ip, rule));
        }
        if self.port == 0 {
            return Err(Error::invalid("instance port", 0, "must be from 1 to 65535"));
        }
        if !(0.0..=MAX_WEIGHT).contains(&self.weight) {
            return Err(Error::invalid("weight", self.weight, "must be from 0 to 10000"));
        }
        check_word("cluster", &self.cluster, 64, "-")?;
        let mut keys = self.metadata.iter().map(|(key, _)| key);
        if let Some(key) = keys.find(|key| key.is_empty() || key.contains(char::is_control)) {
            return Err(Error::invalid(
                "metadata key",
                key,
                "must not be empty or contain control characters",
            ));
        }
        let n_bytes: usize = self
            .metadata
            .iter()
            .map(|(key, value)| key.len() + value.len())
            .sum();
        if n_bytes > MAX_METADATA_BYTES {
            return Err(Error::invalid(
                "metadata size",
                n_bytes,
                "must be at most 65536 bytes",
            ));
        }
        Ok(())
    }
}

impl From<SocketAddr> for Instance {
    fn from(address: SocketAddr) -> Self {
        Instance::new(address.ip().to_canonical(), address.port())
    }
}
