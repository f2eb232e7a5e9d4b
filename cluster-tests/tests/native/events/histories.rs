//! Random histories of one service: `why` must agree with the list that a client gets, and name what was really done.
//!
//! The seeds are fixed. `ROLLCALL_SEED` names the first of other ones.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{Client, Instance, Node, Service};
use fastrand::Rng;
use reqwest::Method;
use serde_json::{Value, json};

use super::{IN_TIME, never_busy};
use crate::api::Api;

const IP: &str = "10.7.9.1";
/// The ports that one connection registers, and those that are registered over HTTP.
const OF_CONNECTION: [u16; 3] = [1, 2, 3];
const WITH_BEATS: [u16; 2] = [4, 5];
/// The states of a registered instance that clients cannot call. The first one that holds counts.
const TROUBLES: [&str; 4] = ["quarantined", "disabled", "unhealthy", "weightless"];

struct History<'a> {
    node: &'a Node,
    api: Api,
    service: Service,
    client: Client,
    rng: Rng,
    /// The ports that must be registered.
    registered: BTreeSet<u16>,
    /// For each port that was ever registered: the states that hold, each with the cause of the step that brought it.
    causes: BTreeMap<u16, BTreeMap<&'static str, &'static str>>,
}

impl History<'_> {
    fn instance(&mut self, port: u16) -> Instance {
        let mut instance = Instance::at(IP, port).patient();
        (instance.healthy, instance.enabled) = (self.rng.u8(..3) > 0, self.rng.u8(..6) > 0);
        instance.weight(self.rng.u8(..5).min(1).into())
    }

    /// Makes these ports the registration of the connection. Returns true when one of them is new.
    fn connection_has(&mut self, ports: &[u16]) -> bool {
        let has_new = ports.iter().any(|port| !self.registered.contains(port));
        self.registered.retain(|port| !OF_CONNECTION.contains(port));
        self.registered.extend(ports);
        has_new
    }

    /// Does something. Returns the cause for the instances that go by it, and that for all other changes.
    async fn step(&mut self) -> Result<[&'static str; 2]> {
        let (service, http) = (self.service.clone(), self.node.http());
        let (own, beating) = (
            OF_CONNECTION[self.rng.usize(..3)],
            WITH_BEATS[self.rng.usize(..2)],
        );
        let name = format!("name={}", service.name);
        let going = match self.rng.u8(..20) {
            0..3 => {
                let instance = self.instance(own);
                self.client.register(&service, &instance).await?;
                self.connection_has(&[own]);
                "replaced"
            }
            3..6 => {
                let ports: Vec<_> = OF_CONNECTION
                    .into_iter()
                    .filter(|_| self.rng.u8(..3) > 0)
                    .collect();
                let instances: Vec<_> = ports.iter().map(|port| self.instance(*port)).collect();
                self.client.batch(&service, &instances).await?;
                if self.connection_has(&ports) {
                    "replaced"
                } else {
                    "deregistered"
                }
            }
            6 if self.registered.remove(&own) => {
                self.client.deregister(&service, &Instance::at(IP, own)).await?;
                "deregistered"
            }
            7 => {
                self.client = self.node.client().await?;
                self.connection_has(&[]);
                "connectionClosed"
            }
            8 if self.registered.remove(&beating) => {
                http.deregister(&service, &Instance::at(IP, beating))
                    .await?
                    .ok()?;
                "deregistered"
            }
            9 if self.registered.remove(&beating) => {
                self.api
                    .delete(&format!("instance?{name}&ip={IP}&port={beating}"))
                    .await?;
                "operator"
            }
            10 if !self.registered.contains(&beating) => {
                http.register(&service, &Instance::at(IP, beating).beat_times(20, 50, 100))
                    .await?
                    .ok()?;
                self.causes.insert(beating, BTreeMap::new());
                "beatsStopped"
            }
            11 if !self.registered.is_empty() => {
                let change = json!({"protectThreshold": f64::from(self.rng.u8(..3)) / 2.0});
                self.api
                    .call(Method::PATCH, &format!("service?{name}"), Some(change))
                    .await?
                    .json()?;
                "none goes"
            }
            12..17 if let Some(port) = self.rng.choice(self.registered.clone()) => {
                let change = match self.rng.u8(..8) {
                    0 => json!({"action": "quarantine"}),
                    1 => json!({"action": "disable"}),
                    2..4 => json!({"action": "weight", "weight": self.rng.u8(..2)}),
                    4 => json!({"action": "resetWeight"}),
                    _ => json!({"action": "enable"}),
                };
                let path = format!("instances?{name}&ip={IP}&port={port}");
                self.api.call(Method::PATCH, &path, Some(change)).await?.json()?;
                return Ok(["none goes", "operator"]);
            }
            _ => {
                http.register(&service, &self.instance(beating)).await?.ok()?;
                self.registered.insert(beating);
                "none goes"
            }
        };
        Ok([going, "registered"])
    }

    /// Waits until the step has had its effect. Returns the registered instances by port.
    async fn instances(&self) -> Result<BTreeMap<u16, Value>> {
        try_eventually(IN_TIME, || async {
            let all = self
                .api
                .all(&format!("instances?name={}", self.service.name))
                .await?;
            let all: BTreeMap<_, _> = all.into_iter().map(|info| (port_of(&info), info)).collect();
            ensure!(all.keys().eq(&self.registered), "{all:?}");
            Ok(all)
        })
        .await
    }

    /// Notes which states the last step has brought.
    fn note(&mut self, instances: &BTreeMap<u16, Value>, [going, changing]: [&'static str; 2]) {
        for port in instances.keys() {
            self.causes.entry(*port).or_default();
        }
        for (port, causes) in &mut self.causes {
            let (states, cause) = instances
                .get(port)
                .map_or((vec!["gone"], going), |info| (states_of(info), changing));
            causes.retain(|state, _| states.contains(state));
            for state in states {
                causes.entry(state).or_insert(cause);
            }
        }
    }

    /// Compares `why` with the real list and the real causes. Returns the pairs of state and cause that it has.
    async fn check(&self, instances: &BTreeMap<u16, Value>) -> Result<Vec<String>> {
        let list = self.client.query(&self.service).await?;
        let called = list.hosts.iter().filter(|host| host.healthy && host.weight > 0.0);
        let called: Vec<_> = called.map(|host| host.port).collect();
        let why = self.api.get(&format!("why?name={}", self.service.name)).await?;
        let (items, service) = (why["items"].as_array().context("no items")?, &why["services"][0]);
        ensure!(items.len() == self.causes.len(), "{why}");
        let n_up = self
            .causes
            .values()
            .filter(|causes| causes.contains_key("up"))
            .count();
        ensure!(
            items.is_empty() || (service["called"] == called.len() && service["usable"] == n_up),
            "{called:?} {why}"
        );
        ensure!(
            called.len() == n_up || service["protectThreshold"].is_number(),
            "{why}"
        );
        let mut seen = Vec::new();
        for item in items {
            let (port, info) = (port_of(item), instances.get(&port_of(item)));
            let state = info.map_or("gone", |info| states_of(info)[0]);
            let has_override = |kind| {
                info.and_then(|info| info["overrides"].as_array())
                    .is_some_and(|all| all.iter().any(|over| over["kind"] == kind))
            };
            let cause = match state {
                "quarantined" => "operator",
                "disabled" if has_override("disabled") => "operator",
                "weightless" if has_override("weight") => "operator",
                "disabled" | "weightless" => "registered",
                state => self.causes[&port][state],
            };
            ensure!(
                item["state"] == state && item["cause"] == cause,
                "want {state}, {cause}: {item}"
            );
            ensure!(
                item["called"] == called.contains(&port) && item["advice"].is_null() == (state == "up"),
                "{item}"
            );
            seen.push(format!("{state}/{cause}"));
        }
        seen.extend((called.len() > n_up).then(|| "protected".to_owned()));
        Ok(seen)
    }
}

fn port_of(item: &Value) -> u16 {
    serde_json::from_value(item["port"].clone()).unwrap_or_default()
}

/// All states that hold for a registered instance.
fn states_of(info: &Value) -> Vec<&'static str> {
    let holds = [
        info["state"] == "quarantined",
        info["effective"]["enabled"] == false,
        info["healthy"] == false,
        info["effective"]["weight"] == 0.0,
    ];
    let states: Vec<_> = TROUBLES
        .into_iter()
        .zip(holds)
        .filter_map(|(state, holds)| holds.then_some(state))
        .collect();
    if states.is_empty() { vec!["up"] } else { states }
}

async fn run(node: &Node, seed: u64) -> Result<Vec<String>> {
    let mut history = History {
        node,
        api: Api::of(node),
        service: Service::new(format!("history-{seed}")),
        client: node.client().await?,
        rng: Rng::with_seed(seed),
        registered: BTreeSet::new(),
        causes: BTreeMap::new(),
    };
    let mut seen = Vec::new();
    for number in 0..30 {
        let causes = history.step().await?;
        let instances = history.instances().await?;
        history.note(&instances, causes);
        // An event follows its change.
        let checked = try_eventually(IN_TIME, || history.check(&instances)).await;
        seen.extend(checked.with_context(|| format!("seed {seed}, step {number}: {causes:?}"))?);
    }
    Ok(seen)
}

#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn why_agrees_with_the_list_and_the_real_cause_after_each_step_of_random_histories() -> Result<()> {
    let cluster = never_busy().await;
    let first: u64 = std::env::var("ROLLCALL_SEED").map_or(Ok(0), |seed| seed.parse())?;
    let runs = (0..16).map(|n| run(cluster.node(0), first.wrapping_add(n)));
    let all = futures_util::future::try_join_all(runs).await?;
    let seen: BTreeSet<_> = all.iter().flatten().map(String::as_str).collect();
    let wanted = "disabled/operator disabled/registered gone/beatsStopped gone/connectionClosed gone/deregistered \
        gone/operator gone/replaced protected quarantined/operator unhealthy/registered up/operator up/registered \
        weightless/operator weightless/registered";
    assert_eq!(seen, wanted.split(' ').collect());
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_large_service_is_counted_whole_and_its_early_troubles_come_first() -> Result<()> {
    let cluster = never_busy().await;
    let (node, service) = (cluster.node(0), Service::new("large"));
    let mut sick = Instance::at("10.255.0.1", 80).patient();
    sick.healthy = false;
    let gone = Instance::at("10.255.0.2", 80).patient();
    for instance in [&sick, &gone] {
        node.http().register(&service, instance).await?.ok()?;
    }
    node.http().deregister(&service, &gone).await?.ok()?;
    let mut clients = Vec::new();
    for number in 0..21 {
        let (client, ip) = (node.client().await?, format!("10.0.0.{number}"));
        let instances: Vec<_> = (0..1_000).map(|port| Instance::at(&ip, port)).collect();
        client.batch(&service, &instances).await?;
        clients.push(client);
    }
    // A search that is late ends early, and says so.
    try_eventually(IN_TIME, || async {
        let why = Api::of(node).get("why?name=large&limit=3").await?;
        let told = [0, 1, 2].map(|at| {
            format!("{}/{}", why["items"][at]["state"], why["items"][at]["cause"]).replace('"', "")
        });
        ensure!(
            why["total"] == 21_002 && told == ["gone/deregistered", "unhealthy/registered", "up/registered"],
            "{why}"
        );
        Ok(())
    })
    .await
}
