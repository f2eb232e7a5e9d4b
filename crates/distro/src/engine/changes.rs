//! What happens when members come and go, die and answer again.
//!
//! A member leaves when nobody that this member follows lists it any more. Its links end, and its rows become orphans.
//! It finds out by itself, as the others no longer take its links. When more members say so than still list it, it is
//! *unlisted*: it shows the lists it has, takes no writes, and drops nothing until it is listed again. To the others it
//! is another process then. So what they hold of it stays as orphans until its clients, which it has sent away,
//! register with them.

use std::sync::Arc;

use rollcall_core::{MemberId, Millis, Now, clock};
use smol_str::SmolStr;

use crate::engine::Engine;
use crate::faults::Fault;
use crate::lifecycle::Stall;
use crate::links::inbound::LinkId;
use crate::links::peer_table::Peer;
use crate::members::ListedChange;
use crate::members::member::{Member, ProbeResult};
use crate::members::table::PeerChanges;
use crate::members::watch::Death;
use crate::message::{LinkRefusal, Probe, Welcome};
use crate::turn::{Effect, Report, Turn};

/// A list that is refused: it lacks the member that shall take it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the list lacks this member")]
pub struct LacksSelf;

impl Engine {
    // === the member list ===

    /// Takes a member list, in any order.
    ///
    /// # Errors
    /// [`LacksSelf`]; nothing has changed then.
    pub fn set_members(&self, list: &[SmolStr], turn: &mut Turn<'_>) -> Result<(), LacksSelf> {
        if !list.contains(&self.this.config.address) {
            return Err(LacksSelf);
        }
        self.members.table().set_list(list);
        self.renew_peers(turn);
        // Tell the others at once, so that they see that lists differ.
        self.members.probe_all(turn);
        Ok(())
    }

    /// Notes that the source of the list has lacked this member, and names it again. If the members that have dropped it
    /// are dead, or die before they list it, it serves again.
    pub fn note_listed_anew(&self, turn: &mut Turn<'_>) {
        self.members.table().note_listed_anew();
        self.renew_peers(turn);
    }

    /// Takes in members that are new in the table, and lets others go.
    fn renew_peers(&self, turn: &mut Turn<'_>) {
        let exchange = |changes: &PeerChanges| self.exchange_peers(changes, turn.now);
        let (changes, retired, listed) = self.members.renew_peers(exchange);
        for id in changes.joined {
            turn.push(Effect::Joined(id));
            self.members.probe(id, turn);
        }
        for (member, peer) in changes.left.iter().zip(retired) {
            self.retire(member, &peer, turn);
        }
        match listed {
            ListedChange::None => {}
            ListedChange::Unlisted => {
                self.change_identity(turn);
                turn.push(Effect::Report(Report::Unlisted));
            }
            ListedChange::Listed => {
                turn.push(Effect::Report(Report::Listed));
                // Also when it was still starting: the others let it load only from now on, and what it has loaded is
                // old.
                self.begin_anew(turn);
            }
        }
        self.members.renew_view(turn.now.mono);
        self.start.step(turn);
    }

    /// Does with the links what the table has done with the members. Returns the links with those that have left.
    pub(super) fn exchange_peers(&self, changes: &PeerChanges, now: Now) -> Vec<Arc<Peer>> {
        if changes.is_empty() {
            return Vec::new();
        }
        if self.peers.all().is_empty() {
            // Until now nobody has read the log, and nobody else can have rows of this process.
            self.this.log.set_capacity(self.this.config.log_capacity);
            self.start.note_first_write(now);
        }
        if !changes.left.is_empty() {
            self.orphans.graces().note_end();
            if !self.this.lifecycle.is_complete() {
                // Their rows become orphans, and may not all have come. No thread sees the shorter list before this.
                self.start.load_again();
            }
        }
        let retired = self.peers.exchange(&changes.joined, &changes.left);
        let is_alone = self.peers.all().is_empty();
        if is_alone {
            self.this.log.set_capacity(0);
        }
        self.this.lifecycle.set_alone(is_alone);
        retired
    }

    /// Ends the links with a member that has left. Its rows stay for a grace, as its clients will register with other
    /// members.
    fn retire(&self, member: &Member, peer: &Peer, turn: &mut Turn<'_>) {
        self.peers.retire(peer);
        self.orphans.begin(member.id, Death::Unreachable, turn);
        if self.this.config.faults.has(Fault::NoLeaveGrace) {
            self.orphans.mark_all(turn);
            self.orphans.drop_all(member.id, false, turn);
        }
        turn.push(Effect::Left(member.id));
    }

    /// The others have gone on without this member: it serves nothing until it holds what they hold, as after a start.
    ///
    /// It drops the rows of all others. Some of their connections may have ended meanwhile, and would be orphans that
    /// nobody else has.
    fn begin_anew(&self, turn: &mut Turn<'_>) {
        self.start.catch_up(turn.now.mono);
        self.this.lifecycle.begin_anew();
        let time = self.this.registry.clock().event_time(turn.now);
        self.this.registry.events().set_serving(false, time);
        // In one go, as nobody is served here until it is done.
        self.orphans.mark_all(turn);
        for origin in self.this.registry.clients().origins() {
            let is_other = origin != self.this.registry.me();
            let peer = self.peers.get(origin);
            if let Some(peer) = &peer {
                // As a relay, this member would tell others that the rows are gone.
                peer.forget_agreed();
            }
            let n_dropped = self.orphans.drop_all(origin, is_other, turn);
            if n_dropped > 0
                && let Some(peer) = peer
            {
                // Also if it has dialed meanwhile: its log would go on behind the rows that are gone now.
                peer.inbound.lock().note_lost_rows();
            }
        }
        for member in self.members.others() {
            if let Some(death) = member.death {
                self.start.note_lost(member.id, death, turn.now.mono);
            }
        }
    }

    // === who this member is to the others ===

    /// Makes this process another one to the others. What they hold of it become orphans, which stay until their
    /// clients have registered anywhere.
    fn change_identity(&self, turn: &mut Turn<'_>) {
        self.members.table().set_boot(self.this.identity.change_boot());
        self.raise_epoch(self.this.identity.epoch() + 1, turn);
    }

    /// Takes at least this epoch, and dials all members anew. Rows and log stay.
    fn raise_epoch(&self, at_least: u64, turn: &mut Turn<'_>) {
        if self.this.config.faults.has(Fault::ReusedEpoch) || !self.this.identity.raise_epoch(at_least) {
            return;
        }
        self.this.registry.clock().observe(clock::ticks(Millis(at_least)));
        for id in self.peers.all().keys() {
            turn.push(Effect::Redial(*id));
        }
    }

    /// Has this member catch up if its process stood still for long: the others have gone on without it.
    pub(super) fn notice_stall(&self, turn: &mut Turn<'_>) {
        self.this
            .lifecycle
            .tick(turn.now.mono, |stall| self.react_to_stall(stall, turn));
    }

    fn react_to_stall(&self, stall: Stall, turn: &mut Turn<'_>) {
        let now = turn.now.mono;
        if stall > Stall::None {
            self.members.forget_beats(now);
            self.quorum_monitor.forget_silence(now);
        }
        if stall == Stall::Long && self.this.lifecycle.takes_part() {
            let was_serving = self.this.lifecycle.is_serving();
            self.start.catch_up(now);
            if was_serving {
                self.this.lifecycle.count_stall();
                self.members.renew_view(now);
                turn.push(Effect::Report(Report::CatchingUp));
            }
        }
    }

    // === links ===

    /// Takes a link to a member that has come up, and on which the member reads `format`.
    pub fn link_up(&self, to: MemberId, format: u8, welcome: &Welcome, turn: &mut Turn<'_>) -> LinkId {
        let link = self.links.link_up(to, format, welcome, turn);
        self.renew_peers(turn);
        link
    }

    /// Takes the refusal of this member's hello.
    pub fn link_refused(&self, by: MemberId, refusal: &LinkRefusal, turn: &mut Turn<'_>) {
        match refusal {
            LinkRefusal::EpochUsed { at_least } => self.raise_epoch(*at_least, turn),
            LinkRefusal::NotAMember { .. } => self.note_disowned(by, turn),
            LinkRefusal::Cluster { .. }
            | LinkRefusal::Mapper { .. }
            | LinkRefusal::Format { .. }
            | LinkRefusal::Secret
            | LinkRefusal::Clock { .. } => self.members.table().note_differs(by),
        }
    }

    /// A member does not list this one.
    fn note_disowned(&self, by: MemberId, turn: &mut Turn<'_>) {
        if !self.members.table().note_disowned(by) {
            return;
        }
        self.renew_peers(turn);
        if !self.this.lifecycle.is_unlisted() {
            // Others still list this member. So the one that does not is out of reach.
            self.orphans.begin(by, Death::Unreachable, turn);
        }
    }

    /// Ends a link from a member that broke. Asks at once whether the member lives.
    pub fn inbound_down(&self, link: LinkId, turn: &mut Turn<'_>) {
        if !self.links.inbound_down(link) {
            return;
        }
        let death = {
            let mut table = self.members.table();
            let death = table.peer(link.member).and_then(|member| member.death);
            table.note_time(turn.now.mono);
            table.doubt(link.member);
            table.look(turn.now.mono);
            death
        };
        if let Some(death) = death {
            // Its link had brought its rows back to life before it answered a probe. It will not die a second time.
            self.orphans.begin(link.member, death, turn);
        }
        self.carry_out(false, turn);
    }

    // === probes ===

    /// Takes the result of a probe that this engine has asked for.
    pub fn probe_done(&self, to: MemberId, result: ProbeResult, turn: &mut Turn<'_>) {
        let result = match result {
            // Another cluster answers at the address of the member.
            ProbeResult::Answer(said) if self.members.check(&said).is_err() => ProbeResult::Missed,
            ProbeResult::Answer(_) if self.is_kept_dead(to) => ProbeResult::Missed,
            result => result,
        };
        if let ProbeResult::Answer(said) = &result {
            self.members.heed(said, turn.now);
            self.disk_snapshot.note_cold(said);
        }
        self.members.note(to, &result, turn.now.mono);
        self.carry_out(true, turn);
    }

    /// True of a member that must not come back, for the planted fault.
    fn is_kept_dead(&self, id: MemberId) -> bool {
        let is_unreachable = |m: &Member| m.death == Some(Death::Unreachable);
        self.this.config.faults.has(Fault::NoReturn)
            && self.members.table().peer(id).is_some_and(is_unreachable)
    }

    /// Takes the probe of another member and answers it. A probe in this member's own name is answered without any
    /// effect: it comes from this process, or from another one that wants to know who is at the address.
    ///
    /// # Errors
    /// [`LinkRefusal`] when the sender is not a member of this cluster.
    pub fn on_probe(&self, probe: &Probe, turn: &mut Turn<'_>) -> Result<Probe, LinkRefusal> {
        self.members.check(probe)?;
        if MemberId::of(&probe.member) == self.me() {
            return Ok(self.members.own_probe(probe.format, turn.now));
        }
        self.members.check_sender(probe, turn.now.mono)?;
        self.members.heed(probe, turn.now);
        self.disk_snapshot.note_cold(probe);
        self.members.table().note_said(probe, turn.now.mono);
        self.carry_out(false, turn);
        Ok(self.members.answer(probe, turn.now))
    }

    /// Does what the failure detector has decided. `may_have_others`: there may be other members than before in any
    /// case.
    pub(super) fn carry_out(&self, may_have_others: bool, turn: &mut Turn<'_>) {
        let steps = self.members.take_steps();
        for (id, death) in &steps.died {
            self.start.note_lost(*id, *death, turn.now.mono);
            self.members.table().note_death_handled(*id);
        }

        let has_changed =
            steps.is_news || !steps.died.is_empty() || !steps.back.is_empty() || !steps.cut.is_empty();
        if may_have_others || has_changed {
            self.renew_peers(turn);
        }
        if !steps.back.is_empty() || !steps.reached.is_empty() {
            self.members.note_reached(turn.now.mono);
        }
        for id in steps.back {
            turn.push(Effect::Report(Report::MemberBack(id)));
            let process = self.members.process_of(id);
            self.orphans.prolong(id, process, turn.now.mono);
        }
        for id in steps.cut {
            turn.push(Effect::Report(Report::MemberCut(id)));
        }
        for id in steps.reached {
            // What its link held was lost on the way, and the system sends it again after ever longer pauses. A new
            // link is faster.
            turn.push(Effect::Redial(id));
        }
        for (id, death) in steps.died {
            turn.push(Effect::Report(Report::MemberDead(id, death)));
            self.orphans.begin(id, death, turn);
            self.links.pass_on_deregistrations(id, turn);
        }
        for id in steps.probes {
            self.members.probe(id, turn);
        }
        turn.wake_at(self.members.table().next_due());
    }
}
