//! Single files beside a member of the previous release, sets after the upgrade, and the way back.

use anyhow::{Result, ensure};
use cluster_tests::replicas::found_equal;
use cluster_tests::{Cluster, ConfigurationListener, binary, earlier_release, eventually};
use reqwest::Method;
use serde_json::json;

use super::{PATIENCE, Space, all, text};

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn single_files_work_beside_the_previous_release_and_the_way_back_works_after_sets() -> Result<()> {
    let previous = earlier_release::program()?;
    let cluster = Cluster::builder(3).program(&previous).with_login().start().await;
    cluster.all_vote().await;
    let node = cluster.node(0);
    let space = Space {
        reads: "",
        ..Space::at(node, "public")
    };
    let (ann, bob) = (space.writer().await?, space.writer().await?);
    let replace = async |nodes: &[usize], program: &std::path::Path| {
        for node in nodes {
            cluster.node(*node).replace_program(program, PATIENCE).await;
            cluster.ready().await;
            cluster.all_vote().await;
        }
    };
    let one = async |name: &str, content: &str| {
        let base = space.read(name).await?["version"]
            .as_str()
            .unwrap_or("0")
            .to_owned();
        anyhow::Ok(json!({"content": content, "baseVersion": base}))
    };
    for name in ["a", "b"] {
        ann.api
            .put(&format!("configuration?name={name}"), one(name, "1").await?)
            .await?;
    }
    let (names, nodes) = (
        ["a", "b"].map(String::from),
        Vec::from_iter(cluster.nodes().iter().map(|it| it.grpc_address())),
    );
    let _processes = ["127.0.0.11", "127.0.0.12"].map(|ip| {
        ConfigurationListener::start_as(nodes.clone(), &names, ip, Some(&ann.token), PATIENCE / 1000)
    });
    let roll_out = async |mut body: serde_json::Value| {
        body["plan"] = json!({"steps": ["1"], "wait": "1h"});
        eventually("a rollout", PATIENCE, || {
            ann.api.post("rollout?name=b", body.clone())
        })
        .await
    };
    let promote = async || {
        let id = bob.api.get("rollout?name=b").await?["id"].take();
        bob.api
            .put("rollout?name=b", json!({"id": id, "action": "promote"}))
            .await
    };
    let left_open = ann.api.post("proposal?name=a", one("a", "2").await?).await?;
    roll_out(one("b", "2").await?).await;

    replace(&[0], binary::rollcall()).await;
    assert_eq!(
        ann.api.post("proposal?name=a", one("a", "2").await?).await?["id"],
        left_open["id"]
    );
    promote().await?;
    let set = space.set(&all(&["x", "y"], "1")).await?;
    for path in ["changes", "proposal?name=x", "rollout?name=x"] {
        let refusal = ann.api.call(Method::POST, path, Some(set.clone())).await?;
        ensure!(refusal.text.contains("finish the upgrade"), "{refusal:?}");
    }
    space.publish(&[("c", "1")]).await?;
    bob.approves(
        &ann.api.post("proposal?name=c", one("c", "2").await?).await?,
        0,
        &[],
    )
    .await?;
    roll_out(one("b", "3").await?).await;

    replace(&[1, 2], binary::rollcall()).await;
    bob.approves(&left_open, 0, &[]).await?;
    promote().await?;
    assert_eq!(space.contents(&["a", "b", "c"]).await?, ["2", "3", "2"]);
    let id = eventually("a set", PATIENCE, || space.publish(&[("x", "1"), ("y", "1")])).await;
    bob.approves(
        &ann.api
            .post("proposal?name=a", space.set(&[("a", "4"), ("c", "")]).await?)
            .await?,
        0,
        &[],
    )
    .await?;
    roll_out(space.set(&all(&["a", "b"], "5")).await?).await;
    promote().await?;

    // The replicas must stay equal while both releases apply the commands about one file.
    replace(&[1], &previous).await;
    space.publish(&[("x", "2")]).await?;
    roll_out(one("b", "6").await?).await;
    promote().await?;
    found_equal(&cluster).await;
    replace(&[0, 2], &previous).await;
    assert_eq!(
        space.contents(&["a", "b", "c", "x", "y"]).await?,
        ["5", "6", "", "2", "1"]
    );
    ann.api.all("proposals?includeClosed=true").await?;
    let proposal = ann.api.post("proposal?name=a", one("a", "7").await?).await?;
    let path = format!("proposal/approve?name=a&id={}", text(&proposal["id"])?);
    bob.api.post(&path, json!({"digest": proposal["digest"]})).await?;

    replace(&[0, 1, 2], binary::rollcall()).await;
    found_equal(&cluster).await;
    ann.runs(&format!("undo --change {id} --except x"), 0, &[": y"])
        .await
        .map(drop)
}
