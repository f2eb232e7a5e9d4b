//! Runs the programs under `clients/`, which use the official SDKs.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use tempfile::TempDir;
use tokio::sync::mpsc::UnboundedReceiver;

use crate::cluster::Cluster;
use crate::node::Node;

/// Longest time until a program starts and answers a command, on a busy machine.
pub const ANSWER_WITHIN: Duration = Duration::from_mins(2);

/// Returns the command line of a client, after building or installing it.
pub fn command_of(name: &str) -> Result<Vec<String>> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/clients.sh");
    let output = Command::new("bash")
        .arg(script)
        .arg(name)
        .stderr(Stdio::inherit())
        .output()?;
    ensure!(
        output.status.success(),
        "scripts/clients.sh {name} ended with {}",
        output.status
    );
    let line = String::from_utf8(output.stdout)?;
    let command = line
        .trim_end()
        .strip_prefix(&format!("{name}="))
        .with_context(|| format!("unexpected line {line:?}"))?;
    Ok(command.split(' ').map(str::to_owned).collect())
}

/// A scenario program. Dropping the value ends it.
pub struct Program {
    /// The process.
    pub child: Child,
    /// Its standard input.
    pub input: ChildStdin,
    /// The lines of its standard output.
    pub lines: UnboundedReceiver<String>,
    /// Its home directory.
    pub scratch: TempDir,
}

impl Program {
    /// Starts a program with the addresses of the nodes and a folder of its own.
    pub fn start(command: &[String], cluster: &Cluster) -> Result<Self> {
        let servers: Vec<String> = cluster.nodes().iter().map(Node::address).collect();
        Self::start_at(command, &servers)
    }

    /// The same with other addresses.
    pub fn start_at(command: &[String], servers: &[String]) -> Result<Self> {
        let scratch = tempfile::tempdir()?;
        let (program, args) = command.split_first().context("an empty command")?;
        let mut child = Command::new(program)
            .args(args)
            .arg(servers.join(","))
            .arg(scratch.path())
            // The clients store caches and logs in the home directory.
            .env("HOME", scratch.path())
            .env("PYTHONDONTWRITEBYTECODE", "1")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .with_context(|| format!("cannot start {program}"))?;
        let input = child.stdin.take().context("no standard input")?;
        let output = child.stdout.take().context("no standard output")?;
        let (sender, lines) = tokio::sync::mpsc::unbounded_channel();
        std::thread::spawn(move || {
            for line in BufReader::new(output).lines().map_while(Result::ok) {
                if sender.send(line).is_err() {
                    break;
                }
            }
        });
        Ok(Program {
            child,
            input,
            lines,
            scratch,
        })
    }

    /// Sends a command to a program `NAME-login`. Returns the answer, which begins with `done` or `error`.
    pub async fn ask(&mut self, command: &str) -> Result<String> {
        writeln!(self.input, "{}", command.trim_end())?;
        while let Ok(Some(line)) = tokio::time::timeout(ANSWER_WITHIN, self.lines.recv()).await {
            if line.starts_with("done ") || line.starts_with("error ") {
                return Ok(line);
            }
        }
        bail!("no answer to {command}")
    }

    /// Sends a command that must succeed.
    pub async fn must(&mut self, command: &str) -> Result<String> {
        let answer = self.ask(command).await?;
        ensure!(answer.starts_with("done "), "{command}: {answer}");
        Ok(answer)
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Waits until a command has this result.
///
/// # Errors
/// The program fails, or still gives another result after [`ANSWER_WITHIN`].
pub async fn answers(program: &mut Program, command: &str, wanted: &str) -> Result<()> {
    let began = Instant::now();
    loop {
        let answer = program.ask(command).await?;
        if answer.strip_prefix("done ") == Some(wanted) {
            return Ok(());
        }
        ensure!(
            began.elapsed() < ANSWER_WITHIN,
            "{command}: {answer}, want {wanted}"
        );
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}
