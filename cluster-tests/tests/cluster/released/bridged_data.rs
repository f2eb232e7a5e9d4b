//! Today's program goes on with the bridge that `record/bridge.py` has started.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::ports::Place;
use cluster_tests::{Cluster, Node, eventually};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::released::stored_data::{expect, unpacked};
use crate::released::{WITH_BRIDGE, WITH_SECRETS, recorded, since};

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

/// A node stands in for Nacos. Its history has the removal, so a bridge that had forgotten the holds would copy it.
#[cfg(feature = "extended")]
#[tokio::test]
async fn a_bridge_still_holds_back_the_same_removals() -> Result<()> {
    let _claim = claim_address_of_nacos().await;
    tokio::spawn(relay(TcpListener::bind((NACOS_HOST, 8848)).await?));
    for release in since(WITH_SECRETS) {
        let dir = tempfile::tempdir()?;
        let place = Place {
            host: NACOS_HOST.into(),
            ip: NACOS_HOST.parse()?,
            port: PORT_BEHIND_NACOS,
            namespace: None,
        };
        let flags = [
            "--bind",
            NACOS_HOST,
            "--port",
            &PORT_BEHIND_NACOS.to_string(),
            "--grpc-port",
            "9848",
            "--admin-password",
            "password-of-nacos",
            "--busy-after",
            "0s",
        ];
        let nacos = Node::new(place, flags.map(String::from).into(), dir.path().into());
        nacos.start();
        nacos.ready().await;
        for name in ["only-here", "on-both-sides", "held"] {
            nacos.http().eventually_publish("SHOP", name, "a: 1").await;
        }
        nacos
            .http()
            .call("DELETE /nacos/v1/cs/configs?group=SHOP&dataId=held")
            .await?
            .with_status(200)?;
        eventually("the user of the bridge", SOON, || async {
            nacos.http().token_of("nacos").await
        })
        .await;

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
    }
    Ok(())
}
