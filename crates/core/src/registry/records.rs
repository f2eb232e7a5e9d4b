//! Writes records: settings of operators, on every member.
//!
//! Each record has a version. The greatest stamp wins on every member, and removals are remembered. So operators can
//! act at any member, without a quorum.

use std::sync::atomic::Ordering;

use crate::clock::{Millis, Now, SETTLING_TIME, Stamp};
use crate::events::{Cause, Provenance};
use crate::model::service_key::ServiceKey;
use crate::registry::digest::{contribution, record_id};
use crate::registry::edit::{Author, Edit};
use crate::registry::namespace_drain;
use crate::registry::operation::RowOp;
use crate::registry::record::{Record, RecordEnd, RecordKey};
use crate::registry::record_table::Stored;
use crate::registry::state::Registry;
use crate::registry::turn::Turn;

impl Registry {
    /// Sets a record, or removes it. The write is newer than every version that this member knows.
    ///
    /// Does nothing when the record is of another kind than its key.
    pub fn set_record(&self, key: &RecordKey, record: Option<Record>, turn: &mut Turn<'_>) {
        if record.as_ref().is_some_and(|r| !key.fits(r)) {
            return;
        }
        let stamp = self.stamp(turn.now);
        self.put_record(key, record, stamp, Author::This, turn);
    }

    /// Applies a record from another member, or from the disk of this member. Returns false when this member already
    /// has the same or a newer version.
    pub fn apply_record(
        &self,
        key: &RecordKey,
        record: Option<Record>,
        stamp: Stamp,
        turn: &mut Turn<'_>,
    ) -> bool {
        self.clock.observe(stamp.time);
        if record.as_ref().is_some_and(|r| !key.fits(r)) {
            return false;
        }
        let id = record_id(key.stable_hash());
        let removed = self.tombstone_index.read().removal_of(id, stamp);
        let (record, stamp) = removed.map_or((record, stamp), |removed| (None, removed));
        self.put_record(key, record, stamp, Author::Other, turn)
    }

    fn put_record(
        &self,
        key: &RecordKey,
        record: Option<Record>,
        stamp: Stamp,
        author: Author,
        turn: &mut Turn<'_>,
    ) -> bool {
        let (id, bucket) = (record_id(key.stable_hash()), key.bucket());
        let mut table = self.records.bucket(bucket).write();
        let former = table.get(key);
        if former.is_some_and(|f| f.stamp >= stamp) {
            return false;
        }
        let mut own_delta = 0u64;
        if let Some(former) = former.filter(|f| f.record.is_some()) {
            let less = contribution(id, former.stamp).wrapping_neg();
            if author == Author::This && former.stamp.member == self.me {
                own_delta = less;
            } else {
                self.digests.add(former.stamp.member, bucket, less);
            }
        }
        let more = if record.is_some() {
            contribution(id, stamp)
        } else {
            0
        };
        let op = RowOp::Record {
            key: key.clone(),
            stamp,
            record: record.clone(),
        };
        let time = self.clock.event_time(turn.now);
        let provenance = former
            .filter(|_| record.is_none())
            .and_then(|former| namespace_drain::expiry(key, former.record.as_ref()?, former.stamp, stamp))
            .unwrap_or_else(|| self.provenance_in(turn, time));
        let at = turn.now.mono;
        let before = former.and_then(|former| former.record.as_ref());
        self.record_record(key, [before, record.as_ref()], &provenance, turn.now);
        let is_sure = at >= SETTLING_TIME || self.clock.is_recent(stamp.time, turn.now);
        let stored = Stored {
            stamp,
            record,
            at,
            cluster_time: is_sure.then(|| self.clock.cluster_time(turn.now)),
        };
        if table.insert(key.clone(), stored).is_none() {
            self.records.note_new(key);
        }
        if matches!(key, RecordKey::Switch(_)) {
            self.records.n_switched.fetch_add(1, Ordering::Release);
        }
        self.push_durable(op.clone());
        turn.sets_operator_data |= author == Author::This;
        match author {
            Author::This => {
                let delta = own_delta.wrapping_add(more);
                turn.journal
                    .record(op, provenance.clone(), &self.digests, bucket, delta);
            }
            Author::Other => self.digests.add(stamp.member, bucket, more),
        }
        drop(table);
        self.follow_record(key, provenance, turn);
        true
    }

    /// Renews the rows and lists that depend on a record.
    fn follow_record(&self, key: &RecordKey, provenance: Provenance, turn: &mut Turn<'_>) {
        turn.with_provenance(provenance, |turn| match key {
            RecordKey::Health(service, row) => self.renew_health(service, row, turn),
            key => {
                if let Some(service) = key.service() {
                    self.renew_settings(service, matches!(key, RecordKey::Service(_)), turn);
                }
            }
        });
        self.renew_guard(key, turn);
        // A quarantine also keeps an address from being borrowed, for which the service needs no row.
        if let RecordKey::Quarantine(service, _) = key
            && turn.changes.last() != Some(service)
        {
            turn.changes.push(service.clone());
        }
    }

    /// Gives a service the current content of its records. An empty service leaves the catalogue, and loses its kind, when its own
    /// record is removed.
    fn renew_settings(&self, service: &ServiceKey, is_own_record: bool, turn: &mut Turn<'_>) {
        let settings = || match self.records.get(&RecordKey::Service(service.clone())) {
            Some(Record::Service(settings)) => Some(settings),
            _ => None,
        };
        let renew = |edit: &mut Edit<'_>| {
            // Read under the lock of the service, so that an older record never replaces a newer one.
            edit.renew_settings(settings(), self.records.hidden_rows(service));
            if is_own_record && edit.rows.settings.is_none() && edit.rows.len() == 0 {
                edit.rows.was_persistent = false;
                if edit.rows.listed.take().is_some() {
                    self.unlist(service);
                }
            }
        };
        if settings().is_some() {
            self.edit(service, turn, renew);
        } else {
            self.edit_existing(service, turn, renew);
        }
    }

    /// Forgets removals that are older than `life`. Of services that this member owns, ends quarantines whose time is
    /// over, and removes the health of instances that are gone.
    pub fn clean_records(&self, life: Millis, owns: &dyn Fn(&ServiceKey) -> bool, turn: &mut Turn<'_>) {
        let now = turn.now;
        let expiry = self.tombstone_expiry(now).map(|expiry| expiry.after(life));
        if let Some(expiry) = expiry {
            self.tombstone_index.write().forget(expiry);
        }
        let sure_time = (now.mono >= SETTLING_TIME).then(|| self.clock.cluster_time(now));
        for bucket in &self.records.buckets {
            let mut table = bucket.write();
            table.retain(|key, stored| {
                let time_at = || Some(sure_time? - now.mono.since(stored.at));
                stored.cluster_time = stored.cluster_time.or_else(time_at);
                let is_kept = stored.record.is_some()
                    || !expiry.is_some_and(|expiry| expiry.may_forget(stored.stamp, stored.at));
                if !is_kept {
                    self.records.note_forgotten(key);
                }
                is_kept
            });
            let may_end = |(key, stored): (&RecordKey, &Stored)| {
                let record = stored.record.as_ref()?;
                let is_for_owner = match key.end(record) {
                    RecordEnd::At(_) | RecordEnd::WithPersistent(_) => true,
                    RecordEnd::Never | RecordEnd::WithService => false,
                };
                (is_for_owner && key.service().is_some_and(owns)).then(|| (key.clone(), record.clone()))
            };
            let ending = Vec::from_iter(table.iter().filter_map(may_end));
            // The lock of a service comes before this lock.
            drop(table);
            for (key, record) in ending {
                if self.is_over(&key, &record, now) {
                    self.because(Cause::Expired, turn, |turn| self.set_record(&key, None, turn));
                }
            }
        }
    }

    /// True when a [cluster time](crate::HybridClock::cluster_time) that stands in the record `key` has come. No step of the
    /// wall clock changes how long that takes.
    pub fn has_come(&self, key: &RecordKey, time: Millis, now: Now) -> bool {
        let table = self.records.of(key).read();
        let stored = table.get(key);
        if let Some(present) =
            stored.and_then(|stored| Some(stored.cluster_time? + now.mono.since(stored.at)))
        {
            return time <= present;
        }
        // If that time is long past, the clock of this new process may be wrong. But the doubt must not last longer than
        // the record was ever meant to.
        let is_brief = stored.is_none_or(|stored| time <= stored.stamp.millis() + SETTLING_TIME);
        let present = self.clock.cluster_time(now);
        time <= present && (is_brief || present < time + SETTLING_TIME)
    }

    /// True for a record whose time is over, or whose instance is gone.
    fn is_over(&self, key: &RecordKey, record: &Record, now: Now) -> bool {
        match key.end(record) {
            RecordEnd::At(time) => self.has_come(key, time, now),
            RecordEnd::WithPersistent(row) => key
                .service()
                .is_some_and(|service| self.lacks_persistent(service, row)),
            RecordEnd::Never | RecordEnd::WithService => false,
        }
    }
}
