//! Runs the `console` blocks of the documents, and compares what the commands print with the lines below them.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use cluster_tests::Cluster;
use cluster_tests::command_line::Printed;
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

/// Stands in a session for a word that a test does not compare.
pub(super) const ANY_WORD: &str = "<any>";
/// A line by which a page says that it leaves out some output.
const OMISSION: &str = "...";
/// The beginning of each line that the program writes to standard error.
const COMPLAINT: &str = "rollcall: ";

/// Splits a text into its runs of letters and digits, and the single characters between them.
fn tokens(text: &str) -> impl Iterator<Item = &str> {
    let mut rest = text;
    std::iter::from_fn(move || {
        let run = rest.find(|c: char| !c.is_alphanumeric()).unwrap_or(rest.len());
        let (token, after) = rest.split_at(run.max(rest.chars().next()?.len_utf8()));
        rest = after;
        Some(token)
    })
}

/// Replaces whole tokens, so that the port 8848 is not found in 18848.
pub(super) fn replace_tokens(text: &str, values: &Values) -> String {
    tokens(text)
        .map(|token| values.get(token).map_or(token, String::as_str))
        .collect()
}

/// The real values of the numbers and ids that a page shows.
pub(super) type Values = BTreeMap<String, String>;

/// How the output of a command is compared with the lines of a document.
#[derive(Default)]
pub(super) struct Comparison<'a> {
    /// The document shows all lines of the standard output, except where it has an [`OMISSION`].
    pub(super) is_whole: bool,
    /// Numbers and ids that a node chooses, such as that of a proposal. Later commands get the value that was printed in their place.
    pub(super) stand_ins: &'a [&'a str],
}

impl Comparison<'_> {
    /// The values of the stand-ins of a line, if the printed line fits it.
    fn fit(&self, printed: &str, shown: &str) -> Option<Values> {
        let [words, wanted] = [printed, shown].map(|line| line.split_whitespace().collect::<Vec<_>>());
        if words.len() != wanted.len() {
            return None;
        }
        let mut values = Values::new();
        for (at, (word, wanted_word)) in words.iter().zip(&wanted).enumerate() {
            let mut fits = tokens(word).count() == tokens(wanted_word).count();
            for (token, wanted_token) in tokens(word).zip(tokens(wanted_word)) {
                if self.stand_ins.contains(&wanted_token) {
                    values.insert(wanted_token.into(), token.into());
                } else {
                    fits &= token == wanted_token;
                }
            }
            if !fits && *wanted_word != ANY_WORD && !varies(&wanted, at) {
                return None;
            }
        }
        Some(values)
    }

    /// Checks that the output has these lines, in their order.
    fn has_lines(&self, output: &str, shown: &[&str]) -> Result<Values> {
        let (mut lines, mut values) = (output.lines(), Values::new());
        for line in shown.iter().filter(|line| **line != OMISSION) {
            let found = lines.find_map(|printed| self.fit(printed, line));
            values.extend(found.with_context(|| format!("no line {line:?} in:\n{output}"))?);
        }
        Ok(values)
    }

    /// Checks the exit code and both outputs of a command.
    fn check(&self, printed: &Printed, code: i32, shown: &[&str]) -> Result<Values> {
        ensure!(printed.code == code, "{printed:?}");
        let (complaints, lines): (Vec<&str>, Vec<&str>) =
            shown.iter().partition(|line| line.starts_with(COMPLAINT));
        let may_omit = !self.is_whole || lines.contains(&OMISSION);
        ensure!(
            may_omit || printed.output.lines().count() == lines.len(),
            "the document shows {} lines of:\n{}",
            lines.len(),
            printed.output
        );
        self.has_lines(&printed.error, &complaints)?;
        self.has_lines(&printed.output, &lines)
    }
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
    run_session_with(shell, session, &Comparison::default()).await
}

/// Like [`run_session`]. A command must succeed, unless `echo $?` follows it with another exit code.
///
/// Each command gets a new shell, so `export` needs a file in `BASH_ENV` that keeps the variables.
pub(super) async fn run_session_with(
    shell: &Shell,
    session: &str,
    comparison: &Comparison<'_>,
) -> Result<usize> {
    let text = format!("\n{session}");
    let mut jobs: Vec<Job> = Vec::new();
    let mut values = Values::new();
    let mut examples = text.split("\n$ ").skip(1).peekable();
    while let Some(example) = examples.next() {
        let (line, shown) = example.split_once('\n').unwrap_or((example, ""));
        let mut line = replace_tokens(line, &values);
        let shown: Vec<_> = shown.lines().collect();
        if let Some(number) = line.strip_prefix("kill -9 %") {
            jobs[number.parse::<usize>()? - 1].signal(Signal::KILL)?;
        } else if let Some(number) = line.strip_prefix("kill %") {
            jobs[number.parse::<usize>()? - 1].signal(Signal::TERM)?;
        } else if let Some(number) = line.strip_prefix("wait %") {
            let code = jobs[number.parse::<usize>()? - 1].exit_code().await?;
            ensure!(code == 0, "{line}: exit code {code}");
        } else if let Some(line) = line.strip_suffix(" &") {
            let job = shell.start(line)?;
            try_eventually(PATIENCE, || async { comparison.has_lines(&job.output(), &shown) })
                .await
                .context(line.to_owned())?;
            jobs.push(job);
        } else {
            let code = match examples.next_if(|next| next.starts_with("echo $?\n")) {
                Some(echo) => echo.lines().nth(1).unwrap_or_default().parse()?,
                None => 0,
            };
            if line.starts_with("export ") {
                line.push_str(r#" && export -p >"$BASH_ENV""#);
            }
            // People type slowly enough for each change to reach all nodes.
            let attempt = || async { comparison.check(&shell.run(&line).await?, code, &shown) };
            values.extend(try_eventually(PATIENCE, attempt).await.context(line.clone())?);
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
