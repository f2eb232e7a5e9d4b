//! All decisions of the client, as one state machine without I/O, runtime or clock.
//!
//! Public for the simulation in this crate's tests only, and no part of the stable API.
//!
//! ```text
//! Input (wish, response, push, timeout) -> Machine::handle(now) -> Action (connect, send, show, save, done)
//! ```
//!
//! The machine keeps what the application wants, and what the server is known to have. A difference makes a job due,
//! and the job builds its request from the state at that moment. So there is no queue of writes to replay: the redo
//! after a reconnect only forgets what the server had.

mod agenda;
mod calls;
mod context;
mod failover;
mod listeners;
mod message;
mod record;
mod registrations;
mod timers;
mod watched;
mod watches;

use std::time::Duration;

use crate::error::{Error, Result};
use crate::machine::agenda::{Flight, Job};
use crate::machine::calls::Calls;
use crate::machine::context::{Alarm, Context};
use crate::machine::failover::Failover;
pub use crate::machine::message::{
    Action, CallId, Command, Input, LONG_POLL, LinkId, Listing, LocalCopies, Push, RegistrationId, Request,
    RequestId, Response, Settings, Topic, Value,
};
use crate::machine::registrations::Registrations;
use crate::machine::watches::Watches;
pub use crate::model::server::Server;
use crate::model::status::{ConnectionState, Counters};

/// Time without a response after which the client asks whether the server still serves.
const HEALTH_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Time between two scans of the failover folder.
const SCAN_INTERVAL: Duration = Duration::from_secs(2);
/// Time in which the instances of a new connection reach the other servers. The former connection is closed after it.
const REPLICATION_TIME: Duration = Duration::from_secs(2);

#[derive(Debug)]
enum Phase {
    Running,
    /// Deregistering. These calls wait for the end.
    Stopping(Vec<CallId>),
    Stopped,
}

/// The state of a client. Times are counted from its creation.
#[derive(Debug)]
pub struct Machine {
    cx: Context,
    failover: Failover,
    registrations: Registrations,
    watches: Watches,
    calls: Calls,
    phase: Phase,
}

impl Machine {
    /// A client that has done nothing yet. Its first timeout is due at once.
    pub fn new(settings: Settings) -> Self {
        let mut cx = Context::new(settings);
        if cx.settings.has_failover {
            cx.alarm(Alarm::ScanFailover, SCAN_INTERVAL);
        }
        Machine {
            failover: Failover::new(&mut cx),
            cx,
            registrations: Registrations::default(),
            watches: Watches::default(),
            calls: Calls::default(),
            phase: Phase::Running,
        }
    }

    /// Takes an input, and does all that is due.
    pub fn handle(&mut self, now: Duration, input: Input) {
        if matches!(self.phase, Phase::Stopped) {
            return;
        }
        self.cx.now = now;
        let was_offline = self.cx.is_offline;
        self.take(input);
        while let Some(alarm) = self.cx.alarms.pop_due(now) {
            self.ring(alarm);
        }
        if self.cx.is_offline && !was_offline {
            self.watches.went_offline(&mut self.cx);
            self.calls.went_offline(&mut self.cx, &self.watches);
        }
        self.send_due_requests();
        if self.failover.is_retiring() {
            if !self.registrations.needs_connection() {
                self.failover.retire(&mut self.cx);
            } else if self.registrations.is_confirmed() {
                self.cx.alarm(Alarm::Retire, REPLICATION_TIME);
            }
        }
        if matches!(self.phase, Phase::Stopping(_)) && self.registrations.is_confirmed() {
            self.stop(&Ok(Response::Done));
        }
    }

    /// The next action. The caller takes all of them after each input.
    pub fn poll_action(&mut self) -> Option<Action> {
        self.cx.actions.pop_front()
    }

    /// The time at which the machine needs [`Input::Timeout`].
    pub fn next_timeout(&self) -> Option<Duration> {
        let job = self.failover.link().and_then(|_| self.cx.agenda.next());
        let next = job.into_iter().chain(self.cx.alarms.next()).min();
        next.filter(|_| !matches!(self.phase, Phase::Stopped))
    }

    /// The state of the connection.
    pub fn connection(&self) -> ConnectionState {
        match self.phase {
            Phase::Stopped => ConnectionState::Closed,
            _ => self.failover.state(&self.cx),
        }
    }

    /// The counters that the machine knows.
    pub fn counters(&self) -> Counters {
        Counters {
            requests_in_flight: self.cx.agenda.in_flight().len() as u64,
            ..self.cx.counters
        }
    }

    fn take(&mut self, input: Input) {
        let cx = &mut self.cx;
        match input {
            Input::Command(command) => self.command(command),
            Input::Resolved(result) => self.failover.resolved(cx, result),
            Input::Connected(link) if self.failover.awaits(link) => {
                if self.failover.link().is_some() {
                    self.leave(Error::unreachable("the client moves to another server"), true);
                }
                self.failover.connected(&mut self.cx);
                self.cx.schedule(Job::HealthCheck, HEALTH_CHECK_INTERVAL);
            }
            Input::Disconnected(link, error) if self.failover.link() == Some(link) => {
                self.leave(error, false)
            }
            Input::Disconnected(link, error) => self.failover.attempt_failed(cx, link, &error),
            Input::Response(id, result) => {
                if let Some(flight) = cx.land(id) {
                    self.responded(flight, result);
                }
            }
            Input::Push(link, push) if self.failover.link() == Some(link) => self.pushed(push),
            Input::Scanned(files) => {
                for (topic, value) in files {
                    self.watches.set_failover(cx, &topic, value);
                }
                cx.alarm(Alarm::ScanFailover, SCAN_INTERVAL);
            }
            Input::Connected(_) | Input::Push(..) | Input::Timeout => {}
        }
    }

    fn command(&mut self, command: Command) {
        let cx = &mut self.cx;
        match (command, &mut self.phase) {
            (
                Command::Register {
                    call,
                    id,
                    service,
                    instances,
                    is_patient,
                },
                Phase::Running,
            ) => {
                self.registrations
                    .register(cx, call, is_patient, id, service, instances);
            }
            (Command::Register { call, .. }, _) => cx.done(call, Err(Error::Closed)),
            (Command::Deregister(call, id), _) => self.registrations.deregister(cx, call, id),
            (Command::Detach(id), _) => self.registrations.detach(id),
            (Command::Watch(call, topic, copies), _) => self.watches.watch(cx, call, topic, copies),
            (Command::Unwatch(topic), _) => self.watches.unwatch(cx, topic),
            (Command::Call(call, request, copies), _) => {
                self.calls.begin(cx, &self.watches, call, request, copies)
            }
            (Command::Shutdown(call), Phase::Stopping(calls)) => calls.extend(call),
            (Command::Shutdown(call), phase) => {
                *phase = Phase::Stopping(call.into_iter().collect());
                cx.alarm(Alarm::Stop, cx.settings.call_timeout);
                self.registrations.deregister_all(cx);
            }
        }
    }

    fn pushed(&mut self, push: Push) {
        self.cx.counters.pushes += 1;
        match push {
            Push::List(service, listing) => self.watches.pushed(&mut self.cx, &service, listing),
            Push::Changed(topic) => self.watches.changed(&mut self.cx, topic),
            Push::Redirect(target) => {
                self.cx.counters.redirects += 1;
                if let Some((host, port)) = target {
                    self.failover.prefer(&host, port);
                }
                self.failover.move_on(&mut self.cx);
            }
        }
    }

    fn ring(&mut self, alarm: Alarm) {
        let cx = &mut self.cx;
        match alarm {
            Alarm::Connect => self.failover.connect(cx),
            Alarm::Resolve => self.failover.resolve(cx),
            Alarm::Retire => self.failover.retire(cx),
            Alarm::ScanFailover => cx.act(Action::ScanFailover(self.watches.topics())),
            Alarm::Request(id) => {
                if let Some(flight) = cx.cancel(id) {
                    self.responded(flight, Err(Error::Timeout));
                }
            }
            Alarm::Call(call) => {
                // One of the three knows the call.
                let error = cx.deadline_error();
                self.registrations.fail(cx, call, error.clone());
                self.calls.fail(cx, &self.watches, call, error);
                self.watches.expire(cx, call);
            }
            Alarm::EmptyList(service) => self.watches.release_empty_list(cx, &service),
            Alarm::Stop => {
                let error = cx.deadline_error();
                self.stop(&Err(error));
            }
        }
    }

    fn send_due_requests(&mut self) {
        let Some(link) = self.failover.link() else { return };
        let cx = &mut self.cx;
        while let Some(job) = cx.agenda.pop_due(cx.now) {
            let request = match &job {
                Job::HealthCheck => Some(Request::HealthCheck),
                Job::Listen(batch) => self.watches.listen_request(cx, *batch),
                Job::Write(key) => self.registrations.request(cx, key),
                Job::Call(call) => self.calls.request(*call),
                Job::Refresh(topic) => self.watches.request(cx, topic),
            };
            let Some(request) = request else { continue };
            let is_long_poll = matches!(job, Job::Listen(_)) && !cx.is_grpc();
            let timeout = cx.settings.request_timeout + if is_long_poll { LONG_POLL } else { Duration::ZERO };
            let id = cx.agenda.start(job, request.clone(), cx.now);
            cx.alarm(Alarm::Request(id), timeout);
            cx.counters.requests += 1;
            cx.act(Action::Send(link, id, request));
        }
    }

    /// Hands a result to its job, and judges the server by it.
    fn responded(&mut self, flight: Flight, result: Result<Response>) {
        let is_health_check = flight.job == Job::HealthCheck;
        // A request that changes what a connection holds may be applied late, after its successor. A new connection
        // rules that out.
        let binds_connection = match &flight.job {
            Job::Write(key) => key.is_ephemeral,
            Job::Refresh(_) => !matches!(flight.request, Request::Query(_)),
            Job::Listen(_) => true,
            Job::HealthCheck | Job::Call(_) => false,
        };
        let error = result.as_ref().err().cloned();
        self.deliver(flight, result);
        let cx = &mut self.cx;
        let Some(error) = error else {
            cx.agenda.unschedule(&Job::HealthCheck);
            return cx.schedule(Job::HealthCheck, HEALTH_CHECK_INTERVAL);
        };
        let must_leave = match error {
            _ if is_health_check => true,
            Error::Unreachable { .. } => true,
            Error::Timeout => binds_connection || !cx.is_grpc(),
            _ => false,
        };
        if !must_leave
            && matches!(error, Error::Unavailable { .. })
            && self.failover.is_too_often_unavailable(cx)
        {
            self.failover.move_on(cx);
        }
        if must_leave {
            self.leave(error, true);
        } else if error.is_retryable() {
            cx.last_error = Some(error);
            cx.schedule(Job::HealthCheck, Duration::ZERO);
        }
    }

    fn deliver(&mut self, flight: Flight, result: Result<Response>) {
        let cx = &mut self.cx;
        cx.counters.failed_requests += u64::from(result.is_err());
        match flight.job.clone() {
            Job::HealthCheck => {}
            Job::Listen(batch) => self.watches.listen_finished(cx, batch, &flight, result),
            Job::Write(key) => self.registrations.finished(cx, &key, flight, &result),
            Job::Call(call) => self.calls.finished(cx, &self.watches, call, result),
            Job::Refresh(topic) => self.watches.finished(cx, &topic, &flight, result),
        }
    }

    /// Gives up the link, and prepares the redo. A connection that `may_be_open` keeps its instances listed meanwhile.
    fn leave(&mut self, error: Error, may_be_open: bool) {
        let overlaps = may_be_open && self.registrations.needs_connection();
        self.failover.leave(&mut self.cx, &error, overlaps);
        let lost = if matches!(error, Error::Unreachable { .. }) {
            error.clone()
        } else {
            Error::unreachable(&error)
        };
        for id in self.cx.agenda.in_flight().collect::<Vec<_>>() {
            if let Some(flight) = self.cx.cancel(id) {
                self.deliver(flight, Err(lost.clone()));
            }
        }
        self.cx.last_error = Some(if error.is_retryable() { error } else { lost });
        self.cx.agenda.unschedule(&Job::HealthCheck);
        self.registrations.link_lost(&mut self.cx);
        self.watches.link_lost(&mut self.cx);
    }

    fn stop(&mut self, result: &Result<Response>) {
        self.failover.close(&mut self.cx);
        if let Phase::Stopping(calls) = std::mem::replace(&mut self.phase, Phase::Stopped) {
            for call in calls {
                self.cx.done(call, result.clone());
            }
        }
        self.cx.act(Action::Stop);
    }
}
