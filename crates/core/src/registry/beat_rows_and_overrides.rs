//! Writes *versioned rows*, which belong to no connection: instances with heartbeats, overrides, and rows mirrored from
//! Nacos.
//!
//! The owner of a service accepts these writes, and all members hold the rows, so a new owner needs no data. But when
//! an owner is slow or changes, two members may write the same row, and their writes reach the others in any order. So
//! each version has a stamp of a hybrid clock, and the greatest stamp wins on every member. A removal is a version too:
//! it leaves a tombstone with its stamp.
//!
//! For example, node B takes a registration with the weight 1 at 0 s, and forwards it to the owner A, where it arrives
//! late. At 2 s the client registers with the weight 2, and this write reaches A first. Each write carries the time at
//! which a member took it from the client (`taken`). So when the first one arrives at 3 s, A refuses it as
//! `Unwritten::Outdated`, and the weight stays 2. After a deregistration, the tombstone refuses it in the same way. The
//! test `a_forward_that_comes_late_or_twice_changes_nothing` plays this.
//!
//! It would be simpler to stamp each write when it arrives. But then the late write would be the newest: it would restore the
//! former weight, or bring back an instance that has deregistered.
//!
//! The example assumes that B has given up its first attempt by 3 s. A member that still waits for its first attempt takes
//! `Outdated` for the effect of a faster clock, and sends the write again with a newer time (`Way::is_own_and_prompt` in the
//! crate `node`).

use std::sync::Arc;

use crate::clock::Stamp;
use crate::events::{Cause, Change, OverrideChange};
use crate::model::instance::{Instance, RowAddress, RowKey};
use crate::model::service_key::ServiceKey;
use crate::registry::digest::{contribution, versioned_row_id};
use crate::registry::edit::{Author, Edit};
use crate::registry::entry_ops::OpWithEntries;
use crate::registry::operation::{RowOp, Versioned, VersionedKind, VersionedValue};
use crate::registry::overrides::OverrideEdit;
use crate::registry::row::{Heard, MirroredRow, Publication, Publisher, overlaid};
use crate::registry::service::{OverrideRow, Rows};
use crate::registry::service_table::ServiceTable;
use crate::registry::state::{DeregisteredHolder, Registry};
use crate::registry::tombstones::Tombstone;
use crate::registry::turn::Turn;
use crate::registry::write_checks::{Refusal, WriteChecks};

/// Reason why a write of a versioned row was refused.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Unwritten {
    /// The service does not exist.
    #[error("service is not known")]
    NoService,
    /// The service has no such row.
    #[error("row is not known")]
    NoRow,
    /// The row has a newer version than this write.
    #[error("the row has a newer version")]
    Outdated {
        /// Hybrid time of the newer version.
        newest: u64,
    },
    /// The row that readers would see is too long.
    #[error(transparent)]
    Refused(Refusal),
}

impl ServiceTable {
    /// The newest known version of a versioned row as an operation: the content, or the removal if this member
    /// remembers one.
    pub fn versioned(&self, service: &ServiceKey, key: &RowKey, kind: VersionedKind) -> Option<RowOp> {
        let found = self.get(service)?;
        let rows = found.rows.lock();
        let hash = key.stable_hash(service);
        let live = match kind {
            VersionedKind::Beat => rows
                .find(hash)
                .and_then(|row| row.publication(Publisher::Beats))
                .map(|p| (p.stamp, VersionedValue::Beat(p.instance.clone()))),
            VersionedKind::Override => rows
                .overrides
                .get(key)
                .map(|o| (o.stamp, VersionedValue::Override(o.value.clone()))),
            VersionedKind::Mirror => rows
                .mirrored
                .get(key)
                .map(|m| (m.stamp, VersionedValue::Mirror(m.instance.clone()))),
        };
        let dead = || {
            let grave = rows.tombstones.get(kind, key)?;
            let value = kind.removal(grave.is_expiry);
            Some((grave.stamp, value))
        };
        let (stamp, value) = live.or_else(dead)?;
        Some(RowOp::Versioned {
            service: service.clone(),
            row: key.clone(),
            stamp,
            value,
        })
    }
}

impl Registry {
    /// Registers a row with beats. The registration counts as a beat. An identical registration also makes a new
    /// version, so that a removal of the former version does not remove the row.
    ///
    /// In this and the next functions, `taken` is the hybrid time when another member took the write from its client.
    /// `None` means that this member takes the write now, so that the write is the newest.
    ///
    /// # Errors
    /// [`Unwritten::Outdated`].
    pub fn register_beat_row(
        &self,
        service: &ServiceKey,
        instance: Instance,
        taken: Option<u64>,
        turn: &mut Turn<'_>,
    ) -> Result<(), Unwritten> {
        let key = instance.row_key();
        let hash = key.stable_hash(service);
        let instance = self.pooled(instance);
        self.edit(service, turn, |edit| {
            edit.because(Cause::Registered);
            self.write_versioned(edit, &key, VersionedValue::Beat(instance), taken)?;
            self.hear(edit, hash, Heard::Direct, edit.now.mono);
            Ok(())
        })
    }

    /// Removes a row with beats and its override, at the request of the client or of an operator. Returns false when
    /// there was no such row.
    ///
    /// # Errors
    /// [`Unwritten::Outdated`].
    pub fn deregister_beat_row(
        &self,
        service: &ServiceKey,
        address: RowAddress<'_>,
        taken: Option<u64>,
        turn: &mut Turn<'_>,
    ) -> Result<bool, Unwritten> {
        let Some(key) = self.services.target(service, address) else {
            return Ok(false);
        };
        let hash = key.stable_hash(service);
        self.edit_existing(service, turn, |edit| {
            let has_row = edit
                .rows
                .find(hash)
                .is_some_and(|r| r.publication(Publisher::Beats).is_some());
            if has_row {
                // Remove both or nothing, because a remaining override would change the next registration.
                if edit.rows.overrides.contains_key(&key) {
                    refuse_outdated(&edit.rows, VersionedKind::Override, &key, hash, taken)?;
                }
                edit.because(Cause::Deregistered);
                let value = VersionedValue::NoBeat { expired: false };
                self.write_versioned(edit, &key, value, taken)?;
                self.end_override(edit, &key, taken);
            }
            Ok(has_row)
        })
        .unwrap_or(Ok(false))
    }

    /// Changes the override of a row of any publisher. The row that readers see afterwards must obey `checks`.
    /// An override that has outlived its row can be changed too: the next process at that address inherits it.
    ///
    /// # Errors
    /// [`Unwritten`], also when the address has neither a row nor an override.
    pub fn edit_override(
        &self,
        service: &ServiceKey,
        address: RowAddress<'_>,
        change: OverrideEdit,
        checks: WriteChecks<'_>,
        taken: Option<u64>,
        turn: &mut Turn<'_>,
    ) -> Result<(), Unwritten> {
        let key = self.services.target_or_override(service, address);
        let key = key.ok_or_else(|| match self.services.is_listed(service) {
            true => Unwritten::NoRow,
            false => Unwritten::NoService,
        })?;
        let hash = key.stable_hash(service);
        self.edit_existing(service, turn, |edit| {
            let former = edit.rows.overrides.get(&key).map(|over| &*over.value);
            let published = edit.rows.find(hash).and_then(|row| row.shown());
            let bare = || Instance {
                cluster: key.cluster.clone(),
                ..Instance::at(&key.ip, key.port)
            };
            let published = published
                .map(|it| it.instance.clone())
                .or_else(|| former.map(|_| bare().into()));
            let published = published.ok_or(Unwritten::NoRow)?;
            let shown = overlaid(&published, former);
            let Some(value) = change.applied(former, &shown) else {
                return Ok(());
            };
            let after = overlaid(&published, Some(&value));
            checks.check_change(&shown, &after).map_err(Unwritten::Refused)?;
            let value = VersionedValue::Override(Arc::new(value));
            self.write_versioned(edit, &key, value, taken)
        })
        .unwrap_or(Err(Unwritten::NoService))
    }

    /// Applies a versioned row from another member. Returns false when this member already has the same or a newer
    /// version.
    ///
    /// The owner may mark or remove a row as silent although this member gets its beats. Then this member writes the
    /// row again as healthy, with a stamp just above the stamp of the owner.
    pub fn apply_versioned(
        &self,
        service: &ServiceKey,
        key: &RowKey,
        versioned: Versioned,
        turn: &mut Turn<'_>,
    ) -> bool {
        self.apply_version(service, key, versioned, Vec::new(), turn)
    }

    /// Applies a version from another member as `apply_versioned` does, with the further entries of a mirrored row.
    pub(super) fn apply_version(
        &self,
        service: &ServiceKey,
        key: &RowKey,
        versioned: Versioned,
        further: Vec<Arc<Instance>>,
        turn: &mut Turn<'_>,
    ) -> bool {
        self.clock.observe(versioned.stamp.time);
        let hash = key.stable_hash(service);
        let Versioned { stamp, value } = self.unless_removed(hash, versioned);
        let value = match value {
            VersionedValue::Beat(instance) => VersionedValue::Beat(self.pooled_arc(instance)),
            VersionedValue::Mirror(Some(instance)) => VersionedValue::Mirror(Some(self.pooled_arc(instance))),
            value => value,
        };
        let versioned = Versioned { stamp, value };
        self.edit(service, turn, |edit| {
            let objection = edit.objection(hash, &versioned.value);
            if !self.put_with_entries(edit, key, versioned, further, Author::Other) {
                return false;
            }
            if let Some((instance, heard_at)) = objection {
                self.write_health(edit, key, stamp, VersionedValue::Beat(instance));
                self.hear(edit, hash, Heard::Direct, heard_at);
            }
            true
        })
    }

    /// Writes a version of a row. `taken` is the time when a member took the write from its client.
    ///
    /// A forwarded write may arrive late or twice. Meanwhile another member may have applied this write and later
    /// ones. So this function refuses a write that is not newer than the row. It also refuses equal times, because two
    /// members may take two writes at the same time. A sender that still waits sends its write again with a newer
    /// time.
    pub(super) fn write_versioned(
        &self,
        edit: &mut Edit<'_>,
        key: &RowKey,
        value: VersionedValue,
        taken: Option<u64>,
    ) -> Result<(), Unwritten> {
        let Some(time) = taken else {
            self.write_newest(edit, key, value);
            return Ok(());
        };
        self.clock.observe(time);
        let hash = key.stable_hash(&edit.service.key);
        refuse_outdated(&edit.rows, value.kind(), key, hash, taken)?;
        let stamp = Stamp {
            time,
            member: self.me,
        };
        self.put_versioned(edit, key, Versioned { stamp, value }, Author::This);
        Ok(())
    }

    /// Writes a version that is newer than every version that this member knows.
    pub(super) fn write_newest(&self, edit: &mut Edit<'_>, key: &RowKey, value: VersionedValue) {
        let stamp = self.stamp(edit.now);
        self.put_versioned(edit, key, Versioned { stamp, value }, Author::This);
    }

    /// Stores a version of a row if it is newer than the version of this member. Returns false if it is not.
    pub(crate) fn put_versioned(
        &self,
        edit: &mut Edit<'_>,
        key: &RowKey,
        versioned: Versioned,
        author: Author,
    ) -> bool {
        self.put_with_entries(edit, key, versioned, Vec::new(), author)
    }

    /// Stores a newer version as `put_versioned` does, with the further entries of a mirrored row.
    pub(super) fn put_with_entries(
        &self,
        edit: &mut Edit<'_>,
        key: &RowKey,
        versioned: Versioned,
        further: Vec<Arc<Instance>>,
        author: Author,
    ) -> bool {
        let Versioned { stamp, value } = versioned;
        let hash = key.stable_hash(&edit.service.key);
        let kind = value.kind();
        let live = live_stamp(&edit.rows, kind, key, hash);
        let wins_tie = value.is_removal() && live == Some(stamp);
        if newest_stamp(&edit.rows, kind, key, hash) >= Some(stamp) && !wins_tie {
            return false;
        }
        let op = || RowOp::Versioned {
            service: edit.service.key.clone(),
            row: key.clone(),
            stamp,
            value: value.clone(),
        };
        let own = (author == Author::This).then(op);
        if kind == VersionedKind::Override {
            self.push_durable(op());
            edit.sets_operator_data |= own.is_some();
            self.record_override(edit, key, &value);
        }
        let id = versioned_row_id(hash, kind);
        let bucket = edit.service.bucket;
        let is_live = self.set_value(edit, key, Versioned { stamp, value });
        if !further.is_empty() {
            edit.rows.set_further(hash, Publisher::Mirror, further.clone());
        }
        let more = if is_live { contribution(id, stamp) } else { 0 };
        let mut own_delta = 0u64;
        if let Some(former) = live {
            let less = contribution(id, former).wrapping_neg();
            if own.is_some() && former.member == self.me {
                own_delta = less;
            } else {
                self.digests.add(former.member, bucket, less);
            }
        }
        match own {
            Some(op) => edit.journal.record_run(
                OpWithEntries { op, further },
                edit.provenance.clone(),
                &self.digests,
                bucket,
                own_delta.wrapping_add(more),
            ),
            None => self.digests.add(stamp.member, bucket, more),
        }
        true
    }

    /// Records the event of an override that is about to be set or removed.
    fn record_override(&self, edit: &Edit<'_>, key: &RowKey, value: &VersionedValue) {
        let before = edit.rows.overrides.get(key).map(|over| over.value.clone());
        let after = match value {
            VersionedValue::Override(after) => Some(after.clone()),
            _ => None,
        };
        if before != after {
            let service = &edit.service.key;
            let change = OverrideChange::Values(service.clone(), key.clone(), [before, after]);
            let (change, provenance) = (Change::Override(Box::new(change)), edit.provenance.clone());
            self.record_event(key.stable_hash(service), change, provenance, edit.now);
        }
    }

    /// Sets the content of a versioned row. Returns false for a removal.
    fn set_value(&self, edit: &mut Edit<'_>, key: &RowKey, versioned: Versioned) -> bool {
        let Versioned { stamp, value } = versioned;
        let now = edit.now.mono;
        let hash = key.stable_hash(&edit.service.key);

        let is_live = !value.is_removal();
        if is_live {
            edit.rows.tombstones.remove(value.kind(), key);
        } else {
            let is_expiry = matches!(value, VersionedValue::NoBeat { expired: true });
            edit.rows.tombstones.insert(
                value.kind(),
                key,
                Tombstone {
                    stamp,
                    is_expiry,
                    at: now,
                },
            );
        }
        self.count_tombstones(edit);
        match value {
            VersionedValue::Beat(instance) => {
                edit.set(hash, key, Publication::new(Publisher::Beats, stamp, instance));
                self.watch_beats(edit, hash);
            }
            VersionedValue::Override(value) => {
                edit.touch(hash, key);
                self.overridden.lock().insert(edit.service.key.clone());
                let former = edit.rows.overrides.get(key);
                let has_met_instance = match edit.rows.find(hash) {
                    Some(_) => !edit.is_loading,
                    None => former.is_some_and(|former| former.has_met_instance),
                };
                edit.rows.overrides.insert(
                    key.clone(),
                    OverrideRow {
                        stamp,
                        value,
                        row_seen: now,
                        has_met_instance,
                    },
                );
            }
            VersionedValue::NoBeat { expired } => {
                edit.is_wanted = !expired;
                edit.touch(hash, key);
                edit.remove(hash, Publisher::Beats);
                self.heed_deregistration(edit, hash);
            }
            VersionedValue::NoOverride => {
                edit.touch(hash, key);
                edit.rows.overrides.remove(key);
                if edit.rows.overrides.is_empty() {
                    self.overridden.lock().remove(&edit.service.key);
                }
            }
            VersionedValue::Mirror(instance) => {
                edit.set_mirrored(hash, key, Some(MirroredRow { stamp, instance }))
            }
            VersionedValue::NoMirror => edit.set_mirrored(hash, key, None),
        }
        is_live
    }

    /// Removes the deregistered orphans of a row, and notes the living connections that still publish it.
    fn heed_deregistration(&self, edit: &mut Edit<'_>, hash: u64) {
        let publications = edit.rows.find(hash).into_iter().flat_map(|row| &row.publications);
        let deregistered: Vec<_> = publications
            .filter(|p| edit.rows.is_deregistered(p))
            .filter_map(|p| Some((p.publisher.connection()?, p.is_orphan)))
            .collect();
        for (client, is_orphan) in deregistered {
            if is_orphan {
                edit.remove(hash, Publisher::Connection(client));
            } else {
                self.deregistered.push(DeregisteredHolder {
                    client,
                    service: edit.service.key.clone(),
                    is_deferred: edit.defers,
                });
            }
        }
    }

    /// Removes the override of a row. An override that was set after `taken` stays.
    pub(crate) fn end_override(&self, edit: &mut Edit<'_>, key: &RowKey, taken: Option<u64>) {
        if edit.rows.overrides.contains_key(key) {
            // Callers that also remove the row have checked that the override is older.
            let _ = self.write_versioned(edit, key, VersionedValue::NoOverride, taken);
        }
    }
}

fn refuse_outdated(
    rows: &Rows,
    kind: VersionedKind,
    key: &RowKey,
    hash: u64,
    taken: Option<u64>,
) -> Result<(), Unwritten> {
    let newest = newest_stamp(rows, kind, key, hash).map(|stamp| stamp.time);
    match (newest, taken) {
        (Some(newest), Some(taken)) if newest >= taken => Err(Unwritten::Outdated { newest }),
        _ => Ok(()),
    }
}

/// The stamp of the newest version of one kind of row, or of its removal.
fn newest_stamp(rows: &Rows, kind: VersionedKind, key: &RowKey, hash: u64) -> Option<Stamp> {
    let dead = rows.tombstones.get(kind, key).map(|t| t.stamp);
    live_stamp(rows, kind, key, hash).max(dead)
}

/// The stamp of the current version of one kind of row, if the row exists.
fn live_stamp(rows: &Rows, kind: VersionedKind, key: &RowKey, hash: u64) -> Option<Stamp> {
    match kind {
        VersionedKind::Beat => rows.find(hash)?.publication(Publisher::Beats).map(|p| p.stamp),
        VersionedKind::Override => rows.overrides.get(key).map(|o| o.stamp),
        VersionedKind::Mirror => rows.mirrored.get(key).map(|m| m.stamp),
    }
}

impl Registry {
    /// Removes a row again, because another member still has it.
    pub fn remove_again(&self, service: &ServiceKey, key: &RowKey, held: &Versioned, turn: &mut Turn<'_>) {
        let removal = held.removal(self.me());
        self.edit(service, turn, |edit| {
            edit.because(Cause::Repair);
            self.put_versioned(edit, key, removal, Author::This);
        });
    }
}
