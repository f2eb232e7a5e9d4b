//! Lists that operators read: subscribers, services found by a filter, and members.

use anyhow::{Context, Result, ensure};
use cluster_tests::udp::UdpReceiver;
use cluster_tests::{ClientOptions, Node, Service, SharedCluster};
use reqwest::Method;
use serde_json::{Value, json};

static CLUSTER: SharedCluster = SharedCluster::while_used(3);

/// KF-094: each of three nodes has a subscriber. Each node lists all three, also in pages, and only its own on request.
#[cfg(feature = "extended")]
#[tokio::test]
async fn kf_094_each_node_lists_the_subscribers_of_all() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let service = Service::unique("audience");
    let mut clients = Vec::new();
    for node in cluster.nodes() {
        // Equal subscribers are merged, so each is another application.
        let mut options = ClientOptions::default();
        options.setup["labels"]["AppName"] = node.address().into();
        let client = node.client_with(options).await?;
        client.subscribe(&service, "").await?;
        clients.push(client);
    }
    let name = &service.name;
    let count = |body: &Value| body["count"].as_u64().or(body["data"]["totalCount"].as_u64());
    for node in cluster.nodes() {
        for (path, pages) in [
            ("/nacos/v1/ns/service/subscribers", "/subscribers"),
            ("/nacos/v3/admin/ns/service/subscribers", "/data/pageItems"),
        ] {
            let all = node
                .http()
                .get_json(&format!("{path}?serviceName={name}&pageNo=1&pageSize=10"))
                .await?;
            let listed = all.pointer(pages).and_then(Value::as_array).context("no list")?;
            ensure!(listed.len() == 3 && count(&all) == Some(3), "{path}: {all}");
            let page = node
                .http()
                .get_json(&format!("{path}?serviceName={name}&pageNo=2&pageSize=2"))
                .await?;
            let listed = page.pointer(pages).and_then(Value::as_array).context("no list")?;
            ensure!(listed.len() == 1 && count(&page) == Some(3), "{path}: {page}");
            let own = node
                .http()
                .get_json(&format!(
                    "{path}?serviceName={name}&aggregation=false&pageNo=1&pageSize=10"
                ))
                .await?;
            ensure!(count(&own) == Some(1), "{path}: {own}");
        }
    }
    Ok(())
}

#[tokio::test]
async fn subscribers_over_grpc_and_over_udp_are_listed_in_all_generations() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let node = cluster.node(1);
    let service = Service::unique("subscribers");
    let client = node.client().await?;
    client.subscribe(&service, "").await?;
    let receiver = UdpReceiver::open().await?;
    receiver.poll(node, &service, "").await?;
    let port = receiver.port()?;
    let port_text = port.to_string();
    let (address, id) = (format!("127.0.0.1:{port}"), format!("127.0.0.1:{port}#true"));
    let name = &service.name;
    for (path, list, field, value) in [
        (
            format!("/nacos/v1/ns/service/subscribers?serviceName={name}"),
            "/subscribers",
            "addrStr",
            &address,
        ),
        (
            format!("/nacos/v2/ns/client/service/subscriber/list?serviceName={name}"),
            "/data",
            "clientId",
            &id,
        ),
        (
            format!("/nacos/v3/admin/ns/client/service/subscriber/list?serviceName={name}"),
            "/data",
            "address",
            &address,
        ),
    ] {
        let body = node.http().get_json(&path).await?;
        let found = body.pointer(list).and_then(Value::as_array).context("no list")?;
        ensure!(found.len() == 2, "{path}: {body}");
        ensure!(found.iter().any(|s| s[field] == value.as_str()), "{path}: {body}");
    }
    let body = node
        .http()
        .get_json(&format!(
            "/nacos/v3/console/ns/service/subscribers?serviceName={name}"
        ))
        .await?;
    let ports: Vec<_> = body["data"]["pageItems"]
        .as_array()
        .context("no page")?
        .iter()
        .map(|s| &s["port"])
        .collect();
    ensure!(ports == [&json!(0), &json!(port)], "{body}");

    let escaped = id.replace('#', "%23");
    let listed = node.http().get_json("/nacos/v2/ns/client/list").await?;
    ensure!(
        listed["data"].as_array().context("no list")?.contains(&json!(id)),
        "{listed}"
    );
    let detail = node
        .http()
        .get_json(&format!("/nacos/v2/ns/client?clientId={escaped}"))
        .await?;
    ensure!(
        detail["data"]["clientType"] == "ipPort" && detail["data"]["clientPort"] == port_text.as_str(),
        "{detail}"
    );
    let services = node
        .http()
        .get_json(&format!("/nacos/v2/ns/client/subscribe/list?clientId={escaped}"))
        .await?;
    ensure!(
        services["data"][0]["serviceName"] == name.as_str()
            && services["data"][0]["subscriberInfo"]["addr"] == address.as_str(),
        "{services}"
    );
    Ok(())
}

#[tokio::test]
async fn services_are_found_by_expressions_and_by_words_with_stars() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let service = Service::unique("filtered").group("grpF");
    cluster.node(0).http().create_service(&service, true).await?;
    let stem = &service.name;
    for (pattern, group, is_found) in [
        (stem.clone(), "grpF", true),
        (format!("^{stem}$"), "^grp.$", true),
        (format!("*{stem}*"), "*F*", true),
        (format!("^{}$", &stem[1..]), "", false),
        (stem.clone(), "^rpF", false),
        ("filtered.*[0-9]".to_owned(), "", true),
    ] {
        for (path, list) in [
            ("/nacos/v1/ns/catalog/services", "/serviceList"),
            ("/nacos/v3/admin/ns/service/list", "/data/pageItems"),
        ] {
            let params = [
                ("serviceNameParam", pattern.as_str()),
                ("groupNameParam", group),
                ("pageNo", "1"),
                ("pageSize", "500"),
            ];
            let http = cluster.node(0).http();
            let body = http
                .send(http.request(Method::GET, path).query(&params))
                .await?
                .json()?;
            let found = body.pointer(list).and_then(Value::as_array).context("no list")?;
            let is_there = found.iter().any(|s| s["name"] == stem.as_str());
            ensure!(is_there == is_found, "{pattern} {group} {path}: {body}");
        }
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn every_node_tells_the_addresses_of_all_members() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let mut addresses: Vec<_> = cluster.nodes().iter().map(Node::address).collect();
    addresses.sort();
    for node in cluster.nodes() {
        let http = node.http();
        let reply = http.send(http.request(Method::GET, "/nacos/serverlist")).await?;
        let text = reply.with_status(200)?.text;
        ensure!(text.lines().eq(addresses.iter()), "{text}");
    }
    Ok(())
}
