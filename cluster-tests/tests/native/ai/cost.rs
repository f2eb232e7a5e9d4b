//! Measures a query by name beside a query for a configuration of the same size, and the removal of a version.

use futures_util::future::try_join_all;

use super::*;

const IN_FLIGHT: usize = 20;

/// The CPU time of the node for one request, in microseconds. Runs until the node has used three seconds.
async fn cost(cluster: &Cluster, client: &Client, kind: &str, bodies: &[Value]) -> Result<f64> {
    let round = async || {
        for some in bodies.chunks(IN_FLIGHT) {
            try_join_all(
                some.iter()
                    .map(async |body| client.send(kind, body).await?.accepted()),
            )
            .await?;
        }
        anyhow::Ok(cluster.node(0).cpu_time()?.as_secs_f64())
    };
    let (warm, mut used, mut n_requests) = (round().await?, 0.0, 0);
    while used < 3.0 {
        (used, n_requests) = (round().await? - warm, n_requests + bodies.len());
    }
    Ok(used * 1e6 / n_requests as f64)
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn of_a_query_among_100_and_1000_servers() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let (client, mut servers, mut configurations) = (cluster.node(0).client().await?, Vec::new(), Vec::new());
    let tool =
        json!({"name": "forecast", "description": "word ".repeat(30), "inputSchema": {"type": "object"}});
    for n_servers in [100, 1_000] {
        let mut size = 0;
        for n in servers.len()..n_servers {
            let name = format!("server-{n}");
            let body = merged(
                server(&name, "1"),
                json!({"toolSpecification": {"tools": vec![&tool; 8]}}),
            );
            client.send(RELEASE, &body).await?.accepted()?;
            client
                .send(ENDPOINT, &endpoint(&name, "1", 80, "register"))
                .await?
                .accepted()?;
            let (query, key) = (json!({"mcpName": name}), json!({"dataId": name, "group": "G"}));
            size = client.send(QUERY, &query).await?.accepted()?.body["mcpServerDetailInfo"]
                .to_string()
                .len();
            let content = merged(key.clone(), json!({"content": "x".repeat(size)}));
            client.send("ConfigPublishRequest", &content).await?.accepted()?;
            servers.push(query);
            configurations.push(key);
        }
        let ours = cost(&cluster, &client, QUERY, &servers).await?;
        let plain = cost(&cluster, &client, "ConfigQueryRequest", &configurations).await?;
        println!(
            "{n_servers} servers of {size} bytes: {ours:.1} µs a query, {plain:.1} µs a configuration, ratio {:.2}",
            ours / plain
        );
    }
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn of_removing_one_of_100_and_400_versions() -> Result<()> {
    let cluster = Cluster::start(1).await;
    cluster.all_vote().await;
    let (node, mut n_released) = (cluster.node(0), 0);
    let client = node.client().await?;
    for (n_versions, removed) in [(100, 0..5), (400, 5..10)] {
        for version in std::mem::replace(&mut n_released, n_versions)..n_versions {
            client
                .send(RELEASE, &server("weather", &version.to_string()))
                .await?
                .accepted()?;
        }
        let before = node.cpu_time()?;
        for version in removed {
            let request = format!("DELETE /nacos/v3/admin/ai/mcp?mcpName=weather&version={version}");
            node.http().call(&request).await?.json()?;
        }
        println!(
            "{n_versions} versions: {:?} for a removal",
            (node.cpu_time()? - before) / 5
        );
    }
    Ok(())
}
