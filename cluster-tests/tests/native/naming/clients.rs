//! Subscribers with their last push, clients, and who subscribes to whom.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::udp::JAVA;
use cluster_tests::{Acks, Instance, Service, eventually, unique};
use reqwest::Method;
use serde_json::json;

use super::tools::{all_list, check_list, lines, named, of_application, subscriber};
use crate::api::{Api, OPEN};

#[cfg(feature = "extended")]
#[tokio::test]
async fn every_node_lists_all_subscribers_with_their_last_push() -> Result<()> {
    let (cluster, service) = (OPEN.get().await, Service::unique("pushed"));
    let mut clients = Vec::new();
    for node in cluster.nodes().iter().chain(cluster.nodes()) {
        clients.push(subscriber(node, "web", &service).await?);
    }
    let deaf = cluster
        .node(1)
        .client_with(of_application("deaf").acks(Acks::DetectionOnly))
        .await?;
    deaf.subscribe(&service, "EAST").await?;
    let list = format!("subscribers?{}", named(&service));
    let mut ids: Vec<_> = clients.iter().chain([&deaf]).map(|client| client.id()).collect();
    ids.sort_unstable();
    all_list(&cluster, &format!("{list}&limit=2"), &["/client"], &ids).await;

    let api = Api::of(cluster.node(0));
    eventually("acknowledged pushes", SOON, || async {
        let page = api.get(&format!("{list}&application=web")).await?;
        ensure!(
            lines(&page["items"], &["/push/state", "/push/failures"]) == ["current 0"; 6],
            "{page}"
        );
        let times = lines(&page["items"], &["/push/sentAt", "/push/ackMs"]);
        ensure!(
            times.iter().all(|line| !line.split(' ').any(|time| time == "-")),
            "{page}"
        );
        Ok(())
    })
    .await;
    let page = api.get(&format!("{list}&limit=1")).await?;
    ensure!(page["total"] == 7 && page["missing"] == json!([]), "{page}");
    let fields = ["/application", "/clusters", "/node", "/push/ackMs"];
    let (failing, wanted) = (
        format!("{list}&state=failing"),
        format!("deaf EAST {} -", cluster.node(1).address()),
    );
    let wanted = [wanted.as_str()];
    eventually("a failed push", 2 * SOON, || {
        check_list(&api, &failing, &fields, &wanted)
    })
    .await;
    let problems = lines(
        &api.get("overview?minutes=0").await?["problems"],
        &["/kind", "/subject/name", "/count"],
    );
    ensure!(
        problems.contains(&format!("pushesFailing {} 1", service.name)),
        "{problems:?}"
    );
    Ok(())
}

#[tokio::test]
async fn a_client_is_shown_with_all_that_it_registers_subscribes_and_listens_to() -> Result<()> {
    let (cluster, namespace) = (OPEN.get().await, unique("uses"));
    let service = |name| Service::new(name).namespace(&namespace);
    let client = subscriber(cluster.node(1), "shop", &service("stock")).await?;
    client
        .register(&service("orders"), &Instance::at("10.28.10.1", 80))
        .await?;
    let context = json!({"tenant": namespace, "group": "G", "dataId": "db", "md5": ""});
    client.listen(&[context]).await?;
    let (socket, http) = (
        tokio::net::UdpSocket::bind("127.0.0.1:0").await?,
        cluster.node(2).http(),
    );
    let port = socket.local_addr()?.port();
    let poll = format!(
        "/nacos/v1/ns/instance/list?namespaceId={namespace}&serviceName=orders&udpPort={port}&app=old"
    );
    http.send(http.request(Method::GET, &poll).header("User-Agent", JAVA))
        .await?
        .json()?;

    let list = format!("clients?namespace={namespace}&limit=1");
    let fields = [
        "/application",
        "/transport",
        "/registers/0/ip",
        "/subscribes/0/name",
        "/listens/0/name",
    ];
    let (new, old) = ("shop grpc 10.28.10.1 stock db", "old udp - orders -");
    all_list(&cluster, &format!("{list}&ip=127.0.0.0/8"), &fields, &[old, new]).await;
    let api = Api::of(cluster.node(0));
    check_list(
        &api,
        &format!("{list}&node={}", cluster.node(2).address()),
        &fields,
        &[old],
    )
    .await?;
    check_list(&api, &format!("{list}&text=V2.5"), &fields, &[new]).await?;
    // The address of its instance finds it too, but not outside the namespace of that instance.
    check_list(&api, &format!("{list}&ip=10.28.10.1"), &fields, &[new]).await?;
    let elsewhere = Service::new("stock").namespace(&unique("elsewhere"));
    client
        .register(&elsewhere, &Instance::at("10.28.10.9", 80))
        .await?;
    for (ip, wanted) in [("10.28.10.0/29", ["stock"].as_slice()), ("10.28.10.9", &[])] {
        let subscribers = format!("subscribers?namespace={namespace}&ip={ip}");
        check_list(&api, &subscribers, &["/service/name"], wanted).await?;
    }
    check_list(&api, &format!("{list}&ip=10.28.10.9"), &fields, &[]).await
}

#[tokio::test]
async fn the_long_polls_from_one_address_are_one_client() -> Result<()> {
    let (cluster, namespace) = (OPEN.get().await, unique("polled"));
    let http = cluster.node(1).http();
    let polls = ["a", "b"].map(|data_id| {
        let form = [(
            "Listening-Configs",
            format!("{data_id}\u{2}G\u{2}\u{2}{namespace}\u{1}"),
        )];
        let request = http.request(Method::POST, "/nacos/v1/cs/configs/listener");
        let request = request.header("Long-Pulling-Timeout", "60000").timeout(6 * SOON);
        tokio::spawn(request.form(&form).send())
    });
    let fields = ["/transport", "/ip", "/listens/0/name", "/listens/1/name"];
    let list = format!("clients?namespace={namespace}");
    all_list(&cluster, &list, &fields, &["longPoll 127.0.0.1 a b"]).await;
    polls.iter().for_each(tokio::task::JoinHandle::abort);
    Ok(())
}

#[tokio::test]
async fn a_caller_is_its_service_else_its_application_else_the_services_at_its_ip_else_its_ip() -> Result<()>
{
    let (cluster, namespace) = (OPEN.get().await, unique("graph"));
    let service = |name| Service::new(name).namespace(&namespace);
    let mut clients = Vec::new();
    for (node, from, to) in [
        (0, "web", "orders"),
        (1, "web", "orders"),
        (2, "orders", "stock"),
        (0, "stock", "db"),
    ] {
        let client = subscriber(cluster.node(node), "named", &service(to)).await?;
        client
            .register(&service(from), &Instance::at("10.28.11.1", 80))
            .await?;
        client.subscribe(&service(from), "").await?;
        clients.push(client);
    }
    clients.push(subscriber(cluster.node(1), "report", &service("db")).await?);
    let (http, beating) = (cluster.node(0).http(), Instance::at("127.28.11.2", 80).patient());
    http.register(&service("legacy"), &beating).await?.ok()?;
    for ip in ["127.28.11.2", "127.28.11.3"] {
        let poll = format!("/nacos/v1/ns/instance/list?namespaceId={namespace}&serviceName=db&clientIP={ip}");
        let socket = tokio::net::UdpSocket::bind((ip, 0)).await?;
        let poll = format!("{poll}&udpPort={}", socket.local_addr()?.port());
        http.send(http.request(Method::GET, &poll).header("User-Agent", JAVA))
            .await?
            .json()?;
    }
    let fields = [
        "/from/service/name",
        "/from/application",
        "/from/ip",
        "/to/name",
        "/count",
        "/basis",
    ];
    let all = [
        "legacy - - db 1 sameIp",
        "orders - - stock 1 connection",
        "stock - - db 1 connection",
        "web - - orders 2 connection",
        "- report - db 1 application",
        "- - 127.28.11.3 db 1 ip",
    ];
    for node in cluster.nodes() {
        eventually("the graph", SOON, || async {
            let graph = Api::of(node).get(&format!("graph?namespace={namespace}")).await?;
            ensure!(
                lines(&graph["edges"], &fields) == all && graph["truncated"] == false,
                "{graph}"
            );
            Ok(())
        })
        .await;
    }
    let near = Api::of(cluster.node(1))
        .get(&format!("graph?{}", named(&service("web"))))
        .await?;
    ensure!(lines(&near["edges"], &fields) == [all[3], all[1]], "{near}");
    for name in ["web", "orders", "stock", "db", "legacy"] {
        let mut touching = all.to_vec();
        touching.retain(|edge| edge.split(' ').any(|word| word == name));
        let near = Api::of(cluster.node(2))
            .get(&format!("graph?hops=1&{}", named(&service(name))))
            .await?;
        ensure!(lines(&near["edges"], &fields) == touching, "{near}");
    }
    Ok(())
}
