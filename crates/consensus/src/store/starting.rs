//! What a starting node asks the store: whether it may lack data, and whether it may become ready.

use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::SystemTime;

use super::{Running, Store};
use crate::bootstrap;
use crate::policy::readiness::{self, Objection, Readiness};
use crate::status::{self, Role};

impl Store {
    /// False when nobody has data that this node lacks: it was never in a group, no member that answers is in one, and it
    /// expects no further ones.
    pub fn may_lack_data(&self) -> bool {
        let Some(running) = self.running() else {
            return false;
        };
        let node = &running.node;
        let others_have = || {
            node.peers.with_store().next().is_some()
                || bootstrap::awaits_list(node)
                || node.unread_store.is_some()
        };
        !node.log.is_pristine() || !node.has_asked.load(Ordering::Relaxed) || others_have()
    }

    /// The address of a member that belongs to another group. That member may have data that this node never gets.
    pub fn member_of_other_group(&self) -> Option<String> {
        let node = &self.running()?.node;
        let mut others = node.members_of_other_groups().into_iter();
        Some(others.rfind(|other| !node.has_reused_address(other))?.address)
    }

    /// When this node has joined its store, which is at least as old. `None` while it is in none.
    pub fn joined(&self) -> Option<SystemTime> {
        self.running()?.node.identity.joined()
    }

    /// Whether a starting node may become ready.
    pub fn readiness(&self) -> Readiness {
        self.running().map_or(Readiness::Granted, |running| {
            status::judge_start(&running.node, readiness::readiness)
        })
    }

    /// The reason for [`Readiness::Withheld`].
    pub fn objection(&self) -> Option<Objection> {
        status::judge_start(&self.running()?.node, readiness::objection)
    }

    /// True while another member has a store, and this node has applied nothing.
    pub fn awaits_first_data(&self) -> bool {
        self.running().is_some_and(|Running { node, .. }| {
            node.state.feed().applied() == 0 && node.peers.with_store().next().is_some()
        })
    }

    /// True while this node is in no group, is a clone, or is a new member that has not applied the log up to its own joining. A
    /// learner that has is as complete as a follower.
    pub fn awaits_data_of_group(&self) -> bool {
        let Some(Running { node, .. }) = self.running() else {
            return self.status().role == Role::Waiting;
        };
        let metrics = node.metrics();
        let joined = &metrics.committed_membership_config;
        match status::role(node, &metrics) {
            Role::Waiting => true,
            Role::Learner => {
                joined.membership().get_node(&node.id()).is_none() || metrics.last_applied < *joined.log_id()
            }
            Role::Off | Role::Follower | Role::Candidate | Role::Leader => false,
        }
    }

    /// The addresses of the members that have data, as long as [`Store::awaits_first_data`] holds.
    pub fn holders_of_first_data(&self) -> Vec<String> {
        let Some(running) = self.running().filter(|_| self.awaits_first_data()) else {
            return Vec::new();
        };
        let others = running.node.peers.with_store().map(|seen| seen.hello);
        // A node that has only heard a leader is as empty as this one.
        let holders = others.filter(|other| !other.members.is_empty());
        holders.map(|holder| holder.address).collect()
    }

    /// Notes that the data directory has a store in `dir` that no member reads. It may have the data of the cluster, so this node
    /// only joins a store, and never bootstraps one. Call this before [`Store::start`].
    pub fn set_unread_store(&self, dir: PathBuf) {
        *self.0.unread_store.lock() = Some(dir);
    }
}
