//! Nodes that die, hang, restart, and send their clients away.

use std::time::Duration;

use anyhow::{Context, Result};
use cluster_tests::{AddressServer, Cluster, Node, unique};
use rollcall_client::{Client, ConnectionState, Origin, Servers, Transport};

use crate::scenarios::CLUSTER;
use crate::support::{
    TRANSPORTS, addresses, at, hears, in_both_transports, lists, patient, ports, sees, server_of, until,
};

async fn node_of<'a>(cluster: &'a Cluster, client: &Client) -> Result<&'a Node> {
    client.ready().await?;
    let server = server_of(client);
    cluster
        .nodes()
        .iter()
        .find(|node| Some(node.http_address().to_string()) == server)
        .context("no node")
}

async fn moves_with_all_it_has(transport: Transport, break_node: fn(&Node)) -> Result<()> {
    let cluster = Cluster::start(3).await;
    let client = patient(addresses(&cluster), transport)
        .request_timeout(Duration::from_secs(2))
        .build()?;
    client.publish_config("text", "before").await?;
    let own = client.register("orders", at(1)).await?;
    let (mut watch, mut config) = (client.watch("orders").await?, client.watch_config("text").await?);
    let broken = node_of(&cluster, &client).await?;
    let other = cluster
        .nodes()
        .iter()
        .find(|node| node.address() != broken.address())
        .context("no other node")?;
    let witness = patient(other.http_address(), transport).build()?;
    lists(&witness, "orders", &[1]).await?;

    break_node(broken);
    client.ready().await?;
    assert_ne!(server_of(&client), Some(broken.http_address().to_string()));
    let _second = witness.register("orders", at(2)).await?;
    witness.publish_config("text", "after").await?;
    sees(&mut watch, &[1, 2]).await?;
    hears(&mut config, Some("after")).await?;
    // Only a registration that was redone can be ended at another node.
    own.end().await?;
    sees(&mut watch, &[2]).await.map(drop)
}

/// One cluster at a time, because the number of tests that run at once allows for no more.
async fn moves_in_each_transport(break_node: fn(&Node)) -> Result<()> {
    for transport in TRANSPORTS {
        Box::pin(moves_with_all_it_has(transport, break_node))
            .await
            .with_context(|| format!("over {transport:?}"))?;
    }
    Ok(())
}

#[tokio::test]
async fn a_client_whose_node_dies_moves_with_all_it_has() -> Result<()> {
    moves_in_each_transport(Node::kill).await
}

#[tokio::test]
async fn a_client_whose_node_hangs_moves_with_all_it_has() -> Result<()> {
    moves_in_each_transport(Node::freeze).await
}

#[tokio::test]
async fn applications_start_from_their_snapshots_and_catch_up_when_the_only_node_returns() -> Result<()> {
    let (cluster, folder) = (Cluster::start(1).await, tempfile::tempdir()?);
    let builder = |transport| {
        patient(addresses(&cluster), transport).snapshot_dir(folder.path().join(format!("{transport:?}")))
    };
    let provider = patient(addresses(&cluster), Transport::Grpc).build()?;
    let _orders = provider.register("orders", at(1).with_metadata("a", "b")).await?;
    provider.publish_config("text", "before").await?;
    for transport in TRANSPORTS {
        let client = builder(transport).build()?;
        client.watch("orders").await?;
        client.config("text").await?;
        client.shutdown().await?;
    }

    cluster.node(0).kill();
    let mut started = Vec::new();
    for (transport, port) in TRANSPORTS.into_iter().zip(1..) {
        let client = builder(transport).build()?;
        let registration = client.register_in_background("late", [at(port)])?;
        let (watch, config) = (client.watch("orders").await?, client.watch_config("text").await?);
        let list = client.instances("orders").await?;
        assert_eq!(
            (list.origin(), ports(list.instances())),
            (Origin::Snapshot, vec![1])
        );
        assert_eq!(watch.choose().context("no instance")?.metadata("a"), Some("b"));
        assert!(
            config
                .latest()
                .is_some_and(|c| c.content() == "before" && c.origin() == Origin::Snapshot)
        );
        std::assert_matches!(client.status().connection, ConnectionState::Offline { .. });
        started.push((registration, watch, config));
    }

    cluster.node(0).start();
    provider.publish_config("text", "after").await?;
    for (registration, watch, config) in &mut started {
        registration.confirmed().await?;
        hears(config, Some("after")).await?;
        until("the list of the server", || {
            assert!(!watch.latest().is_empty());
            watch.latest().origin() == Origin::Server
        })
        .await?;
    }
    lists(&provider, "late", &[1, 2]).await?;
    lists(&provider, "orders", &[1]).await.map(drop)
}

#[tokio::test]
async fn a_redirected_client_goes_to_the_named_node_and_stays_listed() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let client = patient(addresses(&cluster), Transport::Grpc).build()?;
    let _guard = client.register("orders", at(1)).await?;
    let from = node_of(&cluster, &client).await?;
    let position = cluster
        .nodes()
        .iter()
        .position(|node| node.address() == from.address())
        .context("no node")?;
    // Not the node that the client would try next by itself.
    let to = cluster.node((position + 2) % 3);
    let connections = from.operator().get_json("/nacos/v2/core/loader/current").await?;
    let id = connections
        .as_object()
        .and_then(|by_id| by_id.keys().next())
        .context("no connection")?;
    let path = format!(
        "GET /nacos/v2/core/loader/reloadClient?connectionId={id}&redirectAddress={}",
        to.address()
    );
    from.operator().call(&path).await?.with_status(200)?;
    let service = cluster_tests::Service::new("orders");
    let deadline = tokio::time::Instant::now() + crate::support::PATIENCE;
    while from.http().state().await?.connections > 0 {
        from.http().list(&service).await?.expect(&["127.0.0.1:1"])?;
        anyhow::ensure!(
            tokio::time::Instant::now() < deadline,
            "the former connection stays open"
        );
        tokio::time::sleep(cluster_tests::wait::PAUSE).await;
    }
    assert_eq!(
        (server_of(&client), client.status().counters.redirects),
        (Some(to.http_address().to_string()), 1)
    );
    cluster.eventually_listed(&service, &["127.0.0.1:1"]).await;
    Ok(())
}

#[tokio::test]
async fn a_client_waits_for_its_address_server_and_uses_its_list() -> Result<()> {
    let cluster = CLUSTER.get().await;
    in_both_transports(async |transport| {
        let (address_server, node) = (
            AddressServer::start().await?,
            cluster.node(1).http_address().to_string(),
        );
        address_server.fail();
        let client = patient(Servers::address_server(&address_server.url()), transport).build()?;
        until("offline", || {
            matches!(client.status().connection, ConnectionState::Offline { .. })
        })
        .await?;
        address_server.tell(&format!("# members\r\n\r\n{node} # the second\r\n"));
        client.register(unique("found"), at(1)).await?.end().await?;
        assert_eq!(server_of(&client), Some(node));
        Ok(())
    })
    .await
}
