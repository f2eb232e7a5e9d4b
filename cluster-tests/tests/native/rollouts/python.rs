//! Twenty applications of the official Python SDK, over gRPC and with long polls.

use std::collections::{BTreeMap, BTreeSet};
use std::process::{Child, Command};

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, Node, binary, eventually, reaper};
use serde_json::{Value, json};

use super::{NAME, PATIENCE, have_signals, is_moving, leader, nodes, start, stops_as, until};
use crate::api::Api;

const N_APPLICATIONS: usize = 20;

/// The processes of `fleet.py`. Dropping it ends them.
struct Fleet {
    process: Child,
    dir: tempfile::TempDir,
}

impl Fleet {
    async fn start(cluster: &Cluster, protocol: &str) -> Result<Self> {
        static ONE_AT_A_TIME: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
        let (_turn, mut install) = (ONE_AT_A_TIME.lock().await, Command::new("bash"));
        let script = r#"source ../scripts/lib.sh; venv "client-$0" "cluster-tests/clients/python/requirements-$0.txt""#;
        install
            .args(["-c", script, protocol])
            .current_dir(env!("CARGO_MANIFEST_DIR"));
        let installed = binary::output(install).await?;
        ensure!(installed.status.success(), "{installed:?}");

        let (dir, first) = (
            tempfile::tempdir()?,
            cluster.node(0).http_address().ip().to_string(),
        );
        let (network, _) = first.rsplit_once('.').context("no IPv4")?;
        let servers: Vec<_> = cluster.nodes().iter().map(Node::address).collect();
        let mut command = Command::new(format!(
            "{}/bin/python",
            String::from_utf8(installed.stdout)?.trim()
        ));
        command
            .args([
                concat!(env!("CARGO_MANIFEST_DIR"), "/tests/native/rollouts/fleet.py"),
                protocol,
                &servers.join(","),
            ])
            .args((0..N_APPLICATIONS).map(|n| format!("{network}.{}", 100 + n)))
            .env_clear()
            .env("HOME", dir.path())
            .env("TMPDIR", dir.path())
            .current_dir(dir.path())
            .stdout(
                std::fs::File::options()
                    .create(true)
                    .append(true)
                    .open(dir.path().join("contents"))?,
            );
        let process = binary::spawn(&mut command)?;
        reaper::watch_pid(process.id());
        Ok(Fleet { process, dir })
    }

    /// Each content that an address has got, in order.
    fn contents(&self) -> Result<Vec<(String, String)>> {
        let text = std::fs::read_to_string(self.dir.path().join("contents"))?;
        Ok(text
            .lines()
            .filter_map(|line| line.split_once(' '))
            .map(|(ip, content)| (ip.into(), content.into()))
            .collect())
    }

    async fn have(&self, content: &str, n: usize) {
        eventually(&format!("{n} applications with {content}"), PATIENCE, || async {
            let last = BTreeMap::from_iter(self.contents()?);
            ensure!(
                last.values().filter(|last| *last == content).count() == n,
                "{last:?}"
            );
            Ok(())
        })
        .await;
    }

    /// Checks that only the address which the rollout blames has ever had this content, and returns it.
    fn only_victim(&self, content: &str, rollout: &Value) -> Result<String> {
        let (blamed, _) = rollout["finding"]["subject"]
            .as_str()
            .and_then(|it| it.split_once(':'))
            .context("no instance")?;
        let reached: BTreeSet<_> = self
            .contents()?
            .into_iter()
            .filter(|(_, got)| got == content)
            .map(|(ip, _)| ip)
            .collect();
        ensure!(
            reached.iter().eq([blamed]) && rollout["step"] == 1,
            "{reached:?} {rollout}"
        );
        Ok(blamed.into())
    }
}

impl Drop for Fleet {
    fn drop(&mut self) {
        self.process.kill().ok();
        self.process.wait().ok();
        reaper::forget_pid(self.process.id());
    }
}

/// Rolls a content out. In a cluster, kills the leader at each step, and starts it again once another member leads.
async fn roll_out(cluster: &Cluster, content: &str, wait: &str, end: &str) -> Result<Value> {
    let api = Api::of(cluster.node(0));
    have_signals(&api, N_APPLICATIONS).await;
    let mut rollout = start(&api, content, json!({"wait": wait, "healthPath": "/health"})).await?;
    while cluster.nodes().len() > 1 && is_moving(&rollout) {
        let position = leader(cluster).await;
        let (killed, other) = (cluster.node(position), Api::of(cluster.node((position + 1) % 3)));
        killed.kill();
        let step = until(&other, |seen| seen["hold"]["cause"] != "noQuorum").await["step"].take();
        killed.start();
        cluster.ready().await;
        rollout = until(&api, |seen| seen["step"] != step || !is_moving(seen)).await;
    }
    stops_as(&api, end).await
}

async fn only_a_good_content_reaches_all(protocol: &str, n_nodes: usize) -> Result<()> {
    let (cluster, api) = nodes(Cluster::builder(n_nodes)).await?;
    let fleet = Fleet::start(&cluster, protocol).await?;

    let sick = roll_out(&cluster, "sick", "4s", "withdrawn").await?;
    assert_eq!(sick["finding"]["cause"], "healthPath");
    fleet.have("old", N_APPLICATIONS).await;

    let good = roll_out(&cluster, "good", "1s", "promoted").await?;
    assert_eq!(good["finding"], Value::Null);
    fleet.have("good", N_APPLICATIONS).await;

    let exit = roll_out(&cluster, "exit", "8s", "withdrawn").await?;
    fleet.have("good", N_APPLICATIONS - 1).await;
    fleet.only_victim("sick", &sick)?;
    let victim = fleet.only_victim("exit", &exit)?;
    if n_nodes == 1 {
        assert_eq!(
            [0, 1, 2, 3].map(|step| good["steps"][step]["added"].clone()),
            [1, 1, 8, 10]
        );
        if protocol == "grpc" {
            assert_eq!(exit["finding"]["cause"], "connectionClosed");
        }
        eventually("the fetch in the explanation", PATIENCE, || async {
            let why = api.get(&format!("why?ip={victim}")).await?;
            let last = &why["items"][0]["fetched"][0];
            ensure!(last["name"] == NAME && last["gray"] == true, "{why}");
            Ok(())
        })
        .await;
    }
    Ok(())
}

#[tokio::test]
async fn only_a_good_content_reaches_all_over_grpc() -> Result<()> {
    only_a_good_content_reaches_all("grpc", 1).await
}

#[tokio::test]
async fn only_a_good_content_reaches_all_with_long_polls() -> Result<()> {
    only_a_good_content_reaches_all("http", 1).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_same_holds_over_grpc_while_the_leader_is_killed_at_each_step() -> Result<()> {
    only_a_good_content_reaches_all("grpc", 3).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_same_holds_with_long_polls_while_the_leader_is_killed_at_each_step() -> Result<()> {
    only_a_good_content_reaches_all("http", 3).await
}
