//! Official clients as separate programs. They print the lists that their application gets.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::reaper;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

/// Time in which a program must have a first list of every service.
const STARTED_WITHIN: Duration = Duration::from_mins(1);

/// An official client with subscriptions. Dropping the value ends it.
#[derive(Debug)]
pub(crate) struct Consumer {
    name: String,
    child: Child,
    has_all: Arc<AtomicBool>,
    reader: JoinHandle<()>,
    _scratch: TempDir,
}

impl Consumer {
    /// Starts a client, given as `NAME=PROGRAM ARGUMENT...`, that knows these servers. It subscribes to the services, each
    /// given with its number of instances, which must not change. `told` gets each list, with a description if it is short.
    ///
    /// # Errors
    /// The program cannot be started, or does not get lists of all services.
    pub(crate) async fn start(
        line: &str,
        servers: &[String],
        services: BTreeMap<String, usize>,
        told: impl Fn(Option<String>) + Send + 'static,
    ) -> Result<Self> {
        let (name, command) = line
            .split_once('=')
            .context("a consumer is NAME=PROGRAM ARGUMENT...")?;
        let mut words = command.split(' ');
        let scratch = tempfile::tempdir()?;
        let mut command = Command::new(words.next().context("a consumer without a program")?);
        command
            .args(words)
            .arg(servers.join(","))
            .arg(scratch.path())
            .arg("watch");
        command.args(services.keys());
        // The clients store caches and logs in the home directory.
        command
            .env("HOME", scratch.path())
            .env("PYTHONDONTWRITEBYTECODE", "1");
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null());
        command.kill_on_drop(true);
        let mut child = command.spawn().with_context(|| format!("cannot start {name}"))?;
        if let Some(pid) = child.id() {
            reaper::watch_pid(pid);
        }
        let output = child.stdout.take().context("no standard output")?;
        let has_all = Arc::new(AtomicBool::new(false));
        let mut reading = Reading {
            told: Box::new(told),
            name: name.to_owned(),
            waits_for: services.keys().cloned().collect(),
            services,
            has_all: Arc::clone(&has_all),
        };
        let reader = tokio::spawn(async move {
            let mut lines = BufReader::new(output).lines();
            while let Ok(Some(line)) = lines.next_line().await {
                reading.take(&line);
            }
        });
        let mut consumer = Consumer {
            name: name.to_owned(),
            child,
            has_all,
            reader,
            _scratch: scratch,
        };
        let began = Instant::now();
        while !consumer.has_all.load(Ordering::Relaxed) {
            consumer.check()?;
            ensure!(
                began.elapsed() < STARTED_WITHIN,
                "{} did not get lists of all services",
                consumer.name
            );
            sleep(Duration::from_millis(50)).await;
        }
        Ok(consumer)
    }

    /// Checks that the program runs.
    ///
    /// # Errors
    /// The program has ended.
    pub(crate) fn check(&mut self) -> Result<()> {
        let ended = self.child.try_wait()?;
        ensure!(ended.is_none(), "the client {} has ended: {ended:?}", self.name);
        Ok(())
    }
}

impl Drop for Consumer {
    fn drop(&mut self) {
        self.reader.abort();
        if let Some(pid) = self.child.id() {
            let _ = self.child.start_kill();
            reaper::forget_pid(pid);
        }
    }
}

/// Reads the output of a program.
struct Reading {
    told: Box<dyn Fn(Option<String>) + Send>,
    name: String,
    services: BTreeMap<String, usize>,
    /// Services without a complete list so far.
    waits_for: BTreeSet<String>,
    has_all: Arc<AtomicBool>,
}

impl Reading {
    /// A line `listed SERVICE COUNT` means that the application got a list with this number of healthy instances.
    fn take(&mut self, line: &str) {
        let words: Vec<&str> = line.split(' ').collect();
        let &["listed", name, count] = words.as_slice() else {
            return;
        };
        let Some(&wanted) = self.services.get(name) else {
            return;
        };
        let is_whole = count.parse::<usize>().is_ok_and(|count| count >= wanted);
        if is_whole {
            self.waits_for.remove(name);
            self.has_all.store(self.waits_for.is_empty(), Ordering::Relaxed);
        }
        let is_short = !is_whole && !self.waits_for.contains(name);
        (self.told)(is_short.then(|| format!("{} got {count} of {wanted} instances of {name}", self.name)));
    }
}
