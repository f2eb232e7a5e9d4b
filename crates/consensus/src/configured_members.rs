//! The member list of this node.

use std::collections::BTreeSet;

/// The members that the settings name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConfiguredMembers {
    /// Advertised addresses, with the one of this node.
    pub members: BTreeSet<String>,
    /// True when a file or a setting has this list. Only such lists say how many members vote: a name server may forget
    /// one, or still have one that has stopped.
    pub is_binding: bool,
    /// A newer list, which this node cannot use because it lacks this node.
    pub without_self: Option<BTreeSet<String>>,
}

impl ConfiguredMembers {
    /// The list by which this node counts when voters are dropped.
    pub(crate) fn newest(&self) -> &BTreeSet<String> {
        self.without_self.as_ref().unwrap_or(&self.members)
    }
}
