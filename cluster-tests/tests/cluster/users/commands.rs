//! A day of an administrator at the command line, and a search for secrets in all that the node has written meanwhile.

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::{Printed, rollcall_with};
use cluster_tests::users::{TOKEN_FILE, password_of};
use cluster_tests::{Cluster, Http, Node};
use serde_json::{Value, json};

use crate::users::{READ, WRITE, gets, send};

/// The hash that a Nacos server has made of `pw-reader`.
const HASH_OF_NACOS: &str = "$2a$10$JxxvMqG6L42H/tl7J7ttgONhkJjXCUcPJheh71GJDjQK32.ck9GDq";

async fn try_run(node: &Node, command: &str) -> Result<Printed> {
    rollcall_with(node, TOKEN_FILE, &command.split(' ').collect::<Vec<_>>()).await
}

/// The output of a command, with one blank between its words.
async fn run(node: &Node, command: &str) -> Result<String> {
    Ok(try_run(node, command)
        .await?
        .ok()?
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" "))
}

async fn last_entry(node: &Node, text: &str) -> Result<Value> {
    serde_json::from_str(&run(node, &format!("audit --limit 1 --contains {text}")).await?)
        .context(text.to_owned())
}

async fn manage_users(node: &Node) -> Result<()> {
    std::fs::write(node.dir().join("password"), password_of("anna") + "\r\n")?;
    std::fs::write(node.dir().join("hash"), HASH_OF_NACOS)?;
    let namespace = "POST /nacos/v1/console/namespaces?customNamespaceId=dev&namespaceName=dev";
    node.operator().call(namespace).await?.with_status(200)?;
    for command in [
        "rights add shop dev:*:* rw",
        "users add anna --password-file password --roles shop",
        "users add reader --hash-file hash",
        "roles add reader ROLE_VIEWER",
    ] {
        assert_eq!(run(node, command).await?, "ok");
    }
    for (command, reason) in [
        ("users add anna", "user anna exists already"),
        ("users add b --hash-file password", "'passwordHash' is illegal"),
        ("users lock nacos", "last administrator"),
        ("rights add shop dev rw", "'resource' is illegal"),
        ("roles remove anna shpo", "does not have the role"),
        (
            "tokens add b --roles shop --networks 10.0.0.0/33",
            "'networks' is illegal",
        ),
    ] {
        try_run(node, command).await?.refused(reason)?;
    }
    assert_eq!(
        run(node, "who-can write dev:G:config/a").await?,
        "kind name user anna user nacos"
    );
    assert_eq!(
        run(node, "who-can read cluster").await?,
        "kind name user nacos user reader"
    );
    assert!(run(node, "roles").await?.ends_with("shop anna - dev:*:* rw"));
    let anna = node.http().with_token(&node.http().token_of("anna").await?);
    for (command, status) in [("users lock anna", 403), ("users unlock anna", 200)] {
        run(node, command).await?;
        anna.call(READ).await?.with_status(status)?;
    }
    // The token of this machine goes to no address unasked.
    let mut command = cluster_tests::binary::command();
    command.args(["users", "--node", &node.http_address().to_string()]);
    command.current_dir(node.dir());
    let error = String::from_utf8(cluster_tests::binary::output(command).await?.stderr)?;
    ensure!(error.contains("this command has no token"), "{error}");
    for (command, status) in [("users lock reader", 403), ("users unlock reader", 200)] {
        run(node, command).await?;
        node.http()
            .log_in("reader", "pw-reader")
            .await?
            .with_status(status)?;
    }
    Ok(())
}

/// Returns a machine token that is valid from 127.0.0.1.
async fn use_tokens(node: &Node) -> Result<String> {
    let (http, token) = (
        node.http(),
        run(node, "tokens add deployer --roles shop --networks 127.0.0.1").await?,
    );
    http.with_token(&token).call(WRITE).await?.ok()?;
    http.with_token(&token)
        .call(&WRITE.replace("dev", "prod"))
        .await?
        .with_status(403)?;
    assert_eq!(
        http.log_in("deployer", &token).await?.json()?["accessToken"],
        token
    );
    let elsewhere = Http::from_address(node.http_address(), Some([127, 0, 0, 9].into()));
    elsewhere
        .with_token(&token)
        .call(READ)
        .await?
        .refused(403, "address")?;
    elsewhere.log_in("deployer", &token).await?.with_status(403)?;
    let short = http.with_token(&run(node, "tokens add short --roles shop --seconds 1").await?);
    gets(&short, READ, 403).await;
    try_run(node, "tokens remove short").await?.noted("restart")?;
    short.call(READ).await?.refused(403, "invalid")?;

    let anna = http.with_token(&http.token_of("anna").await?);
    for (command, status) in [
        ("users password anna --password-file password --keep-tokens", 200),
        ("tokens rotate-key", 200),
        ("tokens rotate-key", 403),
    ] {
        try_run(node, command).await?.noted("restart")?;
        anna.call(READ).await?.with_status(status)?;
    }
    let [one, other] =
        [http.token_of("anna").await?, http.token_of("anna").await?].map(|token| http.with_token(&token));
    one.call(&format!(
        "PUT /nacos/v3/auth/user?username=anna&newPassword={}",
        password_of("anna")
    ))
    .await?
    .json()?;
    assert_eq!(
        (one.call(READ).await?.status, other.call(READ).await?.status),
        (200, 403)
    );
    Ok(token)
}

async fn read_the_audit_log(node: &Node) -> Result<()> {
    let (token, client) = (node.http().token_of("anna").await?, node.client().await?);
    let publish =
        "POST /nacos/v1/cs/configs?tenant=dev&group=G&dataId=db&content=password-of-db&src_user=nacos";
    node.http().with_token(&token).call(publish).await?.json()?;
    let body = json!({"tenant": "dev", "group": "G", "dataId": "db", "content": "a"});
    send(&client, &token, "ConfigPublishRequest", body)
        .await?
        .accepted()?;
    let history = node
        .operator()
        .get_json("/nacos/v2/cs/history/list?namespaceId=dev&group=G&dataId=db")
        .await?;
    assert_eq!(history["data"]["pageItems"][1]["srcUser"], "anna");
    node.operator()
        .call(&format!("{}&weight=5", WRITE.replace("POST", "PUT")))
        .await?
        .ok()?;
    let twice = "POST /nacos/v1/console/namespaces?customNamespaceId=twice&namespaceName=twice";
    let check = r#"checkPort=1&useInstancePort4Check=true&healthChecker=%7B"type":"HTTP","headers":"a:password-of-app"%7D"#;
    for request in [
        twice,
        twice,
        "POST /nacos/v1/ns/service?serviceName=checked&protectThreshold=0",
        &format!("PUT /nacos/v1/ns/cluster?serviceName=checked&clusterName=a&ip=10.0.0.1&port=1&{check}"),
    ] {
        node.operator().call(request).await?.with_status(200)?;
    }
    node.restart();
    node.ready().await;
    for (text, pointer, value) in [
        ("config/db", "/who", json!("user anna")),
        ("config/db", "/changes/0/before/bytes", json!(14)),
        (
            "config/db",
            "/changes/0/after/md5",
            json!("0cc175b9c0f1b6a831c399e269772661"),
        ),
        ("weight", "/changes/0/before/instance/weight", json!(1.0)),
        ("weight", "/changes/0/after/instance/weight", json!(5.0)),
        ("ROLE_VIEWER", "/changes/0/before/locked", json!(true)),
        ("127.0.0.9", "/reason", json!("wrong network")),
        ("twice", "/verdict", json!("failed")),
        ("checked", "/changes/0/after/cluster/healthChecker", json!("HTTP")),
        ("newPassword", "/parameters/newPassword", json!("(hidden)")),
        ("prod:", "/who", json!("token deployer")),
        ("prod:", "/verdict", json!("refused")),
    ] {
        let entry = last_entry(node, text).await?;
        assert_eq!(entry.pointer(pointer), Some(&value), "{entry}");
    }
    Ok(())
}

async fn search_for_secrets(node: &Node, machine_token: &str) -> Result<()> {
    let (http, password) = (node.http(), password_of("anna"));
    let token = http.token_of("anna").await?;
    let backup = try_run(node, "backup --without-credentials -").await?;
    ensure!(
        backup.code == 0 && backup.error.contains("left out"),
        "{backup:?}"
    );
    let mut written = vec![
        http.log_in(&password, "anna").await?.text,
        // A restore needs the headers of health checks. No other output may have them.
        backup.output.replace("a:password-of-app", ""),
    ];
    for request in [
        format!("{READ}&accessToken={token}x"),
        format!("{READ}&password={password}%zz"),
        format!("GET /nacos/none?accessToken={token}"),
        format!("{READ}&username=anna&password={password}x"),
    ] {
        written.push(http.call(&request).await?.text);
    }
    for request in [
        "GET /nacos/actuator/prometheus",
        "GET /nacos/v1/auth/users",
        "GET /rollcall/users",
        "GET /rollcall/tokens",
        &format!("PUT /rollcall/users?username=anna&Password={password}"),
    ] {
        written.push(node.operator().call(request).await?.text);
    }
    written.push(run(node, &format!("settings --admin-password {password}")).await?);
    written.extend([run(node, "audit --limit 5000").await?, node.log()]);
    let own = std::fs::read_to_string(node.dir().join(TOKEN_FILE))?;
    // These are the beginnings of all passwords, hashes and tokens of users.
    for secret in [
        "password-of-",
        "pw-reader",
        "$2a$",
        "$2b$",
        "eyJhbGci",
        machine_token,
        own.trim(),
    ] {
        let found = written
            .iter()
            .flat_map(|text| text.lines())
            .filter(|line| !line.starts_with("==== start")) // The tests write this line, with the flags.
            .find(|line| line.contains(secret));
        ensure!(found.is_none(), "{secret} is in {found:?}");
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_administrator_manages_users_and_no_secret_is_written_anywhere() -> Result<()> {
    let cluster = Cluster::builder(1)
        .with_login()
        .flag("--log-level", "debug")
        .start()
        .await;
    let node = cluster.node(0);
    manage_users(node).await?;
    let token = use_tokens(node).await?;
    read_the_audit_log(node).await?;
    search_for_secrets(node, &token).await?;

    let (new, file) = (
        Cluster::builder(1).with_login().start().await,
        node.dir().join("saved"),
    );
    for (saving, restoring, status) in [
        (" --without-credentials", "", 403),
        (" --with-hashes", " --merge --with-credentials", 200),
    ] {
        run(node, &format!("backup saved{saving}")).await?;
        run(new.node(0), &format!("restore {}{restoring}", file.display())).await?;
        assert_eq!(run(new.node(0), "rights").await?, run(node, "rights").await?);
        let http = new.node(0).http();
        http.token_of("nacos").await?;
        http.log_in("reader", "pw-reader").await?.with_status(status)?;
        http.with_token(&token).call(READ).await?.with_status(status)?;
    }
    Ok(())
}
