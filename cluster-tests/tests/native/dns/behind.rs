//! A node whose replica of the store is behind.

use anyhow::Result;
use cluster_tests::cluster::SOON;
use cluster_tests::{Instance, Service};
use hickory_proto::op::ResponseCode::{NoError, ServFail};

use super::queries::{resolves, resolves_within};
use super::{dns_address, with_dns};

#[tokio::test]
async fn only_persistent_instances_fail_and_only_while_most_members_are_well() -> Result<()> {
    let cluster = with_dns(3).disk(0).disk(1).disk(2).start().await;
    cluster.all_vote().await;
    let first = crate::rollouts::leader(&cluster).await;
    let [leader, behind, other] = [0, 1, 2].map(|n| cluster.node((first + n) % 3));
    let (server, http) = (dns_address(behind), leader.http());
    let database = std::net::TcpListener::bind("127.0.0.1:0")?;
    let port = database.local_addr()?.port();
    let register =
        format!("POST /nacos/v1/ns/instance?serviceName=db&ephemeral=false&ip=127.0.0.1&port={port}");
    http.call(&register).await?.ok()?;
    http.register(&Service::new("orders"), &Instance::at("10.0.0.1", 80).patient())
        .await?
        .ok()?;
    resolves(server, "db.nacos.", NoError, &["127.0.0.1"]).await;

    behind.disk().fill()?;
    http.eventually_publish("G", "a", "text").await;
    // The node notices after about 5 s, and then waits 10 s.
    resolves_within(3 * SOON, server, "db.nacos.", ServFail, &[]).await;
    resolves(server, "orders.nacos.", NoError, &["10.0.0.1"]).await;
    resolves(dns_address(leader), "db.nacos.", NoError, &["127.0.0.1"]).await;

    leader.kill();
    other.kill();
    resolves(server, "db.nacos.", NoError, &["127.0.0.1"]).await;
    Ok(())
}
