//! Prompts and skills beside the other features of the store.

use anyhow::ensure;
use cluster_tests::skills::{DOWNLOAD, data_in, release, skill, upload};

use super::*;
use crate::cli::shell::Shell;

const PROMPT: &str = "/nacos/v3/client/ai/prompt?promptKey=greeting";

/// A cluster with the prompt `greeting`, the skill `pdf` and the configuration `c`, and a shell for its first node.
async fn stocked(builder: cluster_tests::ClusterBuilder) -> Result<(Cluster, Shell)> {
    let cluster = builder.start().await;
    cluster.all_vote().await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    shell
        .ok("echo needle | rollcall prompts put greeting - && echo 1 | rollcall config put c -")
        .await?;
    release(&cluster.node(0).http(), "pdf", b"\xff").await?;
    Ok((cluster, shell))
}

/// The MD5 and the data of the skill.
async fn download(node: &Node) -> Result<(String, Vec<u8>)> {
    let response = node
        .http()
        .request(Method::GET, &format!("{DOWNLOAD}?name=pdf"))
        .send()
        .await?
        .error_for_status()?;
    let md5 = response.headers()["x-nacos-skill-md5"].to_str()?.to_owned();
    Ok((md5, data_in("pdf", &response.bytes().await?)?))
}

#[tokio::test]
async fn no_command_for_configurations_sees_or_changes_them() -> Result<()> {
    let (cluster, shell) = stocked(Cluster::builder(1)).await?;
    let (node, api) = (cluster.node(0), Api::of(cluster.node(0)));
    shell
        .ok("echo needle 2 | rollcall prompts put greeting - && rollcall prompts remove greeting 0.0.2")
        .await?;
    let before = (download(node).await?, node.http().get_json(PROMPT).await?);
    for command in [
        "put pdf file",
        "remove pdf",
        "undo pdf",
        "rollback pdf 1",
        "gray put pdf file --tag t",
        "rollout start pdf file",
        "get pdf",
    ] {
        let printed = shell
            .run(&format!("echo a >file; rollcall config {command} -g '~skills'"))
            .await?;
        ensure!(
            printed.code != 0 && printed.error.contains("`rollcall skills`"),
            "{command}: {printed:?}"
        );
    }
    let publication = json!({"dataId": "pdf", "group": "~skills", "content": "a"});
    node.client()
        .await?
        .send("ConfigPublishRequest", &publication)
        .await?
        .refused(400)?;
    let proposal = json!({"content": "a", "baseVersion": "0", "note": "n"});
    api.call(Method::POST, "proposal?group=~skills&name=pdf", Some(proposal))
        .await?
        .with_status(400)?;
    let ids = Vec::from_iter((1..60).map(|id| id.to_string())).join(",");
    for request in [
        "GET /nacos/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=9",
        "GET /rollcall/v1/configurations?removed=true",
        "GET /rollcall/v1/configurations?content=needle",
    ] {
        let text = node.http().call(request).await?.with_status(200)?.text;
        ensure!(!text.contains('~'), "{request}: {text}");
    }
    assert_eq!(node.http().metric("rollcall_configurations").await?, 1.0);
    assert_eq!(api.all("namespaces").await?[0]["configurations"], 1);
    shell.ok("rollcall namespaces add copy && rollcall config export all.zip && rollcall config export --dir out '*'").await?;
    shell
        .ok("rollcall config import all.zip -n copy && rollcall config clone '*' --to-group OTHER")
        .await?;
    ensure!(
        shell
            .ok("find out -name '*pdf*' -o -name '*greeting*'")
            .await?
            .is_empty()
    );
    assert_eq!(
        each(&api.all("configurations").await?.into(), "name"),
        ["c", "c", "c"]
    );

    shell.ok("mkdir -p git/public/DEFAULT_GROUP && echo 2 >git/public/DEFAULT_GROUP/new && rollcall config apply git --prune").await?;
    let misplaced = shell
        .run("mkdir 'git/public/~skills' && echo 1 >'git/public/~skills/pdf' && rollcall config apply git")
        .await?;
    misplaced.refused("`rollcall skills`")?;
    node.http()
        .call(&format!("DELETE /nacos/v1/cs/configs?delType=ids&ids={ids}"))
        .await?
        .with_status(200)?;
    assert_eq!(
        (download(node).await?, node.http().get_json(PROMPT).await?),
        before
    );
    shell
        .ok("rollcall namespaces add dev && echo a | rollcall prompts put a - -n dev")
        .await?;
    shell
        .fails(
            "rollcall namespaces remove dev",
            1,
            "remove its prompts and skills first",
        )
        .await?;
    shell
        .fails("rollcall prompts show a stabel -n dev", 1, "no label `stabel`")
        .await?;
    // These names stay ordinary groups, as in 0.7.0.
    shell
        .ok("rollcall config put pdf file -g rollcall-skill && rollcall config undo pdf -g rollcall-skill")
        .await?;
    shell
        .shows("rollcall events", &["~skill-versions", "pdf:0.0.1", "~prompts"])
        .await
}

#[tokio::test]
async fn a_rule_for_rollouts_refuses_each_write_but_for_an_override() -> Result<()> {
    let (cluster, shell) = stocked(Cluster::builder(1)).await?;
    let http = cluster.node(0).http();
    Api::of(cluster.node(0))
        .put("rule?pattern=*", json!({"rollout": {}}))
        .await?;
    let reason = "the rule *:*:config/* asks for a review or a rollout, which prompts and skills cannot have";
    http.send(upload(&http, "", &skill("new", b"")?))
        .await?
        .refused(403, reason)?;
    for command in [
        "echo 2 | rollcall prompts put greeting -",
        "rollcall skills remove pdf --all",
    ] {
        shell.fails(command, 1, reason).await?;
        shell.ok(&format!("{command} --override-rule urgent")).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_backup_brings_all_back_with_the_same_md5() -> Result<()> {
    let (cluster, shell) = stocked(Cluster::builder(1)).await?;
    let (http, empty) = (cluster.node(0).http(), Cluster::start(1).await);
    http.send(upload(&http, "", &skill("pdf", b"draft")?))
        .await?
        .json()?;
    shell
        .ok("rollcall skills label pdf stable 0.0.1 && rollcall backup saved")
        .await?;
    empty.all_vote().await;
    let there = format!("--node {}", empty.node(0).address());
    shell.ok(&format!("rollcall restore saved {there}")).await?;
    assert_eq!(download(empty.node(0)).await?, download(cluster.node(0)).await?);
    for command in ["skills show pdf 0.0.2", "prompts show greeting"] {
        let command = format!("rollcall {command}");
        assert_eq!(
            shell.json(&format!("{command} {there}")).await?,
            shell.json(&command).await?
        );
    }

    // A manifest whose content is lost gives no 404.
    let saved = std::fs::read_to_string(shell.home().join("saved"))?;
    let manifest = saved
        .lines()
        .find(|line| line.contains("\"~skills\""))
        .unwrap_or_default();
    shell.ok("rollcall skills remove pdf --all").await?;
    let restore = http
        .request(Method::POST, "/rollcall/backup")
        .header("content-type", "application/x-ndjson");
    http.send(restore.body(format!("{manifest}\n")))
        .await?
        .with_status(200)?;
    http.call(&format!("GET {DOWNLOAD}?name=pdf"))
        .await?
        .refused(503, "missing or damaged")?;
    shell.ok("rollcall restore saved --merge").await?;
    assert_eq!(download(cluster.node(0)).await?.1, b"\xff");
    Ok(())
}

#[tokio::test]
async fn without_a_quorum_a_node_serves_what_it_has_and_tells_nobody_to_drop_or_replace_anything()
-> Result<()> {
    let (cluster, _) = stocked(Cluster::builder(3)).await?;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let (md5, data) = download(node).await?;
    cluster.nodes()[1..].iter().for_each(Node::kill);
    let missing = format!("GET {DOWNLOAD}?name=other");
    eventually("the loss of the quorum", SOON, || async {
        http.call(&missing).await?.with_status(503)
    })
    .await;
    let (skill, prompt) = (format!("{DOWNLOAD}?name=pdf"), PROMPT);
    let calls = [
        (format!("{skill}&md5={md5}"), 304),
        (format!("{skill}&md5=of-a-version-that-the-others-have"), 503),
        (format!("{skill}&label=new"), 503),
        (format!("{skill}&version=0.0.2"), 503),
        (prompt.into(), 200),
        (format!("{prompt}&label=new"), 503),
        ("/nacos/v3/admin/ai/skills?skillName=pdf".into(), 200),
        ("/nacos/v3/admin/ai/skills?skillName=other".into(), 503),
        ("/nacos/v3/admin/ai/skills/list?skillName=other".into(), 503),
        ("/nacos/v3/client/ai/mcp?mcpName=other".into(), 503),
    ];
    let check =
        async |(path, status): &(String, u16)| http.call(&format!("GET {path}")).await?.with_status(*status);
    futures_util::future::try_join_all(calls.iter().map(check)).await?;
    assert_eq!(download(node).await?, (md5, data));
    Ok(())
}

#[tokio::test]
async fn a_cluster_that_awaits_an_import_says_nothing_is_missing() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--awaits-import", "true").launch();
    let http = cluster.node(0).http();
    let call = || http.call("GET /nacos/v3/client/ai/skills?name=pdf");
    eventually("the reason", SOON, || async {
        call().await?.refused(503, "config complete")
    })
    .await;
    Ok(())
}

/// Overwrites a draft of `n_bytes` fifty times, beside a history that has room for few of them.
#[cfg(feature = "full")]
async fn overwrite_drafts(n_bytes: usize) -> Result<()> {
    let (cluster, shell) = stocked(Cluster::builder(3).flag("--history-size", "1MiB")).await?;
    let (http, api) = (cluster.node(0).http(), Api::of(cluster.node(0)));
    shell
        .ok("for n in 2 3 4; do echo $n | rollcall config put c -; done")
        .await?;
    let n_elections = || {
        cluster
            .node(0)
            .log()
            .matches("the leader of the store has changed")
            .count()
    };
    let before = (api.all("configuration/versions?name=c").await?, n_elections());
    for seed in 0..50 {
        let request = upload(
            &http,
            "overwrite=true",
            &skill("pdf", &cluster_tests::skills::noise(seed, n_bytes))?,
        );
        http.send(request.timeout(std::time::Duration::from_mins(1)))
            .await?
            .json()?;
    }
    let used = http.metric("rollcall_history_used_ratio").await?;
    ensure!(used < 0.1, "the uploads fill {used} of the history");
    assert_eq!(
        (api.all("configuration/versions?name=c").await?, n_elections()),
        before
    );
    shell.ok("rollcall config undo c").await?;
    cluster_tests::replicas::found_equal(&cluster).await;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn overwritten_drafts_cost_no_configuration_its_history() -> Result<()> {
    overwrite_drafts(64 << 10).await
}

#[cfg(feature = "all")]
#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn drafts_at_the_limit_cause_no_election() -> Result<()> {
    overwrite_drafts((4 << 20) - 8192).await
}
