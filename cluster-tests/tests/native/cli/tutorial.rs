//! Follows `docs/start/tutorial.md`: starts its script, and runs its commands against those nodes.

use anyhow::{Context, Result, ensure};
use cluster_tests::ports::Block;

use super::manual::{blocks, run_session};
use super::shell::Shell;
use crate::run_cluster::Script;

const TUTORIAL: &str = "docs/start/tutorial.md";
const SHOWN_NODES: [&str; 3] = ["127.0.0.1:8848", "127.0.0.1:8858", "127.0.0.1:8868"];
const SHOWN_KILL: &str = "kill -9 4101";

#[cfg(feature = "extended")]
#[tokio::test]
async fn the_commands_of_the_tutorial_print_what_it_shows() -> Result<()> {
    let block = Block::claim_on("127.0.0.1", SHOWN_NODES.len());
    let dir = tempfile::tempdir()?;
    let with_own_ports = |text: String| {
        let nodes = SHOWN_NODES.iter().enumerate();
        nodes.fold(text, |text, (node, shown)| {
            text.replace(shown, &block.place(node).address())
        })
    };
    let setup = with_own_ports(blocks(TUTORIAL, "sh")?.concat());
    ensure!(setup.starts_with("scripts/run-cluster.sh --demo\n"), "{setup}");
    let nodes = setup
        .lines()
        .find_map(|line| line.strip_prefix("export ROLLCALL_NODE="))
        .context("the tutorial names no nodes")?;
    let shell = Shell::new()?.with("ROLLCALL_NODE", nodes);
    let script = Script::start(block.place(0), SHOWN_NODES.len(), dir.path()).await?;

    let session = blocks(TUTORIAL, "console")?
        .concat()
        .replace("/tmp/", &format!("{}/", shell.home().display()));
    ensure!(session.contains(SHOWN_KILL), "the tutorial kills no node");
    let first_node = script.children()[0];
    let session = with_own_ports(session).replace(SHOWN_KILL, &format!("kill -9 {first_node}"));
    let n_commands = run_session(&shell, &session).await?;
    ensure!(n_commands >= 15, "only {n_commands} commands were found");
    Ok(())
}
