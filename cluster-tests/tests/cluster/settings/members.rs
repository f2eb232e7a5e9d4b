//! The address server: from the settings of Nacos, and while it is down.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{AddressServer, Cluster, eventually};

use crate::settings::nacos::{home, settings};
use crate::settings::{refused, value};

const CLUSTER: (&str, &str) = ("MODE", "cluster");
const LOOKUP: &str = "nacos.core.member.lookup.type=address-server\n";

#[tokio::test]
async fn the_address_server_of_nacos_is_taken_over() -> Result<()> {
    let server = "address.server.domain=127.0.0.1\naddress.server.port=8099\naddress.server.url=/list\n";
    let whole = home(format!("{LOOKUP}{server}"))?;
    let printed = settings(&whole, &[CLUSTER]).await?;
    ensure!(value(&printed, "address_server")? == "http://127.0.0.1:8099/list");
    ensure!(value(&printed, "advertise")? == "127.0.0.1");
    ensure!(
        value(&settings(&whole, &[]).await?, "address_server")?.is_empty(),
        "a single node"
    );
    let own = settings(&whole, &[CLUSTER, ("ROLLCALL_MEMBERS", "127.0.0.1")]).await?;
    ensure!(value(&own, "address_server")?.is_empty());

    let variables = [
        CLUSTER,
        ("address_server_domain", "127.0.0.2"),
        ("NACOS_SERVER_IP", "127.0.0.3"),
    ];
    let printed = settings(&home("")?, &variables).await?;
    ensure!(value(&printed, "address_server")? == "http://127.0.0.2:8080/nacos/serverlist");
    ensure!(value(&printed, "advertise")? == "127.0.0.3");
    refused(
        &settings(&home(LOOKUP)?, &[CLUSTER]).await?,
        "Set it, or address_server",
    )
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_node_starts_with_its_last_list_while_the_address_server_is_down() -> Result<()> {
    let server = AddressServer::start().await?;
    let builder = Cluster::builder(2)
        .address_server(&server)
        .hold_back(1)
        .flag("--expected-members", "1");
    let cluster = builder.flag("--address-server-interval", "200ms").start().await;
    let (node, both) = (cluster.node(0), cluster.member_text(&[0, 1]));
    let becomes = |n_members: usize, stale: f64| {
        eventually("the node has the list", SOON, move || async move {
            ensure!(node.http().state().await?.members.len() == n_members);
            ensure!(node.http().metric("rollcall_member_list_stale").await? == stale);
            Ok(())
        })
    };
    server.tell(&format!("\u{feff}# members\r{}", both.replace('\n', "\r")));
    becomes(2, 0.0).await;
    // The node notices the failure only after it has saved the list.
    server.fail();
    becomes(2, 1.0).await;

    node.kill();
    node.start();
    becomes(2, 1.0).await;
    eventually("the log says so", SOON, || async {
        ensure!(node.log().contains("starting with the last member list"));
        Ok(())
    })
    .await;
    server.tell(&cluster.member_text(&[0]));
    becomes(1, 0.0).await;

    node.kill();
    server.tell(&cluster.member_text(&[1]));
    node.start();
    ensure!(
        node.wait_exit(SOON).await.code() == Some(1),
        "a removed node starts"
    );
    Ok(())
}
