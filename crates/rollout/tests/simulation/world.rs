//! Processes, three nodes, a journal and a store. What the processes get is all that is judged.

use std::collections::BTreeSet;
use std::ops::Range;

use fastrand::Rng;
use rollcall_api_types::Time;
use rollcall_api_types::events::Event;
use rollcall_api_types::rollouts::{RolloutAction, RolloutState as State};
use rollcall_core::model::audience::{self, Channel, EVERYBODY};
use rollcall_rollout::{Obstacle, Plan, Rollout, Trace};
use serde_json::{Value, json};

use crate::fleet::{App, Harm, Layout, Phase, Process};
use crate::leader::Leader;

pub(crate) const SPREAD: &str = "a bad content has reached a second unit of an application";
pub(crate) const BAD_PROMOTED: &str = "a bad content was promoted";
pub(crate) const BLIND: &str = "a step has begun while a member was silent";
pub(crate) const GOOD_WITHDRAWN: &str = "a good content was withdrawn";
pub(crate) const TWO_CONTENTS: &str = "two contents have replaced one base version";

pub(crate) const WAIT: u64 = 4_000;
pub(crate) const TICK: u64 = 100;

/// A fault in what surrounds the state machine.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Planted {
    NewLeaderSkipsHistory,
    GapsAreIgnored,
    SilentMembersAreIgnored,
    LostNodeLooksLikeCrash,
    StoreTakesOldRevisions,
    EndsLeaveNoTrace,
    NodesServeByAddress,
    ApplicationsLookAlike,
}

pub(crate) struct World {
    pub(crate) random: Rng,
    pub(crate) planted: Option<Planted>,
    pub(crate) now: u64,
    layout: Layout,
    pub(crate) apps: Vec<App>,
    pub(crate) processes: Vec<Process>,
    /// Numbers new connections and addresses.
    n_made: usize,
    /// When each node was down last.
    pub(crate) outages: [Range<u64>; 3],
    pub(crate) events: Vec<Event>,
    /// Each with its node. `None` when that has lost it.
    pub(crate) traces: Vec<(usize, Option<Trace>)>,
    /// True while the nodes take each closed connection for a move.
    pub(crate) is_unresponsive: bool,
    /// Those that no leader has read. A node may lose them later.
    pub(crate) supposed_moves: Vec<Trace>,
    /// The journal loses all events until this time.
    pub(crate) gap_ends: u64,
    /// Until this time, the members also tell of an answered poll of each client that polls.
    pub(crate) former_polls_end: u64,
    pub(crate) rollout: Rollout,
    audience: BTreeSet<String>,
    pub(crate) revision: u64,
    n_publications: usize,
    /// Decisions on their way to the store, each with its arrival and the revision that it rests on.
    pub(crate) writes: Vec<(u64, u64, Rollout)>,
    pub(crate) leader: Leader,
    pub(crate) check: Option<bool>,
    /// For each application, who has got the content: processes, or the addresses of long polls.
    pub(crate) reached: Vec<BTreeSet<String>>,
    /// For each application, how often a disturbance has taken away a process that had the content.
    n_lost: Vec<usize>,
    has_done_harm: bool,
    /// The addresses at which a process with the content has deregistered.
    restarted: BTreeSet<String>,
    /// What has happened, for the report of a failed run.
    pub(crate) log: Vec<String>,
    /// True when a deployment may look like a failure: the rollout has not seen its deregistration after the fetch, or an
    /// address has restarted twice.
    pub(crate) is_alarm_excusable: bool,
}

impl World {
    /// Processes that have the former content, and a rollout before its start. The plan has a health path unless it says "".
    pub(crate) fn new(seed: u64, layout: Layout, apps: &[App], mut plan: Value) -> Self {
        plan["wait"] = json!(format!("{WAIT}ms"));
        plan["healthPath"] = plan.get("healthPath").cloned().unwrap_or(json!("/health"));
        let now = 1_000_000;
        let of_apps = apps
            .iter()
            .enumerate()
            .flat_map(|(number, app)| vec![number; app.size]);
        let processes = of_apps
            .enumerate()
            .map(|(number, app)| Process::new(layout, app, apps[app].polls, number));
        let processes: Vec<_> = processes.collect();
        World {
            random: Rng::with_seed(seed),
            planted: None,
            now,
            layout,
            apps: apps.to_vec(),
            n_made: processes.len(),
            processes,
            outages: Default::default(),
            events: Vec::new(),
            traces: Vec::new(),
            is_unresponsive: false,
            supposed_moves: Vec::new(),
            gap_ends: 0,
            former_polls_end: 0,
            rollout: Rollout::new(
                Plan::new(&serde_json::from_value(plan).unwrap()).unwrap(),
                Time(now),
            ),
            audience: BTreeSet::new(),
            revision: 0,
            n_publications: 0,
            writes: Vec::new(),
            leader: Leader::default(),
            check: None,
            reached: vec![BTreeSet::new(); apps.len()],
            n_lost: vec![0; apps.len()],
            has_done_harm: false,
            restarted: BTreeSet::new(),
            log: Vec::new(),
            is_alarm_excusable: false,
        }
    }

    pub(crate) fn start(&mut self) -> Result<(), Obstacle> {
        let started = self.rollout.start(&self.survey(true), Time(self.now))?;
        self.store(started);
        Ok(())
    }

    pub(crate) fn has(&self, planted: Planted) -> bool {
        self.planted == Some(planted)
    }

    pub(crate) fn is_down(&self, node: usize) -> bool {
        self.outages[node].contains(&self.now)
    }

    pub(crate) fn has_quorum(&self) -> bool {
        (0..3).filter(|node| self.is_down(*node)).count() < 2
    }

    pub(crate) fn listens(&self, process: &Process) -> bool {
        !matches!(process.phase, Phase::Stopped(_))
            && self.now >= process.away_until
            && !self.is_down(process.node)
    }

    pub(crate) fn is_registered(&self, process: &Process) -> bool {
        process.phase == Phase::Up && self.apps[process.app].registers
    }

    /// The processes that have the content now.
    pub(crate) fn holders(&self) -> Vec<usize> {
        (0..self.processes.len())
            .filter(|index| self.processes[*index].has_content)
            .collect()
    }

    pub(crate) fn is_over(&self) -> bool {
        let is_published = self.rollout.state == State::Promoted;
        let mut running = self
            .processes
            .iter()
            .filter(|process| !matches!(process.phase, Phase::Stopped(_)));
        self.rollout.state.has_ended()
            && self.writes.is_empty()
            && running.all(|process| process.has_content == is_published)
    }

    pub(crate) fn record(&mut self, index: usize, kind: &str, cause: &str) {
        let Process { app, host, port, .. } = &self.processes[index];
        let event = json!({
            "id": "", "time": Time(self.now), "kind": kind, "cause": cause, "repetitions": 1,
            "subject": {"type": "instance", "namespace": "n", "group": "g", "name": format!("s{app}"), "ip": host, "port": port},
            "before": {"enabled": true}, "after": {"enabled": kind != "changed"},
        });
        self.log.push(format!(
            "{} {kind} {cause} {host}:{port}, gap until {}",
            self.now, self.gap_ends
        ));
        if self.now >= self.gap_ends && self.apps[*app].registers {
            self.events.push(serde_json::from_value(event).unwrap());
        }
    }

    pub(crate) fn trace(&mut self, index: usize, has_ended: bool) {
        let process = &self.processes[index];
        let trace = Trace {
            has_ended,
            ip: process.ip.as_str().into(),
            channel: process.channel,
            time: Time(self.now),
        };
        if process.has_content && self.listens(process) && !self.has(Planted::EndsLeaveNoTrace) {
            match has_ended && self.is_unresponsive {
                true => self.supposed_moves.push(trace),
                false => self.traces.push((process.node, Some(trace))),
            }
        }
    }

    /// Gives a process a new connection.
    pub(crate) fn reconnect(&mut self, index: usize) {
        self.n_made += 1;
        if let Channel::Connection(number) = &mut self.processes[index].channel {
            *number = self.n_made as u64;
        }
    }

    fn note_loss(&mut self, index: usize) {
        let process = &self.processes[index];
        self.n_lost[process.app] += usize::from(process.has_content);
    }

    /// Ends a process, which starts again at `restart`.
    pub(crate) fn end(&mut self, index: usize, leaves_trace: bool, restart: u64) {
        let is_poll = self.processes[index].channel == Channel::Http;
        if leaves_trace || !is_poll {
            self.trace(index, true);
        }
        if self.processes[index].phase == Phase::Up && !is_poll && !self.is_unresponsive {
            self.record(index, "down", "connectionClosed");
        }
        self.processes[index].phase = Phase::Stopped(restart);
        self.processes[index].has_content = false;
    }

    /// Replaces a process in an orderly way.
    pub(crate) fn deploy(&mut self, index: usize, relocates: bool) {
        self.record(index, "down", "deregistered");
        let process = &self.processes[index];
        let is_second = process.has_content && !self.restarted.insert(process.ip.clone());
        self.is_alarm_excusable |= is_second || self.now < self.gap_ends;
        self.processes[index].phase = Phase::Draining(self.now + 300);
        self.processes[index].relocates = relocates;
    }

    /// Perhaps makes something happen that says nothing about the content.
    pub(crate) fn disturb(&mut self) {
        let index = self.random.usize(..self.processes.len());
        let until = self.now + self.random.u64(300..9000);
        let is_quiet = self.processes.iter().all(|process| process.phase == Phase::Up);
        match self.random.u32(..2000) {
            0..10 => self.kill_node(index % 3, until),
            10..30 if is_quiet => {
                self.note_loss(index);
                self.reconnect(index);
                self.processes[index].away_until = self.now + self.random.u64(..2000);
                self.record(index, "down", "moveFailed");
            }
            30..50 => self.record(index, "changed", "operator"),
            // A process that is not joined with an instance cannot end in an orderly way.
            50..70
                if is_quiet
                    && self.is_registered(&self.processes[index])
                    && self.processes[index].ip != crate::fleet::PROXY =>
            {
                self.note_loss(index);
                let relocates = self.random.bool();
                self.deploy(index, relocates);
            }
            70..74 => self.gap_ends = self.gap_ends.max(until),
            74..76 if self.rollout.state.is_gray() => {
                self.store(self.rollout.turned(State::Superseded, None, Time(self.now)));
                self.n_publications += 1;
            }
            _ => {}
        }
    }

    pub(crate) fn kill_node(&mut self, node: usize, until: u64) {
        self.log.push(format!(
            "{} node {node} is down until {until}; {} leads",
            self.now, self.leader.node
        ));
        self.outages[node] = self.now..until;
        if node == self.leader.node || !self.has_quorum() {
            self.leader = Leader::elected((node + 1) % 3, self.now + 2000);
        }
        let lost = self.traces.iter_mut().filter(|(at, _)| *at == node);
        lost.for_each(|(_, trace)| *trace = None);
        let cause = if self.has(Planted::LostNodeLooksLikeCrash) {
            "connectionClosed"
        } else {
            "nodeLost"
        };
        for index in 0..self.processes.len() {
            if self.processes[index].node == node {
                self.note_loss(index);
                self.reconnect(index);
                self.processes[index].node = (node + 1) % 3;
                self.processes[index].away_until = self.now + self.random.u64(..3000);
                if self.random.u8(..4) == 0 {
                    self.record(index, "down", cause);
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
            self.act(if self.has_done_harm {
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

    pub(crate) fn store(&mut self, next: Rollout) {
        self.n_publications +=
            usize::from(next.state == State::Promoted && self.rollout.state != State::Promoted);
        self.rollout = serde_json::from_str(&serde_json::to_string(&next).unwrap()).unwrap();
        self.revision += 1;
        let entries = match next.state {
            State::Promoted => EVERYBODY.into(),
            state if state.is_gray() => next.audience(),
            _ => audience::NOBODY.into(),
        };
        self.log
            .push(format!("{} {}: {entries:.200}", self.now, next.summary()));
        let served = |entry| match self.has(Planted::NodesServeByAddress) {
            true => audience::parts(entry).0.to_owned(),
            false => str::to_owned(entry),
        };
        self.audience = entries.split(',').map(served).collect();
        let is_leaving = |process: &Process| matches!(process.phase, Phase::Draining(_));
        self.is_alarm_excusable |= next.state == State::Running && self.processes.iter().any(is_leaving);
    }

    pub(crate) fn tick(&mut self) -> Result<(), &'static str> {
        self.now += TICK;
        (0..self.processes.len()).for_each(|index| self.live(index));
        self.lead()?;
        let arrived: Vec<_> = self
            .writes
            .extract_if(.., |(arrival, ..)| *arrival <= self.now)
            .collect();
        for (_, revision, next) in arrived {
            if revision == self.revision || self.has(Planted::StoreTakesOldRevisions) {
                self.store(next);
            }
        }
        let has_spread = |number: usize| {
            self.apps[number].harm != Harm::None && self.reached[number].len() > 1 + self.n_lost[number]
        };
        match self.rollout.state {
            _ if self.n_publications > 1 => Err(TWO_CONTENTS),
            _ if (0..self.apps.len()).any(has_spread) => Err(SPREAD),
            State::Promoted if self.has_done_harm && self.n_lost.iter().all(|n_lost| *n_lost == 0) => {
                Err(BAD_PROMOTED)
            }
            State::Withdrawn if !self.has_done_harm && !self.is_alarm_excusable => Err(GOOD_WITHDRAWN),
            _ => Ok(()),
        }
    }

    /// Lets a process read the configuration. Returns true if it gets the content anew.
    fn fetch(&mut self, index: usize) -> bool {
        let process = &mut self.processes[index];
        let entries = [EVERYBODY, &process.ip, &process.channel.entry(&process.ip)];
        let gets_content = !process.is_deaf && entries.iter().any(|entry| self.audience.contains(*entry));
        let is_new = !std::mem::replace(&mut process.has_content, gets_content) && gets_content;
        if is_new {
            let unit = if process.channel == Channel::Http {
                process.ip.clone()
            } else {
                index.to_string()
            };
            self.log.push(format!(
                "{} process {index} at node {} fetches",
                self.now, process.node
            ));
            self.reached[process.app].insert(unit);
            self.is_alarm_excusable |= matches!(process.phase, Phase::Draining(_));
            self.trace(index, false);
        }
        is_new
    }

    fn live(&mut self, index: usize) {
        let Process { app, phase, .. } = self.processes[index];
        let harm = self.apps[app].harm;
        match phase {
            Phase::Draining(at) if at <= self.now => self.end(index, true, self.now + 1000),
            Phase::Starting(at) if at <= self.now => self.processes[index].phase = Phase::Up,
            Phase::Stopped(at) if at <= self.now => {
                self.reconnect(index);
                if self.processes[index].relocates {
                    self.processes[index] = Process::new(self.layout, app, self.apps[app].polls, self.n_made);
                    // A process that starts at a chosen address belongs to its unit.
                    self.n_lost[app] += usize::from(self.audience.contains(&self.processes[index].ip));
                }
                self.processes[index].phase = Phase::Starting(self.now + 1000);
                if self.listens(&self.processes[index]) && self.fetch(index) && harm == Harm::StopsStart {
                    self.has_done_harm = true;
                    self.processes[index].phase = Phase::Stopped(self.now + 1500);
                    self.processes[index].has_content = false;
                }
            }
            _ => {}
        }
        if !self.listens(&self.processes[index]) {
            return;
        }
        let is_new = self.random.bool() && self.fetch(index);
        let process = &self.processes[index];
        if !process.has_content || matches!(harm, Harm::None | Harm::StopsStart) {
            return;
        }
        self.has_done_harm = true;
        match harm {
            Harm::CrashesAtFetch => self.end(index, false, self.now + 1000),
            Harm::Crashes if self.random.u8(..3) == 0 => self.end(index, true, self.now + 1000),
            Harm::Exits if process.phase == Phase::Up => self.deploy(index, false),
            Harm::Flickers if is_new => self.record(index, "unhealthy", "registered"),
            _ => {}
        }
    }

    /// Lets time pass in a scene, whose failures the test makes itself.
    pub(crate) fn pass(&mut self, millis: u64) {
        for _ in 0..millis / TICK {
            let result = self.tick();
            std::assert_matches!(result, Ok(()) | Err(GOOD_WITHDRAWN), "{result:?}");
        }
    }
}
