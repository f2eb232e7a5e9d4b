//! Members that live, and whose own link brings nothing: their rows come through a third member that hears them, the *relay*.
//!
//! This member asks the others after each of their digests, and then only the first that has answered. A relay answers with
//! digests of buckets if it follows the same process of the silent member, and the usual questions for ids and rows follow.
//!
//! For the other direction the failure detector finds the third member. Beats for rows that a member owns which this one
//! cannot reach go through it, as their owner would otherwise take them for silent.

use rollcall_core::{MemberId, Millis, Now, RowKey, ServiceKey};

use crate::links::Links;
use crate::message::{Reply, WireRow, WireService};
use crate::turn::Turn;

impl Links {
    /// Asks `relay` how the rows of those members stand whose own links bring nothing.
    pub(super) fn questions_to_relay(&self, relay: MemberId, turn: &mut Turn<'_>) -> Vec<Reply> {
        let mut questions = Vec::new();
        let now = turn.now.mono;
        for (id, process, is_cut) in self.members.reachable_beside(relay) {
            let Some(peer) = self.peers.get(id) else { continue };
            let arrivals = *peer.arrivals.lock();
            // A member that has only just answered a probe is about to dial.
            let is_silent = match is_cut {
                true => !arrivals.has_link_spoken(now, self.recent()),
                false => arrivals.link_silence(now) > self.recent(),
            };
            if !is_silent || !arrivals.may_relay(relay, now, self.recent()) {
                continue;
            }
            let mut inbound = peer.inbound.lock();

            if inbound.follows_later_than(process) {
                continue; // What the relay says is older than what the member has said itself.
            }
            self.orphans.follow_process(&peer, &mut inbound, process, turn);
            questions.push(Reply::Relay {
                origin: id.0,
                boot: process.boot,
                // A relay is silent when the roots are equal, as it is when it knows nothing. So this one differs.
                root: !self.registry.digests().root(id),
            });
        }
        questions
    }

    /// Notes that `relay` has answered for `origin`. Returns false when the answer does not count, as newer data may have come.
    pub(super) fn note_relayed(&self, origin: MemberId, relay: MemberId, agrees: bool, now: Millis) -> bool {
        let Some(peer) = self.peers.get(origin) else {
            return false;
        };
        let mut arrivals = peer.arrivals.lock();
        let counts =
            !arrivals.has_link_spoken(now, self.recent()) && arrivals.may_relay(relay, now, self.recent());
        if counts {
            arrivals.note_relayed(relay, agrees, now);
        }
        counts
    }

    /// True when `relay` speaks for the rows of a member that lives.
    pub(super) fn is_relay_of(&self, origin: MemberId, relay: MemberId) -> bool {
        let peer = self.peers.get(origin);
        peer.is_some_and(|peer| peer.arrivals.lock().relay() == Some(relay)) && self.members.has_alive(origin)
    }

    /// True while a relay brings what another member than `origin` has written in its silence. A client may have moved there.
    pub(super) fn awaits_relayed_beside(&self, origin: MemberId, now: Millis) -> bool {
        let peers = self.peers.all();
        let mut others = peers.values().filter(|peer| peer.id != origin);
        others.any(|peer| peer.arrivals.lock().awaits_first_relayed(now, self.recent()))
    }

    /// True when this member knows the rows of that process of another one, and they differ from `root`.
    pub(super) fn can_correct(&self, origin: MemberId, boot: u64, root: u64, now: Now) -> bool {
        let is_followed = self
            .peers
            .get(origin)
            .is_some_and(|peer| peer.followed().boot == boot);
        is_followed && self.can_relay(origin, now) && self.registry.digests().root(origin) != root
    }

    /// True when the rows of another member live here, and were lately the same as there.
    pub(super) fn can_relay(&self, origin: MemberId, now: Now) -> bool {
        let peer = self.peers.get(origin);
        peer.is_some_and(|peer| peer.has_agreed(now.mono, self.recent()))
            && !self.orphans.graces().is_marking(origin)
    }

    /// A relay answers only if it has compared the rows within this time, and only members ask that have heard nothing
    /// for longer. So it never tells anything older than what the other one knows.
    fn recent(&self) -> Millis {
        Millis(2 * self.config.verify_interval.0)
    }

    /// Takes note of a beat that `owner` shall hear of, through a relay if this member cannot reach the owner.
    pub(crate) fn relay_beat(&self, owner: MemberId, service: &ServiceKey, row: RowKey, turn: &mut Turn<'_>) {
        match self.members.relay_of(owner) {
            Some(relay) => self.peers.queue_beat(relay, Some(owner), service, row, turn),
            None => self.peers.queue_beat(owner, None, service, row, turn),
        }
    }

    /// Passes on beats of a member that cannot reach their owner.
    pub(super) fn pass_on_beats(
        &self,
        owner: MemberId,
        rows: Vec<(WireService, Vec<WireRow>)>,
        turn: &mut Turn<'_>,
    ) {
        for (service, keys) in rows {
            let service = ServiceKey::from(&service);
            for key in keys {
                self.peers.queue_beat(owner, None, &service, key.into(), turn);
            }
        }
    }
}
