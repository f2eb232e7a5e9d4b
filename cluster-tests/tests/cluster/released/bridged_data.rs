//! Today's program goes on with the bridges that `record/bridge.py` and `record/level_11.py` have left.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::ports::Place;
use cluster_tests::recording::unpack;
use cluster_tests::{Cluster, Instance, Node, Service, eventually};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::released::guarded_data::clock_after;
use crate::released::stored_data::{expect, unpacked};
use crate::released::{WITH_BRIDGE, WITH_LEVEL_11, WITH_SECRETS, recorded, since};

const NACOS_HOST: &str = "127.0.0.79";
const PORT_BEHIND_NACOS: u16 = 8858;

/// The recordings fix the address of Nacos, so tests take turns, also those of other processes.
async fn claim_address_of_nacos() -> TcpListener {
    eventually("the address of Nacos", 30 * SOON, || async {
        Ok(TcpListener::bind((NACOS_HOST, 8847)).await?)
    })
    .await
}

/// Nobody listens at the address of Nacos, so a write that goes there first must fail.
#[tokio::test]
async fn a_bridge_runs_on() -> Result<()> {
    let _claim = claim_address_of_nacos().await;
    for release in since(WITH_BRIDGE) {
        let cluster = unpacked(&recorded(release, "bridged.zip"), Cluster::builder(1)).await?;
        let http = cluster.node(0).operator();
        let bridge =
            json!({"nodes": ["http://127.0.0.79:8848/nacos"], "user": "nacos", "namespaces": ["dev"]});
        expect(&http, "/rollcall/v1/bridge", json!({"bridge": bridge})).await;
        for name in ["only-here", "on-both-sides"] {
            let path = format!("/nacos/v1/cs/configs?show=all&group=SHOP&dataId={name}");
            expect(&http, &path, json!({"content": "a: 1"})).await;
        }
        cluster.all_vote().await;
        let reply = http.send(http.publication("SHOP", "new", "a: 2")).await?;
        reply.refused(503, "Nacos")?;
    }
    Ok(())
}

/// Passes requests to the node that stands in for Nacos. That has no search across namespaces, and needs none here.
async fn relay(listener: TcpListener) -> Result<()> {
    loop {
        let (mut requests, mut to_caller) = listener.accept().await?.0.into_split();
        let (mut responses, mut to_node) = TcpStream::connect((NACOS_HOST, PORT_BEHIND_NACOS))
            .await?
            .into_split();
        tokio::spawn(async move { tokio::io::copy(&mut responses, &mut to_caller).await });
        tokio::spawn(async move {
            let mut buffer = vec![0; 1 << 16];
            while let length @ 1.. = requests.read(&mut buffer).await? {
                let request =
                    String::from_utf8_lossy(&buffer[..length]).replace("namespaceId=*", "namespaceId=public");
                to_node.write_all(request.as_bytes()).await?;
            }
            anyhow::Ok(())
        });
    }
}

/// A node stands in for Nacos, behind [`relay`].
async fn start_nacos(dir: &Path) -> Result<Node> {
    let place = Place {
        host: NACOS_HOST.into(),
        ip: NACOS_HOST.parse()?,
        port: PORT_BEHIND_NACOS,
        namespace: None,
    };
    let flags = format!(
        "--bind {NACOS_HOST} --port {PORT_BEHIND_NACOS} --grpc-port 9848 --admin-password password-of-nacos --busy-after 0s"
    );
    let nacos = Node::new(place, flags.split(' ').map(String::from).collect(), dir.into());
    nacos.start();
    nacos.ready().await;
    eventually("the user of the bridge", SOON, || async {
        nacos.http().token_of("nacos").await
    })
    .await;
    Ok(nacos)
}

/// The node of `mirrored` after an outage that its disk snapshot has not outlasted.
async fn after_a_long_outage(release: &str) -> Result<Cluster> {
    let folder = recorded(release, "mirrored");
    let clock = clock_after(&folder, 15 * 60)?;
    let cluster = Cluster::builder(1).clock(0, &clock).hold_back(0).launch();
    let node = cluster.node(0);
    unpack(&folder.join("data_dir.zip"), node)?;
    for file in fs::read_dir(node.dir().join("data"))? {
        let file = file?;
        if file.file_name().to_string_lossy().starts_with("ephemeral-") {
            fs::remove_file(file.path())?;
        }
    }
    node.start();
    node.ready().await;
    Ok(cluster)
}

async fn has_database(node: &Node) {
    let hosts = json!({"hosts": [{"ip": "127.0.0.78", "port": 1, "ephemeral": false, "weight": 3.0}]});
    expect(
        &node.operator(),
        "/nacos/v1/ns/instance/list?serviceName=database",
        hosts,
    )
    .await;
}

#[tokio::test]
async fn a_bridge_lists_its_copy_of_persistent_instances_without_nacos() -> Result<()> {
    let _claim = claim_address_of_nacos().await;
    for release in since(WITH_LEVEL_11) {
        has_database(after_a_long_outage(release).await?.node(0)).await;
    }
    Ok(())
}

#[tokio::test]
async fn a_backup_from_beside_a_bridge_brings_back_its_persistent_instances() -> Result<()> {
    for release in since(WITH_LEVEL_11) {
        let (cluster, backup) = (
            Cluster::start(1).await,
            recorded(release, "mirrored/backup.jsonl"),
        );
        let restored = rollcall(cluster.node(0), &["restore", &backup.to_string_lossy()]).await?;
        ensure!(restored.code == 0, "{restored:?}");
        has_database(cluster.node(0)).await;
    }
    Ok(())
}

/// Nacos lists the passed weight. A bridge that had forgotten the override would take that for the registered one.
#[tokio::test]
async fn a_bridge_takes_back_the_override_that_it_has_passed() -> Result<()> {
    let _claim = claim_address_of_nacos().await;
    tokio::spawn(relay(TcpListener::bind((NACOS_HOST, 8848)).await?));
    for release in since(WITH_LEVEL_11) {
        let dir = tempfile::tempdir()?;
        let nacos = start_nacos(dir.path()).await?;
        let provider = Instance {
            weight: 5.0,
            ..Instance::at("10.0.0.1", 80).patient()
        };
        nacos
            .http()
            .register(&Service::new("orders"), &provider)
            .await?
            .ok()?;
        let cluster = after_a_long_outage(release).await?;
        let node = cluster.node(0);
        let mirrored = json!({"items": [{"registered": {"weight": 2.0}, "effective": {"weight": 5.0}}]});
        expect(&node.operator(), "/rollcall/v1/instances?name=orders", mirrored).await;
        rollcall(node, &["weight", "orders", "10.0.0.1", "reset"])
            .await?
            .ok()?;
        let at_nacos = "/nacos/v1/ns/instance?serviceName=orders&ip=10.0.0.1&port=80";
        expect(&nacos.http(), at_nacos, json!({"weight": 2.0})).await;
    }
    Ok(())
}

/// The history of Nacos has the removal, so a bridge that had forgotten the holds would copy it.
#[cfg(feature = "extended")]
#[tokio::test]
async fn a_bridge_still_holds_back_the_same_removals() -> Result<()> {
    let _claim = claim_address_of_nacos().await;
    tokio::spawn(relay(TcpListener::bind((NACOS_HOST, 8848)).await?));
    let dir = tempfile::tempdir()?;
    let nacos = start_nacos(dir.path()).await?;
    for name in ["only-here", "on-both-sides", "held"] {
        nacos.http().eventually_publish("SHOP", name, "a: 1").await;
    }
    nacos
        .http()
        .call("DELETE /nacos/v1/cs/configs?group=SHOP&dataId=held")
        .await?
        .with_status(200)?;

    // Each bridge waits for half a minute before it reports the instance.
    let holds = async |release| {
        let cluster = unpacked(&recorded(release, "bridged.zip"), Cluster::builder(1)).await?;
        let http = cluster.node(0).operator();
        eventually("a held configuration and a held instance", 6 * SOON, || async {
            let status = http.get_json("/rollcall/v1/bridge/status?fresh=true").await?;
            let mut findings = status["findings"].as_array().context("no findings")?.iter();
            ensure!(
                findings.any(|found| found["kind"] == "heldRemovals" && found["count"] == 2),
                "{status}"
            );
            Ok(())
        })
        .await;
        expect(
            &http,
            "/nacos/v1/cs/configs?show=all&group=SHOP&dataId=held",
            json!({"content": "1"}),
        )
        .await;
        expect(
            &http,
            "/nacos/v1/ns/instance/list?serviceName=held",
            json!({"hosts": [{"ip": "127.0.0.78"}]}),
        )
        .await;
        anyhow::Ok(())
    };
    futures_util::future::try_join_all(since(WITH_SECRETS).map(holds)).await?;
    Ok(())
}
