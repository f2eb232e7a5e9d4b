//! Linearizable reads and conditional writes. A node that cannot catch up refuses them, and never acts on less than another node has
//! shown before.

use anyhow::{Context, Result, ensure};
use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use crate::combined::judge::Judge;
use crate::combined::stage::{N_MEMBERS, REQUEST_TIMEOUT, Stage};
use crate::combined::timeline::secs;

const DATA_ID: &str = "counter";

/// The version that a node shows, if it responds with one.
async fn version(stage: &Stage, node: usize, consistency: &str) -> Option<u64> {
    let http = stage.west.http(node);
    let path = format!("/rollcall/v1/configuration?name={DATA_ID}&consistency={consistency}");
    let reply = timeout(REQUEST_TIMEOUT, http.send(http.request(Method::GET, &path))).await;
    let shown: Value = reply.ok()?.ok()?.json().ok()?;
    shown["version"].as_str()?.parse().ok()
}

pub(super) async fn linearizable_reads(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    stage.west.publish(0, DATA_ID, "0").await?;
    ensure!(version(stage, 1, "linearizable").await.is_some(), "no version");
    judge.is_set_up.set(true);
    for round in 1..usize::MAX {
        let writer = round % N_MEMBERS;
        if stage
            .west
            .publish(writer, DATA_ID, &round.to_string())
            .await
            .is_ok()
            && let Some(written) = version(stage, writer, "local").await
        {
            let readers = (0..N_MEMBERS).map(async |node| {
                let Some(shown) = version(stage, node, "linearizable").await else {
                    return;
                };
                let check = || {
                    ensure!(shown >= written, "shows version {shown} after {written}");
                    Ok(())
                };
                judge.check(&format!("node {node}"), check());
            });
            join_all(readers).await;
        }
        sleep(secs(2)).await;
    }
    Ok(())
}

/// Of the writes that all nodes get at once with one etag, at most one passes.
pub(super) async fn conditional_writes(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    const PATH: &str = "/rollcall/v1/instance?name=contested";
    let write = async |node: usize, round: usize, etag: &str| {
        let http = stage.west.http(node);
        let body = json!({"ip": "127.0.0.1", "port": 1, "metadata": {"by": format!("{node} in {round}")}});
        let request = http.request(Method::POST, &format!("{PATH}&ifMatch={etag}"));
        let reply = timeout(REQUEST_TIMEOUT, http.send(request.json(&body))).await;
        usize::from(matches!(reply, Ok(Ok(reply)) if reply.status < 300))
    };
    ensure!(write(0, 0, "none").await == 1, "the instance is not added");
    judge.is_set_up.set(true);
    for round in 1..usize::MAX {
        sleep(secs(5)).await;
        let read =
            async |http: &cluster_tests::Http| http.get_json(&format!("{PATH}&ip=127.0.0.1&port=1")).await;
        let Ok(instance) = stage.west.at_any_node(round % N_MEMBERS, read).await else {
            continue;
        };
        let etag = instance["etag"].as_str().context("no etag")?;
        let passed = join_all((0..N_MEMBERS).map(|node| write(node, round, etag))).await;
        match passed.iter().sum::<usize>() {
            0 => {}
            1 => judge.check("the writers", Ok(())),
            _ => judge.fail("the writers", &format!("passed at several nodes: {passed:?}")),
        }
    }
    Ok(())
}
