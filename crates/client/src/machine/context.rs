//! What all parts of the state machine share: the time, the timers, the agenda and the outgoing actions.

use std::collections::VecDeque;
use std::time::Duration;

use crate::error::{Error, Result};
use crate::machine::agenda::{Agenda, Flight, Job};
use crate::machine::message::{Action, CallId, RequestId, Response, Settings, Topic, Value};
use crate::machine::timers::Timers;
use crate::model::names::ServiceName;
use crate::model::status::{Counters, Origin, Transport};

/// Pause after the first failure. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
/// Time from a subscription to its first check.
pub(crate) const FIRST_CHECK: Duration = Duration::from_secs(1);
/// Time between the checks that follow.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_secs(6);
/// Longest time between two checks.
pub(crate) const MAX_CHECK_INTERVAL: Duration = Duration::from_mins(1);
/// Most values that are kept in memory for topics without a watcher.
const MAX_REMEMBERED: usize = 256;

/// A time at which something ends or begins, whether or not the client is connected.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Alarm {
    /// Try the next server, or give up the present attempt.
    Connect,
    Resolve,
    /// Close the former connection.
    Retire,
    ScanFailover,
    Request(RequestId),
    Call(CallId),
    /// Show an empty list that was held back.
    EmptyList(ServiceName),
    /// Stop, although not all instances are deregistered.
    Stop,
}

/// The shared state.
#[derive(Debug)]
pub(crate) struct Context {
    pub(crate) now: Duration,
    pub(crate) settings: Settings,
    pub(crate) agenda: Agenda,
    pub(crate) alarms: Timers<Alarm>,
    pub(crate) actions: VecDeque<Action>,
    pub(crate) counters: Counters,
    pub(crate) random: fastrand::Rng,
    /// Whether all servers were tried in vain.
    pub(crate) is_offline: bool,
    /// The last failure that a retry may cure. Calls report it at their deadline.
    pub(crate) last_error: Option<Error>,
    /// Values of topics without a watcher, the oldest first.
    remembered: VecDeque<(Topic, Value)>,
}

impl Context {
    pub(crate) fn new(settings: Settings) -> Self {
        Context {
            now: Duration::ZERO,
            random: fastrand::Rng::with_seed(settings.seed),
            settings,
            agenda: Agenda::default(),
            alarms: Timers::default(),
            actions: VecDeque::new(),
            counters: Counters::default(),
            is_offline: false,
            last_error: None,
            remembered: VecDeque::new(),
        }
    }

    pub(crate) fn is_grpc(&self) -> bool {
        self.settings.transport == Transport::Grpc
    }

    pub(crate) fn act(&mut self, action: Action) {
        self.actions.push_back(action);
    }

    /// Makes a job due after this time, unless it is due earlier.
    pub(crate) fn schedule(&mut self, job: Job, after: Duration) {
        self.agenda.schedule(job, self.now + after);
    }

    /// Sets an alarm after this time, unless it is set earlier.
    pub(crate) fn alarm(&mut self, alarm: Alarm, after: Duration) {
        self.alarms.no_later_than(alarm, self.now + after);
    }

    pub(crate) fn set_deadline(&mut self, call: CallId) {
        self.alarm(Alarm::Call(call), self.settings.call_timeout);
    }

    pub(crate) fn done(&mut self, call: CallId, result: Result<Response>) {
        self.alarms.remove(&Alarm::Call(call));
        self.act(Action::Done(call, result));
    }

    pub(crate) fn deadline_error(&self) -> Error {
        self.last_error.clone().unwrap_or(Error::Timeout)
    }

    /// Stops waiting for a response.
    pub(crate) fn cancel(&mut self, id: RequestId) -> Option<Flight> {
        let flight = self.land(id)?;
        self.act(Action::Cancel(id));
        Some(flight)
    }

    /// Takes a request off the agenda. `None` if it was given up before.
    pub(crate) fn land(&mut self, id: RequestId) -> Option<Flight> {
        self.alarms.remove(&Alarm::Request(id));
        self.agenda.finish(id, self.now)
    }

    /// The pause after `n_failures` failures in a row: exponential, at most `longest`, with jitter.
    pub(crate) fn backoff(&mut self, n_failures: u32, longest: Duration) -> Duration {
        self.jittered((FIRST_PAUSE * (1 << n_failures.saturating_sub(1).min(16))).min(longest))
    }

    /// Up to a fifth less, so that clients and their services do not all ask at once.
    pub(crate) fn jittered(&mut self, time: Duration) -> Duration {
        time.mul_f64(1.0 - self.random.f64() / 5.0)
    }

    /// Keeps the value of a topic without a watcher. Returns whether it is new.
    pub(crate) fn remember(&mut self, topic: &Topic, value: &Value) -> bool {
        let at = self.remembered.iter().position(|(known, _)| known == topic);
        let former = at.and_then(|at| self.remembered.remove(at));
        if self.remembered.len() == MAX_REMEMBERED {
            self.remembered.pop_front();
        }
        self.remembered.push_back((topic.clone(), value.clone()));
        former.is_none_or(|(_, former)| former != *value)
    }

    pub(crate) fn remembered(&self, topic: &Topic) -> Option<Value> {
        let (_, value) = self.remembered.iter().find(|(known, _)| known == topic)?;
        Some(value.clone())
    }

    /// Marks and counts a value that stands in for the response of a server.
    pub(crate) fn stand_in(&mut self, copy: Value) -> Value {
        self.counters.snapshot_reads += 1;
        copy.with_origin(Origin::Snapshot)
    }
}

/// The time until the next check, if the one that came after `interval` has found nothing: 6 s, 12 s, ... 60 s.
pub(crate) fn longer_check_interval(interval: Duration) -> Duration {
    (interval * 2).clamp(CHECK_INTERVAL, MAX_CHECK_INTERVAL)
}
