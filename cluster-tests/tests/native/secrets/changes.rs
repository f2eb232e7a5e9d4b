//! The commands, and the ways by which a content with references is published.

use anyhow::{Result, ensure};
use cluster_tests::eventually;
use reqwest::Method;
use serde_json::json;

use super::*;

#[tokio::test]
async fn a_password_is_extracted_changed_and_destroyed() -> Result<()> {
    let world = World::empty(1, |builder| builder).await?;
    let token = world
        .token(
            "orders",
            &[("public:*:config/*", "r"), ("public:*:secret/*", "r")],
        )
        .await?;
    let (node, shell) = (world.node(), &world.shell);
    let original = "\u{feff}# 库\r\ndb:\r\n  password: \"it's \\\"on\\\"\" # old\r\n";
    world.publish(original).await?;
    shell
        .fails(
            "rollcall secrets extract a.yaml db --key password",
            1,
            "no such key",
        )
        .await?;
    let printed = shell
        .run("rollcall secrets extract a.yaml db --key db.password >new.yaml")
        .await?;
    ensure!(
        printed.code == 0 && printed.error.contains("change this password"),
        "{printed:?}"
    );
    assert_eq!(world.admin.all("secrets").await?[0]["class"], "text");
    let extracted = std::fs::read_to_string(shell.home().join("new.yaml"))?;
    assert_eq!(
        extracted,
        "\u{feff}# 库\r\ndb:\r\n  password: \"${rollcall.secret.db.1}\" # old\r\n"
    );
    let first = world.publish(&extracted).await?["version"]
        .as_str()
        .unwrap()
        .to_owned();
    assert_eq!(query(node, &token).await?.text, original);
    shell
        .fails(
            "rollcall secrets extract a.yaml db --key db.password",
            1,
            "has a reference already",
        )
        .await?;

    let set = "rollcall secrets set a.yaml db --value-file";
    shell
        .fails(&format!("echo 'a${{b}}' | {set} -"), 1, "the value has ${")
        .await?;
    shell
        .fails(&format!("echo | {set} -"), 1, "1 to 16384 bytes")
        .await?;
    shell
        .fails(&format!("{set} /dev/zero"), 1, "1 to 16384 bytes")
        .await?;
    shell
        .fails("rollcall secrets set a.yaml db </dev/null", 64, "--value-file")
        .await?;
    shell
        .fails("rollcall secrets set a.yaml DB", 64, "the name of a secret")
        .await?;
    // PowerShell writes UTF-16.
    let utf16 = Vec::from_iter("\u{feff}second\r\n".encode_utf16().flat_map(u16::to_le_bytes));
    std::fs::write(shell.home().join("value"), utf16)?;
    assert_eq!(
        shell.ok(&format!("{set} value")).await?,
        "${rollcall.secret.db.2}\n"
    );
    shell
        .shows(
            "rollcall secrets list",
            &[&format!("a.yaml db.1 usable {first} "), "db.2 usable - "],
        )
        .await?;
    shell
        .fails(
            "rollcall secrets destroy a.yaml db 1",
            1,
            &format!("db.1 is used by version {first}"),
        )
        .await?;
    world.publish("password: ${rollcall.secret.db.2}").await?;
    assert_eq!(query(node, &token).await?.text, "password: second");

    shell.ok("rollcall config undo a.yaml").await?;
    assert_eq!(query(node, &token).await?.text, original);
    shell
        .ok("rollcall secrets destroy a.yaml db 2; rollcall secrets destroy a.yaml db 2")
        .await?;
    shell
        .fails(
            "rollcall secrets destroy a.yaml db 3",
            1,
            "public/DEFAULT_GROUP/a.yaml has no secret db.3",
        )
        .await?;
    shell
        .fails("rollcall config undo a.yaml", 1, "line 1: db.2 is destroyed")
        .await?;
    shell
        .ok("rollcall config remove a.yaml; rollcall config undo a.yaml")
        .await?;
    assert_eq!(query(node, &token).await?.text, original);
    assert_eq!(world.set("third").await?["version"], 3);
    Ok(())
}

#[tokio::test]
async fn a_wrong_reference_and_an_unfit_configuration_are_refused() -> Result<()> {
    let (world, _) = World::filled().await?;
    let (admin, shell) = (&world.admin, &world.shell);
    for (content, refusal) in [
        (
            "a: 1\nb: ${rollcall.secret.db.2}",
            "line 2: public/DEFAULT_GROUP/a.yaml has no secret db.2",
        ),
        ("a: ${rollcall.secret.db:x}", "line 1: malformed reference"),
    ] {
        let body = world.change(content).await;
        admin
            .call(Method::PUT, CONFIGURATION, Some(body))
            .await?
            .refused(400, refusal)?;
        let http = world.node().operator();
        http.send(http.publication("DEFAULT_GROUP", "a.yaml", content))
            .await?
            .refused(400, refusal)?;
        shell
            .fails(
                &format!("echo '{content}' | rollcall config put a.yaml - --dry-run"),
                1,
                refusal,
            )
            .await?;
    }
    for of in [
        "name=cipher-a",
        "group=mcp-server&name=a",
        "group=agent-version&name=a",
    ] {
        let path = format!("secret?secret=db&{of}");
        let reply = admin.call(Method::POST, &path, Some(json!({"value": "a"})));
        reply.await?.refused(
            400,
            "encrypted configurations, MCP servers and agents take no secrets",
        )?;
    }
    let bridge = admin.call(
        Method::POST,
        "bridge",
        Some(json!({"nodes": ["http://127.0.0.1:1/nacos"]})),
    );
    bridge
        .await?
        .refused(409, "secrets and a bridge exclude each other")?;
    for body in [
        json!(VALUE),
        json!({"value": [VALUE]}),
        json!({"value": "a", "verbatim": VALUE}),
        json!({VALUE: "a"}),
    ] {
        let reply = admin
            .call(Method::POST, "secret?name=a.yaml&secret=db", Some(body))
            .await?;
        ensure!(reply.status == 400 && !reply.text.contains(VALUE), "{reply:?}");
    }

    // A copy names the versions of its target.
    shell
        .fails(
            "rollcall namespaces add prod; rollcall config export saved.zip",
            0,
            "a.yaml is exported without the values",
        )
        .await?;
    let printed = shell.run("rollcall config clone a.yaml --to prod").await?;
    ensure!(
        printed.code == 1
            && printed
                .output
                .contains("prod/DEFAULT_GROUP/a.yaml has no secret db.1"),
        "{printed:?}"
    );
    shell.ok("for value in one two; do echo $value | rollcall secrets set a.yaml db -n prod --value-file -; done").await?;
    for command in ["clone a.yaml --to prod --dry-run", "import saved.zip -n prod"] {
        let printed = shell.ok(&format!("rollcall config {command} 2>&1")).await?;
        ensure!(
            printed.contains("line 1: db.1 is not the newest version"),
            "{printed}"
        );
    }
    let token = world
        .token("prod", &[("prod:*:config/*", "r"), ("prod:*:secret/*", "r")])
        .await?;
    let reply = world
        .node()
        .http()
        .with_token(&token)
        .call(&format!("{QUERY_V1}&tenant=prod"))
        .await?;
    assert_eq!(reply.text, "password: one\n");
    shell
        .shows(
            "echo 'password: ${rollcall.secret.db.2}' | rollcall config put a.yaml - -n prod; \
             rollcall config take-over a.yaml password -n prod --from public --dry-run 2>&1",
            &["line 1: db.1 is not the newest version"],
        )
        .await?;

    // Only administrators and the permission w set secrets. Readers of the configuration list them.
    let operator = admin
        .post("token?name=operator", json!({"roles": ["ROLE_OPERATOR"]}))
        .await?;
    let keeper = world.token("keeper", &[("prod:*:secret/*", "w")]).await?;
    for (token, status, n_listed) in [
        (operator["token"].as_str().unwrap(), 403, 3),
        (&token, 403, 2),
        (&keeper, 200, 3),
    ] {
        let api = Api::anonymous(world.node()).with_token(token);
        let set = api.call(
            Method::POST,
            "secret?namespace=prod&name=a.yaml&secret=db",
            Some(json!({"value": "a"})),
        );
        set.await?.with_status(status)?;
        assert_eq!(api.all("secrets").await?.len(), n_listed);
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_reference_goes_through_a_folder_a_proposal_and_a_rollout() -> Result<()> {
    let (world, token) = World::filled().await?;
    let (node, admin) = (world.node(), &world.admin);
    let rights = [("public:*:config/*", "rw")];
    let shell = Shell::new()?
        .with("ROLLCALL_NODE", &node.address())
        .with("ROLLCALL_TOKEN", &node.operator().add_user("ci", &rights).await?);
    let reviewer = Api::anonymous(node).with_token(&node.operator().add_user("bob", &rights).await?);
    shell
        .ok("rollcall config export --dir conf; rollcall config apply conf")
        .await?;
    let plan = json!({"steps": ["1"], "timed": true, "wait": "1s"});
    admin
        .put("rule?pattern=public:*", json!({"review": true, "rollout": plan}))
        .await?;
    let application = Application::connect(node, &token, "127.0.0.2").await?;
    application.listen(SERVED).await?;

    shell
        .ok("sed -i s/db.1/db.2/ conf/public/DEFAULT_GROUP/a.yaml")
        .await?;
    shell
        .fails(
            "rollcall config apply conf",
            1,
            "a.yaml: line 1: public/DEFAULT_GROUP/a.yaml has no secret db.2",
        )
        .await?;
    world.set("second").await?;
    let id = shell.json("rollcall config apply conf").await?["items"][0]["proposal"]
        .as_str()
        .unwrap()
        .to_owned();
    let destruction = admin.call(Method::DELETE, "secret?name=a.yaml&secret=db&version=2", None);
    destruction
        .await?
        .refused(409, &format!("db.2 is used by proposal {id}"))?;
    let digest = admin.all("proposals").await?[0]["digest"].clone();
    let approved = reviewer
        .post(
            &format!("proposal/approve?name=a.yaml&id={id}"),
            json!({"digest": digest}),
        )
        .await?;
    assert!(approved["rollout"].is_string(), "{approved}");
    application.is_notified().await?;
    assert!(application.listen(SERVED).await?);
    assert_eq!(application.query().await?.body["content"], "password: second\n");
    eventually("the promotion", PATIENCE, || async {
        ensure!(admin.get("rollout?name=a.yaml").await?["state"] == "promoted");
        Ok(())
    })
    .await;
    assert!(!application.listen("password: second\n").await?);
    assert_eq!(shell.ok("rollcall config apply conf").await?, "1 unchanged\n");
    Ok(())
}
