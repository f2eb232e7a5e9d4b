//! The failure detector: which members to probe, and what a missing answer leads to.
//!
//! ```text
//! probe --no answer--> ask others to probe --nobody reaches it--> suspected, told to all --time is over--> unreachable
//!   |                        |                                        |
//!   |                        +--one reaches it--> lives, out of reach +--it denies, or answers--> lives
//!   +--refused--> ask others --nobody reaches it--> gone
//! ```
//!
//! After SWIM. In each period a member probes [`PROBED`] others and some of those it doubts, so that the number of
//! probes does not grow with the cluster. One of them is the next member in the order of addresses, so that someone
//! probes each member in each period. The others come in a shuffled order, so that everyone probes each member within a
//! bounded time. What others say of a member is a reason to probe it, and never proves that it is dead: each member
//! judges by its own probes and by those that others make for it.

use rollcall_core::{MemberId, Millis};

use crate::lifecycle::STALL_THRESHOLD;
use crate::members::member::Member;
use crate::members::table::MemberTable;
use crate::members::watch::{Asked, Death};
use crate::message::Found;

/// Members that are probed in each period, and the most members in doubt that are probed beside them.
pub(super) const PROBED: usize = 3;
/// Members that are asked to probe another one.
const HELPERS: usize = 3;
/// Members that one message asks for, or answers for.
pub(super) const MAX_ASKED: usize = 32;
/// Shortest time between two messages to all members about what was found out.
const MIN_BROADCAST_INTERVAL: Millis = Millis(100);

/// Spreads the bits of a number, as the last step of SplitMix64 does.
fn mix(n: u64) -> u64 {
    let n = (n ^ (n >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let n = (n ^ (n >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    n ^ (n >> 31)
}

impl MemberTable {
    // === time ===

    /// Does what is due.
    pub(crate) fn tick(&mut self, now: Millis) {
        self.note_time(now);
        if now >= self.detector.next_period {
            self.detector.next_period = now + self.detector.pace.interval;
            self.begin_period(now);
        }
        self.look(now);
    }

    /// Takes the time, before anything else. When this process stood still, forgets who seemed silent meanwhile.
    pub(crate) fn note_time(&mut self, now: Millis) {
        let last = std::mem::replace(&mut self.detector.last_time, now);
        if now.since(last) <= STALL_THRESHOLD {
            return;
        }
        for member in &mut self.peers {
            let watch = &mut member.watch;
            watch.suspected = watch.suspected.map(|_| now);
            watch.sent = None;
            watch.asked = None;
            watch.has_failed = false;
            watch.is_refused = false;
        }
    }

    /// Chooses whom to probe in this period.
    fn begin_period(&mut self, now: Millis) {
        // A member that has never said anything may start at any moment.
        for member in self.peers.iter().filter(|m| !m.has_spoken()) {
            self.detector.probe(member.id);
        }
        let is_doubted = |m: &Member| {
            m.death.is_none() && (m.misses > 0 || m.said.is_none() || m.watch.suspected.is_some())
        };
        let mut doubted: Vec<_> = self.peers.iter().filter(|m| is_doubted(m)).collect();
        doubted.sort_by_key(|m| m.watch.last_sent);
        for member in doubted.into_iter().take(PROBED) {
            self.detector.probe(member.id);
        }
        let mut turns: Vec<MemberId> = self.neighbour().into_iter().collect();
        while turns.len() < PROBED.min(self.peers.len()) {
            let Some(id) = self.next_in_turn() else { break };
            if !turns.contains(&id) {
                turns.push(id);
            }
        }
        for id in turns {
            self.detector.probe(id);
        }
        // A member that counts as dead here may answer others. Ask one of them, for one such member in each period.
        let dead = self.peers.iter().enumerate().filter(|(_, m)| m.death.is_some());
        let dead = dead.min_by_key(|(_, m)| (m.watch.asked.as_ref().map(|a| a.at), mix(m.id.0 ^ now.0)));
        if let Some((at, member)) = dead {
            // Its name leads to an old address here, and may do so at the one that is asked.
            let is_misaddressed = member.said.is_none() && member.watch.is_told_alive;
            self.ask_for(at, if is_misaddressed { HELPERS } else { 1 }, now);
        }
    }

    /// The next member that lives in the order of addresses.
    fn neighbour(&self) -> Option<MemberId> {
        let lives = |m: &&Member| m.death.is_none();
        let after = self.peers.iter().find(|m| m.address > self.me && lives(m));
        let next = after.or_else(|| self.peers.iter().find(lives));
        next.map(|m| m.id)
    }

    fn next_in_turn(&mut self) -> Option<MemberId> {
        if self.detector.order.is_empty() {
            self.detector.round += 1;
            let salt = mix(self.detector.pace.seed.wrapping_add(self.detector.round));
            let mut order: Vec<_> = self.peers.iter().map(|m| m.id).collect();
            order.sort_by_key(|id| mix(id.0 ^ salt));
            self.detector.order = order;
        }
        self.detector.order.pop()
    }

    /// Decides about each member what can be decided now.
    pub(crate) fn look(&mut self, now: Millis) {
        let pace = self.detector.pace;
        for at in 0..self.peers.len() {
            let Some(member) = self.peers.get(at) else { break };
            let watch = &member.watch;
            let is_late = watch.sent.is_some_and(|sent| now >= sent + pace.late());
            if is_late && watch.asked.is_none() && member.death.is_none() && !member.disowns {
                self.ask_for(at, HELPERS, now);
            }
            self.judge(at, now);
            let Some(member) = self.peers.get_mut(at) else {
                break;
            };
            let is_over = |since: Millis| now >= since + pace.suspicion();
            let is_open = member.death.is_none() && member.misses > 0;
            if is_open && member.watch.suspected.is_some_and(is_over) {
                self.declare_dead(at, Death::Unreachable);
            }
        }
        let is_far = |last: Option<Millis>| last.is_none_or(|last| now >= last + pace.gap());
        for member in &self.peers {
            if member.watch.is_wanted && is_far(member.watch.last_sent) {
                self.detector.probe(member.id);
            }
        }
        let is_tell_far = self
            .detector
            .last_told
            .is_none_or(|last| now >= last + MIN_BROADCAST_INTERVAL);
        if self.detector.is_tell_due && is_tell_far {
            self.detector.is_tell_due = false;
            self.detector.last_told = Some(now);
            for member in self.peers.iter().filter(|m| m.death.is_none()) {
                self.detector.probe(member.id);
            }
        }
    }

    pub(crate) fn next_due(&self) -> Millis {
        let pace = self.detector.pace;
        let mut next = self.detector.next_period;
        if self.detector.is_tell_due {
            next = next.min(
                self.detector
                    .last_told
                    .map_or(Millis(0), |last| last + MIN_BROADCAST_INTERVAL),
            );
        }
        for member in &self.peers {
            let watch = &member.watch;
            let late = { watch.sent }.filter(|_| watch.asked.is_none() && member.death.is_none());
            let answered = { watch.asked.as_ref() }.filter(|_| watch.has_failed);
            let suspected = { watch.suspected }.filter(|_| member.death.is_none() && member.misses > 0);
            let due = [
                late.map(|sent| sent + pace.late()).filter(|_| !member.disowns),
                answered.map(|asked| asked.at + pace.help()),
                suspected.map(|since| since + pace.suspicion()),
                watch
                    .last_sent
                    .filter(|_| watch.is_wanted)
                    .map(|last| last + pace.gap()),
            ];
            next = due.into_iter().flatten().fold(next, Millis::min);
        }
        next
    }

    // === probes ===

    /// Notes that a probe of the member is sent.
    pub(crate) fn note_sent(&mut self, id: MemberId, now: Millis) {
        if let Some(member) = self.peer_mut(id) {
            member.watch.sent.get_or_insert(now);
            member.watch.last_sent = Some(now);
            member.watch.is_wanted = false;
        }
    }

    /// Notes that a member has answered a probe.
    pub(super) fn note_answered(&mut self, at: usize, now: Millis) {
        let Some(member) = self.peers.get_mut(at) else {
            return;
        };
        let id = member.id;
        member.disowns = false;
        member.differs = false;
        let was_missed = std::mem::take(&mut member.misses) > 0;
        member.last_seen = Some(now);
        member.watch.sent = None;
        let was_cut = member.watch.relay.take().is_some();
        // What only others suspect says nothing of the way from here.
        let was_suspected = was_missed && member.watch.is_suspected();
        member.watch.clear_doubts();
        let was_dead = member.death.take().is_some();
        if was_cut || was_suspected || was_dead {
            self.detector.steps.reached.push(id);
        }
        let found = Found {
            member: id.0,
            state: member.said,
        };
        let askers = std::mem::take(&mut member.watch.askers);
        self.answer_askers(askers, &found);
        if was_dead {
            self.detector.steps.back.push(id);
            self.spread(at, true);
        }
    }

    /// Notes that a probe of a member has failed.
    pub(super) fn note_failed(&mut self, at: usize, is_refused: bool, now: Millis) {
        let Some(member) = self.peers.get_mut(at) else {
            return;
        };
        member.watch.sent = None;
        if member.disowns && !is_refused {
            return; // It does not answer members that it does not list.
        }
        member.misses = member.misses.saturating_add(1);
        // Tell those who asked of a refused connection only. Silence is no answer.
        let askers = std::mem::take(&mut member.watch.askers);
        let is_open = match member.death {
            None => true,
            Some(Death::Unreachable) => is_refused,
            Some(Death::Gone) => false,
        };
        if is_open {
            member.watch.has_failed = true;
            member.watch.is_refused |= is_refused;
        }
        let found = Found {
            member: member.id.0,
            state: None,
        };
        if is_refused {
            self.answer_askers(askers, &found);
        }
        self.judge(at, now);
    }

    // === asking others ===

    /// Asks so many other members to probe one.
    fn ask_for(&mut self, at: usize, n_helpers: usize, now: Millis) {
        let Some(member) = self.peers.get(at) else { return };
        let (id, relay) = (member.id, member.watch.relay);
        let is_undoubted = |m: &Member| m.misses == 0 && !m.watch.is_suspected();
        let can_help =
            |m: &&Member| m.id != id && m.is_reachable() && (is_undoubted(m) || Some(m.id) == relay);
        let mut helpers: Vec<_> = self.peers.iter().filter(can_help).map(|m| m.id).collect();
        // Ask first the one that has reached it before.
        helpers.sort_by_key(|helper| (Some(*helper) != relay, mix(helper.0 ^ id.0 ^ now.0)));
        helpers.truncate(n_helpers);
        for helper in &helpers {
            let asks = self.detector.asks.entry(*helper).or_default();
            if !asks.contains(&id) && asks.len() < MAX_ASKED {
                asks.push(id);
            }
            self.detector.probe(*helper);
        }
        if !helpers.is_empty() {
            self.detector.counts.asked.add();
        }
        if let Some(member) = self.peers.get_mut(at) {
            let answered = (!helpers.is_empty()).then_some(now + self.detector.pace.slow_help());
            member.watch.witnessed = member.watch.witnessed.or(answered);
            member.watch.asked = Some(Asked {
                at: now,
                waiting: helpers,
                reached_by: None,
            });
        }
    }

    /// Asks others about the members that were found dead while nobody could be asked.
    pub(super) fn ask_witnesses(&mut self, now: Millis) {
        let is_unasked = |m: &Member| m.is_death_unconfirmed(now) && m.watch.witnessed.is_none();
        for at in 0..self.peers.len() {
            if self.peers.get(at).is_some_and(is_unasked) {
                self.ask_for(at, HELPERS, now);
            }
        }
    }

    /// Tells members that have asked for another one what came of it.
    pub(super) fn answer_askers(&mut self, askers: Vec<MemberId>, found: &Found) {
        for asker in askers {
            let finds = self.detector.finds.entry(asker).or_default();
            if finds.len() < MAX_ASKED {
                finds.push(found.clone());
            }
            self.detector.probe(asker);
        }
    }

    // === verdicts ===

    /// Decides about a member whose probe has failed, once it is known whether others reach the member.
    pub(super) fn judge(&mut self, at: usize, now: Millis) {
        let Some(member) = self.peers.get(at) else { return };
        let watch = &member.watch;
        if !watch.has_failed {
            return;
        }
        // Two members whose connections were refused need no third.
        let is_plain = watch.is_refused && watch.is_told_gone;
        if !is_plain && watch.asked.is_none() {
            self.ask_for(at, HELPERS, now);
        }
        let help = self.detector.pace.help();
        let Some(member) = self.peers.get_mut(at) else {
            return;
        };
        let watch = &mut member.watch;
        let is_waiting = |a: &Asked| a.reached_by.is_none() && !a.waiting.is_empty() && now < a.at + help;
        if !is_plain && watch.asked.as_ref().is_some_and(is_waiting) {
            return;
        }
        let is_refused = std::mem::take(&mut watch.is_refused);
        watch.has_failed = false;
        let asked = watch.asked.take();
        let relay = asked.as_ref().and_then(|asked| asked.reached_by);
        let former_relay = std::mem::replace(&mut watch.relay, relay);
        // Its name may lead to an old address here, and one message to or from its relay may be lost.
        let is_relay_silent = former_relay
            .zip(asked)
            .is_some_and(|(id, asked)| asked.waiting.contains(&id));
        if relay.is_some() {
            if former_relay.is_none() {
                self.detector.steps.cut.push(member.id);
            }
        } else if is_refused && (is_plain || !is_relay_silent) {
            self.declare_dead(at, Death::Gone);
        } else if member.death.is_none() && watch.suspected.is_none() {
            watch.suspected = Some(now);
            self.detector.counts.suspected.add();
            self.detector.is_tell_due = true;
            self.spread(at, true);
        }
    }

    fn declare_dead(&mut self, at: usize, death: Death) {
        let Some(member) = self.peers.get_mut(at) else {
            return;
        };
        member.watch.clear_doubts();
        member.watch.relay = None;
        member.watch.is_death_pending = true;
        member.death = Some(death);
        self.detector.steps.died.push((member.id, death));
        self.spread(at, true);
    }

    /// Has the next messages tell others of the member.
    pub(super) fn spread(&mut self, at: usize, is_urgent: bool) {
        let n_messages = 3 * (self.peers.len() + 2).ilog2();
        if let Some(member) = self.peers.get_mut(at).filter(|m| m.has_spoken()) {
            member.watch.untold = n_messages;
            member.watch.is_urgent |= is_urgent;
        }
    }
}
