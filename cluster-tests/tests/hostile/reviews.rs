//! Callers that misuse proposals, rules and rollouts.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::{Cluster, Http, Reply, attack};
use reqwest::Method;
use serde_json::{Value, json};

use crate::MIB;

const PATIENCE: Duration = Duration::from_mins(1);
const PROPOSAL: &str = "POST proposal?name=c";
const ROLLOUT: &str = "POST rollout?name=c";

async fn send(http: &Http, call: &str, body: impl ToString) -> Result<Reply> {
    let (method, path) = call.split_once(' ').context("no method")?;
    let request = http.request(method.parse::<Method>()?, &format!("/rollcall/v1/{path}"));
    http.send(request.body(body.to_string()).timeout(PATIENCE)).await
}

/// A node with the configuration `c`, a user who has logged in, and the version of `c`.
async fn start() -> Result<(Cluster, Http, Value)> {
    let cluster = Cluster::start(1).await;
    let http = cluster.node(0).http();
    http.eventually_publish("DEFAULT_GROUP", "c", "old").await;
    let user = http.with_token(&http.add_user("ann", &[("public:*:*", "rw")]).await?);
    let version = send(&user, "GET configuration?name=c", "").await?.json()?["version"].take();
    Ok((cluster, user, version))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn huge_contents_lists_and_steps_get_a_short_refusal_and_leave_nothing() -> Result<()> {
    let (cluster, user, version) = start().await?;
    let with = |more: String| format!(r#"{{"baseVersion": {version}, {more}}}"#);
    let list = format!(r#"[{}"1"]"#, r#""1","#.repeat(2 << 20));
    let (steps, tags) = (
        with(format!(r#""content": "new", "plan": {{"steps": {list}}}"#)),
        with(format!(r#""content": "new", "tags": {list}"#)),
    );
    let plan = |step: String| json!({"steps": [step]});
    let (padded, wrong) = (
        plan(format!("{}1", " ".repeat(500_000))),
        plan("x".repeat(500_000)),
    );
    let planned = |plan: &Value| with(format!(r#""content": "new", "plan": {plan}"#));
    let large = |field: &str| {
        json!({"content": "new", "baseVersion": version, field: "x".repeat(4 << 20)}).to_string()
    };
    let cases = [
        (PROPOSAL, &steps, 400, "plan.steps"),
        (ROLLOUT, &steps, 400, "plan.steps"),
        (PROPOSAL, &tags, 400, "tags"),
        (ROLLOUT, &tags, 400, "tags"),
        ("PUT configuration?name=c", &tags, 400, "tags"),
        (PROPOSAL, &planned(&padded), 400, "at most 20 bytes"),
        (ROLLOUT, &planned(&wrong), 400, "at most 20 bytes"),
        (
            "PUT rule?pattern=*",
            &json!({"rollout": padded}).to_string(),
            400,
            "at most 20 bytes",
        ),
        (PROPOSAL, &large("content"), 413, "1 MiB"),
        (PROPOSAL, &large("note"), 400, "note"),
        (PROPOSAL, &large("description"), 400, "desc"),
    ];
    attack(cluster.node(0), 64 * MIB, async || {
        for (call, body, status, text) in cases {
            let reply = send(&user, call, body).await?;
            let is_right = reply.status == status && reply.text.contains(text) && reply.text.len() < 500;
            ensure!(
                is_right,
                "{call}: wanted {text}, got {} {:.500}",
                reply.status,
                reply.text
            );
        }
        Ok(())
    })
    .await?;
    for list in ["GET proposals", "GET rollouts", "GET rules"] {
        assert_eq!(send(&user, list, "").await?.json()?["items"], json!([]));
    }
    Ok(())
}

#[tokio::test]
async fn control_characters_in_notes_stay_text_and_reach_no_terminal() -> Result<()> {
    let (cluster, user, version) = start().await?;
    let (node, note) = (cluster.node(0), "a\u{1b}[2J\r\nforged\0\u{9b}\u{202e}\"z");
    let body = json!({"content": note.replace('\n', ""), "baseVersion": version, "note": note});
    let proposal = send(&user, PROPOSAL, &body).await?.json()?;

    let id = proposal["id"].as_str().context("no id")?;
    let prints = async |command: &str| {
        let printed = rollcall(node, &command.split(' ').collect::<Vec<_>>())
            .await?
            .ok()?;
        let is_raw = |c: char| (c.is_control() && c != '\n') || c == '\u{202e}';
        ensure!(!printed.contains(is_raw), "{command}: {printed:?}");
        Ok(printed)
    };
    for command in ["config proposal list", &format!("config proposal show {id}")] {
        let printed = prints(command).await?;
        assert!(
            printed.contains("forged") && !printed.contains("\nforged"),
            "{printed}"
        );
    }
    let rejection = format!("POST proposal/reject?name=c&id={id}");
    assert_eq!(
        send(&user, &rejection, json!({"remark": note})).await?.status,
        204
    );
    // A long poll counts as a listener for some seconds after its response.
    let poll = user.request(Method::POST, "/nacos/v1/cs/configs/listener");
    let poll = poll.form(&[("Listening-Configs", "c\u{2}DEFAULT_GROUP\u{2}\u{1}")]);
    assert_eq!(user.send(poll).await?.status, 200);
    let rollout = send(&user, ROLLOUT, &body).await?.json()?;
    assert_eq!([&proposal["note"], &rollout["note"]], [note; 2]);
    prints("config rollout promote c").await?;
    for command in ["config history c", "events"] {
        let printed = prints(command).await?;
        assert!(
            printed.contains("forged") && !printed.contains("\nforged"),
            "{printed}"
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn contents_that_multiply_or_nest_get_a_short_list_of_changed_keys() -> Result<()> {
    let (cluster, user, _) = start().await?;
    let level = |n: usize| format!("a{n}: &a{n} [{}]\n", format!("*a{},", n - 1).repeat(9));
    let multiplying = format!("a0: &a0 1\n{}", String::from_iter((1..40).map(level)));
    let nested = format!("? a{}\n: 1\n", "[0]".repeat(50_000));
    attack(cluster.node(0), 128 * MIB, async || {
        for before in [&multiplying, &nested] {
            let body = json!({"type": "yaml", "before": before, "after": before.replace(" 1\n", " 2\n")});
            let found = send(&user, "POST configuration/changed-keys?name=c", body)
                .await?
                .json()?;
            ensure!(
                found["keys"].is_array() && found.to_string().len() < 4_000,
                "{found}"
            );
        }
        Ok(())
    })
    .await
}
