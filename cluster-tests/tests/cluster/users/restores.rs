//! Which tokens and connections survive a restore.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::{operate, rollcall_with};
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{ClientOptions, Cluster, ClusterBuilder, Node};
use serde_json::json;

use crate::users::{READ, TOKEN_KEY, registration, send};

const RIGHTS: &[(&str, &str)] = &[("dev:*:*", "rw")];

fn without_users() -> ClusterBuilder {
    Cluster::builder(1)
        .flag("--auth", "on")
        .flag("--token-keys", TOKEN_KEY)
}

async fn run(node: &Node, command: &str) -> Result<String> {
    let arguments: Vec<&str> = command.split(' ').collect();
    rollcall_with(node, TOKEN_FILE, &arguments).await?.ok()
}

/// Restores a backup of `old` at `new`, and returns the report.
async fn copy(old: &Node, new: &Node) -> Result<String> {
    std::fs::write(new.dir().join("saved"), run(old, "backup -").await?)?;
    run(new, "restore saved").await
}

async fn status_of(node: &Node, token: &str) -> Result<u16> {
    Ok(node.http().with_token(token).call(READ).await?.status)
}

#[tokio::test]
async fn a_rebuilt_cluster_takes_the_tokens_that_were_valid_and_tells_go_to_retry() -> Result<()> {
    let awaiting = without_users().flag("--awaits-import", "true");
    let clusters = tokio::join!(without_users().start(), awaiting.start());
    let old = clusters.0.node(0);
    let new = clusters.1.node(0);
    let revoked = old.operator().add_user("app", RIGHTS).await?;
    operate(old, "users revoke app").await?;
    let valid = old.http().token_of("app").await?;
    operate(new, "users add rescuer").await?;
    let mut options = ClientOptions::default();
    options.setup["clientVersion"] = json!("Nacos-Go-Client:v2.3.5");
    let go = new.client_with(options).await?;
    send(&go, &valid, "InstanceRequest", registration())
        .await?
        .refused(403)?;

    let report = copy(old, new).await?;
    assert_eq!(status_of(new, &valid).await?, 200);
    assert_eq!(status_of(new, &revoked).await?, 403);
    ensure!(
        report.contains("brought back users: app\nrepeat the") && !report.contains("restart"),
        "{report}"
    );

    operate(new, "config complete").await?;
    assert_eq!(new.http().metric("rollcall_redo_requests_sent_total").await?, 1.0);
    let reset = loop {
        let push = go.next_push(SOON).await?;
        if push.kind == "ConnectResetRequest" {
            break push.json()?;
        }
    };
    ensure!(reset["serverIp"].is_null(), "{reset}");
    send(&go, &valid, "InstanceRequest", registration())
        .await?
        .accepted()?;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_merge_with_credentials_ends_only_changed_machine_tokens_and_revives_no_token_of_a_removed_user()
-> Result<()> {
    let cluster = without_users().start().await;
    let node = cluster.node(0);
    let stays = node.operator().add_user("app", RIGHTS).await?;
    let removed = node.operator().add_user("gone", RIGHTS).await?;
    let same = run(node, "tokens add same --roles app").await?;
    run(node, "tokens add other --roles app").await?;
    run(node, "backup saved").await?;
    operate(node, "users remove gone").await?;
    operate(node, "tokens remove other").await?;
    let other = run(node, "tokens add other --roles app").await?;
    let kept = node.client().await?;
    let closed = node.client().await?;
    send(&kept, same.trim(), "InstanceRequest", registration())
        .await?
        .accepted()?;
    send(&closed, other.trim(), "InstanceRequest", registration())
        .await?
        .accepted()?;

    let report = run(node, "restore --merge --with-credentials saved").await?;
    closed.stream_end(SOON).await?;
    send(&kept, same.trim(), "InstanceRequest", registration())
        .await?
        .accepted()?;
    assert_eq!(status_of(node, &stays).await?, 200);
    assert_eq!(status_of(node, &removed).await?, 403);
    for line in [
        "users: gone\n",
        "machine tokens: other\n",
        "with the password of: gone\n",
    ] {
        ensure!(report.contains(line), "{report}");
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_cluster_without_users_keeps_all_tokens_although_the_users_fill_several_requests() -> Result<()> {
    let clusters = tokio::join!(without_users().start(), without_users().start());
    let old = clusters.0.node(0);
    let new = clusters.1.node(0);
    let operator = old.operator();
    let spared = operator.add_user("app", RIGHTS).await?;
    let change = "PUT /nacos/v3/auth/user?username=app&newPassword=another-password";
    old.http().with_token(&spared).call(change).await?.json()?;
    let last = operator.add_user("user-after-all-others", RIGHTS).await?;
    let of_nacos = cluster_tests::users::signed_token(TOKEN_KEY, "user-after-all-others", u32::MAX.into())?;
    let roles = Vec::from_iter((0..60).map(|n| format!("r{n:047}"))).join(",");
    for n in 0..140 {
        operator
            .call(&format!("POST /rollcall/users?username=filler{n}&roles={roles}"))
            .await?
            .ok()?;
    }
    copy(old, new).await?;
    for token in [spared, last, of_nacos] {
        assert_eq!(status_of(new, &token).await?, 200);
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn without_the_configured_key_a_restore_says_whose_applications_to_restart() -> Result<()> {
    let (old, new) = tokio::join!(
        without_users().start(),
        Cluster::builder(1).flag("--auth", "on").start()
    );
    let token = old.node(0).operator().add_user("app", RIGHTS).await?;
    let report = copy(old.node(0), new.node(0)).await?;
    assert_eq!(status_of(new.node(0), &token).await?, 403);
    ensure!(
        report.contains("restart the applications that log in with the password of: app\n"),
        "{report}"
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_download_has_everything_unless_it_names_hashes_and_times_are_checked() -> Result<()> {
    let cluster = without_users().start().await;
    let operator = cluster.node(0).operator();
    operator.add_user("app", RIGHTS).await?;
    for (query, version) in [
        ("withHashes=true", 1),
        ("", 3),
        ("withHashes=false", 1),
        ("withHashes=true&withTimes=true&withKeys=true", 3),
        ("withHashes=true&withTimes=true", 2),
    ] {
        let request = format!("GET /rollcall/backup?{query}");
        let backup = cluster_tests::eventually("a backup", SOON, || async {
            Ok(operator.call(&request).await?.with_status(200)?.text)
        })
        .await;
        ensure!(backup.contains(&format!("\"version\":{version}")), "{backup}");
        assert_eq!(backup.contains("createdAt"), version >= 2);
    }
    let user =
        json!({"username": "a", "roles": [], "locked": false, "createdAt": 1, "tokensRevokedAt": u64::MAX});
    let request = operator.request(reqwest::Method::POST, "/rollcall/backup");
    let request = request.form(&[("lines", json!({"access": user}).to_string())]);
    operator
        .send(request)
        .await?
        .refused(400, "'tokensRevokedAt' is illegal")
}

/// PR-13, PR-14
#[tokio::test]
async fn a_merge_with_credentials_tells_of_permissions_roles_and_users_that_were_created_anew() -> Result<()>
{
    let cluster = without_users().start().await;
    let node = cluster.node(0);
    let merge_after = async |commands: &[&str]| {
        for command in commands {
            operate(node, command).await?;
        }
        run(node, "restore --merge --with-credentials saved").await
    };
    operate(node, "users add ann --roles team").await?;
    operate(node, "rights add team dev:*:* rw").await?;
    run(node, "backup saved").await?;
    let report = merge_after(&["rights remove team dev:*:* rw"]).await?;
    ensure!(
        report.contains("repeat the removals") && !report.contains(": ann"),
        "{report}"
    );
    let report = merge_after(&["roles remove ann team"]).await?;
    ensure!(
        report.contains("users: ann\n") && !report.contains("restart"),
        "{report}"
    );
    let report = merge_after(&["users remove ann", "users add ann --roles team"]).await?;
    ensure!(report.contains("with the password of: ann\n"), "{report}");
    Ok(())
}

/// UR-83. As the C# SDK, this client listens once on each connection, and reconnects when it is asked to.
#[cfg(feature = "full")]
#[tokio::test]
async fn a_c_sharp_listener_hears_again_after_an_unlock() -> Result<()> {
    let cluster = without_users().start().await;
    let node = cluster.node(0);
    let token = node.operator().add_user("app", &[("*:*:*", "r")]).await?;
    let connect_and_listen = async || {
        let mut options = ClientOptions::default();
        options.setup["clientVersion"] = json!("Nacos-CSharp-Client:v1.3.10");
        options.setup["labels"]["module"] = json!("config");
        let client = node.client_with(options).await?;
        let body =
            json!({"listen": true, "configListenContexts": [{"group": "G", "dataId": "a", "md5": ""}]});
        let answer = send(&client, &token, "ConfigBatchListenRequest", body).await?;
        anyhow::Ok((client, answer))
    };
    operate(node, "users lock app").await?;
    let (refused, answer) = connect_and_listen().await?;
    answer.refused(403)?;
    operate(node, "users unlock app").await?;
    let reset = async {
        while refused.next_push(6 * SOON).await?.kind != "ConnectResetRequest" {}
        anyhow::Ok(())
    };
    tokio::time::timeout(6 * SOON, reset).await??;
    let (listener, answer) = connect_and_listen().await?;
    answer.accepted()?;
    node.operator().eventually_publish("G", "a", "1").await;
    while listener.next_push(SOON).await?.kind != "ConfigChangeNotifyRequest" {}
    Ok(())
}
