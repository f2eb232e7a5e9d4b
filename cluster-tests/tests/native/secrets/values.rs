//! Values that need escaping, verbatim ones, copies, and the limit on all values.

use anyhow::{Result, ensure};
use serde_json::json;

use super::*;

const ALL_SECRETS: [(&str, &str); 2] = [("*:*:config/*", "r"), ("*:*:secret/*", "r")];

/// What a recipient gets. Further parameters may follow the name.
async fn served(world: &World, token: &str, name: &str) -> Result<String> {
    let reply = world
        .node()
        .http()
        .with_token(token)
        .call(&QUERY_V1.replace("a.yaml", name))
        .await?;
    Ok(reply.with_status(200)?.text)
}

#[tokio::test]
async fn a_value_adds_no_key_unless_it_is_verbatim_and_a_copy_is_served_alike() -> Result<()> {
    let world = World::empty(1, |builder| builder).await?;
    let token = world.token("orders", &ALL_SECRETS).await?;
    let shell = &world.shell;
    let value = "x\"\nadded: \"y";
    world.set("old").await?;
    assert_eq!(world.set(value).await?["class"], "text");
    world
        .admin
        .post(
            "secret?name=a.yaml&secret=db",
            json!({"value": value, "verbatim": true}),
        )
        .await?;
    let body = world.change("a: 1\n# ${rollcall.secret.db.2}").await;
    for (method, path) in [
        (Method::PUT, CONFIGURATION),
        (Method::POST, "proposal?name=a.yaml"),
    ] {
        world
            .admin
            .call(method, path, Some(body.clone()))
            .await?
            .refused(400, "line 2: db.2 needs escaping")?;
    }
    let content = "a: \"${rollcall.secret.db.2}\"\nb: \"${rollcall.secret.db.3}\"";
    let wanted = "a: \"x\\\"\\nadded: \\\"y\"\nb: \"x\"\nadded: \"y\"";
    let opened = world
        .admin
        .post("proposal?name=a.yaml", world.change(content).await)
        .await?;
    shell
        .shows(
            &format!("rollcall config proposal show {} 2>&1", opened["id"]),
            &["can add keys that you do not see: db.3."],
        )
        .await?;
    world.publish(content).await?;
    assert_eq!(served(&world, &token, "a.yaml").await?, wanted);
    assert!(!poll(world.node(), &token, wanted, false).await?);

    let copy = "rollcall secrets copy a.yaml --to prod";
    shell
        .ok("rollcall namespaces add prod; rollcall secrets destroy a.yaml db 1")
        .await?;
    shell.shows(copy, &["copied 2 versions"]).await?;
    shell.shows(copy, &["has all versions already"]).await?;
    shell
        .shows(
            "rollcall secrets list -A",
            &["prod a.yaml db.2 usable - ", " text", " verbatim"],
        )
        .await?;
    shell.ok("rollcall config clone a.yaml --to prod").await?;
    assert_eq!(served(&world, &token, "a.yaml&tenant=prod").await?, wanted);

    // A right guess is refused like any other version of the target.
    for _ in 0..2 {
        world
            .admin
            .post("secret?name=b.yaml&secret=db", json!({"value": value}))
            .await?;
    }
    shell
        .fails(
            "rollcall secrets copy a.yaml b.yaml",
            1,
            "b.yaml has versions of its own",
        )
        .await?;
    shell
        .fails(
            "rollcall secrets copy c.yaml d.yaml",
            1,
            "public/DEFAULT_GROUP/c.yaml has no secrets",
        )
        .await?;
    let keeper = world
        .token("keeper", &[("*:*:config/*", "rw"), ("*:*:secret/*", "rw")])
        .await?;
    let keeper = Api::anonymous(world.node()).with_token(&keeper);
    let reply = keeper
        .call(
            Method::POST,
            "secrets/copy?name=a.yaml",
            Some(json!({"to": {"name": "c"}})),
        )
        .await?;
    ensure!(reply.status == 403, "{reply:?}");
    Ok(())
}

#[tokio::test]
async fn a_comment_in_json_stops_neither_a_folder_nor_a_secret() -> Result<()> {
    let world = World::empty(1, |builder| builder).await?;
    let token = world.token("orders", &ALL_SECRETS).await?;
    let shell = &world.shell;
    let content = "{\"pool\": 10, // at most 50\n\"password\": \"a\\\"b\"}\n";
    std::fs::create_dir(shell.home().join("conf"))?;
    std::fs::write(shell.home().join("conf/a.json"), content)?;
    let apply = "rollcall config apply conf -g DEFAULT_GROUP";
    let warning = "a.json: line 1: Spring Cloud Alibaba accepts comments";
    shell.fails(apply, 0, warning).await?;
    shell
        .ok("rollcall secrets extract a.json db --key password 2>&1 >conf/a.json")
        .await?;
    shell.fails(apply, 0, warning).await?;
    shell.shows("rollcall secrets list", &[" text"]).await?;
    assert_eq!(served(&world, &token, "a.json").await?, content);
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_value_in_cdata_stays_in_one_piece_through_a_copy_and_a_restore() -> Result<()> {
    let (world, restored) = tokio::try_join!(
        World::empty(1, |builder| builder),
        World::empty(1, |builder| builder)
    )?;
    let script = r#"set -e
        echo "<p><![CDATA[$(echo 'x7Kq]' | rollcall secrets set a.xml db --value-file -)]]></p>" >content
        rollcall secrets copy a.xml b.xml
        rollcall config put a.xml content
        rollcall config put b.xml content
        rollcall backup saved 2>&1"#;
    world.shell.ok(script).await?;
    let saved = world.shell.home().join("saved");
    restored
        .shell
        .ok(&format!("rollcall restore {} 2>&1", saved.display()))
        .await?;
    for world in [&world, &restored] {
        let token = world.token("orders", &ALL_SECRETS).await?;
        for name in ["a.xml", "b.xml"] {
            assert_eq!(served(world, &token, name).await?, "<p>x7Kq&#93;</p>\n");
        }
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn each_release_keeps_its_escapes_through_changes_of_type_an_undo_and_a_restore() -> Result<()> {
    let (world, restored) = tokio::try_join!(
        World::empty(1, |builder| builder),
        World::empty(1, |builder| builder)
    )?;
    let token = world.token("orders", &ALL_SECRETS).await?;
    let shell = &world.shell;
    let as_yaml = "p: \"*é\"\n";
    let as_properties = "p: *\\u00e9\n";
    shell
        .ok("echo p: $(echo '*é' | rollcall secrets set a db --value-file -) >content")
        .await?;
    shell
        .fails(
            "rollcall config put a content --dry-run",
            1,
            "line 1: db.1 needs escaping",
        )
        .await?;
    shell
        .ok("rollcall config put a content --type yaml && rollcall config gray put a content --tag blue")
        .await?;
    assert_eq!(served(&world, &token, "a").await?, as_yaml);
    let http = world.node().operator();
    let without_type = || http.publication("DEFAULT_GROUP", "a", "q: ${rollcall.secret.db.1}");
    http.send(without_type().query(&[("type", "text")]))
        .await?
        .refused(400, "name the type")?;
    http.send(without_type()).await?.with_status(200)?;
    assert_eq!(served(&world, &token, "a").await?, "q: \"*é\"");
    shell.ok("rollcall config put a content").await?;

    shell
        .ok("rollcall config put a content --type properties")
        .await?;
    shell.ok("rollcall backup saved").await?;
    restored
        .shell
        .ok(&format!(
            "rollcall restore {}",
            shell.home().join("saved").display()
        ))
        .await?;
    for world in [&world, &restored] {
        assert_eq!(served(world, &token, "a").await?, as_properties);
        assert_eq!(served(world, &token, "a&tag=blue").await?, as_yaml);
    }
    let application = Application::connect(world.node(), &token, "127.0.0.1").await?;
    let context = json!({"dataId": "a", "group": "DEFAULT_GROUP", "md5": md5(as_properties)});
    let listen = json!({"listen": true, "configListenContexts": [context]});
    application
        .send("ConfigBatchListenRequest", listen)
        .await?
        .accepted()?;
    shell.ok("rollcall config undo a").await?;
    application.is_notified().await?;
    assert_eq!(served(&world, &token, "a").await?, as_yaml);
    shell.ok("rollcall config export saved.zip 2>&1 && rollcall namespaces add prod && rollcall secrets copy a --to prod").await?;
    shell.ok("rollcall config import saved.zip -n prod").await?;
    assert_eq!(served(&world, &token, "a&tenant=prod").await?, as_yaml);
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn large_values_end_at_their_limit_before_the_memory_is_full() -> Result<()> {
    let world = World::empty(1, |builder| builder.flag("--memory-limit", "384MiB")).await?;
    let value = "a".repeat(16 << 10);
    for _ in 0..1023 {
        world.set(&value).await?;
    }
    let reply = world.admin.call(
        Method::POST,
        "secret?name=b&secret=db",
        Some(json!({"value": value})),
    );
    reply.await?.refused(409, "together may have 16777216 bytes")?;
    world
        .shell
        .fails("rollcall secrets copy a.yaml b", 1, "together may have")
        .await?;
    world.shell.ok("rollcall secrets destroy a.yaml db 1").await?;
    world.set(&value).await.map(drop)
}
