//! Leads all features through one failure.

use std::cell::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use futures_util::FutureExt;
use futures_util::future::{join, join_all, pending};
use serde_json::Value;
use tokio::time::{sleep, timeout};

use super::failures::Failure;
use super::features::Feature;
use super::judge::{Judge, Outcome};
use super::stage::Stage;
use super::timeline::{after, secs, until};

/// Shortest time of a failure.
const HOLD: Duration = secs(60);
/// Time for which an application may be wrong while `status` is silent.
const UNREPORTED: Duration = secs(120);
/// Time after the repair by which every limit has passed.
const AFTERMATH: Duration = secs(75);
/// Ends the wait for features that hang.
const PATIENCE: Duration = secs(120);

/// Returns the outcomes in the order of `features`.
pub(super) async fn run(
    features: &[Feature],
    has_bridge: bool,
    failure: &Failure,
    logs: &Path,
) -> Result<Vec<Outcome>> {
    let stage = &Stage::start(failure.limits, has_bridge).await?;
    let judges = features
        .iter()
        .map(|feature| Judge::new(feature.name, &stage.timeline));
    let judges = &Vec::from_iter(judges);
    let features = features.iter().zip(judges).map(|(feature, judge)| async move {
        if let Err(error) = (feature.run)(stage, judge).await {
            judge.fail("the feature", &format!("{error:#}"));
        }
        judge.is_set_up.set(true);
        judge.is_busy.set(false);
    });
    let is_status_checked = &Cell::new(false);
    let statuses = judges.iter().map(|judge| async move {
        until(|| judge.wrong_for() > Some(UNREPORTED)).await;
        match named_problems(stage).await {
            Ok(problems) => judge.log(&format!("status names {problems}")),
            Err(error) => judge.fail("status", &format!("{error:#}")),
        }
        is_status_checked.set(true);
    });
    let result = tokio::select! {
        result = direct(stage, failure, judges, is_status_checked) => result,
        never = join(join_all(features), join_all(statuses)).then(|_| pending()) => never,
    };
    for node in stage
        .west
        .cluster
        .nodes()
        .iter()
        .chain(stage.east.cluster.nodes())
    {
        std::fs::copy(node.log_path(), logs.join(node.address() + ".log"))?;
    }
    result.map(|()| judges.iter().map(Judge::finish).collect())
}

async fn direct(
    stage: &Stage,
    failure: &Failure,
    judges: &[Judge<'_>],
    is_status_checked: &Cell<bool>,
) -> Result<()> {
    let timeline = &stage.timeline;
    let are_right = || judges.iter().all(|judge| judge.wrong_for().is_none());
    let set_up = until(|| judges.iter().all(|judge| judge.is_set_up.get()));
    timeout(PATIENCE, set_up)
        .await
        .context("the features are not set up")?;
    // A power failure must find the providers in a disk snapshot.
    sleep(secs(3)).await;
    timeline.announced.set(Some(Instant::now()));
    sleep(secs(3)).await;

    stage.ledger.establish();
    timeline.began.set(Some(Instant::now()));
    timeline.log(&format!(
        "{} begins; {} leads",
        failure.name,
        stage.failing_node().address()
    ));
    let hold = async {
        after(&timeline.began, HOLD).await;
        let _ = timeout(2 * UNREPORTED, until(|| are_right() || is_status_checked.get())).await;
        timeline.is_hold_over.set(true);
    };
    (failure.run)(stage, hold.boxed_local()).await?;

    timeline.repaired.set(Some(Instant::now()));
    timeline.log("repaired");
    sleep(AFTERMATH).await;
    // Each judge reports what is left.
    let _ = timeout(
        PATIENCE,
        until(|| are_right() && judges.iter().all(|judge| !judge.is_busy.get())),
    )
    .await;
    Ok(())
}

/// The codes of the problems in `status` that concern the failure. Crashed listeners and dead providers cause others in each run.
async fn named_problems(stage: &Stage) -> Result<Value> {
    let node = stage.west.cluster.node(stage.bystander());
    let printed = rollcall_with(node, TOKEN_FILE, &["status", "--json", "--exit-code"]).await?;
    let status: Value = serde_json::from_str(&printed.output).with_context(|| format!("{printed:?}"))?;
    let problems = status["problems"].as_array().context("no list of problems")?;
    let address = stage.failing_node().address();
    let named = problems
        .iter()
        .filter(|problem| problem.to_string().contains(&address) || problem["kind"] == "awaitsImport");
    let codes: Vec<_> = named.filter_map(|problem| problem["code"].as_str()).collect();
    ensure!(
        printed.code == 1 && !codes.is_empty(),
        "no problem names {address}: {}",
        status["problems"]
    );
    Ok(codes.into())
}
