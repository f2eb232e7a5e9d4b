//! The member list of this node.

use std::collections::BTreeSet;

/// The members that the settings name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConfiguredMembers {
    /// Advertised addresses, with the one of this node.
    pub members: BTreeSet<String>,
    /// True when a file or a setting has this list. Only such lists remove a voter that answers: a name server may forget
    /// one, or know only those that run.
    pub is_binding: bool,
    /// A newer list, which this node cannot use because it lacks this node.
    pub without_self: Option<BTreeSet<String>>,
}

impl ConfiguredMembers {
    /// The list by which this node counts when voters are dropped.
    pub(crate) fn newest(&self) -> &BTreeSet<String> {
        let without_self = self.without_self.as_ref().filter(|_| self.is_binding);
        without_self.unwrap_or(&self.members)
    }
}
