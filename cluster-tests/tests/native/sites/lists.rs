//! What callers get while the other site can be read.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::speed::{self, SOON};
use hickory_proto::op::ResponseCode;
use reqwest::Method;
use serde_json::json;

use super::pair::Pair;
use super::site::{ALSO_AT_WEST, AT_EAST, AT_WEST, instance, quick, reading, service, with_grace};
use crate::dns::queries::resolves;
use crate::dns::{dns_address, with_dns};

#[tokio::test]
async fn a_subscriber_fails_over_to_the_other_site_and_returns_without_an_empty_list() -> Result<()> {
    let pair = Pair::start().await?;
    let Pair { east, west, .. } = &pair;
    east.register("orders", AT_EAST).await?;
    let subscriber = east.node().client().await?;
    subscriber
        .subscribe(&service("orders"), "")
        .await?
        .expect(&[AT_EAST])?;
    let gets = async |addresses: &[&str]| -> Result<()> {
        loop {
            let list = subscriber.pushed(&service("orders"), SOON, |_| Ok(())).await?;
            ensure!(!list.hosts.is_empty(), "an empty list came before {addresses:?}");
            if list.expect(addresses).is_ok() {
                return Ok(());
            }
        }
    };
    east.deregister("orders", AT_EAST).await?;
    gets(&[AT_WEST]).await?;
    west.register("orders", ALSO_AT_WEST).await?;
    gets(&[AT_WEST, ALSO_AT_WEST]).await?;
    east.register("orders", AT_EAST).await?;
    gets(&[AT_EAST]).await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_deployment_crosses_at_once_despite_a_guard_unless_its_rule_is_none() -> Result<()> {
    let pair = Pair::start().await?;
    let east = &pair.east;
    let orders = service("orders");
    let own = instance(AT_EAST)?;
    let provider = east.node().client().await?;
    provider.register(&orders, &own).await?;
    east.api()
        .put("guard?namespace=prod&name=orders", json!({"keepFor": "60s"}))
        .await?;
    provider.deregister(&orders, &own).await?;
    east.lists_now("orders", &[AT_WEST]).await?;
    provider.register(&orders, &own).await?;
    east.lists_now("orders", &[AT_EAST]).await?;

    east.run("rollcall fallbacks set orders -n prod --none").await?;
    provider.deregister(&orders, &own).await?;
    east.lists_now("orders", &[]).await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn remote_subscribers_lose_a_deregistered_provider_within_three_seconds() -> Result<()> {
    let pair = Pair::start().await?;
    let subscriber = pair.east.node().client().await?;
    subscriber
        .subscribe(&service("orders"), "")
        .await?
        .expect(&[AT_WEST])?;
    pair.west.deregister("orders", AT_WEST).await?;
    let deregistered = Instant::now();
    subscriber.pushed_exactly(&service("orders"), &[], SOON).await?;
    speed::ensure_within("the push", deregistered.elapsed(), Duration::from_secs(3))
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn instances_that_the_sender_borrows_from_a_site_or_a_namespace_are_never_sent() -> Result<()> {
    let pair = Pair::start().await?;
    let Pair { east, west, .. } = &pair;
    east.register("cart", AT_EAST).await?;
    west.borrow_from("east", reading(&east.url())).await?;
    west.node()
        .http()
        .register(&service("stock").namespace("public"), &instance(ALSO_AT_WEST)?)
        .await?
        .ok()?;
    west.run("rollcall fallbacks set stock -n prod --to public")
        .await?;
    west.lists("cart", &[AT_EAST]).await;
    west.lists("stock", &[ALSO_AT_WEST]).await;

    west.register("last", AT_WEST).await?;
    east.lists("last", &[AT_WEST]).await;
    east.lists_now("stock", &[]).await?;
    east.deregister("cart", AT_EAST).await?;
    east.lists_now("cart", &[]).await?;
    west.lists("cart", &[]).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn attributes_overrides_and_quarantines_of_the_sender_apply() -> Result<()> {
    let pair = Pair::start().await?;
    let Pair { east, west, .. } = &pair;
    let orders = service("orders");
    let second = instance(ALSO_AT_WEST)?.cluster("B").meta("zone", "西 \"2\"");
    west.node().http().register(&orders, &second).await?.ok()?;
    west.run(&format!("rollcall weight orders {ALSO_AT_WEST} 2.5 -n prod"))
        .await?;
    let weighted = second.weight(2.5);
    for action in ["disable", "quarantine"] {
        west.run(&format!("rollcall {action} orders {AT_WEST} -n prod"))
            .await?;
        east.cluster
            .eventually_list(&orders, SOON, |list| list.expect_only(&weighted))
            .await;
        west.run(&format!("rollcall enable orders {AT_WEST} -n prod"))
            .await?;
        east.lists("orders", &[AT_WEST, ALSO_AT_WEST]).await;
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_list_that_a_guard_of_the_sender_keeps_stays_at_the_reader() -> Result<()> {
    let pair = Pair::start().await?;
    let Pair { east, west, .. } = &pair;
    let provider = west.node().client().await?;
    for name in ["guarded", "plain"] {
        provider.register(&service(name), &instance(AT_WEST)?).await?;
    }
    west.api()
        .put("guard?namespace=prod&name=guarded", json!({"keepFor": "60s"}))
        .await?;
    east.lists("plain", &[AT_WEST]).await;
    drop(provider);
    east.lists("plain", &[]).await;
    east.lists_now("guarded", &[AT_WEST]).await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_unhealthy_remote_instance_is_borrowed_only_as_the_last_resort_of_its_protection() -> Result<()> {
    let pair = Pair::start().await?;
    let Pair { east, west, .. } = &pair;
    let silent = instance(ALSO_AT_WEST)?.beat_times(500, 1_000, 600_000);
    west.node()
        .http()
        .register(&service("orders"), &silent)
        .await?
        .ok()?;
    let threshold = Some(json!({"protectThreshold": 0.9}));
    west.api()
        .call(Method::PATCH, "service?namespace=prod&name=orders", threshold)
        .await?
        .with_status(200)?;
    east.reports("both instances", |lists| lists["instances"] == 2)
        .await;
    east.lists("orders", &[AT_WEST]).await;
    west.deregister("orders", AT_WEST).await?;
    east.lists("orders", &[ALSO_AT_WEST]).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_quarantine_of_a_borrowed_instance_acts_only_here_and_needs_no_quorum() -> Result<()> {
    let pair = Pair::of(quick(2), quick(1)).await?;
    let Pair { east, west, .. } = &pair;
    west.register("orders", ALSO_AT_WEST).await?;
    let quarantine = format!("rollcall quarantine orders {AT_WEST} -n prod");
    east.run(&quarantine).await?;
    east.cluster
        .eventually_listed(&service("orders"), &[ALSO_AT_WEST])
        .await;
    west.lists_now("orders", &[AT_WEST, ALSO_AT_WEST]).await?;
    east.shell
        .shows("rollcall why orders -n prod", &[&format!("hides {AT_WEST}")])
        .await?;

    east.cluster.node(1).kill();
    east.run(&format!("rollcall enable orders {AT_WEST} -n prod"))
        .await?;
    east.lists("orders", &[AT_WEST, ALSO_AT_WEST]).await;
    east.run(&quarantine).await?;
    east.lists("orders", &[ALSO_AT_WEST]).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn quarantines_for_maintenance_move_the_callers_of_both_sites_east() -> Result<()> {
    let pair = Pair::start().await?;
    let Pair { east, west, .. } = &pair;
    east.register("orders", AT_EAST).await?;
    west.borrow_from("east", reading(&east.url())).await?;
    east.run("rollcall fallbacks set -n prod --to prod@west --min-instances 100")
        .await?;
    east.lists_now("orders", &[AT_EAST, AT_WEST]).await?;

    let instances = west.shell.json("rollcall instances -n prod").await?;
    let ips = Vec::from_iter(
        instances
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|it| it["ip"].as_str()),
    );
    assert_eq!(ips, ["10.2.0.1"]);
    west.run("rollcall quarantine 10.2.0.1 -n prod --for 4h").await?;
    east.lists("orders", &[AT_EAST]).await;
    west.lists("orders", &[AT_EAST]).await;

    west.stop().await;
    west.resume().await;
    west.register("orders", AT_WEST).await?;
    west.lists("orders", &[AT_EAST]).await;
    west.run("rollcall enable 10.2.0.1 -n prod").await?;
    west.lists("orders", &[AT_WEST]).await;
    east.lists("orders", &[AT_EAST, AT_WEST]).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn dns_and_service_names_have_remote_services_only_through_a_rule() -> Result<()> {
    let pair = Pair::of(with_grace(with_dns(1), "1s"), quick(1)).await?;
    let east = &pair.east;
    let http = east.node().http();
    let client = east.node().client().await?;
    let dns = dns_address(east.node());
    let name = "orders.default-group.prod.nacos.";
    east.register("cart", AT_EAST).await?;
    resolves(dns, name, ResponseCode::NoError, &["10.2.0.1"]).await;
    assert_eq!(
        http.services("prod", "DEFAULT_GROUP", 1, 10).await?.1,
        ["cart", "orders"]
    );
    assert_eq!(
        client.services("prod", "DEFAULT_GROUP", 1, 10).await?.1,
        ["cart", "orders"]
    );
    assert_eq!(http.state().await?.instances, 1);
    let direct = http
        .list_reply(&service("orders").namespace("prod@west"), &[])
        .await?;
    ensure!(!direct.text.contains("10.2.0.1"), "{direct:?}");

    east.run("rollcall fallbacks remove -n prod").await?;
    resolves(dns, name, ResponseCode::NXDomain, &[]).await;
    assert_eq!(http.services("prod", "DEFAULT_GROUP", 1, 10).await?.1, ["cart"]);
    east.lists_now("orders", &[]).await
}

#[tokio::test]
async fn each_entry_of_a_batch_crosses_and_is_saved() -> Result<()> {
    use crate::naming::entries::{entry, has_protocols};

    let pair = Pair::start().await?;
    let (greeter, provider) = (service("greeter"), pair.west.node().client().await?);
    for protocols in [["dubbo", "tri"], ["rest", "tri"]] {
        provider.batch(&greeter, &protocols.map(entry)).await?;
        let has_both = |list: &cluster_tests::List| has_protocols(list, &protocols);
        pair.east.cluster.eventually_list(&greeter, SOON, has_both).await;
    }
    pair.stop_east_and_cut().await;
    pair.east.resume().await;
    has_protocols(&pair.east.node().http().list(&greeter).await?, &["rest", "tri"])
}
