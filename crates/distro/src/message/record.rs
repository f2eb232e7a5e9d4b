//! Records of operator data in messages: what operators say of namespaces, services, clusters, rows and switches.

use bincode::{Decode, Encode};

use super::service::{WireRow, WireService};
use super::text::WireText;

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
