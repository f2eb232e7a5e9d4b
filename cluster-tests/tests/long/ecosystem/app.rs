//! A Java application as a child process, and its output.

use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::java_applications::prepare;
use cluster_tests::{Cluster, Node, binary, eventually, reaper};
use parking_lot::Mutex;
use rustix::process::{Pid, Signal, kill_process};

use crate::ecosystem::consumer_log::ConsumerLog;

/// Memory of one application.
const HEAP: &str = "-Xmx128m";

/// The place where applications run: the network of a cluster and a separate folder.
pub(crate) struct Site {
    java: String,
    class_path: String,
    servers: String,
    credentials: Vec<String>,
    network: Ipv4Addr,
    scratch: tempfile::TempDir,
}

impl Site {
    /// Prepares a place for applications of this kind, a folder of `ecosystem/`, in the network of this cluster.
    pub(crate) async fn beside(cluster: &Cluster, kind: &str) -> Result<Self> {
        let wanted = kind.to_owned();
        let (java, class_path) = tokio::task::spawn_blocking(move || prepare(&wanted)).await??;
        let servers: Vec<String> = cluster.nodes().iter().map(Node::address).collect();
        let std::net::IpAddr::V4(network) = cluster.node(0).http_address().ip() else {
            anyhow::bail!("the cluster is not on IPv4");
        };
        let scratch = tempfile::tempdir()?;
        Ok(Site {
            java,
            class_path,
            servers: servers.join(","),
            credentials: Vec::new(),
            network,
            scratch,
        })
    }

    /// Gives credentials to the applications that start from now on, as properties below `prefix`.
    pub(crate) fn log_in(&mut self, prefix: &str, user: &str, password: &str) {
        self.credentials = vec![
            format!("-D{prefix}.username={user}"),
            format!("-D{prefix}.password={password}"),
        ];
    }

    /// The folder of the JDK. The program in the path may be a link or a script, so Java is asked.
    pub(crate) async fn java_home(&self) -> Result<PathBuf> {
        let mut java = Command::new(&self.java);
        java.args(["-XshowSettings:properties", "-version"]);
        let settings = String::from_utf8(binary::output(java).await?.stderr)?;
        let home = settings
            .lines()
            .find_map(|line| line.trim().strip_prefix("java.home = "));
        home.map(PathBuf::from).context("no JDK")
    }

    /// Sends the applications that start from now on to another registry.
    pub(crate) fn use_servers(&mut self, servers: &str) {
        servers.clone_into(&mut self.servers);
    }

    /// The addresses of the registry in the form that clients need.
    pub(crate) fn servers(&self) -> &str {
        &self.servers
    }

    /// An address in the network of the cluster.
    pub(crate) fn ip(&self, last: u8) -> Ipv4Addr {
        let [a, b, c, _] = self.network.octets();
        Ipv4Addr::new(a, b, c, last)
    }

    /// A folder for the files of the applications.
    pub(crate) fn scratch(&self) -> &Path {
        self.scratch.path()
    }

    /// Starts the main class of an application. `options` are options of the Java process.
    pub(crate) fn start(&self, name: &str, options: &[String], class: &str, args: &[String]) -> Result<App> {
        App::spawn(name, self.command(name, options, class, args)?)
    }

    /// The command that [`Site::start`] runs, in a folder of its own.
    pub(crate) fn command(
        &self,
        name: &str,
        options: &[String],
        class: &str,
        args: &[String],
    ) -> Result<Command> {
        // The clients store caches and logs in the home directory. Another run must not use the same.
        let home = self.scratch().join(name);
        std::fs::create_dir_all(&home)?;
        let mut command = Command::new(&self.java);
        command
            .args([HEAP, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"])
            .arg(format!("-Duser.home={}", home.display()))
            .args(&self.credentials)
            .args(options)
            .args(["-cp", &self.class_path, class])
            .args(args)
            .current_dir(&home);
        Ok(command)
    }
}

/// Stores the lines for the test, and writes other lines and errors to the log.
fn read(output: ChildStdout, mut log: File, record: &ConsumerLog) {
    for line in BufReader::new(output).lines().map_while(Result::ok) {
        if !record.read(&line) {
            let _ = writeln!(log, "{line}");
        }
    }
}

/// A running Java application. Dropping the value ends it.
pub(crate) struct App {
    name: String,
    child: Mutex<Child>,
    log_path: PathBuf,
    record: Arc<ConsumerLog>,
}

impl App {
    /// Runs a [`Site::command`].
    pub(crate) fn spawn(name: &str, mut command: Command) -> Result<Self> {
        let log_path = command.get_current_dir().context("no folder")?.join("log");
        let log = File::create(&log_path)?;
        command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(log.try_clone()?);
        let mut child = binary::spawn(&mut command).with_context(|| format!("cannot start {name}"))?;
        reaper::watch_pid(child.id());
        let output = child.stdout.take().context("no standard output")?;
        let record = Arc::new(ConsumerLog::default());
        std::thread::spawn({
            let record = Arc::clone(&record);
            move || read(output, log, &record)
        });
        println!("    {name} is process {}", child.id());
        Ok(App {
            name: name.to_owned(),
            child: Mutex::new(child),
            log_path,
            record,
        })
    }

    /// The lines about its calls.
    pub(crate) fn record(&self) -> &ConsumerLog {
        &self.record
    }

    /// Asks the application to end (SIGTERM).
    pub(crate) fn terminate(&self) -> Result<()> {
        self.signal(Signal::TERM)
    }

    /// Freezes the application (SIGSTOP): its connections stay open and it does nothing.
    pub(crate) fn freeze(&self) -> Result<()> {
        self.signal(Signal::STOP)
    }

    /// Lets the application continue (SIGCONT).
    pub(crate) fn thaw(&self) -> Result<()> {
        self.signal(Signal::CONT)
    }

    fn signal(&self, signal: Signal) -> Result<()> {
        let id = i32::try_from(self.child.lock().id())?;
        kill_process(Pid::from_raw(id).context("no process")?, signal)?;
        Ok(())
    }

    /// Waits until the application has ended.
    pub(crate) async fn wait_exit(&self, within: Duration) -> ExitStatus {
        let status = eventually(&format!("{} ends", self.name), within, || async {
            self.child.lock().try_wait()?.context("the process runs")
        })
        .await;
        reaper::forget_pid(self.child.lock().id());
        status
    }

    /// Checks that the application runs.
    pub(crate) fn check(&self) -> Result<()> {
        let ended = self.child.lock().try_wait()?;
        ensure!(ended.is_none(), "{} has ended: {ended:?}", self.name);
        Ok(())
    }

    /// Ends the application at once, as `kill -9` does.
    pub(crate) fn kill(&self) {
        let mut child = self.child.lock();
        let _ = child.kill();
        let _ = child.wait();
        reaper::forget_pid(child.id());
    }

    /// The output of the application, without the lines for the test.
    pub(crate) fn log(&self) -> String {
        let bytes = std::fs::read(&self.log_path).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

impl Drop for App {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            let log = self.log();
            let lines: Vec<&str> = log.lines().collect();
            let tail = &lines[lines.len().saturating_sub(60)..];
            eprintln!("---- last lines of {}\n{}\n", self.name, tail.join("\n"));
        }
    }
}
