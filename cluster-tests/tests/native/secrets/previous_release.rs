//! Beside a member of 0.2.0, which knows neither secrets nor the baselines of `config apply`, and beside one of 0.3.0 or 0.4.0.

use anyhow::{Result, ensure};
use cluster_tests::earlier_release::EarlierRelease;
use cluster_tests::wait::try_eventually;
use cluster_tests::{Cluster, binary};
use reqwest::Method;

use super::{CONFIGURATION, PATIENCE, QUERY_V1, World, key_file, operator_shell, query};
use crate::api::Api;

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn secrets_and_baselines_wait_for_the_last_member() -> Result<()> {
    let former = EarlierRelease::Last.program()?;
    let keys = tempfile::NamedTempFile::new()?;
    std::fs::write(&keys, key_file(&[1]))?;
    let cluster = Cluster::builder(2)
        .with_login()
        .node_flag(0, "--encryption-keys-file", &keys.path().to_string_lossy())
        .hold_back(1)
        .launch();
    let (node, old) = (cluster.node(0), cluster.node(1));
    old.use_program(&former);
    old.start();
    cluster.ready().await;
    cluster.all_vote().await;
    let shell = operator_shell(node)?;
    shell
        .ok("mkdir -p conf/public/DEFAULT_GROUP && echo 'a: 1' > conf/public/DEFAULT_GROUP/a.yaml")
        .await?;
    let [set, permit, apply] = [
        "echo value | rollcall secrets set a.yaml db --value-file -",
        "rollcall rights add orders 'public:*:secret/a.yaml' r",
        "rollcall config apply conf",
    ];
    let is_refused = async |command: &str, reason: &str| {
        let printed = shell.run(command).await?;
        let text = format!("{}{}", printed.output, printed.error);
        ensure!(
            printed.code == 1 && text.contains(&old.address()) && text.contains(reason),
            "{command}: {printed:?}"
        );
        Ok(())
    };
    for command in [set, permit, apply] {
        is_refused(command, "older version").await?;
    }
    Api::of(node)
        .refused(Method::GET, CONFIGURATION, None, 404, "notFound")
        .await?;

    old.replace_program(binary::rollcall(), PATIENCE).await;
    cluster.ready().await;
    try_eventually(PATIENCE, || shell.ok(permit)).await?;
    shell.ok(apply).await?;
    // The upgraded member still has the flags of 0.2.0.
    is_refused(set, "key").await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn an_upgraded_member_without_the_key_leaves_its_clients_to_an_old_one() -> Result<()> {
    let world = World::of_program(&EarlierRelease::V0_3.program()?, 2, |builder| builder).await?;
    world.fill().await?;
    let upgraded = world.cluster.node(1);
    std::fs::write(world.key_path(1), key_file(&[2]))?;
    upgraded.use_program(binary::rollcall());
    upgraded.restart();
    let shell = operator_shell(upgraded)?;
    let reason = format!("leaves its clients to {}", world.node().address());
    shell.shows("rollcall store", &[&reason]).await?;
    shell.fails("rollcall health", 1, "does not serve yet").await?;
    world.restart_with(1, &[1]).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn versions_are_verbatim_beside_0_3_and_keep_their_bytes_afterwards() -> Result<()> {
    let world = World::of_program(&EarlierRelease::V0_3.program()?, 2, |builder| builder).await?;
    let old = world.cluster.node(1);
    world.node().replace_program(binary::rollcall(), PATIENCE).await;
    world.cluster.ready().await;
    let shell = &world.shell;
    try_eventually(PATIENCE, || world.publish("a: 1")).await?;
    let set_text = "echo 'a b' | rollcall secrets set a.yaml text --value-file -";
    try_eventually(PATIENCE, || shell.fails(set_text, 1, "older version")).await?;
    let token = world
        .token(
            "orders",
            &[("public:*:config/*", "r"), ("public:*:secret/*", "r")],
        )
        .await?;
    assert_eq!(world.set("0123").await?["class"], "verbatim");
    world
        .publish("a: ${rollcall.secret.db.1}\nb: 'it''s'\nc: x y\n")
        .await?;
    for (node, key) in [(world.node(), "b"), (old, "c")] {
        let shell = operator_shell(node)?;
        let extract = format!(
            "rollcall secrets extract a.yaml {key} --key {key} 2>&1 >new && rollcall config put a.yaml new"
        );
        shell.ok(&extract).await?;
    }
    let all_serve = async |wanted: &str| {
        for node in world.cluster.nodes() {
            let reply = query(node, &token).await?;
            ensure!(reply.text == wanted, "{reply:?}");
        }
        Ok(())
    };
    let as_before = "a: 0123\nb: 'it''s'\nc: x y\n";
    try_eventually(PATIENCE, || all_serve(as_before)).await?;

    old.replace_program(binary::rollcall(), PATIENCE).await;
    world.cluster.ready().await;
    try_eventually(PATIENCE, || shell.ok(set_text)).await?;
    all_serve(as_before).await?;
    assert_eq!(world.set("0123").await?["class"], "simple");
    world.publish("a: ${rollcall.secret.db.2}").await?;
    try_eventually(PATIENCE, || all_serve("a: \"0123\"")).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh upgrade"]
async fn new_escapes_wait_for_the_last_member_of_0_4_and_change_no_release() -> Result<()> {
    let former = EarlierRelease::V0_4.program()?;
    let world = World::of_program(&former, 2, |builder| builder).await?;
    let shell = &world.shell;
    let token = world
        .token(
            "orders",
            &[("public:*:config/*", "r"), ("public:*:secret/*", "r")],
        )
        .await?;
    let publish = |name: &str, template: &str, value: &str| {
        let set = format!("$(echo '{value}' | rollcall secrets set {name} db --value-file -)");
        format!("printf '{template}' \"{set}\" | rollcall config put {name} -")
    };
    let in_cdata = |name, value| publish(name, "<p><![CDATA[%s]]></p>", value);
    let text_in_json = publish("text.json", "[\"%s\"] // c", "a b");
    let all_serve = async |name: &str, wanted: &str| {
        for node in world.cluster.nodes() {
            let reply = node
                .http()
                .with_token(&token)
                .call(&QUERY_V1.replace("a.yaml", name))
                .await?;
            ensure!(reply.text == wanted, "{name}: {reply:?}");
        }
        Ok(())
    };
    let are_as_before = async || {
        for name in ["old.xml", "mixed.xml"] {
            all_serve(name, "<p><![CDATA[x]]>&#93;<![CDATA[]]></p>").await?;
        }
        all_serve("old.json", "[1e3] // c").await
    };
    let replace = async |node: usize, program: &std::path::Path| {
        world.cluster.node(node).replace_program(program, PATIENCE).await;
        world.cluster.ready().await;
    };
    shell.ok(&in_cdata("old.xml", "x]")).await?;
    shell
        .fails(&publish("old.json", "[%s] // c", "1e3"), 0, "")
        .await?;

    replace(0, binary::rollcall()).await;
    let mixed = in_cdata("mixed.xml", "x]");
    try_eventually(PATIENCE, || shell.fails(&mixed, 0, "is escaped as in 0.4.0")).await?;
    shell.fails(&text_in_json, 1, "older version").await?;
    try_eventually(PATIENCE, &are_as_before).await?;

    replace(1, binary::rollcall()).await;
    try_eventually(PATIENCE, || shell.fails(&text_in_json, 0, "")).await?;
    shell.ok(&in_cdata("plain.xml", "a b")).await?;
    shell.ok(&in_cdata("new.xml", "x]")).await?;
    try_eventually(PATIENCE, || all_serve("new.xml", "<p>x&#93;</p>")).await?;
    all_serve("text.json", "[\"a b\"] // c").await?;
    are_as_before().await?;

    // 0.4.0 can read a version with the new rules.
    replace(1, &former).await;
    try_eventually(PATIENCE, || all_serve("plain.xml", "<p><![CDATA[a b]]></p>")).await
}
