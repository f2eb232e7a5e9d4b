//! Collects the data of the other members after a start or a long pause, and decides when this member may serve.
//!
//! A member that served too early would give its subscribers short lists, and they would stop calling living instances.
//! What it needs comes from two places. Each living member sends the rows of its own connections. One member that
//! serves, the *source*, also sends the *load*: all versioned rows, and all orphans, which are the rows of connections
//! to dead members. The two parts fit together only if this member and the source agree on who is dead.
//!
//! For example, node A starts while B serves and C has just frozen. After 1.5 s, A has the load from B. It lacks the
//! rows of C's connections, because B still takes C for alive and expects C to send them. A few seconds later A
//! declares C dead, and has nobody left to wait for. Still A does not serve. It waits for three more probe intervals
//! (`probe_misses`), in which B finds out too, and then loads again. This time the rows of C come as orphans. The test
//! `the_gate_stays_closed_between_a_death_and_the_reaction_to_it` plays this.
//!
//! It would be simpler to load once, and to serve when each other member has either sent its rows or is dead. But then
//! A would lack all instances that were registered at C, although their processes still run.
//!
//! Had the address of C refused connections, A would wait for one probe interval only. Had all rows of C arrived before
//! it died, A would not load again. So a death repeats the load only if rows of the dead member are missing here. If
//! the link to the source breaks during the load, A asks a member that serves for the load again.
//!
//! | file | subject |
//! |---|---|
//! | `gate` | whether what is here is enough to serve |
//! | `disk_snapshot_loader` | loads the snapshot of all rows from disk, after the whole cluster has lost power |
//! | `disk_snapshot_writer` | when that snapshot is written, and what is in it |
//! | `unheard` | the members whose data a cold start went without |

pub(crate) mod disk_snapshot_loader;
pub(crate) mod disk_snapshot_writer;
pub(crate) mod gate;
pub(crate) mod unheard;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rollcall_core::registry::N_BUCKETS;
use rollcall_core::sync::Mutex;
use rollcall_core::{MemberId, Metrics, Millis, Now, Registry};

use crate::config::DistroConfig;
use crate::lifecycle::Lifecycle;
use crate::links::inbound::{Inbound, LinkId};
use crate::links::peer_table::{Peer, PeerTable};
use crate::members::Members;
use crate::members::member::Member;
use crate::members::watch::Death;
use crate::message::{ColdStart, Followed};
use crate::start::disk_snapshot_loader::DiskSnapshotLoader;
use crate::start::gate::{Contact, GateWait, PeerProgress, StoreGate, Verdict};
use crate::start::unheard::Unheard;
use crate::this_member::ThisMember;
use crate::turn::{Effect, Report, Turn};

/// What this member has collected so far.
pub(crate) struct Start {
    config: Arc<DistroConfig>,
    registry: Arc<Registry>,
    lifecycle: Arc<Lifecycle>,
    members: Arc<Members>,
    peers: Arc<PeerTable>,
    disk_snapshot: Arc<DiskSnapshotLoader>,
    unheard: Arc<Unheard>,
    loading: Mutex<Loading>,
    /// True while a thread opens the gate.
    is_opening: AtomicBool,
    is_limit_reached: AtomicBool,
    /// True while the server has not decided about the operator data on its disk.
    is_held: AtomicBool,
    has_reached_hold: AtomicBool,
    /// True while the server still reads data of this member from its disk.
    reads_disk: AtomicBool,
    store_gate: Mutex<StoreGate>,
    /// The members that have the replicated store, while this one has nothing of it.
    store_holders: Mutex<Vec<MemberId>>,
}

/// Progress of the *load*: all versioned rows and all orphans, which one member that serves sends.
#[derive(Debug, Default)]
struct Loading {
    /// When this member began to collect.
    began: Millis,
    /// The link over which the load comes.
    from: Option<LinkId>,
    /// First bucket that is missing.
    bucket: u16,
    is_complete: bool,
    /// What the source said of its start at the end of the load. On a later link it may not have said that yet.
    source_cold: ColdStart,
    /// How far the logs of all members have to be followed, to hold what the load left out.
    must_follow: Vec<Followed>,
    /// When the load must begin again, because it lacks rows that will have become orphans at the source by then.
    restart_at: Option<Millis>,
    /// The limit has passed, and this member still does not serve.
    is_barred: bool,
    /// Why the gate stayed closed at the last step.
    wait: GateWait,
}

impl Loading {
    /// Begins again, with whatever member serves.
    fn restart(&mut self) {
        *self = Loading {
            began: self.began,
            is_barred: self.is_barred,
            ..Loading::default()
        };
    }

    /// The member from which the load has come, once it is complete.
    fn source(&self, peers: &[PeerProgress]) -> Option<PeerProgress> {
        let link = self.from.filter(|_| self.is_complete)?;
        Some(PeerProgress {
            cold: self.source_cold,
            ..*peers.iter().find(|peer| peer.id == link.member)?
        })
    }

    /// True when a member may run whose rows are not here. An address that refuses connections may be an old one, if the
    /// source has heard from the member since its own cold start.
    fn may_lack_rows_of(&self, peer: &PeerProgress) -> bool {
        let has_run = self.source_cold.is_read()
            && self
                .must_follow
                .iter()
                .any(|f| f.member == peer.id.0 && f.boot != 0);
        !peer.is_loaded && (peer.contact != Contact::Refused || has_run)
    }

    fn restart_if_due(&mut self, now: Millis) {
        if self.restart_at.is_some_and(|due| due <= now) {
            self.restart();
        }
    }
}

impl Start {
    pub(crate) fn new(
        this: &ThisMember,
        members: Arc<Members>,
        peers: Arc<PeerTable>,
        disk_snapshot: Arc<DiskSnapshotLoader>,
        unheard: Arc<Unheard>,
        began: Millis,
    ) -> Self {
        Start {
            config: this.config.clone(),
            registry: this.registry.clone(),
            lifecycle: this.lifecycle.clone(),
            members,
            peers,
            disk_snapshot,
            unheard,
            loading: Mutex::new(Loading {
                began,
                ..Loading::default()
            }),
            is_opening: AtomicBool::new(false),
            is_limit_reached: AtomicBool::new(false),
            is_held: AtomicBool::new(false),
            has_reached_hold: AtomicBool::new(false),
            reads_disk: AtomicBool::new(false),
            store_gate: Mutex::default(),
            store_holders: Mutex::default(),
        }
    }

    /// Notes that the server begins or ends to read data of this member from its disk. Meanwhile this member does not
    /// begin to serve, but waits for the limit of the gate at most.
    pub(crate) fn note_reading(&self, reads_disk: bool) {
        self.reads_disk.store(reads_disk, Ordering::Release);
    }

    /// Notes what the replicated store says.
    pub(crate) fn note_store(&self, gate: StoreGate) {
        *self.store_gate.lock() = gate;
    }

    pub(crate) fn note_store_holders(&self, holders: Vec<MemberId>) {
        *self.store_holders.lock() = holders;
    }

    /// True when a member that has the replicated store serves, while this member has nothing of the store. The gate
    /// checks this itself, because in a cold start it would otherwise open right after the gate of the other member.
    fn is_store_holder_ready(&self, peers: &[PeerProgress]) -> bool {
        let holders = self.store_holders.lock();
        peers
            .iter()
            .any(|peer| peer.contact == Contact::Ready && holders.contains(&peer.id))
    }

    pub(crate) fn hold(&self, is_held: bool) {
        self.is_held.store(is_held, Ordering::Release);
    }

    pub(crate) fn has_reached_hold(&self) -> bool {
        self.has_reached_hold.load(Ordering::Acquire)
    }

    // === the load ===

    /// Begins the load again.
    pub(crate) fn load_again(&self) {
        self.loading.lock().restart();
    }

    /// Schedules a new load after `periods` probe intervals, unless a later one is scheduled already.
    fn load_again_after(&self, periods: u64, now: Millis) {
        let due = now + Millis(periods * self.config.probe_interval.0);
        let mut loading = self.loading.lock();
        loading.restart_at = loading.restart_at.max(Some(due));
    }

    /// Notes that a member is dead. If not all of its rows are here, the load begins again later: then the others have
    /// found out too, and send its rows as orphans.
    pub(crate) fn note_lost(&self, id: MemberId, death: Death, now: Millis) {
        let is_here = |peer: Arc<Peer>| peer.inbound.lock().is_current();
        if self.lifecycle.is_complete() || self.peers.get(id).is_none_or(is_here) {
            return;
        }
        let periods = match death {
            Death::Gone => 1,
            Death::Unreachable => u64::from(self.config.probe_misses),
        };
        self.load_again_after(periods, now);
    }

    /// Notes which process of a member is followed here. If the source of the load has followed another one, it has not
    /// sent the rows of the earlier process as orphans. So the load begins again, unless the limit is reached: the
    /// source may never hear of the later process.
    pub(crate) fn note_process(&self, here: Followed, now: Millis) {
        let is_other = |f: &Followed| f.member == here.member && f.boot != 0 && f.boot != here.boot;
        let is_behind = {
            let loading = self.loading.lock();
            now.since(loading.began) < self.config.gate_limit && loading.must_follow.iter().any(is_other)
        };
        if is_behind && here.boot != 0 && !self.lifecycle.is_complete() {
            self.load_again_after(1, now);
        }
    }

    /// Notes that a bucket of the load is complete.
    pub(crate) fn note_bucket(&self, bucket: u16) {
        self.loading.lock().bucket = bucket + 1;
    }

    /// Ends the load over a link. `followed`: how far its source had followed the logs of all members.
    pub(crate) fn end_load(&self, over: &Inbound, followed: Vec<Followed>, turn: &mut Turn<'_>) {
        if let Some(link) = over.link().filter(|_| self.lifecycle.is_complete()) {
            self.unheard
                .note_loaded(link, over.cold(), followed, turn.now.mono);
            return turn.wake();
        }
        let now = turn.now.mono;
        let is_unknown = |f: &Followed| {
            let id = MemberId(f.member);
            f.boot != 0 && id != self.registry.me() && self.peers.get(id).is_none()
        };
        if followed.iter().any(is_unknown) {
            // A member has just left the list. The source did not know yet, and did not send its rows as orphans.
            return self.load_again_after(1, now);
        }
        {
            let mut loading = self.loading.lock();
            loading.is_complete = true;
            loading.source_cold = over.cold();
            loading.must_follow = followed;
        }
        for peer in self.peers.all().values() {
            self.note_process(peer.followed(), now);
        }
    }

    /// Asks a member for the load, unless a load is under way.
    fn load_from(&self, source: MemberId, turn: &mut Turn<'_>) {
        let former = self.loading.lock().from;
        if former.is_some_and(|link| self.peers.is_in_use(link)) {
            return;
        }
        let Some(peer) = self.peers.get(source) else {
            return;
        };
        // Only a source that has agreed to this member's epoch sends the rows of its earlier process as orphans.
        if !peer.outbound.lock().is_up() {
            return;
        }
        let mut inbound = peer.inbound.lock();
        let Some(link) = inbound.link() else { return };
        let bucket = {
            let mut loading = self.loading.lock();
            if loading.from != former {
                return; // Another thread was faster.
            }
            loading.from = Some(link);
            loading.bucket.min(N_BUCKETS as u16 - 1)
        };
        inbound.want_all(bucket);
        turn.push(Effect::RepliesReady(source));
    }

    /// What this member tells another one of its start, on a new link.
    pub(crate) fn told_to(&self, id: MemberId) -> Option<ColdStart> {
        if self.lifecycle.is_complete() {
            return self.unheard.told_to(id);
        }
        // The others of a cold cluster must begin to serve together with this member. They wait until it has read its
        // disk snapshot, so without snapshots nothing would ever take this word back.
        if self.reads_disk.load(Ordering::Acquire) && self.disk_snapshot.is_enabled() {
            return Some(ColdStart::Reading);
        }
        self.unheard.told_to(id).or(Some(self.disk_snapshot.cold_start()))
    }

    // === the gate ===

    /// What this member waits for; `None` when the gate is open.
    pub(crate) fn wait(&self) -> Option<GateWait> {
        (!self.lifecycle.is_complete()).then(|| self.loading.lock().wait)
    }

    /// Serves nothing until the log of every member that lives has been followed to its end again.
    pub(crate) fn catch_up(&self, now: Millis) {
        for peer in self.peers.all().values() {
            peer.inbound.lock().distrust();
        }
        let mut loading = self.loading.lock();
        loading.began = now;
        loading.is_barred = false;
        // Load everything again: this member has never heard of rows that were published and left as orphans meanwhile.
        loading.restart();
        // This comes last. Otherwise another thread could open the gate again because of what was loaded before.
        self.lifecycle.catch_up();
    }

    /// Opens the gate if this member can serve now. Otherwise asks for the load if that is missing, and notes what it
    /// waits for.
    pub(crate) fn step(&self, turn: &mut Turn<'_>) {
        let now = turn.now.mono;
        if !self.lifecycle.is_collecting(now) {
            return;
        }
        self.loading.lock().restart_if_due(now);
        let members = self.members.others();
        let store_gate = *self.store_gate.lock();
        let mut progress: Vec<_> = members.iter().filter_map(|m| self.progress(m, now)).collect();
        if store_gate == StoreGate::OpenAlone {
            progress.retain(|peer| !matches!(peer.contact, Contact::Refused | Contact::Lost));
        }
        let limit = self.config.gate_limit;
        let (verdict, waited, source) = {
            let mut loading = self.loading.lock();
            let waited = now.since(loading.began);
            let is_loaded = loading.is_complete && loading.restart_at.is_none();
            let verdict = gate::judge(&progress, is_loaded, waited, limit);
            let is_stalled = gate::is_stalled(verdict, &progress);
            if is_stalled && waited >= limit && !std::mem::replace(&mut loading.is_barred, true) {
                turn.push(Effect::Report(Report::Barred));
            }
            (verdict, waited, loading.source(&progress))
        };
        let source = source.as_ref();
        // The source sends no orphans of a member that it still reaches. So while a death is unconfirmed, the load may
        // lack the rows of that member.
        let may_lack_rows = source.is_some() && members.iter().any(|m| m.is_death_unconfirmed(now));
        let wait = match verdict {
            Verdict::Closed => gate::why_closed(&progress),
            Verdict::LoadAllFrom(source) => {
                self.load_from(source, turn);
                GateWait::Rows
            }
            _ if store_gate == StoreGate::Closed => GateWait::Store,
            Verdict::Open if may_lack_rows && waited < limit => GateWait::Contact,
            Verdict::Open if self.reads_disk.load(Ordering::Acquire) && waited < limit => GateWait::Store,
            Verdict::Open | Verdict::OpenByLimit => {
                if !self.disk_snapshot.is_settled(&progress, source, waited, turn) {
                    GateWait::DiskSnapshot
                } else if self.is_store_holder_ready(&progress) {
                    GateWait::EmptyStore
                } else if self.is_held.load(Ordering::Acquire) {
                    self.has_reached_hold.store(true, Ordering::Release);
                    GateWait::OperatorData
                } else {
                    return self.once(now, || {
                        self.open(verdict == Verdict::Open, &progress, source, turn)
                    });
                }
            }
        };
        self.loading.lock().wait = wait;
    }

    fn progress(&self, member: &Member, now: Millis) -> Option<PeerProgress> {
        let peer = self.peers.get(member.id)?;
        let contact = match (member.death, &member.said) {
            // Until `note_lost`, the load seems complete although it lacks the rows of this member.
            _ if member.is_death_pending() => Contact::Unknown,
            (Some(Death::Gone), _) => Contact::Refused,
            _ if member.differs => Contact::Differs,
            _ if member.disowns => Contact::Disowns,
            (Some(Death::Unreachable), _) => Contact::Lost,
            (None, None) => Contact::Unknown,
            (None, Some(said)) if said.leaving => Contact::Loading,
            (None, Some(said)) if said.ready => Contact::Ready,
            (None, Some(_)) => Contact::Loading,
        };
        let has_agreed = peer.outbound.lock().is_up();
        let is_behind = || {
            let here = peer.followed();
            let loading = self.loading.lock();
            loading.must_follow.iter().any(|needed| here.is_behind(needed))
        };
        let (is_current, cold, last_part) = {
            let inbound = peer.inbound.lock();
            (inbound.is_current(), inbound.cold(), inbound.snapshot_heard())
        };
        Some(PeerProgress {
            id: member.id,
            contact,
            is_loaded: has_agreed && is_current && !is_behind(),
            has_sent_lately: last_part.is_some_and(|at| now.since(at) < gate::SNAPSHOT_IDLE_TIMEOUT),
            cold,
        })
    }

    /// Notes that rows with a later time are written by this process, and not by an earlier one of the same member.
    pub(crate) fn note_first_write(&self, now: Now) {
        self.lifecycle.note_first_write(self.registry.clock().tick(now));
    }

    /// Calls `open`, unless another thread opens the gate or has opened it. Opening uses up what the start has collected.
    fn once(&self, now: Millis, open: impl FnOnce()) {
        if !self.is_opening.swap(true, Ordering::Acquire) {
            if self.lifecycle.is_collecting(now) {
                open();
            }
            self.is_opening.store(false, Ordering::Release);
        }
    }

    /// Lets this member serve from now on. `complete` is false when only the time limit has opened the gate. `source`
    /// is the member from which it has loaded.
    fn open(
        &self,
        complete: bool,
        peers: &[PeerProgress],
        source: Option<&PeerProgress>,
        turn: &mut Turn<'_>,
    ) {
        let lacks_rows = {
            let loading = self.loading.lock();
            peers.iter().any(|peer| loading.may_lack_rows_of(peer))
        };
        // The source may hear such a member through a relay only. Then it has not named the member, nor sent its rows.
        let is_any_unwitnessed = self.members.others().iter().any(Member::is_death_unwitnessed);
        let lacks_rows =
            lacks_rows || (is_any_unwitnessed && source.is_some_and(PeerProgress::has_started_cold));
        let snapshot_rank = self.disk_snapshot.begin_serving(lacks_rows, source, turn);
        if source.is_some_and(|source| !source.has_started_cold()) {
            self.unheard.end(turn);
        } else if self.lifecycle.is_new() {
            self.unheard.begin(peers, source, snapshot_rank, turn);
        }
        // What was deferred before this member began to collect is no longer part of any backlog.
        self.registry.show_deferred(usize::MAX, turn);
        self.note_first_write(turn.now);
        let time = self.registry.clock().event_time(turn.now);
        self.registry.events().set_serving(true, time);
        self.lifecycle.complete();
        if !complete {
            self.is_limit_reached.store(true, Ordering::Relaxed);
        }
        self.members.renew_view(turn.now.mono);
        self.members.probe_all(turn);
        turn.push(Effect::Report(Report::Ready { complete }));
    }

    pub(crate) fn metrics(&self, out: &mut Metrics) {
        out.flag(
            "rollcall_gate_limit_reached",
            "1 if this node began to serve without the data of all members (gate_limit)",
            self.is_limit_reached.load(Ordering::Relaxed),
        );
    }
}
