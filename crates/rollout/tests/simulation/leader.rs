//! The driver of the leader, around the real state machine.

use std::collections::BTreeSet;

use rollcall_api_types::{MissingMember, MissingReason, Time};
use rollcall_core::ServiceKey;
use rollcall_rollout::{
    Clocks, Endpoint, Join, Listener, Publisher, Registration, Survey, Watch, WatchedServices,
};

use crate::fleet::{Harm, Process};
use crate::world::{BLIND, Planted, World};

const SURVEY_PERIOD: u64 = 500;
const TRACE_PERIOD: u64 = 200;

#[derive(Default)]
pub(crate) struct Leader {
    pub(crate) node: usize,
    since: u64,
    pub(crate) watch: Watch,
    /// The number of events that it has read.
    n_events: Option<usize>,
    n_traces: usize,
}

impl Leader {
    pub(crate) fn elected(node: usize, since: u64) -> Self {
        Leader {
            node,
            since,
            ..Leader::default()
        }
    }
}

pub(crate) fn services() -> WatchedServices {
    WatchedServices::new("n", &[])
}

impl World {
    fn name_of(&self, process: &Process) -> Option<smol_str::SmolStr> {
        let is_named = self.apps[process.app].is_named && !self.has(Planted::ApplicationsLookAlike);
        is_named.then(|| format!("app{}", process.app).into())
    }

    fn missing(&self) -> Vec<MissingMember> {
        let silent = (0..3).filter(|node| self.is_down(*node) && !self.has(Planted::SilentMembersAreIgnored));
        let member = |node: usize| MissingMember {
            node: node.to_string(),
            reason: MissingReason::Silent,
        };
        silent.map(member).collect()
    }

    fn joined(&self) -> Survey {
        let listening = self.processes.iter().filter(|process| self.listens(process));
        let listener = |process: &Process| Listener {
            ip: process.ip.as_str().into(),
            remote_ip: process.remote_ip.as_deref().map(Into::into),
            channel: process.channel,
            application: self.name_of(process).or(Some("unknown".into())),
            configurations: self.apps[process.app].configurations
                * u64::from(!self.has(Planted::ApplicationsLookAlike)),
            has_content: process.has_content,
            is_answered: false,
        };
        let has_former_poll =
            |process: &&Process| self.apps[process.app].polls && self.now < self.former_polls_end;
        let former_polls = listening.clone().filter(has_former_poll).map(|process| Listener {
            is_answered: true,
            ..listener(process)
        });
        let listeners: Vec<_> = listening.map(listener).chain(former_polls).collect();
        let services = services();
        let mut join = Join::new(&self.rollout, &services, &listeners, self.missing());
        let registered = self
            .processes
            .iter()
            .filter(|process| self.is_registered(process));
        let connected = registered
            .clone()
            .filter(|process| !self.apps[process.app].polls && self.now >= process.publisher_away_until);
        let publisher = |process: &Process| Publisher {
            ip: process.ip.as_str().into(),
            remote_ip: process.remote_ip.as_deref().map(Into::into),
            application: self.name_of(process),
            endpoints: [Endpoint::new(&process.host, process.port)].into(),
        };
        join.add_publishers(&connected.map(publisher).collect::<Vec<_>>());
        let keys: Vec<_> = (0..self.apps.len())
            .map(|app| ServiceKey::new("n", "g", &format!("s{app}")))
            .collect();
        for process in registered {
            join.add_instance(Registration {
                service: &keys[process.app],
                ip: &process.host,
                port: process.port,
                cluster: "",
                is_healthy: true,
                is_enabled: true,
            });
        }
        join.finish()
    }

    pub(crate) fn survey(&self, looks_ahead: bool) -> Survey {
        let mut survey = self.joined();
        survey.began = self.now;
        survey.check = self.check;
        survey.looks_ahead = looks_ahead;
        let suffers = |process: &Process, harm| process.has_content && self.apps[process.app].harm == harm;
        let is_drained = self
            .processes
            .iter()
            .any(|process| suffers(process, Harm::DrainsDatabase));
        let passes = |process: &&Process| {
            self.apps[process.app].has_path
                && !is_drained
                && !process.is_sick
                && !suffers(process, Harm::Sickens)
        };
        let passing: BTreeSet<_> = self
            .processes
            .iter()
            .filter(passes)
            .map(|process| process.port)
            .collect();
        let targets = self.rollout.probes(&survey).into_iter();
        survey.set_probes(targets.map(|target| (target.clone(), passing.contains(&target.port()))));
        survey
    }

    pub(crate) fn clocks(&self) -> Clocks {
        Clocks {
            mono: self.now,
            wall: Time(self.now),
        }
    }

    fn read(&mut self, leader: &mut Leader) {
        let since = match self.has(Planted::NewLeaderSkipsHistory) {
            true => Time(self.now),
            false => Time(self.rollout.judged_until.0 - 10_000),
        };
        let n_read = leader.n_events.replace(self.events.len());
        for event in
            &self.events[n_read.unwrap_or_else(|| self.events.partition_point(|event| event.time < since))..]
        {
            leader
                .watch
                .note(&self.rollout, &services(), event, self.clocks());
        }
        if !self.has(Planted::GapsAreIgnored) {
            leader.watch.note_gap(Time(self.gap_ends.min(self.now)));
        }
        if self.now.is_multiple_of(TRACE_PERIOD) {
            leader
                .watch
                .note_supposed_moves(&self.rollout, &std::mem::take(&mut self.supposed_moves));
            let new = &self.traces[std::mem::replace(&mut leader.n_traces, self.traces.len())..];
            let traces: Vec<_> = new.iter().filter_map(|(_, trace)| trace.clone()).collect();
            let complete_until = self.missing().is_empty().then_some(self.now);
            leader
                .watch
                .note_traces(&self.rollout, &traces, complete_until, self.clocks());
        }
        if self.now.is_multiple_of(SURVEY_PERIOD) && self.rollout.is_served() {
            let survey = self.survey(leader.watch.must_look_ahead(&self.rollout, self.now));
            leader.watch.observe(&self.rollout, survey, self.clocks());
        }
    }

    pub(crate) fn lead(&mut self) -> Result<(), &'static str> {
        if !self.has_quorum() || self.now < self.leader.since || self.is_down(self.leader.node) {
            return Ok(());
        }
        let mut leader = std::mem::take(&mut self.leader);
        self.read(&mut leader);
        let next = leader.watch.decide(&self.rollout, self.clocks());
        self.leader = leader;
        let Some(next) = next else { return Ok(()) };
        let is_blind = self
            .outages
            .iter()
            .any(|down| down.start + SURVEY_PERIOD < self.now && self.now < down.end);
        if next.step() > self.rollout.step() && is_blind {
            return Err(BLIND);
        }
        let delay = if self.random.u8(..4) == 0 {
            self.random.u64(..8000)
        } else {
            0
        };
        self.writes.push((self.now + delay, self.revision, next));
        Ok(())
    }
}
