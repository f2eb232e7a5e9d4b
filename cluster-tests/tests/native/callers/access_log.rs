//! What the access log has, what it never has, and `rollcall access-log`.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, Instance, Service, eventually};
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use super::{CONTENT, READ, SUBJECT, columns, lines_with, publish, rollcall, set_level};
use crate::api::Api;

async fn machine_token(admin: &Api, name: &str, role: &str) -> Result<String> {
    let made = admin
        .post(&format!("token?name={name}"), json!({"roles": [role]}))
        .await?;
    Ok(made["token"].as_str().context("no token")?.to_owned())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn the_reads_of_one_token_are_listed_among_those_of_100_clients() -> Result<()> {
    let cluster = Cluster::builder(2).with_login().start().await;
    cluster.all_vote().await;
    let node = cluster.node(0);
    let admin = Api::of(node);
    node.operator()
        .call("POST /rollcall/rights?role=reader&resource=public:G:*&action=r")
        .await?
        .ok()?;
    let leaked = machine_token(&admin, "ci", "reader").await?;
    let honest = machine_token(&admin, "ci-2", "reader").await?;
    let viewer = admin.with_token(&machine_token(&admin, "viewer", "ROLE_VIEWER").await?);
    publish(&cluster).await;
    ensure!(
        rollcall(node, "access-log")
            .await?
            .error
            .contains("the access log is off")
    );
    rollcall(node, "switches set accessLog true")
        .await?
        .refused("off, configurations or all")?;
    set_level(cluster.nodes(), "configurations").await?;

    for number in 0..100 {
        let token = if number == 7 { &leaked } else { &honest };
        let query = json!({"dataId": "db.yaml", "group": "G", "headers": {"accessToken": token}});
        let client = cluster.node(number % 2).client().await?;
        client.send("ConfigQueryRequest", &query).await?.accepted()?;
    }
    for node in cluster.nodes() {
        node.http()
            .call(&format!("{READ}&accessToken={leaked}"))
            .await?
            .with_status(200)?;
    }
    let http = node.http().with_token(&leaked);
    for (path, status) in [
        ("configuration?group=PAY&name=keys", 403),
        ("configurations/export?namespace=public", 200),
        ("backup", 403),
        ("services?namespace=public", 200),
        ("access-log", 403),
        ("clients/busiest", 403),
    ] {
        http.call(&format!("GET /rollcall/v1/{path}"))
            .await?
            .with_status(status)?;
    }

    let printed = eventually("the whole summary", SOON, || async {
        let printed = rollcall(node, "access-log --who ci --json").await?;
        ensure!(
            printed.code == 0 && printed.error.contains("begins at"),
            "{printed:?}"
        );
        Ok(printed.output)
    });
    let summary: Value = serde_json::from_str(&printed.await)?;
    let mut found = columns(&summary["requests"], &["call", "subject", "status", "count"])?;
    found.sort_by_key(Value::to_string);
    assert_eq!(
        found,
        [
            json!(["ConfigQueryRequest", SUBJECT, 200, 1]),
            json!(["GET /rollcall/v1/backup", "users", 403, 1]),
            json!(["GET /rollcall/v1/configuration", "public:PAY:config/keys", 403, 1]),
            json!([
                "GET /rollcall/v1/configurations/export",
                "public:*:config/*",
                200,
                1
            ]),
            json!(["GET /v1/cs/configs", SUBJECT, 200, 2]),
        ]
    );
    for node in cluster.nodes() {
        let lines = lines_with(node, SUBJECT).await;
        ensure!(
            ![leaked.as_str(), &honest, "canary"]
                .iter()
                .any(|secret| lines.contains(secret)),
            "{lines}"
        );
    }
    assert_eq!(
        rollcall(node, &format!("access-log --who {leaked}")).await?.code,
        64
    );
    for filter in ["G/db.yaml", "G@@db.yaml", "public/G/db.yaml", "--who CI"] {
        let printed = rollcall(node, &format!("access-log {filter}")).await?;
        ensure!(printed.output.contains(SUBJECT), "{filter}: {printed:?}");
    }
    let printed = rollcall(node, "access-log --since 2999-01-01").await?;
    ensure!(
        printed.code == 64 && printed.error.contains("nothing can match"),
        "{printed:?}"
    );
    let by_name = "clients/busiest?text=ci-2";
    assert_eq!(admin.get(by_name).await?["items"][0]["requests"], 99);
    ensure!(
        viewer.all(by_name).await?.is_empty(),
        "a viewer learns of accounts"
    );

    cluster.node(1).kill();
    let printed = rollcall(node, "access-log db.yaml").await?;
    ensure!(
        printed.code == 2
            && printed.output.contains("token ci-2")
            && printed.error.contains(&cluster.node(1).address()),
        "{printed:?}"
    );
    Ok(())
}

#[tokio::test]
async fn all_but_successful_heartbeats_is_logged_without_queries_credentials_or_contents() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    let http = node.http().with_agent("script/1");
    publish(&cluster).await;
    set_level(cluster.nodes(), "all").await?;

    let service = Service::new("orders");
    let instance = Instance::at("10.0.0.1", 80).patient();
    assert_eq!(http.light_beat(&service, &instance).await?.code, 20404);
    http.register(&service, &instance).await?.ok()?;
    assert_eq!(http.light_beat(&service, &instance).await?.code, 10200);
    http.send(http.publication("G", "db.yaml", CONTENT)).await?;
    http.with_token("canary")
        .call(&format!("{READ}&canary=canary"))
        .await?;
    http.call(&format!("{READ}?accessToken=canary")).await?;
    http.call("GET /nacos/v3/client/cs/config?groupName=G&dataId=none")
        .await?;
    http.call("GET /nacos/canary?canary").await?;
    http.call(&format!("{READ}%0A%22%1B%C2%9B%E2%80%AEx")).await?;
    node.http().log_in("canary", "canary").await?;
    let client = node.client().await?;
    client.send("HealthCheckRequest", &json!({})).await?.accepted()?;
    client.send("canary", &json!({})).await?;
    let publication = json!({"dataId": "b", "group": "G", "content": CONTENT});
    client
        .send("ConfigPublishRequest", &publication)
        .await?
        .accepted()?;
    client
        .send("ConfigQueryRequest", &json!({"dataId": "last", "group": "G"}))
        .await?;

    let text = lines_with(node, "config/last").await;
    ensure!(
        text.is_ascii() && !text.contains("canary") && !text.contains("HealthCheck"),
        "{text}"
    );
    let mut lines: Vec<Value> = text.lines().map(serde_json::from_str).collect::<Result<_, _>>()?;
    let mut last = lines.pop().context("no line")?;
    ensure!(last["time"].take().is_string() && last["micros"].take().is_u64());
    assert_eq!(
        last,
        json!({
            "time": null, "node": node.address(), "who": "anonymous", "from": client.connection().local_address().ip(),
            "sdk": "Nacos-Java-Client:v2.5.1", "application": "cluster-tests", "call": "ConfigQueryRequest",
            "subject": "public:G:config/last", "status": 300, "micros": null,
        })
    );
    lines.retain(|line| line["sdk"] == "script/1");
    assert_eq!(
        columns(&json!(lines), &["call", "status"])?,
        [
            json!(["PUT /v1/ns/instance/beat", 20404]),
            json!(["POST /v1/ns/instance", 200]),
            json!(["POST /v1/cs/configs", 200]),
            json!(["GET /v1/cs/configs", 200]),
            json!(["GET /v1/cs/configs", 400]),
            json!(["GET /v3/client/cs/config", 20004]),
            json!(["GET UNKNOWN", 404]),
            json!(["GET /v1/cs/configs", 400]),
        ]
    );

    set_level(cluster.nodes(), "off").await?;
    http.call(&format!("{READ}-while-off")).await?;
    set_level(cluster.nodes(), "configurations").await?;
    http.call(&format!("{READ}-on-again")).await?;
    ensure!(!lines_with(node, "on-again").await.contains("while-off"));
    let printed = rollcall(node, "access-log while-off").await?;
    ensure!(
        printed.code == 2 && printed.error.contains("its log was off from"),
        "{printed:?}"
    );
    for outside in ["access-log --since 0s", "access-log --until 1h"] {
        assert_eq!(rollcall(node, outside).await?.code, 0, "{outside}");
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_request_whose_caller_leaves_is_logged_also_after_a_restart_and_a_restore() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    publish(&cluster).await;
    set_level(cluster.nodes(), "all").await?;
    assert_eq!(rollcall(node, "backup saved.jsonl").await?.code, 0);
    set_level(cluster.nodes(), "off").await?;
    assert_eq!(rollcall(node, "restore saved.jsonl --merge").await?.code, 0);
    node.terminate();
    node.wait_exit(3 * SOON).await;
    node.start();
    node.ready().await;

    let poll = "POST /nacos/v1/cs/configs/listener?Listening-Configs=a%02G%02%01 HTTP/1.1\r\n\
                Host: localhost\r\nLong-Pulling-Timeout: 120000\r\nContent-Length: 0\r\n\r\n";
    let mut socket = TcpStream::connect(node.http_address()).await?;
    socket.write_all(poll.as_bytes()).await?;
    eventually("the long poll", SOON, || async {
        ensure!(node.http().metric("rollcall_configuration_long_polls").await? == 1.0);
        Ok(())
    })
    .await;
    drop(socket);
    lines_with(
        node,
        r#"/configs/listener","subject":"*:*:config/*","status":499"#,
    )
    .await;
    Ok(())
}
