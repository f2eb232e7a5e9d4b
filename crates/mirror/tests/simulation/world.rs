//! Members with real registries and machines, beside a simulated Nacos. Distro has a simulation of its own, so here each
//! write reaches all registries one step later.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;
use rollcall_core::events::Provenance;
use rollcall_core::registry::{Digests, OpWithEntries, Override, ReceivedVia, ReplicationLog, RowOp};
use rollcall_core::{Instance, MemberId, Millis, Now, Registry, RowKey, ServiceKey, Turn};
use rollcall_mirror::{
    Action, Field, LinkEvent, LinkId, Machine, Member, NacosList, Request, Role, ServiceReport, Side, TICK,
};

use crate::nacos::{ConnectionId, Nacos, Node};

/// A fault between machine and Nacos, which the checks must find.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Planted {
    UnmarkedExports,
    NoDeputy,
    EarlyHandOver,
    ErrorIsEmpty,
    LostEmptyBatch,
    LostEmptyPush,
}

struct Log(MemberId, Mutex<Vec<RowOp>>);

impl ReplicationLog for Log {
    fn record(&self, op: RowOp, _: Provenance, digests: &Digests, bucket: usize, delta: u64) {
        digests.add(self.0, bucket, delta);
        self.1.lock().push(op);
    }
}

pub(crate) struct Process {
    pub(crate) registry: Registry,
    log: Log,
    pub(crate) machine: Option<Machine>,
    /// True while it cannot open connections to Nacos.
    pub(crate) is_walled: bool,
    pub(crate) links: BTreeMap<LinkId, ConnectionId>,
    /// Actions on their way, each with its time.
    actions: Vec<(u64, Action)>,
}

struct Seat<'a> {
    me: usize,
    registry: &'a Registry,
    serving: &'a [bool],
    disabled_by_nacos: &'a BTreeSet<(ServiceKey, u16)>,
    planted: Option<Planted>,
}

fn view_of(serving: &[bool]) -> u64 {
    serving.iter().fold(0, |sum, serves| 2 * sum + u64::from(*serves))
}

impl Member for Seat<'_> {
    fn registry(&self) -> &Registry {
        self.registry
    }

    fn view(&self) -> u64 {
        view_of(self.serving)
    }

    fn role(&self, service: &ServiceKey) -> Option<Role> {
        let n = self.serving.len();
        let ranked = (0..n)
            .map(|rank| (service.bucket() + rank) % n)
            .filter(|at| self.serving[*at]);
        Role::among(&self.me, ranked)
            .filter(|role| (*role, self.planted) != (Role::Deputy, Some(Planted::NoDeputy)))
    }

    fn refusal(&self, _: &ServiceKey, instance: &Instance, _: bool) -> Option<String> {
        (instance.cluster == "huge").then(|| "above a limit".into())
    }

    fn is_disabled_by_nacos(&self, service: &ServiceKey, row: &RowKey) -> bool {
        self.disabled_by_nacos.contains(&(service.clone(), row.port))
    }
}

pub(crate) struct World {
    pub(crate) nacos: Nacos,
    pub(crate) members: Vec<Process>,
    /// Who counts as serving.
    pub(crate) serving: Vec<bool>,
    pub(crate) planted: Option<Planted>,
    pub(crate) rng: fastrand::Rng,
    /// Whether the store finds removals of persistent instances few enough.
    pub(crate) allows_removals: bool,
    /// The holds in the store.
    held: BTreeSet<(ServiceKey, RowKey)>,
    disabled_by_nacos: BTreeSet<(ServiceKey, u16)>,
}

/// Changes the override of a row, which begins with the values that callers get.
pub(crate) fn set_override(
    registry: &Registry,
    service: &ServiceKey,
    row: &RowKey,
    change: impl FnOnce(&mut Override),
    turn: &mut Turn<'_>,
) {
    let shown = registry.service(service).unwrap().details(row).unwrap().effective;
    let mut value = Override {
        weight: Some(shown.weight),
        enabled: Some(shown.enabled),
        metadata: Default::default(),
    };
    change(&mut value);
    registry.restore_override(service, row, value, turn);
}

impl World {
    pub(crate) fn new(n_members: usize, n_nodes: usize, seed: u64) -> Self {
        let member = |id| Process {
            registry: Registry::new(MemberId(id), seed, 0, Millis(0)),
            log: Log(MemberId(id), Mutex::default()),
            machine: Some(Machine::new(n_nodes, seed + id)),
            is_walled: false,
            links: BTreeMap::new(),
            actions: Vec::new(),
        };
        let mut nacos = Nacos::default();
        nacos.nodes.resize_with(n_nodes, Node::default);
        World {
            nacos,
            members: (1..=n_members as u64).map(member).collect(),
            serving: vec![true; n_members],
            planted: None,
            rng: fastrand::Rng::with_seed(seed),
            allows_removals: true,
            held: BTreeSet::new(),
            disabled_by_nacos: BTreeSet::new(),
        }
    }

    pub(crate) fn now(&self) -> Now {
        Now::at(Millis(self.nacos.now), Millis(1_700_000_000_000 + self.nacos.now))
    }

    pub(crate) fn write<R>(&self, write: impl FnOnce(&Registry, &mut Turn<'_>) -> R) -> R {
        write(
            &self.members[0].registry,
            &mut Turn::new(self.now(), &self.members[0].log),
        )
    }

    pub(crate) fn register(&self, service: &ServiceKey, instance: Instance) {
        self.write(|registry, turn| registry.register_beat_row(service, instance, None, turn))
            .unwrap();
    }

    pub(crate) fn deregister(&self, service: &ServiceKey, instance: &Instance) {
        let row = instance.row_key();
        self.write(|registry, turn| registry.deregister_beat_row(service, (&row).into(), None, turn))
            .unwrap();
    }

    /// What an operator does at Rollcall.
    pub(crate) fn set_override(&mut self, service: &ServiceKey, port: u16, weight: f64, enabled: bool) {
        self.disabled_by_nacos.remove(&(service.clone(), port));
        let change = |value: &mut Override| (value.weight, value.enabled) = (Some(weight), Some(enabled));
        self.write(|registry, turn| {
            set_override(registry, service, &crate::instance(port).row_key(), change, turn)
        });
    }

    pub(crate) fn settle(&mut self, winner: Side) -> usize {
        let machines = self.members.iter_mut().filter_map(|it| it.machine.as_mut());
        machines.map(|machine| machine.settle(winner)).sum()
    }

    /// Port and weight of the instances that callers get at Rollcall, and at Nacos.
    pub(crate) fn served(&self, service: &ServiceKey) -> [Vec<(u16, f64)>; 2] {
        [self.listed(0, service), self.nacos.list(0, service).instances].map(|list| {
            let mut all = Vec::from_iter(list.iter().filter(|it| it.enabled).map(|it| (it.port, it.weight)));
            all.sort_by_key(|(port, _)| *port);
            all
        })
    }

    /// Registers at a Nacos node that is up.
    pub(crate) fn register_at_nacos(&mut self, service: &ServiceKey, rows: &[Instance]) -> ConnectionId {
        let n = self.nacos.nodes.len();
        let first = self.rng.usize(..n);
        let id = (first..first + n)
            .find_map(|node| self.nacos.connect(node % n))
            .unwrap();
        self.nacos.publish(id, service, rows);
        id
    }

    pub(crate) fn listed(&self, member: usize, service: &ServiceKey) -> Vec<Instance> {
        let view = self.members[member].registry.read(service, self.now()).0;
        view.instances().map(|it| Instance::clone(it)).collect()
    }

    pub(crate) fn reports(&self) -> Vec<ServiceReport> {
        let mut all = Vec::new();
        for Process {
            machine, registry, ..
        } in &self.members
        {
            let Some(machine) = machine else { continue };
            all.extend(
                machine
                    .owned()
                    .iter()
                    .filter_map(|key| machine.report(key, registry, self.now().mono)),
            );
        }
        all
    }

    /// Ends a process. The others still count it as serving.
    pub(crate) fn kill(&mut self, member: usize) {
        let member = &mut self.members[member];
        (member.machine, member.actions) = (None, Vec::new());
        std::mem::take(&mut member.links)
            .into_values()
            .for_each(|id| self.nacos.close(id));
    }

    pub(crate) fn start(&mut self, member: usize) {
        self.members[member].machine = Some(Machine::new(self.nacos.nodes.len(), self.rng.u64(..)));
        self.serving[member] = true;
    }

    pub(crate) fn run(&mut self, millis: u64) {
        (0..millis / TICK.0).for_each(|_| self.step());
    }

    pub(crate) fn step(&mut self) {
        let mut pushes = self.nacos.advance(self.nacos.now + TICK.0);
        pushes.retain(|push| self.planted != Some(Planted::LostEmptyPush) || !push.2.instances.is_empty());
        let (now, view) = (self.now(), view_of(&self.serving));
        let ops: Vec<_> = self
            .members
            .iter()
            .flat_map(|it| std::mem::take(&mut *it.log.1.lock()))
            .collect();
        for me in 0..self.members.len() {
            let mut events = self.carry_out(me);
            let mut others = self
                .members
                .iter()
                .enumerate()
                .filter(|(at, _)| *at != me && self.serving[*at]);
            let is_confirmed = self.members[me]
                .machine
                .as_ref()
                .is_some_and(|it| it.unconfirmed_view().is_some())
                && (self.planted == Some(Planted::EarlyHandOver)
                    || others.all(|(_, it)| it.machine.as_ref().is_some_and(|it| it.has_exported(view))));
            let Process {
                registry,
                log,
                machine,
                links,
                actions,
                ..
            } = &mut self.members[me];
            let turn = &mut Turn::new(now, log);
            OpWithEntries::joined(ops.iter().cloned())
                .for_each(|run| registry.apply_with_entries(run, ReceivedVia::Log, turn));
            let Some(machine) = machine else { continue };
            for (id, service, list) in &pushes {
                let link = links.iter().find(|link| link.1 == id);
                events.extend(link.map(|link| (*link.0, LinkEvent::Push(service.clone(), list.clone()))));
            }
            events
                .into_iter()
                .for_each(|(link, event)| machine.take(link, event, now.mono));
            if is_confirmed {
                machine.confirm_view(view, now.mono);
            }
            if now.mono.0 % 5_000 == TICK.0 {
                machine.set_names("public", self.nacos.names());
            }
            machine.tick(registry, now.mono);
            if now.mono.0 % 1_000 == 0 {
                machine.decide_removals(machine.uncounted_removals(), self.allows_removals);
                for removal in machine.unwitnessed_removals() {
                    let is_allowed = self.allows_removals && !self.held.contains(&removal);
                    machine.decide_removals(vec![removal], is_allowed);
                }
                self.held.extend(machine.held_removals());
            }
            let seat = Seat {
                me,
                registry,
                serving: &self.serving,
                disabled_by_nacos: &self.disabled_by_nacos,
                planted: self.planted,
            };
            let mut wanted = machine.work(&seat, turn);
            while machine.has_work() {
                wanted.extend(machine.work(&seat, turn));
            }
            for action in wanted {
                let delay = match &action {
                    Action::Connect { delay, .. } => delay.0,
                    Action::Send(..) | Action::Ask(..) => self.rng.u64(..200),
                    Action::Follow(service, there, fields) => {
                        let change = |value: &mut Override| {
                            if fields.contains(&Field::Weight) {
                                value.weight = Some(there.weight);
                            }
                            if fields.contains(&Field::Enabled) {
                                value.enabled = Some(there.enabled);
                                self.disabled_by_nacos.insert((service.clone(), there.port));
                            }
                        };
                        set_override(registry, service, &there.row_key(), change, turn);
                        continue;
                    }
                    Action::Close(id) => {
                        actions.retain(|(_, it)| !matches!(it, Action::Connect { link, .. } if link == id));
                        0
                    }
                };
                actions.push((now.mono.0 + delay, action));
            }
        }
    }

    fn carry_out(&mut self, me: usize) -> Vec<(LinkId, LinkEvent)> {
        let (member, nacos) = (&mut self.members[me], &mut self.nacos);
        let lost = |link| (link, LinkEvent::Lost("connection refused".into()));
        let ended = member
            .links
            .extract_if(.., |_, id| !nacos.connections.contains_key(id));
        let time = Millis(nacos.now);
        let (mut events, now) = (ended.map(|(link, _)| lost(link)).collect::<Vec<_>>(), nacos.now);
        for (_, action) in member.actions.extract_if(.., |(at, _)| *at <= now) {
            match action {
                Action::Connect { link, .. } if member.is_walled => events.push(lost(link)),
                Action::Connect { link, node, .. } => {
                    events.push(nacos.connect(node).map_or(lost(link), |id| {
                        member.links.insert(link, id);
                        (link, LinkEvent::Connected)
                    }))
                }
                Action::Ask(service, request) => {
                    let result = nacos.serve_admin(&service, &request);
                    member
                        .machine
                        .as_mut()
                        .unwrap()
                        .responded(service, request, result, time);
                }
                Action::Follow(..) => {}
                Action::Close(link) => member
                    .links
                    .remove(&link)
                    .into_iter()
                    .for_each(|id| nacos.close(id)),
                Action::Send(link, service, mut request) => {
                    let Some(id) = member.links.get(&link) else {
                        continue;
                    };
                    if let (Some(Planted::UnmarkedExports), Request::Register(rows)) =
                        (self.planted, &mut request)
                    {
                        rows.iter_mut().for_each(|row| row.instance_id = None);
                    }
                    let result = match (self.planted, &request) {
                        (Some(Planted::LostEmptyBatch), Request::Register(rows)) if rows.is_empty() => {
                            Ok(None)
                        }
                        (Some(Planted::ErrorIsEmpty), Request::Subscribe) if nacos.refuses_login => {
                            Ok(Some(NacosList::default()))
                        }
                        _ => nacos.serve(*id, &service, &request),
                    };
                    events.push((link, LinkEvent::Response(service, result)));
                }
            }
        }
        events
    }
}
