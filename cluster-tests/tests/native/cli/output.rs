//! What a terminal gets, and what a pipe gets.

use anyhow::{Result, ensure};
use cluster_tests::{Instance, Service};

use super::shell::Shell;
use crate::api::OPEN;

const HOSTILE: &str = "x\r\nFAKE\u{1b}[2J\u{9b}\u{202e}";
const ESCAPED: &str = r"x\r\nFAKE\u001b[2J\u009b\u202e";

#[cfg(feature = "full")]
#[tokio::test]
async fn only_a_terminal_gets_colour_and_none_gets_the_raw_text_of_a_client() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, id) = Shell::in_own_namespace(cluster.node(0)).await?;
    let (client, instance) = (
        cluster.node(0).client().await?,
        Instance::at("10.28.7.1", 80).meta("k", HOSTILE),
    );
    client
        .register(&Service::new("orders").namespace(&id), &instance)
        .await?;
    let coloured = shell.on_terminal("rollcall instances").await?;
    ensure!(
        coloured.contains("\u{1b}[32mhealthy\u{1b}[0m") && coloured.contains(ESCAPED),
        "{coloured}"
    );
    ensure!(shell.json("rollcall instances").await?[0]["effective"]["metadata"]["k"] == HOSTILE);

    let shell = shell.with("TEXT", HOSTILE).with("REASON", "FAKE\u{202e}");
    shell
        .ok(r#"rollcall disable 10.28.7.1 --reason "$REASON" && printf %s "$TEXT" | rollcall config put a -"#)
        .await?;
    ensure!(shell.ok("rollcall config get a").await? == HOSTILE);
    shell.shows("rollcall events orders", &["FAKE"]).await?;
    let lines = [
        "instances",
        "instances --json",
        "overrides",
        "why orders",
        "events orders",
        "config search FAKE",
        "config diff a",
    ];
    let mut outputs = vec![shell.on_terminal("rollcall config get a").await?];
    for line in lines {
        outputs.push(shell.ok(&format!("rollcall {line} 2>&1")).await?);
        outputs.push(shell.on_terminal(&format!("NO_COLOR=1 rollcall {line}")).await?);
    }
    for output in outputs {
        ensure!(
            output.contains(r"\u202e") && !output.contains(['\u{1b}', '\u{9b}', '\u{202e}']),
            "{output:?}"
        );
    }
    ensure!(
        shell
            .on_terminal("NO_COLOR=1 rollcall config list")
            .await?
            .starts_with("GROUP  ")
    );
    ensure!(
        shell
            .ok("rollcall config list")
            .await?
            .starts_with("DEFAULT_GROUP  a  text  ")
    );
    Ok(())
}

#[tokio::test]
async fn bash_completes_commands_and_flags() -> Result<()> {
    let shell = Shell::new()?;
    shell.ok("rollcall completion bash >completion").await?;
    for (before, begin, whole) in [
        ("", "quar", "quarantine"),
        ("config", "sea", "search"),
        ("why", "--nod", "--node"),
    ] {
        let words =
            format!("COMP_WORDS=(rollcall {before} {begin}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))");
        let line = format!(
            "source completion; {words}; _rollcall rollcall {begin} {before}; echo ${{COMPREPLY[@]}}"
        );
        ensure!(shell.ok(&line).await?.trim() == whole, "{before} {begin}");
    }
    Ok(())
}
