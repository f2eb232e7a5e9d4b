//! Checks that the nodes have the same data soon after a fault.

use std::time::Duration;

use anyhow::ensure;
use cluster_tests::wait::try_eventually;
use cluster_tests::{Cluster, Http, Node};
use futures_util::future::try_join_all;
use tokio::time::Instant;

use crate::expected_lists::HEALED_WITHIN;
use crate::findings::{Fault, Findings, Measure};

/// Time after which the measurement ends.
const GIVEN_UP: Duration = Duration::from_mins(1);

/// Measures the time until all running nodes serve, show each other as up and have the same data.
pub(crate) async fn become_equal(cluster: &Cluster, findings: &Findings) {
    let since = Instant::now();
    let https: Vec<Http> = cluster.running().map(Node::http).collect();
    let equal = try_eventually(GIVEN_UP, || async {
        let states = try_join_all(https.iter().map(Http::state)).await?;
        for state in &states {
            let is_up = |address: &String| {
                let mut members = state.members.iter();
                members.any(|m| m.address == *address && m.state == "UP" && m.ready)
            };
            let sees_all = states.iter().all(|other| is_up(&other.address));
            ensure!(
                state.ready && sees_all,
                "{} sees {:?}",
                state.address,
                state.members
            );
            ensure!(state.digests == states[0].digests, "digests differ");
        }
        Ok(())
    });
    let result = equal.await;
    let took = since.elapsed();
    findings.time(Measure::Equal, took);
    let late = match result {
        Err(error) => Some(format!("nodes have different data after {took:?}: {error:#}")),
        Ok(()) if took > HEALED_WITHIN => Some(format!("nodes had the same data only after {took:?}")),
        Ok(()) => None,
    };
    if let Some(late) = late {
        findings.fault(Fault::Unequal, || late);
    }
}
