//! Actions on one instance at several nodes, with an owner that is far away or hangs.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, Instance, Service};
use serde_json::json;

use super::tools::{all_list, check_list, named, patch};
use crate::api::Api;

const FIELDS: [&str; 2] = ["/state", "/effective/weight"];

#[tokio::test]
async fn actions_at_three_nodes_at_the_same_moment_do_not_undo_each_other() -> Result<()> {
    let (cluster, service) = (Cluster::builder(3).proxied().launch(), Service::new("s"));
    cluster.ready().await;
    let (instance, client) = (Instance::at("10.47.5.1", 80), cluster.node(0).client().await?);
    client.register(&service, &instance).await?;
    cluster.eventually_listed(&service, &[instance.address()]).await;
    for (one, other) in [(0, 1), (0, 2), (1, 2)] {
        cluster
            .links()
            .set_round_trip(one, other, Duration::from_millis(80));
    }
    let [list, overrides] = ["instances", "overrides"].map(|path| format!("{path}?{}", named(&service)));
    let act = async |node, body| {
        patch(
            &Api::of(cluster.node(node)),
            &format!("{list}&ip=10.47.5.1"),
            body,
        )
        .await
    };

    tokio::try_join!(
        act(0, json!({"action": "disable"})),
        act(1, json!({"action": "weight", "weight": 2})),
        act(2, json!({"action": "metadata", "metadata": {"a": "b"}})),
    )?;
    all_list(
        &cluster,
        &overrides,
        &["/kind"],
        &["disabled", "weight", "metadata"],
    )
    .await;

    let disabled = format!("{overrides}&kind=disabled");
    let key = format!("overrides?{}&ip=10.47.5.1&port=80&kind=metadata", named(&service));
    let third = Api::of(cluster.node(2));
    tokio::try_join!(
        act(0, json!({"action": "enable"})),
        act(1, json!({"action": "weight", "weight": 3})),
        third.delete(&key),
    )?;
    all_list(&cluster, &overrides, &["/kind"], &["weight"]).await;
    all_list(&cluster, &list, &FIELDS, &["healthy 3.0"]).await;

    for long in 0..3 {
        let hide = |node| {
            let duration = if node == long { "7d" } else { "1h" };
            act(
                node,
                json!({"action": "disable", "duration": duration, "reason": duration}),
            )
        };
        tokio::try_join!(hide(0), hide(1), hide(2))?;
        all_list(&cluster, &disabled, &["/reason"], &["7d"]).await;
        act(0, json!({"action": "enable"})).await?;
    }
    Ok(())
}

#[tokio::test]
async fn an_action_passes_while_the_owner_hangs_and_the_owner_does_not_repeat_it_later() -> Result<()> {
    let (cluster, service) = (Cluster::builder(3).launch(), Service::new("s"));
    cluster.ready().await;
    cluster.agree_on(&[0, 1, 2], SOON).await;
    let address = cluster.node(0).http().owner(&service).await?;
    let owner = (0..3)
        .find(|it| cluster.node(*it).address() == address)
        .context("no owner")?;
    let (asked, instance) = (cluster.node((owner + 1) % 3), Instance::at("10.47.5.2", 80));
    let (api, client) = (Api::of(asked), asked.client().await?);
    client.register(&service, &instance).await?;
    cluster.eventually_listed(&service, &[instance.address()]).await;
    let path = format!("instances?{}&ip=10.47.5.2", named(&service));

    cluster.node(owner).freeze();
    let done = patch(&api, &path, json!({"action": "disable"})).await?;
    ensure!(done["missing"][0]["node"] == address.as_str(), "{done}");
    check_list(&api, &path, &FIELDS, &["disabled 1.0"]).await?;
    patch(&api, &path, json!({"action": "enable"})).await?;
    cluster.node(owner).thaw();
    cluster.agree_on(&[0, 1, 2], SOON).await;
    patch(&api, &path, json!({"action": "weight", "weight": 2})).await?;
    all_list(&cluster, &path, &FIELDS, &["healthy 2.0"]).await;
    Ok(())
}
