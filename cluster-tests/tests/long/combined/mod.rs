//! Each feature in each failure. Three members of the site west fail, and the site east borrows from them.
//!
//! A new feature is an entry of [`FEATURES`], and a new failure one of [`FAILURES`]. Each failure runs in a process and a
//! network of its own, with all features at once. A second run leads [`BRIDGE_FEATURES`] through the same failures, while a
//! bridge joins west to a Nacos.

mod failures;
#[allow(dead_code, unused_imports)] // The tests of the bridge use the rest.
#[path = "../../native/bridge/fake_nacos/mod.rs"]
mod fake_nacos;
mod features;
mod judge;
mod ledger;
mod nacos;
mod name_servers;
#[allow(dead_code)] // The tests of webhooks use the rest.
#[path = "../../native/webhooks/receiver.rs"]
mod receiver;
mod run;
mod stage;
mod timeline;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::{daemon, isolation, speed};
use futures_util::{StreamExt, TryStreamExt, stream};

use failures::{BRIDGE_FAILURES, FAILURES, Failure};
use features::{BRIDGE_FEATURES, FEATURES, Feature};
use judge::Outcome;

/// Names the run and the failure for the process inside the network.
const INSIDE: &str = "COMBINED_INSIDE";
const OUTCOMES: &str = "outcomes.json";
/// Ends the waits of the fake Nacos and of the receiver of webhooks.
const PATIENCE: Duration = Duration::from_secs(90);

/// Some features, and the failures through which they are led.
struct Run {
    name: &'static str,
    features: &'static [Feature],
    has_bridge: bool,
}

const RUNS: [Run; 2] = [
    Run {
        name: "sites",
        features: FEATURES,
        has_bridge: false,
    },
    Run {
        name: "bridge",
        features: BRIDGE_FEATURES,
        has_bridge: true,
    },
];

impl Run {
    fn failures(&self) -> impl Iterator<Item = &'static Failure> {
        let own = BRIDGE_FAILURES.iter().filter(|_| self.has_bridge);
        FAILURES.iter().chain(own)
    }

    fn logs_of(&self, failure: &Failure) -> PathBuf {
        let all = Path::new(env!("CARGO_TARGET_TMPDIR")).join("combined");
        all.join(self.name).join(failure.name)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh combined"]
async fn each_promise_holds_in_each_failure() -> Result<()> {
    let mut all = Vec::from_iter(
        RUNS.iter()
            .flat_map(|run| run.failures().map(move |it| (run, it))),
    );
    if let Ok(name) = std::env::var(INSIDE) {
        let found = all
            .iter()
            .find(|(run, it)| name == format!("{}/{}", run.name, it.name));
        let (run, failure) = found.context(INSIDE)?;
        let logs = run.logs_of(failure);
        let outcomes = Box::pin(run::run(run.features, run.has_bridge, failure, &logs)).await?;
        return Ok(fs::write(logs.join(OUTCOMES), serde_json::to_vec(&outcomes)?)?);
    }
    select(&mut all, "COMBINED_RUNS", |(run, _)| run.name)?;
    select(&mut all, "COMBINED_FAILURES", |(_, failure)| failure.name)?;
    let n_at_once = std::env::var("COMBINED_AT_ONCE").map_or(Ok(1), |n| n.parse::<usize>());
    daemon::unpacked().await?;
    let runs = stream::iter(&all).map(|(run, failure)| run_isolated(run, failure));
    let runs = runs.buffered(n_at_once.context("COMBINED_AT_ONCE")?.max(1));
    let columns: Vec<_> = runs.try_collect().await?;
    for run in &RUNS {
        let own = all
            .iter()
            .zip(&columns)
            .filter(|((of, _), _)| of.name == run.name);
        let (failures, columns): (Vec<_>, Vec<_>) = own.map(|((_, it), column)| (*it, column)).unzip();
        if !failures.is_empty() {
            print_table(run, &failures, &columns);
        }
    }
    let holds = |column: &Vec<Outcome>| !column.is_empty() && column.iter().all(Outcome::holds);
    ensure!(
        columns.iter().all(holds),
        "a promise is broken, or was not checked"
    );
    Ok(())
}

/// Keeps what a variable names, if it is set.
fn select<T>(all: &mut Vec<T>, variable: &str, name_of: fn(&T) -> &'static str) -> Result<()> {
    let Ok(names) = std::env::var(variable) else {
        return Ok(());
    };
    let known = BTreeSet::from_iter(all.iter().map(name_of));
    let names = Vec::from_iter(names.split(',').map(str::trim));
    for name in &names {
        ensure!(
            known.contains(name),
            "{variable}: there is no {name:?}, only {known:?}"
        );
    }
    all.retain(|it| names.contains(&name_of(it)));
    Ok(())
}

/// The outcome of each feature, or none if the run itself has failed.
async fn run_isolated(run: &Run, failure: &Failure) -> Result<Vec<Outcome>> {
    let (logs, name) = (run.logs_of(failure), format!("{}/{}", run.name, failure.name));
    fs::create_dir_all(&logs)?;
    let log = File::create(logs.join("run.log"))?;
    let scratch = tempfile::tempdir()?;
    let status = isolation::rerun()?
        .env(INSIDE, &name)
        .env("TMPDIR", scratch.path())
        // Model clients then give up a silent node as real ones do.
        .env(speed::JUDGE_SPEED, "true")
        .stdout(log.try_clone()?)
        .stderr(log)
        .status()
        .await?;
    println!("{name}: {status}; the logs are in {}", logs.display());
    if !status.success() {
        return Ok(Vec::new());
    }
    let outcomes: Vec<Outcome> = serde_json::from_slice(&fs::read(logs.join(OUTCOMES))?)?;
    for (feature, outcome) in run.features.iter().zip(&outcomes) {
        for finding in &outcome.findings {
            println!("FAIL {name}, {}: {finding}", feature.name);
        }
    }
    Ok(outcomes)
}

fn print_table(run: &Run, failures: &[&Failure], columns: &[&Vec<Outcome>]) {
    let print_row = |title: &str, cells: Vec<&str>| {
        let cells = cells.iter().zip(failures);
        let cells = cells.map(|(cell, failure)| format!("{cell:0$}", failure.name.len().max(7)));
        println!("{title:36}{}", Vec::from_iter(cells).join("  "));
    };
    print_row(run.name, failures.iter().map(|failure| failure.name).collect());
    for (row, feature) in run.features.iter().enumerate() {
        let cells = columns
            .iter()
            .map(|column| column.get(row).map_or("not run", Outcome::word));
        print_row(feature.name, cells.collect());
    }
    println!("limit: an application was wrong for a time, as the manual says");
}
