//! The event journal: causes, gaps, the stream, rights and bad input.

mod causes;
#[cfg(feature = "all")]
mod cost;
mod gaps;
mod histories;
mod list;
mod stream;

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::{Node, eventually};
use serde_json::Value;

use crate::api::Api;

/// Time in which an event must be there, also when it waits for the timers of a node on a busy machine.
const IN_TIME: Duration = Duration::from_mins(1);

/// One node that refuses nothing for overload, however slow the machine is.
async fn never_busy() -> cluster_tests::Cluster {
    cluster_tests::Cluster::builder(1)
        .flag("--busy-after", "0s")
        .start()
        .await
}

/// `kind/cause` of each event, the oldest first.
fn told(events: &Value) -> Vec<String> {
    let text = |event: &Value, field: &str| event[field].as_str().unwrap_or_default().to_owned();
    let events = events.as_array().into_iter().flatten().rev();
    events
        .map(|event| format!("{}/{}", text(event, "kind"), text(event, "cause")))
        .collect()
}

/// Waits until the first page of events with this query has exactly these kinds and causes, and returns it.
async fn eventually_told(api: &Api, query: &str, expected: &[&str]) -> Value {
    eventually(&format!("the events of {query}"), IN_TIME, || async {
        let page = api.get(&format!("events?{query}")).await?;
        ensure!(told(&page["items"]) == expected, "{page}");
        Ok(page)
    })
    .await
}

/// Ends a node in good order.
async fn stop(node: &Node) -> Result<()> {
    node.terminate();
    ensure!(node.wait_exit(IN_TIME).await.success());
    Ok(())
}
