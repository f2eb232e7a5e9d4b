//! The table of limits: for each thing that a caller can send or make the node keep, the largest size, number or rate.
//!
//! Every protocol asks the same [`Limits`], so that a limit holds on every way in. A refusal is counted, and its text
//! names the limit and its value. `docs/reference/limits.md` shows the table to operators; a test compares both.

use std::fmt;
use std::sync::LazyLock;

use crate::metrics::{Count, Metrics, Value};

/// One row of the table.
#[derive(Clone, Copy, Debug)]
pub struct LimitRow {
    /// Name in errors, in the metric and in the documentation. Also the name of the setting, if there is one.
    pub name: &'static str,
    /// What the number counts.
    pub unit: &'static str,
    /// The value, unless a setting changes it. 0 stands for no limit.
    pub default: usize,
    /// True when a setting of this name can change the value.
    pub is_setting: bool,
    /// Description.
    pub help: &'static str,
}

macro_rules! limits {
    ($($variant:ident: $kind:ident $name:literal, $default:expr, $unit:literal, $help:literal;)*) => {
        /// A limit of the table.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum Limit {
            $(#[doc = $help] $variant,)*
        }

        /// The table, in the order of [`Limit`].
        pub const LIMITS: &[LimitRow] = &[$(LimitRow {
            name: $name,
            unit: $unit,
            default: $default,
            is_setting: limits!(@ $kind),
            help: $help,
        },)*];

        /// All limits, in the order of the table.
        pub const ALL: &[Limit] = &[$(Limit::$variant,)*];
    };
    (@ setting) => { true };
    (@ constant) => { false };
}

limits! {
    RowBytes: constant "row_bytes", 64 << 10, "bytes",
        "one instance with all its texts: address, cluster, id and metadata, blanks included";
    RecordBytes: constant "record_bytes", 64 << 10, "bytes",
        "one setting of operators with all its texts: of a namespace, service, cluster, quarantine, guard or switch";
    Name: constant "name_length", 512, "UTF-16 units",
        "the name of a service. Shorter limits hold for groups and addresses (128), data ids of configurations, names \
         and descriptions of namespaces (256), ids of namespaces and clusters (64)";
    Metadata: setting "metadata_limit", 1024, "UTF-16 units",
        "all keys and values in the metadata of one instance";
    Message: setting "message_limit", 10 << 20, "bytes",
        "gRPC message, and body of an HTTP request. So also a configuration";
    MetadataPairs: constant "metadata_pairs", 1024, "pairs",
        "metadata of one instance, service or cluster";
    ClientTime: constant "client_time", 24 * 3600 * 1000, "milliseconds",
        "each time that clients read: beat times in metadata, and times in switches";
    ClustersBytes: constant "clusters_bytes", 4 << 10, "bytes",
        "list of clusters in a query or a subscription";
    Clusters: constant "clusters", 64, "names",
        "clusters in a query or a subscription";
    FormBytes: constant "form_bytes", 64 << 10, "bytes",
        "query and form of an HTTP request, as sent. A greater `metadata_limit` raises the limit";
    LongFormBytes: constant "long_form_bytes", 1 << 20, "bytes",
        "the same for requests that name many instances (`instance/metadata/batch`)";
    QueryBytes: constant "query_bytes", 512 << 10, "bytes",
        "query of an HTTP/1 request, as sent, where the limit of its form allows as much. Python clients of 1.x send a \
         configuration there";
    FormParameters: constant "form_parameters", 256, "parameters",
        "query and form of an HTTP request";
    HttpHeaders: constant "http_headers", 100, "headers",
        "headers of an HTTP/1 request. Together with the path and the first 32 KiB of the query they have at most \
         128 KiB. On HTTP/2, headers, path and query have at most 16 KiB";
    StreamMessage: constant "stream_message_bytes", 64 << 10, "bytes",
        "message of a gRPC client on its stream: a setup, or an acknowledgement";
    Headers: constant "headers", 256, "headers",
        "headers in the envelope of a gRPC message";
    Batch: constant "batch", 10_000, "instances",
        "instances in one request";
    PatternBytes: constant "pattern_bytes", 1 << 10, "bytes",
        "pattern of services: of a fuzzy watch, or a regular expression in a list of services";
    Patterns: constant "patterns", 20, "patterns",
        "fuzzy watches of one client";
    SelectorBytes: constant "selector_bytes", 4 << 10, "bytes",
        "`selector` of a service, and `healthChecker` of a cluster";
    SwitchBytes: constant "switch_bytes", 1 << 10, "bytes",
        "value of a switch";
    ReasonBytes: constant "reason_bytes", 256, "bytes",
        "reason of a quarantine or another override";
    UdpDatagrams: constant "udp_datagrams", 1_000, "a second",
        "pushes over UDP to one IP address. Further pushes wait for the next second";
    DnsRate: setting "dns_rate_limit", 4_000_000, "bytes a second",
        "DNS responses over UDP to one /24 network of IPv4 or /56 of IPv6. Further ones are empty, and ask for TCP";
    DnsConnections: constant "dns_connections", 512, "connections",
        "TCP connections of the DNS port. With more, the oldest one of the address with the most is closed";
    Sockets: setting "socket_limit_per_address", 20_000, "sockets",
        "open sockets from one address, or from one /64 network of IPv6. Never more than three quarters of the \
         files that the process may open";
    InstancesPerConnection: setting "instance_limit_per_connection", 100_000, "instances",
        "instances that one gRPC connection registers";
    SubscriptionsPerConnection: setting "subscription_limit_per_connection", 100_000, "subscriptions",
        "subscriptions of one gRPC connection, and configurations to which it listens";
    SubscriptionsToService: constant "subscriptions_to_service", 100, "subscriptions",
        "subscriptions of one gRPC connection to one service, each with other clusters";
    Services: setting "service_limit", 1_000_000, "services",
        "services, with and without instances";
    PersistentInstances: setting "persistent_instance_limit", 1_000_000, "instances",
        "persistent instances of all services";
    Configurations: setting "configuration_limit", 1_000_000, "configurations",
        "configurations of all namespaces";
    GrayReleases: constant "gray_releases", 16, "releases",
        "gray releases of one configuration";
    Attribute: constant "attribute_length", 32_768, "UTF-16 units",
        "`schema` of a configuration. Shorter limits hold for `betaIps` (4096), `encryptedDataKey` (1024), \
         `desc` and `appName` (128), each of five `config_tags` (64), `use` and `effect` (32), and `tag` (16)";
    Transfer: constant "transfer_bytes", 100 << 20, "bytes",
        "all texts of one import or copy of configurations. Never more than an eighth of `memory_limit`";
    Accounts: constant "accounts", 50_000, "rows",
        "users, permissions and machine tokens together";
    Roles: constant "roles", 64, "names",
        "roles of one user or machine token, and networks of one machine token";
    Namespaces: setting "namespace_limit", 10_000, "namespaces",
        "namespaces with a service, and as many that were created. Removed ones count for some days";
    ClusterSettings: setting "cluster_settings_limit", 100_000, "clusters",
        "clusters with settings, and overrides with an author. Removed ones count for some days";
    Quarantines: setting "quarantine_limit", 10_000, "quarantines",
        "quarantines. Ended ones count for some days";
}

impl Limit {
    /// The row of this limit.
    pub fn row(self) -> &'static LimitRow {
        &LIMITS[self as usize]
    }
}

/// A value above its limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub struct AboveLimit {
    /// The limit.
    pub limit: Limit,
    /// The largest value that is allowed.
    pub max: usize,
    /// The refused value, if it is known.
    pub value: Option<usize>,
}

impl fmt::Display for AboveLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let row = self.limit.row();
        write!(
            f,
            "above the limit {}: at most {} {}",
            row.name, self.max, row.unit
        )?;
        match self.value {
            Some(value) => write!(f, ", not {value}"),
            None => Ok(()),
        }
    }
}

/// The values of all limits of a node, and the number of refusals for each.
#[derive(Debug)]
pub struct Limits {
    values: Vec<usize>,
    refused: Vec<Count>,
}

impl Default for Limits {
    fn default() -> Self {
        Limits::with(&[])
    }
}

impl Limits {
    /// The table with other values for some limits.
    pub fn with(changed: &[(Limit, usize)]) -> Self {
        let mut values: Vec<usize> = LIMITS.iter().map(|row| row.default).collect();
        for (limit, value) in changed {
            values[*limit as usize] = *value;
        }
        Limits {
            values,
            refused: LIMITS.iter().map(|_| Count::default()).collect(),
        }
    }

    /// The limits for the items of a backup. Their cluster may have had higher ones, or an earlier release none. So the only limit is
    /// that of a message between members.
    pub fn for_restore() -> &'static Limits {
        static LIMITS: LazyLock<Limits> = LazyLock::new(|| {
            let value = |limit: &Limit| match limit {
                Limit::RowBytes | Limit::RecordBytes => (*limit, 16 << 20),
                _ => (*limit, 0),
            };
            Limits::with(&Vec::from_iter(ALL.iter().map(value)))
        });
        &LIMITS
    }

    /// The largest value that is allowed; `usize::MAX` when there is no limit.
    pub fn max(&self, limit: Limit) -> usize {
        match self.values[limit as usize] {
            0 => usize::MAX,
            max => max,
        }
    }

    /// Checks a value against its limit. Counts a refusal.
    ///
    /// # Errors
    /// [`AboveLimit`] when `value` is greater than the limit.
    pub fn check(&self, limit: Limit, value: usize) -> Result<(), AboveLimit> {
        if value <= self.max(limit) {
            return Ok(());
        }
        Err(AboveLimit {
            value: Some(value),
            ..self.refuse(limit)
        })
    }

    /// Counts a refusal, for code that compares the values itself. Returns the error.
    pub fn refuse(&self, limit: Limit) -> AboveLimit {
        self.refused[limit as usize].add();
        AboveLimit {
            limit,
            max: self.max(limit),
            value: None,
        }
    }

    /// Adds the number of refusals for each limit.
    pub fn metrics(&self, out: &mut Metrics) {
        let counts = LIMITS.iter().zip(&self.refused);
        out.labelled(
            "rollcall_above_limit",
            "Requests, connections and data refused because of a limit (docs/reference/limits.md)",
            "limit",
            counts.map(|(row, count)| (row.name.into(), Value::Counter(count.get()))),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_the_limit_and_is_counted() {
        let limits = Limits::with(&[(Limit::RowBytes, 10)]);
        assert_eq!(limits.check(Limit::RowBytes, 10), Ok(()));
        let refused = limits.check(Limit::RowBytes, 11).unwrap_err();
        assert_eq!(
            refused.to_string(),
            "above the limit row_bytes: at most 10 bytes, not 11"
        );
        assert_eq!(limits.refused[Limit::RowBytes as usize].get(), 1);
    }

    #[test]
    fn every_limit_is_documented() {
        let text = include_str!("../../../docs/reference/limits.md");
        for row in LIMITS {
            let kind = if row.is_setting { "setting" } else { "constant" };
            let line = format!("| `{}` | {} {} | {kind} |", row.name, row.default, row.unit);
            assert!(text.contains(&line), "docs/reference/limits.md lacks {line}");
        }
        let lines = text.lines().filter(|line| line.starts_with("| `")).count();
        assert_eq!(
            lines,
            LIMITS.len(),
            "docs/reference/limits.md has a limit that does not exist"
        );
    }
}
