//! One unit of registration: what the application wants, what the server may have, and the request that makes them equal.

use std::collections::BTreeMap;
use std::time::Duration;

use tracing::warn;

use crate::error::{Error, Result};
use crate::machine::agenda::{Flight, RecordKey};
use crate::machine::context::Context;
use crate::machine::message::{CallId, RegistrationId, Request, Response};
use crate::model::instance::Instance;

/// Time between heartbeats, unless the instance or the server names another.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);
const MIN_HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);
const MAX_HEARTBEAT_INTERVAL: Duration = Duration::from_mins(1);
/// Longest pause between two attempts of a write.
const MAX_PAUSE: Duration = Duration::from_secs(5);
/// A write without a response may still arrive within this time, and undo a later one. So the last is repeated then.
const LATE_WRITE: Duration = Duration::from_secs(30);

/// The state of one [`RecordKey`].
#[derive(Debug, Default)]
pub(crate) struct Record {
    /// The instances of each registration. Of two with the same identity, that of the later registration counts.
    pub(crate) wanted: BTreeMap<RegistrationId, Vec<Instance>>,
    /// Rises with each reason to write.
    pub(crate) version: u64,
    /// The version of the last write that was sent.
    pub(crate) sent_version: u64,
    /// The version that the server has confirmed.
    pub(crate) confirmed_version: u64,
    /// The calls that wait, each for a version.
    pub(crate) waiting: Vec<(u64, CallId)>,
    /// What the server may have.
    written: Vec<Instance>,
    /// When the last write must be repeated.
    repeat_at: Option<Duration>,
    heartbeat_interval: Option<Duration>,
    accepts_light: bool,
    n_failures: u32,
}

impl Record {
    pub(crate) fn is_confirmed(&self) -> bool {
        self.confirmed_version == self.version
    }

    /// Whether nothing is wanted, and the server has nothing.
    pub(crate) fn is_void(&self) -> bool {
        self.wanted.is_empty() && self.written.is_empty()
    }

    /// Asks for the redo of ephemeral instances on the next link.
    pub(crate) fn link_lost(&mut self, key: &RecordKey) {
        if key.instance.is_none() {
            self.written.clear();
        }
        if key.is_ephemeral {
            self.version += 1;
            self.accepts_light = false;
        }
    }

    pub(crate) fn request(&mut self, cx: &Context, key: &RecordKey) -> Option<Request> {
        if self.repeat_at.take_if(|at| *at <= cx.now).is_some() {
            self.version += 1;
        }
        let service = key.service.clone();
        let by_identity: BTreeMap<_, _> = self.wanted.values().flatten().map(|i| (i.key(), i)).collect();
        let wanted: Vec<Instance> = by_identity.into_values().cloned().collect();
        if self.is_confirmed() {
            let instance = wanted.into_iter().next().filter(|_| has_heartbeats(key))?;
            // A full heartbeat would bring a lost instance back enabled.
            let is_light = self.accepts_light || !instance.is_enabled;
            return Some(Request::Heartbeat {
                service,
                instance,
                is_light,
            });
        }
        self.sent_version = self.version;
        Some(match (wanted.as_slice(), self.written.as_slice()) {
            ([], [instance]) => Request::Deregister(service, instance.clone()),
            ([instance], _) => Request::Register(service, instance.clone()),
            _ => Request::RegisterBatch(service, wanted),
        })
    }

    /// Notes the result of a request.
    pub(crate) fn finished(
        &mut self,
        cx: &mut Context,
        key: &RecordKey,
        flight: Flight,
        result: &Result<Response>,
    ) {
        let sent = match flight.request {
            Request::Heartbeat { is_light, .. } => return self.heartbeat_finished(cx, key, is_light, result),
            Request::Register(_, instance) => vec![instance],
            Request::RegisterBatch(_, instances) => instances,
            _ => Vec::new(),
        };
        match result {
            Ok(_) => {
                self.n_failures = 0;
                self.confirmed_version = self.sent_version;
                self.heartbeat_interval = sent.first().and_then(Instance::heartbeat_interval);
                // A removal that must be repeated needs the instance.
                if !sent.is_empty() || self.repeat_at.is_none() {
                    self.written = sent;
                }
            }
            Err(Error::Rejected { .. }) if sent.is_empty() => {
                // No retry can remove the instances.
                self.confirmed_version = self.sent_version;
                self.written.clear();
            }
            Err(error) => {
                self.failed(cx, key, error, true);
                if !error.is_refusal() {
                    let unknown: Vec<_> = sent
                        .into_iter()
                        .filter(|new| self.written.iter().all(|old| old.key() != new.key()))
                        .collect();
                    self.written.extend(unknown);
                }
            }
        }
    }

    fn heartbeat_finished(
        &mut self,
        cx: &mut Context,
        key: &RecordKey,
        is_light: bool,
        result: &Result<Response>,
    ) {
        match result {
            Ok(Response::Heartbeat {
                is_known,
                interval,
                accepts_light,
            }) => {
                self.n_failures = 0;
                self.heartbeat_interval = interval.or(self.heartbeat_interval);
                self.accepts_light = *accepts_light;
                if !is_known {
                    warn!(service = %key.service, "the server has lost an instance; registering it again");
                    cx.counters.lost_instances += 1;
                    self.version += 1;
                }
            }
            Ok(_) => {}
            Err(error) => self.failed(cx, key, error, !is_light),
        }
    }

    fn failed(&mut self, cx: &Context, key: &RecordKey, error: &Error, is_write: bool) {
        self.n_failures = self.n_failures.saturating_add(1);
        if is_write && key.instance.is_some() && !error.is_refusal() {
            self.repeat_at = Some(cx.now + LATE_WRITE);
        }
        if self.n_failures.is_power_of_two() && !matches!(error, Error::Unreachable { .. }) {
            warn!(service = %key.service, %error, n_failures = self.n_failures, "cannot update a registration");
        }
    }

    /// The time until the next request, if one is needed.
    pub(crate) fn next_request(&self, cx: &mut Context, key: &RecordKey) -> Option<Duration> {
        let interval = self.heartbeat_interval.unwrap_or(HEARTBEAT_INTERVAL);
        let heartbeat =
            has_heartbeats(key).then(|| interval.clamp(MIN_HEARTBEAT_INTERVAL, MAX_HEARTBEAT_INTERVAL));
        let repeat = self.repeat_at.map(|at| at.saturating_sub(cx.now));
        if self.is_confirmed() && (self.n_failures == 0 || heartbeat.is_none()) {
            heartbeat.into_iter().chain(repeat).min()
        } else if self.n_failures == 0 {
            Some(Duration::ZERO)
        } else {
            Some(cx.backoff(self.n_failures, heartbeat.unwrap_or(MAX_PAUSE).min(MAX_PAUSE)))
        }
    }
}

fn has_heartbeats(key: &RecordKey) -> bool {
    key.is_ephemeral && key.instance.is_some()
}
