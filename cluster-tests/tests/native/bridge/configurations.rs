//! Configurations while Nacos is their home.

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::{Node, eventually};
use futures_util::future::try_join_all;
use reqwest::Method;
use serde_json::json;

use super::fake_nacos::{FakeNacos, Fault, md5};
use super::{GROUP, PATIENCE, becomes, both_sides, finds, metric_becomes, path_of, publish, read, start};
use crate::api::Api;

/// Appends five words by compare-and-swap, as Dubbo does to its mappings. After each, somebody appends one at Nacos.
async fn append(node: &Node, nacos: &FakeNacos) -> Result<()> {
    for round in 0..5 {
        let word = format!(" {}/{round}", node.address());
        eventually(&word, PATIENCE, || async {
            let seen = read(node, "mapping").await?.with_status(200)?.text;
            if !seen.contains(&word) {
                let request = node
                    .http()
                    .publication(GROUP, "mapping", &format!("{seen}{word}"));
                node.http()
                    .send(request.header("casMd5", md5(&seen)))
                    .await?
                    .with_status(200)?;
            }
            Ok(())
        })
        .await;
        ensure!(
            read(node, "mapping").await?.text.contains(&word),
            "{word} is not read back"
        );
        let mut data = nacos.data();
        let longer = data.content("mapping").unwrap_or_default() + " nacos";
        data.publish("mapping", &longer);
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn writers_on_both_sides_lose_nothing() -> Result<()> {
    let (nacos, cluster) = both_sides(2).await?;
    nacos.data().publish("mapping", "first");
    start(cluster.node(0), &nacos).await?;
    try_join_all(cluster.nodes().iter().map(|node| append(node, &nacos))).await?;
    let all = nacos.data().content("mapping").unwrap_or_default();
    assert_eq!(all.split(' ').count(), 21, "{all}");
    becomes(cluster.node(1), "mapping", &all).await;

    // Without conditions, all writes succeed, and the order of Nacos counts.
    let contents = Vec::from_iter((0..8).map(|n| (cluster.node(n % 2), n.to_string())));
    for reply in try_join_all(
        contents
            .iter()
            .map(|(node, content)| publish(node, "raced", content)),
    )
    .await?
    {
        reply.with_status(200)?;
    }
    for node in cluster.nodes() {
        publish(node, "catches-up", "x").await?.with_status(200)?;
        assert_eq!(
            Some(read(node, "raced").await?.text),
            nacos.data().content("raced")
        );
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn writes_pass_through_and_a_failing_nacos_never_reads_as_empty() -> Result<()> {
    let (mut nacos, cluster) = both_sides(1).await?;
    let (node, api) = (cluster.node(0), Api::of(cluster.node(0)));
    start(node, &nacos).await?;
    let body =
        json!({"content": "a: 1", "baseVersion": "0", "type": "yaml", "description": "d", "tags": ["t"]});
    let first = api.put("configuration?name=a", body).await?;
    let stored = nacos.data().stored.configurations["a"].clone();
    assert_eq!(
        ["content", "type", "desc", "configTags"].map(|field| &stored[field]),
        ["a: 1", "yaml", "d", "t"]
    );
    nacos.data().publish("a", "a: 2");
    let stale = json!({"content": "a: 3", "baseVersion": first["version"]});
    api.refused(Method::PUT, "configuration?name=a", Some(stale), 409, "conflict")
        .await?;
    assert_eq!(read(node, "a").await?.text, "a: 2");

    nacos.data().publish("new", "looked up");
    assert_eq!(read(node, "new").await?.text, "looked up");
    node.http()
        .call(&format!("DELETE {}", path_of("new")))
        .await?
        .with_status(200)?;
    assert_eq!(
        (read(node, "new").await?.status, nacos.data().content("new")),
        (404, None)
    );
    let gray = node
        .http()
        .publication(GROUP, "a", "gray")
        .header("betaIps", "127.0.0.1");
    node.http().send(gray).await?.refused(409, "during a bridge")?;
    std::fs::write(node.dir().join("new"), "in steps")?;
    rollcall(node, &["config", "rollout", "start", "a", "new"])
        .await?
        .refused("during a bridge")?;
    rollcall(node, &["config", "undo", "a"])
        .await?
        .refused("during a bridge")?;

    // Without lists, only a push can bring the change.
    eventually("the listener", PATIENCE, || async {
        ensure!(
            nacos
                .data()
                .sessions
                .values()
                .any(|session| session.listened.contains("a"))
        );
        Ok(())
    })
    .await;
    nacos.data().fault = Some(Fault::ShortLists);
    nacos.data().publish("a", "pushed");
    becomes(node, "a", "pushed").await;
    metric_becomes(node, "rollcall_bridge_copy_failing", 1.0).await;
    nacos.data().fault = Some(Fault::Blank);
    nacos.data().publish("hidden", "text");
    read(node, "hidden")
        .await?
        .refused(503, "shorter than its total")?;

    nacos.kill(0).await;
    nacos.kill(1).await;
    publish(node, "a", "lost").await?.refused(503, "Nacos")?;
    assert_eq!(
        (
            read(node, "a").await?.text.as_str(),
            read(node, "unknown").await?.status
        ),
        ("pushed", 503)
    );
    rollcall(node, &["bridge", "finish"])
        .await?
        .refused("Requests to Nacos fail")?;
    let forced = rollcall(node, &["bridge", "finish", "--force"]).await?;
    ensure!(forced.code == 0 && forced.error.contains("skipped"), "{forced:?}");
    publish(node, "a", "at home").await?.with_status(200)?;
    assert_eq!(read(node, "unknown").await?.status, 404);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn removals_add_up_until_they_are_held_and_what_was_only_here_stays() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    let (node, names) = (cluster.node(0), Vec::from_iter((0..21).map(|n| format!("c{n}"))));
    for name in ["own", "c0"] {
        node.http().eventually_publish(GROUP, name, "text").await;
    }
    names.iter().for_each(|name| nacos.data().publish(name, "text"));
    start(node, &nacos).await?;
    let stale = node
        .http()
        .publication(GROUP, "own", "swapped")
        .header("casMd5", md5("other"));
    ensure!(node.http().send(stale).await?.status != 200 && nacos.data().content("own").is_none());
    names[..4].iter().for_each(|name| nacos.data().remove(name));
    metric_becomes(node, "rollcall_configurations", 18.0).await;

    nacos
        .data()
        .publish_with("long", "text", &json!({"desc": "d".repeat(129)}));
    // These would pass by themselves.
    names[19..].iter().for_each(|name| nacos.data().remove(name));
    metric_becomes(node, "rollcall_bridge_stuck_configurations", 3.0).await;
    node.restart();
    node.ready().await;
    finds(node, &["refusedConfigurations", "heldRemovals", "onlyHere"]).await;
    assert_eq!(
        [read(node, "c20").await?.status, read(node, "long").await?.status],
        [200, 503]
    );
    assert_eq!(
        rollcall(node, &["bridge", "prune"]).await?.ok()?,
        "removed 2 configurations\n"
    );
    assert_eq!(
        [read(node, "c20").await?.status, read(node, "own").await?.status],
        [404, 200]
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn prompts_and_skills_stay_as_they_are_while_a_bridge_runs() -> Result<()> {
    use cluster_tests::skills::{DOWNLOAD, release, skill, upload};

    let (nacos, cluster) = both_sides(1).await?;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    release(&http, "pdf", b"1").await?;
    start(node, &nacos).await?;
    // Neither a difference nor a held removal.
    finds(node, &[]).await;
    http.send(upload(&http, "", &skill("pdf", b"2")?))
        .await?
        .refused(409, "during a bridge")?;
    http.call("DELETE /nacos/v3/admin/ai/skills?skillName=pdf")
        .await?
        .refused(409, "during a bridge")?;
    rollcall(node, &["bridge", "finish"]).await?.ok()?;
    http.call(&format!("GET {DOWNLOAD}?name=pdf"))
        .await?
        .with_status(200)?;
    release(&http, "pdf", b"2").await
}

#[tokio::test]
async fn a_set_of_several_files_is_refused_and_one_file_passes() -> Result<()> {
    let (nacos, cluster) = both_sides(1).await?;
    start(cluster.node(0), &nacos).await?;
    let api = Api::of(cluster.node(0));
    let [a, b] = ["a", "b"].map(|name| json!({"name": name, "content": "1", "baseVersion": "0"}));
    let both = json!({"items": [a, b]});
    let refusal = api.call(Method::POST, "changes", Some(both)).await?;
    assert!(
        refusal
            .text
            .contains("several files as one is not possible during a bridge"),
        "{refusal:?}"
    );
    api.post("changes", json!({"items": [a]})).await?;
    assert_eq!(api.all("configurations").await?.len(), 1);
    Ok(())
}
