//! Borrowed instances and names in DNS.

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::{Instance, Node, Service};
use hickory_proto::op::ResponseCode;
use serde_json::json;

use super::queries::resolves;
use super::{dns_address, with_dns};
use crate::api::Api;
use crate::fallbacks::fall_back;

/// Registers an instance of a service with this namespace, group and name.
async fn register(node: &Node, [namespace, group, name]: [&str; 3], ip: &str) -> Result<()> {
    let service = Service::new(name).group(group).namespace(namespace);
    node.operator()
        .register(&service, &Instance::at(ip, 80).patient())
        .await?
        .ok()
}

async fn gives(node: &Node, name: &str, addresses: &[&str]) {
    resolves(
        dns_address(node),
        &format!("{name}.nacos."),
        ResponseCode::NoError,
        addresses,
    )
    .await;
}

async fn lacks(node: &Node, names: &[&str]) {
    for name in names {
        resolves(
            dns_address(node),
            &format!("{name}.nacos."),
            ResponseCode::NXDomain,
            &[],
        )
        .await;
    }
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_borrowed_name_and_its_parents_exist_while_the_rule_does() -> Result<()> {
    let cluster = with_dns(1).start().await;
    cluster.all_vote().await;
    let node = cluster.node(0);
    let api = Api::of(node);
    api.post("namespace?namespace=My_1", json!({})).await?;
    register(node, ["dev", "PAY", "orders"], "10.0.0.1").await?;
    fall_back(&api, "My_1", "dev").await?;

    let name = "orders.pay.my-1";
    for name in [name, "oRdErS.Pay.MY_1", "default.cluster.of.orders.pay.my-1"] {
        gives(node, name, &["10.0.0.1"]).await;
    }
    let parents = [
        "my-1",
        "pay.my-1",
        "_tcp.orders.pay.my-1",
        "of.orders.pay.my-1",
        "cluster.of.orders.pay.my-1",
    ];
    for parent in parents {
        gives(node, parent, &[]).await;
    }
    lacks(
        node,
        &[
            "other.pay.my-1",
            "orders.shop.my-1",
            "shop.my-1",
            "orders.pay",
            "pay",
        ],
    )
    .await;
    let printed = rollcall(node, &["dns", "name", "PAY@@orders", "-n", "My_1"])
        .await?
        .ok()?;
    ensure!(printed == format!("{name}.nacos\n"), "{printed}");
    rollcall(node, &["dns", "name", "PAY@@orders", "-n", "My_1", "--hashed"])
        .await?
        .refused("no hashed name")?;
    rollcall(node, &["dns", "name", "PAY@@other", "-n", "My_1"])
        .await?
        .refused("there is no service")?;

    api.delete("fallback?namespace=My_1").await?;
    lacks(node, &[name]).await;
    lacks(node, &parents).await;

    fall_back(&api, "My_1", "dev").await?;
    let provider = node.client().await?;
    let own = Service::new("orders").group("PAY").namespace("My_1");
    provider.register(&own, &Instance::at("10.0.0.2", 80)).await?;
    gives(node, name, &["10.0.0.2"]).await;
    drop(provider);
    gives(node, name, &["10.0.0.1"]).await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn own_names_win_collisions_and_a_created_service_has_a_hashed_name() -> Result<()> {
    let cluster = with_dns(1).start().await;
    cluster.all_vote().await;
    let node = cluster.node(0);
    register(node, ["dev", "DEFAULT_GROUP", "a-b"], "10.0.0.1").await?;
    register(node, ["dev", "DEFAULT_GROUP", "A-B"], "10.0.0.2").await?;
    fall_back(&Api::of(node), "public", "dev").await?;
    gives(node, "a-b", &["10.0.0.1"]).await;
    register(node, ["public", "DEFAULT_GROUP", "a.b"], "10.0.0.3").await?;
    gives(node, "a-b", &["10.0.0.3"]).await;
    rollcall(node, &["dns", "name", "a-b"])
        .await?
        .refused("no hashed name")?;
    register(node, ["public", "DEFAULT_GROUP", "a:b"], "10.0.0.4").await?;
    lacks(node, &["a-b"]).await;

    node.http().create_service(&Service::new("A-B"), true).await?;
    let hashed = rollcall(node, &["dns", "name", "A-B", "--hashed"]).await?.ok()?;
    gives(node, hashed.trim_end_matches(".nacos\n"), &["10.0.0.2"]).await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_name_follows_the_rule_of_its_group_and_service() -> Result<()> {
    let cluster = with_dns(1).start().await;
    cluster.all_vote().await;
    let node = cluster.node(0);
    register(node, ["dev", "PAY", "orders"], "10.0.0.1").await?;
    register(node, ["shared", "ALL", "orders"], "10.0.0.2").await?;
    register(node, ["shared", "ALL", "Seata.server"], "10.0.0.3").await?;
    let shared = json!({"namespace": "shared", "group": "ALL"});
    for (rule, sources) in [
        ("namespace=public", json!([{"namespace": "dev"}, shared])),
        ("group=GATEWAY", json!([{"namespace": "dev", "group": "PAY"}])),
        ("group=CLOSED", json!([])),
        ("service=Seata*", json!([])),
        ("group=TX&service=Seata.*", json!([shared])),
    ] {
        Api::of(node)
            .put(&format!("fallback?{rule}"), json!({"sources": sources}))
            .await?;
    }
    for (name, ip) in [
        ("orders.pay", "10.0.0.1"),
        ("orders.gateway", "10.0.0.1"),
        ("orders", "10.0.0.2"),
        ("orders.any.public", "10.0.0.2"),
        ("seata-server.tx", "10.0.0.3"),
    ] {
        gives(node, name, &[ip]).await;
    }
    gives(node, "any", &[]).await;
    gives(node, "any.public", &[]).await;
    lacks(node, &["orders.closed", "seata-server.all", "orders.any.dev"]).await;
    let printed = rollcall(node, &["dns", "name", "ANY@@orders"]).await?.ok()?;
    assert_eq!(printed, "orders.any.nacos\n");
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn queries_need_the_permission_for_the_asked_name_and_none_for_the_source() -> Result<()> {
    let cluster = with_dns(1).with_login().flag("--dns-roles", "dns").start().await;
    cluster.all_vote().await;
    let node = cluster.node(0);
    register(node, ["dev", "PAY", "orders"], "10.0.0.1").await?;
    register(node, ["dev", "PAY", "secret"], "10.0.0.2").await?;
    Api::of(node).post("namespace?namespace=mine", json!({})).await?;
    fall_back(&Api::of(node), "mine", "dev").await?;
    lacks(node, &["orders.pay.mine", "pay.mine", "mine"]).await;
    let grant = "POST /rollcall/rights?role=dns&resource=mine:PAY:naming/orders&action=r";
    node.operator().call(grant).await?.ok()?;
    gives(node, "orders.pay.mine", &["10.0.0.1"]).await;
    gives(node, "pay.mine", &[]).await;
    lacks(node, &["secret.pay.mine", "orders.pay.dev", "dev"]).await;
    Ok(())
}
