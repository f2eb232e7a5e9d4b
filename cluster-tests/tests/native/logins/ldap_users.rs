//! Which user an entry of a directory is. Nodes remember a right password, so a login after a change has another one.

use anyhow::{Result, ensure};
use cluster_tests::Cluster;
use cluster_tests::identity_providers::{BASE_DN, BIND_DN};
use futures_util::future::try_join_all;

use super::fake_directory::FakeDirectory;
use super::steps::{check_fails, logs_in_as, start};
use crate::api::Api;

#[tokio::test]
async fn a_user_is_an_entry_and_not_a_name() -> Result<()> {
    let directory = FakeDirectory::start().await?;
    let (cluster, admin) = start(Cluster::builder(1).with_ldap(&directory.url)).await?;
    let node = cluster.node(0);
    directory.set(&[
        "uid:carl|entryUUID:1",
        "uid:fay|entryUUID:2",
        r"uid:eve|entryUUID:3|memberOf:CN=Équipe \#1",
    ]);
    admin
        .ok("rollcall groups add ldap 'cn=équipe #1' ROLE_VIEWER")
        .await?;
    for (name, user) in [
        ("carl", "LDAP_carl"),
        ("fay", "LDAP_fay"),
        ("eve", "LDAP_eve ROLE_VIEWER"),
    ] {
        logs_in_as(node, (name, "password-1"), user).await?;
    }
    logs_in_as(node, ("eve", "wrong"), "").await?;
    logs_in_as(node, ("nobody", "password-1"), "").await?;
    admin
        .ok("rollcall roles add LDAP_carl ROLE_ADMIN && rollcall users lock LDAP_fay")
        .await?;

    directory.set(&[
        "uid:Carl|entryUUID:4",
        "uid:fay.new|entryUUID:2",
        "uid:eve.new|entryUUID:3",
        "uid:eve",
    ]);
    for (name, user) in [
        ("carl", ""),
        ("fay.new", ""),
        ("eve.new", "LDAP_eve"),
        ("eve", ""),
    ] {
        logs_in_as(node, (name, "password-2"), user).await?;
    }
    check_fails(&admin, "carl", "user", "LDAP_carl belongs to another account").await?;
    admin
        .run("rollcall users remove LDAP_carl")
        .await?
        .noted("restart")?;
    logs_in_as(node, ("carl", "password-2"), "LDAP_Carl").await?;
    admin
        .ok(r"rollcall groups remove ldap 'cn=\C3\89quipe \231' ROLE_VIEWER")
        .await
        .map(drop)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn the_first_login_takes_over_an_imported_user_or_a_lock() -> Result<()> {
    let directory = FakeDirectory::start().await?;
    let (cluster, admin) = start(Cluster::builder(1).with_ldap(&directory.url)).await?;
    let node = cluster.node(0);
    directory.set(&[
        "uid:WangLi|entryUUID:1",
        "uid:tom|uid:10042|entryUUID:2",
        "uid:Bo Chen|entryUUID:3",
        "uid:ann|uid:shared|entryUUID:4",
        "uid:shared|entryUUID:5",
        "uid:Left|entryUUID:6",
        "uid:Twice|entryUUID:7",
    ]);
    for name in ["wangli", "tom", "bo%20chen", "shared", "twice"] {
        node.operator()
            .call(&format!(
                "POST /rollcall/users?roles=dev&username=LDAP_{}",
                name.replace('%', "%25")
            ))
            .await?
            .ok()?;
    }
    admin
        .ok("rollcall users add LDAP_Twice --roles ROLE_VIEWER")
        .await?;
    admin
        .shows("rollcall users lock LDAP_left 2>&1", &["has never logged in"])
        .await?;
    admin
        .fails("rollcall users lock LDAP_WangLi", 1, "LDAP_wangli")
        .await?;
    for (name, user) in [
        ("wangli", "LDAP_wangli dev"),
        ("10042", "LDAP_tom dev"),
        ("Bo Chen", "LDAP_bo%20chen dev"),
        ("ann", "LDAP_ann"),
        ("left", ""),
        ("twice", "LDAP_Twice ROLE_VIEWER"),
    ] {
        logs_in_as(node, (name, "password-1"), user).await?;
    }
    check_fails(&admin, "twice", "user", "the roles of LDAP_twice do not count").await?;

    let issued = node.http().log_in("twice", "password-1").await?.json()?;
    admin.ok("rollcall roles add LDAP_Twice ROLE_ADMIN").await?;
    let token = issued["accessToken"].as_str().unwrap_or_default();
    admin
        .ok(&format!(
            "ROLLCALL_TOKEN={token} rollcall tokens add pipeline --roles ROLE_VIEWER"
        ))
        .await?;
    admin.shows("rollcall tokens", &["madeBy", "LDAP_Twice"]).await?;
    ensure!(Api::of(node).all("tokens").await?[0]["madeBy"] == "LDAP_Twice");
    for command in ["lock", "remove"] {
        admin
            .shows(
                &format!("rollcall users {command} LDAP_Twice 2>&1"),
                &["still work: pipeline"],
            )
            .await?;
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_repeated_wrong_password_is_not_sent_and_groups_without_roles_stop_nobody() -> Result<()> {
    let directory = FakeDirectory::start().await?;
    let (cluster, admin) = start(Cluster::builder(1).with_ldap(&directory.url)).await?;
    let node = cluster.node(0);
    // Each name has its own short memory of wrong passwords, so the test need not wait for its end.
    directory.set(&["uid:a|uid:b|uid:c|pwdLastSet:1"]);
    for name in ["a", "b"] {
        logs_in_as(node, (name, "old"), "").await?;
    }
    ensure!(directory.n_refused(Some("a")) == 1);
    directory.set(&["uid:a|uid:b|uid:c|pwdLastSet:2"]);
    logs_in_as(node, ("c", "old"), "").await?;
    ensure!(directory.n_refused(Some("a")) == 2);

    directory.set(&["uid:many|memberOf;range=0-1499:cn=g"]);
    logs_in_as(node, ("many", "password-1"), "LDAP_many").await?;
    admin.ok("rollcall groups add ldap cn=g ROLE_VIEWER").await?;
    node.http().log_in("many", "password-2").await?.with_status(503)?;
    check_fails(&admin, "many", "groups", "more than 1024 groups").await
}

#[tokio::test]
async fn a_wrong_password_for_searches_is_sent_twice() -> Result<()> {
    let directory = FakeDirectory::start().await?;
    let nodes = Cluster::builder(1)
        .with_login()
        .flag("--ldap-urls", &directory.url)
        .flag("--ldap-base-dn", BASE_DN)
        .flag("--ldap-bind-dn", BIND_DN);
    let (cluster, admin) = start(nodes.flag("--ldap-bind-password", "old")).await?;
    let http = &cluster.node(0).http();
    try_join_all((0..10).map(async |n| http.log_in(&format!("user{n}"), "any").await?.with_status(503)))
        .await?;
    ensure!(directory.n_refused(None) == 2);
    check_fails(&admin, "", "bind", "invalidCredentials").await
}
