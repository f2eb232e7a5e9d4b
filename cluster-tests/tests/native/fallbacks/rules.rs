//! The administration of fallback rules: commands, refusals, rights, backups and restarts.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::model::unique;
use cluster_tests::{Cluster, Instance, Node, Service, eventually};
use reqwest::Method;
use serde_json::json;

use super::{fall_back, new_namespace};
use crate::api::{Api, OPEN, with_logins};
use crate::cli::shell::{PATIENCE, Shell};

const LENT: &[&str] = &["127.0.0.1:81"];
const EMPTY: &[&str] = &[];

fn stock(namespace: &str) -> Service {
    Service::new("stock").namespace(namespace)
}

async fn register(node: &Node, service: &Service) -> Result<()> {
    node.http()
        .register(service, &Instance::at("127.0.0.1", 81).patient())
        .await?
        .ok()
}

#[tokio::test]
async fn the_commands_show_whose_lists_change_and_a_dry_run_changes_none() -> Result<()> {
    let cluster = OPEN.get().await;
    let node = cluster.node(0);
    let (shell, own) = Shell::in_own_namespace(node).await?;
    let dev = unique("dev");
    Api::of(node)
        .post(
            &format!("namespace?namespace={dev}"),
            json!({"name": format!("name-{dev}")}),
        )
        .await?;
    let set = format!("rollcall fallbacks set --to name-{dev}");
    shell
        .fails(
            &format!("{set} --dry-run"),
            0,
            &format!("the source {dev} has no instance"),
        )
        .await?;
    register(node, &stock(&dev)).await?;
    for namespace in [&own, &dev] {
        register(node, &Service::new("gateway").namespace(namespace)).await?;
    }
    let change = format!("{own}/DEFAULT_GROUP/stock none {dev}/DEFAULT_GROUP/stock 1");
    let duplicate = format!("one service: {own}/DEFAULT_GROUP/gateway, {dev}/DEFAULT_GROUP/gateway");
    shell
        .shows(
            &format!("{set} --dry-run"),
            &[&change, &duplicate, "whoever may read", "1 list would change"],
        )
        .await?;
    node.http().list(&stock(&own)).await?.expect(EMPTY)?;

    assert_eq!(shell.json(&set).await?["changeCount"], 1);
    node.http().list(&stock(&own)).await?.expect(LENT)?;
    cluster.eventually_listed(&stock(&own), LENT).await;
    let replacement = shell.json(&format!("{set} --min-instances 2")).await?;
    assert_eq!(
        [
            &replacement["replaced"]["minInstances"],
            &replacement["changeCount"]
        ],
        [1, 0]
    );
    shell
        .shows(
            "rollcall fallbacks set stok --none --dry-run",
            &["check the name"],
        )
        .await?;
    shell
        .shows(
            "rollcall fallbacks set 'st*' --none",
            &["Go and Python clients ignore"],
        )
        .await?;
    shell
        .shows("rollcall why stock", &["st* lets it borrow nothing"])
        .await?;
    shell
        .shows(
            "rollcall fallbacks list -A",
            &[&format!("{own} * * {dev} 2\n{own} * st* none")],
        )
        .await?;
    shell
        .shows(
            "rollcall fallbacks remove 'st*' --dry-run",
            &[&change, "would remove"],
        )
        .await?;
    node.http().list(&stock(&own)).await?.expect(EMPTY)?;
    shell.ok("rollcall fallbacks remove 'st*'").await?;
    node.http().list(&stock(&own)).await?.expect(LENT)?;
    shell.ok("rollcall fallbacks remove").await?;
    cluster.eventually_listed(&stock(&own), EMPTY).await;
    shell
        .fails("rollcall fallbacks remove", 1, "there is no fallback rule")
        .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_bad_rule_is_refused_with_its_cause_and_changes_nothing() -> Result<()> {
    let cluster = OPEN.get().await;
    let node = cluster.node(0);
    let (shell, own) = Shell::in_own_namespace(node).await?;
    let prod = unique("prod");
    let many: Vec<_> = (0..17).map(|group| format!("--to public/G{group}")).collect();
    let shell = shell
        .with("OWN", &own)
        .with("PROD", &prod)
        .with("MANY", &many.join(" "));
    shell.ok("rollcall namespaces add $PROD --production").await?;
    let rule = fall_back(&Api::of(node), &own, "public").await?["rule"].take();
    for (arguments, cause) in [
        ("--to $OWN", "own place"),
        ("-g G --to $OWN", "own place"),
        ("-g G --to $OWN/G", "/G\": it is the rule's own place"),
        ("--to public --to public", "\"public\": it repeats"),
        ("-g G --to public --to public/G", "\"public/G\": it repeats"),
        ("'a*b' --to public", "\"a*b\" has a * before its end"),
        ("'a b' --to public", "service: no leading @"),
        ("-g 'G*' --to public", "group: only"),
        ("--to public/G/a", "\"public/G/a\": group: only"),
        ("--to /G", "must not be blank"),
        ("'' --to public", "must not be blank"),
        ("--none --to public", "cannot be used with"),
        ("", "--none"),
        ("--to mistyped-source", "no namespace mistyped-source"),
        ("-n mistyped-caller --none", "no namespace mistyped-caller"),
        ("--to public --min-instances 0", "1 to 100000"),
        ("--to public --min-instances 100001", "1 to 100000"),
        ("$MANY", "at most 16"),
        ("--to $PROD", "--force"),
        ("-n $PROD --to $OWN", "--force"),
    ] {
        let printed = shell.run(&format!("rollcall fallbacks set {arguments}")).await?;
        ensure!(
            printed.code != 0 && printed.error.contains(cause),
            "{arguments}: {printed:?}"
        );
    }
    assert_eq!(shell.json("rollcall fallbacks list").await?, json!([rule]));
    shell
        .shows("rollcall fallbacks set --to $PROD --force", &["it replaces"])
        .await?;
    shell.ok("rollcall fallbacks remove").await.map(drop)
}

#[tokio::test]
async fn no_api_removes_a_namespace_that_a_rule_names() -> Result<()> {
    let cluster = OPEN.get().await;
    let node = cluster.node(0);
    let api = Api::of(node);
    let own = new_namespace(&api, "own").await?;
    let dev = new_namespace(&api, "dev").await?;
    fall_back(&api, &own, &dev).await?;
    for id in [&own, &dev] {
        let cause = format!("the fallback rule {own}/*/* names the namespace {id}");
        for (path, status) in [
            ("rollcall/v1/namespace?namespace", 409),
            ("nacos/v1/console/namespaces?namespaceId", 400),
            ("nacos/v2/console/namespace?namespaceId", 400),
            ("nacos/v3/admin/core/namespace?namespaceId", 400),
            ("nacos/v3/console/core/namespace?namespaceId", 400),
        ] {
            let reply = node.operator().call(&format!("DELETE /{path}={id}")).await?;
            ensure!(
                reply.status == status && reply.text.contains(&cause),
                "{path}: {reply:?}"
            );
        }
    }
    // As in Nacos, removing the default namespace has no effect and no error.
    fall_back(&api, &own, "public").await?;
    node.operator()
        .call("DELETE /nacos/v1/console/namespaces?namespaceId=public")
        .await?
        .with_status(200)?;
    api.delete(&format!("fallback?namespace={own}")).await?;
    for id in [own, dev] {
        api.delete(&format!("namespace?namespace={id}")).await?;
    }
    Ok(())
}

#[tokio::test]
async fn only_administrators_change_rules_and_the_audit_log_has_each_change() -> Result<()> {
    let node = with_logins().await.node(0);
    let api = Api::of(node);
    let own = new_namespace(&api, "own").await?;
    let dev = new_namespace(&api, "dev").await?;
    let rule = fall_back(&api, &own, &dev).await?["rule"].take();
    fall_back(&api, &dev, &own).await?;
    let token = node
        .operator()
        .add_user(&unique("user"), &[(&format!("{own}:*:*"), "rw")])
        .await?;
    let user = api.with_token(&token);
    assert_eq!(user.get("fallbacks").await?["items"], json!([rule]));
    let path = format!("fallback?namespace={own}");
    user.refused(Method::PUT, &path, Some(json!({"sources": []})), 403, "forbidden")
        .await?;
    user.refused(Method::DELETE, &path, None, 403, "forbidden")
        .await?;
    api.delete(&format!("{path}&dryRun=true")).await?;
    api.delete(&path).await?;
    eventually("the audit entries", SOON, || async {
        let entries = api.all(&format!("audit?text={own}")).await?;
        let changes: Vec<_> = entries.iter().map(|entry| &entry["changes"][0]).collect();
        for side in ["before", "after"] {
            ensure!(
                changes.iter().filter(|change| change[side] == rule).count() == 1,
                "{entries:?}"
            );
        }
        Ok(())
    })
    .await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_backup_has_the_rules_and_a_restore_checks_them() -> Result<()> {
    let source = Cluster::start(1).await;
    let target = Cluster::start(1).await;
    source.all_vote().await;
    target.all_vote().await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &source.node(0).address());
    let items = async || {
        shell
            .ok("rm -f saved; rollcall backup saved &>log && sed '1d;$d' saved")
            .await
    };
    // Nobody creates this namespace, so the target knows it only from the rule.
    register(source.node(0), &stock("dev").group("SHOP")).await?;
    assert_eq!(items().await?, "");
    shell
        .ok("rollcall fallbacks set 'st*' -g G --to dev/SHOP --min-instances 3")
        .await?;
    let line = r#"{"fallback":{"namespace":"public","group":"G","service":"st*","sources":[{"namespace":"dev","group":"SHOP"}],"minInstances":3}}"#;
    assert_eq!(items().await?.trim_end(), line);

    let http = target.node(0).operator();
    let wrong = http
        .request(Method::POST, "/rollcall/backup")
        .header("content-type", "application/x-ndjson");
    let reply = http.send(wrong.body(line.replace("st*", "s*t"))).await?;
    ensure!(
        reply.status == 400 && reply.text.contains("before its end"),
        "{reply:?}"
    );
    let there = format!("--node {}", target.node(0).address());
    shell
        .shows(&format!("rollcall restore saved {there}"), &[])
        .await?;
    let list = "rollcall fallbacks list";
    assert_eq!(
        shell.json(&format!("{list} {there}")).await?,
        shell.json(list).await?
    );
    shell
        .shows(&format!("rollcall namespaces {there}"), &["dev"])
        .await?;
    shell.ok("rollcall fallbacks remove 'G@@st*'").await?;
    assert_eq!(items().await?, "");
    Ok(())
}

/// Three nodes, and a namespace that borrows the persistent service `stock` from `public`.
async fn borrowing_cluster(gate_limit: &str) -> Result<(Cluster, String)> {
    let cluster = Cluster::builder(3).flag("--gate-limit", gate_limit).start().await;
    cluster.all_vote().await;
    let api = Api::of(cluster.node(0));
    api.post("service?name=stock", json!({"persistent": true}))
        .await?;
    api.put("service/check?name=stock", json!({"kind": "none"}))
        .await?;
    api.post("instance?name=stock", json!({"ip": "127.0.0.1", "port": 81}))
        .await?;
    let own = new_namespace(&api, "own").await?;
    eventually("the rule", SOON, || fall_back(&api, &own, "public")).await;
    cluster.eventually_listed(&stock(&own), LENT).await;
    Ok((cluster, own))
}

async fn first_list(node: &Node, namespace: &str) -> Vec<String> {
    eventually("a list", 3 * PATIENCE, || async {
        node.http().list(&stock(namespace)).await
    })
    .await
    .addresses()
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_first_list_of_a_node_without_a_leader_follows_the_rules_on_its_disk() -> Result<()> {
    let (cluster, own) = borrowing_cluster("20s").await?;
    for node in cluster.nodes() {
        node.terminate();
        node.wait_exit(PATIENCE).await;
    }
    let node = cluster.node(1);
    node.start();
    assert_eq!(first_list(node, &own).await, LENT);
    let path = format!("fallback?namespace={own}");
    Api::of(node)
        .refused(Method::DELETE, &path, None, 503, "unavailable")
        .await?;
    node.http().list(&stock(&own)).await?.expect(LENT)
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_snapshot_replaces_the_rules_of_a_member_that_is_far_behind() -> Result<()> {
    // A slow machine needs more than the default limit for the snapshot.
    let (cluster, former) = borrowing_cluster("3m").await?;
    let late = cluster.node(2);
    late.terminate();
    late.wait_exit(PATIENCE).await;
    let api = Api::of(cluster.node(0));
    let own = new_namespace(&api, "own").await?;
    eventually("the rule", PATIENCE, || fall_back(&api, &own, "public")).await;
    api.delete(&format!("fallback?namespace={former}")).await?;
    // A snapshot is due after 64 MiB, and leaves 200 entries in the log.
    let http = cluster.node(0).http();
    for (number, size) in [1 << 20; 60]
        .into_iter()
        .chain([1; 200])
        .chain([1 << 20; 6])
        .enumerate()
    {
        http.eventually_publish("G", &format!("filler-{number}"), &"x".repeat(size))
            .await;
    }
    for node in &cluster.nodes()[..2] {
        eventually("a shortened log", PATIENCE, || async {
            let bytes = node.http().metric("rollcall_replicated_log_bytes").await?;
            ensure!(bytes < 60e6, "{bytes}");
            Ok(())
        })
        .await;
    }
    late.start();
    assert_eq!(first_list(late, &own).await, LENT);
    late.http().list(&stock(&former)).await?.expect(EMPTY)?;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &late.address());
    shell.shows("rollcall verify", &[]).await
}
