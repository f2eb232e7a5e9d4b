//! What is known of one other member.

use std::fmt;
use std::sync::Arc;

use rollcall_core::{MemberId, Millis};
use smol_str::SmolStr;

use crate::members::watch::{Death, WITNESSED, Watch};
use crate::message::{Probe, State, hash_of};

/// State of a member, with the names that operators know from Nacos.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MemberState {
    /// Not heard of yet, or it answers and is not ready.
    Starting,
    /// It answers and is ready.
    Up,
    /// It does not answer this member, or may be dead, or says that it is impaired.
    Suspicious,
    /// It refuses connections, or nobody has reached it for too long.
    Down,
    /// It answers, but does not list this member. Of this member itself: no other member lists it.
    Isolated,
}

impl fmt::Display for MemberState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            MemberState::Starting => "STARTING",
            MemberState::Up => "UP",
            MemberState::Suspicious => "SUSPICIOUS",
            MemberState::Down => "DOWN",
            MemberState::Isolated => "ISOLATION",
        })
    }
}

/// Why a member ranks last as an owner.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Impairment {
    /// The disk for the settings of operators hangs.
    SlowDisk,
    /// It lacks the data of a majority.
    Unconfirmed,
    /// Its copy of the replicated store is old.
    StoreBehind,
    /// It was cut off or swamped, or its store was behind, within the last 30 s.
    Recovering,
}

/// The result of a probe.
#[derive(Clone, Debug, PartialEq)]
pub enum ProbeResult {
    /// The member answered.
    Answer(Box<Probe>),
    /// Its address refused the connection: no process listens there.
    Refused,
    /// No answer in time, or any other failure.
    Missed,
}

/// One other member: a listed member, or a *guest* that only the list of some other member names.
#[derive(Clone, Debug)]
pub struct Member {
    /// Its identity.
    pub id: MemberId,
    /// Its advertised address.
    pub address: SmolStr,
    /// It is in this member's list; a guest is not.
    pub is_listed: bool,
    /// It has answered that it does not list this member, and so does not send what it holds.
    pub disowns: bool,
    /// It has answered that it belongs to another cluster, or follows other rules than this member.
    pub differs: bool,
    /// It answers probes, but its data do not arrive on any way.
    pub(crate) is_silent: bool,
    /// Its last probe has said that its only impairment is [`Impairment::Recovering`].
    pub is_recovering: bool,
    /// What it said of itself last, to this member or to others.
    pub said: Option<State>,
    /// Its member list, as far as known here.
    pub(super) list: Option<KnownList>,
    /// The newest format version that both speak; `None` before the member has said anything.
    pub(super) format: Option<u8>,
    /// Probes of this member that failed in a row.
    pub misses: u32,
    /// When it last answered.
    pub last_seen: Option<Millis>,
    /// Set while it counts as dead.
    pub death: Option<Death>,
    pub(super) watch: Watch,
}

/// A member list with its hash.
#[derive(Clone, Debug)]
pub(super) struct KnownList {
    pub(super) hash: u64,
    pub(super) addresses: Arc<[SmolStr]>,
}

impl KnownList {
    pub(super) fn of(addresses: &[SmolStr]) -> Self {
        KnownList {
            hash: hash_of(addresses),
            addresses: addresses.into(),
        }
    }
}

impl Member {
    pub(super) fn new(address: &SmolStr, is_listed: bool) -> Self {
        Member {
            id: MemberId::of(address),
            address: address.clone(),
            is_listed,
            disowns: false,
            differs: false,
            is_silent: false,
            is_recovering: false,
            said: None,
            list: None,
            format: None,
            misses: 0,
            last_seen: None,
            death: None,
            watch: Watch::default(),
        }
    }

    /// It has dialed or probed this member, or answered it.
    pub(super) fn has_spoken(&self) -> bool {
        self.format.is_some()
    }

    /// True when it has said that it speaks this format version, and this member does too.
    pub fn speaks(&self, format: u8) -> bool {
        self.format.is_some_and(|newest| format <= newest)
    }

    /// True when it has said that it does not speak this format version. Of a member that has said nothing, neither is known.
    pub fn lacks(&self, format: u8) -> bool {
        self.has_spoken() && !self.speaks(format)
    }

    /// It has answered this member or another one, and does not count as dead.
    pub fn is_reachable(&self) -> bool {
        self.death.is_none() && self.said.is_some() && !self.disowns
    }

    /// It has just been declared dead, and another thread is about to act on that.
    pub(crate) fn is_death_pending(&self) -> bool {
        self.watch.is_death_pending
    }

    /// It has never answered and counts as dead, but others may reach it: its name may lead to an old address here.
    pub(crate) fn is_death_unconfirmed(&self, now: Millis) -> bool {
        self.death.is_some() && self.said.is_none() && self.watch.witnessed.is_none_or(|since| now < since)
    }

    /// It has never answered and counts as dead, and no other member has said that its connections were refused too.
    pub(crate) fn is_death_unwitnessed(&self) -> bool {
        self.is_death_unconfirmed(WITNESSED)
    }

    /// It is listed, and may have clients. One whose address refuses connections has none, nor has one that has said that it
    /// leaves.
    pub(crate) fn counts_for_majority(&self) -> bool {
        self.is_listed
            && !self.disowns
            && self.death != Some(Death::Gone)
            && !self.said.is_some_and(|s| s.leaving)
    }

    /// It may run and have clients, but nobody reaches it or its data do not arrive.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.counts_for_majority() && (self.death == Some(Death::Unreachable) || self.is_silent)
    }

    /// It is reachable, and its data arrive.
    pub(crate) fn is_heard(&self) -> bool {
        self.is_reachable() && !self.is_silent
    }

    /// Clients may be sent to it, also when it does not list this member.
    pub fn takes_clients(&self) -> bool {
        self.death.is_none() && self.said.as_ref().is_some_and(|s| s.ready && !s.leaving)
    }

    /// It may own services.
    pub fn is_serving(&self) -> bool {
        self.is_reachable() && self.said.as_ref().is_some_and(|s| s.ready && !s.leaving)
    }

    /// It serves, and it answered its last probe.
    pub fn is_trusted(&self) -> bool {
        self.is_serving() && self.misses == 0
    }

    /// The member that reaches it while this one does not.
    pub fn relay(&self) -> Option<MemberId> {
        self.watch.relay.filter(|_| self.is_reachable())
    }

    /// It says that others shall own its services, for some [`Impairment`].
    pub fn is_impaired(&self) -> bool {
        self.said.as_ref().is_some_and(|s| s.impaired)
    }

    /// It is listed, serves, and reports no impairment.
    pub fn is_well(&self) -> bool {
        self.is_listed && self.is_serving() && !self.is_impaired()
    }

    /// Its state as operators know it.
    pub fn state(&self) -> MemberState {
        let is_unwell = self.is_impaired() && !self.is_recovering;
        match (self.death, &self.said) {
            (Some(_), _) => MemberState::Down,
            (None, _) if self.disowns => MemberState::Isolated,
            (None, Some(said)) if said.leaving => MemberState::Down,
            (None, None) => MemberState::Starting,
            (None, Some(_)) if self.misses > 0 || self.watch.is_suspected() || is_unwell => {
                MemberState::Suspicious
            }
            (None, Some(said)) if said.ready => MemberState::Up,
            (None, Some(_)) => MemberState::Starting,
        }
    }
}
