//! The state of a rollout. The store and backups have it as JSON, so add only optional fields.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_api_types::rollouts::{RolloutCause, RolloutFinding, RolloutState as State};
use rollcall_api_types::{Name, Time};
use rollcall_core::model::audience::{EVERYBODY, NOBODY};
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::plan::{Plan, StepSize};
use crate::survey::Endpoint;

/// All that a new leader needs to go on.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Rollout {
    /// The plan.
    pub plan: Plan,
    /// How far it is.
    pub state: State,
    /// Why it is paused or has stopped.
    pub finding: Option<RolloutFinding>,
    /// When each step so far began; `None` for a skipped one.
    pub(crate) began: Vec<Option<Time>>,
    /// The units that were given the content, by their entries in an audience.
    pub(crate) chosen: BTreeMap<SmolStr, Chosen>,
    /// The number of listeners when units were chosen last.
    pub n_listeners: usize,
    /// When it began.
    pub started: Time,
    /// When it has changed last. Always rises.
    pub changed: Time,
    /// A person has excused the signs before this time.
    pub(crate) heeded_since: Time,
    /// A new leader must read the events from this time on.
    pub judged_until: Time,
    /// Those of the plan, those that were added, and that for everybody.
    #[serde(default)]
    pub(crate) steps: Vec<Step>,
    #[serde(default)]
    pub(crate) groups: BTreeMap<u64, Group>,
    /// Those of the watched units.
    #[serde(default)]
    pub(crate) hosts: BTreeMap<SmolStr, WatchedHost>,
    /// The addresses that have had several listeners.
    #[serde(default)]
    pub(crate) shared: BTreeSet<SmolStr>,
    /// The number of connections at each address that had several when the step began or was resumed.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) connections_at: BTreeMap<SmolStr, usize>,
    /// The units that have taken the place of a supposed move since then. Theirs is not taken in turn.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) second_tries: BTreeSet<SmolStr>,
    /// True while it is paused, and all get the former content.
    #[serde(default)]
    pub is_held_back: bool,
    /// The first signs and departures that were too few to count.
    #[serde(default)]
    pub tolerated: Vec<RolloutFinding>,
    /// The number of all of those.
    #[serde(default)]
    pub n_tolerated: usize,
    /// Some keys that the former content lacks.
    #[serde(default)]
    pub added_keys: Vec<String>,
}

/// Who has the content at a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Step {
    Planned(StepSize),
    /// One unit of each group that has not passed a step.
    Each,
    /// Everybody, new clients included.
    All,
}

/// A unit that was given the content.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Chosen {
    /// The step that has added it, from 1.
    pub(crate) step: usize,
    /// When, in milliseconds since 1970.
    pub(crate) since: u64,
    /// In a rollout of 0.2.0: the ports at which its health path has passed.
    #[serde(default, skip_serializing)]
    pub(crate) passed: BTreeSet<u16>,
    /// True when it has gone or is stuck. It is then neither served nor watched.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) excused: bool,
    /// True when a person has resumed while it was behind. It is not chosen again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) stuck: bool,
    #[serde(default = "one", skip_serializing_if = "is_one")]
    pub(crate) listeners: usize,
    #[serde(default)]
    pub(crate) group: u64,
    /// The key of its host, unless that is its own entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) host: Option<SmolStr>,
}

fn one() -> usize {
    1
}

fn is_one(count: &usize) -> bool {
    *count == 1
}

impl Chosen {
    pub(crate) fn host<'a>(&'a self, entry: &'a SmolStr) -> &'a SmolStr {
        self.host.as_ref().unwrap_or(entry)
    }
}

/// An application, as it was when units were chosen last.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Group {
    pub(crate) name: Option<SmolStr>,
    /// The first ones.
    pub(crate) services: Vec<Name>,
    pub(crate) listeners: usize,
    /// True when one of its units has had the content for a whole wait.
    pub(crate) tried: bool,
    /// Some of its units when the step began. If one is still in the group at the end, the group is no passing state of
    /// processes that start or stop.
    pub(crate) witnesses: Vec<SmolStr>,
    /// True when one of its chosen units has had a signal by which steps end without a person.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) had_signal: bool,
}

/// What was seen at a host when units were chosen last.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct WatchedHost {
    /// Since when it has the content, in milliseconds since 1970.
    pub(crate) since: u64,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) endpoints: BTreeSet<Endpoint>,
    /// Where the health path has passed.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) passed: BTreeSet<Endpoint>,
}

impl Rollout {
    /// A rollout before its first step.
    pub fn new(plan: Plan, now: Time) -> Self {
        Rollout {
            steps: steps_of(&plan),
            plan,
            state: State::Running,
            finding: None,
            began: Vec::new(),
            chosen: BTreeMap::new(),
            n_listeners: 0,
            started: now,
            changed: Time(0),
            heeded_since: now,
            judged_until: now,
            groups: BTreeMap::new(),
            hosts: BTreeMap::new(),
            shared: BTreeSet::new(),
            connections_at: BTreeMap::new(),
            second_tries: BTreeSet::new(),
            is_held_back: false,
            tolerated: Vec::new(),
            n_tolerated: 0,
            added_keys: Vec::new(),
        }
    }

    /// Fills in what a rollout of 0.2.0 lacks. Call it for each one that was read. Its addresses are in no group, so each
    /// application is tried before another step.
    #[must_use]
    pub fn upgraded(mut self) -> Self {
        if !self.steps.is_empty() {
            return self;
        }
        self.steps = steps_of(&self.plan);
        for (ip, chosen) in self.chosen.iter_mut().filter(|(_, chosen)| !chosen.excused) {
            let ports = std::mem::take(&mut chosen.passed).into_iter();
            let passed: BTreeSet<_> = ports.map(|port| Endpoint::new(ip, port)).collect();
            let host = WatchedHost {
                since: chosen.since,
                endpoints: passed.clone(),
                passed,
            };
            self.hosts.insert(ip.clone(), host);
        }
        self
    }

    /// The number of the present step, from 1.
    pub fn step(&self) -> usize {
        self.began.len()
    }

    /// True when only the publication is left.
    pub fn is_at_last_step(&self) -> bool {
        self.step() == self.steps.len()
    }

    /// True for a state that a rollout can have had while it was open.
    pub fn is_within_steps(&self) -> bool {
        !self.chosen.is_empty()
            && (1..=self.steps.len()).contains(&self.step())
            && self.steps.last() == Some(&Step::All)
    }

    /// True while somebody gets the content as a gray release.
    pub fn is_served(&self) -> bool {
        self.state.is_gray() && !self.is_held_back
    }

    /// True during a pause that no person has asked for.
    pub fn is_stalled(&self) -> bool {
        let cause = self.finding.as_ref().map(|finding| finding.cause);
        self.state == State::Paused && cause != Some(RolloutCause::Operator)
    }

    /// The same rollout in another state.
    #[must_use]
    pub fn turned(&self, state: State, finding: Option<RolloutFinding>, now: Time) -> Self {
        let mut next = Rollout {
            state,
            finding,
            changed: now.max(Time(self.changed.0.saturating_add(1))),
            is_held_back: false,
            ..self.clone()
        };
        if state.has_ended() {
            next.hosts.clear();
            next.shared.clear();
            next.connections_at.clear();
            next.second_tries.clear();
        }
        next
    }

    /// The same rollout in a pause during which all get the former content.
    #[must_use]
    pub fn held_back(&self, finding: RolloutFinding, now: Time) -> Self {
        Rollout {
            is_held_back: true,
            ..self.turned(State::Paused, Some(finding), now)
        }
    }

    /// A unit, if it is served and watched.
    pub(crate) fn watched(&self, entry: &str) -> Option<&Chosen> {
        self.chosen.get(entry).filter(|chosen| !chosen.excused)
    }

    pub(crate) fn all_watched(&self) -> impl Iterator<Item = (&SmolStr, &Chosen)> {
        self.chosen.iter().filter(|(_, chosen)| !chosen.excused)
    }

    /// The number of listeners in the watched units.
    pub(crate) fn n_watched(&self) -> usize {
        self.all_watched().map(|(_, chosen)| chosen.listeners).sum()
    }

    /// The number of listeners that were given the content, also of those that have gone.
    pub fn n_chosen(&self) -> usize {
        let all = self.chosen.values();
        all.fold(0, |count, chosen| count.saturating_add(chosen.listeners))
    }

    pub(crate) fn is_tried(&self, group: u64) -> bool {
        self.groups.get(&group).is_some_and(|group| group.tried)
    }

    /// Who gets the content, as the audience of a gray release.
    pub fn audience(&self) -> SmolStr {
        let entries: Vec<_> = self.all_watched().map(|(entry, _)| entry.as_str()).collect();
        if self.is_held_back || entries.is_empty() {
            NOBODY.into()
        } else if self.is_at_last_step() {
            EVERYBODY.into()
        } else {
            entries.join(",").into()
        }
    }
}

fn steps_of(plan: &Plan) -> Vec<Step> {
    let planned = plan.steps.iter().copied().map(Step::Planned);
    planned.chain([Step::All]).collect()
}
