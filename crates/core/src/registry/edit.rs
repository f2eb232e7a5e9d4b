//! Changes the rows of one service under its lock, and then gives readers one new list.
//!
//! A *row* is what the registry holds for one instance. Readers never see rows, but an immutable list, the *view*. Rows
//! change for many reasons: a registration, a closed connection, a missing heartbeat, an operator, or the log of
//! another member. Each change must keep the view, the events and the counters in step. So a writer calls `Edit::touch`
//! before it changes a row, which remembers the former state. When the writer is done, `publish_view` compares the
//! touched rows with their former states, and derives everything else from the differences.
//!
//! For example, a service on node A has two providers, and a guard that delays an empty list by 5 s. The connection of
//! the first provider closes, and readers get a view with one instance. At 0 s, the connection of the second one
//! closes too. Its row is gone at once, and operators see that. But nobody has asked for an empty list
//! (`Edit::is_wanted` is false), so readers keep the former view until 5 s. Had the provider deregistered, they would
//! get the empty list at once. The test
//! `the_list_of_a_guarded_service_stays_for_a_time_when_its_last_instance_falls_silent` plays this, and
//! `what_somebody_wants_is_never_held` the deregistration.
//!
//! It would be simpler to let each write update the list itself. But a client that replaces a batch of instances would
//! then show readers the states in between, perhaps an empty list, and a repeated registration would cause a push
//! although nothing that a reader sees has changed.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use foldhash::fast::FixedState;
use hashbrown::HashSet;

use crate::clock::{self, Now, Stamp};
use crate::events::{self, Cause, InstanceView, Provenance};
use crate::member_id::MemberId;
use crate::model::entries::read_alike;
use crate::model::instance::{Instance, RowKey};
use crate::model::service_key::ServiceKey;
use crate::registry::event_recording::RowChange;
use crate::registry::listing;
use crate::registry::masks::Mask;
use crate::registry::record::{HiddenRows, Quarantine, ServiceSettings};
use crate::registry::row::{MirroredRow, Publication, Publisher};
use crate::registry::service::{Rows, Service};
use crate::registry::state::Registry;
use crate::registry::turn::{Changes, ReplicationLog, Turn};
use crate::sync::MutexGuard;

/// Largest number of touched rows that are searched one by one. An edit that touches more rows keeps a set of their
/// hashes.
const FEW: usize = 16;

/// Author of a write of a versioned row or a record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Author {
    /// This member. The write goes into the log.
    This,
    /// Another member, or this member before its restart. The write is not new, so it does not go into the log.
    Other,
}

/// One change of a service, under its lock.
pub(crate) struct Edit<'a> {
    /// Time when the call began.
    pub(crate) now: Now,
    /// Log of the writes of this member.
    pub(crate) journal: &'a dyn ReplicationLog,
    pub(crate) service: &'a Arc<Service>,
    pub(crate) rows: MutexGuard<'a, Rows>,
    touched: Vec<Touched>,
    /// Hashes of the touched rows, if there are more than [`FEW`].
    touched_hashes: HashSet<u64, FixedState>,
    /// Entries for the list whose masks this edit has begun or ended.
    pub(crate) relisted: Vec<(RowKey, Option<Arc<Instance>>)>,
    /// True when the list shall not show these changes yet, because they come from the backlog of a member. See
    /// [`Turn::defers`].
    pub(crate) defers: bool,
    /// True when a client or an operator has asked for this change, for example to deregister or hide rows. Then
    /// readers see the new list at once, even with a guard against empty lists.
    pub(crate) is_wanted: bool,
    /// See [`Turn::sets_operator_data`].
    pub(crate) sets_operator_data: bool,
    /// The provenance of the next changes, for their events and for the log.
    pub(crate) provenance: Provenance,
    /// True when the rows are loaded at the start, so that they make no events.
    pub(crate) is_loading: bool,
    /// This member, the present time for events, and the author of the call.
    own: (MemberId, u64, Option<&'a Arc<events::Author>>),
}

/// State of a row before this edit.
struct Touched {
    hash: u64,
    key: RowKey,
    before: Option<InstanceView>,
    further_before: Vec<Arc<Instance>>,
    n_orphans: usize,
    /// The provenance of its first change.
    provenance: Provenance,
}

impl Edit<'_> {
    /// Sets the cause of the changes that follow, and marks them as writes of this member.
    pub(crate) fn because(&mut self, cause: Cause) {
        let (member, time, by) = self.own;
        self.provenance = Provenance {
            cause,
            time,
            member,
            by: by.filter(|_| cause.has_author()).cloned(),
        };
    }

    /// Remembers the state of a row for the comparison at the end of the edit. Call it before the row changes. Only the
    /// first call for a row counts.
    pub(crate) fn touch(&mut self, hash: u64, key: &RowKey) {
        if self.is_first_touch(hash) {
            if !self.rows.overrides.is_empty() {
                self.note_overridden_row(hash, key);
            }
            self.touched.push(Touched {
                hash,
                key: key.clone(),
                before: self.rows.instance_view(hash, key),
                further_before: self.rows.listed_further(key, &self.service.key),
                n_orphans: self.rows.n_orphans(hash),
                provenance: self.provenance.clone(),
            });
        }
    }

    /// Tells the override of a row that the row has existed until now.
    #[cold]
    fn note_overridden_row(&mut self, hash: u64, key: &RowKey) {
        let Some(row) = self.rows.find(hash) else { return };
        let (is_ephemeral, is_running) = (!row.is_persistent(), row.has_sign_of_life());
        if let Some(over) = self.rows.overrides.get_mut(key) {
            over.row_seen = self.now.mono;
            over.has_met_instance = is_ephemeral && (is_running || over.has_met_instance);
        }
    }

    fn is_first_touch(&mut self, hash: u64) -> bool {
        if self.touched.len() < FEW {
            return !self.touched.iter().any(|row| row.hash == hash);
        }
        if self.touched_hashes.is_empty() {
            self.touched_hashes
                .extend(self.touched.iter().map(|row| row.hash));
        }
        self.touched_hashes.insert(hash)
    }

    /// Sets a publication, in place of the orphans that it replaces.
    pub(crate) fn set(&mut self, hash: u64, key: &RowKey, publication: Publication) -> Option<Publication> {
        self.touch(hash, key);
        if let Some(row) = self.rows.find_mut(hash) {
            row.publications
                .retain(|p| p.publisher == publication.publisher || !listing::replaces(&publication, p));
        }
        self.rows.set(hash, publication)
    }

    /// Ends the masks of one kind.
    pub(crate) fn unmask(&mut self, mask: Mask) {
        self.relisted.extend(self.rows.unmask(mask, &self.service.key));
    }

    /// Defers the change of a touched row, or ends its mask. `listed`: what the list would have for it.
    #[cold]
    fn settle_mask(&mut self, key: RowKey, listed: Option<Arc<Instance>>) {
        if self.defers {
            self.rows.masks.insert(key, Mask::Deferred);
        } else {
            self.rows.masks.remove(&key);
            self.relisted.push((key, listed));
        }
    }

    /// Sets or removes a mirrored row. It replaces no orphan, because it may be what the same provider has left at Nacos.
    #[cold]
    pub(crate) fn set_mirrored(&mut self, hash: u64, key: &RowKey, row: Option<MirroredRow>) {
        self.touch(hash, key);
        match row.as_ref().and_then(|row| row.instance.clone()) {
            Some(instance) => self.rows.set(
                hash,
                Publication::new(Publisher::Mirror, Stamp::default(), instance),
            ),
            None => self.rows.remove(hash, Publisher::Mirror),
        };
        self.rows.set_further(hash, Publisher::Mirror, Vec::new());
        match row {
            Some(row) => self.rows.mirrored.insert(key.clone(), row),
            None => self.rows.mirrored.remove(key),
        };
    }

    /// Takes over new settings of the service and new quarantines.
    pub(crate) fn renew_settings(
        &mut self,
        settings: Option<Arc<ServiceSettings>>,
        hidden: Vec<(HiddenRows, Arc<Quarantine>)>,
    ) {
        self.rows.settings = settings;
        if self.rows.hidden == hidden {
            return;
        }
        self.is_wanted = true;
        let named: Vec<_> = self
            .rows
            .hidden
            .iter()
            .chain(&hidden)
            .map(|(rows, _)| rows)
            .collect();
        let keys = self
            .rows
            .iter()
            .filter_map(|row| Some((row.hash, row.shown()?.instance.row_key())));
        let touched: Vec<_> = keys
            .filter(|(_, key)| named.iter().any(|rows| rows.has(&key.ip, key.port, &key.cluster)))
            .collect();
        for (hash, key) in touched {
            self.touch(hash, &key);
        }
        self.rows.hidden = hidden;
    }

    /// Removes a publication.
    pub(crate) fn remove(&mut self, hash: u64, publisher: Publisher) -> Option<Publication> {
        let key = self.rows.find(hash)?.publication(publisher)?.instance.row_key();
        self.touch(hash, &key);
        self.rows.remove(hash, publisher)
    }
}

impl Registry {
    /// Runs `write` under the lock of a service, and then shows readers the new list. Creates the service if it does
    /// not exist.
    pub(crate) fn edit<R>(
        &self,
        key: &ServiceKey,
        turn: &mut Turn<'_>,
        write: impl FnOnce(&mut Edit<'_>) -> R,
    ) -> R {
        loop {
            let service = self.service_or_new(key);
            let rows = service.rows.lock();
            // Another thread may have removed the empty service between the look-up and the lock. A write to it would
            // be lost, so the loop looks it up again.
            if !rows.is_gone {
                return self.run(&service, rows, turn, write);
            }
        }
    }

    /// Runs `write` under the lock of a service as `edit` does, but returns `None` if the service does not exist.
    pub(crate) fn edit_existing<R>(
        &self,
        key: &ServiceKey,
        turn: &mut Turn<'_>,
        write: impl FnOnce(&mut Edit<'_>) -> R,
    ) -> Option<R> {
        let service = self.service(key)?;
        let rows = service.rows.lock();
        if rows.is_gone {
            return None;
        }
        Some(self.run(&service, rows, turn, write))
    }

    fn run<R>(
        &self,
        service: &Arc<Service>,
        rows: MutexGuard<'_, Rows>,
        turn: &mut Turn<'_>,
        write: impl FnOnce(&mut Edit<'_>) -> R,
    ) -> R {
        let time = self.clock.event_time(turn.now);
        let mut edit = Edit {
            now: turn.now,
            journal: turn.journal,
            service,
            rows,
            touched: Vec::new(),
            touched_hashes: HashSet::with_hasher(FixedState::with_seed(self.seed)),
            relisted: Vec::new(),
            defers: turn.defers,
            is_wanted: false,
            sets_operator_data: false,
            provenance: self.provenance_in(turn, time),
            is_loading: !self.events.is_serving(),
            own: (self.me, time, turn.by.as_ref()),
        };
        if std::mem::take(&mut edit.rows.is_new) {
            edit.rows.known_since = turn.now.wall;
            // Read the quarantines under the lock of the service, so that a later quarantine finds the service.
            edit.rows.hidden = self.records.hidden_rows(&service.key);
        }
        let result = write(&mut edit);
        turn.sets_operator_data |= edit.sets_operator_data;
        self.publish_view(edit, &mut turn.changes);
        result
    }

    /// Records the events of the touched rows. Returns the changes of the list.
    fn settle_rows(&self, edit: &mut Edit<'_>) -> Vec<(RowKey, Option<Arc<Instance>>)> {
        let (mut visible_changes, mut last) = (Vec::new(), None);
        let (was_usable, mut had_rows) = (edit.rows.n_usable > 0, false);
        for touched in std::mem::take(&mut edit.touched) {
            let (hash, before) = (touched.hash, touched.before);
            let n_orphans = edit.rows.n_orphans(hash);
            self.n_orphans.fetch_add(n_orphans, Ordering::Relaxed);
            self.n_orphans.fetch_sub(touched.n_orphans, Ordering::Relaxed);
            if let Some(row) = edit.rows.find(hash) {
                self.supersessions.note(row);
            }
            let after = edit.rows.instance_view(hash, &touched.key);
            let is_same_row = match (&before, &after) {
                (Some(before), Some(after)) => before.reads_like(after),
                (before, after) => before.is_none() && after.is_none(),
            };
            let further = edit.rows.listed_further(&touched.key, &edit.service.key);
            let is_same = is_same_row && read_alike(&touched.further_before, &further);
            let is_masked = (edit.defers && !is_same) || edit.rows.masks.contains_key(&touched.key);
            // A publisher that becomes an orphan is no news of the row.
            if is_masked && !(is_same && n_orphans > touched.n_orphans) {
                edit.settle_mask(
                    touched.key.clone(),
                    after.as_ref().and_then(InstanceView::listed).cloned(),
                );
                if edit.defers {
                    self.masked.note_deferred(&edit.service.key, edit.now.mono);
                }
            }
            if is_same {
                continue;
            }
            let n_usable = |view: &Option<InstanceView>| view.iter().filter(|view| view.is_usable()).count();
            edit.rows.n_usable = edit.rows.n_usable + n_usable(&after) - n_usable(&before);
            self.unusable_rows.note(before.as_ref(), after.as_ref());
            had_rows |= before.is_some();
            let listed = after.as_ref().and_then(InstanceView::listed).cloned();
            if let Some(listed) = &listed {
                self.watch_sooner(edit, hash, listed);
            }
            if !is_masked
                && (listed.is_some() || before.as_ref().is_some_and(|before| !before.is_quarantined))
            {
                visible_changes.push((touched.key, listed));
            }
            if !edit.is_loading && !is_same_row {
                let row = RowChange {
                    hash,
                    before,
                    after,
                    provenance: touched.provenance,
                };
                last = Some(self.record_row(&edit.service.key, &mut edit.rows, row, edit.now));
            }
        }
        if was_usable != (edit.rows.n_usable > 0) {
            edit.rows.unusable_since = None;
            if let Some(last) = last {
                let had_rows = had_rows || !edit.service.view().is_empty();
                self.record_usability(&edit.service.key, &mut edit.rows, had_rows, last, edit.now);
            }
        } else if !was_usable && !had_rows && edit.service.view().is_empty() {
            // The first instances of the service are of no use from their start.
            let time = last.map(|last| clock::millis(last.time));
            edit.rows.unusable_since = edit.rows.unusable_since.or(time);
        }
        visible_changes
    }

    fn publish_view(&self, mut edit: Edit<'_>, changes: &mut Changes) {
        if !edit.touched.is_empty() {
            edit.rows.last_change = self.change_counts.add(edit.service.bucket, &edit.service.key);
        }
        let mut visible_changes = self.settle_rows(&mut edit);
        if !edit.relisted.is_empty() || !edit.rows.masks.is_empty() {
            add_relisted(&mut edit, &mut visible_changes);
        }
        let Edit {
            service,
            mut rows,
            is_wanted,
            now,
            ..
        } = edit;
        let has_instance = rows.len() > 0;
        let is_needed = has_instance || rows.settings.is_some();
        if is_needed {
            rows.empty_since = None;
        } else if rows.empty_since.is_none() {
            rows.empty_since = Some(now.mono);
        }
        let may_expire = !is_needed || !rows.tombstones.is_empty() || !rows.overrides.is_empty();
        if may_expire && !std::mem::replace(&mut rows.awaits_cleaning, true) {
            self.clean_later(service);
        }
        if (is_needed || rows.listed.is_some()) && rows.listed != Some(has_instance) {
            if let (None, Some(observer)) = (rows.listed, self.listing_observer.get()) {
                observer.listed(service);
            }
            self.catalog.set(&service.key, has_instance);
            // Masks can keep rows in the view of a service that has left the catalogue.
            if rows.listed.replace(has_instance).is_none() && !service.view().is_empty() {
                self.catalog.set_has_list(&service.key, true);
            }
        }
        let former = service.view();
        let protection = rows.settings.as_ref().map(|s| s.protect_threshold.max(0.0));
        if visible_changes.is_empty() && former.protection() == protection {
            if is_wanted && self.end_hold(service) {
                changes.push(service.key.clone());
            }
            return;
        }
        let view = former.changed_with_entries(self.next_version(), &visible_changes, protection, &|key| {
            rows.listed_further(key, &service.key)
        });
        self.n_rows.fetch_add(view.len(), Ordering::Relaxed);
        self.n_rows.fetch_sub(former.len(), Ordering::Relaxed);
        rows.n_changes += 1;
        let has_rows = !view.is_empty();
        if has_rows == former.is_empty() {
            self.catalog.set_has_list(&service.key, has_rows);
        }
        let falls_silent = !has_rows && !former.is_empty() && !is_wanted;
        if falls_silent && let Some(until) = self.held_lists.hold_until(&service.key, now.mono) {
            service.hold(former, until);
            self.held_lists.note_held(until, &service.key);
        }
        service.set_view(view);
        // The hold ends only after the new view is set. Otherwise a reader could get the empty list that the guard has
        // hidden.
        if has_rows || is_wanted {
            self.end_hold(service);
        }
        changes.push(service.key.clone());
    }

    /// Counts the memory of a service's tombstones after they have changed.
    pub(crate) fn count_tombstones(&self, edit: &mut Edit<'_>) {
        let (before, after) = edit.rows.tombstones.recount(edit.service.key.size());
        if before != after {
            self.n_tombstone_bytes
                .fetch_add(after.wrapping_sub(before), Ordering::Relaxed);
        }
    }

    #[cold]
    fn clean_later(&self, service: &Service) {
        if let Some(to_clean) = self.to_clean.get(service.bucket) {
            to_clean.lock().insert(service.key.clone());
        }
    }

    /// Shows readers the current list of a service. Returns true if a guard has shown them an earlier list until now.
    fn end_hold(&self, service: &Service) -> bool {
        let held = service.let_go();
        if let Some(until) = held {
            self.held_lists.note_let_go(until, &service.key);
        }
        held.is_some()
    }
}

/// Adds the entries of rows whose masks have begun or ended to the `changes` of a list. Silent rows are listed again when the last
/// usable instance goes.
#[cold]
fn add_relisted(edit: &mut Edit<'_>, changes: &mut Vec<(RowKey, Option<Arc<Instance>>)>) {
    let view = edit.service.view();
    let differs = |(key, listed): &(RowKey, Option<Arc<Instance>>)| match (
        view.get(&key.ip, key.port, &key.cluster),
        listed,
    ) {
        (Some(shown), Some(listed)) => {
            let further = edit.rows.listed_further(key, &edit.service.key);
            !shown.reads_like(listed) || !read_alike(view.further_entries(key), &further)
        }
        (shown, listed) => shown.is_some() != listed.is_some(),
    };
    changes.extend(edit.relisted.drain(..).filter(differs));
    let is_of_no_use =
        |(_, listed): &(_, Option<Arc<Instance>>)| !listed.as_ref().is_some_and(|i| i.is_usable());
    if changes.iter().any(is_of_no_use) && !view.changed(0, changes, None).instances().any(|i| i.is_usable())
    {
        changes.extend(edit.rows.unmask(Mask::Silent, &edit.service.key));
    }
}
