//! The members of the cluster as this one sees them, and what members say to each other in probes.
//!
//! | file | subject |
//! |---|---|
//! | `watch` | what the failure detector remembers |
//! | `member` | what is known of one other member |
//! | `table` | the member list, and whom this member follows |
//! | `detector` | which members to probe, and when one counts as dead |
//! | `news` | what probes tell of other members |
//! | `service_owner` | who owns which service |
//! | `sides` | the two sides of a cut network |

pub(crate) mod detector;
pub(crate) mod member;
pub(crate) mod news;
pub(crate) mod service_owner;
pub(crate) mod sides;
pub(crate) mod table;
#[cfg(test)]
mod tests;
pub(crate) mod watch;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU32, AtomicU64, Ordering};

use rollcall_core::sync::{Mutex, MutexGuard, RwLock};
use rollcall_core::{MemberId, Metrics, Millis, Now, Registry};
use smol_str::SmolStr;

use crate::codec::OLDEST_FORMAT;
use crate::config::DistroConfig;
use crate::epoch::{Identity, Process};
use crate::faults::Fault;
use crate::lifecycle::Lifecycle;
use crate::members::member::{Impairment, Member, ProbeResult};
use crate::members::service_owner::{OwnershipView, Participant};
use crate::members::table::{MAX_MEMBERS, MemberTable, PeerChanges};
use crate::members::watch::{Pace, Steps};
use crate::message::{LinkHello, LinkRefusal, Liveness, News, Probe, State, check_names};
use crate::this_member::ThisMember;
use crate::turn::{Effect, Turn};

/// A node that is no member counts as present for this long after it asked.
const STRANGER_TTL: Millis = Millis::secs(10);

/// All members, and the view of ownership that follows from them.
pub(crate) struct Members {
    config: Arc<DistroConfig>,
    registry: Arc<Registry>,
    identity: Arc<Identity>,
    lifecycle: Arc<Lifecycle>,
    table: Mutex<MemberTable>,
    view: RwLock<Arc<OwnershipView>>,
    /// Some member lives and only others reach it.
    is_any_cut: AtomicBool,
    /// Something that this member's writes need does not work.
    is_impaired: AtomicBool,
    is_store_behind: AtomicBool,
    /// See `hold_down.rs`.
    is_held_down: AtomicBool,
    n_connections: AtomicU32,
    n_sdk_connections: AtomicU32,
    /// Share of the memory limit in use, in percent.
    memory: AtomicU8,
    /// How often this process has told its state.
    n_told: AtomicU64,
    /// When this member last reached another one again; 0 for never.
    reached: AtomicU64,
    /// Nodes of this cluster that no member here lists, and when each last asked.
    strangers: Mutex<BTreeMap<MemberId, Millis>>,
}

impl Members {
    pub(crate) fn new(this: &ThisMember, now: Millis) -> Self {
        let (config, lifecycle) = (&this.config, &this.lifecycle);
        let pace = Pace {
            interval: config.probe_interval,
            misses: config.probe_misses,
            seed: this.identity.boot(),
        };
        let table = MemberTable::new(&config.address, pace.seed, &config.members, pace);
        let me = Participant {
            id: this.registry.me(),
            serves: lifecycle.is_serving(),
            is_impaired: false,
            is_confirmed: true,
        };
        let view = OwnershipView::new(me, &table, config.mapper.clone(), None, now);
        Members {
            config: config.clone(),
            registry: this.registry.clone(),
            identity: this.identity.clone(),
            lifecycle: lifecycle.clone(),
            table: Mutex::new(table),
            view: RwLock::new(Arc::new(view)),
            is_any_cut: AtomicBool::new(false),
            is_impaired: AtomicBool::new(false),
            is_store_behind: AtomicBool::new(false),
            is_held_down: AtomicBool::new(false),
            n_connections: AtomicU32::new(0),
            n_sdk_connections: AtomicU32::new(0),
            memory: AtomicU8::new(0),
            n_told: AtomicU64::new(0),
            reached: AtomicU64::new(0),
            strangers: Mutex::default(),
        }
    }

    /// The table. Whoever holds it must not lock a link.
    pub(crate) fn table(&self) -> MutexGuard<'_, MemberTable> {
        self.table.lock()
    }

    // === who is there ===

    /// The other members, guests included, sorted by address.
    pub(crate) fn others(&self) -> Vec<Member> {
        self.table().peers().to_vec()
    }

    /// The other serving member that uses the greatest share of its memory limit, and that share in percent.
    pub(crate) fn fullest_other(&self) -> Option<(SmolStr, usize)> {
        let table = self.table();
        let serving = table.peers().iter().filter(|member| member.is_reachable());
        let shares = serving.filter_map(|member| {
            let said = member.said.as_ref().filter(|said| said.ready)?;
            Some((member.address.clone(), usize::from(said.memory)))
        });
        shares.max_by_key(|(_, share)| *share)
    }

    /// Their identities, sorted.
    fn ids(&self) -> Vec<MemberId> {
        let mut ids: Vec<_> = self.table().peers().iter().map(|m| m.id).collect();
        ids.sort_unstable();
        ids
    }

    /// True of this member, and of others that are reached by anyone.
    pub(crate) fn has_alive(&self, id: MemberId) -> bool {
        id == self.registry.me() || self.table().peer(id).is_some_and(Member::is_reachable)
    }

    /// The process of a member, as the member said last.
    pub(crate) fn process_of(&self, id: MemberId) -> Option<Process> {
        self.table().peer(id)?.said.as_ref().map(process_in)
    }

    /// The member that reaches `id`, which lives and which this member cannot reach.
    pub(crate) fn relay_of(&self, id: MemberId) -> Option<MemberId> {
        match self.is_any_cut.load(Ordering::Relaxed) {
            true => self.table().peer(id).and_then(Member::relay),
            false => None, // Asked with each beat, so without a lock.
        }
    }

    /// The members but `other` that anybody reaches, each with its process, and whether only others reach it.
    pub(crate) fn reachable_beside(&self, other: MemberId) -> Vec<(MemberId, Process, bool)> {
        let table = self.table();
        let reachable = table.peers().iter().filter(|m| m.id != other && m.is_reachable());
        reachable
            .filter_map(|m| Some((m.id, process_in(&m.said?), m.relay().is_some())))
            .collect()
    }

    /// Notes that this member reaches another one again.
    pub(crate) fn note_reached(&self, now: Millis) {
        self.reached.store(now.0, Ordering::Relaxed);
    }

    pub(crate) fn reached_again(&self) -> Millis {
        Millis(self.reached.load(Ordering::Relaxed))
    }

    /// The nodes that have asked a short time ago although no member lists them. Forgets older ones.
    fn strangers(&self, now: Millis) -> MutexGuard<'_, BTreeMap<MemberId, Millis>> {
        let mut strangers = self.strangers.lock();
        strangers.retain(|_, asked| now.since(*asked) < STRANGER_TTL);
        strangers
    }

    // === ownership ===

    /// Who owns what now.
    pub(crate) fn view(&self) -> Arc<OwnershipView> {
        self.view.read().clone()
    }

    /// Computes anew who owns what.
    pub(crate) fn renew_view(&self, now: Millis) {
        let table = self.table();
        let is_any_cut = table.peers().iter().any(|m| m.relay().is_some());
        self.is_any_cut.store(is_any_cut, Ordering::Relaxed);
        let former = self.view();
        let since = match self.config.faults.has(Fault::NoTakeoverGrace) {
            true => Millis(0),
            false => now,
        };
        let me = Participant {
            id: self.registry.me(),
            serves: self.lifecycle.is_serving(),
            is_impaired: self.shall_own_nothing(),
            is_confirmed: self.lifecycle.is_confirmed(),
        };
        let view = OwnershipView::new(me, &table, self.config.mapper.clone(), Some(&former), since);
        *self.view.write() = Arc::new(view);
    }

    /// Forgets the beat history, as this process stood still.
    pub(crate) fn forget_beats(&self, now: Millis) {
        let mut view = self.view.write();
        *view = Arc::new(view.renewed(now));
    }

    // === what this member says of itself ===

    /// Lowest and highest format version that this member speaks.
    fn formats(&self) -> (u8, u8) {
        (OLDEST_FORMAT, self.config.newest_format)
    }

    /// What this member says when it dials another.
    pub(crate) fn hello(&self) -> LinkHello {
        LinkHello {
            cluster: self.config.cluster.clone(),
            mapper: self.config.mapper.name().to_owned(),
            formats: self.formats(),
            member: self.config.address.to_string(),
            epoch: self.identity.epoch(),
            boot: self.identity.boot(),
        }
    }

    /// This process, as others shall follow it.
    pub(crate) fn own_process(&self) -> Process {
        Process {
            epoch: self.identity.epoch(),
            boot: self.identity.boot(),
        }
    }

    /// Notes how many connections of clients there are.
    pub(crate) fn note_connections(&self, n_connections: usize, n_sdk: usize) {
        let told = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
        self.n_connections.store(told(n_connections), Ordering::Relaxed);
        self.n_sdk_connections.store(told(n_sdk), Ordering::Relaxed);
    }

    /// Notes the share of the memory limit that this member uses, in percent.
    pub(crate) fn note_memory(&self, percent: usize) {
        let percent = u8::try_from(percent).unwrap_or(u8::MAX);
        self.memory.store(percent, Ordering::Relaxed);
    }

    /// Notes whether something that this member's writes need does not work. True if that is news.
    pub(crate) fn set_impaired(&self, is_impaired: bool) -> bool {
        self.is_impaired.swap(is_impaired, Ordering::Relaxed) != is_impaired
    }

    pub(crate) fn is_impaired(&self) -> bool {
        self.is_impaired.load(Ordering::Relaxed)
    }

    /// Notes whether this member is held down. True if that is news.
    pub(crate) fn set_held_down(&self, is_held_down: bool) -> bool {
        self.is_held_down.swap(is_held_down, Ordering::Relaxed) != is_held_down
    }

    pub(crate) fn is_held_down(&self) -> bool {
        self.is_held_down.load(Ordering::Relaxed)
    }

    pub(crate) fn note_store_behind(&self, is_behind: bool) {
        self.is_store_behind.store(is_behind, Ordering::Relaxed);
    }

    pub(crate) fn impairment(&self) -> Option<Impairment> {
        if self.is_impaired() {
            Some(Impairment::SlowDisk)
        } else if !self.lifecycle.is_confirmed() {
            Some(Impairment::Unconfirmed)
        } else if self.is_store_behind() {
            Some(Impairment::StoreBehind)
        } else {
            self.is_held_down().then_some(Impairment::Recovering)
        }
    }

    pub(crate) fn is_store_behind(&self) -> bool {
        self.is_store_behind.load(Ordering::Relaxed)
    }

    /// A member with unconfirmed lists expires no instance, so others must judge the beats of its services.
    fn shall_own_nothing(&self) -> bool {
        self.is_impaired() || self.is_held_down() || !self.lifecycle.is_confirmed()
    }

    fn state(&self, table: &MemberTable) -> State {
        State {
            epoch: self.identity.epoch(),
            boot: self.identity.boot(),
            incarnation: table.incarnation(),
            ready: self.lifecycle.is_serving(),
            leaving: self.lifecycle.is_leaving(),
            impaired: self.shall_own_nothing(),
            rows: self.registry.n_rows() as u64,
            connections: self.n_connections.load(Ordering::Relaxed),
            sdk_connections: self.n_sdk_connections.load(Ordering::Relaxed),
            memory: self.memory.load(Ordering::Relaxed),
            count: self.n_told.fetch_add(1, Ordering::Relaxed),
            list: table.list_hash(),
        }
    }

    /// A question or an answer that says nothing of other members.
    fn bare_probe(&self, format: u8, table: &MemberTable, now: Now) -> Probe {
        let state = self.state(table);
        let recovery = (self.impairment() == Some(Impairment::Recovering)).then_some(News {
            member: self.registry.me().0,
            liveness: Liveness::Alive,
            state,
        });
        Probe {
            format,
            formats: self.formats(),
            cluster: self.config.cluster.clone(),
            mapper: self.config.mapper.name().to_owned(),
            member: self.config.address.to_string(),
            state,
            time: self.registry.clock().wall(now).0,
            knows: 0,
            members: None,
            ask: Vec::new(),
            found: Vec::new(),
            news: recovery.into_iter().collect(),
        }
    }

    /// The question that this member asks at its own advertised address, and the answer to it. Tells of no other
    /// member, so that asking has no effect.
    pub(crate) fn own_probe(&self, format: u8, now: Now) -> Probe {
        let table = self.table();
        Probe {
            knows: table.list_hash(),
            ..self.bare_probe(format, &table, now)
        }
    }

    // === probes ===

    /// Asks a member for its state.
    pub(crate) fn probe(&self, to: MemberId, turn: &mut Turn<'_>) {
        let mut table = self.table();
        table.note_sent(to, turn.now.mono);
        let bare = self.bare_probe(table.format_for(to), &table, turn.now);
        let probe = table.add_news(to, bare);
        turn.push(Effect::Probe(to, Box::new(probe)));
    }

    /// Asks all members, and so tells them at once what they act upon.
    pub(crate) fn probe_all(&self, turn: &mut Turn<'_>) {
        for id in self.ids() {
            self.probe(id, turn);
        }
    }

    /// Answers the question of a member, in the format of the question.
    pub(crate) fn answer(&self, question: &Probe, now: Now) -> Probe {
        let mut table = self.table();
        let bare = self.bare_probe(question.format, &table, now);
        table.add_news(MemberId::of(&question.member), bare)
    }

    /// Checks that a probe comes from a node of this cluster.
    ///
    /// # Errors
    /// [`LinkRefusal`] with both values when cluster, rule of ownership or format version do not fit.
    pub(crate) fn check(&self, probe: &Probe) -> Result<(), LinkRefusal> {
        if probe.format > self.config.newest_format || probe.is_of_old_release() {
            return Err(LinkRefusal::Format {
                theirs: probe.formats,
                ours: self.formats(),
            });
        }
        let ours = (self.config.cluster.as_str(), self.config.mapper.name());
        check_names(ours, (&probe.cluster, &probe.mapper))
    }

    /// Checks that a node is a member. Remembers a node that is none for a while.
    ///
    /// # Errors
    /// [`LinkRefusal::NotAMember`].
    pub(crate) fn check_sender(&self, probe: &Probe, now: Millis) -> Result<(), LinkRefusal> {
        let from = MemberId::of(&probe.member);
        if self.table().peer(from).is_some() {
            return Ok(());
        }
        let mut strangers = self.strangers(now);
        if strangers.len() < MAX_MEMBERS {
            strangers.insert(from, now);
        }
        Err(LinkRefusal::NotAMember {
            member: probe.member.clone(),
        })
    }

    /// Takes the clock and the formats of a member from a probe.
    pub(crate) fn heed(&self, said: &Probe, now: Now) {
        self.registry.clock().follow(Millis(said.time), now);
        let format = said.formats.1.min(self.config.newest_format);
        self.table().note_format(MemberId::of(&said.member), format);
    }

    /// Takes the result of a probe.
    pub(crate) fn note(&self, id: MemberId, result: &ProbeResult, now: Millis) {
        self.table().note(id, result, now);
    }

    // === changes ===

    /// Does what is due.
    pub(crate) fn tick(&self, now: Millis) {
        self.table().tick(now);
    }

    /// What has to be done after the last calls.
    pub(crate) fn take_steps(&self) -> Steps {
        self.table().take_steps()
    }

    /// Takes in new members and lets others go. `exchange` does the same for the links, while the table is locked, so
    /// that both always know the same members. Returns what `exchange` returned.
    pub(crate) fn renew_peers<R>(
        &self,
        exchange: impl FnOnce(&PeerChanges) -> R,
    ) -> (PeerChanges, R, ListedChange) {
        let mut table = self.table();
        let changes = table.renew_peers();
        let exchanged = exchange(&changes);
        table.outdate_last_words();
        // That the others have stopped does not make a dropped member the cluster.
        let is_unlisted = table.is_unlisted() || (self.lifecycle.is_unlisted() && table.awaits_listing());
        let change = match (self.lifecycle.set_unlisted(is_unlisted), is_unlisted) {
            (false, true) => ListedChange::Unlisted,
            (true, false) => ListedChange::Listed,
            _ => ListedChange::None,
        };
        table.is_listed_anew &= matches!(change, ListedChange::None);
        (changes, exchanged, change)
    }

    pub(crate) fn metrics(&self, out: &mut Metrics, now: Millis) {
        self.table().metrics(out);
        out.gauge(
            "rollcall_members",
            "Members in the list, this node included",
            self.table().list().len(),
        );
        out.flag(
            "rollcall_member_lists_differ",
            "1 while a reachable member has another member list",
            !self.view().lists_agree(),
        );
        out.gauge(
            "rollcall_strangers",
            "Nodes with the secret of this cluster that talked to this node in the last 10 s although no \
             member lists them. If this stays above 0, some nodes may run as a separate cluster",
            self.strangers(now).len(),
        );
        out.flag(
            "rollcall_impaired",
            "1 while the disk for settings of operators hangs and other members own the services of this \
             node. For disk snapshots see rollcall_copy_failing; they have no effect on clients",
            self.is_impaired(),
        );
        out.flag("rollcall_held_down", "1 while this node is cut off, is too busy to judge heartbeats, or its store is behind, and for 30 s more; other members own its services", self.is_held_down());
    }

    /// The member list, sorted, this member included.
    pub(crate) fn list(&self) -> Vec<SmolStr> {
        self.table().list().to_vec()
    }
}

/// The process that a state tells of.
fn process_in(state: &State) -> Process {
    Process {
        epoch: state.epoch,
        boot: state.boot,
    }
}

/// Whether the others have begun to list this member, or no longer do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ListedChange {
    None,
    Unlisted,
    Listed,
}
