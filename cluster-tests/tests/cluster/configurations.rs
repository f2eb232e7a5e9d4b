//! Configurations of applications: clients read them, are told of changes, and never hear that one does not exist while it
//! does.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::{TOKEN, rollcall};
use cluster_tests::speed::{deadline, ensure_within};
use cluster_tests::{
    Cluster, ConfigurationListener, Http, LinkState, Reply, SharedCluster, binary, eventually, unique,
};
use reqwest::Method;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

static CLUSTER: SharedCluster = SharedCluster::while_used(3);

/// Time in which a new cluster takes its first write, and in which a cluster is whole again after a fault.
const WHOLE: Duration = Duration::from_mins(1);
const GROUP: &str = "DEFAULT_GROUP";
const V1: &str = "/nacos/v1/cs/configs";

async fn publish_if(http: &Http, data_id: &str, text: &str, md5: &str) -> Result<Reply> {
    let request = http.publication(GROUP, data_id, text).header("casMd5", md5);
    http.send(request).await
}

/// Publishes a text as soon as the store takes writes.
async fn publish(http: &Http, data_id: &str, text: &str) {
    http.eventually_publish(GROUP, data_id, text).await;
}

async fn read(http: &Http, data_id: &str) -> Result<Reply> {
    let query = [("dataId", data_id), ("group", GROUP)];
    http.send(http.request(Method::GET, V1).query(&query)).await
}

async fn removed(http: &Http, data_id: &str) -> Result<()> {
    let query = [("dataId", data_id), ("group", GROUP)];
    http.send(http.request(Method::DELETE, V1).query(&query))
        .await?
        .with_status(200)?;
    Ok(())
}

#[tokio::test]
async fn a_listener_that_has_fetched_a_change_hears_that_it_was_undone() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let (data_id, http) = (unique("undone"), cluster.node(0).http());
    publish(&http, &data_id, "one").await;
    let client = cluster.node(0).client().await?;
    let listen = async |data_id: &str, md5: &str| {
        let request = json!({"listen": true, "configListenContexts": [{"dataId": data_id, "group": GROUP, "md5": md5}]});
        anyhow::Ok(
            client
                .send("ConfigBatchListenRequest", &request)
                .await?
                .accepted()?
                .body["changedConfigs"]
                .take(),
        )
    };
    assert_eq!(
        listen(&data_id, "f97c5d29941bfb1b2fdab0874906ab82").await?,
        json!([])
    );
    let key = json!({"dataId": data_id, "group": GROUP});
    publish(&http, &data_id, "two").await;
    client.next_push(deadline(SOON)).await?;
    client.send("ConfigQueryRequest", &key).await?.accepted()?;
    publish(&http, &data_id, "one").await;
    client.next_push(deadline(SOON)).await?;
    assert_eq!(listen(&unique("other"), "").await?, json!([key]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_at_one_node_reaches_the_clients_of_all() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let data_id = unique("told");
    publish(&cluster.node(0).http(), &data_id, "one").await;
    let all = || cluster.nodes().iter().map(|node| node.grpc_address());
    let listeners: Vec<_> = (0..3)
        .map(|n| {
            ConfigurationListener::start(all().skip(n).take(1).collect(), std::slice::from_ref(&data_id))
        })
        .collect();
    for text in ["one", "two", "zwei Wörter 二"] {
        publish(&cluster.node(1).http(), &data_id, text).await;
        for listener in &listeners {
            eventually("each listener has the text", SOON, || async {
                ensure!(
                    listener.text(&data_id).as_deref() == Some(text),
                    "{:?}",
                    listener.text(&data_id)
                );
                listener.check()
            })
            .await;
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_two_authors_who_saw_the_same_text_one_is_refused() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let data_id = unique("race");
    publish(&cluster.node(0).http(), &data_id, "one").await;
    let seen = "f97c5d29941bfb1b2fdab0874906ab82"; // The MD5 of "one".
    let [first, second] = [cluster.node(1).http(), cluster.node(2).http()];
    let (a, b) = tokio::join!(
        publish_if(&first, &data_id, "a", seen),
        publish_if(&second, &data_id, "b", seen)
    );
    let (a, b) = (a?, b?);
    ensure!((a.status == 200) != (b.status == 200), "{a:?} {b:?}");
    let winner = if a.status == 200 { "a" } else { "b" };
    eventually("all nodes have the text of the winner", SOON, || async {
        for node in cluster.nodes() {
            let text = read(&node.http(), &data_id).await?.text;
            ensure!(text == winner, "{text}");
        }
        Ok(())
    })
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_name_that_no_configuration_can_have_hides_no_change_of_others() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let data_id = unique("beside");
    publish(&cluster.node(0).http(), &data_id, "one").await;
    let client = cluster.node(0).client().await?;
    let context = |data_id: &str| json!({"dataId": data_id, "group": GROUP, "tenant": "", "md5": ""});
    let listen = |contexts: Vec<serde_json::Value>| {
        let request = json!({"listen": true, "configListenContexts": contexts});
        let client = &client;
        async move { client.send("ConfigBatchListenRequest", &request).await }
    };
    let both = vec![context("com.example.Api:*:*"), context(&data_id)];
    let answer = listen(both).await?.accepted()?;
    let changed = json!([{"group": GROUP, "dataId": data_id, "tenant": ""}]);
    ensure!(answer.body["changedConfigs"] == changed, "{answer:?}");
    listen(vec![context("com.example.Api:*:*")]).await?.refused(400)?;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_configuration_is_missing_at_every_node_at_once() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let data_id = unique("gone");
    let query = json!({"dataId": data_id, "group": GROUP, "tenant": ""});
    for _ in 0..5 {
        publish(&cluster.node(0).http(), &data_id, "here").await;
        for node in cluster.nodes() {
            // A node that has not heard of the text must not say that there is none.
            ensure!(read(&node.http(), &data_id).await?.status == 200);
        }
        removed(&cluster.node(1).http(), &data_id).await?;
        eventually("all nodes know that it is gone", SOON, || async {
            for node in cluster.nodes() {
                node.client()
                    .await?
                    .send("ConfigQueryRequest", &query)
                    .await?
                    .refused(300)?;
            }
            Ok(())
        })
        .await;
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_text_of_ten_megabytes_is_kept_to_the_byte() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let data_id = unique("large");
    // All characters that forms and JSON escape, over and over.
    let piece: String = (1..0x250).filter_map(char::from_u32).collect();
    let text: String = piece.chars().cycle().take(3 << 20).collect();
    ensure!(text.len() > 5 << 20);
    let http = cluster.node(0).http();
    publish(&http, &data_id, "small").await;
    let request = json!({"dataId": data_id, "group": GROUP, "tenant": "", "content": text});
    let client = cluster.node(0).client().await?;
    eventually("the store takes the text", WHOLE, || async {
        client.send("ConfigPublishRequest", &request).await?.accepted()
    })
    .await;
    let query = json!({"dataId": data_id, "group": GROUP, "tenant": ""});
    eventually("all nodes have the text", SOON * 3, || async {
        for node in cluster.nodes() {
            let answer = node
                .client()
                .await?
                .send("ConfigQueryRequest", &query)
                .await?
                .accepted()?;
            ensure!(answer.body["content"] == text.as_str(), "another text over gRPC");
            ensure!(
                read(&node.http(), &data_id).await?.text == text,
                "another text over HTTP"
            );
        }
        Ok(())
    })
    .await;
    let larger = "x".repeat((10 << 20) + 1);
    let too_large = publish_if(&http, &data_id, &larger, "").await?;
    too_large.refused(400, "at most 10485760 bytes")?;
    let much_too_large = publish_if(&http, &data_id, &larger.repeat(4), "").await?;
    much_too_large.refused(413, "at most 10485760 bytes")?;
    removed(&http, &data_id).await
}

/// Asks a node for a change of a configuration whose text is "one", as 1.x clients and the Node client do. The node may wait
/// for a change.
async fn poll(http: &Http, data_id: &str, waits: bool) -> Result<String> {
    let asked = format!("{data_id}\u{2}{GROUP}\u{2}f97c5d29941bfb1b2fdab0874906ab82\u{1}");
    let mut request = http.request(Method::POST, "/nacos/v1/cs/configs/listener");
    if !waits {
        request = request.header("Long-Pulling-Timeout-No-Hangup", "true");
    }
    // Both timeouts outlast every deadline of the test.
    let request = request.header("Long-Pulling-Timeout", "120000");
    let reply = http
        .send(request.form(&[("Listening-Configs", asked)]).timeout(3 * WHOLE))
        .await?;
    Ok(reply.with_status(200)?.text)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_waiting_request_is_answered_when_the_text_changes() -> Result<()> {
    let cluster = Cluster::start(3).await;
    let (data_id, http) = (unique("polled"), cluster.node(2).http());
    let is_one_at_node_2 = async || {
        publish(&cluster.node(1).http(), &data_id, "one").await;
        eventually("node 2 has the text", SOON, || async {
            ensure!(poll(&http, &data_id, false).await?.is_empty());
            Ok(())
        })
        .await;
    };
    is_one_at_node_2().await;
    let began = Instant::now();
    let change = async {
        sleep(Duration::from_millis(300)).await;
        publish(&cluster.node(1).http(), &data_id, "two").await;
    };
    let (answer, ()) = tokio::join!(poll(&http, &data_id, true), change);
    ensure!(
        answer?.contains(&data_id),
        "the answer does not name the configuration"
    );
    ensure_within("the answer", began.elapsed(), SOON)?;

    // A node that stops sends its clients away at once.
    is_one_at_node_2().await;
    let stop = async {
        sleep(Duration::from_millis(300)).await;
        cluster.node(2).terminate();
    };
    let (answer, ()) = tokio::join!(
        timeout(deadline(Duration::from_secs(15)), poll(&http, &data_id, true)),
        stop
    );
    drop(answer.context("the node let its client wait")?);
    cluster.node(2).wait_exit(WHOLE).await;
    Ok(())
}

/// Publishes numbers as texts, one after the other, each only on top of the text before it. So a write that arrives late
/// changes nothing, and the last acknowledged number stays.
async fn write(nodes: &[Http], data_id: &str, stop: &AtomicBool) -> Result<u64> {
    use md5_of_number as md5;
    let (mut present, mut next) = (0, 1);
    for http in nodes.iter().cycle() {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let (text, seen) = (next.to_string(), md5(present));
        let written = timeout(Duration::from_secs(3), publish_if(http, data_id, &text, &seen));
        match written.await {
            Ok(Ok(reply)) if reply.status == 200 => present = next,
            // The answer to an earlier write may have been lost.
            _ => {
                let Ok(Ok(reply)) = timeout(Duration::from_secs(3), read(http, data_id)).await else {
                    continue;
                };
                ensure!(
                    reply.status != 404,
                    "{data_id} does not exist, says {}",
                    http.base()
                );
                if let Ok(number) = reply.text.parse::<u64>() {
                    // A node may be behind.
                    present = present.max(number);
                }
            }
        }
        next = next.max(present) + 1;
    }
    Ok(present)
}

fn md5_of_number(number: u64) -> String {
    use md5::{Digest, Md5};
    let digest = Md5::digest(number.to_string().as_bytes());
    digest.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(feature = "full")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whatever_fails_every_listener_ends_with_the_newest_text() -> Result<()> {
    let cluster = Arc::new(Cluster::builder(3).proxied().start().await);
    let data_ids: Vec<String> = (0..3).map(|_| unique("faults")).collect();
    for data_id in &data_ids {
        publish(&cluster.node(0).http(), data_id, "0").await;
    }
    let addresses: Vec<_> = cluster.nodes().iter().map(|node| node.grpc_address()).collect();
    let listeners: Vec<_> = (0..6)
        .map(|n| {
            let nodes = addresses.iter().copied().cycle().skip(n % 3).take(3);
            ConfigurationListener::start(nodes.collect(), &data_ids)
        })
        .collect();
    let nodes: Vec<Http> = cluster.nodes().iter().map(|node| node.http()).collect();

    for fault in ["kill", "freeze", "cut", "kill all"] {
        let stop = Arc::new(AtomicBool::new(false));
        let writers: Vec<_> = data_ids
            .iter()
            .map(|data_id| {
                let (nodes, data_id, stop) = (nodes.clone(), data_id.clone(), stop.clone());
                tokio::spawn(async move { write(&nodes, &data_id, &stop).await })
            })
            .collect();
        sleep(Duration::from_secs(1)).await;
        match fault {
            "kill" => cluster.node(0).restart(),
            "freeze" => {
                cluster.node(1).freeze();
                sleep(Duration::from_secs(5)).await;
                cluster.node(1).thaw();
            }
            "cut" => {
                cluster.links().set_around(2, LinkState::Paused);
                sleep(Duration::from_secs(5)).await;
                cluster.links().heal();
            }
            _ => {
                cluster.nodes().iter().for_each(|node| node.kill());
                cluster.nodes().iter().for_each(|node| node.start());
            }
        }
        sleep(Duration::from_secs(1)).await;
        cluster.ready().await;
        stop.store(true, Ordering::Relaxed);
        let mut newest = BTreeMap::new();
        for (data_id, writer) in data_ids.iter().zip(writers) {
            newest.insert(data_id, writer.await??);
        }
        let healed = Instant::now();
        eventually("all have the newest text", WHOLE, || async {
            for (data_id, acknowledged) in &newest {
                let now = read(&nodes[0], data_id).await?.with_status(200)?.text;
                // A write without an answer may have come after the last one with an answer.
                ensure!(
                    now.parse::<u64>()? >= *acknowledged,
                    "{now} after {acknowledged} was acknowledged"
                );
                for http in &nodes {
                    ensure!(
                        read(http, data_id).await?.text == now,
                        "{} is behind",
                        http.base()
                    );
                }
                for (n, listener) in listeners.iter().enumerate() {
                    let text = listener.text(data_id);
                    ensure!(
                        text.as_ref() == Some(&now),
                        "after {fault}, listener {n} has {text:?}, not {now}"
                    );
                }
            }
            Ok(())
        })
        .await;
        println!("{fault}: all have the newest text after {:?}", healed.elapsed());
        for listener in &listeners {
            listener.check()?;
        }
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_hears_that_a_text_is_missing_before_the_former_server_is_taken_over() -> Result<()> {
    // Other tests must not change the former server during an import.
    let former = Cluster::start(1).await;
    let there = former.node(0).http();
    let data_id = unique("former");
    publish(&there, &data_id, "{\"a\": 1}").await;
    let cluster = Cluster::builder(1)
        .flag("--awaits-import", "true")
        .flag("--operator-token-file", TOKEN)
        .start()
        .await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    publish(&http, "own", "here").await;
    ensure!(read(&http, "own").await?.text == "here");
    read(&http, &data_id)
        .await?
        .refused(503, "rollcall config import")?;
    let query = json!({"dataId": data_id, "group": GROUP, "tenant": ""});
    node.client()
        .await?
        .send("ConfigQueryRequest", &query)
        .await?
        .refused(503)?;

    rollcall(
        node,
        &["config", "import", "--from", &format!("{}/nacos", http.base())],
    )
    .await?
    .ok()?;
    ensure!(
        read(&http, &data_id).await?.status == 503,
        "an import from the node itself has ended the wait"
    );

    let from = format!("{}/nacos", there.base());
    let import = ["config", "import", "--from", &from];
    let checked = rollcall(node, &[&import[..], &["--check"]].concat())
        .await?
        .ok()?;
    ensure!(
        checked.contains(&format!("missing here: public {GROUP} {data_id}")),
        "{checked}"
    );
    ensure!(
        read(&http, &data_id).await?.status == 503,
        "--check has changed something"
    );
    rollcall(node, &import).await?.ok()?;
    ensure!(read(&http, &data_id).await?.text == "{\"a\": 1}");
    ensure!(read(&http, "nowhere").await?.status == 404);

    // A second time brings what is new there, but replaces no text that was changed here.
    let other = unique("former");
    publish(&there, &other, "1").await;
    rollcall(node, &import).await?.ok()?;
    publish(&there, &other, "2").await;
    publish(&there, &data_id, "{}").await;
    publish(&http, &data_id, "changed here").await;
    let again = rollcall(node, &import).await?.ok()?;
    ensure!(
        again.contains(&format!("updated: public {GROUP} {other}")),
        "{again}"
    );
    ensure!(
        again.contains(&format!("changed here, left as it is: public {GROUP} {data_id}")),
        "{again}"
    );
    ensure!(read(&http, &other).await?.text == "2");
    ensure!(read(&http, &data_id).await?.text == "changed here");

    // The text stays, and only an attribute changes there.
    for tags in ["b,a", ""] {
        let described = there
            .publication(GROUP, &other, "2")
            .query(&[("desc", "two"), ("config_tags", tags)]);
        there.send(described).await?.with_status(200)?;
        for is_updated in [true, false] {
            let again = rollcall(node, &import).await?.ok()?;
            ensure!(
                again.contains(&format!("updated: public {GROUP} {other}\n")) == is_updated,
                "{again}"
            );
        }
    }
    removed(&http, &other).await?;
    rollcall(node, &import).await?.ok()?;
    read(&http, &other).await?.with_status(404)?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operators_work_with_configurations_on_the_command_line() -> Result<()> {
    let cluster = Cluster::builder(1)
        .flag("--operator-token-file", TOKEN)
        .start()
        .await;
    let node = cluster.node(0);
    publish(&node.http(), "first", "1").await;
    let run = async |arguments: &[&str]| rollcall(node, &[&["config"], arguments].concat()).await;
    let file = |text: &str| std::fs::write(node.dir().join("file"), text);

    file("a: 1\n")?;
    ensure!(
        run(&["put", "app.yaml", "file", "--group", "g"])
            .await?
            .ok()?
            .is_empty()
    );
    ensure!(run(&["get", "app.yaml", "--group", "g"]).await?.ok()? == "a: 1\n");
    file("a: 2\n b: 3\n")?;
    let insisting = [
        "put",
        "app.yaml",
        "file",
        "--group",
        "g",
        "--allow=invalid-content",
    ];
    let warned = run(&insisting).await?.ok()?;
    ensure!(warned.contains("the text is no yaml"), "{warned}");
    let changed = run(&["diff", "app.yaml", "--group", "g"]).await?.ok()?;
    ensure!(changed.contains("-a: 1\n+a: 2\n+ b: 3\n"), "{changed}");
    let history = run(&["history", "app.yaml", "--group", "g"]).await?.ok()?;
    let whats: Vec<_> = history
        .lines()
        .filter_map(|line| line.split("  ").nth(2))
        .collect();
    ensure!(whats == ["changed", "created"], "{history}");
    run(&["undo", "app.yaml", "--group", "g"]).await?.ok()?;
    ensure!(run(&["get", "app.yaml", "--group", "g"]).await?.ok()? == "a: 1\n");
    file("a: 2\n")?;
    run(&["put", "app.yaml", "file", "--group", "g", "--md5", "00"])
        .await?
        .refused("server md5")?;
    run(&["get", "nowhere"])
        .await?
        .refused("there is no configuration nowhere")?;

    run(&["put", "nowhere", "file", "--md5", "00"])
        .await?
        .refused("there is no configuration")?;
    run(&["put", "app.yaml", "file", "--namespace", "typo"])
        .await?
        .refused("there is no namespace typo")?;
    run(&["export", "none.zip", "--namespace", "typo"])
        .await?
        .refused("there is no namespace typo")?;

    run(&["export", "all.zip"]).await?.ok()?;
    run(&["import", "all.zip"]).await?.refused("exists already")?;
    removed(&node.http(), "first").await?;
    let imported = run(&["import", "all.zip", "--policy", "skip"]).await?.ok()?;
    ensure!(
        imported.starts_with("1 configurations published, 1 left out"),
        "{imported}"
    );
    ensure!(read(&node.http(), "first").await?.text == "1");
    let list = run(&["list"]).await?.ok()?;
    ensure!(
        list.contains("g  app.yaml  yaml  ") && list.lines().count() == 2,
        "{list}"
    );
    Ok(())
}

/// Starts a node that refuses texts with a wrong syntax, and waits until its store takes writes.
async fn strict_node() -> Cluster {
    let cluster = Cluster::builder(1).disk(0).flag("--operator-token-file", TOKEN);
    let cluster = cluster.flag("--configuration-syntax", "refuse").start().await;
    publish(&cluster.node(0).http(), "a", "first").await;
    cluster
}

async fn post(http: &Http, query: &str) -> Result<Reply> {
    http.call(&format!("POST {V1}?group={GROUP}&{query}")).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn undo_takes_back_the_last_real_change_also_of_a_gray_release() -> Result<()> {
    let cluster = strict_node().await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let undo = async |text: &str, is_gray: bool| {
        rollcall(node, &["config", "undo", "a"]).await?.ok()?;
        let list = rollcall(node, &["config", "list"]).await?.ok()?;
        ensure!(list.contains("for canary") == is_gray, "{list}");
        ensure!(read(&http, "a").await?.text == text);
        Ok(())
    };
    for _ in 0..2 {
        publish(&http, "a", "bad").await;
    }
    ensure!(
        rollcall(node, &["config", "diff", "a"])
            .await?
            .ok()?
            .contains("-first")
    );
    undo("first", false).await?;
    post(&http, "dataId=a&content=gray&tag=canary")
        .await?
        .with_status(200)?;
    undo("first", false).await?;
    undo("first", true).await?;
    let promote = format!("POST /rollcall/configurations/promote?dataId=a&groupName={GROUP}&tag=canary");
    http.call(&promote).await?.with_status(200)?;
    undo("first", false).await
}

#[tokio::test]
async fn a_text_without_a_type_is_checked_too() -> Result<()> {
    let cluster = strict_node().await;
    let http = cluster.node(0).http();
    post(&http, "dataId=a&type=json&content=1")
        .await?
        .with_status(200)?;
    for names in [
        "dataId=a",
        "dataId=a&tag=canary",
        "dataId=b.json",
        "dataId=b.json&type=JSON",
    ] {
        post(&http, &format!("{names}&content=x"))
            .await?
            .refused(400, "is no json")?;
    }
    post(&http, "dataId=b.json&type=text&content=x")
        .await?
        .with_status(200)?;
    Ok(())
}

#[tokio::test]
async fn the_command_line_changes_only_the_text() -> Result<()> {
    let cluster = strict_node().await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    post(&http, "dataId=b&content=x&use=u&effect=e&schema=s&desc=d")
        .await?
        .with_status(200)?;
    std::fs::write(node.dir().join("file"), "y")?;
    rollcall(node, &["config", "put", "b", "file"]).await?.ok()?;
    let shown = http
        .get_json(&format!("{V1}?show=all&group={GROUP}&dataId=b"))
        .await?;
    let found = ["content", "use", "effect", "schema", "desc"].map(|name| &shown[name]);
    ensure!(found == ["y", "u", "e", "s", "d"], "{shown}");
    Ok(())
}

#[tokio::test]
async fn an_editor_replaces_no_text_that_was_created_meanwhile() -> Result<()> {
    let cluster = strict_node().await;
    let node = cluster.node(0);
    let (address, program) = (node.http_address(), binary::rollcall().display());
    let flags = format!("--bind {} --operator-token-file {TOKEN}", address.ip());
    let editor = format!("echo theirs | '{program}' config put new - {flags}; echo ours >");
    let mut command = binary::command();
    command.args(["config", "edit", "new"]).args(flags.split(' '));
    command
        .current_dir(node.dir())
        .env("TMPDIR", node.dir())
        .env("VISUAL", editor);
    let error = String::from_utf8(binary::output(command).await?.stderr)?;
    ensure!(error.contains("your text is in"), "{error}");
    ensure!(read(&node.http(), "new").await?.text == "theirs\n");
    Ok(())
}

#[tokio::test]
async fn the_command_line_replaces_no_encrypted_text() -> Result<()> {
    let cluster = strict_node().await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    post(&http, "dataId=cipher-a&content=x&encryptedDataKey=K")
        .await?
        .with_status(200)?;
    std::fs::write(node.dir().join("file"), "clear text")?;
    rollcall(node, &["config", "put", "cipher-a", "file", "--group", GROUP])
        .await?
        .refused("cipher-a is encrypted")?;
    ensure!(read(&http, "cipher-a").await?.text == "x");
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_export_keeps_the_keys_of_encrypted_texts() -> Result<()> {
    let cluster = strict_node().await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    post(&http, "dataId=cipher-a&content=x&encryptedDataKey=K%3D")
        .await?
        .with_status(200)?;
    rollcall(node, &["config", "export", "all.zip"]).await?.ok()?;
    let imported = rollcall(node, &["config", "import", "all.zip", "--policy", "overwrite"])
        .await?
        .ok()?;
    ensure!(
        imported == "2 configurations published, 0 left out\n",
        "{imported}"
    );
    let shown = http
        .get_json(&format!("{V1}?show=all&group={GROUP}&dataId=cipher-a"))
        .await?;
    ensure!(shown["encryptedDataKey"] == "K=", "{shown}");
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_full_disk_stops_neither_reads_nor_backups() -> Result<()> {
    let cluster = strict_node().await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    node.disk().fill_for("/state.")?;
    eventually("the state cannot be written", WHOLE, || async {
        publish_if(&http, "other", "1", "").await?;
        ensure!(node.log().contains("cannot write the state of the store"));
        Ok(())
    })
    .await;
    ensure!(read(&http, "a").await?.with_status(200)?.text == "first");
    rollcall(node, &["backup", "saved"]).await?.ok()?;
    ensure!(std::fs::read_to_string(node.dir().join("saved"))?.contains("first"));
    node.disk().empty()?;
    publish(&http, "a", "second").await;
    node.restart();
    node.ready().await;
    ensure!(read(&http, "a").await?.text == "second");
    Ok(())
}
