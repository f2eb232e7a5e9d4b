//! The state of a rollout, and its transitions. The store and backups have it as JSON, so add only optional fields.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_api_types::Time;
use rollcall_api_types::rollouts::{
    RolloutAction, RolloutCause as Cause, RolloutFinding, RolloutState as State, RolloutStep,
};
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::plan::Plan;
use crate::survey::{Address, Survey};
use crate::wording::finding;

/// Number of addresses without the content whose health path is asked, for comparison.
const CONTROLS: usize = 32;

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
    /// When each step so far began; `None` for a skipped one. The publication follows the steps of the plan.
    pub began: Vec<Option<Time>>,
    /// The addresses that were given the content.
    pub chosen: BTreeMap<SmolStr, Chosen>,
    /// The number of listeners when addresses were chosen last.
    pub n_listeners: usize,
    /// When it began.
    pub started: Time,
    /// When its state or its step has changed last. Always rises.
    pub changed: Time,
    /// A person has excused the signs before this time.
    pub heeded_since: Time,
    /// A new leader must read the events from this time on.
    pub judged_until: Time,
}

/// An address that was given the content.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Chosen {
    /// The step that has added it, from 1.
    pub step: usize,
    /// When, in milliseconds since 1970.
    pub since: u64,
    /// The ports at which its health path has passed.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub passed: BTreeSet<u16>,
    /// True when a person has resumed while it was gone or behind. It then holds no step.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub excused: bool,
}

/// Why a rollout cannot do what a person asks.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[allow(missing_docs)] // Each is described by its text.
pub enum Obstacle {
    #[error("nobody listens to it and fetches its changes, so no step could be watched")]
    NoListeners,
    #[error(
        "the health path {0} responds with 200 at none of the listeners that were asked. Check the path, the port, and the setting health_check_networks"
    )]
    HealthPath(String),
    #[error("the check URL does not respond with 200 now. Check it, and the setting health_check_networks")]
    CheckUrl,
    #[error("it cannot go on before the bridge to Nacos has finished")]
    Bridge,
    #[error("its rollout is {0}")]
    State(String),
}

impl Rollout {
    /// A rollout before its first step.
    pub fn new(plan: Plan, now: Time) -> Self {
        Rollout {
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
        }
    }

    /// The number of the present step, from 1.
    pub fn step(&self) -> usize {
        self.began.len()
    }

    /// Begins the first step. `survey` has the results of [`Rollout::probes`], with those for the next step.
    ///
    /// # Errors
    /// There is nobody to watch, or a signal of the plan does not work.
    pub fn start(&self, survey: &Survey, now: Time) -> Result<Self, Obstacle> {
        let has_signal = survey
            .listeners()
            .any(|(_, address)| address.has_signal(&self.plan));
        match &self.plan.health_path {
            _ if survey.listeners().next().is_none() => Err(Obstacle::NoListeners),
            Some(path) if !has_signal => Err(Obstacle::HealthPath(path.clone())),
            _ if survey.check == Some(false) => Err(Obstacle::CheckUrl),
            _ => Ok(self.advanced(survey, now)),
        }
    }

    /// Does what a person asks. Only resuming and promoting read `survey`, as [`Rollout::start`] does.
    ///
    /// # Errors
    /// The action does not fit the state, or nobody is left to watch.
    pub fn act(
        &self,
        action: RolloutAction,
        by: Option<&str>,
        survey: &Survey,
        now: Time,
    ) -> Result<Self, Obstacle> {
        let by = Some(finding(Cause::Operator, by, now));
        match (action, self.state) {
            (RolloutAction::Pause, State::Running) => Ok(self.turned(State::Paused, by, now)),
            (RolloutAction::Abort, State::Running | State::Paused) => {
                Ok(self.turned(State::Aborted, by, now))
            }
            (RolloutAction::Promote | RolloutAction::Resume, _) if survey.has_bridge => Err(Obstacle::Bridge),
            (RolloutAction::Promote, State::Running | State::Paused) => Ok(self
                .excusing(survey, now)
                .at_step(self.plan.steps.len() + 1, survey, now)),
            (RolloutAction::Resume, State::Paused) => self.resumed(survey, now),
            _ => Err(Obstacle::State(self.summary())),
        }
    }

    fn resumed(&self, survey: &Survey, now: Time) -> Result<Self, Obstacle> {
        let next = match self.finding.as_ref().map(|finding| finding.cause) {
            Some(Cause::NoSignal) => self.advanced(survey, now),
            Some(Cause::Operator | Cause::Bridge) => self.at_step(self.step(), survey, now),
            _ => self.excusing(survey, now).at_step(self.step(), survey, now),
        };
        (next.n_watched() > 0)
            .then_some(next)
            .ok_or(Obstacle::NoListeners)
    }

    /// The same rollout, for which all that has happened so far does not count.
    fn excusing(&self, survey: &Survey, now: Time) -> Self {
        let mut next = self.clone();
        next.heeded_since = now.max(Time(self.changed.0 + 1));
        next.judged_until = now;
        for (ip, chosen) in &mut next.chosen {
            let address = survey.addresses.get(ip);
            chosen.excused = !address.is_some_and(Address::has_content);
            chosen.passed = address.into_iter().flat_map(Address::passing).collect();
        }
        next
    }

    /// The same rollout in another state.
    #[must_use]
    pub fn turned(&self, state: State, finding: Option<RolloutFinding>, now: Time) -> Self {
        Rollout {
            state,
            finding,
            changed: now.max(Time(self.changed.0.saturating_add(1))),
            ..self.clone()
        }
    }

    pub(crate) fn n_watched(&self) -> usize {
        self.chosen.values().filter(|chosen| !chosen.excused).count()
    }

    /// The number of addresses that a step must add.
    fn n_lacking(&self, step: usize, survey: &Survey) -> usize {
        let n_listeners = survey.listeners().count();
        let size = self.plan.steps.get(step.saturating_sub(1));
        size.map_or(n_listeners, |size| {
            size.of(n_listeners).saturating_sub(self.n_watched())
        })
    }

    /// The next step that adds an address, or else the publication.
    fn next_step(&self, survey: &Survey) -> usize {
        let last = self.plan.steps.len() + 1;
        (self.step() + 1..last)
            .find(|step| self.n_lacking(*step, survey) > 0)
            .unwrap_or(last)
    }

    pub(crate) fn advanced(&self, survey: &Survey, now: Time) -> Self {
        self.at_step(self.next_step(survey), survey, now)
    }

    fn at_step(&self, step: usize, survey: &Survey, now: Time) -> Self {
        let state = if step > self.plan.steps.len() {
            State::Watching
        } else {
            State::Running
        };
        let mut next = self.turned(state, None, now);
        next.began.resize(step.saturating_sub(1), None);
        next.began.push(Some(now));
        next.n_listeners = survey.listeners().count();
        let candidates = survey.candidates(|ip| self.chosen.contains_key(ip));
        for (ip, address) in candidates.into_iter().take(self.n_lacking(step, survey)) {
            next.chosen.insert(
                ip.clone(),
                Chosen {
                    step,
                    since: now.0,
                    passed: address.passing().collect(),
                    excused: false,
                },
            );
        }
        next
    }

    /// Where to ask the health path: at the chosen addresses and some others, and `with_next` at those of the next step. A
    /// content can break a process at once, so the path must have passed before.
    pub fn probes(&self, survey: &Survey, with_next: bool) -> Vec<(SmolStr, u16)> {
        if self.plan.health_path.is_none() {
            return Vec::new();
        }
        let is_chosen = |ip: &str| self.chosen.contains_key(ip);
        let chosen = survey.addresses.iter().filter(|(ip, _)| is_chosen(ip));
        let n_to_replace = chosen
            .clone()
            .filter(|(_, address)| !address.has_content())
            .count();
        let n_next = if with_next {
            self.n_lacking(self.next_step(survey), survey) + n_to_replace
        } else {
            0
        };
        let asked = chosen.chain(survey.candidates(is_chosen).into_iter().take(n_next + CONTROLS));
        asked
            .flat_map(|(ip, address)| {
                address
                    .health_ports(&self.plan)
                    .into_iter()
                    .map(|port| (ip.clone(), port))
            })
            .collect()
    }

    /// The chosen addresses, with commas between them.
    pub fn audience(&self) -> SmolStr {
        self.chosen
            .keys()
            .map(SmolStr::as_str)
            .collect::<Vec<_>>()
            .join(",")
            .into()
    }

    /// The steps in the API.
    pub fn steps(&self) -> Vec<RolloutStep> {
        let sizes = self.plan.shown().steps.into_iter().chain(["all".into()]);
        let step = |(index, size)| RolloutStep {
            size,
            added: self
                .chosen
                .values()
                .filter(|chosen| chosen.step == index + 1)
                .count(),
            began_at: self.began.get(index).copied().flatten(),
        };
        sizes.enumerate().map(step).collect()
    }

    /// Its state in one line, such as `withdrawn at step 1 of 4: the health path fails at 10.0.0.7:8080`.
    pub fn summary(&self) -> String {
        let at = format!("at step {} of {}", self.step(), self.plan.steps.len() + 1);
        let state = match self.state {
            State::Running => format!(
                "running {at}, for {} of {} listeners",
                self.n_watched(),
                self.n_listeners
            ),
            State::Paused => format!("paused {at}"),
            State::Watching => format!("published for everybody, and watched for {}", self.plan.wait),
            State::Promoted if self.finding.is_some() => "promoted, but a bad sign has followed".into(),
            State::Promoted => "promoted".into(),
            State::Withdrawn => format!("withdrawn {at}"),
            State::Aborted => format!("aborted {at}"),
            State::Superseded => format!("superseded {at} through another change"),
        };
        match &self.finding {
            Some(finding) if finding.cause == Cause::Operator => format!("{state} {}", finding.message),
            Some(finding) => format!("{state}: {}", finding.message),
            None => state,
        }
    }
}
