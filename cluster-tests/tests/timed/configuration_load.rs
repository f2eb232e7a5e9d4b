//! Many configurations, readers and listeners. Each test has a small size, and a large one for `scripts/test.sh soak`, which
//! prints the figures that bench/README.md names.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant as Clock};

use anyhow::{Result, ensure};
use cluster_tests::{Client, Cluster, Http, Instance, LatencyProbe, Node, Service, Times, eventually};
use futures_util::future::try_join_all;
use serde_json::{Value, json};

const PATIENCE: Duration = Duration::from_mins(2);

async fn publish(http: &Http, data_id: &str, text: &str) -> Result<()> {
    let request = http.publication("g", data_id, text);
    http.send(request).await?.with_status(200)?;
    Ok(())
}

async fn eventually_publish(http: &Http, data_id: &str, text: &str) {
    eventually("the store takes a write", PATIENCE, || {
        publish(http, data_id, text)
    })
    .await;
}

/// Publishes `n` configurations of this size with 64 writers.
pub(crate) async fn publish_many(cluster: &Cluster, n: usize, size: usize) -> Result<()> {
    let next = AtomicUsize::new(0);
    let write = async |writer: usize| {
        let http = cluster.node(writer % cluster.nodes().len()).http();
        loop {
            let n_written = next.fetch_add(1, Ordering::Relaxed);
            if n_written >= n {
                return Ok::<_, anyhow::Error>(());
            }
            let text = format!("{n_written:<size$}");
            eventually_publish(&http, &format!("config-{n_written}"), &text).await;
        }
    };
    try_join_all((0..64).map(write)).await.map(drop)
}

fn contexts(names: impl Iterator<Item = usize>, md5: &str) -> Value {
    let context = |n| json!({"dataId": format!("config-{n}"), "group": "g", "tenant": "", "md5": md5});
    json!({"listen": true, "configListenContexts": names.map(context).collect::<Vec<_>>()})
}

/// Time from the begin of a publication to the message at a listener, at the same node and at the others.
async fn tell_listeners(n_changes: usize) -> Result<()> {
    let cluster = Cluster::start(3).await;
    let http = cluster.node(0).http();
    eventually_publish(&http, "config-0", "first").await;
    let clients = cluster.clients().await?;
    for client in &clients {
        client
            .send("ConfigBatchListenRequest", &contexts(0..1, ""))
            .await?
            .accepted()?;
    }
    let mut times = [Times::default(), Times::default()];
    for change in 0..n_changes {
        let began = tokio::time::Instant::now();
        publish(&http, "config-0", &change.to_string()).await?;
        for (node, client) in clients.iter().enumerate() {
            let told = eventually("the listener is told", PATIENCE, || async {
                let push = client.next_push(PATIENCE).await?;
                ensure!(push.kind == "ConfigChangeNotifyRequest", "{}", push.kind);
                Ok(push.at)
            })
            .await;
            times[usize::from(node > 0)].note(told.saturating_duration_since(began));
        }
    }
    for (where_to, times) in ["same node", "other nodes"].iter().zip(&times) {
        let of = |share| times.quantile(share).unwrap_or_default();
        println!(
            "published to told, {where_to}: median {:?}, 99 % within {:?}",
            of(0.5),
            of(0.99)
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn listeners_are_told_of_every_change() -> Result<()> {
    tell_listeners(50).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn listeners_are_told_of_a_thousand_changes() -> Result<()> {
    tell_listeners(1_000).await
}

/// Answers in a second to one kind of question, by 16 clients.
async fn rate(clients: &[Client], kind: &str, question: &Value, time: Duration) -> Result<f64> {
    let began = Clock::now();
    let ask = async |client: &Client| {
        let mut n_answers = 0_u32;
        while began.elapsed() < time {
            client.send(kind, question).await?.accepted()?;
            n_answers += 1;
        }
        Ok::<_, anyhow::Error>(n_answers)
    };
    let answers = try_join_all(clients.iter().map(ask)).await?;
    Ok(f64::from(answers.iter().sum::<u32>()) / began.elapsed().as_secs_f64())
}

/// Compares queries of a text of 2 KB with queries of a list of the same size.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn a_configuration_is_read_as_fast_as_a_list() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    eventually_publish(&node.http(), "config-0", &"x".repeat(2_000)).await;
    let (service, provider) = (Service::unique("as-long"), node.client().await?);
    let instances: Vec<_> = (1..=7).map(|port| Instance::at("10.1.0.1", port)).collect();
    provider.batch(&service, &instances).await?;
    let clients = try_join_all((0..16).map(|_| node.client())).await?;
    let text = json!({"dataId": "config-0", "group": "g", "tenant": ""});
    let list = json!({"namespace": "public", "serviceName": service.name, "groupName": service.group});
    let (mut texts, mut lists) = (Vec::new(), Vec::new());
    for _ in 0..7 {
        texts.push(rate(&clients, "ConfigQueryRequest", &text, Duration::from_secs(2)).await?);
        lists.push(rate(&clients, "ServiceQueryRequest", &list, Duration::from_secs(2)).await?);
    }
    let median = |rates: &mut Vec<f64>| {
        rates.sort_by(f64::total_cmp);
        rates[rates.len() / 2]
    };
    let (texts, lists) = (median(&mut texts), median(&mut lists));
    println!(
        "queries a second: configuration {texts:.0}, list {lists:.0}, ratio {:.2}",
        texts / lists
    );
    Ok(())
}

/// Memory for many configurations, and the time of a start with them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn a_hundred_thousand_configurations_need_little_memory() -> Result<()> {
    const N: usize = 100_000;
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let (empty, began) = (node.resident_memory()?, Clock::now());
    publish_many(&cluster, N, 10_000).await?;
    println!(
        "{:.0} publications a second",
        N as f64 / began.elapsed().as_secs_f64()
    );
    node.kill();
    let began = Clock::now();
    node.start();
    node.ready().await;
    println!("start with {N} configurations: {:?}", began.elapsed());
    let http = node.http();
    ensure!(http.metric("rollcall_configurations").await? >= N as f64);
    let grown = (node.resident_memory()? - empty.min(node.resident_memory()?)) >> 20;
    println!("memory for {N} configurations of 10 KB after a start, above an empty node: {grown} MiB");
    let client = node.client().await?;
    for n in (0..N).step_by(97) {
        let query = json!({"dataId": format!("config-{n}"), "group": "g", "tenant": ""});
        let answer = client.send("ConfigQueryRequest", &query).await?.accepted()?;
        ensure!(
            answer.body["content"] == format!("{n:<10000}"),
            "text {n} has changed"
        );
    }
    Ok(())
}

/// All clients connect at one moment, and listen to 20 configurations each. Meanwhile others ask for lists.
async fn return_at_once(n_clients: usize) -> Result<()> {
    const EACH: usize = 20;
    let cluster = Cluster::start(3).await;
    publish_many(&cluster, 1_000, 100).await?;
    eventually("a search finds each configuration once", PATIENCE, || async {
        let found = cluster
            .node(0)
            .http()
            .get_json("/nacos/v1/cs/configs?search=blur&dataId=config-*&group=")
            .await?;
        ensure!(found["totalCount"] == 1_000, "{}", found["totalCount"]);
        Ok(())
    })
    .await;
    let (service, provider) = (Service::unique("innocent"), cluster.node(0).client().await?);
    provider.register(&service, &Instance::at("10.1.0.1", 80)).await?;
    cluster.eventually_listed(&service, &["10.1.0.1:80"]).await;
    let nodes: Vec<&Node> = cluster.nodes().iter().collect();
    let before: u64 = nodes
        .iter()
        .map(|node| node.resident_memory())
        .sum::<Result<_>>()?;
    let (probe, began) = (LatencyProbe::asking(&nodes, &service), Clock::now());
    let come_back = async |n: usize| {
        let listen = contexts((0..EACH).map(|key| (n * EACH + key) % 1_000), "");
        // An overloaded node sends newcomers away for a moment.
        let client = eventually("the client is back", PATIENCE, || async {
            let client = nodes[n % 3].client().await?;
            let answer = client
                .send("ConfigBatchListenRequest", &listen)
                .await?
                .accepted()?;
            let n_changed = answer.body["changedConfigs"].as_array().map_or(0, Vec::len);
            ensure!(n_changed == EACH, "{n_changed} of {EACH} configurations");
            Ok(client)
        });
        Ok::<_, anyhow::Error>(client.await)
    };
    let clients = try_join_all((0..n_clients).map(come_back)).await?;
    let took = began.elapsed();
    let asked = probe.stop()?;
    let after: u64 = nodes
        .iter()
        .map(|node| node.resident_memory())
        .sum::<Result<_>>()?;
    println!(
        "{n_clients} listeners of {EACH} configurations are back within {took:?}; {} KiB each; lists meanwhile: median {:?}, \
         longest {:?}",
        (after.saturating_sub(before) >> 10) / n_clients as u64,
        asked.queries.quantile(0.5).unwrap_or_default(),
        asked.longest()
    );
    // All of them hear of a change.
    publish(&cluster.node(1).http(), "config-0", "changed").await?;
    let listens = |n: &usize| (0..EACH).any(|key| (n * EACH + key).is_multiple_of(1_000));
    for n in (0..n_clients).filter(listens) {
        eventually("the listener is told", PATIENCE, || async {
            let push = clients[n].next_push(PATIENCE).await?;
            ensure!(push.kind == "ConfigChangeNotifyRequest", "{}", push.kind);
            Ok(())
        })
        .await;
    }
    cluster.check()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn hundreds_of_listeners_return_at_once() -> Result<()> {
    return_at_once(300).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn ten_thousand_listeners_return_at_once() -> Result<()> {
    return_at_once(10_000).await
}
