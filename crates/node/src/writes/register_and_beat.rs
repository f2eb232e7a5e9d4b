//! Applies writes of HTTP clients to the registry of this node.

use rollcall_core::model::service_key::DEFAULT_CLUSTER;
use rollcall_core::registry::{Heard, Kind, OverrideEdit, Unwritten};
use rollcall_core::{Instance, Millis, RowAddress, ServiceKey};
use rollcall_distro::Fault;

use crate::action::Accepted;
use crate::error::NodeError;
use crate::lists;
use crate::request::{HttpWrite, RowTarget, WriteDone};
use crate::turn::Turn;
use crate::writes::pending::{Answer, Job};
use crate::writes::{Writes, answer};

impl Writes {
    /// Applies a write here. Answers a registration when a second member has it, or after `replicate_wait`.
    pub(super) fn apply(&self, job: Job, turn: &mut Turn<'_>) {
        let Job {
            correlation_id,
            write,
            way,
            by,
            ..
        } = job;
        let engine = &self.context.engine;
        let before = engine.log().head();
        let is_registration = matches!(
            write,
            HttpWrite::Register { .. } | HttpWrite::Beat { full: Some(_), .. }
        );
        let if_overtaken = self.overtaken(&write);
        // A write whose forward has failed is applied in the turn of another call.
        let outer = std::mem::replace(&mut turn.by, by);
        let mut result = self.write(write, way.taken_before(), turn);
        turn.by = outer;
        if !way.is_forwarded && matches!(result, Err(NodeError::Outdated { .. })) {
            result = Ok(if_overtaken);
        }
        let seq = engine.log().head();
        let accepted = Some(Accepted {
            origin: engine.me(),
            epoch: engine.epoch(),
            seq,
        });
        let must_wait = is_registration && seq > before && engine.has_trusted_peer();
        if !must_wait || self.pending.is_full() {
            return answer(correlation_id, result, accepted, turn);
        }
        let deadline = turn.now.mono + self.context.config.replicate_wait;
        let waiting = Answer {
            correlation_id,
            result,
            accepted,
            forwarded: None,
        };
        match self.pending.add_wait(None, seq, deadline, waiting) {
            Some(replicated) => answer(correlation_id, replicated.result, accepted, turn),
            None => turn.wake_at(deadline),
        }
    }

    /// Applies a write that its owner has accepted, and whose change has not arrived: the owner may be able to answer, and
    /// unable to dial. The write keeps its time, so it replaces nothing newer. The owner's response is the one that counts.
    pub(super) fn repeat(&self, job: Job, turn: &mut Turn<'_>) {
        if !self.context.engine.is_ready_at(turn.now) {
            return;
        }
        self.forwards_repeated.add();
        let outer = std::mem::replace(&mut turn.by, job.by);
        let _ = self.write(job.write, job.way.received_at, turn);
        turn.by = outer;
    }

    /// The answer to a write whose row has got a newer version meanwhile. The client gets the same answer as if its
    /// write had been applied and then replaced.
    pub(super) fn overtaken(&self, write: &HttpWrite) -> WriteDone {
        match write {
            HttpWrite::Beat { .. } => WriteDone::BeatKnown {
                interval: self.switches.beat_interval(),
            },
            HttpWrite::Register { .. } | HttpWrite::Deregister { .. } | HttpWrite::Update { .. } => {
                WriteDone::Ok
            }
        }
    }

    /// `received_at`: the time of the hybrid logical clock at which a member got a forwarded write from its client.
    fn write(
        &self,
        write: HttpWrite,
        received_at: Option<u64>,
        turn: &mut Turn<'_>,
    ) -> Result<WriteDone, NodeError> {
        let registry = &self.context.registry;
        match write {
            HttpWrite::Register { service, instance } => {
                self.register(&service, instance, received_at, turn)?;
                Ok(WriteDone::Ok)
            }
            HttpWrite::Deregister { service, target } => {
                let done = self.deregister(&service, target.address(), received_at, turn);
                done.map_err(|why| unwritten(why, &service))?;
                Ok(WriteDone::Ok)
            }
            HttpWrite::Update {
                service,
                target,
                edit,
            } => {
                let (row, checks) = (target.address(), self.context.write_checks());
                let is_partial = !matches!(edit, OverrideEdit::Replace { .. });
                let done = registry.edit_override(&service, row, edit, checks, received_at, turn);
                if is_partial && matches!(done, Err(Unwritten::NoService | Unwritten::NoRow)) {
                    // A partial change of a missing row fails with the same error as a read of the row, as recorded of
                    // Nacos 2.5.1.
                    let cluster = row.cluster.unwrap_or(DEFAULT_CLUSTER);
                    lists::instance(registry, &service, row.ip, row.port, cluster)?;
                }
                done.map_err(|why| unwritten(why, &service))?;
                Ok(WriteDone::Ok)
            }
            HttpWrite::Beat {
                service,
                target,
                full,
            } => {
                if let Some(row) = registry.beat(&service, target.address(), Heard::Direct, turn) {
                    let interval = self.interval(&row);
                    return Ok(WriteDone::BeatKnown { interval });
                }
                let Some(instance) = full else {
                    let interval = self.switches.beat_interval();
                    return Ok(WriteDone::BeatUnknown { interval });
                };
                let interval = self.interval(&instance);
                self.register(&service, instance, received_at, turn)?;
                Ok(WriteDone::BeatKnown { interval })
            }
        }
    }

    fn register(
        &self,
        service: &ServiceKey,
        instance: Instance,
        received_at: Option<u64>,
        turn: &mut Turn<'_>,
    ) -> Result<(), NodeError> {
        self.records.check_kind(service, Kind::Ephemeral)?;
        // Another member may have forwarded the write, and an earlier version of it checks no size.
        let checked = self.context.write_checks().check_size(&instance);
        checked.map_err(NodeError::AboveLimit)?;
        let registry = &self.context.registry;
        let done = registry.register_beat_row(service, instance, received_at, turn);
        done.map_err(|why| unwritten(why, service))
    }

    /// Leaves a tombstone also if the row is unknown here.
    fn deregister(
        &self,
        service: &ServiceKey,
        address: RowAddress<'_>,
        received_at: Option<u64>,
        turn: &mut Turn<'_>,
    ) -> Result<(), Unwritten> {
        let registry = &self.context.registry;
        if registry.deregister_beat_row(service, address, received_at, turn)? {
            return Ok(());
        }
        let row = registry
            .services()
            .target_or_override(service, address)
            .unwrap_or_else(|| address.row_key());
        match self.deregistrations.may_exist(service, &row) {
            true => registry.deregister_unknown_row(service, &row, received_at, turn),
            false => Ok(()),
        }
    }

    /// Takes a beat of a row that this node knows, and tells the owner of the service. Returns the beat interval, or
    /// `None` when the row is unknown.
    pub(super) fn beat_here(
        &self,
        service: &ServiceKey,
        target: &RowTarget,
        turn: &mut Turn<'_>,
    ) -> Option<Millis> {
        let registry = &self.context.registry;
        let row = registry.beat(service, target.address(), Heard::Direct, turn)?;
        self.relay_beat(service, &row, turn);
        Some(self.interval(&row))
    }

    /// Tells the owner of a service and its deputy about a beat, in their next batch.
    fn relay_beat(&self, service: &ServiceKey, row: &Instance, turn: &mut Turn<'_>) {
        let engine = &self.context.engine;
        if self.context.config.faults.has(Fault::NoRelay) {
            return;
        }
        let view = engine.view();
        for id in view.hearers(service).filter(|id| *id != engine.me()) {
            engine.relay_beat(id, service, row.row_key(), turn);
        }
    }

    /// The beat interval for a client: from the metadata of its instance, or from the switches.
    fn interval(&self, row: &Instance) -> Millis {
        let key = rollcall_core::model::instance::KEY_BEAT_INTERVAL;
        match row.metadata.get(key) {
            Some(_) => row.beat_times().interval,
            None => self.switches.beat_interval(),
        }
    }
}

fn unwritten(why: Unwritten, service: &ServiceKey) -> NodeError {
    match why {
        Unwritten::NoService => NodeError::service_not_found(service),
        Unwritten::NoRow => NodeError::InstanceNotFound,
        Unwritten::Outdated { newest } => NodeError::Outdated { newest },
        Unwritten::Refused(refusal) => refusal.into(),
    }
}
