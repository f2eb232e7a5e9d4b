//! Random registrations, overrides, their ends and restarts, against a model in which each part stands by itself.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Client, Cluster, Instance, Node, Service, eventually};
use serde_json::{Value, json};

use super::tools::{lines, patch};
use crate::api::Api;

const N_STEPS: usize = 150;
const PATH: &str = "instances?name=s&ip=10.47.5.1";

#[derive(Debug, Default)]
struct Model {
    registered: Option<Instance>,
    weight: Option<f64>,
    enabled: Option<bool>,
    track: Option<String>,
    is_quarantined: bool,
}

impl Model {
    /// Takes an action of the native API, and returns its body.
    fn act(&mut self, random: &mut fastrand::Rng) -> Value {
        let action = [
            "weight",
            "resetWeight",
            "disable",
            "enable",
            "metadata",
            "resetMetadata",
            "quarantine",
            "enable",
        ][random.usize(..8)];
        let mut body = json!({"action": action});
        match action {
            "weight" => {
                self.weight = Some(f64::from(random.u8(..3)));
                body["weight"] = json!(self.weight);
            }
            "metadata" => {
                self.track = Some(random.u8(..3).to_string());
                body["metadata"] = json!({"track": self.track});
            }
            "resetWeight" => self.weight = None,
            "resetMetadata" => self.track = None,
            "disable" => self.enabled = Some(false),
            "quarantine" => self.is_quarantined = true,
            _ => {
                self.enabled = self
                    .registered
                    .as_ref()
                    .is_some_and(|it| !it.enabled)
                    .then_some(true);
                self.is_quarantined = false;
            }
        }
        body
    }

    /// The state for `why`, and what clients get.
    fn shown(&self) -> (&'static str, Option<(f64, Option<String>)>) {
        let Some(registered) = &self.registered else {
            return ("gone", None);
        };
        let weight = self.weight.unwrap_or(registered.weight);
        match self.enabled.unwrap_or(registered.enabled) {
            _ if self.is_quarantined => ("quarantined", None),
            false => ("disabled", None),
            true if weight == 0.0 => ("weightless", Some((weight, self.track.clone()))),
            true => ("up", Some((weight, self.track.clone()))),
        }
    }

    async fn check(&self, node: &Node) -> Result<()> {
        let (api, (state, listed)) = (Api::of(node), self.shown());
        let list = node.http().list(&Service::new("s")).await?;
        let found = list.at("10.47.5.1:80").ok();
        let found = found.map(|it| (it.weight, it.metadata.get("track").cloned()));
        ensure!(found == listed, "clients get {found:?}, against {self:?}");
        let why = api.get("why?name=s").await?;
        let explained = why["items"][0]["state"].as_str().unwrap_or("gone");
        ensure!(explained == state, "{why}, against {self:?}");
        let parts = [
            ("disabled", self.enabled == Some(false)),
            ("enabled", self.enabled == Some(true)),
            ("weight", self.weight.is_some()),
            ("metadata", self.track.is_some()),
            ("quarantine", self.is_quarantined),
        ];
        let set = Vec::from_iter(
            parts
                .into_iter()
                .filter_map(|(kind, is_set)| is_set.then_some(kind)),
        );
        let kinds = lines(&api.all("overrides").await?.into(), &["/kind"]);
        ensure!(kinds == set, "the overrides are {kinds:?}, against {self:?}");
        Ok(())
    }
}

/// Takes a step, and returns its name.
async fn step(
    node: &Node,
    client: &mut Client,
    model: &mut Model,
    random: &mut fastrand::Rng,
) -> Result<String> {
    let service = Service::new("s");
    let Some(registered) = model.registered.clone().filter(|_| random.u8(..4) > 0) else {
        let instance = Instance {
            enabled: random.bool(),
            ..Instance::at("10.47.5.1", 80).weight(f64::from(random.u8(1..4)))
        };
        client.register(&service, &instance).await?;
        model
            .enabled
            .take_if(|is_forced_on| *is_forced_on && instance.enabled);
        return Ok(format!("{:?}", model.registered.insert(instance)));
    };
    match random.u8(..40) {
        0 => {
            node.terminate();
            node.wait_exit(SOON * 6).await;
            node.start();
            node.ready().await;
            *client = node.client().await?;
            client.register(&service, &registered).await?;
            Ok("a restart".into())
        }
        1..=3 => {
            (*client, model.registered) = (node.client().await?, None);
            Ok("a crash of the provider".into())
        }
        4..=6 => {
            client.deregister(&service, &registered).await?;
            *model = Model {
                is_quarantined: model.is_quarantined,
                ..Model::default()
            };
            Ok("a deregistration".into())
        }
        _ => {
            let body = model.act(random);
            let touched = patch(&Api::of(node), PATH, body.clone()).await?;
            let n_usable = usize::from(model.shown().0 == "up");
            ensure!(touched["remaining"][0]["usable"] == n_usable, "{body}: {touched}");
            Ok(body.to_string())
        }
    }
}

/// DI-3
#[tokio::test]
async fn no_step_changes_a_part_that_it_does_not_name() -> Result<()> {
    let seed = std::env::var("ROLLCALL_SEED").map_or(Ok(147), |seed| seed.parse())?;
    let (cluster, mut random) = (Cluster::start(1).await, fastrand::Rng::with_seed(seed));
    let (node, mut model) = (cluster.node(0), Model::default());
    let mut client = node.client().await?;
    for number in 0..N_STEPS {
        let taken = step(node, &mut client, &mut model, &mut random).await;
        let taken = taken.with_context(|| format!("step {number} of seed {seed}"))?;
        eventually(&format!("step {number} of seed {seed}, {taken}"), SOON, || {
            model.check(node)
        })
        .await;
    }
    Ok(())
}
