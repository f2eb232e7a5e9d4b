//! What a machine tells about itself. Members send each other the reports as JSON, so add only optional fields.

use rollcall_core::RowKey;
use serde::{Deserialize, Serialize};

/// The state of one service, from its owner.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceReport {
    /// The namespace.
    pub namespace: String,
    /// The group.
    pub group: String,
    /// The name.
    pub name: String,
    /// Instances that are registered here.
    pub native: usize,
    /// Instances that readers here get from Nacos.
    pub mirrored: usize,
    /// Those of them that are persistent.
    pub mirrored_persistent: usize,
    /// Exported instances that Nacos lists.
    pub exported: usize,
    /// What one side does not take; at most 20.
    pub refused: Vec<Refused>,
    /// True while Nacos hides the health of the instances.
    pub is_protected: bool,
    /// The addresses of persistent instances that Nacos lacks, and that stay until an operator decides.
    #[serde(default)]
    pub held: Vec<String>,
    /// The addresses of instances with other values on each side, of which nobody knows the newer ones.
    #[serde(default)]
    pub disputed: Vec<String>,
    /// Differences that should pass, each as an address with the reason; at most 20.
    #[serde(default)]
    pub differences: Vec<String>,
    /// True when callers on both sides get the same instances, with the same weights and metadata.
    pub is_equal: bool,
    /// Age of the last list of Nacos; `None` when the present connection has brought none.
    pub list_age_ms: Option<u64>,
}

/// An instance that only one side lists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refused {
    /// `ip:port`, or `*` for the whole service.
    pub address: String,
    /// True when Nacos lacks it, false when this cluster does.
    pub by_nacos: bool,
    /// The rule that it breaks.
    pub reason: String,
}

/// `ip:port`.
pub(crate) fn address(row: &RowKey) -> String {
    match row.ip.contains(':') && !row.ip.starts_with('[') {
        true => format!("[{}]:{}", row.ip, row.port),
        false => format!("{}:{}", row.ip, row.port),
    }
}

impl Refused {
    pub(crate) fn new(row: &RowKey, by_nacos: bool, reason: &str) -> Self {
        Refused {
            address: address(row),
            by_nacos,
            reason: reason.into(),
        }
    }
}

/// Sums over the services of one member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// Open connections.
    pub n_connections: usize,
    /// Instances of Nacos in the last lists of the services that it owns.
    pub n_imported: usize,
    /// Exported instances in the same lists.
    pub n_exported: usize,
    /// Refused instances of the same services.
    pub n_refused: usize,
    /// Instances of the same services that wait for an operator.
    pub n_held: usize,
    /// Services that wait for a look, a list or the response to a batch.
    pub n_pending: usize,
    /// True when Nacos has a copy of each service that this member must export.
    pub has_exported: bool,
    /// True when it has a list of each service that it owns.
    pub has_imported: bool,
    /// Copies of services that it has at Nacos, or tries to register.
    pub n_copies: usize,
    /// A failure that holds up a pending service. That of a node for which another one stands in does not.
    pub error: Option<String>,
}
