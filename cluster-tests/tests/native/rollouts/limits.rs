//! How many rollouts may be open.

use anyhow::{Result, ensure};
use cluster_tests::{Client, Cluster, eventually};
use futures_util::future::join_all;
use serde_json::json;

use super::{PATIENCE, assert_has, nodes};
use crate::api::Api;

/// Starts so many rollouts at once, which stay open. Returns the refusals.
async fn start_many(api: &Api, listener: &Client, namespace: &str, n: usize) -> Result<Vec<String>> {
    api.post(
        &format!("namespace?namespace={namespace}"),
        json!({"name": namespace}),
    )
    .await?;
    let mut starts = Vec::new();
    for number in 0..n {
        let query = format!("namespace={namespace}&name={number}");
        let old = json!({"content": "old", "baseVersion": "0"});
        let old = api.put(&format!("configuration?{query}"), old).await?;
        let name = json!({"dataId": number.to_string(), "group": "DEFAULT_GROUP", "tenant": namespace, "md5": old["md5"]});
        listener.listen(&[name]).await?;
        let body = json!({"content": "new", "baseVersion": old["version"], "plan": {"wait": "1h"}});
        starts.push(async move { api.post(&format!("rollout?{query}"), body).await });
    }
    let refusals = join_all(starts).await.into_iter().filter_map(Result::err);
    Ok(refusals.map(|refusal| format!("{refusal:#}")).collect())
}

#[tokio::test]
async fn a_namespace_cannot_take_the_places_of_all_others() -> Result<()> {
    let (cluster, api) = nodes(Cluster::builder(1)).await?;
    let listener = cluster.node(0).client().await?;
    let refusals = start_many(&api, &listener, "a", 33).await?;
    for namespace in ["b", "c", "d"] {
        assert_eq!(start_many(&api, &listener, namespace, 32).await?, [""; 0]);
    }
    assert_eq!(refusals.len(), 1, "{refusals:?}");
    assert_has(&refusals[0], "32 rollouts are open already in its namespace");
    let refusals = start_many(&api, &listener, "e", 1).await?;
    assert_has(&refusals.concat(), "128 rollouts are open already in the cluster");
    for limit in ["open_rollouts", "open_rollouts_per_namespace"] {
        let metric = format!("rollcall_limit_used_ratio{{limit=\"{limit}\"}}");
        eventually(&metric, PATIENCE, || async {
            ensure!(cluster.node(0).http().metric(&metric).await? == 1.0);
            Ok(())
        })
        .await;
    }
    Ok(())
}
