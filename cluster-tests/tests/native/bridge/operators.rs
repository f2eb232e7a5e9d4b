//! What operators and deployment scripts do to instances reaches the callers of both sides.

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::{Client, Instance, Service, eventually};
use serde_json::json;

use super::fake_nacos::persistent_row;
use super::{PATIENCE, all_callers_get, both_sides, finds, start, weights_here, write_persistent};

#[cfg(feature = "extended")]
#[tokio::test]
async fn offline_and_weights_reach_all_callers_from_either_side() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    let (node, orders) = (cluster.node(0), Service::new("orders"));
    let (old, moved) = (
        Client::connect(nacos.grpc_address(1)).await?,
        node.client().await?,
    );
    old.batch(&orders, &[Instance::at("127.0.0.1", 1)]).await?;
    moved.register(&orders, &Instance::at("127.0.0.1", 2)).await?;
    nacos
        .data()
        .write_persistent("database", 3, Some(persistent_row(3)));
    nacos.data().set("database", 3, json!({"enabled": false}));
    start(node, &nacos).await?;

    nacos.data().set("orders", 2, json!({"weight": 0.0}));
    node.http()
        .update(&orders, &Instance::at("127.0.0.1", 1).weight(5.0))
        .await?
        .ok()?;
    write_persistent(node, "PUT", 3, "&enabled=true").await?;
    all_callers_get(node, &nacos, "orders", &[(1, 5.0), (2, 0.0)]).await;
    all_callers_get(node, &nacos, "database", &[(3, 1.0)]).await;

    nacos.data().set("orders", 2, json!({"enabled": false}));
    rollcall(node, &["disable", "orders", "127.0.0.1:1"])
        .await?
        .ok()?;
    all_callers_get(node, &nacos, "orders", &[]).await;

    // Each is taken back at the other side.
    nacos.data().set("orders", 1, json!({"enabled": true}));
    rollcall(node, &["enable", "orders", "127.0.0.1:2"]).await?.ok()?;
    all_callers_get(node, &nacos, "orders", &[(1, 5.0), (2, 0.0)]).await;
    assert_eq!(finds(node, &["clients", "instances"]).await["inSync"], true);

    // The weight that was set here must not keep it enabled.
    nacos.data().set("orders", 1, json!({"enabled": false}));
    finds(node, &["clients", "instances", "disabledInstances"]).await;
    all_callers_get(node, &nacos, "orders", &[(2, 0.0)]).await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_provider_that_returns_to_nacos_is_listed_again() -> Result<()> {
    let (nacos, cluster) = both_sides(2).await?;
    let orders = Service::new("orders");
    let instance = Instance::at("127.0.0.1", 1).beat_times(1_000, 3_000, 6_000);
    let old = Client::connect(nacos.grpc_address(1)).await?;
    old.batch(&orders, std::slice::from_ref(&instance)).await?;
    start(cluster.node(0), &nacos).await?;
    // Only the owner of the service has written a row so far.
    let (owner, before) = eventually("the mirrored row", PATIENCE, || async {
        let state = cluster.node(0).http().state().await?;
        let [written] = &state.digests[..] else {
            anyhow::bail!("{state:?}");
        };
        Ok((usize::from(written.0 != state.address), written.clone()))
    })
    .await;
    let node = cluster.node(1 - owner);
    let moved = node.client().await?;
    moved.register(&orders, &instance.clone().weight(2.0)).await?;
    eventually("the owner hides the mirrored row", PATIENCE, || async {
        ensure!(nacos.data().rows("orders").len() == 2 && weights_here(node, "orders").await? == [(1, 2.0)]);
        ensure!(!node.http().state().await?.digests.contains(&before));
        Ok(())
    })
    .await;
    moved.deregister(&orders, &instance).await?;
    all_callers_get(node, &nacos, "orders", &[(1, 1.0)]).await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_weight_that_a_push_has_written_ends_on_both_sides() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    let node = cluster.node(0);
    let database = std::net::TcpListener::bind("127.0.0.1:0")?;
    let (address, port) = (database.local_addr()?.to_string(), database.local_addr()?.port());
    write_persistent(node, "POST", port, "").await?;
    rollcall(node, &["weight", "database", &address, "0.5", "--for", "15s"])
        .await?
        .ok()?;
    let pushed = super::with_login(node, "push", &[&nacos.url(0), "--apply"]).await?;
    ensure!(pushed.code == 0, "{pushed:?}");
    for weight in [0.5, 1.0] {
        all_callers_get(node, &nacos, "database", &[(port.into(), weight)]).await;
    }
    Ok(())
}
