//! One run: an application, its client, a bad network and three servers. A minute of trouble, then calm, then the checks.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Result, ensure};
use fastrand::Rng;
use rollcall_client::machine::{
    Action, CallId, Command, Input, LinkId, LocalCopies, Machine, Push, RegistrationId, Request, RequestId,
    Server, Settings, Topic, Value,
};
use rollcall_client::{ConfigName, Counters, EmptyProtection, Error, Instance, ServiceName, Transport};

use crate::cluster::Cluster;
use crate::planted::{Fault, Planted};

const TROUBLE: Duration = Duration::from_mins(1);
/// Covers the longest silence, an empty list that is held back, and the longest time between two checks.
const CALM: Duration = Duration::from_secs(130);
const SERVERS: &str = "s0,s1,s2";
/// Has only an instance of another provider, which is missing only shortly after a restart of all servers.
const STEADY: &str = "steady";
/// The last has persistent instances.
const SERVICES: [&str; 3] = ["a", "b", "persistent"];
const CONFIGS: [&str; 2] = ["x", "y"];
/// A run with more events is a busy loop.
const MAX_EVENTS: u64 = 20_000;

enum Event {
    ToClient(Input),
    Open(LinkId),
    Close(LinkId),
    /// With whether the request has already waited for a silent server.
    Serve(LinkId, RequestId, Request, bool),
    Application,
    Provider,
    SteadyReturns,
    Trouble,
    Sweep,
}

struct Guard {
    service: ServiceName,
    instances: Vec<Instance>,
    pending: Option<(CallId, Vec<Instance>)>,
}

#[derive(Clone, Copy, Default)]
struct Condition {
    down_until: Duration,
    silent_until: Duration,
    busy_until: Duration,
}

pub(crate) struct World {
    random: Rng,
    is_traced: bool,
    now: Duration,
    events: BTreeMap<(Duration, u64), Event>,
    n_ids: u64,
    machine: Machine,
    planted: Planted,
    cluster: Cluster,
    conditions: [Condition; 3],
    /// The server of each link that the client has ever opened.
    links: BTreeMap<LinkId, usize>,
    open_links: BTreeSet<LinkId>,
    n_losses_of_steady: u32,
    guards: BTreeMap<RegistrationId, Guard>,
    n_watchers: BTreeMap<Topic, usize>,
    shown: BTreeMap<Topic, Value>,
    open_calls: BTreeSet<CallId>,
}

impl World {
    pub(crate) fn new(seed: u64, fault: Option<Fault>, is_traced: bool) -> Self {
        let mut random = Rng::with_seed(seed);
        let is_grpc = seed.is_multiple_of(2);
        let is_protected = fault != Some(Fault::NoEmptyProtection);
        let settings = Settings {
            transport: if is_grpc { Transport::Grpc } else { Transport::Http },
            servers: if random.bool() { servers() } else { Vec::new() },
            request_timeout: Duration::from_secs(3),
            call_timeout: Duration::from_secs(10),
            empty_protection: if is_protected {
                EmptyProtection::default()
            } else {
                EmptyProtection::Off
            },
            has_failover: false,
            seed,
        };
        World {
            random,
            is_traced,
            now: Duration::ZERO,
            events: BTreeMap::new(),
            n_ids: 0,
            machine: Machine::new(settings),
            planted: Planted::new(fault),
            cluster: Cluster::new(is_grpc),
            conditions: Default::default(),
            links: BTreeMap::new(),
            open_links: BTreeSet::new(),
            n_losses_of_steady: 0,
            guards: BTreeMap::new(),
            n_watchers: BTreeMap::new(),
            shown: BTreeMap::new(),
            open_calls: BTreeSet::new(),
        }
    }

    pub(crate) fn run(mut self) -> Result<Counters> {
        for event in [
            Event::SteadyReturns,
            Event::Application,
            Event::Provider,
            Event::Trouble,
            Event::Sweep,
        ] {
            self.after(0, event);
        }
        self.run_until(TROUBLE + CALM)?;
        self.check_links()?;
        self.check_registrations()?;
        for topic in self.n_watchers.keys() {
            let (shown, newest) = (self.shown.get(topic), self.cluster.value(topic));
            ensure!(
                shown == Some(&newest),
                "the watch of {topic} is stale: {shown:?} instead of {newest:?}"
            );
        }
        ensure!(
            self.shown.len() == self.n_watchers.len(),
            "a value without a watcher is kept"
        );

        let call = self.new_call();
        self.command(Command::Shutdown(Some(call)))?;
        self.guards.clear();
        self.run_until(self.now + Duration::from_secs(2))?;
        self.check_registrations()?;
        ensure!(
            self.open_calls.is_empty(),
            "calls without a result: {:?}",
            self.open_calls
        );
        ensure!(
            self.open_links.is_empty() && self.machine.next_timeout().is_none(),
            "the client goes on after its shutdown"
        );
        Ok(self.machine.counters())
    }

    fn check_links(&self) -> Result<()> {
        if !self.cluster.is_grpc {
            return Ok(());
        }
        ensure!(
            self.cluster.sessions.len() == 1,
            "{} connections are open",
            self.cluster.sessions.len()
        );
        let subscribed: Vec<_> = self
            .cluster
            .sessions
            .values()
            .flat_map(|session| session.subscriptions.keys())
            .collect();
        // A missing subscription shows as a stale watch too.
        let is_stale = self
            .n_watchers
            .keys()
            .any(|topic| self.shown.get(topic) != Some(&self.cluster.value(topic)));
        ensure!(
            is_stale || subscribed.iter().copied().eq(self.n_watchers.keys()),
            "the subscriptions are {subscribed:?}"
        );
        Ok(())
    }

    fn check_registrations(&self) -> Result<()> {
        for service in SERVICES.map(ServiceName::from) {
            let guards = self.guards.values().filter(|guard| guard.service == service);
            let mut wanted: Vec<_> = guards.flat_map(|guard| guard.instances.clone()).collect();
            wanted.sort_by_key(Instance::port);
            let held = self.cluster.held(&service);
            ensure!(
                held == wanted,
                "the servers hold {held:?} of {service} instead of {wanted:?}"
            );
        }
        Ok(())
    }

    fn run_until(&mut self, end: Duration) -> Result<()> {
        for _ in 0..MAX_EVENTS {
            let event_at = self
                .events
                .first_key_value()
                .map_or(Duration::MAX, |((at, _), _)| *at);
            let timeout_at = self.machine.next_timeout().unwrap_or(Duration::MAX);
            self.now = event_at.min(timeout_at).min(end).max(self.now);
            self.cluster.now = self.now;
            if self.now == end {
                return Ok(());
            } else if timeout_at < event_at {
                self.feed(Input::Timeout)?;
            } else if let Some((_, event)) = self.events.pop_first() {
                self.happen(event)?;
            }
            for input in std::mem::take(&mut self.cluster.outbox) {
                self.transmit(Event::ToClient(input));
            }
        }
        anyhow::bail!("a busy loop at {:?}", self.now)
    }

    fn happen(&mut self, event: Event) -> Result<()> {
        match event {
            Event::ToClient(input) => return self.feed(input),
            Event::Open(link) => self.open(link),
            Event::Close(link) => self.cluster.close(link),
            Event::Serve(link, id, request, has_waited) => self.serve(link, id, request, has_waited),
            Event::Sweep => {
                self.cluster.sweep();
                self.after(1000, Event::Sweep);
            }
            Event::SteadyReturns => {
                self.n_losses_of_steady = 0;
                self.provide(STEADY, true);
            }
            Event::Application | Event::Provider | Event::Trouble if self.now >= TROUBLE => {}
            Event::Application => {
                self.within(2000, Event::Application);
                return self.use_client();
            }
            Event::Provider => {
                self.within(1500, Event::Provider);
                let (service, config, stays) = (
                    self.pick(&SERVICES[..2]),
                    self.pick(&CONFIGS),
                    self.random.u8(..4) > 0,
                );
                let content = stays.then(|| self.n_ids.to_string());
                match self.random.u8(..3) {
                    0 => self.cluster.set_config(&config.into(), content),
                    1 if self.n_losses_of_steady == 0 => self.provide(STEADY, true),
                    _ => self.provide(service, stays),
                }
            }
            Event::Trouble => {
                self.within(12_000, Event::Trouble);
                self.make_trouble();
            }
        }
        Ok(())
    }

    /// Another provider changes its instance. The weight counts the changes.
    fn provide(&mut self, service: &str, stays: bool) {
        let instance = Instance::new("10.9.9.9", 1).with_weight(self.now.as_secs_f64() + 1.0);
        self.cluster
            .set_foreign(&service.into(), stays.then_some(instance));
    }

    fn make_trouble(&mut self) {
        let server = self.random.usize(..3);
        let until = self.now + Duration::from_millis(self.random.u64(..15_000));
        let ended = match self.random.u8(..6) {
            0 => {
                self.conditions[server].down_until = until;
                self.cluster.restart(Some(server))
            }
            1 if self.n_losses_of_steady == 0 => {
                self.n_losses_of_steady += 1;
                self.within(8000, Event::SteadyReturns);
                self.cluster.restart(None)
            }
            2 => return self.conditions[server].silent_until = until,
            3 => {
                return self
                    .conditions
                    .iter_mut()
                    .for_each(|condition| condition.silent_until = until);
            }
            4 => return self.conditions[server].busy_until = until,
            _ => {
                let target = self.random.bool().then(|| (format!("s{server}"), 8848));
                let link = self.open_links.last().filter(|_| self.cluster.is_grpc);
                return self
                    .cluster
                    .outbox
                    .extend(link.map(|link| Input::Push(*link, Push::Redirect(target))));
            }
        };
        for link in ended.into_iter().filter(|_| self.cluster.is_grpc) {
            self.cluster.outbox.push(Input::Disconnected(link, unreachable()));
        }
    }

    fn use_client(&mut self) -> Result<()> {
        let topic = match self.random.u8(..3) {
            0 => Topic::Config(ConfigName::from(self.pick(&CONFIGS))),
            1 => Topic::Service(STEADY.into()),
            _ => Topic::Service(self.pick(&SERVICES).into()),
        };
        let id = RegistrationId(self.random.u64(1..6));
        let command = match self.random.u8(..9) {
            0 | 1 if !self.n_watchers.contains_key(&topic) || self.random.bool() => {
                *self.n_watchers.entry(topic.clone()).or_default() += 1;
                Command::Watch(self.new_call(), topic, LocalCopies::default())
            }
            2 if self.n_watchers.contains_key(&topic) => {
                self.n_watchers.entry(topic.clone()).and_modify(|n| *n -= 1);
                self.n_watchers.retain(|_, n| *n > 0);
                Command::Unwatch(topic)
            }
            3 | 4 if self.guards.remove(&id).is_some() => {
                Command::Deregister(self.random.bool().then(|| self.new_call()), id)
            }
            5..=7 if self.guards.get(&id).is_none_or(|guard| guard.pending.is_none()) => self.register(id),
            _ => Command::Call(self.new_call(), Request::Query(topic), LocalCopies::default()),
        };
        self.command(command)
    }

    fn register(&mut self, id: RegistrationId) -> Command {
        let service = ServiceName::from(SERVICES[id.0 as usize % SERVICES.len()]);
        let ports = self
            .random
            .choose_multiple(0..3, self.random.clone().usize(1..=3));
        let instance = |port: u16| {
            let instance = Instance::new("10.0.0.1", id.0 as u16 * 10 + port)
                .with_metadata("version", &self.n_ids.to_string());
            if service.name() == "persistent" {
                instance.persistent()
            } else {
                instance
            }
        };
        let instances: Vec<_> = ports.into_iter().map(instance).collect();
        let call = self.new_call();
        let guard = self.guards.entry(id).or_insert(Guard {
            service: service.clone(),
            instances: Vec::new(),
            pending: None,
        });
        guard.pending = Some((call, instances.clone()));
        Command::Register {
            call,
            id,
            service,
            instances,
            is_patient: self.random.u8(..4) == 0,
        }
    }

    fn open(&mut self, link: LinkId) {
        let server = self.links[&link];
        let condition = self.conditions[server];
        if self.now < condition.down_until.max(condition.busy_until) {
            self.cluster.outbox.push(Input::Disconnected(link, unreachable()));
        } else if self.now >= condition.silent_until && self.open_links.contains(&link) {
            self.cluster.open(link, server);
            self.cluster.outbox.push(Input::Connected(link));
        }
    }

    fn serve(&mut self, link: LinkId, id: RequestId, request: Request, has_waited: bool) {
        let server = self.links[&link];
        let condition = self.conditions[server];
        if self.now < condition.down_until {
            self.cluster.outbox.push(Input::Response(id, Err(unreachable())));
        } else if self.now < condition.silent_until && !has_waited {
            let wait = (condition.silent_until - self.now).as_millis() as u64;
            let disorder = self.random.u64(..100);
            self.after(wait + disorder, Event::Serve(link, id, request, true));
        } else if self.now < condition.busy_until {
            self.cluster.outbox.push(Input::Response(
                id,
                Err(Error::Unavailable {
                    code: 503,
                    message: "busy".into(),
                }),
            ));
        } else {
            self.cluster.serve(link, server, id, request);
        }
    }

    fn command(&mut self, command: Command) -> Result<()> {
        self.feed(Input::Command(command))
    }

    fn feed(&mut self, mut input: Input) -> Result<()> {
        self.planted.distort(&mut input);
        if self.is_traced {
            println!("{:.3?} {input:?}", self.now);
        }
        let is_push = matches!(input, Input::Push(..));
        self.machine.handle(self.now, input);
        while let Some(action) = self.machine.poll_action() {
            if self.is_traced {
                println!("    {action:?}");
            }
            self.act(action, is_push)?;
        }
        Ok(())
    }

    fn act(&mut self, action: Action, is_push: bool) -> Result<()> {
        match action {
            Action::Resolve => {
                let is_failing = self.now < TROUBLE && self.random.bool();
                let found = if is_failing {
                    Err(unreachable())
                } else {
                    Ok(servers())
                };
                self.within(50, Event::ToClient(Input::Resolved(found)));
            }
            Action::Connect(link, server) => {
                self.links.insert(
                    link,
                    servers()
                        .iter()
                        .position(|known| *known == server)
                        .unwrap_or_default(),
                );
                self.open_links.insert(link);
                ensure!(self.open_links.len() <= 2, "the client has more than two links");
                self.transmit(Event::Open(link));
            }
            Action::Close(link) => {
                self.open_links.remove(&link);
                if self.planted.fault != Some(Fault::KeepsFormerConnections) {
                    self.within(50, Event::Close(link));
                }
            }
            Action::Send(link, id, request) => match self.planted.intercept(link, &request) {
                Some(response) => self.after(1, Event::ToClient(Input::Response(id, Ok(response)))),
                None => self.transmit(Event::Serve(link, id, request, false)),
            },
            Action::Done(call, result) => {
                ensure!(self.open_calls.remove(&call), "{call:?} has two results");
                for guard in self.guards.values_mut() {
                    if let Some((_, instances)) = guard.pending.take_if(|(pending, _)| *pending == call)
                        && result.is_ok()
                    {
                        guard.instances = instances;
                    }
                }
            }
            Action::Show(topic, value) => {
                if let (Some(Value::List(old)), Value::List(new)) =
                    (self.shown.insert(topic.clone(), value.clone()), value)
                    && topic == Topic::Service(STEADY.into())
                    && let Some(old) = old.instances().first()
                {
                    ensure!(
                        !new.is_empty(),
                        "the application got an empty list at {:?}",
                        self.now
                    );
                    let goes_back = is_push && new.instances()[0].weight() < old.weight();
                    ensure!(!goes_back, "a list went back to an older state at {:?}", self.now);
                }
            }
            Action::Forget(topic) => drop(self.shown.remove(&topic)),
            Action::Cancel(_) | Action::Save(..) | Action::ScanFailover(_) | Action::Stop => {}
        }
        Ok(())
    }

    /// Sends a message over the network, which in the time of trouble loses some and delays others.
    fn transmit(&mut self, event: Event) {
        let is_push = matches!(event, Event::ToClient(Input::Push(..)));
        match if self.now < TROUBLE {
            self.random.u8(..100)
        } else {
            u8::MAX
        } {
            0 => {}
            1..20 if is_push => {}
            20..35 if is_push => self.within(4000, event),
            35 => self.within(8000, event),
            _ => self.within(40, event),
        }
    }

    fn within(&mut self, millis: u64, event: Event) {
        let millis = self.random.u64(1..=millis);
        self.after(millis, event);
    }

    fn after(&mut self, millis: u64, event: Event) {
        self.n_ids += 1;
        self.events
            .insert((self.now + Duration::from_millis(millis), self.n_ids), event);
    }

    fn new_call(&mut self) -> CallId {
        self.n_ids += 1;
        self.open_calls.insert(CallId(self.n_ids));
        CallId(self.n_ids)
    }

    fn pick(&mut self, names: &[&'static str]) -> &'static str {
        names[self.random.usize(..names.len())]
    }
}

fn servers() -> Vec<Server> {
    Server::parse_list(SERVERS).unwrap_or_default()
}

fn unreachable() -> Error {
    Error::Unreachable {
        reason: "refused".into(),
    }
}
