//! Takes the changes of the store into the table, and tells listeners and indexes.

use std::sync::Arc;

use rollcall_configs::draft::table_key;
use rollcall_configs::table::{Reader, Releases, Replaced};
use rollcall_consensus::parts::configurations::{Change, ReleaseKey};
use rollcall_core::ConfigurationKey;
use rollcall_node::{Node, Turn};
use smol_str::SmolStr;

use crate::configs::Configurations;
use crate::configs::group_watch::GroupWatch;

impl Configurations {
    /// Watches these groups for as long as the process runs.
    pub(crate) fn watch_groups(&self, groups: impl Into<Vec<&'static str>>) -> Arc<GroupWatch> {
        let watch = Arc::new(GroupWatch::new(groups.into()));
        self.group_watches.write().push(watch.clone());
        watch
    }

    /// Begins to take all configurations of the store anew, until [`Configurations::complete`].
    pub fn begin_reload(&self) {
        self.table.begin_reload();
    }

    /// Tells everybody who listens of a change that the table has taken, with this result.
    pub fn announce(&self, change: &Change, replaced: Option<Replaced>, node: &Node, turn: &mut Turn<'_>) {
        let (key, which, now) = match change {
            Change::Release { key, which, now } => (key, which, now),
            // The accounts have come with the configurations.
            Change::Complete => return node.refused_clients.redo_now(turn),
            Change::Marked(key, mark) => {
                let key = table_key(key);
                let was_missing = self.copies.is_missing(&key);
                self.copies.take_mark(&key, *mark);
                if was_missing && !self.copies.is_missing(&key) {
                    node.configurations.changed(&key, turn);
                }
                return;
            }
            Change::Recorded(_) | Change::Rules(_) | Change::Set(_) => return,
        };
        let is_formal = *which == ReleaseKey::Formal;
        if is_formal {
            self.copies
                .follow_in_marks(&table_key(key), now.is_none(), turn.now);
        }
        for watch in self.group_watches.read().iter() {
            watch.note(Some(&key.group));
        }
        if let Some(Replaced { key, before }) = replaced {
            let before_step = before.filter(|_| self.rollouts.contains(&key));
            if is_formal || before_step.is_none() {
                self.changes.note(&key);
            }
            match before_step {
                Some(before) => self.tell_of_step(&key, &before, node, turn),
                // As in Nacos, another gray release wakes all listeners.
                None => node.configurations.changed(&key, turn),
            }
        }
        node.configuration_watches.names_changed(turn);
    }

    /// Tells only those who get another content.
    fn tell_of_step(&self, key: &ConfigurationKey, before: &Releases, node: &Node, turn: &mut Turn<'_>) {
        let after = self.table.releases(key);
        let is_concerned = |ip: &SmolStr, channel| {
            let reader = Reader {
                ip: ip.clone(),
                channel: Some(channel),
                ..Reader::default()
            };
            let md5 = |releases: &Releases| Some(releases.for_reader(&reader)?.md5);
            md5(before) != md5(&after)
        };
        node.configurations.changed_for(key, Some(&is_concerned), turn);
    }

    /// Ends what [`Configurations::begin_reload`] has begun.
    pub fn complete(&self, node: &Node, turn: &mut Turn<'_>) {
        let changed = self.table.complete();
        self.group_watches
            .read()
            .iter()
            .for_each(|watch| watch.note(None));
        for key in changed {
            node.configurations.changed(&key, turn);
        }
        node.configuration_watches.names_changed(turn);
    }
}
