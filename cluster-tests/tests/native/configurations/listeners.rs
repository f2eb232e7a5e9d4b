//! Who listens to a configuration, and whether each has fetched it.

use anyhow::{Context, Result};
use cluster_tests::configuration_listener::ConfigurationListener;
use cluster_tests::{Cluster, Http};
use reqwest::Method;
use serde_json::{Value, json};

use super::{applied, becomes, callers, each, publish};
use crate::api::OPEN;

fn counts([current, told, behind, gray]: [u32; 4]) -> Value {
    json!({"current": current, "told": told, "behind": behind, "gray": gray})
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn listeners_at_all_nodes_are_counted_and_writes_go_on_while_a_node_is_dead() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let ([a, b, _], name, path) = (
        callers(&cluster).await,
        "name=a",
        "configuration/listeners?name=a",
    );
    let first = publish(&a, name, "one", "0").await?;
    let listen =
        |node: &cluster_tests::Node| ConfigurationListener::start(vec![node.grpc_address()], &["a".into()]);
    let listeners: Vec<_> = cluster.nodes().iter().map(listen).collect();
    becomes(&b, path, "counts", counts([3, 0, 0, 0])).await;
    let second = publish(&a, name, "two", &first).await?;
    let all = becomes(&a, path, "counts", counts([3, 0, 0, 0])).await;
    assert_eq!(
        json!([all["version"], all["total"], all["missing"]]),
        json!([second, 3, []])
    );
    let md5 = a.get("configuration?name=a").await?["md5"].clone();
    assert_eq!(
        each(&a.all(&format!("{path}&limit=1")).await?, "md5"),
        json!([md5, md5, md5])
    );

    cluster.node(2).kill();
    let missing = json!([{"node": cluster.node(2).address(), "reason": "silent"}]);
    assert_eq!(becomes(&a, path, "missing", missing).await["total"], 2);
    cluster
        .node(0)
        .http()
        .eventually_publish("G", "after-the-election", "x")
        .await;
    publish(&b, name, "three", &second).await?;
    becomes(&b, path, "counts", counts([2, 0, 0, 0])).await;
    listeners.iter().try_for_each(ConfigurationListener::check)
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_listener_that_does_not_fetch_is_told_and_then_behind() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, b, c], name) = (callers(&cluster).await, "namespace=cfg-listen&group=G&name=a");
    let path = format!("configuration/listeners?{name}");
    let first = publish(&a, name, "one", "0").await?;
    let md5 = applied(&b, name, &first).await?["md5"]
        .as_str()
        .context("no MD5")?
        .to_owned();
    applied(&c, name, &first).await?;
    let client = cluster.node(1).client().await?;
    let context = json!({"tenant": "cfg-listen", "group": "G", "dataId": "a", "md5": md5});
    client
        .send(
            "ConfigBatchListenRequest",
            &json!({"configListenContexts": [context]}),
        )
        .await?
        .accepted()?;
    let poller = Http::from_address(cluster.node(2).http_address(), Some([127, 0, 0, 2].into()));
    let poll = async |md5: &str| {
        let form = [(
            "Listening-Configs",
            format!("a\u{2}G\u{2}{md5}\u{2}cfg-listen\u{1}"),
        )];
        let request = poller
            .request(Method::POST, "/nacos/v1/cs/configs/listener")
            .form(&form);
        poller
            .send(request.header("Client-AppName", "till"))
            .await?
            .with_status(200)
    };
    poll(&md5).await?;
    becomes(&a, &path, "counts", counts([2, 0, 0, 0])).await;

    publish(&a, name, "two", &first).await?;
    becomes(&a, &path, "counts", counts([0, 2, 0, 0])).await;
    let start = json!({"content": "gray", "ips": ["127.0.0.2"], "baseVersion": "0"});
    c.put(&format!("configuration/gray?{name}"), start).await?;
    poll(
        c.get(&format!("configuration/gray?{name}")).await?["md5"]
            .as_str()
            .context("no MD5")?,
    )
    .await?;
    becomes(&a, &path, "counts", counts([0, 0, 1, 1])).await;
    let gray = a.all(&format!("{path}&state=gray")).await?;
    let shown = ["ip", "application", "protocol", "node"].map(|field| each(&gray, field));
    assert_eq!(
        json!(shown),
        json!([
            ["127.0.0.2"],
            ["till"],
            ["longPolling"],
            [cluster.node(2).address()]
        ])
    );
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_client_whose_polls_go_to_changing_nodes_is_one_listener() -> Result<()> {
    let cluster = OPEN.get().await;
    let ([a, b, c], name) = (callers(&cluster).await, "namespace=cfg-hops&group=G&name=a");
    let version = publish(&a, name, "one", "0").await?;
    applied(&b, name, &version).await?;
    let found = applied(&c, name, &version).await?;
    let md5 = found["md5"].as_str().context("no MD5")?;
    let form = [(
        "Listening-Configs",
        format!("a\u{2}G\u{2}{md5}\u{2}cfg-hops\u{1}"),
    )];
    // The last part of the address of a client, the node, and whether the poll waits for its timeout.
    let polls = [
        (2, 0, true),
        (2, 1, false),
        (2, 1, false),
        (3, 0, false),
        (3, 1, false),
        (3, 0, false),
    ];
    for (client, node, waits) in polls {
        let poller = Http::from_address(
            cluster.node(node).http_address(),
            Some([127, 0, 0, client].into()),
        );
        let mut request = poller
            .request(Method::POST, "/nacos/v1/cs/configs/listener")
            .form(&form);
        if waits {
            request = request
                .header("Long-Pulling-Timeout", "10000")
                .timeout(std::time::Duration::from_mins(1));
        }
        poller.send(request).await?.with_status(200)?;
    }
    let listed = a.all(&format!("configuration/listeners?{name}")).await?;
    assert_eq!(each(&listed, "ip"), json!(["127.0.0.2", "127.0.0.3"]));
    Ok(())
}
