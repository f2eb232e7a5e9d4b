//! The commands for configurations, namespaces and switches.

use anyhow::{Result, ensure};
use cluster_tests::model::unique;
use cluster_tests::users::TOKEN_FILE;
use serde_json::json;

use super::shell::Shell;
use crate::api::{OPEN, with_logins};

#[cfg(feature = "extended")]
#[tokio::test]
async fn namespaces_and_files_are_compared_with_an_exit_code() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (other, put) = (format!("{id}-b"), "rollcall config put");
    shell
        .ok(&format!("rollcall namespaces create {other} --name 测试"))
        .await?;
    shell
        .ok(&format!(
            "echo 'a: 1' >file; {put} a.yaml file; {put} a.yaml file -n {other}"
        ))
        .await?;
    let diff = format!("rollcall config diff --against {other}");
    ensure!(
        shell
            .ok(&format!(
                "{diff} --exit-code; rollcall config diff a.yaml file --exit-code"
            ))
            .await?
            .is_empty()
    );

    shell
        .ok(&format!(
            "echo 'a: 2' | {put} a.yaml - -n {other}; {put} G@@b file"
        ))
        .await?;
    shell
        .shows(
            &diff,
            &[
                "a.yaml: differs\n- a: 1\n+ a: 2\n",
                &format!("G@@b: only in {id}\n"),
            ],
        )
        .await?;
    ensure!(
        shell
            .json(&format!("{diff} a.yaml"))
            .await?
            .as_array()
            .map(Vec::len)
            == Some(1)
    );
    for (line, code, reason) in [
        ("rollcall config get b".into(), 1, "Try -g G"),
        ("rollcall config remove b".into(), 1, "Try -g G"),
        ("rollcall config undo b".into(), 1, "Try -g G"),
        (format!("{diff} --exit-code"), 1, ""),
        (
            format!("rollcall config diff a.yaml file --exit-code -n {other}"),
            1,
            "",
        ),
        (format!("{diff}-typo --exit-code"), 2, "there is no namespace"),
        (format!("{diff} typo --exit-code"), 2, "typo"),
        (format!("rollcall namespaces remove {other}"), 1, "configuration"),
        (format!("rollcall namespaces add {other}"), 1, "exists"),
    ] {
        shell.fails(&line, code, reason).await?;
    }
    shell.ok(&format!("echo 'a: 3' | {put} a.yaml -")).await?;
    for (name, result) in [
        ("a.yaml", "has its former content"),
        ("G@@b", "is removed"),
        ("G@@b", "is back"),
    ] {
        let said = shell.ok(&format!("rollcall config undo {name}")).await?;
        ensure!(
            said == format!("took back the last change of {name}: it {result}\n"),
            "{said}"
        );
    }
    shell
        .shows("rollcall namespaces", &[&format!("{other} 0 1 测试")])
        .await?;
    let said = shell
        .ok(&format!(
            "rollcall config remove a.yaml -n {other} && rollcall namespaces remove {other} 2>&1"
        ))
        .await?;
    ensure!(
        said.contains(&format!("permissions, history and proposals of {other} stay")),
        "{said}"
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_watch_sees_a_configuration_come_change_and_go() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, _) = Shell::in_own_namespace(cluster.node(1)).await?;
    let watch = shell.start("rollcall config watch a --json")?;
    watch.prints(r#""content":null"#).await?;

    shell
        .shows(
            "rollcall config listeners a 2>&1",
            &["no configuration", "rollcall-config-watch"],
        )
        .await?;
    shell
        .ok(r"printf 'x\r\nhost=Redis-Old' | rollcall config put a -")
        .await?;
    watch.prints(r#""content":"x\r\nhost=Redis-Old""#).await?;
    shell
        .shows("rollcall config listeners a", &["rollcall-config-watch current"])
        .await?;
    shell
        .shows("rollcall config search redis-old", &["a 2 host=Redis-Old"])
        .await?;
    ensure!(shell.json("rollcall config list").await?[0]["name"] == "a");
    shell.ok("rollcall config remove a").await?;
    watch.prints("}\n{\"content\":null").await?;
    ensure!(shell.json("rollcall config history a").await?[0]["change"] == "removed");
    shell
        .fails("rollcall config remove a", 1, "no configuration")
        .await?;
    shell
        .fails("rollcall config search redis-old", 0, "found the text nowhere")
        .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn history_and_audit_log_name_the_same_author() -> Result<()> {
    let node = with_logins().await.node(0);
    let token = std::fs::read_to_string(node.dir().join(TOKEN_FILE))?;
    let (shell, name) = (
        Shell::new()?
            .with("ROLLCALL_NODE", &node.address())
            .with("ROLLCALL_TOKEN", &token),
        unique("a"),
    );
    shell
        .ok(&format!("echo 1 | env -u USER rollcall config put {name} -"))
        .await?;
    shell
        .shows(
            &format!("rollcall config history {name}"),
            &["created by operator.token"],
        )
        .await?;
    shell
        .shows(
            &format!("rollcall audit --since 1h --contains {name}"),
            &[r#""who":"operator.token""#],
        )
        .await?;
    ensure!(shell.ok("rollcall audit --since 2100-01-01").await?.is_empty());
    ensure!(
        shell
            .json("rollcall users list")
            .await?
            .to_string()
            .contains(r#""username":"nacos""#)
    );
    shell
        .shows("rollcall switches", &["pushEnabled true true"])
        .await?;
    ensure!(shell.ok("rollcall switches get pushEnabled").await? == "true\n");
    shell
        .fails("rollcall switches set pushEnabeld false", 1, "pushEnabeld")
        .await
}

#[tokio::test]
async fn simultaneous_publications_without_an_md5_all_succeed() -> Result<()> {
    let cluster = OPEN.get().await;
    cluster.all_vote().await;
    let (shell, _) = Shell::in_own_namespace(cluster.node(0)).await?;
    let put = "echo $n | rollcall config put a - --note $n || echo failed";
    let said = shell
        .ok(&format!("for n in 1 2 3 4 5 6; do ({put}) & done; wait"))
        .await?;
    ensure!(said.is_empty(), "{said}");
    let history = shell.json("rollcall config history a").await?;
    ensure!(history.as_array().map(Vec::len) == Some(6), "{history}");
    Ok(())
}

#[tokio::test]
async fn clear_text_for_an_encrypted_configuration_keeps_its_attributes() -> Result<()> {
    let cluster = OPEN.get().await;
    cluster.all_vote().await;
    let (shell, _) = Shell::in_own_namespace(cluster.node(0)).await?;
    let put = "rollcall config put cipher-a - --allow clear-text";
    shell
        .ok(&format!(
            "echo 1 | {put} --type json --description prices --tags eu"
        ))
        .await?;
    shell
        .ok("rollcall config put cipher-a --application billing")
        .await?;
    shell
        .fails(&format!("echo 2 | {put} --note why"), 1, "Remove --note")
        .await?;
    shell.ok(&format!("echo 2 | {put}")).await?;
    let found = shell.json("rollcall config get cipher-a").await?;
    let fields = ["content", "type", "description", "application", "tags"].map(|field| &found[field]);
    assert_eq!(json!(fields), json!(["2\n", "json", "prices", "billing", ["eu"]]));
    Ok(())
}
