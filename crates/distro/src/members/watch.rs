//! What the failure detector remembers: of each other member, and of its own work.

use std::collections::BTreeMap;

use rollcall_core::{Count, MemberId, Metrics, Millis};

use crate::message::Found;

/// [`Watch::witnessed`] once a helper has not reached the member either. No time is before it.
pub(super) const WITNESSED: Millis = Millis(0);

/// Why a member counts as dead.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Death {
    /// Its address refused a connection: the process is gone.
    Gone,
    /// It does not answer. It may still live where this member cannot reach it.
    Unreachable,
}

/// How fast a member judges others.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// Period of probes.
    pub interval: Millis,
    /// Periods without an answer after which a member counts as dead.
    pub misses: u32,
    /// Shuffles the order of probes; random for each process.
    pub seed: u64,
}

impl Pace {
    /// How long a member may take to answer before others are asked to probe it too.
    pub(super) fn late(&self) -> Millis {
        Millis(self.interval.0 * 2 / 5)
    }

    /// How long those others may take.
    pub(super) fn help(&self) -> Millis {
        Millis(self.interval.0 / 2)
    }

    /// The same if they cannot dial this member, and so answer with its next probes.
    pub(super) fn slow_help(&self) -> Millis {
        Millis(self.interval.0 * 2) + self.help()
    }

    /// How long a suspected member has to show that it lives.
    pub(super) fn suspicion(&self) -> Millis {
        Millis(self.interval.0 * u64::from(self.misses.saturating_sub(1)))
    }

    /// Shortest time between two probes of one member.
    pub(super) fn gap(&self) -> Millis {
        Millis(self.interval.0 / 4)
    }
}

/// What the detector remembers of one member.
#[derive(Clone, Debug, Default)]
pub(super) struct Watch {
    /// When the probe was sent that waits for its answer.
    pub(super) sent: Option<Millis>,
    pub(super) last_sent: Option<Millis>,
    /// Probe it as soon as possible, without waiting for its turn.
    pub(super) is_wanted: bool,
    /// The last probe has failed, and what follows from that is not decided yet.
    pub(super) has_failed: bool,
    /// The probe failed because the connection was refused.
    pub(super) is_refused: bool,
    /// Set while others probe it for this member.
    pub(super) asked: Option<Asked>,
    /// From this time on, others have had their say on whether it lives. `None` while nobody could be asked.
    pub(super) witnessed: Option<Millis>,
    /// Since when it may be dead.
    pub(super) suspected: Option<Millis>,
    /// It has just been declared dead, and the engine has not acted on that yet.
    pub(super) is_death_pending: bool,
    /// Another member says that the same process refused its connection too.
    pub(super) is_told_gone: bool,
    /// The last news of it was that it lives.
    pub(super) is_told_alive: bool,
    /// The member that reached it when this one did not.
    pub(super) relay: Option<MemberId>,
    /// Members that want to know whether it answers.
    pub(super) askers: Vec<MemberId>,
    /// In how many messages others shall still hear of it.
    pub(super) untold: u32,
    /// Others act upon what they hear of it, so that it comes first.
    pub(super) is_urgent: bool,
    /// Hash of this member's list that it knows.
    pub(super) knows: u64,
}

/// Others were asked to probe a member.
#[derive(Clone, Debug)]
pub(super) struct Asked {
    pub(super) at: Millis,
    /// Those who have not said yet that the connection was refused.
    pub(super) waiting: Vec<MemberId>,
    /// The one who has reached it.
    pub(super) reached_by: Option<MemberId>,
}

impl Watch {
    /// It may be dead.
    pub(super) fn is_suspected(&self) -> bool {
        self.suspected.is_some()
    }

    /// Forgets every doubt whether it lives.
    pub(super) fn clear_doubts(&mut self) {
        self.has_failed = false;
        self.is_refused = false;
        self.asked = None;
        self.suspected = None;
        self.is_told_gone = false;
    }
}

/// What the engine has to do after the last calls of the detector.
#[derive(Debug, Default)]
pub(crate) struct Steps {
    /// Members to probe.
    pub(crate) probes: Vec<MemberId>,
    /// Members that count as dead from now on.
    pub(crate) died: Vec<(MemberId, Death)>,
    /// Members that counted as dead and live.
    pub(crate) back: Vec<MemberId>,
    /// Members that from now on only others reach.
    pub(crate) cut: Vec<MemberId>,
    /// Members that this member had missed and suspected, or that were dead or out of reach, and have answered it.
    pub(crate) reached: Vec<MemberId>,
    /// A member has said something of itself that others act upon.
    pub(crate) is_news: bool,
}

/// How often something happened.
#[derive(Debug, Default)]
pub(super) struct Counts {
    pub(super) suspected: Count,
    pub(super) denied: Count,
    pub(super) asked: Count,
    pub(super) reached: Count,
}

impl Counts {
    pub(super) fn metrics(&self, out: &mut Metrics) {
        out.counter(
            "rollcall_members_suspected",
            "Times a member answered neither this node nor the members that this node asked",
            &self.suspected,
        );
        out.counter(
            "rollcall_suspicions_denied",
            "Times this node heard that others suspect it, and denied that it is dead",
            &self.denied,
        );
        out.counter(
            "rollcall_probes_asked",
            "Times this node asked other members to probe a member that did not answer",
            &self.asked,
        );
        out.counter(
            "rollcall_probes_helped",
            "Times another member reached the member that this node could not reach",
            &self.reached,
        );
    }
}

/// What the detector remembers of its own work.
#[derive(Debug)]
pub(super) struct Detector {
    pub(super) pace: Pace,
    pub(super) next_period: Millis,
    /// The time at the last call.
    pub(super) last_time: Millis,
    /// Number of the round in which each member has one turn to be probed.
    pub(super) round: u64,
    /// Members whose turn comes in this round, the next one last.
    pub(super) order: Vec<MemberId>,
    /// How often this process has denied that it is dead.
    pub(super) incarnation: u32,
    /// Everyone shall hear at once what was found out.
    pub(super) is_tell_due: bool,
    pub(super) last_told: Option<Millis>,
    /// Members that the next message to a member asks it to probe.
    pub(super) asks: BTreeMap<MemberId, Vec<MemberId>>,
    /// Answers to such questions, for the next message to a member.
    pub(super) finds: BTreeMap<MemberId, Vec<Found>>,
    pub(super) steps: Steps,
    pub(super) counts: Counts,
}

impl Detector {
    pub(super) fn new(pace: Pace) -> Self {
        Detector {
            pace,
            next_period: Millis(0),
            last_time: Millis(0),
            round: 0,
            order: Vec::new(),
            incarnation: 0,
            is_tell_due: false,
            last_told: None,
            asks: BTreeMap::new(),
            finds: BTreeMap::new(),
            steps: Steps::default(),
            counts: Counts::default(),
        }
    }

    /// Forgets a member that has left.
    pub(super) fn forget(&mut self, id: MemberId) {
        self.asks.remove(&id);
        self.finds.remove(&id);
        self.order.retain(|other| *other != id);
    }

    /// Has a member probed after the call.
    pub(super) fn probe(&mut self, id: MemberId) {
        if !self.steps.probes.contains(&id) {
            self.steps.probes.push(id);
        }
    }
}
