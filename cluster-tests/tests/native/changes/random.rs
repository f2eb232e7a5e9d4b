//! Random sets, single publications, approvals and undos, while the leader is killed. `ROLLCALL_SEED=n` plays another sequence.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, eventually};
use fastrand::Rng;
use md5::{Digest, Md5};
use reqwest::Method;
use serde_json::{Value, json};

use super::{PATIENCE, text};
use crate::api::Api;
use crate::rollouts::leader;

const STEPS: usize = if cfg!(feature = "full") { 200 } else { 24 };
const NAMES: [&str; 6] = ["a", "b", "c", "d", "e", "f"];

/// The MD5 of each file.
type State = BTreeMap<String, String>;

/// What a node has, from one list, and the version of each file.
async fn state_at(api: &Api, consistency: &str) -> Result<(State, State)> {
    let listed = api
        .all(&format!("configurations?consistency={consistency}"))
        .await?;
    let of = |field: &str| {
        listed
            .iter()
            .map(|it| Ok((text(&it["name"])?, text(&it[field])?)))
            .collect::<Result<_>>()
    };
    Ok((of("md5")?, of("version")?))
}

/// A request, and the state after it.
struct Step {
    path: String,
    body: Value,
    after: State,
}

/// A set of random files. Each gets a content that no other step has, or is removed.
fn set(random: &mut Rng, number: usize, (state, versions): &(State, State)) -> Step {
    let (mut after, mut items) = (state.clone(), Vec::new());
    let n_files = random.usize(1..=NAMES.len());
    for name in random.choose_multiple(NAMES, n_files) {
        let (base, content) = (
            versions.get(name).map_or("0", String::as_str),
            format!("{name} {number}"),
        );
        if base != "0" && random.u8(..5) == 0 {
            after.remove(name);
            items.push(json!({"name": name, "baseVersion": base, "remove": true}));
        } else {
            after.insert(
                name.into(),
                format!("{:032x}", u128::from_be_bytes(Md5::digest(&content).into())),
            );
            items.push(json!({"name": name, "baseVersion": base, "content": content}));
        }
    }
    let (path, body) = ("changes".into(), json!({"items": items}));
    Step { path, body, after }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_set_is_whole_or_absent_at_every_node_and_a_repetition_publishes_nothing_twice() -> Result<()> {
    let seed = std::env::var("ROLLCALL_SEED").map_or(Ok(1), |seed| seed.parse())?;
    let (mut random, cluster) = (
        Rng::with_seed(seed),
        Cluster::builder(3).with_login().start().await,
    );
    cluster.all_vote().await;
    let token = cluster
        .node(0)
        .operator()
        .add_user("bob", &[("*:*:*", "rw")])
        .await?;
    let at = |node: usize| Api::anonymous(cluster.node(node)).with_token(&token);
    let mut history = vec![State::new()];
    for number in 0..STEPS {
        let (asked, before) = (random.usize(..3), state_at(&at(0), "linearizable").await?);
        let mut step = set(&mut random, number, &before);
        match (random.u8(..3), history.iter().rev().nth(1)) {
            (0, _) => {
                let name = text(&step.body["items"][0]["name"])?;
                let opened = Api::of(cluster.node(0))
                    .post(&format!("proposal?name={name}"), step.body)
                    .await?;
                step.path = format!("proposal/approve?name={name}&id={}", text(&opened["id"])?);
                step.body = json!({"digest": opened["digest"]});
            }
            (1, Some(former)) => {
                let last = text(&at(0).get("changes?limit=1").await?["items"][0]["id"])?;
                step = Step {
                    path: format!("change/undo?id={last}"),
                    body: json!({}),
                    after: former.clone(),
                };
            }
            _ => {}
        }
        let send = async || {
            at(asked)
                .call(Method::POST, &step.path, Some(step.body.clone()))
                .await
        };
        let check = async |node: usize, consistency: &str| {
            let (now, _) = state_at(&at(node), consistency).await?;
            let is_whole = now == step.after || history.contains(&now);
            assert!(
                is_whole,
                "seed {seed}, step {number}, node {node}: {now:?} is no state of {history:?} or {:?}",
                step.after
            );
            anyhow::Ok(now)
        };
        let victim = if number % 6 == 5 {
            Some(leader(&cluster).await)
        } else {
            None
        };
        let delay = Duration::from_micros(random.u64(..20_000));
        let trouble = async {
            tokio::time::sleep(delay).await;
            victim.iter().for_each(|victim| cluster.node(*victim).kill());
            for node in (0..3).filter(|node| Some(*node) != victim) {
                check(node, "local").await.ok();
            }
            victim.iter().for_each(|victim| cluster.node(*victim).start());
        };
        let (first, ()) = tokio::join!(send(), trouble);
        ensure!(
            victim.is_some() || first.as_ref().is_ok_and(|reply| reply.status == 200),
            "{}: {first:?}",
            step.path
        );
        eventually("the repeated request", PATIENCE, || async {
            let reply = send().await?;
            ensure!(matches!(reply.status, 200 | 409), "{}: {reply:?}", step.path);
            for node in 0..3 {
                ensure!(
                    check(node, "linearizable").await? == step.after,
                    "node {node} lacks it: {reply:?}"
                );
            }
            Ok(())
        })
        .await;
        history.push(step.after);
        assert_eq!(
            at(0).all("changes").await?.len(),
            number + 1,
            "seed {seed}, step {number}"
        );
    }
    Ok(())
}
