//! The registrations of the application, spread over the records that requests write, and the calls that wait for them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tracing::error;

use crate::error::{Error, Result};
use crate::machine::agenda::{Flight, Job, RecordKey};
use crate::machine::context::Context;
use crate::machine::message::{CallId, RegistrationId, Request, Response};
use crate::machine::record::Record;
use crate::model::instance::Instance;
use crate::model::names::ServiceName;

#[derive(Debug)]
struct Registration {
    service: ServiceName,
    instances: Vec<Instance>,
    /// The call that has set the instances, and those to restore if it fails.
    undo: Option<(CallId, Vec<Instance>)>,
    is_detached: bool,
}

#[derive(Debug)]
struct Waiter {
    id: RegistrationId,
    /// The records that the server has not confirmed yet.
    open: BTreeSet<Arc<RecordKey>>,
    is_patient: bool,
}

/// All registrations of a client.
#[derive(Debug, Default)]
pub(crate) struct Registrations {
    registrations: BTreeMap<RegistrationId, Registration>,
    records: BTreeMap<Arc<RecordKey>, Record>,
    waiters: BTreeMap<CallId, Waiter>,
}

impl Registrations {
    pub(crate) fn register(
        &mut self,
        cx: &mut Context,
        call: CallId,
        is_patient: bool,
        id: RegistrationId,
        service: ServiceName,
        instances: Vec<Instance>,
    ) {
        let new = Registration {
            service,
            instances: Vec::new(),
            undo: None,
            is_detached: false,
        };
        let registration = self.registrations.entry(id).or_insert(new);
        let confirmed = registration.undo.take().map(|(_, confirmed)| confirmed);
        registration.undo = Some((call, confirmed.unwrap_or_else(|| registration.instances.clone())));
        self.set(cx, id, instances, Some((call, is_patient)));
    }

    pub(crate) fn deregister(&mut self, cx: &mut Context, call: Option<CallId>, id: RegistrationId) {
        // A write that is still open must not pass for confirmed when the removal is.
        if let Some((open, _)) = self.registrations.get_mut(&id).and_then(|r| r.undo.take()) {
            self.fail(cx, open, Error::Closed);
        }
        self.set(cx, id, Vec::new(), call.map(|call| (call, false)));
        self.registrations.remove(&id);
    }

    pub(crate) fn detach(&mut self, id: RegistrationId) {
        if let Some(registration) = self.registrations.get_mut(&id) {
            registration.is_detached = true;
        }
    }

    /// Ends all registrations but the detached persistent ones.
    pub(crate) fn deregister_all(&mut self, cx: &mut Context) {
        let stays = |r: &Registration| r.is_detached && r.instances.iter().all(|i| !i.is_ephemeral);
        let ids: Vec<_> = self
            .registrations
            .iter()
            .filter(|(_, r)| !stays(r))
            .map(|(id, _)| *id)
            .collect();
        for id in ids {
            self.deregister(cx, None, id);
        }
    }

    /// Whether the server has confirmed all that is wanted.
    pub(crate) fn is_confirmed(&self) -> bool {
        self.records.values().all(Record::is_confirmed)
    }

    /// Whether closing a connection would remove wanted instances.
    pub(crate) fn needs_connection(&self) -> bool {
        self.records
            .iter()
            .any(|(key, record)| key.instance.is_none() && !record.wanted.is_empty())
    }

    /// Prepares the redo on the next link.
    pub(crate) fn link_lost(&mut self, cx: &mut Context) {
        for key in self.records.keys().cloned().collect::<Vec<_>>() {
            if let Some(record) = self.records.get_mut(&key) {
                record.link_lost(&key);
                cx.schedule(Job::Write(key.clone()), Duration::ZERO);
            }
            self.settle(cx, &key);
        }
    }

    pub(crate) fn request(&mut self, cx: &mut Context, key: &Arc<RecordKey>) -> Option<Request> {
        let record = self.records.get_mut(key)?;
        let request = record.request(cx, key);
        if request.is_none()
            && let Some(after) = record.next_request(cx, key)
        {
            cx.schedule(Job::Write(key.clone()), after);
        }
        request
    }

    pub(crate) fn finished(
        &mut self,
        cx: &mut Context,
        key: &Arc<RecordKey>,
        flight: Flight,
        result: &Result<Response>,
    ) {
        let Some(record) = self.records.get_mut(key) else {
            return;
        };
        record.finished(cx, key, flight, result);
        if let Some(after) = record.next_request(cx, key) {
            cx.schedule(Job::Write(key.clone()), after);
        }
        if let Err(error) = result
            && !error.is_retryable()
        {
            let sent = record
                .waiting
                .iter()
                .filter(|(version, _)| *version <= record.sent_version);
            for call in sent.map(|(_, call)| *call).collect::<Vec<_>>() {
                // Rejected instances must go in any case, or they would block the others of their batch.
                let is_patient = self.waiters.get(&call).is_some_and(|waiter| waiter.is_patient);
                if !is_patient || matches!(error, Error::Rejected { .. }) {
                    self.fail(cx, call, error.clone());
                }
            }
        }
        self.settle(cx, key);
    }

    /// Ends a call with an error, and restores the former instances.
    pub(crate) fn fail(&mut self, cx: &mut Context, call: CallId, error: Error) {
        let Some(waiter) = self.waiters.remove(&call) else {
            return;
        };
        for key in &waiter.open {
            if let Some(record) = self.records.get_mut(key) {
                record.waiting.retain(|(_, waiting)| *waiting != call);
            }
        }
        if let Some(registration) = self.registrations.get_mut(&waiter.id)
            && let Some((_, former)) = registration.undo.take_if(|(last, _)| *last == call)
        {
            if waiter.is_patient {
                error!(service = %registration.service, %error, "giving up a registration");
            }
            self.set(cx, waiter.id, former, None);
        }
        cx.done(call, Err(error));
    }

    /// Replaces the instances of a registration in all records concerned.
    fn set(
        &mut self,
        cx: &mut Context,
        id: RegistrationId,
        instances: Vec<Instance>,
        call: Option<(CallId, bool)>,
    ) {
        let mut changes: BTreeMap<Arc<RecordKey>, Vec<Instance>> = BTreeMap::new();
        if let Some(registration) = self.registrations.get_mut(&id) {
            for former in &registration.instances {
                changes
                    .entry(record_key(cx, &registration.service, former))
                    .or_default();
            }
            for instance in &instances {
                changes
                    .entry(record_key(cx, &registration.service, instance))
                    .or_default()
                    .push(instance.clone());
            }
            registration.instances = instances;
        }
        match call {
            Some((call, _)) if changes.is_empty() => cx.done(call, Ok(Response::Done)),
            Some((call, is_patient)) => {
                self.waiters.insert(
                    call,
                    Waiter {
                        id,
                        open: changes.keys().cloned().collect(),
                        is_patient,
                    },
                );
                if !is_patient {
                    cx.set_deadline(call);
                }
            }
            None => {}
        }
        for (key, instances) in changes {
            let record = self.records.entry(key.clone()).or_default();
            if instances.is_empty() {
                record.wanted.remove(&id);
            } else {
                record.wanted.insert(id, instances);
            }
            record.version += 1;
            record
                .waiting
                .extend(call.map(|(call, _)| (record.version, call)));
            cx.schedule(Job::Write(key.clone()), Duration::ZERO);
            self.settle(cx, &key);
        }
    }

    /// Completes the calls that a record has satisfied, and drops a record that is void.
    fn settle(&mut self, cx: &mut Context, key: &Arc<RecordKey>) {
        let Some(record) = self.records.get_mut(key) else {
            return;
        };
        let job = Job::Write(key.clone());
        let is_void = record.is_void() && cx.agenda.request_of(&job).is_none();
        let confirmed = if is_void {
            record.version
        } else {
            record.confirmed_version
        };
        for (_, call) in record
            .waiting
            .extract_if(.., |(version, _)| *version <= confirmed)
        {
            let Some(waiter) = self.waiters.get_mut(&call) else {
                continue;
            };
            waiter.open.remove(key);
            if waiter.open.is_empty() {
                if let Some(registration) = self.registrations.get_mut(&waiter.id) {
                    registration.undo.take_if(|(last, _)| *last == call);
                }
                self.waiters.remove(&call);
                cx.done(call, Ok(Response::Done));
            }
        }
        if is_void {
            self.records.remove(key);
            cx.agenda.unschedule(&job);
        }
    }
}

fn record_key(cx: &Context, service: &ServiceName, instance: &Instance) -> Arc<RecordKey> {
    let is_of_connection = cx.is_grpc() && instance.is_ephemeral;
    Arc::new(RecordKey {
        service: service.clone(),
        is_ephemeral: instance.is_ephemeral,
        instance: (!is_of_connection).then(|| (instance.ip.clone(), instance.port, instance.cluster.clone())),
    })
}
