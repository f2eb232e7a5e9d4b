//! Who gets a value, and through which calls.

use anyhow::Result;
use cluster_tests::users::ADMIN_PASSWORD;
use cluster_tests::{Cluster, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use super::*;

const QUERY_V2: &str = "GET /nacos/v2/cs/config?dataId=a.yaml&group=DEFAULT_GROUP";
const QUERY_V3: &str = "GET /nacos/v3/client/cs/config?dataId=a.yaml&groupName=DEFAULT_GROUP";

#[tokio::test]
async fn the_four_queries_give_the_value_to_a_recipient_and_an_error_to_all_others() -> Result<()> {
    let (world, token) = World::filled().await?;
    let (node, recipient) = (world.node(), world.node().http().with_token(&token));
    let response = recipient.request(Method::GET, &QUERY_V1[4..]).send().await?;
    assert_eq!(response.headers()["content-md5"], md5(SERVED));
    assert_eq!(response.text().await?, SERVED);
    assert_eq!(recipient.call(QUERY_V2).await?.json()?["data"], SERVED);
    let application = Application::connect(node, &token, "127.0.0.1").await?;
    for found in [
        recipient.call(QUERY_V3).await?.json()?["data"].take(),
        application.query().await?.body,
    ] {
        assert_eq!([&found["content"], &found["md5"]], [SERVED, &md5(SERVED)]);
    }
    assert_eq!(
        Api::anonymous(node).with_token(&token).get(CONFIGURATION).await?["content"],
        STORED
    );

    let login = node.http().log_in("nacos", ADMIN_PASSWORD).await?.json()?;
    let root = world
        .admin
        .post("token?name=root", json!({"roles": ["ROLE_ADMIN"]}))
        .await?;
    let others = [
        login["accessToken"].as_str().unwrap().to_owned(),
        root["token"].as_str().unwrap().to_owned(),
        std::fs::read_to_string(node.dir().join(TOKEN_FILE))?
            .trim()
            .to_owned(),
        world.token("all", &[("*", "rw"), ("public:*:*/*", "rw")]).await?,
        node.operator()
            .add_user("ann", &[("public:*:config/*", "r"), ("public:*:secret/*", "r")])
            .await?,
    ];
    let refusal =
        "a.yaml has secrets: only a machine token with r on public:DEFAULT_GROUP:secret/a.yaml gets it";
    for other in &others {
        for call in [QUERY_V1, QUERY_V2, QUERY_V3] {
            node.http()
                .with_token(other)
                .call(call)
                .await?
                .refused(403, refusal)?;
        }
        let answer = Application::connect(node, other, "127.0.0.1")
            .await?
            .query()
            .await?
            .refused(403)?;
        assert!(answer.message().contains(refusal), "{answer:?}");
    }
    let unable = world.token("unable", &[("public:*:secret/*", "r")]).await?;
    query(node, &unable).await?.with_status(403)?;
    let able = world
        .shell
        .json("rollcall who-can r public:DEFAULT_GROUP:secret/a.yaml")
        .await?
        .to_string();
    assert!(
        able.contains("orders")
            && !["ann", "root", "unable", "nacos"]
                .iter()
                .any(|name| able.contains(name)),
        "{able}"
    );

    // Each delivery is audited, and counted.
    assert_eq!(
        node.operator().metric("rollcall_secret_deliveries_total").await?,
        4.0
    );
    let entry = eventually("the audit entry", PATIENCE, || async {
        let entries = world.admin.all("audit?who=token%20orders&verdict=done").await?;
        entries
            .into_iter()
            .find(|entry| entry["call"] == "read secrets")
            .context("no entry")
    })
    .await;
    assert_eq!(
        [&entry["from"], &entry["parameters"]["versions"]],
        ["127.0.0.1", "db.1"]
    );

    // A release without references needs no permission.
    world.publish("password: none\n").await?;
    assert_eq!(query(node, &others[0]).await?.text, "password: none\n");
    Ok(())
}

#[tokio::test]
async fn no_write_stores_or_confirms_a_value() -> Result<()> {
    let (world, token) = World::filled().await?;
    let node = world.node();
    let recipient = node.http().with_token(&token);
    let refusal = "a token that receives the secrets of a.yaml cannot change it";
    recipient
        .send(recipient.publication("DEFAULT_GROUP", "a.yaml", SERVED))
        .await?
        .refused(403, refusal)?;
    let application = Application::connect(node, &token, "127.0.0.1").await?;
    let publication = json!({"dataId": "a.yaml", "group": "DEFAULT_GROUP", "content": SERVED});
    application
        .send("ConfigPublishRequest", publication)
        .await?
        .refused(403)?;
    for (method, path) in [
        (Method::PUT, "configuration"),
        (Method::POST, "proposal"),
        (Method::POST, "rollout"),
    ] {
        let (api, body) = (
            Api::anonymous(node).with_token(&token),
            world.change(SERVED).await,
        );
        api.call(method, &format!("{path}?name=a.yaml"), Some(body))
            .await?
            .refused(403, refusal)?;
    }
    recipient
        .send(recipient.publication("DEFAULT_GROUP", "b.yaml", "b: 1"))
        .await?
        .with_status(200)?;

    // Only the stored MD5 is a condition, and only the stored content has a syntax.
    let writer = node.operator();
    for (content, status) in [(SERVED, 500), (STORED, 200)] {
        let request = writer
            .publication("DEFAULT_GROUP", "a.yaml", STORED)
            .header("casMd5", md5(content));
        writer.send(request).await?.with_status(status)?;
    }
    let guess = json!({"content": format!("${{rollcall.secret.db.1}}: 1\n{VALUE}: 2\n")});
    assert_eq!(
        world.admin.post("configuration/check?name=a.yaml", guess).await?["error"],
        Value::Null
    );
    writer
        .send(writer.request(
            Method::PUT,
            "/nacos/v3/admin/cs/config/metadata?dataId=a.yaml&groupName=DEFAULT_GROUP&desc=d",
        ))
        .await?
        .with_status(200)?;
    assert_eq!(world.admin.get(CONFIGURATION).await?["content"], STORED);
    Ok(())
}

#[tokio::test]
async fn a_cluster_without_keys_serves_a_text_like_a_reference_as_it_is() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (node, content) = (cluster.node(0), "a: ${rollcall.secret.db.1} ${rollcall.secret.");
    node.http()
        .eventually_publish("DEFAULT_GROUP", "a.yaml", content)
        .await;
    assert_eq!(node.http().call(QUERY_V1).await?.text, content);
    Shell::new()?
        .with("ROLLCALL_NODE", &node.address())
        .shows(
            &format!("echo '{content}' | rollcall config put b.yaml - 2>&1"),
            &["line 1: this node has no encryption_keys_file"],
        )
        .await?;
    let reply = Api::of(node)
        .call(
            Method::POST,
            "secret?name=b&secret=db",
            Some(json!({"value": "a"})),
        )
        .await?;
    reply.refused(409, "set encryption_keys_file first")
}
