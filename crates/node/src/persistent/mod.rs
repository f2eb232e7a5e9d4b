//! Persistent instances: the instances in the replicated store. They stay listed until a client deregisters them.
//!
//! The server writes them to the store, and tells this component what the copy of the store on this member holds. The owner
//! of a service probes the addresses of its instances ([`probes`]).

pub mod probes;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rollcall_core::events::Cause;
use rollcall_core::metrics::Value;
use rollcall_core::registry::{Kind, Record, RecordKey};
use rollcall_core::sync::Mutex;
use rollcall_core::{Instance, Limit, MemberId, Metrics, Millis, Now, RowKey, ServiceKey};
use rollcall_distro::StoreGate;
use smol_str::SmolStr;

use crate::component::Component;
use crate::context::NodeContext;
use crate::error::NodeError;
use crate::memory::Memory;
use crate::operators::services_and_namespaces::Records;
use crate::operators::switches::Switches;
use crate::persistent::probes::{Probe, ProbeFailure, Probes, Verdict};
use crate::turn::Turn;
use crate::unready_reason::UnreadyReason;

/// Largest number of services that a metric names.
const MAX_NAMED: usize = 10;

/// IP address and port. A service has one persistent instance at an address.
type Address = (SmolStr, u16);

/// The persistent instances of this member's copy of the store, and their probes.
pub struct Persistent {
    context: Arc<NodeContext>,
    records: Arc<Records>,
    memory: Arc<Memory>,
    switches: Arc<Switches>,
    held: Mutex<Held>,
    probes: Mutex<Probes>,
    /// True from the start until this member's copy of the store has caught up with the others.
    may_be_old: AtomicBool,
    /// Why the store keeps the gate closed.
    objections: Mutex<Vec<UnreadyReason>>,
}

#[derive(Debug, Default)]
struct Held {
    services: BTreeMap<ServiceKey, BTreeMap<Address, Place>>,
    n_instances: usize,
    /// Number of times that the server began to tell everything anew.
    round: u64,
}

/// The row of an instance, and the round in which the server last told it.
#[derive(Clone, Debug)]
struct Place {
    row: RowKey,
    round: u64,
    /// A client has asked this member to remove the instance, so its override goes with it.
    is_deregistering: bool,
}

impl Held {
    fn take(&mut self, service: &ServiceKey, address: &Address) -> Option<Place> {
        let instances = self.services.get_mut(service)?;
        let place = instances.remove(address)?;
        if instances.is_empty() {
            self.services.remove(service);
        }
        self.n_instances -= 1;
        Some(place)
    }

    fn rows(&self) -> impl Iterator<Item = (&ServiceKey, &RowKey)> {
        self.services
            .iter()
            .flat_map(|(service, instances)| instances.values().map(move |place| (service, &place.row)))
    }
}

impl Persistent {
    pub(crate) fn new(
        context: &Arc<NodeContext>,
        records: &Arc<Records>,
        memory: &Arc<Memory>,
        switches: &Arc<Switches>,
    ) -> Self {
        Persistent {
            context: context.clone(),
            records: records.clone(),
            memory: memory.clone(),
            switches: switches.clone(),
            held: Mutex::default(),
            probes: Mutex::default(),
            may_be_old: AtomicBool::new(false),
            objections: Mutex::default(),
        }
    }

    /// Checks a registration before the server writes it to the store. Returns the hybrid time of the registration.
    ///
    /// # Errors
    /// [`NodeError::WrongKind`], and the errors of [`WriteRules`](rollcall_core::registry::WriteChecks).
    pub fn check(&self, service: &ServiceKey, instance: &Instance, now: Now) -> Result<u64, NodeError> {
        self.context.write_checks().check_instance(instance)?;
        self.records.check_kind(service, Kind::Persistent)?;
        let address = (instance.ip.clone(), instance.port);
        if self.row_at(service, &address).is_none() {
            self.memory.check_growth()?;
            self.records.check_service(service)?;
            let n_instances = self.held.lock().n_instances;
            self.context
                .limits
                .check(Limit::PersistentInstances, n_instances + 1)?;
        }
        Ok(self.context.registry.clock().tick(now))
    }

    /// The same for an instance of a backup, which only has to fit beside what this cluster has.
    ///
    /// # Errors
    /// [`NodeError::WrongKind`], or a lack of memory.
    pub fn check_saved(&self, service: &ServiceKey, instance: &Instance, now: Now) -> Result<u64, NodeError> {
        self.records.check_kind(service, Kind::Persistent)?;
        if self.row(service, &instance.ip, instance.port).is_none() {
            self.memory.check_growth()?;
        }
        Ok(self.context.registry.clock().tick(now))
    }

    /// Tells all members who is about to register or deregister an instance, for their events.
    pub fn announce(&self, service: &ServiceKey, row: &RowKey, cause: Cause, turn: &mut Turn<'_>) {
        if cause != Cause::Registered
            && let Some(instances) = self.held.lock().services.get_mut(service)
            && let Some(place) = instances.get_mut(&(row.ip.clone(), row.port))
        {
            place.is_deregistering = true;
        }
        let provenance = self.context.registry.provenance(cause, turn);
        self.context
            .engine
            .announce(row.stable_hash(service), provenance, turn);
    }

    /// Notes at the start that the store will tell its instances. The node serves nothing before it knows them.
    pub fn expect(&self) {
        self.may_be_old.store(true, Ordering::Relaxed);
        self.context.engine.reading_disk();
    }

    /// The services that have instances in the store, sorted.
    pub fn services(&self) -> Vec<ServiceKey> {
        self.held.lock().services.keys().cloned().collect()
    }

    /// Begins to take all instances of the store anew, until [`Persistent::complete`].
    pub fn begin_reload(&self) {
        self.held.lock().round += 1;
    }

    /// Shows an instance of the store, or its new content. `time` comes from [`Persistent::check`].
    pub fn put(&self, service: &ServiceKey, instance: Instance, time: u64, turn: &mut Turn<'_>) {
        let row = instance.row_key();
        let address = (row.ip.clone(), row.port);
        let former = {
            let mut held = self.held.lock();
            let round = held.round;
            let instances = held.services.entry(service.clone()).or_default();
            let place = Place {
                row: row.clone(),
                round,
                is_deregistering: false,
            };
            let former = instances.insert(address, place);
            held.n_instances += usize::from(former.is_none());
            former.map(|place| place.row)
        };
        self.context
            .registry
            .put_persistent(service, instance, time, turn);
        if former.as_ref() == Some(&row) {
            return;
        }
        // An instance that is registered again with another cluster moves there.
        if let Some(former) = former {
            self.drop_row(service, &former, turn);
        }
        if self.owns(service) {
            self.probes.lock().add(service, &row, turn.now.mono);
            turn.wake();
        }
    }

    /// Removes an instance that the store no longer has.
    pub fn remove(&self, service: &ServiceKey, ip: &str, port: u16, turn: &mut Turn<'_>) {
        let removed = self.held.lock().take(service, &(ip.into(), port));
        if let Some(place) = removed {
            self.drop_row(service, &place.row, turn);
            if place.is_deregistering {
                self.deregistered(service, &place.row, turn);
            }
        }
    }

    /// Removes all instances that the server has not told since [`Persistent::begin_reload`].
    pub fn complete(&self, turn: &mut Turn<'_>) {
        let gone: Vec<_> = {
            let held = self.held.lock();
            let round = held.round;
            let old = held.services.iter().flat_map(|(service, instances)| {
                let old = instances.iter().filter(|(_, place)| place.round != round);
                old.map(|(address, _)| (service.clone(), address.clone()))
            });
            old.collect()
        };
        for (service, (ip, port)) in gone {
            self.remove(&service, &ip, port, turn);
        }
        self.context.registry.persistent_complete();
    }

    /// Notes the addresses of the members that have the store, while this node has nothing of it. It would fail each read of a
    /// configuration, and clients do not turn to another node then. So it does not begin to serve while one of them is ready.
    pub fn set_store_holders(&self, addresses: &[String]) {
        let holders = addresses.iter().map(|address| MemberId::of(address));
        self.context.engine.note_store_holders(holders.collect());
    }

    /// Notes whether the store lets the node begin to serve.
    pub fn set_gate(&self, gate: StoreGate, turn: &mut Turn<'_>) {
        self.context.engine.note_store(gate, turn);
        self.objections.lock().clear();
    }

    /// Keeps the node from beginning to serve, for these reasons.
    pub fn close_gate(&self, reasons: Vec<UnreadyReason>, turn: &mut Turn<'_>) {
        *self.objections.lock() = reasons;
        self.context.engine.note_store(StoreGate::Closed, turn);
    }

    pub(crate) fn objections(&self) -> Vec<UnreadyReason> {
        self.objections.lock().clone()
    }

    pub(crate) fn may_be_old(&self) -> bool {
        self.may_be_old.load(Ordering::Relaxed)
    }

    /// Lets the node serve although its copy of the store may lack the newest instances.
    pub fn serve_old(&self, turn: &mut Turn<'_>) {
        self.context.engine.disk_read(turn);
    }

    /// Notes that this member's copy of the store has caught up with the others. Until then, or until
    /// [`Persistent::serve_old`], the node does not begin to serve.
    pub fn caught_up(&self, turn: &mut Turn<'_>) {
        self.may_be_old.store(false, Ordering::Relaxed);
        self.context.engine.disk_read(turn);
    }

    /// Notes that this member's copy of the store lacks acknowledged writes, until [`Persistent::caught_up`].
    pub fn fell_behind(&self) {
        self.may_be_old.store(true, Ordering::Relaxed);
    }

    /// Ends the override of an instance that a client has deregistered.
    pub fn deregistered(&self, service: &ServiceKey, row: &RowKey, turn: &mut Turn<'_>) {
        self.context.registry.end_persistent_override(service, row, turn);
    }

    /// The row of the persistent instance at an address of a service.
    pub fn row(&self, service: &ServiceKey, ip: &str, port: u16) -> Option<RowKey> {
        self.row_at(service, &(ip.into(), port))
    }

    /// The number of persistent instances.
    pub fn n_instances(&self) -> usize {
        self.held.lock().n_instances
    }

    /// All persistent instances, sorted by service and address.
    pub fn rows(&self) -> Vec<(ServiceKey, RowKey)> {
        let held = self.held.lock();
        held.rows()
            .map(|(service, row)| (service.clone(), row.clone()))
            .collect()
    }

    /// Sets the health of a persistent instance that nobody probes. Does nothing when there is no such instance.
    ///
    /// # Errors
    /// The errors of [`Records::set`].
    pub fn set_health(
        &self,
        service: &ServiceKey,
        row: &RowKey,
        is_healthy: bool,
        turn: &mut Turn<'_>,
    ) -> Result<(), NodeError> {
        let key = RecordKey::Health(service.clone(), row.clone());
        match self.context.registry.services().persistent_health(service, row) {
            Some(former) if former != is_healthy => {
                self.records.set(&key, Some(Record::Health(is_healthy)), turn)
            }
            _ => Ok(()),
        }
    }

    /// Takes the result of a probe.
    pub fn probed(&self, service: &ServiceKey, row: &RowKey, verdict: Verdict, turn: &mut Turn<'_>) {
        let Some(is_healthy) = self.context.registry.services().persistent_health(service, row) else {
            return;
        };
        let flips = self
            .probes
            .lock()
            .judge(service, row, verdict, is_healthy, turn.now.mono);
        if flips && self.owns(service) {
            let (registry, key) = (
                &self.context.registry,
                RecordKey::Health(service.clone(), row.clone()),
            );
            let health = Some(Record::Health(!is_healthy));
            registry.because(Cause::Probe, turn, |turn| registry.set_record(&key, health, turn));
        }
        turn.wake();
    }

    /// What the last failed probe of an instance has seen, if this member probes it.
    pub fn last_failure(&self, service: &ServiceKey, row: &RowKey) -> Option<ProbeFailure> {
        self.probes.lock().last_failure(service, row)
    }

    fn row_at(&self, service: &ServiceKey, address: &Address) -> Option<RowKey> {
        let held = self.held.lock();
        Some(held.services.get(service)?.get(address)?.row.clone())
    }

    fn drop_row(&self, service: &ServiceKey, row: &RowKey, turn: &mut Turn<'_>) {
        self.probes.lock().remove(service, row);
        self.context.registry.remove_persistent(service, row, turn);
    }

    fn owns(&self, service: &ServiceKey) -> bool {
        let engine = &self.context.engine;
        engine.view().owner(service) == Some(engine.me())
    }
}

impl Component for Persistent {
    fn tick(&self, turn: &mut Turn<'_>) -> Option<Millis> {
        let engine = &self.context.engine;
        if !engine.is_ready() || !self.switches.effective().judges_beats {
            return None;
        }
        let now = turn.now.mono;
        let view = engine.view();
        let mut probes = self.probes.lock();
        if probes.is_outdated(view.number()) {
            let held = self.held.lock();
            let own = held
                .rows()
                .filter(|(service, _)| view.owner(service) == Some(engine.me()));
            probes.share(view.number(), own, now);
        }
        let due = probes.due(now);
        let next = probes.next_due();
        drop(probes);
        for (service, row) in due {
            let settings = self.records.cluster_settings(&service, &row.cluster);
            turn.ask(crate::Action::ProbeInstance(Probe {
                service,
                row,
                settings,
            }));
        }
        next
    }

    fn metrics(&self, out: &mut Metrics, _: Now) {
        out.gauge(
            "rollcall_persistent_instances",
            "Persistent instances in this node's copy of the store",
            self.n_instances(),
        );
        out.flag(
            "rollcall_persistent_may_be_old",
            "1 while this node may lack acknowledged writes of the replicated store: after its start, and when it falls behind",
            self.may_be_old.load(Ordering::Relaxed),
        );
        let mixed: Vec<SmolStr> = {
            let held = self.held.lock();
            let mixed = held
                .services
                .keys()
                .filter(|service| self.context.registry.services().is_mixed(service));
            mixed
                .take(MAX_NAMED)
                .map(|service| service.as_str().into())
                .collect()
        };
        out.labelled(
            "rollcall_mixed_service",
            "Services with ephemeral and persistent instances, the first 10. Deregister the instances of one kind",
            "service",
            mixed.into_iter().map(|service| (service, Value::Gauge(1.0))),
        );
        self.probes.lock().metrics(out);
    }
}
