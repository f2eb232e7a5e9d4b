//! Each feature in each failure. Three members of the site west fail, and the site east borrows from them.
//!
//! A new feature is an entry of [`FEATURES`], and a new failure one of [`FAILURES`]. Each failure runs in a process and a
//! network of its own, with all features at once.

mod failures;
mod features;
mod judge;
mod ledger;
mod name_servers;
mod run;
mod stage;
mod timeline;

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use cluster_tests::{daemon, isolation, speed};
use futures_util::{StreamExt, TryStreamExt, stream};

use failures::{FAILURES, Failure};
use features::FEATURES;
use judge::Outcome;

/// Names the failure for the process inside the network.
const INSIDE: &str = "COMBINED_INSIDE";
const OUTCOMES: &str = "outcomes.json";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh combined"]
async fn each_promise_holds_in_each_failure() -> Result<()> {
    if let Ok(name) = std::env::var(INSIDE) {
        let failure = failure_named(&name)?;
        let outcomes = Box::pin(run::run(failure, &logs_of(failure))).await?;
        return Ok(fs::write(
            logs_of(failure).join(OUTCOMES),
            serde_json::to_vec(&outcomes)?,
        )?);
    }
    let failures: Vec<_> = match std::env::var("COMBINED_FAILURES") {
        Ok(names) => names.split(',').map(failure_named).collect::<Result<_>>()?,
        Err(_) => FAILURES.iter().collect(),
    };
    let n_at_once = std::env::var("COMBINED_AT_ONCE").map_or(Ok(1), |n| n.parse::<usize>());
    daemon::unpacked().await?;
    let runs = stream::iter(&failures).map(|failure| run_isolated(failure));
    let runs = runs.buffered(n_at_once.context("COMBINED_AT_ONCE")?.max(1));
    let columns: Vec<_> = runs.try_collect().await?;
    print_table(&failures, &columns);
    let holds = |column: &Vec<Outcome>| !column.is_empty() && column.iter().all(Outcome::holds);
    ensure!(
        columns.iter().all(holds),
        "a promise is broken, or was not checked"
    );
    Ok(())
}

fn failure_named(name: &str) -> Result<&'static Failure> {
    let names: Vec<_> = FAILURES.iter().map(|failure| failure.name).collect();
    let found = FAILURES.iter().find(|failure| failure.name == name.trim());
    found.with_context(|| format!("there is no failure {name:?}, only {}", names.join(",")))
}

fn logs_of(failure: &Failure) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR"))
        .join("combined")
        .join(failure.name)
}

/// The outcome of each feature, or none if the run itself has failed.
async fn run_isolated(failure: &Failure) -> Result<Vec<Outcome>> {
    let logs = logs_of(failure);
    fs::create_dir_all(&logs)?;
    let log = File::create(logs.join("run.log"))?;
    let scratch = tempfile::tempdir()?;
    let status = isolation::rerun()?
        .env(INSIDE, failure.name)
        .env("TMPDIR", scratch.path())
        // Model clients then give up a silent node as real ones do.
        .env(speed::JUDGE_SPEED, "true")
        .stdout(log.try_clone()?)
        .stderr(log)
        .status()
        .await?;
    println!("{}: {status}; the logs are in {}", failure.name, logs.display());
    if !status.success() {
        return Ok(Vec::new());
    }
    let outcomes: Vec<Outcome> = serde_json::from_slice(&fs::read(logs.join(OUTCOMES))?)?;
    for (feature, outcome) in FEATURES.iter().zip(&outcomes) {
        for finding in &outcome.findings {
            println!("FAIL {}, {}: {finding}", failure.name, feature.name);
        }
    }
    Ok(outcomes)
}

fn print_table(failures: &[&Failure], columns: &[Vec<Outcome>]) {
    let print_row = |title: &str, cells: Vec<&str>| {
        let cells = cells.iter().zip(failures);
        let cells = cells.map(|(cell, failure)| format!("{cell:0$}", failure.name.len().max(7)));
        println!("{title:36}{}", Vec::from_iter(cells).join("  "));
    };
    print_row("", failures.iter().map(|failure| failure.name).collect());
    for (row, feature) in FEATURES.iter().enumerate() {
        let cells = columns
            .iter()
            .map(|column| column.get(row).map_or("not run", Outcome::word));
        print_row(feature.name, cells.collect());
    }
    println!("limit: an application was wrong for a time, as the manual says");
}
