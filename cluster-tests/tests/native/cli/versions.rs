//! Commands and the console have one model of configurations: versions, authors, notes, gray releases and copies.

use anyhow::{Context, Result, ensure};
use cluster_tests::Cluster;
use serde_json::{Value, json};

use super::shell::Shell;
use crate::api::{Api, OPEN};

/// A shell of the user `ann` in a new namespace, the API that the console uses, and the id of the namespace.
async fn workplace(cluster: &Cluster) -> Result<(Shell, Api, String)> {
    let node = cluster.node(0);
    let (shell, id) = Shell::in_own_namespace(node).await?;
    Ok((shell.with("USER", "ann"), Api::anonymous(node), id))
}

fn text(value: &Value) -> Result<&str> {
    value.as_str().with_context(|| format!("{value} is no text"))
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn the_history_has_the_versions_authors_and_notes_of_the_console() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, api, id) = workplace(&cluster).await?;
    let name = format!("namespace={id}&name=a.yaml");
    let body = json!({"content": "a: 1\n", "baseVersion": "0", "note": "from the console"});
    let published = api.put(&format!("configuration?{name}"), body).await?;
    let first = text(&published["version"])?;
    let lines = shell.ok("rollcall config history a.yaml").await?;
    ensure!(
        lines.starts_with(&format!("{first}  ")) && lines.ends_with("  from the console\n"),
        "{lines}"
    );

    shell
        .ok("echo 'a: 2' | rollcall config put a.yaml - --note 'for the sale'")
        .await?;
    shell.ok("echo 'a: 3' | rollcall config put a.yaml -").await?;
    shell.ok("rollcall config remove a.yaml --note over").await?;
    let said = shell
        .ok(&format!("rollcall config rollback a.yaml {first} --note back"))
        .await?;
    let versions = api.all(&format!("configuration/versions?{name}")).await?;
    ensure!(
        said.ends_with(&format!("as version {}\n", text(&versions[0]["version"])?)),
        "{said}"
    );
    let history = shell.json("rollcall config history a.yaml").await?;
    let notes = [json!("back"), json!("over"), Value::Null, json!("for the sale")];
    ensure!(history.as_array().map(Vec::len) == Some(5), "{history}");
    for (at, note) in notes.iter().enumerate() {
        let (change, version) = (&history[at], &versions[at]);
        ensure!(
            change["note"] == *note && change["user"] == "ann" && version["author"] == "ann",
            "{change}"
        );
        ensure!(
            ["version", "time", "change", "note"]
                .iter()
                .all(|field| change[field] == version[field]),
            "{change}"
        );
    }

    let (second, entry) = (text(&history[3]["version"])?, text(&history[3]["entry"])?);
    for (arguments, content) in [
        (String::new(), "a: 1\n"),
        (format!("--version {second}"), "a: 2\n"),
        // Scripts pass on `entry`, or the first column.
        (format!("--entry {entry}"), "a: 1\n"),
        (format!("--entry {second}"), "a: 1\n"),
    ] {
        ensure!(
            shell
                .ok(&format!("rollcall config get a.yaml {arguments}"))
                .await?
                == content,
            "{arguments}"
        );
    }
    let heading = format!("--- version {first}\n+++ version {second}\n");
    shell
        .shows(
            &format!("rollcall config diff a.yaml --to {second}"),
            &[&heading, "-a: 1\n+a: 2\n"],
        )
        .await?;
    shell
        .shows(
            &format!("rollcall config diff a.yaml --from {second}"),
            &["-a: 2\n+a: 1\n"],
        )
        .await?;
    shell
        .fails(
            "rollcall config rollback a.yaml 999999999",
            1,
            "version 999999999",
        )
        .await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn put_checks_a_text_and_sets_attributes_that_lists_filter_by() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, ..) = workplace(&cluster).await?;
    let put = "rollcall config put a.yaml";
    shell
        .ok(&format!(
            r"echo 'a: 1' >good; printf 'a: 2\n b: 3\n' >bad; {put} good --check"
        ))
        .await?;
    shell.ok("echo 1 | rollcall config put b -").await?;
    for flags in ["--check", "--dry-run", "--check --note why"] {
        shell
            .fails(&format!("{put} bad {flags}"), 1, "is no yaml")
            .await?;
    }
    shell
        .fails(&format!("{put} good --note why --md5 00"), 1, "md5")
        .await?;
    shell.ok(&format!("echo 'a: 4' | {put} - --dry-run")).await?;
    shell
        .ok(&format!("{put} --application billing --tags money,eu"))
        .await?;
    shell
        .ok(&format!("{put} --description prices --note described"))
        .await?;
    let found = shell.json("rollcall config get a.yaml").await?;
    let fields = ["content", "application", "tags", "description", "note"].map(|field| &found[field]);
    ensure!(
        json!(fields) == json!(["a: 1\n", "billing", ["money", "eu"], "prices", "described"]),
        "{found}"
    );
    shell
        .fails("rollcall config put c --tags x", 1, "no configuration c")
        .await?;

    for filter in ["--tag money", "--application 'bill*'", "--type yaml", "PRICES"] {
        let listed = shell.json(&format!("rollcall config list {filter}")).await?;
        ensure!(
            listed[0]["version"] == found["version"] && listed[1].is_null(),
            "{filter}: {listed}"
        );
    }
    shell.ok("rollcall config remove a.yaml").await?;
    ensure!(shell.json("rollcall config list --removed").await?[0]["version"] == found["version"]);
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn gray_releases_start_change_and_end() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, ..) = workplace(&cluster).await?;
    let gray = "rollcall config gray";
    shell.ok("echo 1 | rollcall config put a.json -").await?;
    shell
        .fails(&format!("echo 2 | {gray} put a.json -"), 64, "--ip or --tag")
        .await?;
    shell
        .fails(
            &format!("echo x | {gray} put a.json - --tag t --check"),
            1,
            "is no json",
        )
        .await?;
    shell
        .ok(&format!("echo 2 | {gray} put a.json - --tag canary"))
        .await?;
    shell
        .fails(&format!("{gray} promote a.json"), 1, "Try --tag canary")
        .await?;
    shell
        .ok(&format!("echo 3 | {gray} put a.json - --ip 10.0.0.7,10.0.0.8"))
        .await?;
    shell
        .ok(&format!("echo 4 | {gray} put a.json - --note again"))
        .await?;
    let found = shell.json(&format!("{gray} get a.json")).await?;
    let fields = ["content", "ips", "note", "author"].map(|field| &found[field]);
    ensure!(
        json!(fields) == json!(["4\n", ["10.0.0.7", "10.0.0.8"], "again", "ann"]),
        "{found}"
    );
    let last = &shell.json("rollcall config history a.json").await?[0];
    ensure!(
        last["version"] == found["version"] && last["gray"] == true,
        "{last}"
    );
    shell
        .shows(
            "rollcall config list --gray",
            &["for 10.0.0.7,10.0.0.8", "for canary"],
        )
        .await?;

    shell.ok(&format!("{gray} withdraw a.json")).await?;
    ensure!(shell.ok("rollcall config get a.json").await? == "1\n");
    shell.ok(&format!("{gray} promote a.json --tag canary")).await?;
    ensure!(shell.ok("rollcall config get a.json").await? == "2\n");
    shell
        .fails(&format!("{gray} get a.json"), 1, "has no gray release")
        .await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn chosen_configurations_are_cloned_and_exported() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, _, id) = workplace(&cluster).await?;
    let (other, clone) = (format!("{id}-b"), format!("rollcall config clone --to {id}-b"));
    shell
        .ok("for name in a.yaml b.yaml G@@c; do echo 1 | rollcall config put $name -; done")
        .await?;
    shell.fails(&clone, 1, "there is no namespace").await?;
    shell
        .ok(&format!(
            "rollcall namespaces add {other}; echo 2 | rollcall config put a.yaml - -n {other}"
        ))
        .await?;
    shell.fails(&format!("{clone} c"), 1, "Try -g G").await?;
    shell
        .fails(&format!("{clone} --overwrite --dry-run"), 0, "nothing is written")
        .await?;
    let left = shell.run(&format!("{clone} '*.yaml' --json")).await?;
    let items = &serde_json::from_str::<Value>(&left.output)?["items"];
    let outcomes = json!([items[0]["outcome"], items[1]["outcome"], items[2]]);
    ensure!(
        left.code == 1 && outcomes == json!(["skipped", "created", null]),
        "{left:?}"
    );
    shell.ok(&format!("{clone} --overwrite")).await?;
    shell
        .ok(&format!("rollcall config diff --against {other} --exit-code"))
        .await?;
    shell
        .ok("rollcall config clone G@@c --to-name d && rollcall config get G@@d")
        .await?;

    for (chosen, expected) in [
        ("-g G", "G/c\nG/d\n"),
        ("'b*' G@@d", "DEFAULT_GROUP/b.yaml\nG/d\n"),
    ] {
        let line = format!(
            "rollcall config export - {chosen} | grep -aoE 'DEFAULT_GROUP/..yaml|G/[cd]' | LC_ALL=C sort -u"
        );
        let found = shell.ok(&line).await?;
        ensure!(found == expected, "{chosen}: {found}");
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn one_key_is_taken_over_and_all_other_bytes_stay() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, _, id) = workplace(&cluster).await?;
    let (test, before) = (format!("{id}-test"), "db: prod # live\r\nold: 1\r\n");
    shell.ok(&format!("rollcall namespaces add {test}")).await?;
    shell
        .ok(&format!("printf '{before}' | rollcall config put a.yaml -"))
        .await?;
    for name in ["a.yaml", "G@@b.yaml"] {
        let put = format!(r"printf 'db: {name}\nnew: true\n' | rollcall config put {name} - -n {test}");
        shell.ok(&put).await?;
    }
    let take = format!("rollcall config take-over a.yaml --from {test}");
    shell
        .fails(&format!("{take} new nwe"), 1, "nwe is not among")
        .await?;
    shell
        .shows(&format!("{take} new --dry-run"), &["+new: true"])
        .await?;
    ensure!(shell.ok("rollcall config get a.yaml").await? == before);
    shell
        .fails(&format!("{take} new old --note tried"), 0, "published a.yaml")
        .await?;
    let found = shell.json("rollcall config get a.yaml").await?;
    ensure!(
        found["content"] == "db: prod # live\r\nnew: true\r\n" && found["note"] == "tried",
        "{found}"
    );

    let diff = format!("rollcall config diff a.yaml --against {test} --against-name G@@b.yaml");
    shell.shows(&diff, &["+ db: G@@b.yaml"]).await?;
    shell
        .shows(&format!("{take} --from-name G@@b.yaml db"), &["+db: G@@b.yaml"])
        .await?;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn lists_are_sorted_and_a_no_break_space_is_named() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, ..) = workplace(&cluster).await?;
    let mut jobs = Vec::new();
    for name in ["a", "b"] {
        shell
            .ok(&format!("echo 1 | rollcall config put {name} -"))
            .await?;
        jobs.push(shell.register(&format!("{name} 10.0.0.7:80")).await?);
    }
    for list in ["config list", "services"] {
        let found = shell.json(&format!("rollcall {list} --sort -name")).await?;
        ensure!(found[0]["name"] == "b" && found[1]["name"] == "a", "{found}");
    }
    let put = "echo '\u{a0}c: 2' | rollcall config put c.yaml - --dry-run";
    shell.shows(put, &["line 1: U+00A0"]).await?;
    Ok(())
}
