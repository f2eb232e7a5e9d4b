//! What a starting node asks the store: whether it may lack data, and whether it may become ready.

use std::path::PathBuf;
use std::sync::atomic::Ordering;

use super::{Running, Store};
use crate::rules::readiness::{self, Objection, Readiness};
use crate::{founding, status};

impl Store {
    /// False when nobody has data that this node lacks: it was never in a group, no member that answers is in one, and it
    /// expects no further ones.
    pub fn may_lack_data(&self) -> bool {
        let Some(running) = self.running() else {
            return false;
        };
        let group = &running.group;
        let others_have = || {
            group.peers.with_store().next().is_some()
                || founding::awaits_list(group)
                || group.unread_store.is_some()
        };
        !group.log.is_pristine() || !group.has_asked.load(Ordering::Relaxed) || others_have()
    }

    /// The address of a member that belongs to another group. That member may have data that this node never gets.
    pub fn member_of_other_group(&self) -> Option<String> {
        let group = &self.running()?.group;
        let mut others = group.members_of_other_groups().into_iter();
        Some(others.rfind(|other| !group.has_reused_address(other))?.address)
    }

    /// Whether a starting node may become ready.
    pub fn readiness(&self) -> Readiness {
        self.running().map_or(Readiness::Granted, |running| {
            status::judge_start(&running.group, readiness::readiness)
        })
    }

    /// The reason for [`Readiness::Withheld`].
    pub fn objection(&self) -> Option<Objection> {
        status::judge_start(&self.running()?.group, readiness::objection)
    }

    /// True while another member has a store, and this node has applied nothing.
    pub fn awaits_first_data(&self) -> bool {
        self.running().is_some_and(|Running { group, .. }| {
            group.state.feed().applied() == 0 && group.peers.with_store().next().is_some()
        })
    }

    /// Notes that the data directory has a store in `dir` that no member reads. It may have the data of the cluster, so this node
    /// only joins a store, and founds none. Call this before [`Store::start`].
    pub fn set_unread_store(&self, dir: PathBuf) {
        *self.0.unread_store.lock() = Some(dir);
    }
}
