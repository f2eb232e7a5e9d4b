//! What listeners see of a set, and of its rollout.

use anyhow::{Result, ensure};
use cluster_tests::{Client, Cluster, ConfigurationListener, Http, Node, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use super::{PATIENCE, Space, all, shared, text};
use crate::api::Api;

const NAMES: [&str; 4] = ["a", "b", "c", "d"];
const ROUNDS: usize = if cfg!(feature = "full") { 1_000 } else { 30 };

/// Reads all files over gRPC, the last one first.
async fn query_all(client: &Client, namespace: &str) -> Result<Vec<Value>> {
    let mut found = Vec::new();
    for name in NAMES.iter().rev() {
        let query = json!({"dataId": name, "group": "DEFAULT_GROUP", "tenant": namespace});
        found.push(client.send("ConfigQueryRequest", &query).await?.accepted()?.body);
    }
    Ok(found)
}

/// Polls the first file until it has another MD5, and then reads all, the last one first.
async fn poll_all(http: &Http, namespace: &str, md5: &str) -> Result<Vec<String>> {
    let keys = [(
        "Listening-Configs",
        format!("a\x02DEFAULT_GROUP\x02{md5}\x02{namespace}\x01"),
    )];
    let poll = || {
        http.request(Method::POST, "/nacos/v1/cs/configs/listener")
            .header("Long-Pulling-Timeout", "30000")
    };
    while http
        .send(poll().form(&keys).timeout(PATIENCE))
        .await?
        .with_status(200)?
        .text
        .is_empty()
    {}
    let mut found = Vec::new();
    for name in NAMES.iter().rev() {
        let read = format!("GET /nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId={name}&tenant={namespace}");
        found.push(http.call(&read).await?.with_status(200)?.text);
    }
    Ok(found)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_its_first_notification_a_client_reads_only_new_files() -> Result<()> {
    let cluster = shared().await;
    let (space, node) = (Space::new(cluster.node(0)).await?, cluster.node(1));
    let token = space.user(&[("*", "r")]).await?.token;
    let (client, http) = (node.client().await?, node.http().with_token(&token));
    let mut first: u64 = space.publish(&all(&NAMES, "0")).await?.parse()?;
    Api::of(node)
        .get(&space.path("configurations?consistency=linearizable"))
        .await?;
    client.connection().use_token(&token);
    let mut md5 = text(&query_all(&client, &space.id).await?[3]["md5"])?;
    let key = json!({"dataId": "a", "group": "DEFAULT_GROUP", "tenant": space.id, "md5": md5});
    client.listen(&[key]).await?;
    for round in (1..=ROUNDS).map(|round| round.to_string()) {
        let items = (first..)
            .zip(NAMES)
            .map(|(base, name)| json!({"name": name, "content": round, "baseVersion": base.to_string()}));
        let (path, body) = (space.path("changes"), json!({"items": Vec::from_iter(items)}));
        let notified = async {
            // The node may repeat the notification of the round before.
            loop {
                ensure!(client.next_push(PATIENCE).await?.kind != "ConnectResetRequest");
                let query = json!({"dataId": "a", "group": "DEFAULT_GROUP", "tenant": space.id});
                if client.send("ConfigQueryRequest", &query).await?.body["content"] == round {
                    return query_all(&client, &space.id).await;
                }
            }
        };
        let (published, queried, polled) = tokio::try_join!(
            space.admin.post(&path, body),
            notified,
            poll_all(&http, &space.id, &md5)
        )?;
        assert!(
            queried.iter().all(|found| found["content"] == round),
            "{round}: {queried:?}"
        );
        assert_eq!(polled, [&*round; 4]);
        (first, md5) = (text(&published["id"])?.parse()?, text(&queried[3]["md5"])?);
    }
    Ok(())
}

/// The default namespace with the files `a`, `b` and `gone`, and two processes that listen to the first two.
async fn two_processes(node: &Node) -> Result<(Space<'_>, [ConfigurationListener; 2])> {
    let space = Space::at(node, "public");
    space.publish(&all(&["a", "b", "gone"], "old")).await?;
    let token = space.user(&[("*", "r")]).await?.token;
    let processes = ["127.0.0.11", "127.0.0.12"].map(|ip| listener(node, ip, Some(&token)));
    hold(&processes, [["old"; 2]; 2]).await;
    Ok((space, processes))
}

fn listener(node: &Node, ip: &str, token: Option<&str>) -> ConfigurationListener {
    let names = ["a", "b"].map(String::from);
    ConfigurationListener::start_as(vec![node.grpc_address()], &names, ip, token, PATIENCE)
}

/// Waits until the processes have these contents, in any order. Returns the position of the one with the first contents.
async fn hold(processes: &[ConfigurationListener], wanted: [[&str; 2]; 2]) -> usize {
    eventually("the contents of the processes", PATIENCE, || async {
        let held = Vec::from_iter(
            processes
                .iter()
                .map(|it| ["a", "b"].map(|name| it.text(name).unwrap_or_default())),
        );
        ensure!(held == wanted || held == [wanted[1], wanted[0]], "{held:?}");
        Ok(usize::from(held[0] != wanted[0]))
    })
    .await
}

async fn ends_as(api: &Api, state: &str) -> Value {
    eventually("the end of the rollout", PATIENCE, || async {
        let rollout = api.get("rollout?name=b").await?;
        ensure!(rollout["state"] == state, "{rollout}");
        Ok(rollout)
    })
    .await
}

#[tokio::test]
async fn one_process_gets_all_files_of_a_rollout_and_a_failure_withdraws_all() -> Result<()> {
    let cluster = Cluster::builder(3).with_login().start().await;
    cluster.all_vote().await;
    let (space, processes) = two_processes(cluster.node(1)).await?;
    let (ann, bob) = (space.writer().await?, space.writer().await?);
    space
        .rule(json!({"rollout": {"steps": ["1"], "wait": "1h"}}))
        .await?;
    let (names, mixed) = (["a", "b", "gone", "unheard"], |content| {
        [[content; 2], ["old"; 2]]
    });
    let before = ["old", "old", "old", ""];
    let roll_out = async |content| {
        let body = space
            .set(&[("gone", ""), ("a", content), ("b", content), ("unheard", content)])
            .await?;
        bob.approves(
            &ann.api.post("proposal?name=a", body).await?,
            0,
            &["started its rollout"],
        )
        .await
    };
    let plain = space.set(&all(&["unheard", "a"], "new")).await?;
    assert_eq!(
        ann.api.post("changes?dryRun=true", plain.clone()).await?["rollout"],
        true
    );
    ann.api
        .refused(Method::POST, "changes", Some(plain), 403, "forbidden")
        .await?;

    roll_out("bad").await?;
    let chosen = hold(&processes, mixed("bad")).await;
    assert_eq!(space.contents(&names).await?, before);
    ann.runs(
        "rollout status unheard",
        0,
        &["unheard and 3 more", "gone (removed at the end)"],
    )
    .await?;
    let mut processes = Vec::from(processes);
    processes.remove(chosen);
    assert_eq!(
        ends_as(&ann.api, "withdrawn").await["finding"]["cause"],
        "listenerEnded"
    );
    assert_eq!(space.contents(&names).await?, before);
    assert_eq!(
        space.admin.all("configurations?gray=true").await?,
        Vec::<Value>::new()
    );

    processes.push(listener(cluster.node(2), "127.0.0.13", Some(&ann.token)));
    hold(&processes, [["old"; 2]; 2]).await;
    roll_out("superseded").await?;
    hold(&processes, mixed("superseded")).await;
    space.publish(&[("gone", "hotfix")]).await?;
    ends_as(&ann.api, "superseded").await;
    hold(&processes, [["old"; 2]; 2]).await;

    roll_out("good").await?;
    hold(&processes, mixed("good")).await;
    let some = space.user(&[("config/a", "rw")]).await?;
    assert!(
        !some
            .runs("rollout promote a", 1, &["all 4 files"])
            .await?
            .contains("unheard")
    );
    bob.runs("rollout promote b", 0, &["promoted"]).await?;
    hold(&processes, [["good"; 2]; 2]).await;
    assert_eq!(space.contents(&names).await?, ["good", "good", "", "good"]);
    let change = text(&space.admin.get("changes").await?["items"][0]["id"])?;
    ann.runs(&format!("undo --change {change}"), 0, &["gone, a, b, unheard"])
        .await?;
    assert_eq!(space.contents(&names).await?, ["old", "old", "hotfix", ""]);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_folder_is_rolled_out_as_one_and_comes_back_paused_from_a_backup() -> Result<()> {
    use cluster_tests::command_line::operate;

    let start = || Cluster::builder(1).with_login().start();
    let (old, new) = tokio::join!(start(), start());
    tokio::join!(old.all_vote(), new.all_vote());
    let (space, processes) = two_processes(old.node(0)).await?;
    let ann = space.writer().await?;
    ann.write(&all(&["a", "b"], "old"))?;
    ann.applies("", 0, &["2 unchanged"]).await?;
    space
        .rule(json!({"rollout": {"steps": ["1"], "wait": "1h"}}))
        .await?;
    ann.write(&all(&["a", "b"], "first"))?;
    ann.applies("--together", 0, &["2 rolling out"]).await?;
    ann.applies("--together", 0, &["2 waiting"]).await?;
    ann.write(&[("b", "second")])?;
    ann.applies("", 1, &["has several files"]).await?;
    ann.applies("--together", 0, &["aborted rollout", "2 rolling out"])
        .await?;
    hold(&processes, [["first", "second"], ["old"; 2]]).await;

    let file = old.node(0).dir().join("backup.jsonl");
    operate(old.node(0), &format!("backup {}", file.display())).await?;
    operate(new.node(0), &format!("restore --merge {}", file.display())).await?;
    let restored = Space::at(new.node(0), &space.id);
    assert_eq!(
        ends_as(&restored.admin, "paused").await["files"]
            .as_array()
            .map(Vec::len),
        Some(2)
    );
    assert_eq!(restored.contents(&["a", "b"]).await?, ["old"; 2]);
    operate(new.node(0), "config rollout promote a").await?;
    assert_eq!(restored.contents(&["a", "b"]).await?, ["first", "second"]);
    Ok(())
}
