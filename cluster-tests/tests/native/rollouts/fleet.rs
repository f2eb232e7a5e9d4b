//! Applications of the official Python SDK, which `fleet.py` runs.

use std::collections::{BTreeMap, BTreeSet};
use std::process::{Child, Command, Stdio};

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Node, binary, eventually, reaper};
use serde_json::{Value, json};

use super::PATIENCE;
use crate::dns::programs::beside;

/// `n` processes of an application, at the addresses from `first` on. `worker` registers nothing.
pub(super) fn processes(cluster: &Cluster, service: &str, first: u8, n: u8) -> Result<Vec<Value>> {
    let process = |number| {
        let ip = beside(cluster, number)?;
        let registered = if service == "worker" { "" } else { service };
        let name = format!("{service}-{number}");
        Ok(
            json!({"name": name, "ip": ip, "host": ip, "service": registered, "path": "/health", "robust": false}),
        )
    };
    (first..first + n).map(process).collect()
}

pub(super) fn servers(cluster: &Cluster) -> String {
    Vec::from_iter(cluster.nodes().iter().map(Node::address)).join(",")
}

/// Installs the SDK for `grpc` or `http`, and returns the path of its Python.
pub(crate) async fn python_with_sdk(protocol: &str) -> Result<String> {
    static ONE_AT_A_TIME: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let _turn = ONE_AT_A_TIME.lock().await;
    let script =
        r#"source ../scripts/lib.sh; venv "client-$0" "cluster-tests/clients/python/requirements-$0.txt""#;
    let mut install = Command::new("bash");
    install
        .args(["-c", script, protocol])
        .current_dir(env!("CARGO_MANIFEST_DIR"));
    let installed = binary::output(install).await?;
    ensure!(installed.status.success(), "{installed:?}");
    Ok(format!(
        "{}/bin/python",
        String::from_utf8(installed.stdout)?.trim()
    ))
}

/// Running processes. Dropping it ends them.
pub(super) struct Fleet {
    process: Child,
    dir: tempfile::TempDir,
}

impl Fleet {
    pub(super) async fn start(protocol: &str, servers: &str, processes: &[Value]) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let contents = std::fs::File::options()
            .create(true)
            .append(true)
            .open(dir.path().join("contents"))?;
        let mut command = Command::new(python_with_sdk(protocol).await?);
        command
            .arg(concat!(
                env!("CARGO_MANIFEST_DIR"),
                "/tests/native/rollouts/fleet.py"
            ))
            .args([protocol, servers, &json!(processes).to_string()])
            .env_clear()
            .env("HOME", dir.path())
            .env("TMPDIR", dir.path())
            .current_dir(dir.path())
            .stdin(Stdio::piped())
            .stdout(contents);
        let process = binary::spawn(&mut command)?;
        reaper::watch_pid(process.id());
        Ok(Fleet { process, dir })
    }

    /// Lets all processes deregister and end.
    pub(super) fn shut_down(&mut self) {
        self.process.stdin = None;
    }

    /// Each content that a process has got, in order.
    fn contents(&self) -> Result<Vec<(String, String)>> {
        let text = std::fs::read_to_string(self.dir.path().join("contents"))?;
        let lines = text.lines().filter_map(|line| line.split_once(' '));
        Ok(lines
            .map(|(name, content)| (name.into(), content.into()))
            .collect())
    }

    /// Waits until this content is the last one that so many processes have got.
    pub(super) async fn have(&self, content: &str, n: usize) {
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

    /// Waits until a process has got this content.
    pub(super) async fn meets(&self, content: &str) {
        eventually(&format!("an application with {content}"), PATIENCE, || async {
            ensure!(!self.reached(content)?.is_empty());
            Ok(())
        })
        .await;
    }

    /// The names of the processes that have ever had this content.
    pub(super) fn reached(&self, content: &str) -> Result<BTreeSet<String>> {
        let with = self.contents()?.into_iter().filter(|(_, got)| got == content);
        Ok(with.map(|(name, _)| name).collect())
    }
}

impl Drop for Fleet {
    fn drop(&mut self) {
        self.process.kill().ok();
        self.process.wait().ok();
        reaper::forget_pid(self.process.id());
    }
}
