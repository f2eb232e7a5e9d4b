//! Today's program opens the `data_dir` and the backup of each release, and serves all that `record/every_kind.py` has put in.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::{ClusterBuilder, SOON};
use cluster_tests::command_line::rollcall_with;
use cluster_tests::recording::{SINGLE_NODE, unpack};
use cluster_tests::users::{TOKEN_FILE, password_of};
use cluster_tests::{Cluster, Http, Node, binary, eventually};
use serde_json::{Value, json};

use crate::released::{
    FIRST, RELEASES, WITH_BRIDGE, WITH_NATIVE_API, WITH_SECRETS, WITH_STORE, WITH_WEBHOOKS, recorded, since,
};

const ORDERS: &str = "namespaceId=dev&groupName=SHOP&serviceName=orders";
const SHOP: &str = "tenant=dev&group=SHOP&dataId=shop.yaml";

/// A node with a copy of the `data_dir` of a release.
pub(crate) async fn upgraded(release: &str, settings: ClusterBuilder) -> Result<Cluster> {
    unpacked(&recorded(release, "data_dir.zip"), settings).await
}

pub(super) async fn unpacked(data_dir: &Path, settings: ClusterBuilder) -> Result<Cluster> {
    let cluster = settings.hold_back(0).launch();
    let node = cluster.node(0);
    unpack(data_dir, node)?;
    node.start();
    node.ready().await;
    Ok(cluster)
}

/// Whether `found` has all fields of `wanted`, and for each item of an array a matching one.
fn has(found: &Value, wanted: &Value) -> bool {
    match (found, wanted) {
        (_, Value::Object(fields)) => fields.iter().all(|(name, value)| has(&found[name], value)),
        (Value::Array(found), Value::Array(wanted)) => {
            let is_found = |item| found.iter().any(|candidate| has(candidate, item));
            found.len() == wanted.len() && wanted.iter().all(is_found)
        }
        _ => found == wanted,
    }
}

pub(super) async fn expect(http: &Http, path: &str, wanted: Value) {
    eventually(path, 3 * SOON, || async {
        let found = http.get_json(path).await?;
        ensure!(has(&found, &wanted), "{found}\nlacks\n{wanted}");
        Ok(())
    })
    .await;
}

pub(super) async fn has_operator_data(node: &Node) -> Result<()> {
    let http = node.operator();
    let dev = json!({"namespace": "dev", "namespaceShowName": "开发", "namespaceDesc": "größer"});
    expect(
        &http,
        "/nacos/v1/console/namespaces",
        json!({"data": [{"namespace": ""}, dev]}),
    )
    .await;
    expect(
        &http,
        "/rollcall/quarantine",
        json!([{"ip": "10.0.0.2", "port": 80, "reason": "sick"}]),
    )
    .await;
    let guards = json!([
        {"namespaceId": "dev", "serviceName": null, "seconds": 20},
        {"namespaceId": "dev", "serviceName": "SHOP@@orders", "seconds": 30},
    ]);
    expect(&http, "/rollcall/emptyPushGuard", guards).await;
    expect(
        &http,
        "/nacos/v1/ns/operator/switches",
        json!({"defaultPushCacheMillis": 20000}),
    )
    .await;
    // The override and the settings of the cluster wait for an instance.
    http.call(&format!(
        "POST /nacos/v1/ns/instance?{ORDERS}&ip=10.0.0.1&port=80"
    ))
    .await?
    .ok()?;
    expect(
        &http,
        &format!("/nacos/v1/ns/instance?{ORDERS}&ip=10.0.0.1&port=80"),
        json!({"weight": 3.0}),
    )
    .await;
    let cluster = json!({"healthChecker": {"type": "NONE"}, "metadata": {"rack": "r7"}});
    let service = json!({"protectThreshold": 0.25, "metadata": {"owner": "sales"}, "clusters": [cluster]});
    expect(&http, &format!("/nacos/v1/ns/service?{ORDERS}"), service).await;
    Ok(())
}

/// One instance with heartbeats and one of a connection. Another is in quarantine, and one has deregistered.
pub(super) async fn has_ephemeral_instances(node: &Node) {
    let hosts = json!({"hosts": [{"ip": "10.0.0.1", "weight": 3.0}, {"ip": "10.0.0.4"}]});
    expect(
        &node.operator(),
        &format!("/nacos/v1/ns/instance/list?{ORDERS}"),
        hosts,
    )
    .await;
}

/// `token_file` has the machine token of the recording.
pub(super) async fn has_replicated_data(node: &Node, release: &str, token_file: &str) -> Result<()> {
    let http = node.operator();
    let database = json!({"hosts": [{"ip": "127.0.0.78", "weight": 2.0, "ephemeral": false}]});
    expect(&http, "/nacos/v1/ns/instance/list?serviceName=database", database).await;
    let shop = json!({"content": "price: 2 # 元\r\n", "type": "yaml", "appName": "shop", "desc": "prices", "configTags": "a,b"});
    expect(&http, &format!("/nacos/v1/cs/configs?show=all&{SHOP}"), shop).await;
    let beta = json!({"data": {"content": "price: 3"}});
    expect(&http, &format!("/nacos/v1/cs/configs?beta=true&{SHOP}"), beta).await;
    let tagged = http
        .call(&format!("GET /nacos/v1/cs/configs?tag=canary&{SHOP}"))
        .await?;
    ensure!(tagged.text == "price: 4", "{tagged:?}");
    let encrypted = json!({"content": "c2VjcmV0", "encryptedDataKey": "a2V5"});
    expect(
        &http,
        "/nacos/v1/cs/configs?show=all&tenant=dev&group=SHOP&dataId=cipher-aes-db",
        encrypted,
    )
    .await;
    if is_since(WITH_BRIDGE, release) {
        expect(
            &http,
            "/rollcall/v1/rollout?name=stepwise",
            json!({"state": "paused", "chosen": 1, "note": "分批"}),
        )
        .await;
    }

    let orders = node.http().with_token(&node.http().token_of("orders").await?);
    orders
        .call(&format!("GET /nacos/v1/cs/configs?{SHOP}"))
        .await?
        .with_status(200)?;
    orders
        .call(&format!("DELETE /nacos/v1/cs/configs?{SHOP}"))
        .await?
        .with_status(403)?;
    node.http().token_of("nacos").await?;
    node.http()
        .log_in("locked", &password_of("locked"))
        .await?
        .with_status(403)?;
    let token = fs::read_to_string(recorded(release, token_file))?;
    let machine = node.http().with_token(token.trim());
    machine
        .call("GET /nacos/v1/ns/instance/list?serviceName=database")
        .await?
        .with_status(200)?;
    Ok(())
}

pub(super) fn is_since(first: &'static str, release: &str) -> bool {
    let mut later = RELEASES.into_iter().skip_while(|it| *it != first);
    later.any(|it| it == release)
}

/// Events with each kind of subject and of values. Those of `retired` are in a sealed segment, and the others in an open one.
async fn has_events(node: &Node) {
    let (http, by) = (node.operator(), json!({"ip": "127.0.0.1"}));
    let retired = json!([
        {"kind": "up", "cause": "registered", "by": by, "node": SINGLE_NODE, "after": {"healthy": true, "weight": 1.0}},
        {"kind": "down", "cause": "deregistered", "by": by, "subject": {"ip": "10.0.0.5", "port": 80, "cluster": "DEFAULT"}},
        {"kind": "serviceEmpty", "subject": {"type": "service"}},
    ]);
    let overrides = json!([
        {"after": {"weight": 3.0}},
        {"after": {"quarantined": true}, "reason": "sick"},
        {"after": {"guard": "30s"}, "subject": {"type": "service"}},
        {"after": {"guard": "20s"}, "subject": {"type": "namespace"}},
    ]);
    let edits = json!([{"reason": "first", "before": null}, {"reason": "第二", "kind": "configuration"}]);
    for (query, items) in [
        ("name=retired", retired),
        ("namespace=dev&kind=override", overrides),
        ("name=edited", edits),
        ("ip=10.0.0.4&kind=up", json!([{"subject": {"group": "SHOP"}}])),
    ] {
        let gaps = json!([{"reason": "nodeDown"}, {"reason": "nodeDown"}]);
        expect(
            &http,
            &format!("/rollcall/v1/events?{query}"),
            json!({"items": items, "gaps": gaps}),
        )
        .await;
    }
}

/// The override of 10.0.0.7 is gone, because the end in its note is over.
async fn has_notes_of_overrides(node: &Node) {
    let weight =
        json!({"ip": "10.0.0.6", "kind": "weight", "weight": 5.0, "reason": "größer", "by": "127.0.0.1"});
    expect(
        &node.operator(),
        "/rollcall/v1/overrides?name=stock",
        json!({"items": [weight]}),
    )
    .await;
}

async fn has_group_role(node: &Node, release: &str) {
    if is_since(WITH_BRIDGE, release) {
        let wanted = json!({"provider": "ldap", "group": "cn=shop", "role": "ROLE_VIEWER"});
        expect(
            &node.operator(),
            "/rollcall/v1/group-roles",
            json!({"items": [wanted]}),
        )
        .await;
    }
}

/// `state` is what the webhook has beside its definition.
async fn has_webhook(node: &Node, release: &str, state: Value) {
    if is_since(WITH_WEBHOOKS, release) {
        let filter = json!({"types": ["config.changed", "service.empty"], "names": ["edited", "orders"]});
        let defined =
            json!({"name": "shop", "format": "feishu", "prefix": "报警", "filter": filter, "enabled": false});
        for wanted in [defined, state] {
            expect(
                &node.operator(),
                "/rollcall/v1/webhooks",
                json!({"items": [wanted]}),
            )
            .await;
        }
    }
}

async fn has_baseline(node: &Node, release: &str) -> Result<()> {
    if is_since(WITH_SECRETS, release) {
        let md5 = "c4ca4238a0b923820dcc509a6f75849b";
        let item = json!({"name": "stepwise", "baseline": {"before": md5, "after": md5}});
        let path = "/rollcall/v1/configurations/baselines";
        expect(&node.operator(), path, json!({"items": [item]})).await;
        let group = node.dir().join("folder/public/DEFAULT_GROUP");
        fs::create_dir_all(&group)?;
        fs::write(group.join("stepwise"), "1")?;
        for flags in ["", "--source shop --revision 1"] {
            let command = format!("config apply folder --prune --dry-run --exit-code {flags}");
            let drift = rollcall_with(node, TOKEN_FILE, &Vec::from_iter(command.split_whitespace())).await?;
            ensure!(drift.code == 0 && drift.output == "1 unchanged\n", "{drift:?}");
        }
    }
    Ok(())
}

async fn has_rule_and_proposal(node: &Node, release: &str) {
    if is_since(WITH_BRIDGE, release) {
        let rule =
            json!({"pattern": "ruled:*:config/*", "rollout": {"steps": ["2"]}, "exemptRoles": ["dubbo"]});
        expect(&node.operator(), "/rollcall/v1/rules", json!({"items": [rule]})).await;
        // The proposal may have expired since the recording.
        eventually("the proposal", SOON, || async {
            let open = node.operator().get_json("/rollcall/v1/proposals").await?;
            let expired = node.operator().metric("rollcall_proposals_expired_total").await?;
            ensure!(open["items"][0]["note"] == "提议" || expired == 1.0, "{open}");
            Ok(())
        })
        .await;
    }
}

async fn has_external_users_and_ai_resources(node: &Node) {
    let http = node.operator();
    let users = json!([
        {"name": "LDAP_ann", "provider": "ldap", "groups": ["cn=shop"], "groupRoles": [{"role": "ROLE_VIEWER"}]},
        {"name": "OIDC_bob", "provider": "oidc", "groups": ["platform"], "roles": ["shop"]},
        {"name": "locked"}, {"name": "nacos"}, {"name": "orders"},
    ]);
    expect(&http, "/rollcall/v1/users", json!({"items": users})).await;
    let endpoint = json!({"address": "127.0.0.78", "port": 8000});
    let weather = json!({"version": "1.0", "toolSpec": {"tools": [{"name": "forecast"}]}, "backendEndpoints": [endpoint]});
    expect(
        &http,
        "/nacos/v3/admin/ai/mcp?mcpName=weather",
        json!({"data": weather}),
    )
    .await;
    let planner = json!({"version": "1", "url": "http://127.0.0.78:9000"});
    expect(
        &http,
        "/nacos/v3/admin/ai/a2a?agentName=planner",
        json!({"data": planner}),
    )
    .await;
}

/// Only a backup shows the id.
async fn has_bound_user(node: &Node, release: &str) -> Result<()> {
    if is_since(WITH_SECRETS, release) {
        let backup = node.operator().call("GET /rollcall/backup").await?.text;
        let is_bound = |line: &str| line.contains("LDAP_ann") && line.contains("entry id-of-ann");
        ensure!(backup.lines().any(is_bound), "{backup}");
    }
    Ok(())
}

async fn takes_the_profile(node: &Node, release: &str) -> Result<()> {
    let (home, profile) = (
        tempfile::tempdir()?,
        fs::read_to_string(recorded(release, "profile.toml"))?,
    );
    fs::create_dir(home.path().join("rollcall"))?;
    let profile = profile.replace(SINGLE_NODE, &node.address());
    fs::write(home.path().join("rollcall/default.toml"), profile)?;
    let mut command = binary::command();
    command.arg("whoami").env("XDG_CONFIG_HOME", home.path());
    let output = binary::output(command).await?;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    // The login ends 30 days after the recording.
    let is_in_use = text.starts_with("orders (shop)") && text.contains("namespace dev");
    ensure!(
        is_in_use || text.contains("the login of orders has ended"),
        "{text}"
    );
    Ok(())
}

async fn restart(node: &Node) {
    node.terminate();
    node.wait_exit(6 * SOON).await;
    node.start();
    node.ready().await;
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn the_data_dir_of_the_first_release_is_converted_once() -> Result<()> {
    let cluster = upgraded(FIRST, Cluster::builder(1)).await?;
    let node = cluster.node(0);
    has_ephemeral_instances(node).await;
    has_operator_data(node).await?;
    restart(node).await;
    has_operator_data(node).await?;

    // Guards had other keys in that release. The old key must not bring back what is removed now.
    node.http()
        .call("DELETE /rollcall/emptyPushGuard?namespaceId=dev")
        .await?
        .ok()?;
    restart(node).await;
    expect(&node.http(), "/rollcall/emptyPushGuard", json!([{"seconds": 30}])).await;
    let log = node.log();
    ensure!(log.matches("converted operator data").count() == 1, "{log}");
    Ok(())
}

#[tokio::test]
async fn each_data_dir_with_a_store_opens_whole() -> Result<()> {
    for release in since(WITH_STORE) {
        opens_whole(release).await.context(release)?;
    }
    Ok(())
}

async fn opens_whole(release: &str) -> Result<()> {
    let settings = Cluster::builder(1)
        .flag("--auth", "on")
        .flag("--events-life", "36500d");
    let cluster = upgraded(release, settings).await?;
    let node = cluster.node(0);
    if is_since(WITH_NATIVE_API, release) {
        has_events(node).await;
        has_notes_of_overrides(node).await;
        let versions = json!({"items": [{"note": "first"}, {"note": "第二"}]});
        expect(
            &node.operator(),
            "/rollcall/v1/configuration/versions?name=edited",
            versions,
        )
        .await;
        takes_the_profile(node, release).await?;
    }
    has_rule_and_proposal(node, release).await;
    has_baseline(node, release).await?;
    has_group_role(node, release).await;
    has_bound_user(node, release).await?;
    if is_since(WITH_BRIDGE, release) {
        has_external_users_and_ai_resources(node).await;
    }
    has_webhook(
        node,
        release,
        json!({"queued": 2, "lastAttempt": {"status": 404}}),
    )
    .await;
    has_ephemeral_instances(node).await;
    has_operator_data(node).await?;
    has_replicated_data(node, release, "machine.token").await?;
    // Old history goes with the next write, so this comes first.
    let command = [
        "config",
        "history",
        "shop.yaml",
        "--group",
        "SHOP",
        "--namespace",
        "dev",
    ];
    let history = rollcall_with(node, TOKEN_FILE, &command).await?.ok()?;
    ensure!(history.lines().count() >= 4, "{history}");
    let audit = node
        .operator()
        .call("GET /rollcall/audit?contains=prometheus")
        .await?;
    ensure!(audit.text.contains("POST /rollcall/tokens"), "{audit:?}");
    node.operator()
        .eventually_publish("SHOP", "new", "the store takes writes")
        .await;
    Ok(())
}

#[tokio::test]
async fn each_backup_is_restored_whole() -> Result<()> {
    for release in since(WITH_STORE) {
        is_restored_whole(release).await.context(release)?;
    }
    Ok(())
}

async fn is_restored_whole(release: &str) -> Result<()> {
    let cluster = Cluster::builder(1).flag("--auth", "on").start().await;
    let node = cluster.node(0);
    cluster.all_vote().await;
    let backup = recorded(release, "backup.jsonl");
    let restored = rollcall_with(
        node,
        TOKEN_FILE,
        &["restore", backup.to_str().context("no path")?],
    )
    .await?;
    ensure!(restored.code == 0, "{restored:?}");
    if is_since(WITH_NATIVE_API, release) {
        has_notes_of_overrides(node).await;
    }
    has_rule_and_proposal(node, release).await;
    has_baseline(node, release).await?;
    has_group_role(node, release).await;
    has_bound_user(node, release).await?;
    if is_since(WITH_BRIDGE, release) {
        has_external_users_and_ai_resources(node).await;
    }
    has_webhook(node, release, json!({"queued": 0})).await;
    has_operator_data(node).await?;
    has_replicated_data(node, release, "machine.token").await
}
