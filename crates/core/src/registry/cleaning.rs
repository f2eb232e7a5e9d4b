//! Removes services that have been empty for a while, old tombstones, and overrides whose rows have been gone for
//! long.

use crate::clock::Millis;
use crate::events::Cause;
use crate::model::service_key::ServiceKey;
use crate::registry::operation::VersionedKind;
use crate::registry::state::Registry;
use crate::registry::turn::Turn;

/// Times for which old data stay.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lives {
    /// Time for which an empty service stays listed.
    pub empty_service: Millis,
    /// Time for which the removal of an instance is remembered.
    pub tombstone: Millis,
    /// Time for which the removal of operator data is remembered. A member that has the removed data on its disk must
    /// not be away for longer.
    pub operator_tombstone: Millis,
    /// Time for which an override stays after its row is gone.
    pub over: Millis,
}

impl Registry {
    /// Cleans one bucket, and looks at no service in which nothing can expire. Only the owner of a service removes its overrides.
    pub fn clean(
        &self,
        bucket: usize,
        lives: Lives,
        owns: &dyn Fn(&ServiceKey) -> bool,
        turn: &mut Turn<'_>,
    ) {
        let due = self.to_clean.get(bucket);
        for service in due
            .map(|due| std::mem::take(&mut *due.lock()))
            .unwrap_or_default()
        {
            let is_owner = owns(&service);
            self.edit_existing(&service, turn, |edit| {
                // The end of the edit notes the service again, if anything is left that expires.
                edit.rows.awaits_cleaning = false;
                let now = edit.now.mono;
                edit.rows.tombstones.retain(|(kind, _), grave| {
                    let life = match kind {
                        VersionedKind::Beat | VersionedKind::Mirror => lives.tombstone,
                        VersionedKind::Override => lives.operator_tombstone,
                    };
                    now.since(grave.at) <= life
                });
                let mut ended = Vec::new();
                let keys: Vec<_> = edit.rows.overrides.keys().cloned().collect();
                for key in keys {
                    let has_row = edit.rows.find(key.stable_hash(&service)).is_some();
                    if let Some(over) = edit.rows.overrides.get_mut(&key) {
                        if has_row {
                            over.row_seen = now;
                        } else if is_owner && now.since(over.row_seen) > lives.over {
                            ended.push(key);
                        }
                    }
                }
                ended.sort();
                edit.because(Cause::Expired);
                for key in ended {
                    self.end_override(edit, &key, None);
                }
            });
            self.clean_empty(&service, lives.empty_service, turn.now.mono);
        }
    }

    fn clean_empty(&self, key: &ServiceKey, life: Millis, now: Millis) {
        let mut shard = self.shard(key).write();
        let Some(service) = shard.get(key).cloned() else {
            return;
        };
        let mut rows = service.rows.lock();
        let is_over = rows.len() == 0
            && rows.settings.is_none()
            && service.held_until().is_none()
            && rows.empty_since.is_some_and(|since| now.since(since) > life);
        if !is_over {
            return;
        }
        if rows.listed.take().is_some() {
            self.unlist(key);
        }
        rows.was_persistent = false;
        if rows.overrides.is_empty() && rows.tombstones.is_empty() && rows.mirrored.is_empty() {
            rows.is_gone = true;
            shard.remove(key);
            self.change_counts.note_dropped(service.bucket, rows.last_change);
        }
    }
}
