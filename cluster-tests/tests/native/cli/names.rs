//! How commands find what people name, and what they say about a name that matches nothing.

use anyhow::{Result, ensure};
use cluster_tests::model::unique;
use cluster_tests::users::TOKEN_FILE;
use serde_json::{Value, json};

use super::shell::Shell;
use crate::api::{Api, OPEN, query, with_logins};

fn names(items: &Value) -> Value {
    items
        .as_array()
        .into_iter()
        .flatten()
        .map(|item| item["name"].clone())
        .collect()
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_namespace_is_found_by_its_name_while_that_is_unique() -> Result<()> {
    let cluster = OPEN.get().await;
    let node = cluster.node(0);
    let (id, name) = (unique("id"), unique("prod"));
    let shell = Shell::new()?.with("ROLLCALL_NODE", &node.address());
    shell
        .ok(&format!("rollcall namespaces add {id} --name {name}"))
        .await?;
    shell
        .ok(&format!("echo 1 | rollcall config put a - -n {name}"))
        .await?;
    let _job = shell.register(&format!("orders 10.0.0.7:80 -n {name}")).await?;
    for (command, text) in [
        ("config list", "a text"),
        ("config history a", "created"),
        ("services", "orders healthy"),
        ("instances orders", "10.0.0.7:80"),
        ("why orders", "10.0.0.7:80"),
        ("events", "10.0.0.7:80"),
        ("clients", "orders"),
        ("status", "1 service,"),
        ("disable 10.0.0.7 --dry-run", &id),
    ] {
        for namespace in [&id, &name] {
            shell
                .shows(&format!("rollcall {command} -n {namespace}"), &[text])
                .await?;
        }
    }
    shell
        .ok(&format!(
            "ROLLCALL_NAMESPACE={name} rollcall config diff --against {name} --exit-code"
        ))
        .await?;

    shell
        .ok(&format!("rollcall namespaces add {id}-b --name {name}"))
        .await?;
    shell
        .fails(
            &format!("rollcall config list -n {name}"),
            1,
            &format!("{id}, {id}-b"),
        )
        .await?;
    shell
        .ok(&format!("rollcall namespaces remove {id}-b 2>&1"))
        .await?;
    shell
        .fails(
            &format!("rollcall namespaces add {name}"),
            0,
            &format!("also the name of namespace {id}"),
        )
        .await?;
    ensure!(shell.json(&format!("rollcall config list -n {name}")).await? == json!([]));
    Ok(())
}

#[tokio::test]
async fn a_client_that_takes_the_name_of_a_namespace_for_its_id_is_warned_of() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, _) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (id, name) = (unique("id"), unique("prod"));
    let _job = shell.register(&format!("stray 10.0.0.7:80 -n {name}")).await?;
    shell
        .shows(&format!("rollcall services -n {name}"), &["stray"])
        .await?;
    shell
        .ok(&format!("rollcall namespaces add {id} --name {name}"))
        .await?;
    let printed = shell
        .run(&format!("echo 1 | rollcall config put a - -n {name}"))
        .await?;
    let n_warnings = printed
        .error
        .matches(&format!("this name has the id {id}"))
        .count();
    ensure!(printed.code == 0 && n_warnings == 1, "{printed:?}");
    Ok(())
}

#[tokio::test]
async fn a_name_that_promises_encryption_gets_no_clear_text() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, _) = Shell::in_own_namespace(cluster.node(0)).await?;
    shell
        .fails(
            "echo 1 | rollcall config put cipher-a -",
            1,
            "would store clear text",
        )
        .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn who_may_only_write_is_told_that_commands_read() -> Result<()> {
    let node = with_logins().await.node(0);
    let (id, name, user) = (unique("id"), unique("prod"), unique("wes"));
    let operator = node.operator();
    let token = operator.add_user(&user, &[(&format!("{id}:*:*"), "w")]).await?;
    let operator_token = std::fs::read_to_string(node.dir().join(TOKEN_FILE))?;
    let with_token = |token: &str| {
        anyhow::Ok(
            Shell::new()?
                .with("ROLLCALL_NODE", &node.address())
                .with("ROLLCALL_TOKEN", token),
        )
    };
    let (administrator, writer) = (with_token(operator_token.trim())?, with_token(&token)?);
    administrator
        .ok(&format!("rollcall namespaces add {id} --name {name}"))
        .await?;
    administrator
        .ok(&format!(
            "rollcall register orders 10.0.0.7:80 --persistent -n {id}"
        ))
        .await?;
    let disable = format!("rollcall disable orders 10.0.0.7:80 -n {id}");
    writer.fails(&disable, 1, "needs the permission r").await?;
    let put = format!("echo 1 | rollcall config put a - -n {id}");
    writer
        .fails(
            &put,
            1,
            &format!("needs the permission r on {id}:DEFAULT_GROUP:config/a"),
        )
        .await?;
    administrator
        .shows(&format!("rollcall who-can write {name}:G:config/a"), &[&user])
        .await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_star_stands_for_any_characters_in_lists_but_not_in_changes() -> Result<()> {
    let cluster = OPEN.get().await;
    let node = cluster.node(0);
    let (shell, id) = Shell::in_own_namespace(node).await?;
    let mut jobs = Vec::new();
    for service in ["SHOP@@orders", "SHOP@@reorder", "SHOP@@re*"] {
        jobs.push(shell.register(&format!("'{service}' 10.0.0.7:80")).await?);
    }
    shell
        .ok("for name in SHOP@@orders.yaml a.yaml.bak; do echo 1 | rollcall config put $name -; done")
        .await?;
    for (command, expected) in [
        ("services 'ORDER*'", json!(["orders"])),
        ("services 'SHOP@@ord'", json!(["orders"])),
        ("services '*order*' -g 'SH*'", json!(["orders", "reorder"])),
        ("instances '*order'", json!(["reorder"])),
        ("instances 'SHOP@@re*'", json!(["re*"])),
        ("config list '*.yaml'", json!(["orders.yaml"])),
        ("config list SHOP@@orders", json!(["orders.yaml"])),
        ("config list -g '*GROUP'", json!(["a.yaml.bak"])),
    ] {
        let found = names(&shell.json(&format!("rollcall {command}")).await?);
        ensure!(found == expected, "{command}: {found}");
    }
    let wanted = query(&[("namespace", &id), ("q", "SHOP@@o*s")]);
    let hits = Api::of(node).get(&format!("search?{wanted}")).await?;
    ensure!(
        hits["items"][0]["service"]["name"] == "orders" && hits["items"][1].is_null(),
        "{hits}"
    );
    shell
        .fails("rollcall disable 'order*' 10.0.0.7", 1, "nothing has changed")
        .await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn names_are_taken_as_nodes_and_clients_print_them() -> Result<()> {
    let cluster = OPEN.get().await;
    let node = cluster.node(0);
    let (own, id) = Shell::in_own_namespace(node).await?;
    let _job = own.register("G@@orders 10.0.0.7:80").await?;
    own.ok("echo 1 | rollcall config put G@@a -").await?;
    ensure!(own.ok("rollcall config get a+G").await? == "1\n");
    own.shows("rollcall instances G@@orders@@DEFAULT", &["10.0.0.7:80"])
        .await?;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &node.address());
    for name in [format!("{id}##G@@orders"), format!("{id}/G/orders")] {
        shell
            .shows(&format!("rollcall instances '{name}'"), &["10.0.0.7:80"])
            .await?;
        shell
            .shows(&format!("rollcall services '{name}'"), &["G@@orders"])
            .await?;
    }
    for name in [format!("{id}##G@@a"), format!("{id}/G/a"), format!("a+G+{id}")] {
        ensure!(shell.ok(&format!("rollcall config get '{name}'")).await? == "1\n");
        let listed = shell.json(&format!("rollcall config list '{name}'")).await?;
        ensure!(names(&listed) == json!(["a"]), "{name}: {listed}");
    }
    shell
        .fails(
            &format!("rollcall config remove a+G+{id} -n public"),
            64,
            "--namespace says public",
        )
        .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_name_that_matches_nothing_fails_with_a_hint() -> Result<()> {
    let cluster = OPEN.get().await;
    let node = cluster.node(0);
    let (shell, id) = Shell::in_own_namespace(node).await?;
    let name = unique("a");
    let _job = shell.register(&format!("G@@{name} 10.0.0.7:80")).await?;
    shell
        .ok(&format!("echo 1 | rollcall config put G@@{name} -"))
        .await?;
    let elsewhere = format!("Try -n {id} G@@{name}");
    for command in ["history", "listeners", "diff", "get", "gray get", "remove"] {
        shell
            .fails(&format!("rollcall config {command} {name}"), 1, "Try -g G")
            .await?;
    }
    shell
        .fails(&format!("rollcall config get {name} -n public"), 1, &elsewhere)
        .await?;
    shell
        .fails(
            &format!("rollcall config history {name} -n {id}-typo"),
            1,
            "there is no namespace",
        )
        .await?;
    for command in ["instances", "subscribers", "overrides"] {
        shell
            .fails(&format!("rollcall {command} {name} -n public"), 1, &elsewhere)
            .await?;
    }
    shell
        .fails(
            &format!("rollcall config listeners G@@{name}"),
            0,
            "found no listeners",
        )
        .await
}

#[tokio::test]
async fn a_refusal_names_the_right_that_is_missing() -> Result<()> {
    let node = with_logins().await.node(0);
    let (dev, secret) = (unique("dev"), unique("secret"));
    let body = json!({"content": "1", "baseVersion": "0"});
    Api::of(node)
        .put(&format!("configuration?namespace={dev}&group=G&name=a"), body)
        .await?;
    let token = node
        .operator()
        .add_user(&unique("ada"), &[(&format!("{dev}:G:*"), "r")])
        .await?;
    let shell = Shell::new()?
        .with("ROLLCALL_NODE", &node.address())
        .with("ROLLCALL_TOKEN", &token);
    for (name, resource) in [("", "*:config/*"), ("G@@a", "G:config/a")] {
        let line = format!("rollcall config diff {name} -n {dev} --against {secret}");
        shell
            .fails(&line, 1, &format!("the permission r on {secret}:{resource}"))
            .await?;
    }
    let export = format!("configurations/export?namespace={dev}&item=H/a");
    let refusal = Api::of(node).with_token(&token).get(&export).await.unwrap_err();
    ensure!(
        format!("{refusal:#}").contains(&format!("r on {dev}:H:config/a")),
        "{refusal:#}"
    );
    Ok(())
}

#[tokio::test]
async fn tables_of_users_have_the_usual_headings_on_a_terminal_only() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, _) = Shell::in_own_namespace(cluster.node(0)).await?;
    ensure!(
        shell
            .on_terminal("rollcall users")
            .await?
            .contains("HAS_PASSWORD")
    );
    shell.shows("rollcall users", &["hasPassword"]).await?;
    Ok(())
}
