//! Lists of services and instances, their filters and pages, and the search.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Client, Cluster, Instance, Service, eventually, unique};
use serde_json::json;

use super::tools::{all_list, check_list, lines, named, patch, subscriber};
use crate::api::{Api, OPEN};

const ADDRESS: &[&str] = &["/name", "/ip", "/port"];

/// `orders` with an instance in each state, `stock` with one, and `idle` with an unhealthy one. `net` starts all addresses.
async fn shop(cluster: &Cluster, namespace: &str, net: &str) -> Result<Client> {
    let service = |name| Service::new(name).namespace(namespace);
    let at = |host: u8, port| Instance::at(&format!("{net}.{host}"), port);
    let (mut sick, mut off) = (at(2, 80).meta("version", "2.1"), at(3, 80).cluster("EAST"));
    (sick.healthy, off.enabled) = (false, false);
    let client = cluster.node(1).client().await?;
    let orders = [
        at(1, 80).meta("version", "2.1"),
        sick.clone(),
        off,
        at(10, 80).meta("version", "2.10"),
    ];
    client.batch(&service("orders"), &orders).await?;
    client.register(&service("stock"), &at(1, 81)).await?;
    client.register(&service("idle"), &sick).await?;
    let hide = format!("instances?{}&ip={net}.10", named(&service("orders")));
    patch(&Api::of(cluster.node(1)), &hide, json!({"action": "quarantine"})).await?;
    let wanted = ["idle down 0 1 0", "orders degraded 1 4 1", "stock healthy 1 1 0"];
    let fields = [
        "/name",
        "/state",
        "/instances/healthy",
        "/instances/total",
        "/overrides",
    ];
    all_list(
        cluster,
        &format!("services?namespace={namespace}"),
        &fields,
        &wanted,
    )
    .await;
    Ok(client)
}

#[tokio::test]
async fn instances_are_filtered_and_hidden_ones_are_shown_as_hidden() -> Result<()> {
    let (cluster, namespace) = (OPEN.get().await, unique("filters"));
    let _client = shop(&cluster, &namespace, "10.28.1").await?;
    let (api, list) = (
        Api::of(cluster.node(2)),
        format!("instances?namespace={namespace}"),
    );
    let states = [
        "10.28.1.1 healthy",
        "10.28.1.10 quarantined",
        "10.28.1.2 unhealthy",
        "10.28.1.3 disabled",
    ];
    check_list(&api, &format!("{list}&name=orders"), &["/ip", "/state"], &states).await?;
    for (filter, wanted) in [
        ("ip=10.28.1.1", &["orders 10.28.1.1 80", "stock 10.28.1.1 81"][..]),
        ("ip=10.28.1.8/29", &["orders 10.28.1.10 80"]),
        ("port=81", &["stock 10.28.1.1 81"]),
        ("cluster=EAST", &["orders 10.28.1.3 80"]),
        (
            "state=disabled&state=quarantined",
            &["orders 10.28.1.10 80", "orders 10.28.1.3 80"],
        ),
        ("metadata=version%3D2.1&state=healthy", &["orders 10.28.1.1 80"]),
        ("metadata=version&metadata=zone", &[]),
        ("text=VERSION%3D2.10", &["orders 10.28.1.10 80"]),
        ("text=.1:81", &["stock 10.28.1.1 81"]),
    ] {
        check_list(&api, &format!("{list}&{filter}"), ADDRESS, wanted).await?;
    }
    let services = format!("services?namespace={namespace}");
    check_list(&api, &format!("{services}&text=ORD"), &["/name"], &["orders"]).await?;
    check_list(&api, &format!("{services}&state=down"), &["/name"], &["idle"]).await?;

    let one = api
        .get(&format!(
            "instance?namespace={namespace}&name=orders&ip=10.28.1.10&port=80"
        ))
        .await?;
    let publishers = lines(&one["publishers"], &["/kind", "/node", "/orphan"]);
    ensure!(
        publishers == [format!("connection {} false", cluster.node(1).address())],
        "{one}"
    );
    ensure!(
        one["since"].as_str() >= one["publishers"][0]["registeredAt"].as_str(),
        "{one}"
    );
    ensure!(
        one["healthy"] == true && one["overrides"][0]["kind"] == "quarantine",
        "{one}"
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn each_page_may_come_from_another_node() -> Result<()> {
    let (cluster, namespace) = (OPEN.get().await, unique("pages"));
    let client = cluster.node(0).client().await?;
    // More services than one step of a walk through the catalogue takes.
    let names: Vec<_> = (0..300).map(|number| format!("s{number:03}")).collect();
    let instances = [80, 81, 82].map(|port| Instance::at("10.28.2.1", port));
    for name in &names {
        client
            .batch(&Service::new(name).namespace(&namespace), &instances)
            .await?;
    }
    let last = Service::new("s299").namespace(&namespace);
    cluster
        .eventually_listed(&last, &instances.each_ref().map(Instance::address))
        .await;
    let rows = names
        .iter()
        .flat_map(|name| instances.iter().map(move |at| format!("{name} {}", at.port)));
    for (list, limit, wanted) in [
        (
            "services",
            70,
            names.iter().map(|name| format!("{name} -")).collect::<Vec<_>>(),
        ),
        ("instances", 200, rows.collect()),
    ] {
        let (mut found, mut cursor) = (Vec::new(), String::new());
        for node in cluster.nodes().iter().cycle() {
            let path = format!("{list}?namespace={namespace}&limit={limit}{cursor}");
            let page = Api::of(node).get(&path).await?;
            let items = lines(&page["items"], &["/name", "/port"]);
            ensure!(
                items.len() <= limit && (list != "services" || page["total"] == 300),
                "{page}"
            );
            found.extend(items);
            let Some(next) = page["next"].as_str() else { break };
            cursor = format!("&cursor={next}");
        }
        ensure!(found == wanted, "{list}: {found:?}");
    }
    Ok(())
}

#[tokio::test]
async fn a_search_finds_each_kind_at_any_node() -> Result<()> {
    let (cluster, namespace) = (OPEN.get().await, unique("search"));
    let _provider = shop(&cluster, &namespace, "10.28.3").await?;
    let stock = Service::new("stock").namespace(&namespace);
    let _first = subscriber(cluster.node(0), "Orders-Web", &stock).await?;
    let _second = subscriber(cluster.node(1), "Orders-Web", &stock).await?;
    let api = Api::of(cluster.node(2));
    let form = [
        ("tenant", namespace.as_str()),
        ("group", "G"),
        ("dataId", "db"),
        ("content", "table=orders"),
    ];
    let http = cluster.node(2).http();
    eventually("a publication", 6 * SOON, || async {
        http.send(
            http.request(reqwest::Method::POST, "/nacos/v1/cs/configs")
                .form(&form),
        )
        .await?
        .with_status(200)
    })
    .await;
    let fields = [
        "/kind",
        "/service/name",
        "/application",
        "/clients",
        "/configuration/name",
    ];
    let search = |q: &str| format!("search?namespace={namespace}&q={q}");
    let found = api.get(&search("orders")).await?;
    let wanted = [
        "service orders - - -",
        "application - Orders-Web 2 -",
        "configuration - - - db",
    ];
    ensure!(
        lines(&found["items"], &fields) == wanted && found["more"] == json!([]),
        "{found}"
    );

    let found = api.get(&search("10.28.3.1")).await?;
    let hits = lines(&found["items"], &["/kind", "/instance/name", "/instance/port"]);
    ensure!(hits == ["instance orders 80", "instance stock 81"], "{found}");
    let found = api.get(&search("version%3D2.1")).await?;
    ensure!(
        lines(&found["items"], &["/kind", "/value", "/instances"]) == ["metadata 2.1 3"],
        "{found}"
    );
    let found = api.get(&search("127.0.0.0/8&kind=client&limit=2")).await?;
    ensure!(
        lines(&found["items"], &["/kind"]) == ["client"; 2] && found["more"] == json!(["client"]),
        "{found}"
    );
    Ok(())
}

#[tokio::test]
async fn the_overview_counts_and_names_services_without_a_healthy_instance() -> Result<()> {
    let (cluster, namespace) = (OPEN.get().await, unique("overview"));
    let provider = shop(&cluster, &namespace, "10.28.4").await?;
    let service = |name| Service::new(name).namespace(&namespace);
    let _consumer = subscriber(cluster.node(0), "web", &service("absent")).await?;
    provider
        .deregister(&service("stock"), &Instance::at("10.28.4.1", 81))
        .await?;
    let counts = json!({
        "services": 3, "overrides": 1, "clients": 2, "subscriptions": 1, "configurations": 0, "nodes": 3, "nodesUp": 3,
        "instances": {"total": 5, "healthy": 1, "unhealthy": 2, "disabled": 1, "quarantined": 1},
    });
    for node in cluster.nodes() {
        eventually("the overview", SOON, || async {
            let overview = Api::of(node)
                .get(&format!("overview?namespace={namespace}&minutes=0"))
                .await?;
            let wanted =
                ["stock - 0", "idle - 1", "absent true 1"].map(|rest| format!("noHealthyInstance {rest}"));
            let fields = ["/kind", "/subject/name", "/unregistered", "/count"];
            ensure!(lines(&overview["problems"], &fields) == wanted, "{overview}");
            ensure!(
                overview["problems"][0]["since"].is_string() && overview["counts"] == counts,
                "{overview}"
            );
            Ok(())
        })
        .await;
    }
    let series = Api::of(cluster.node(0)).get("overview").await?["series"].take();
    let lines = series["lines"].as_array().cloned().unwrap_or_default();
    ensure!(
        lines.len() >= 12
            && lines
                .iter()
                .all(|line| line["values"].as_array().map(Vec::len) == Some(1440))
    );
    let sampled = |line: &serde_json::Value| line["values"][1438].as_u64().or(line["values"][1439].as_u64());
    ensure!(
        lines
            .iter()
            .any(|line| line["name"] == "nodesUp" && sampled(line) >= Some(1)),
        "no sample"
    );
    Ok(())
}

#[tokio::test]
async fn services_are_sorted_across_groups_and_an_application_with_many_is_one_caller() -> Result<()> {
    let (cluster, namespace) = (OPEN.get().await, unique("sorted"));
    let service = |name: &str| Service::new(name).namespace(&namespace);
    let (api, client) = (
        Api::of(cluster.node(0)),
        subscriber(cluster.node(0), "shop", &service("z")).await?,
    );
    for (group, name) in [
        ("A", "f"),
        ("B", "a"),
        ("A", "C"),
        ("B", "e"),
        ("A", "b"),
        ("A", "d"),
    ] {
        client
            .register(&service(name).group(group), &Instance::at("10.66.0.1", 80))
            .await?;
    }
    let sorted = api
        .all(&format!(
            "services?namespace={namespace}&state=healthy&sort=-name&limit=2"
        ))
        .await?;
    assert_eq!(lines(&json!(sorted), &["/name"]), ["f", "e", "d", "C", "b", "a"]);
    let newest = api
        .all(&format!(
            "services?namespace={namespace}&group=A&sort=-changed&limit=3"
        ))
        .await?;
    assert!(
        newest.len() == 4
            && newest
                .iter()
                .rev()
                .is_sorted_by_key(|item| item["changedAt"].to_string())
    );
    let filters = api
        .get(&format!("services/filters?namespace={namespace}"))
        .await?;
    assert_eq!([&filters["groups"][0], &filters["groups"][1]], ["A", "B"]);

    let whole = api.get(&format!("graph?namespace={namespace}")).await?;
    assert_eq!(
        lines(&whole["edges"], &["/from/application", "/to/name"]),
        ["shop z"]
    );
    let near = api
        .get(&format!("graph?namespace={namespace}&group=B&name=a"))
        .await?;
    assert_eq!(
        lines(&near["edges"], &["/from/service/name", "/to/name"]),
        ["a z"]
    );
    Ok(())
}
