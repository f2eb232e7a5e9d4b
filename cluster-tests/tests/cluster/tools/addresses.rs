//! Addresses, weights and host names at the edge of what Nacos takes.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::http::joined;
use cluster_tests::{Cluster, Instance, Service, eventually, unique};
use http_body_util::Empty;
use hyper_util::rt::{TokioExecutor, TokioIo};
use reqwest::Method;
use serde_json::json;
use tokio::net::TcpStream;

use crate::tools::CLUSTER;

const UNUSABLE: [&str; 3] = ["http://h", "10.0.0.1:80", "999.1.1.1"];

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_address_that_nobody_can_call_is_listed_with_one_warning_for_each_service() -> Result<()> {
    let cluster = Cluster::start(2).await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let instances = UNUSABLE.map(|ip| Instance::at(ip, 80).patient());
    let services = ["v1", "v2", "v3", "beat", "grpc", "batch"].map(Service::unique);
    let [v1, v2, v3, beat, grpc, batch] = &services;
    let mut clients = Vec::new();
    for instance in &instances {
        for (service, path) in [(v1, "v1/ns"), (v2, "v2/ns"), (v3, "v3/client/ns")] {
            let (path, params) = (
                format!("/nacos/{path}/instance"),
                joined(service, instance.to_params()),
            );
            http.form(Method::POST, &path, &params).await?.with_status(200)?;
        }
        http.full_beat(beat, instance).await?;
        let client = node.client().await?;
        client.register(grpc, instance).await?;
        client.batch(batch, &instances).await?;
        clients.push(client);
    }
    let addresses = instances.each_ref().map(Instance::address);
    for service in &services {
        cluster.eventually_listed(service, &addresses).await;
    }
    eventually("each service has one warning", SOON, || async {
        let log = node.log();
        let warnings: Vec<_> = log
            .lines()
            .filter(|line| line.contains("nor a host name"))
            .collect();
        let is_named = |service: &Service| warnings.iter().any(|line| line.contains(&service.name));
        ensure!(
            warnings.len() == services.len() && services.iter().all(is_named),
            "{warnings:#?}"
        );
        Ok(())
    })
    .await;
    http.register(v1, &Instance::at("127.0.0.7", 80)).await?.ok()?;
    let targets = http.get_json("/nacos/prometheus").await?;
    assert_eq!(targets.as_array().map(Vec::len), Some(1), "{targets}");
    assert_eq!(targets[0]["targets"], json!(["127.0.0.7:80"]));
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_persistent_instance_that_nobody_can_call_becomes_unhealthy() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let (http, service) = (cluster.node(0).http(), Service::unique("persistent"));
    http.eventually_publish("G", &unique("ready"), "x").await;
    let row = format!(
        "/nacos/v1/ns/instance?serviceName={}&ip=127.0.0.1:80&port=80",
        service.name
    );
    http.call(&format!("POST {row}&ephemeral=false")).await?.ok()?;
    eventually("the checks fail", 6 * SOON, || async {
        ensure!(http.get_json(&row).await?["healthy"] == false);
        Ok(())
    })
    .await;
    http.call(&format!("DELETE {row}&ephemeral=false")).await?.ok()
}

#[tokio::test]
async fn no_list_has_a_weight_outside_the_bounds() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    http.eventually_publish("G", &unique("ready"), "x").await;
    let client = node.client().await?;
    for (sent, listed) in [(1e308, 10_000.0), (-1.0, 0.0), (2.5, 2.5)] {
        let instance = crate::tools::at_node(node).weight(sent);
        let [single, batch, stored] = ["single", "batch", "stored"].map(Service::unique);
        client.register(&single, &instance).await?;
        client.batch(&batch, std::slice::from_ref(&instance)).await?;
        let more = json!({"type": "registerInstance", "instance": instance.to_json()});
        client
            .send_on("PersistentInstanceRequest", &stored, more)
            .await?
            .accepted()?;
        for service in [single, batch, stored] {
            let path = format!("/nacos/v1/ns/instance/list?serviceName={}", service.name);
            assert_eq!(
                http.get_json(&path).await?["hosts"][0]["weight"],
                listed,
                "{}",
                service.name
            );
        }
    }
    for path in ["v1/ns/operator", "v2/ns/operator", "v3/admin/ns/ops"] {
        let set = format!("PUT /nacos/{path}/switches?entry=distroThreshold&value=1e308");
        let reply = http.call(&set).await?;
        ensure!(reply.status >= 400 && reply.text.contains("3.4e38"), "{reply:?}");
    }
    let switches = http.get_json("/nacos/v1/ns/operator/switches").await?;
    assert_eq!(switches["distroThreshold"], 0.7);
    Ok(())
}

#[tokio::test]
async fn namespaces_do_not_change_under_a_foreign_host_name_in_any_version_of_http() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let (node, http, id) = (cluster.node(0), cluster.node(0).http(), unique("foreign"));
    let stream = TokioIo::new(TcpStream::connect(node.http_address()).await?);
    let (mut sender, connection) =
        hyper::client::conn::http2::handshake(TokioExecutor::new(), stream).await?;
    tokio::spawn(connection);
    let mut over_http_2 = async |method: &str, url: String, host: Option<&str>| {
        let mut request = ::http::Request::builder().method(method).uri(url);
        if let Some(host) = host {
            request = request.header("Host", host);
        }
        let response = sender
            .send_request(request.body(Empty::<bytes::Bytes>::new())?)
            .await?;
        anyhow::Ok(response.status().as_u16())
    };
    let path = format!("/nacos/v2/console/namespace?namespaceId={id}&namespaceName=n");
    let own = format!("http://{}{path}", node.address());
    for method in ["POST", "PUT", "DELETE"] {
        assert_eq!(
            over_http_2(method, format!("http://evil.example{path}"), None).await?,
            403
        );
        assert_eq!(over_http_2(method, own.clone(), Some("evil.example")).await?, 403);
        let request = http
            .request(method.parse()?, &path)
            .header("Host", "evil.example");
        http.send(request)
            .await?
            .refused(403, "evil.example")
            .context(method)?;
    }
    assert_eq!(over_http_2("POST", own, None).await?, 200);
    Ok(())
}
