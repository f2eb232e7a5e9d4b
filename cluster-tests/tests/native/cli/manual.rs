//! Runs the `console` blocks of the documents, and compares what the commands print with the lines below them.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use cluster_tests::Cluster;
use cluster_tests::users::ADMIN_PASSWORD;
use cluster_tests::wait::try_eventually;
use rustix::process::Signal;

use super::shell::{Job, PATIENCE, Shell};

/// The blocks of a document that have this language.
pub(crate) fn blocks(document: &str, language: &str) -> Result<Vec<String>> {
    let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(document))?;
    let start = format!("```{language}\n");
    let blocks = text
        .split(&start)
        .skip(1)
        .filter_map(|rest| rest.split("```").next());
    Ok(blocks.map(String::from).collect())
}

/// Beginnings of dates, times of day, addresses of nodes, and addresses of the demo's instances.
const VARYING: [&str; 4] = ["2030-", "03:", "127.0.0.1:", "192.0.2."];

/// True if the word at this position differs from run to run. So do ages and the numbers of versions.
fn varies(line: &[&str], at: usize) -> bool {
    let word = line[at];
    let is_age = word.ends_with('s')
        && word
            .trim_start_matches('(')
            .starts_with(|c: char| c.is_ascii_digit());
    let is_version = line[..at].last() == Some(&"version");
    is_age || is_version || VARYING.iter().any(|start| word.starts_with(start))
}

/// Checks that the output has the lines of the document, in their order.
fn compare(output: &str, shown: &str) -> Result<()> {
    let mut lines = output
        .lines()
        .map(|line| line.split_whitespace().collect::<Vec<_>>());
    for line in shown.lines() {
        let wanted: Vec<_> = line.split_whitespace().collect();
        let fits = |words: Vec<&str>| {
            words.len() == wanted.len()
                && (0..words.len()).all(|at| wanted[at] == words[at] || varies(&wanted, at))
        };
        ensure!(lines.any(fits), "no line {line:?} in:\n{output}");
    }
    Ok(())
}

/// Returns the number of commands.
async fn run_examples(document: &str, cluster: &Cluster) -> Result<usize> {
    let shell = Shell::new()?
        .with("ROLLCALL_NODE", &cluster.node(0).address())
        .with("ROLLCALL_PASSWORD", ADMIN_PASSWORD);
    shell
        .ok("printf '#!/bin/sh\\nwhile kill -0 $PPID; do sleep 1; done' >server; chmod +x server")
        .await?;
    let mut text = blocks(document, "console")?
        .concat()
        .replace('~', &shell.home().to_string_lossy());
    for (node, name) in cluster.nodes().iter().zip(["n1:8848", "n2:8848", "n3:8848"]) {
        text = text.replace(name, &node.address());
    }
    run_session(&shell, &text).await
}

/// Runs each line that begins with `$`, and compares its output with the lines below it. Returns the number of commands.
pub(crate) async fn run_session(shell: &Shell, session: &str) -> Result<usize> {
    let text = format!("\n{session}");
    let mut jobs: Vec<Job> = Vec::new();
    for example in text.split("\n$ ").skip(1) {
        let (line, shown) = example.split_once('\n').unwrap_or((example, ""));
        if let Some(number) = line.strip_prefix("kill -9 %") {
            jobs[number.parse::<usize>()? - 1].signal(Signal::KILL)?;
        } else if let Some(line) = line.strip_suffix(" &") {
            let job = shell.start(line)?;
            try_eventually(PATIENCE, || async { compare(&job.output(), shown) })
                .await
                .context(line.to_owned())?;
            jobs.push(job);
        } else {
            // People type slowly enough for each change to reach all nodes.
            let attempt = || async {
                let printed = shell.run(line).await?;
                ensure!(printed.code == 0, "{printed:?}");
                compare(&printed.output, shown)
            };
            try_eventually(PATIENCE, attempt).await.context(line.to_owned())?;
        }
    }
    Ok(text.matches("\n$ ").count())
}

#[tokio::test]
async fn the_examples_of_readme_and_manual_print_what_they_show() -> Result<()> {
    let cluster = Cluster::builder(3)
        .flag("--admin-password", ADMIN_PASSWORD)
        .start()
        .await;
    cluster.all_vote().await;
    let n_examples =
        run_examples("README.md", &cluster).await? + run_examples("docs/reference/cli.md", &cluster).await?;
    ensure!(n_examples >= 20, "only {n_examples} examples were found");
    Ok(())
}
