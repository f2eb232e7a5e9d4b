//! Which node a command asks and as who: addresses, failover, TLS, logins and profiles.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;

use anyhow::{Context, Result, ensure};
use cluster_tests::model::unique;
use cluster_tests::ports::Block;
use cluster_tests::tls_cluster::TlsCluster;
use cluster_tests::users::{ADMIN_PASSWORD, password_of};
use cluster_tests::wait::try_eventually;
use cluster_tests::{Cluster, Node};
use reqwest::Method;
use serde_json::json;

use super::shell::{PATIENCE, Shell};
use crate::api::{Api, OPEN, with_logins};

const PROFILE: &str = ".config/rollcall/default.toml";

#[cfg(feature = "full")]
#[tokio::test]
async fn old_and_new_commands_pass_over_a_dead_and_a_hanging_node() -> Result<()> {
    let (cluster, block) = (OPEN.get().await, Block::claim(1));
    let (dead, hanging) = (block.place(0).address(), TcpListener::bind("127.0.0.1:0")?);
    let nodes = format!(
        "{dead},http://{},http://{}/",
        hanging.local_addr()?,
        cluster.node(1).address()
    );
    let (shell, id) = (Shell::new()?.with("ROLLCALL_NODE", &nodes), unique("failover"));
    for (line, text) in [
        (format!("rollcall namespaces add {id}"), "created"),
        (
            format!("echo 1 | rollcall config put a - -n {id}; rollcall config get a -n {id}"),
            "1\n",
        ),
        ("rollcall members".into(), "leader"),
        ("rollcall store".into(), "leader: "),
        ("rollcall users list".into(), "username"),
        ("rollcall backup saved --with-hashes".into(), "saved"),
        ("rollcall settings".into(), "members = "),
    ] {
        shell.shows(&line, &[text]).await?;
    }
    shell
        .fails("rollcall restore saved", 1, "the cluster has data already")
        .await?;
    shell
        .fails("rollcall health", 1, &format!("{dead} does not answer"))
        .await?;
    shell
        .ok(&format!("rollcall --node {} health", cluster.node(2).address()))
        .await?;
    shell
        .fails(
            &format!("rollcall services --node {dead}"),
            1,
            &format!("http://{dead} does not answer"),
        )
        .await?;
    shell
        .fails(
            "ROLLCALL_NODE=nowhere rollcall services",
            64,
            "ROLLCALL_NODE: \"nowhere\" is no address",
        )
        .await
}

#[tokio::test]
async fn a_typo_in_the_member_file_stops_only_the_check_of_the_settings() -> Result<()> {
    let address: std::net::SocketAddr = OPEN.get().await.node(0).address().parse()?;
    let shell = Shell::new()?;
    let settings = format!(
        "bind = '{}'\nport = {}\nmember_file = 'members'\n",
        address.ip(),
        address.port()
    );
    fs::write(shell.home().join("node.toml"), settings)?;
    fs::write(
        shell.home().join("members"),
        format!("{address}\n127.0.0.1:88x48\n"),
    )?;
    for command in ["backup saved", "health", "members"] {
        shell
            .ok(&format!("rollcall {command} --config node.toml 2>&1"))
            .await?;
    }
    shell
        .fails("rollcall settings --config node.toml", 64, "line 2")
        .await
}

#[tokio::test]
async fn another_context_path_needs_no_flag() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--context-path", "/registry").launch();
    let (address, shell) = (cluster.node(0).address(), Shell::new()?);
    shell
        .shows(&format!("rollcall health --node {address}"), &[])
        .await?;
    shell
        .ok(&format!("echo 1 | rollcall config put a - --node {address}"))
        .await?;
    ensure!(
        shell
            .ok(&format!(
                "rollcall config get a --node http://{address}/registry/"
            ))
            .await?
            == "1\n"
    );
    shell
        .fails(
            &format!("rollcall services --node http://{address}/nacos"),
            1,
            "the URL has a wrong path",
        )
        .await
}

/// A new user who may use the namespace of the same name, and a shell that has logged in at this node.
async fn logged_in(node: &Node) -> Result<(Shell, String)> {
    let (shell, user) = (Shell::new()?, unique("ann"));
    node.operator()
        .add_user(&user, &[(&format!("{user}:*:*"), "rw")])
        .await?;
    let login = format!(
        "rollcall login --node {} --user {user} -n {user} --password-file -",
        node.address()
    );
    let said = shell
        .ok(&format!(
            "printf '\\xef\\xbb\\xbf{}\\r\\n' | {login}",
            password_of(&user)
        ))
        .await?;
    ensure!(said.starts_with(&format!("{user} ({user}) at ")), "{said}");
    Ok((shell, user))
}

fn saved(shell: &Shell, key: &str) -> Result<String> {
    let profile: toml::Table = fs::read_to_string(shell.home().join(PROFILE))?.parse()?;
    Ok(profile["login"][key].as_str().context("no text")?.to_owned())
}

#[tokio::test]
async fn a_profile_is_private_has_no_password_and_serves_only_its_own_nodes() -> Result<()> {
    let cluster = with_logins().await;
    let (shell, user) = logged_in(cluster.node(0)).await?;
    let (path, other) = (shell.home().join(PROFILE), cluster.node(1).address());
    ensure!(fs::metadata(&path)?.permissions().mode() & 0o777 == 0o600);
    ensure!(!fs::read_to_string(&path)?.contains(&password_of(&user)));
    let _job = shell.register("orders 10.28.1.1:80").await?;
    ensure!(shell.json("rollcall instances orders").await?[0]["namespace"] == user);
    shell
        .fails(
            "rollcall switches set pushEnabled false",
            1,
            "needs the role ROLE_OPERATOR",
        )
        .await?;
    shell
        .fails(
            &format!("rollcall services --node {other}"),
            1,
            "has no token: run `rollcall login`",
        )
        .await?;
    shell
        .shows(
            &format!("rollcall services --node {other} --profile default"),
            &["orders"],
        )
        .await?;
    let ip = cluster.node(0).http_address().ip();
    shell
        .fails(&format!("rollcall services --bind {ip}"), 1, "has no token")
        .await?;
    shell
        .fails("rollcall services --profile typo", 64, "there is no profile typo")
        .await?;
    shell
        .fails("rollcall services --profile ../a", 64, "no name of a profile")
        .await?;

    // As an editor on Windows saves it.
    fs::write(
        &path,
        format!("\u{feff}{}", fs::read_to_string(&path)?.replace('\n', "\r\n")),
    )?;
    shell.shows("rollcall whoami", &[&user]).await?;
    fs::write(&path, "nodes = [\"a:1\"]\ntoken = sesame")?;
    let damaged = shell.run("rollcall services").await?;
    damaged.refused("is no profile, see its line 2")?;
    ensure!(!damaged.error.contains("sesame"));
    shell.ok("rollcall logout").await?;
    ensure!(!path.exists());
    shell
        .fails("rollcall logout", 1, "there is no profile default")
        .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn credentials_may_come_with_a_single_command() -> Result<()> {
    let node = with_logins().await.node(0);
    let (shell, name) = (Shell::new()?.with("ROLLCALL_NODE", &node.address()), unique("ci"));
    let line = format!(
        "ROLLCALL_PASSWORD={ADMIN_PASSWORD} rollcall tokens add {name} --roles ROLE_VIEWER --user nacos"
    );
    shell.ok(&format!("{line} >token")).await?;
    shell
        .shows("ROLLCALL_TOKEN=$(cat token) rollcall whoami", &[&name])
        .await?;
    shell
        .fails("rollcall users --user nacos", 1, "Set ROLLCALL_PASSWORD")
        .await?;
    shell
        .fails(
            &format!("ROLLCALL_PASSWORD=wrong rollcall login --user {name}"),
            1,
            "is refused",
        )
        .await?;
    shell
        .fails(
            "ROLLCALL_TOKEN=wrong rollcall login",
            1,
            "does not accept the token",
        )
        .await?;
    shell.fails("rollcall login", 64, "name the user").await?;
    ensure!(!shell.home().join(PROFILE).exists());
    shell
        .ok("rollcall login --profile ci --operator-token-file token; rm token")
        .await?;
    shell
        .shows("rollcall --profile ci whoami", &[&name, "profile ci"])
        .await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn tokens_are_renewed_also_for_a_running_command_until_the_user_is_revoked() -> Result<()> {
    let cluster = Cluster::builder(1)
        .with_login()
        .flag("--token-life", "3s")
        .start()
        .await;
    let (node, api) = (cluster.node(0), Api::anonymous(cluster.node(0)));
    let (shell, user) = logged_in(node).await?;
    shell
        .ok(&format!(
            "rollcall namespaces add {user} --operator-token-file {}/data/operator.token",
            node.dir().display()
        ))
        .await?;
    let watch = shell.start("rollcall config watch a")?;
    watch.prints("does not exist").await?;
    let first = api.with_token(&saved(&shell, "token")?);
    try_eventually(PATIENCE, || {
        first.refused(Method::GET, "namespaces", None, 401, "unauthenticated")
    })
    .await?;
    shell.ok("echo renewed | rollcall config put a -").await?;
    watch.prints("renewed\n").await?;
    drop(watch);

    let refresh = saved(&shell, "refresh_token")?;
    api.with_token(&refresh)
        .refused(Method::GET, "namespaces", None, 401, "unauthenticated")
        .await?;
    let token = api
        .post("session/token", json!({"refreshToken": refresh}))
        .await?["token"]
        .clone();
    api.refused(
        Method::POST,
        "session/token",
        Some(json!({"refreshToken": token})),
        401,
        "unauthenticated",
    )
    .await?;
    node.operator()
        .call(&format!("PUT /rollcall/users?username={user}&revokeTokens=true"))
        .await?
        .ok()?;
    shell.fails("rollcall services", 1, "has ended").await?;
    // The profile still knows the node and the user.
    shell
        .ok(&format!(
            "ROLLCALL_PASSWORD={} rollcall login",
            password_of(&user)
        ))
        .await?;
    let body = json!({"refreshToken": saved(&shell, "refresh_token")?});
    node.operator()
        .call(&format!(
            "PUT /rollcall/users?username={user}&password=new&revokeTokens=false"
        ))
        .await?
        .ok()?;
    api.refused(Method::POST, "session/token", Some(body), 401, "unauthenticated")
        .await
        .map(drop)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_profile_keeps_the_ca_for_all_commands_and_for_the_client_library() -> Result<()> {
    let (tls, shell) = (TlsCluster::start(1, &[]).await?, Shell::new()?);
    fs::copy(tls.authority.file(), shell.home().join("ca.pem"))?;
    let login = format!("rollcall login --node https://{}", tls.node(0).address());
    shell.fails(&login, 1, "--tls-authority").await?;
    shell.ok(&format!("{login} --tls-authority ca.pem")).await?;
    let _job = shell.register("orders 10.28.1.2:80").await?;
    shell
        .shows(
            "cd bin; rollcall health && rollcall instances orders",
            &["10.28.1.2:80"],
        )
        .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn verify_finds_stores_with_other_configurations() -> Result<()> {
    let (one, other) = tokio::join!(Cluster::start(1), Cluster::start(1));
    let (shell, nodes) = (
        Shell::new()?,
        [&one, &other].map(|cluster| cluster.node(0).address()),
    );
    let verify = format!("rollcall verify {} http://{} --patience 0", nodes[0], nodes[1]);
    for (cluster, text) in [(&one, "1"), (&other, "2")] {
        cluster.node(0).http().eventually_publish("G", "a", text).await;
    }
    let printed = shell.run(&verify).await?;
    ensure!(
        printed.code == 1
            && printed
                .output
                .contains("differs: the configurations of namespace public"),
        "{printed:?}"
    );
    other.node(0).http().eventually_publish("G", "a", "1").await;
    shell.shows(&verify, &["all nodes agree"]).await?;
    shell
        .ok(&format!(
            "rollcall rights add shop 'public:*:*' r --node {}",
            nodes[0]
        ))
        .await?;
    let printed = shell.run(&verify).await?;
    ensure!(
        printed.code == 1 && printed.output.contains("differs: users and their rights"),
        "{printed:?}"
    );
    shell
        .fails(
            &format!("rollcall verify {0} {0}", nodes[0]),
            64,
            "name at least two",
        )
        .await?;
    shell
        .fails(&format!("rollcall verify {}", nodes[0]), 64, "name at least two")
        .await
}
