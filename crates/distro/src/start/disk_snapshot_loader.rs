//! Decides whether a starting member uses its disk snapshot, and loads the rows.
//!
//! A cluster that loses power at once has no member left to load from, and every list would be empty until its clients
//! have returned. The snapshot fills that gap. Rows of connections come back as orphans: each is replaced when its
//! publisher appears, and the rest is dropped after a grace. Rows that live by beats come back as they were, and their
//! silence counts from then on. All of them are versioned, so that whatever is newer wins. For that, writes after the
//! start must be newer than all that any member's snapshot holds, whatever the clocks show by then: the hybrid clock goes
//! on from beyond the time at which the snapshot was begun.
//!
//! A snapshot is used in a cold start only: when no member that answers has served all along. The member with the newest
//! snapshot serves first, and all others load from it. A member that has lost its snapshot, or has an old one, would show lists
//! that lack instances.

use std::collections::BTreeMap;
use std::sync::Arc;

use rollcall_core::registry::ReceivedVia;
use rollcall_core::sync::Mutex;
use rollcall_core::{MemberId, Millis, Now, Registry, clock};

use crate::config::DistroConfig;
use crate::disk_format::DiskSnapshotPart;
use crate::faults::Fault;
use crate::lifecycle::Lifecycle;
use crate::links::peer_table::PeerTable;
use crate::message::convert::runs;
use crate::message::{ColdStart, Op, Probe};
use crate::orphans::{Orphans, ShownBy};
use crate::start::disk_snapshot_writer::{DiskSnapshotTime, MAX_WRITE_BACKOFF};
use crate::start::gate::{Contact, PeerProgress};
use crate::this_member::ThisMember;
use crate::turn::{Effect, Turn};

/// A disk snapshot of this age is not used any more.
pub const DISK_SNAPSHOT_MAX_AGE: Millis = Millis::secs(600);
/// Longest wait for disk snapshots: for this member's to be read, and for members with newer ones to serve.
const READ_TIMEOUT: Millis = Millis::secs(30);
/// Unless the disk hangs or nothing changes, a snapshot is at most this many write intervals old: one until the next
/// snapshot is begun, one in which it is written, and one as a margin.
const MAX_INTERVALS_BEHIND: u64 = 3;
/// A disk snapshot may lack what was registered at another member so shortly before it was begun.
const REPLICATION_LAG: Millis = Millis::secs(5);

/// Loads the disk snapshot of this member, and notes what the others say of theirs.
pub(crate) struct DiskSnapshotLoader {
    config: Arc<DistroConfig>,
    registry: Arc<Registry>,
    lifecycle: Arc<Lifecycle>,
    peers: Arc<PeerTable>,
    orphans: Arc<Orphans>,
    progress: Mutex<Progress>,
}

/// How far the reading of the disk snapshot is.
#[derive(Debug, Default)]
struct Progress {
    /// The process of each member, as it was when it was first heard of.
    met: BTreeMap<MemberId, Met>,
    /// When this member asked for its disk snapshot, or got the last part of it.
    asked: Option<Millis>,
    /// The rank of the disk snapshot that is used: see [`DiskSnapshotTime::hybrid`].
    begun: Option<Millis>,
    /// The disk snapshot was written without contact to a majority, or beside a member that was cut off. So it may have
    /// live rows that no newer one has.
    is_apart: bool,
    /// All of the disk snapshot was read, or none is used.
    is_read: bool,
    /// This member has never run before.
    is_new: bool,
    /// Members whose connections the disk snapshot tells of.
    told_of: Vec<MemberId>,
}

/// A process of another member, when it was first heard of.
#[derive(Clone, Copy, Debug)]
struct Met {
    /// The random number of the process.
    boot: u64,
    served: bool,
}

impl DiskSnapshotLoader {
    pub(crate) fn new(this: &ThisMember, peers: Arc<PeerTable>, orphans: Arc<Orphans>) -> Self {
        DiskSnapshotLoader {
            config: this.config.clone(),
            registry: this.registry.clone(),
            lifecycle: this.lifecycle.clone(),
            peers,
            orphans,
            progress: Mutex::default(),
        }
    }

    pub(super) fn is_enabled(&self) -> bool {
        self.config.copy_period > Millis(0)
    }

    /// Notes whether a process serves that is heard of for the first time.
    pub(crate) fn note_cold(&self, said: &Probe) {
        if !self.is_enabled() || self.lifecycle.is_complete() {
            return;
        }
        let mut progress = self.progress.lock();
        let (id, state) = (MemberId::of(&said.member), said.state);
        if progress.met.get(&id).is_none_or(|met| met.boot != state.boot) {
            // That it holds rows would prove nothing: they may come from a disk snapshot.
            let met = Met {
                boot: state.boot,
                served: state.ready,
            };
            progress.met.insert(id, met);
        }
    }

    /// What this member says of its disk snapshot, while it does not serve.
    pub(crate) fn cold_start(&self) -> ColdStart {
        if !self.is_enabled() || self.lifecycle.is_complete() {
            return ColdStart::No;
        }
        let progress = self.progress.lock();
        match progress.asked {
            _ if !progress.is_read => ColdStart::Reading,
            None => ColdStart::No,
            Some(_) if progress.is_new => ColdStart::No,
            Some(_) => ColdStart::Read(progress.begun.map(|begun| begun.0)),
        }
    }

    /// True when this member need not wait for disk snapshots, or no longer. Asks for its own snapshot if that is not done yet.
    /// `source`: the member from which this one has loaded. `waited`: since when this member collects data.
    pub(super) fn is_settled(
        &self,
        peers: &[PeerProgress],
        source: Option<&PeerProgress>,
        waited: Millis,
        turn: &mut Turn<'_>,
    ) -> bool {
        if !self.is_enabled() {
            return true;
        }
        let mut progress = self.progress.lock();
        if let Some(asked) = progress.asked {
            if progress.is_read && self.config.faults.has(Fault::NoCopyOrder) {
                return true;
            }
            let is_early = waited < self.config.gate_limit;
            let own = progress.begun.map(|begun| (begun.0, self.registry.me()));
            let has_better = |peer: &PeerProgress| match peer.cold {
                _ if peer.contact != Contact::Loading => false,
                ColdStart::No | ColdStart::Read(None) => false,
                ColdStart::Reading => true,
                ColdStart::Read(Some(begun)) => Some((begun, peer.id)) > own,
            };
            let may_come = own.is_none() && is_early && awaits_absent(peers, progress.is_new);
            let is_settled = progress.is_read && !may_come && !peers.iter().any(has_better);
            return is_settled || turn.now.mono.since(asked) >= READ_TIMEOUT;
        }
        if progress.is_read {
            return true;
        }
        let has_served = |peer: &PeerProgress| {
            peer.contact == Contact::Ready && progress.met.get(&peer.id).is_some_and(|met| met.served)
        };
        let is_cold = source.is_some_and(PeerProgress::has_started_cold) || !peers.iter().any(has_served);
        let is_skipped = self.config.faults.has(Fault::NoCopyAlone) && !peers.iter().any(|p| p.is_loaded);
        if is_skipped || (!is_cold && !self.config.faults.has(Fault::CopyBesideLive)) {
            progress.is_read = true;
            return true;
        }
        progress.asked = Some(turn.now.mono);
        turn.push(Effect::ReadCopy);
        false
    }

    /// Begins to load a disk snapshot. Returns false when it is too old. A snapshot from the future is used: the clock
    /// was set back, so its age is not known, and dead instances for one grace do less harm than empty lists.
    pub(crate) fn open(&self, begun: DiskSnapshotTime, now: Now) -> bool {
        let is_young = now.earliest().since(begun.wall) < DISK_SNAPSHOT_MAX_AGE
            || self.config.faults.has(Fault::OldCopy);
        if is_young {
            // Members may have written after they began their last disk snapshots. Writes from now on must be newer.
            let apart = MAX_INTERVALS_BEHIND * self.config.copy_period.max(MAX_WRITE_BACKOFF).0;
            let lost_by = begun.hybrid + Millis(apart);
            self.registry.clock().observe(clock::ticks(lost_by));
            let mut progress = self.progress.lock();
            progress.begun = Some(begun.hybrid).filter(|rank| rank.0 > 0);
            progress.is_apart = begun.hybrid < begun.wall;
        }
        is_young
    }

    /// Takes a part of the disk snapshot that was asked for.
    pub(crate) fn take(&self, part: DiskSnapshotPart, turn: &mut Turn<'_>) {
        if self.lifecycle.is_complete() {
            return;
        }
        // A large snapshot on a slow machine may take longer than the limit. Only a disk that hangs is given up.
        let mut progress = self.progress.lock();
        progress.asked = progress.asked.map(|_| turn.now.mono);
        drop(progress);
        match part {
            DiskSnapshotPart::Connections { origin, rows } => {
                let origin = MemberId(origin);
                let mut progress = self.progress.lock();
                if !progress.told_of.contains(&origin) {
                    progress.told_of.push(origin);
                }
                drop(progress);
                if self.config.faults.has(Fault::CopyLives) {
                    self.apply_all(origin, rows, turn);
                } else {
                    let grace = self.config.longest_grace();
                    self.orphans
                        .take(ShownBy::DiskSnapshot, origin, grace, rows, turn);
                }
            }
            // Each of these rows names its writer.
            DiskSnapshotPart::Beats { rows } => self.apply_all(self.registry.me(), rows, turn),
        }
    }

    fn apply_all(&self, origin: MemberId, rows: Vec<Op>, turn: &mut Turn<'_>) {
        for run in runs(rows, origin) {
            self.registry.apply_with_entries(run, ReceivedVia::Log, turn);
        }
    }

    /// Keeps the rows of the disk snapshot while this member waits for others: their grace begins when clients can return.
    pub(crate) fn tick(&self, now: Millis) {
        if self.progress.lock().asked.is_some() {
            self.orphans
                .graces()
                .hold_all(now + self.config.orphan_unreachable);
        }
    }

    /// Notes that the whole disk snapshot is loaded, or that there is none that can be used, and tells the others. `is_new`:
    /// this member has never run before.
    pub(crate) fn end(&self, is_new: bool, turn: &mut Turn<'_>) {
        let mut progress = self.progress.lock();
        progress.is_read = true;
        progress.is_new = is_new;
        drop(progress);
        self.peers.tell_start(self.cold_start(), turn);
    }

    /// Begins the graces of rows from the disk snapshot, as clients see them from now on. `source`: the member from
    /// which this one has loaded all orphans. `lacks_rows`: a member may run whose rows are not here. Returns the rank
    /// of the snapshot that was read since the gate was last open.
    pub(super) fn begin_serving(
        &self,
        lacks_rows: bool,
        source: Option<&PeerProgress>,
        turn: &mut Turn<'_>,
    ) -> Option<Millis> {
        let read = {
            let mut progress = self.progress.lock();
            // After a pause the gate opens again, and rows of the disk snapshot may still wait for a comparison.
            let used = Progress {
                is_read: true,
                begun: progress.begun,
                is_apart: progress.is_apart,
                ..Progress::default()
            };
            std::mem::replace(&mut *progress, used)
        };
        let has_newer =
            |source: &PeerProgress| !source.has_started_cold() || source.snapshot_rank() >= read.begun;
        // An orphan that the source lacks may live again at a member whose rows are not here.
        let keeps_all = read.is_apart || lacks_rows || self.config.faults.has(Fault::CopyBesideLive);
        let newer_source = source.filter(|source| has_newer(source) && !keeps_all);
        // The last registrations at other members may not have reached the source, so their absence there shows no removal.
        // Nor does that of rows that are newer than the rank of this disk snapshot: they were registered in a minority.
        let was_removed = |origin: MemberId, registered: Millis| {
            newer_source.is_some_and(|source| {
                let has_arrived = read.begun >= Some(registered)
                    && source.snapshot_rank() >= Some(registered + REPLICATION_LAG);
                !source.has_started_cold() || origin == source.id || has_arrived
            })
        };
        self.orphans.compare_disk_snapshot(was_removed, turn);
        for origin in read.told_of {
            let graces = self.orphans.graces();
            graces.grant_rest(origin, self.config.longest_grace(), turn.now.mono);
        }
        read.asked.and(read.begun)
    }
}

/// True when a member without a disk snapshot must wait for absent members, because their snapshots may have rows.
/// `is_new`: this member has never run before.
fn awaits_absent(peers: &[PeerProgress], is_new: bool) -> bool {
    // A member that serves has ended this wait for all, and its rows are loaded.
    if peers.iter().any(|peer| peer.contact == Contact::Ready) {
        return false;
    }
    let present = peers.iter().filter(|peer| peer.contact == Contact::Loading);
    let n_new = present.clone().filter(|peer| peer.cold == ColdStart::No).count() + 1;
    let has_never_served = is_new && 2 * n_new > peers.len() + 1;
    !has_never_served && present.count() < peers.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One peer in this state, and an absent one.
    fn peers(contact: Contact, cold: ColdStart) -> [PeerProgress; 2] {
        [(1, contact), (2, Contact::Refused)].map(|(id, contact)| PeerProgress {
            has_sent_lately: false,
            id: MemberId(id),
            contact,
            is_loaded: true,
            cold,
        })
    }

    #[test]
    fn only_a_cluster_that_may_have_served_waits_for_absent_members() {
        assert!(!awaits_absent(&peers(Contact::Loading, ColdStart::No), true));
        assert!(awaits_absent(&peers(Contact::Loading, ColdStart::No), false));
        assert!(awaits_absent(
            &peers(Contact::Loading, ColdStart::Read(None)),
            true
        ));
    }

    /// A member that serves says nothing of its disk snapshot on a new link, so it seems to read the snapshot for ever.
    #[test]
    fn nobody_waits_beside_a_member_that_serves() {
        assert!(!awaits_absent(&peers(Contact::Ready, ColdStart::Reading), true));
    }
}
