//! A site whose URL has a name, which glibc gets from dnsmasq. Each test runs in a network of its own.

use std::net::UdpSocket;

use anyhow::Result;
use cluster_tests::daemon::Daemon;
use cluster_tests::{Node, eventually};
use serde_json::Value;

use super::site::{ALSO_AT_WEST, AT_WEST, Site, instance, quick, reading, service};
use crate::cli::shell::PATIENCE;
use crate::dns::member_names::{isolated, serve_records};

async fn point_name_at(nodes: &[Node]) -> Result<Daemon> {
    let records = nodes
        .iter()
        .map(|node| format!("host-record=west.test,{}\n", node.http_address().ip()));
    serve_records(&format!("no-round-robin\n{}", Vec::from_iter(records).concat())).await
}

fn by_name(site: &Site) -> Value {
    reading(&format!("http://west.test:{}", site.node().http_address().port()))
}

#[tokio::test]
#[ignore = "run by scripts/test.sh deploy"]
async fn polls_follow_a_name_to_a_rebuilt_cluster() -> Result<()> {
    isolated(async |_| {
        let east = Site::start(quick(1)).await?;
        let old = Site::start(quick(1)).await?;
        let new = Site::start(quick(1)).await?;
        new.register("orders", AT_WEST).await?;
        let dns = point_name_at(old.cluster.nodes()).await?;
        east.borrow_from("west", by_name(&old)).await?;
        drop(dns);
        let _dns = point_name_at(new.cluster.nodes()).await?;
        eventually("the new cluster", 2 * PATIENCE, || {
            east.lists_now("orders", &[AT_WEST])
        })
        .await;
        Ok(())
    })
    .await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh deploy"]
async fn polls_move_on_from_an_address_that_hangs() -> Result<()> {
    isolated(async |_| {
        let east = Site::start(quick(1)).await?;
        let west = Site::start(quick(3)).await?;
        let named = &west.cluster.nodes()[..2];
        let _dns = point_name_at(named).await?;
        east.borrow_from("west", by_name(&west)).await?;
        let provider = west.cluster.node(2).client().await?;
        // Either address may be the first in use.
        for (node, address) in named.iter().zip([AT_WEST, ALSO_AT_WEST]) {
            node.freeze();
            provider.register(&service("orders"), &instance(address)?).await?;
            east.lists("orders", &[address]).await;
            node.thaw();
            west.cluster.ready().await;
        }
        Ok(())
    })
    .await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh deploy"]
async fn a_dead_name_server_fails_no_poll_and_an_unknown_name_is_named() -> Result<()> {
    isolated(async |_| {
        let _silent = UdpSocket::bind("127.0.0.2:53")?;
        let servers = "nameserver 127.0.0.2\nnameserver 10.77.0.53\noptions timeout:7\n";
        std::fs::write("/run/resolv.conf", servers)?;
        let east = Site::start(quick(1)).await?;
        let west = Site::start(quick(1)).await?;
        let _dns = point_name_at(west.cluster.nodes()).await?;
        east.refuses("west", reading("http://typo.test"), "cannot resolve")
            .await?;
        east.borrow_from("west", by_name(&west)).await?;
        east.node().restart();
        east.reaches("current").await;
        let n_failures = east
            .node()
            .http()
            .metric("rollcall_site_poll_failures_total")
            .await?;
        assert_eq!(n_failures as u64, 0);
        Ok(())
    })
    .await
}
