//! The settings of the store.

use std::path::PathBuf;
use std::time::Duration;

use crate::configured_members::ConfiguredMembers;

/// Default of [`Settings::log_growth`].
pub const LOG_GROWTH: u64 = 64 << 20;

/// What a store needs to start.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Directory for the files of the store, which no other node uses. The store creates it.
    pub dir: PathBuf,
    /// The advertised address of this node. May be another one after each start.
    pub address: String,
    /// The name of the cluster. It is not stored, so all members may come back with another one.
    pub cluster: String,
    /// The members that the settings name.
    pub listed: ConfiguredMembers,
    /// The number of members of which a majority must be here to bootstrap the store, if the list is shorter. An empty node
    /// needs it if its list is not binding. With such a list, it is also the number of members that vote.
    pub expected_members: Option<usize>,
    /// Longest time until other nodes have read a change of the member list. Zero for a list that cannot change.
    pub list_lag: Duration,
    /// Growth of the log after which a snapshot marker is written and old entries go, in bytes. Default [`LOG_GROWTH`].
    /// Texts move to a file of their own when they have an eighth of this size.
    pub log_growth: u64,
    /// A random number of the operating system. The number of the node, and all others, come from it.
    pub seed: u64,
}

impl Settings {
    /// True when the settings count on other members.
    pub(crate) fn is_cluster(&self) -> bool {
        self.listed.members.len() > 1 || self.expected_members > Some(1)
    }
}
