//! Processes, three nodes, a journal, a store and a leader, around the real state machine.

use fastrand::Rng;
use rollcall_api_types::events::Event;
use rollcall_api_types::rollouts::{RolloutAction, RolloutPlan, RolloutState as State};
use rollcall_api_types::{Span, Time};
use rollcall_rollout::{Address, Clocks, Plan, Rollout, Survey, Watch};
use serde_json::json;

pub(crate) const AFTER_BAD_SIGN: &str = "a step has begun after a bad sign";
pub(crate) const BLIND: &str = "a step has begun while a member was silent";
pub(crate) const GOOD_WITHDRAWN: &str = "a good content was withdrawn";
pub(crate) const TWO_CONTENTS: &str = "two contents have replaced one base version";

pub(crate) const WAIT: u64 = 4_000;
const TICK: u64 = 100;
const SURVEY_PERIOD: u64 = 500;

/// What the new content does to a process that is fragile.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Content {
    Good,
    /// It ends once, and is back in a moment.
    Crashes,
    /// Its health path fails from the first moment.
    Sickens,
}

/// A fault in what surrounds the state machine.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Planted {
    NewLeaderSkipsHistory,
    GapsAreIgnored,
    NoProbeBeforeStep,
    SilentMembersAreIgnored,
    LostNodeLooksLikeCrash,
    StoreTakesOldRevisions,
}

#[derive(Default)]
pub(crate) struct Process {
    pub(crate) ip: String,
    node: usize,
    /// It is connected to no node before this time.
    pub(crate) away_until: u64,
    /// It does not run before this time.
    stopped_until: u64,
    has_content: bool,
    is_fragile: bool,
    pub(crate) is_deaf: bool,
    pub(crate) is_sick: bool,
}

pub(crate) struct World {
    random: Rng,
    content: Content,
    planted: Option<Planted>,
    now: u64,
    pub(crate) processes: Vec<Process>,
    /// When each node was down last.
    outages: [std::ops::Range<u64>; 3],
    events: Vec<Event>,
    /// The journal loses all events until this time.
    gap_ends: u64,
    pub(crate) rollout: Rollout,
    revision: u64,
    n_publications: usize,
    /// Decisions on their way to the store, each with its arrival and the revision that it rests on.
    writes: Vec<(u64, u64, Rollout)>,
    leader: usize,
    /// The watch of the leader, and the number of events that it has read.
    driver: Option<(Watch, usize)>,
    elected_at: u64,
    has_bad_sign: bool,
    pub(crate) check: Option<bool>,
    pub(crate) has_bridge: bool,
}

impl World {
    /// Twenty processes, and a rollout at its first step.
    pub(crate) fn new(seed: u64, content: Content, planted: Option<Planted>) -> Self {
        let mut random = Rng::with_seed(seed);
        let process = |n: usize| Process {
            ip: format!("10.0.0.{}", 10 + n),
            node: n % 3,
            is_fragile: random.u8(..3) == 0,
            ..Process::default()
        };
        let plan = RolloutPlan {
            wait: Some(Span(WAIT)),
            health_path: Some("/health".into()),
            ..RolloutPlan::default()
        };
        let now = 1_000_000;
        let mut world = World {
            processes: (0..20).map(process).collect(),
            rollout: Rollout::new(Plan::new(&plan).unwrap(), Time(now)),
            random,
            content,
            planted,
            now,
            outages: Default::default(),
            events: Vec::new(),
            gap_ends: 0,
            revision: 0,
            n_publications: 0,
            writes: Vec::new(),
            leader: 0,
            driver: None,
            elected_at: 0,
            has_bad_sign: false,
            check: None,
            has_bridge: false,
        };
        world.rollout = world.rollout.start(&world.survey(true), Time(now)).unwrap();
        world
    }

    fn has(&self, planted: Planted) -> bool {
        self.planted == Some(planted)
    }

    fn is_down(&self, node: usize) -> bool {
        self.outages[node].contains(&self.now)
    }

    fn has_quorum(&self) -> bool {
        (0..3).filter(|node| self.is_down(*node)).count() < 2
    }

    pub(crate) fn is_over(&self) -> bool {
        self.rollout.state.has_ended() && self.writes.is_empty()
    }

    pub(crate) fn record(&mut self, process: usize, kind: &str, cause: &str) {
        let event = json!({
            "id": "", "time": Time(self.now), "kind": kind, "cause": cause, "repetitions": 1,
            "subject": {"type": "instance", "namespace": "n", "group": "g", "name": "s", "ip": self.processes[process].ip, "port": 80},
            "before": {"enabled": true}, "after": {"enabled": kind != "changed"},
        });
        if self.now >= self.gap_ends {
            self.events.push(serde_json::from_value(event).unwrap());
        }
    }

    /// Perhaps makes something happen that says nothing about the content.
    pub(crate) fn disturb(&mut self) {
        let (process, until) = (
            self.random.usize(..self.processes.len()),
            self.now + self.random.u64(300..9000),
        );
        match self.random.u32(..2000) {
            0..16 => self.kill_node(process % 3, until),
            16..50 => {
                self.processes[process].away_until = until;
                self.record(process, "down", "moveFailed");
            }
            50..70 => self.record(process, "changed", "operator"),
            70..90 => {
                self.record(process, "down", "deregistered");
                let ip = if self.random.bool() {
                    self.processes[process].ip.clone()
                } else {
                    format!("fd00::{:x}", self.now / TICK)
                };
                self.processes[process] = Process {
                    ip,
                    away_until: until,
                    stopped_until: until,
                    ..Process::default()
                };
            }
            90..94 => self.gap_ends = self.gap_ends.max(until),
            94..96 if self.rollout.state.is_gray() => {
                self.store(self.rollout.turned(State::Superseded, None, Time(self.now)));
                self.n_publications += 1;
            }
            _ => {}
        }
    }

    pub(crate) fn kill_node(&mut self, node: usize, until: u64) {
        self.outages[node] = self.now..until;
        if node == self.leader || !self.has_quorum() {
            (self.driver, self.leader, self.elected_at) = (None, (node + 1) % 3, self.now + 2000);
        }
        let lost = if self.has(Planted::LostNodeLooksLikeCrash) {
            "connectionClosed"
        } else {
            "nodeLost"
        };
        for index in 0..self.processes.len() {
            let process = &mut self.processes[index];
            if process.node == node {
                process.node = (node + 1) % 3;
                process.away_until = process.away_until.max(self.now + self.random.u64(..3000));
                if self.random.u8(..4) == 0 {
                    self.record(index, "down", lost);
                }
            }
        }
    }

    /// A person who knows the truth looks at a paused rollout now and then.
    pub(crate) fn operate(&mut self) {
        if self.rollout.state == State::Paused
            && self.random.u8(..20) == 0
            && (0..3).all(|node| !self.is_down(node))
        {
            self.act(if self.has_bad_sign {
                RolloutAction::Abort
            } else {
                RolloutAction::Resume
            });
        }
    }

    pub(crate) fn act(&mut self, action: RolloutAction) {
        if let Ok(next) = self.rollout.act(action, None, &self.survey(true), Time(self.now)) {
            self.store(next);
        }
    }

    fn store(&mut self, next: Rollout) {
        self.n_publications +=
            usize::from(next.state == State::Watching && self.rollout.state != State::Watching);
        self.rollout = serde_json::from_value(serde_json::to_value(next).unwrap()).unwrap();
        self.revision += 1;
    }

    pub(crate) fn tick(&mut self) -> Result<(), &'static str> {
        self.now += TICK;
        (0..self.processes.len()).for_each(|index| self.live(index));
        if self.has_quorum() && self.now >= self.elected_at && !self.is_down(self.leader) {
            self.lead()?;
        }
        let arrived: Vec<_> = self
            .writes
            .extract_if(.., |(arrival, ..)| *arrival <= self.now)
            .collect();
        for (_, revision, next) in arrived {
            if revision == self.revision || self.has(Planted::StoreTakesOldRevisions) {
                self.store(next);
            }
        }
        match self.rollout.state {
            _ if self.n_publications > 1 => Err(TWO_CONTENTS),
            State::Withdrawn if !self.has_bad_sign => Err(GOOD_WITHDRAWN),
            _ => Ok(()),
        }
    }

    fn is_connected(&self, process: &Process) -> bool {
        self.now >= process.away_until.max(process.stopped_until) && !self.is_down(process.node)
    }

    fn live(&mut self, index: usize) {
        if !self.is_connected(&self.processes[index]) || self.random.bool() {
            return;
        }
        let process = &mut self.processes[index];
        process.has_content |= !process.is_deaf && self.rollout.chosen.contains_key(process.ip.as_str());
        match self.content {
            _ if !process.has_content || !process.is_fragile => {}
            Content::Sickens => (process.is_sick, self.has_bad_sign) = (true, true),
            Content::Crashes if self.random.u8(..10) == 0 => {
                (process.is_fragile, process.stopped_until, self.has_bad_sign) =
                    (false, self.now + 500, true);
                self.record(index, "down", "connectionClosed");
            }
            Content::Crashes | Content::Good => {}
        }
    }

    pub(crate) fn survey(&self, with_next: bool) -> Survey {
        let silent = (0..3).find(|node| self.is_down(*node) && !self.has(Planted::SilentMembersAreIgnored));
        let mut survey = Survey {
            began: self.now,
            silent_member: silent.map(|node| node.to_string()),
            check: self.check,
            has_bridge: self.has_bridge,
            ..Survey::default()
        };
        for process in self
            .processes
            .iter()
            .filter(|process| self.now >= process.stopped_until)
        {
            let address = Address {
                listens: self.is_connected(process),
                is_behind: !process.has_content,
                ports: [80].into(),
                has_healthy_instance: true,
                ..Address::default()
            };
            survey.addresses.insert(process.ip.as_str().into(), address);
        }
        for (ip, port) in self.rollout.probes(&survey, with_next) {
            if !self.has(Planted::NoProbeBeforeStep)
                || self.rollout.step() == 0
                || self.rollout.chosen.contains_key(&ip)
            {
                let passes = self
                    .processes
                    .iter()
                    .any(|process| process.ip == ip && !process.is_sick);
                survey.addresses.get_mut(&ip).unwrap().probes.insert(port, passes);
            }
        }
        survey
    }

    fn lead(&mut self) -> Result<(), &'static str> {
        let now = Clocks {
            mono: self.now,
            wall: Time(self.now),
        };
        let since = if self.has(Planted::NewLeaderSkipsHistory) {
            now.wall
        } else {
            self.rollout.judged_until
        };
        let n_judged = self.events.partition_point(|event| event.time < since);
        let (mut watch, n_read) = self.driver.take().unwrap_or((Watch::default(), n_judged));
        self.events[n_read..]
            .iter()
            .for_each(|event| watch.note(&self.rollout, event));
        if !self.has(Planted::GapsAreIgnored) {
            watch.note_gap(Time(self.gap_ends.min(self.now)));
        }
        if self.now.is_multiple_of(SURVEY_PERIOD) {
            watch.observe(
                &self.rollout,
                self.survey(watch.is_due(&self.rollout, self.now)),
                now,
            );
        }
        let next = watch.decide(&self.rollout, now);
        self.driver = Some((watch, self.events.len()));
        let Some(next) = next else { return Ok(()) };
        let is_blind = self
            .outages
            .iter()
            .any(|down| down.start + SURVEY_PERIOD < self.now && self.now < down.end);
        match next.step() > self.rollout.step() {
            true if self.has_bad_sign => return Err(AFTER_BAD_SIGN),
            true if is_blind => return Err(BLIND),
            _ => {}
        }
        let delay = if self.random.u8(..4) == 0 {
            self.random.u64(..8000)
        } else {
            0
        };
        self.writes.push((self.now + delay, self.revision, next));
        Ok(())
    }

    /// Lets time pass in a scene, whose failures the test makes itself.
    pub(crate) fn pass(&mut self, millis: u64) {
        for _ in 0..millis / TICK {
            assert!(matches!(self.tick(), Ok(()) | Err(GOOD_WITHDRAWN)));
        }
    }
}
