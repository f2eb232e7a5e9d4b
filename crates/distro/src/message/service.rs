//! The keys of services and rows in messages.

use bincode::{Decode, Encode};

use super::text::WireText;

/// A service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct WireService {
    /// Namespace id.
    pub namespace: WireText,
    /// Group.
    pub group: WireText,
    /// Plain name.
    pub name: WireText,
}

/// The key of a row.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct WireRow {
    /// Address.
    pub ip: WireText,
    /// Port.
    pub port: u16,
    /// Cluster.
    pub cluster: WireText,
}
