//! One write, one proposal and one undo for several files, and the history of a namespace.

use anyhow::Result;
use cluster_tests::command_line::operate;
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Cluster, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use super::{PATIENCE, Space, all, shared, text};
use crate::webhooks::receiver::{Receiver, Response};

const THREE: [&str; 3] = ["a.yml", "b.yml", "c.yml"];

#[tokio::test]
async fn eight_files_take_one_proposal_and_one_approval_and_a_hotfix_stops_all_of_them() -> Result<()> {
    let space = Space::new(shared().await.node(0)).await?;
    let (ann, bob) = (space.writer().await?, space.writer().await?);
    let kept = ["1.yml", "2.yml", "3.yml", "4.yml", "5.yml", "6.yml"];
    ann.write(&[all(&kept, "v: 1\n"), vec![("gone.yml", "v: 1\n")]].concat())?;
    ann.applies("--together", 0, &["1.yml (change ", "7 created"])
        .await?;
    space.rule(json!({"review": true})).await?;

    ann.write(
        &[
            all(&kept, "v: 2\n"),
            vec![("gone.yml", ""), ("new.yml", "v: 2\n")],
        ]
        .concat(),
    )?;
    ann.applies("--together", 0, &["8 proposed"]).await?;
    let first = space.proposal().await?;
    ann.applies("--together", 0, &["8 waiting"]).await?;
    ann.write(&[("1.yml", "v: 3\n")])?;
    ann.applies("", 1, &["has several files", "--together"]).await?;
    assert_eq!(space.proposal().await?["id"], first["id"]);
    ann.applies("--together", 0, &["8 proposed"]).await?;
    let second = space.proposal().await?;
    let shown = [
        "changes 8 configurations",
        "creates new.yml",
        "removes gone.yml",
        "v: 1 -> 3",
    ];
    bob.runs(&format!("proposal show {}", second["id"]), 0, &shown)
        .await?;

    space.publish(&[("6.yml", "v: hotfix\n")]).await?;
    bob.approves(&second, 1, &["nothing is published", "6.yml"])
        .await?;
    bob.runs(
        &format!("proposal show {}", second["id"]),
        0,
        &["outdated: 6.yml"],
    )
    .await?;
    ann.applies("--together", 1, &["7 waiting, 1 in conflict"])
        .await?;
    let some = ["1.yml", "6.yml", "gone.yml", "new.yml"];
    assert_eq!(
        space.contents(&some).await?,
        ["v: 1\n", "v: hotfix\n", "v: 1\n", ""]
    );

    ann.applies("--together --overwrite 6.yml", 0, &["8 proposed"])
        .await?;
    let third = space.proposal().await?;
    for _ in 0..2 {
        bob.approves(&third, 0, &["published change", "8 configurations"])
            .await?;
    }
    assert_eq!(space.contents(&some).await?, ["v: 3\n", "v: 2\n", "", "v: 2\n"]);
    ann.applies("--together", 0, &["7 unchanged"]).await?;
    let changes = ann.shell.run("rollcall config history --json").await?.output;
    let changes: Vec<Value> = serde_json::from_str(&changes)?;
    let sizes = changes
        .iter()
        .map(|change| change["files"].as_array().map(Vec::len));
    assert_eq!(Vec::from_iter(sizes.flatten()), [8, 1, 7]);
    assert_eq!(
        (&changes[0]["author"], &changes[0]["approver"]),
        (&json!(ann.name), &json!(bob.name))
    );
    Ok(())
}

#[tokio::test]
async fn thirty_files_count_as_one_proposal_of_their_author() -> Result<()> {
    let space = Space::new(shared().await.node(1)).await?;
    let (ann, bob) = (space.user(&[("*", "r")]).await?, space.writer().await?);
    space.rule(json!({"review": true})).await?;
    let names = Vec::from_iter((0..30).map(|n| format!("{n}.yml")));
    let names = Vec::from_iter(names.iter().map(String::as_str));
    let body = space.set(&all(&names, "v: 1")).await?;
    let proposal = ann.api.post(&space.path("proposal?name=7.yml"), body).await?;
    let urgent = json!({"content": "v: 1", "baseVersion": "0"});
    let urgent = ann
        .api
        .post(&space.path("proposal?name=urgent.yml"), urgent)
        .await?;
    assert_eq!(urgent.get("files"), None);
    bob.approves(&proposal, 0, &["30 configurations"]).await?;
    assert_eq!(space.contents(&names).await?, ["v: 1"; 30]);
    Ok(())
}

#[tokio::test]
async fn one_writer_takes_a_reviewed_set_back_and_a_hotfix_stays() -> Result<()> {
    let space = Space::new(shared().await.node(2)).await?;
    let (ann, bob) = (space.writer().await?, space.writer().await?);
    let tagged = json!({"content": "v: 1", "baseVersion": "0", "tags": ["old"], "description": "kept"});
    space
        .admin
        .put(&space.path("configuration?name=c.yml"), tagged)
        .await?;
    space.publish(&all(&THREE[..2], "v: 1")).await?;
    space.rule(json!({"review": true})).await?;
    let names = ["a.yml", "b.yml", "c.yml", "d.yml"];
    let release = async |content| {
        let files = [
            ("a.yml", content),
            ("b.yml", content),
            ("c.yml", ""),
            ("d.yml", content),
        ];
        let proposal = ann
            .api
            .post(&space.path("proposal?name=a.yml"), space.set(&files).await?)
            .await?;
        let path = space.path(&format!(
            "proposal/approve?name=c.yml&id={}",
            text(&proposal["id"])?
        ));
        text(&bob.api.post(&path, json!({"digest": proposal["digest"]})).await?["change"])
    };

    let undo = format!("undo --change {}", release("v: 2").await?);
    let everywhere = space
        .node
        .operator()
        .add_user(&format!("all-{}", space.id), &[("*", "rw")])
        .await?;
    for command in [undo.clone(), undo.replace("undo", "diff --save -")] {
        let elsewhere = format!("ROLLCALL_TOKEN={everywhere} rollcall config {command} -n public");
        ann.shell.fails(&elsewhere, 1, "not in public").await?;
    }
    ann.runs(
        &undo,
        0,
        &["release 42", "took it back", &space.id, "c.yml, d.yml (removed)"],
    )
    .await?;
    let others = space
        .admin
        .all(&format!("audit?namespace=other&who={}", ann.name))
        .await?;
    assert_eq!(others, Vec::<Value>::new());
    ann.runs(&undo, 0, &["nothing to take back"]).await?;
    assert_eq!(space.contents(&names).await?, ["v: 1", "v: 1", "v: 1", ""]);
    let back = space.read("c.yml").await?;
    assert_eq!(
        (&back["tags"], &back["description"]),
        (&json!(["old"]), &json!("kept"))
    );

    let id = release("v: 3").await?;
    let undo = format!("undo --change {id}");
    space.publish(&[("b.yml", "v: hotfix")]).await?;
    ann.runs(
        &undo,
        1,
        &["nothing is undone", "b.yml (version", "hotfix", "--except"],
    )
    .await?;
    assert_eq!(space.contents(&names).await?, ["v: 3", "v: hotfix", "", "v: 3"]);
    ann.runs(&format!("{undo} --except typo.yml"), 1, &["has no file typo.yml"])
        .await?;
    ann.runs(&format!("undo b.yml --version {id}"), 1, &["has no version"])
        .await?;
    ann.runs(
        "undo a.yml",
        0,
        &["former content", "has also changed b.yml, c.yml, d.yml"],
    )
    .await?;
    ann.runs(&format!("{undo} --except b.yml"), 0, &[": c.yml, d.yml"])
        .await?;
    assert_eq!(space.contents(&names).await?, ["v: 1", "v: hotfix", "v: 1", ""]);
    Ok(())
}

#[tokio::test]
async fn a_reader_of_one_file_learns_nothing_of_the_others_and_a_writer_of_some_cannot_approve() -> Result<()>
{
    let space = Space::new(shared().await.node(0)).await?;
    let (ann, bob) = (space.writer().await?, space.writer().await?);
    let one = space.user(&[("config/own.yml", "rw")]).await?;
    let some = space.user(&[("*", "r"), ("config/own.yml", "rw")]).await?;
    let body = space
        .set(&[("hidden.yml", "hidden: 1"), ("own.yml", "v: 1")])
        .await?;
    let proposal = ann.api.post(&space.path("proposal?name=own.yml"), body).await?;
    let (id, approval) = (text(&proposal["id"])?, json!({"digest": proposal["digest"]}));
    let mut seen = String::new();
    let mut look = async |method: Method, path: String, body: Option<Value>, status: u16| {
        let reply = one.api.call(method, &path, body).await?.with_status(status)?;
        seen += &reply.text;
        anyhow::Ok(serde_json::from_str::<Value>(&reply.text)?)
    };
    let own = |path: &str| space.path(&format!("{path}?name=own.yml&id={id}"));
    let listed = look(Method::GET, space.path("proposals"), None, 200).await?;
    assert_eq!(
        (&listed["items"][0]["digest"], &listed["items"][0]["hiddenFiles"]),
        (&json!(""), &json!(1))
    );
    assert_eq!(
        look(Method::GET, own("proposal"), None, 200).await?["content"],
        "v: 1"
    );
    look(Method::POST, own("proposal/approve"), Some(approval.clone()), 403).await?;
    look(Method::POST, own("proposal/reject"), Some(json!({})), 403).await?;
    some.approves(&proposal, 1, &["permission w", "hidden.yml"])
        .await?;

    let change = text(&bob.api.post(&own("proposal/approve"), approval).await?["change"])?;
    look(Method::GET, space.path("changes"), None, 200).await?;
    assert_eq!(
        look(Method::GET, format!("change?id={change}"), None, 200).await?["hiddenFiles"],
        1
    );
    look(Method::GET, format!("changes/export?id={change}"), None, 403).await?;
    look(
        Method::POST,
        format!("change/undo?id={change}"),
        Some(json!({})),
        403,
    )
    .await?;
    let events = eventually("the events of the set", PATIENCE, || async {
        let events = json!(one.api.all(&space.path("events")).await?);
        anyhow::ensure!(events.as_array().map(Vec::len) == Some(3), "{events}");
        Ok(events.to_string())
    });
    let events = events.await;
    assert!(events.contains(&format!(r#""change":"{change}""#)), "{events}");
    seen += &events;
    seen += &one
        .runs(&format!("diff --change {change}"), 0, &["+v: 1"])
        .await?;
    seen += &one.runs(&format!("proposal show {id}"), 0, &["own.yml"]).await?;
    assert!(!seen.replace("hiddenFiles", "").contains("hidden"), "{seen}");
    assert!(!seen.contains(&text(&proposal["digest"])?));
    Ok(())
}

#[tokio::test]
async fn an_export_since_a_time_needs_a_right_in_public_if_it_names_no_namespace() -> Result<()> {
    let space = Space::new(shared().await.node(0)).await?;
    let ann = space.writer().await?;
    space.publish(&[("a.yml", "v: 1")]).await?;
    let time = text(&ann.api.get(&space.path("changes")).await?["items"][0]["time"])?;
    let export = format!("changes/export?since={time}");
    assert_eq!(
        ann.api.get(&space.path(&export)).await?["items"][0]["name"],
        "a.yml"
    );
    let unnamed = ann.api.call(Method::GET, &export, None).await?;
    unnamed.refused(403, "public:*:config/*")
}

#[tokio::test]
async fn a_set_that_breaks_a_rule_changes_nothing_and_names_the_reason() -> Result<()> {
    let space = Space::new(shared().await.node(0)).await?;
    space.publish(&all(&THREE, "v: 1")).await?;
    let stale = space.set(&all(&THREE, "v: 2")).await?["items"].take();
    space.publish(&all(&THREE[1..], "v: 1")).await?;
    let new = |name: &str, content: &str| json!({"name": name, "content": content, "baseVersion": "0"});
    let beside = |item: Value| json!([new("new.yml", "v: 1"), item]);
    let many = Vec::from_iter((0..101).map(|n| new(&n.to_string(), "x")));
    let of_mcp = json!({"group": "mcp-server", "name": "x", "content": "{}", "baseVersion": "0"});
    for (items, status, part) in [
        (
            stale,
            409,
            format!(
                "{0}/DEFAULT_GROUP/b.yml, {0}/DEFAULT_GROUP/c.yml meanwhile",
                space.id
            ),
        ),
        (json!(many), 400, "more than 100".into()),
        (json!([]), 400, "at least one".into()),
        (beside(new("new.yml", "v: 2")), 400, "stands twice".into()),
        (beside(new("large", &"x".repeat(4 << 20))), 413, "4 MiB".into()),
        (beside(new("cipher-x", "x")), 400, "is encrypted".into()),
        (beside(of_mcp), 400, "MCP server".into()),
        (
            beside(new("broken.yml", "a: [")),
            400,
            "DEFAULT_GROUP/broken.yml: ".into(),
        ),
        (
            beside(json!({"name": "none", "baseVersion": "0", "remove": true})),
            404,
            "/none: ".into(),
        ),
    ] {
        let reply = space
            .admin
            .call(
                Method::POST,
                &space.path("changes"),
                Some(json!({"items": items})),
            )
            .await?;
        assert!(
            reply.status == status && reply.text.contains(&part),
            "{part}: {reply:?}"
        );
    }
    let rule = format!("rule?pattern={}:*:config/c.yml", space.id);
    space.admin.put(&rule, json!({"review": true})).await?;
    let body = space.set(&[("new.yml", "v: 2"), ("c.yml", "v: 2")]).await?;
    let needs = space
        .admin
        .post(&space.path("changes?dryRun=true"), body.clone())
        .await?;
    assert_eq!(needs, json!({"id": null, "review": true, "rollout": false}));
    space
        .admin
        .refused(Method::POST, &space.path("changes"), Some(body), 403, "forbidden")
        .await?;
    assert_eq!(
        space.contents(&["a.yml", "c.yml", "new.yml"]).await?,
        ["v: 1", "v: 1", ""]
    );
    Ok(())
}

#[tokio::test]
async fn a_webhook_hears_once_of_a_proposal_and_of_each_file_and_the_audit_log_has_one_entry() -> Result<()> {
    let space = Space::new(shared().await.node(0)).await?;
    let (ann, bob, receiver) = (
        space.writer().await?,
        space.writer().await?,
        Receiver::start(Response::status(200)).await?,
    );
    let filter = json!({"namespaces": [space.id], "names": ["b.yml", "c.yml"]});
    let webhook = json!({"url": receiver.url(), "filter": filter});
    space
        .admin
        .post(&format!("webhook?name={}", space.id), webhook)
        .await?;
    let proposal = ann
        .api
        .post(
            &space.path("proposal?name=a.yml"),
            space.set(&all(&THREE, "v: 1")).await?,
        )
        .await?;
    bob.approves(&proposal, 0, &[]).await?;
    let received = receiver.at_least(4).await;
    let summaries = Vec::from_iter(received.iter().map(|request| request.summary()));
    let wanted = [
        "proposal.opened a.yml",
        "config.changed b.yml",
        "config.changed c.yml",
        "proposal.closed a.yml",
    ];
    assert_eq!(summaries, wanted);
    assert_eq!(received[0].json()["data"]["names"], json!(THREE));
    assert_eq!(
        received[1].json()["data"]["change"],
        space.read("a.yml").await?["version"]
    );
    let entries = space
        .admin
        .all(&format!("audit?verdict=done&who={}", bob.name))
        .await?;
    let entries = Vec::from_iter(
        entries
            .iter()
            .filter(|entry| entry["call"].to_string().contains("approve")),
    );
    std::assert_matches!(entries[..], [entry] if THREE.iter().all(|name| entry.to_string().contains(name)),
        "{entries:?}"
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_viewer_lists_the_changes_of_twenty_days_ago_with_approvers_and_keys() -> Result<()> {
    let clock = WallClock::prepare()?;
    clock.set_ahead(-20 * 86_400)?;
    let builder = (0..3).fold(Cluster::builder(3), |builder, node| builder.clock(node, &clock));
    let cluster = builder.with_login().start().await;
    cluster.all_vote().await;
    let space = Space::new(cluster.node(0)).await?;
    let (ann, bob) = (space.writer().await?, space.writer().await?);
    space.publish(&all(&THREE, "pay:\n  ttl: 1\n")).await?;
    let body = space.set(&all(&THREE, "pay:\n  ttl: 2\n")).await?;
    bob.approves(
        &ann.api.post(&space.path("proposal?name=a.yml"), body).await?,
        0,
        &[],
    )
    .await?;
    clock.set_ahead(0)?;
    space.publish(&[("today.yml", "v: 1")]).await?;

    let viewer = space.user(&[("*", "r")]).await?;
    let by = format!("by {}, approved by {}  release 42", ann.name, bob.name);
    let parts = [by.as_str(), "changed c.yml: pay.ttl", "the kept history begins"];
    assert!(
        !viewer
            .runs("history --since 21d --until 19d", 0, &parts)
            .await?
            .contains("today.yml")
    );
    assert!(
        !viewer
            .runs("history --since 19d", 0, &["created today.yml"])
            .await?
            .contains("c.yml")
    );
    assert_eq!(viewer.api.all(&space.path("changes?limit=1")).await?.len(), 3);
    let path = space.path("configuration?group=OTHER&name=e.yml");
    space
        .admin
        .put(&path, json!({"content": "v: 1", "baseVersion": "0"}))
        .await?;
    for number in 0..20 {
        space.publish(&[("today.yml", &format!("w: {number}"))]).await?;
    }
    assert!(
        !viewer
            .runs("history", 0, &["the newest 20"])
            .await?
            .contains("c.yml")
    );
    viewer.runs("history --since 21d", 0, &["c.yml"]).await?;
    viewer.runs("history -g OTHER", 0, &["e.yml"]).await?;
    viewer
        .runs("diff --since 40d --save old.json", 1, &["does not reach back"])
        .await
        .map(drop)
}

#[tokio::test]
async fn an_open_set_survives_a_backup_with_its_digest() -> Result<()> {
    let start = || Cluster::builder(1).with_login().start();
    let (old, new) = tokio::join!(start(), start());
    tokio::join!(old.all_vote(), new.all_vote());
    let space = Space::new(old.node(0)).await?;
    space.publish(&all(&THREE, "v: 1")).await?;
    let body = space
        .set(&[("a.yml", "v: 2"), ("b.yml", ""), ("d.yml", "v: 中")])
        .await?;
    let proposal = space
        .writer()
        .await?
        .api
        .post(&space.path("proposal?name=a.yml"), body)
        .await?;
    let file = old.node(0).dir().join("backup.jsonl");
    operate(old.node(0), &format!("backup {}", file.display())).await?;
    operate(new.node(0), &format!("restore --merge {}", file.display())).await?;

    let space = Space::at(new.node(0), &space.id);
    let (restored, bob) = (space.proposal().await?, space.writer().await?);
    assert_eq!(restored["digest"], proposal["digest"]);
    let copied = text(&space.read("c.yml").await?["version"])?;
    bob.runs(&format!("undo --change {copied}"), 1, &["has come from a backup"])
        .await?;
    bob.approves(&restored, 0, &["3 configurations"]).await?;
    assert_eq!(
        space.contents(&["a.yml", "b.yml", "d.yml"]).await?,
        ["v: 2", "", "v: 中"]
    );
    Ok(())
}
