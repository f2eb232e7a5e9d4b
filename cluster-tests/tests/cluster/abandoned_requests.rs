//! HTTP requests whose callers have closed the connection before the node reads them.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, Instance, Node, Service, eventually};
use reqwest::Method;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Sends requests with these first lines and forms to a frozen node, and ends their connections. Returns when the node has too.
async fn abandon(node: &Node, requests: impl IntoIterator<Item = (String, &str)>) -> Result<()> {
    node.freeze();
    let mut streams = Vec::new();
    for (line, form) in requests {
        let mut stream = TcpStream::connect(node.http_address()).await?;
        let request = format!(
            "{line} HTTP/1.1\r\nHost: {}\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: {}\r\n\r\n{form}",
            node.http_address(),
            form.len()
        );
        stream.write_all(request.as_bytes()).await?;
        stream.shutdown().await?;
        streams.push(stream);
    }
    node.thaw();
    for mut stream in streams {
        stream.read_to_end(&mut Vec::new()).await?;
    }
    Ok(())
}

#[tokio::test]
async fn an_abandoned_publication_is_not_stored() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let http = cluster.node(0).http();
    let path = "/nacos/v1/cs/configs?group=G&dataId=abandoned";
    http.eventually_publish("G", "abandoned", "new").await;
    let forms = [
        (format!("POST {path}"), "content=old"),
        (format!("DELETE {path}"), ""),
    ];
    for _ in 0..10 {
        abandon(cluster.node(0), forms.iter().cycle().take(10).cloned()).await?;
    }
    http.eventually_publish("G", "behind-all-others", "x").await;
    assert_eq!(http.send(http.request(Method::GET, path)).await?.text, "new");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_abandoned_deregistration_removes_the_instance_and_its_override() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let http = cluster.node(0).http();
    let instance = Instance::at("127.0.0.1", 9);
    for (is_ephemeral, form) in [(true, ""), (true, "app=a"), (false, ""), (false, "app=a")] {
        let service = Service::unique("exiting");
        let path = format!(
            "/nacos/v1/ns/instance?serviceName={}&ip=127.0.0.1&port=9&ephemeral={is_ephemeral}",
            service.grouped()
        );
        let register = || async { http.send(http.request(Method::POST, &path)).await?.ok() };
        eventually("the node takes a registration", SOON, register).await;
        http.send(http.request(Method::PUT, &format!("{path}&weight=7")))
            .await?
            .ok()?;
        abandon(cluster.node(0), [(format!("DELETE {path}"), form)]).await?;
        cluster.eventually_listed(&service, &[""; 0]).await;
        register().await?;
        let weight = http.list(&service).await?.at(&instance.address())?.weight;
        ensure!(weight == 1.0, "{path} has the weight {weight}");
    }
    Ok(())
}
