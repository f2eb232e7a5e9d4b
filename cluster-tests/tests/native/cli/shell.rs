//! A user's shell: a home directory, variables, and `rollcall` in the path.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::Printed;
use cluster_tests::model::unique;
use cluster_tests::wait::try_eventually;
use cluster_tests::{Node, binary, reaper};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tempfile::TempDir;

/// Longest wait for a condition.
pub(crate) const PATIENCE: Duration = Duration::from_secs(40);

pub(crate) struct Shell {
    home: TempDir,
    variables: Vec<(String, String)>,
}

impl Shell {
    /// A shell that names no node.
    pub(crate) fn new() -> Result<Self> {
        let home = tempfile::tempdir()?;
        fs::create_dir(home.path().join("bin"))?;
        std::os::unix::fs::symlink(
            binary::rollcall().canonicalize()?,
            home.path().join("bin/rollcall"),
        )?;
        Ok(Shell {
            home,
            variables: Vec::new(),
        })
    }

    /// A shell for this node, in a new namespace, whose id is also returned.
    pub(crate) async fn in_own_namespace(node: &Node) -> Result<(Self, String)> {
        let id = unique("cli");
        let shell = Shell::new()?
            .with("ROLLCALL_NODE", &node.address())
            .with("ROLLCALL_NAMESPACE", &id);
        shell.ok(&format!("rollcall namespaces add {id}")).await?;
        Ok((shell, id))
    }

    pub(crate) fn with(mut self, variable: &str, value: &str) -> Self {
        self.variables.push((variable.into(), value.into()));
        self
    }

    pub(crate) fn home(&self) -> &Path {
        self.home.path()
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new("bash");
        for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("ROLLCALL_")) {
            command.env_remove(name);
        }
        let path = format!(
            "{}/bin:{}",
            self.home().display(),
            std::env::var("PATH").unwrap_or_default()
        );
        command
            .args(["-o", "pipefail", "-c", line])
            .current_dir(self.home())
            .env_remove("NO_COLOR")
            .env("XDG_CONFIG_HOME", self.home().join(".config"))
            .envs([
                ("PATH", path.as_str()),
                ("TZ", "UTC"),
                ("TERM", "xterm"),
                ("SHELL", "/bin/sh"),
            ])
            .envs(self.variables.iter().cloned());
        command
    }

    pub(crate) async fn run(&self, line: &str) -> Result<Printed> {
        let output = binary::output(self.command(line)).await?;
        Ok(Printed {
            code: output.status.code().context("ended by a signal")?,
            output: String::from_utf8(output.stdout)?,
            error: String::from_utf8(output.stderr)?,
        })
    }

    /// The output of a command that succeeds without a complaint.
    pub(crate) async fn ok(&self, line: &str) -> Result<String> {
        self.run(line).await?.ok().with_context(|| line.to_owned())
    }

    pub(crate) async fn json(&self, line: &str) -> Result<Value> {
        Ok(serde_json::from_str(&self.ok(&format!("{line} --json")).await?)?)
    }

    /// Checks the exit code of a command, and a part of its error.
    pub(crate) async fn fails(&self, line: &str, code: i32, text: &str) -> Result<()> {
        let printed = self.run(line).await?;
        ensure!(
            printed.code == code && printed.error.contains(text),
            "{line}: {printed:?}"
        );
        Ok(())
    }

    /// Repeats a command until it succeeds and prints all these texts. Several blanks count as one.
    pub(crate) async fn shows(&self, line: &str, texts: &[&str]) -> Result<()> {
        try_eventually(PATIENCE, || async {
            let printed = self.run(line).await?;
            let words = printed.output.split(' ').filter(|word| !word.is_empty());
            let output = words.collect::<Vec<_>>().join(" ");
            let has_all = texts.iter().all(|text| output.contains(text));
            ensure!(
                printed.code == 0 && has_all,
                "{line}: {printed:?} without {texts:?}"
            );
            Ok(())
        })
        .await
    }

    /// What a command shows on a terminal.
    pub(crate) async fn on_terminal(&self, line: &str) -> Result<String> {
        self.ok(&format!("script --quiet --return --command '{line}' /dev/null"))
            .await
    }

    /// Starts one program in the background.
    pub(crate) fn start(&self, line: &str) -> Result<Job> {
        let path = self.home().join(unique("output"));
        let (file, mut command) = (File::create(&path)?, self.command(&format!("exec {line}")));
        command
            .stdin(Stdio::null())
            .stdout(file.try_clone()?)
            .stderr(file);
        let child = binary::spawn(&mut command)?;
        reaper::watch_pid(child.id());
        Ok(Job { child, path })
    }

    /// Starts `rollcall register`, and waits until the instance is registered.
    pub(crate) async fn register(&self, arguments: &str) -> Result<Job> {
        let job = self.start(&format!("rollcall register {arguments}"))?;
        job.prints("registered").await?;
        Ok(job)
    }
}

/// A program in the background. Dropping it kills it.
pub(crate) struct Job {
    child: Child,
    path: PathBuf,
}

impl Job {
    /// Both of its outputs so far.
    pub(crate) fn output(&self) -> String {
        fs::read_to_string(&self.path).unwrap_or_default()
    }

    pub(crate) async fn prints(&self, text: &str) -> Result<()> {
        try_eventually(PATIENCE, || async {
            ensure!(
                self.output().contains(text),
                "{:?} without {text:?}",
                self.output()
            );
            Ok(())
        })
        .await
    }

    pub(crate) fn signal(&self, signal: Signal) -> Result<()> {
        Ok(kill_process(Pid::from_child(&self.child), signal)?)
    }

    /// Waits for its end.
    pub(crate) async fn exit_code(&mut self) -> Result<i32> {
        let status = try_eventually(PATIENCE, || {
            let status = self.child.try_wait();
            async move { status?.context("it still runs") }
        });
        status.await?.code().context("ended by a signal")
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        reaper::forget_pid(self.child.id());
    }
}
