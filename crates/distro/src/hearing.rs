//! Whose data arrive here, and whether that confirms the lists of this member.
//!
//! An answered probe proves only that a member lives. This member *hears* it while its data arrive, over its own link or
//! through a relay. Without a majority that it hears, its lists are *unconfirmed*: a client that is silent here may be
//! well at the other members.

use std::sync::Arc;

use parking_lot::Mutex;
use rollcall_core::Millis;

use crate::config::DistroConfig;
use crate::life::{Basis, Life};
use crate::links::peers::Peers;
use crate::members::Members;
use crate::members::member::Member;
use crate::members::sides::Sides;
use crate::this_member::ThisMember;
use crate::turn::{Effect, Report, Turn};

/// Periods of digests without any data after which a member is not heard. A relay answers after three.
const SILENT_PERIODS: u64 = 5;
/// Longest wait for the remaining members once a majority is heard again. The links of one partition come back within
/// seconds of each other, and a client may be at the last of them.
const LAST_MEMBERS_WAIT: Millis = Millis::secs(10);

/// Decides whether the lists of this member are confirmed.
pub(crate) struct Hearing {
    config: Arc<DistroConfig>,
    life: Arc<Life>,
    members: Arc<Members>,
    peers: Arc<Peers>,
    /// Since when a majority is heard again, while the lists are not confirmed yet.
    majority_since: Mutex<Option<Millis>>,
}

impl Hearing {
    pub(crate) fn new(this: &ThisMember, members: Arc<Members>, peers: Arc<Peers>) -> Self {
        Hearing {
            config: this.config.clone(),
            life: this.life.clone(),
            members,
            peers,
            majority_since: Mutex::default(),
        }
    }

    fn limit(&self) -> Millis {
        Millis(SILENT_PERIODS * self.config.verify_interval.0)
    }

    /// True when data of the member have arrived lately.
    pub(crate) fn hears(&self, member: &Member, now: Millis) -> bool {
        let peer = self.peers.get(member.id);
        peer.is_some_and(|peer| peer.arrivals.lock().is_recent(now, self.limit()))
    }

    /// True when what is held of each member that may have clients has lately been the same as there.
    fn is_in_step(&self, members: &[Member], now: Millis) -> bool {
        let agrees = |member: &Member| {
            self.peers.get(member.id).is_some_and(|peer| {
                peer.has_agreed(now, self.limit()) || peer.arrivals.lock().has_relay_agreed(now, self.limit())
            })
        };
        let mut with_clients = members.iter().filter(|member| member.counts_for_majority());
        with_clients.all(|member| member.is_reachable() && agrees(member))
    }

    /// Begins all silences anew, as this process stood still.
    pub(crate) fn forget_silence(&self, now: Millis) {
        for peer in self.peers.all().values() {
            peer.arrivals.lock().expect(true, now);
        }
    }

    pub(crate) fn tick(&self, turn: &mut Turn<'_>) {
        self.note_silent(turn);
        if !self.life.is_new() {
            self.judge(turn);
        }
    }

    /// Finds the members that answer probes, and whose data do not arrive.
    fn note_silent(&self, turn: &mut Turn<'_>) {
        let now = turn.now.mono;
        for member in self.members.others() {
            let Some(peer) = self.peers.get(member.id) else {
                continue;
            };
            let is_silent = {
                let mut arrivals = peer.arrivals.lock();
                arrivals.expect(!member.is_reachable(), now);
                arrivals.silence(now) > self.limit()
            };
            if is_silent != member.is_silent {
                self.members.table().note_silent(member.id, is_silent);
            }
        }
    }

    /// The lists become unconfirmed in a minority. They are confirmed again when the data of the others are here.
    fn judge(&self, turn: &mut Turn<'_>) {
        let (now, members) = (turn.now.mono, self.members.others());
        let is_apart = self.life.basis() != Basis::Cluster
            || Sides::of(&self.config.address, &members).is_minority_here();
        let was_confirmed = self.life.unconfirmed_since().is_none();
        let is_confirmed = {
            let mut majority_since = self.majority_since.lock();
            *majority_since = (!is_apart && !was_confirmed).then(|| majority_since.unwrap_or(now));
            let has_waited = majority_since.is_some_and(|since| now.since(since) >= LAST_MEMBERS_WAIT);
            !is_apart && (was_confirmed || has_waited || self.is_in_step(&members, now))
        };
        if is_confirmed != was_confirmed {
            self.life.set_unconfirmed((!is_confirmed).then_some(now));
            turn.push(Effect::Report(Report::Confirmed(is_confirmed)));
        }
    }
}
