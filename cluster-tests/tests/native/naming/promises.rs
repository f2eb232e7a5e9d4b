//! Seeded properties for promises of the manual that Nacos does not make, so that it cannot be their judge.
//!
//! Each compares Rollcall with itself: the same random situation is built once for each way to do a thing, in a namespace of its
//! own, and all ways must leave the same behind.

use std::collections::BTreeSet;
use std::fmt::Debug;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::wait::try_eventually;
use cluster_tests::{Client, Cluster, Instance, Node, Service, unique};
use fastrand::Rng;
use futures_util::future::try_join_all;
use serde_json::json;

use super::tools::{lines, named, patch};
use crate::api::{Api, OPEN};

const IP: &str = "10.120.3.1";
const LEAVING: u16 = 1;
const STAYING: u16 = 2;

/// A way in which the instance at [`LEAVING`] is deregistered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Way {
    OneInstance,
    OneOfBatch,
    SmallerBatch,
    EmptyBatch,
    Http,
    /// As Java 1.x does when the application names no cluster.
    HttpWithDefaultCluster,
}

const WAYS: [Way; 6] = [
    Way::OneInstance,
    Way::OneOfBatch,
    Way::SmallerBatch,
    Way::EmptyBatch,
    Way::Http,
    Way::HttpWithDefaultCluster,
];

/// What an operator has done to an instance.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Change {
    Disable,
    Weight,
    Metadata,
    Quarantine,
    DisableThroughNacos,
}

#[derive(Debug)]
struct Situation {
    leaving: Instance,
    changes: Vec<(u16, Change)>,
    /// Of the provider, the operator and the next process.
    nodes: [usize; 3],
}

impl Situation {
    fn of(seed: u64) -> Self {
        let mut rng = Rng::with_seed(seed);
        let all = [
            Change::Disable,
            Change::Weight,
            Change::Metadata,
            Change::Quarantine,
            Change::DisableThroughNacos,
        ];
        let mut change = |port| (port, all[rng.usize(..all.len())]);
        let mut changes = vec![change(LEAVING), change(STAYING), change(LEAVING)];
        changes.truncate(rng.usize(1..=3));
        Situation {
            leaving: Instance::at(IP, LEAVING)
                .patient()
                .cluster(["DEFAULT", "A"][rng.usize(..2)])
                .weight(rng.u8(1..3).into()),
            changes,
            nodes: [(); 3].map(|()| rng.usize(..3)),
        }
    }

    /// The ports that still have something set after the deregistration.
    fn remaining_overrides(&self) -> impl Iterator<Item = u16> {
        let stays = |(port, change): &&(u16, Change)| *port == STAYING || *change == Change::Quarantine;
        self.changes.iter().filter(stays).map(|(port, _)| *port)
    }
}

/// One situation, built for one way.
struct Trial<'a> {
    cluster: &'a Cluster,
    situation: &'a Situation,
    way: Way,
    service: Service,
    provider: Client,
    neighbour: Client,
}

fn staying() -> Instance {
    Instance::at(IP, STAYING)
}

impl<'a> Trial<'a> {
    async fn begin(cluster: &'a Cluster, situation: &'a Situation, way: Way) -> Result<Self> {
        let node = cluster.node(situation.nodes[0]);
        let service = Service::new("orders").namespace(&unique("promises"));
        let trial = Trial {
            cluster,
            situation,
            way,
            service,
            provider: node.client().await?,
            neighbour: node.client().await?,
        };
        let (service, leaving) = (&trial.service, situation.leaving.clone());
        match way {
            Way::OneOfBatch | Way::SmallerBatch => {
                trial.provider.batch(service, &[leaving, staying()]).await?
            }
            Way::OneInstance => trial.provider.register(service, &leaving).await?,
            Way::EmptyBatch => trial.provider.batch(service, &[leaving]).await?,
            Way::Http | Way::HttpWithDefaultCluster => node.http().register(service, &leaving).await?.ok()?,
        }
        if !matches!(way, Way::OneOfBatch | Way::SmallerBatch) {
            trial.neighbour.register(service, &staying()).await?;
        }
        cluster
            .eventually_listed(service, &[situation.leaving.address(), staying().address()])
            .await;
        for (port, change) in &situation.changes {
            trial.operate(*port, *change).await?;
            trial.agreed().await?;
        }
        Ok(trial)
    }

    async fn operate(&self, port: u16, change: Change) -> Result<()> {
        let node = self.cluster.node(self.situation.nodes[1]);
        let body = match change {
            Change::Disable => json!({"action": "disable"}),
            Change::Weight => json!({"action": "weight", "weight": 0}),
            Change::Metadata => json!({"action": "metadata", "metadata": {"zone": "b"}}),
            Change::Quarantine => json!({"action": "quarantine"}),
            Change::DisableThroughNacos => {
                let instance = if port == LEAVING {
                    self.situation.leaving.clone()
                } else {
                    staying()
                };
                return node
                    .http()
                    .update(
                        &self.service,
                        &Instance {
                            enabled: false,
                            ..instance
                        },
                    )
                    .await?
                    .ok();
            }
        };
        let path = format!("instances?{}&ip={IP}&port={port}", named(&self.service));
        patch(&Api::of(node), &path, body).await.map(drop)
    }

    async fn deregister(&self) -> Result<()> {
        let (service, leaving) = (&self.service, &self.situation.leaving);
        let http = self.cluster.node(self.situation.nodes[0]).http();
        match self.way {
            Way::OneInstance | Way::OneOfBatch => self.provider.deregister(service, leaving).await,
            Way::SmallerBatch => self.provider.batch(service, &[staying()]).await,
            Way::EmptyBatch => self.provider.batch(service, &[]).await,
            Way::Http => http.deregister(service, leaving).await?.ok(),
            Way::HttpWithDefaultCluster => http.deregister(service, &Instance::at(IP, LEAVING)).await?.ok(),
        }
    }

    /// The overrides, the instances as operators see them, and the list.
    async fn state_at(&self, node: &Node) -> Result<Vec<String>> {
        let (api, name) = (Api::of(node), named(&self.service));
        let overrides = lines(
            &api.all(&format!("overrides?{name}")).await?.into(),
            &["/port", "/kind"],
        );
        let instances = lines(
            &api.all(&format!("instances?{name}")).await?.into(),
            &["/port", "/state", "/effective"],
        );
        let listed = node.http().list(&self.service).await?.addresses();
        let tagged = |tag, lines: Vec<String>| lines.into_iter().map(move |line| format!("{tag} {line}"));
        Ok(tagged("override", overrides)
            .chain(tagged("instance", instances))
            .chain(tagged("listed", listed))
            .collect())
    }

    /// The state, once all nodes have the same.
    async fn agreed(&self) -> Result<Vec<String>> {
        try_eventually(SOON, || async {
            let mut all = try_join_all(self.cluster.nodes().iter().map(|node| self.state_at(node))).await?;
            all.dedup();
            ensure!(all.len() == 1, "{all:#?}");
            Ok(all.concat())
        })
        .await
    }

    /// The kind and the cause of the event with which the instance has gone.
    async fn last_event(&self) -> Result<String> {
        let api = Api::of(self.cluster.node(self.situation.nodes[0]));
        try_eventually(SOON, || async {
            let events = api
                .all(&format!(
                    "events?{}&port={LEAVING}&ip={IP}&kind=down",
                    named(&self.service)
                ))
                .await?;
            lines(&events.into(), &["/kind", "/cause"])
                .into_iter()
                .next()
                .context("no event")
        })
        .await
    }

    /// All that is left after the deregistration, and what the next process at the address then gets.
    async fn outcome(self) -> Result<Vec<String>> {
        self.deregister().await?;
        let mut outcome = self.agreed().await?;
        let ports = outcome
            .iter()
            .filter_map(|line| line.strip_prefix("override ")?.split(' ').next()?.parse().ok());
        let (found, promised) = (
            BTreeSet::from_iter(ports),
            BTreeSet::from_iter(self.situation.remaining_overrides()),
        );
        ensure!(found == promised, "{:?} leaves {outcome:#?}", self.way);
        outcome.push(self.last_event().await?);
        let next = self.cluster.node(self.situation.nodes[2]).client().await?;
        next.register(&self.service, &self.situation.leaving).await?;
        outcome.extend(self.agreed().await?);
        Ok(outcome)
    }
}

fn seeds() -> Result<std::ops::Range<u64>> {
    let number = |variable| {
        std::env::var(variable)
            .ok()
            .map(|text| text.parse::<u64>())
            .transpose()
    };
    Ok(match number("ROLLCALL_SEED")? {
        Some(seed) => seed..seed + 1,
        None => 0..number("ROLLCALL_SEEDS")?.unwrap_or(4),
    })
}

fn ensure_equal(
    seed: u64,
    situation: &Situation,
    ways: &[impl Debug],
    outcomes: Result<Vec<Vec<String>>>,
) -> Result<()> {
    let outcomes = outcomes.with_context(|| format!("seed {seed}: {situation:?}"))?;
    for (way, outcome) in ways.iter().zip(&outcomes) {
        let (first, wanted) = (&ways[0], &outcomes[0]);
        ensure!(
            outcome == wanted,
            "seed {seed}: {situation:?}\n{way:?}: {outcome:#?}\n{first:?}: {wanted:#?}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn each_way_to_deregister_has_the_same_effect_on_overrides_events_and_lists() -> Result<()> {
    let cluster = OPEN.get().await;
    for seed in seeds()? {
        let situation = Situation::of(seed);
        let play = async |way| Trial::begin(&cluster, &situation, way).await?.outcome().await;
        ensure_equal(seed, &situation, &WAYS, try_join_all(WAYS.map(play)).await)?;
    }
    Ok(())
}

/// A process is killed, so its overrides stay. Then a script, or the next process, deregisters the address.
#[cfg(feature = "extended")]
#[tokio::test]
async fn a_deregistration_after_a_kill_has_the_effect_of_one_before_it() -> Result<()> {
    // Nodes keep the instances of connections that end together for some seconds, so all seeds run at once.
    let cluster = Cluster::start(3).await;
    let check = async |seed| {
        let situation = Situation::of(seed);
        let play = async |after_kill: Option<Way>| {
            let mut trial = Trial::begin(&cluster, &situation, Way::OneInstance).await?;
            if let Some(way) = after_kill {
                let node = cluster.node(situation.nodes[0]);
                (trial.provider, trial.way) = (node.client().await?, way);
                trial.last_event().await?;
            }
            let mut outcome = trial.outcome().await?;
            outcome.retain(|line| !line.starts_with("down"));
            anyhow::Ok(outcome)
        };
        let ways = [
            None,
            Some(Way::OneInstance),
            Some(Way::Http),
            Some(Way::HttpWithDefaultCluster),
        ];
        ensure_equal(seed, &situation, &ways, try_join_all(ways.map(play)).await)
    };
    try_join_all(seeds()?.map(check)).await.map(drop)
}
