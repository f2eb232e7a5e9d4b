//! Polls over thin links, and through firewalls.

use anyhow::{Result, ensure};
use cluster_tests::Instance;

use super::fake_sender::{self, response, url_of};
use super::pair::Pair;
use super::site::{Site, quick, reading, service};
use crate::webhooks::receiver::Receiver;

#[tokio::test]
async fn lists_cross_the_link_compressed() -> Result<()> {
    let Pair { east, west, link } = Pair::start().await?;
    let methods = "find,list,save,".repeat(60);
    let pods = Vec::from_iter((1..=500).map(|port| Instance::at("10.2.0.1", port).meta("methods", &methods)));
    let provider = west.node().client().await?;
    let before = link.bytes_received();
    provider.batch(&service("cart"), &pods).await?;
    east.reports("all pods", |lists| lists["instances"] == 501).await;
    let n_bytes = link.bytes_received() - before;
    ensure!(n_bytes < 50_000, "{n_bytes} bytes for 500 KB of JSON");
    Ok(())
}

#[tokio::test]
async fn a_probe_is_as_large_as_any_poll_and_the_refusal_of_a_firewall_names_that_size() -> Result<()> {
    let east = Site::start(quick(1)).await?;
    let firewall = Receiver::start(fake_sender::orders()).await?;
    for status in [403, 413] {
        firewall.respond(response(status, "text/html", "<html>Blocked</html>"));
        east.refuses("west", reading(&url_of(&firewall)), "bodies of 20 KB")
            .await?;
    }
    firewall.respond(fake_sender::orders());
    east.set("west", reading(&url_of(&firewall))).await?;
    let n_bytes = firewall.at_least(1).await[0].body.len();
    ensure!((19_490..20_000).contains(&n_bytes), "{n_bytes}");
    Ok(())
}
