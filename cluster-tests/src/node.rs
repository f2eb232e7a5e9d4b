//! One node: a child process with its addresses and its log.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use parking_lot::Mutex;
use rustix::process::{Pid, Signal, kill_process};

use crate::client::{Client, ClientOptions};
use crate::faulty_disk::FaultyDisk;
use crate::http::Http;
use crate::ports::Place;
use crate::speed::SOON;
use crate::wait::{eventually, try_eventually};
use crate::wall_clock::WallClock;
use crate::{binary, reaper, speed};

/// Longest time until a node is ready, including loading its data.
pub const READY_WITHIN: Duration = Duration::from_secs(40);

/// Text that a panic writes to the log.
const PANIC: &str = "panicked at";
/// What a node logs when its store differs from that of another member.
const DIVERGED: &str = "the replicas of the store have diverged";

/// One node of a cluster.
#[derive(Debug)]
pub struct Node {
    place: Place,
    args: Vec<String>,
    dir: PathBuf,
    disk: Option<FaultyDisk>,
    clock: Option<WallClock>,
    ignores_hangup: Option<bool>,
    /// The program of the next start, if it is not the one under test.
    program: Mutex<Option<PathBuf>>,
    process: Mutex<Process>,
    may_diverge: AtomicBool,
}

#[derive(Debug)]
enum Process {
    /// Not started yet, or ended by the test.
    Down,
    /// Started and not ended by the test.
    Up(Child),
    /// Asked to end by SIGTERM, and perhaps still running.
    Leaving(Child),
}

impl Node {
    /// Creates a node that is not started, with its place, its arguments and a directory for its log.
    pub fn new(place: Place, args: Vec<String>, dir: PathBuf) -> Self {
        Node {
            place,
            args,
            dir,
            disk: None,
            clock: None,
            ignores_hangup: None,
            program: Mutex::new(None),
            process: Mutex::new(Process::Down),
            may_diverge: AtomicBool::new(false),
        }
    }

    /// The same on a disk that can hang.
    pub fn on_disk(mut self, disk: FaultyDisk) -> Self {
        self.disk = Some(disk);
        self
    }

    /// The same with a wall clock that can be set.
    pub fn with_clock(mut self, clock: WallClock) -> Self {
        self.clock = Some(clock);
        self
    }

    /// The same, started with SIGHUP ignored or not.
    pub fn with_hangup(mut self, is_ignored: bool) -> Self {
        self.ignores_hangup = Some(is_ignored);
        self
    }

    /// The disk of the node. Only for nodes with [`ClusterBuilder::disk`](crate::ClusterBuilder::disk).
    ///
    /// # Panics
    /// The node has no such disk.
    pub fn disk(&self) -> &FaultyDisk {
        match &self.disk {
            Some(disk) => disk,
            None => panic!("{} has no separate disk", self.address()),
        }
    }

    // === Addresses ===

    /// The advertised address `host:port`. The cluster knows the node by this address.
    pub fn address(&self) -> String {
        self.place.address()
    }

    /// The address for HTTP.
    pub fn http_address(&self) -> SocketAddr {
        self.place.http()
    }

    /// The address for gRPC clients.
    pub fn grpc_address(&self) -> SocketAddr {
        self.place.grpc()
    }

    /// The address for other members.
    pub fn peer_address(&self) -> SocketAddr {
        self.place.peer()
    }

    /// Creates an HTTP client for this node.
    pub fn http(&self) -> Http {
        Http::new(self.http_address())
    }

    /// Connects a gRPC client and sets it up.
    ///
    /// # Errors
    /// The node refuses the connection.
    pub async fn client(&self) -> Result<Client> {
        Client::connect(self.grpc_address()).await
    }

    /// Connects a gRPC client with these options.
    ///
    /// # Errors
    /// The node refuses the connection.
    pub async fn client_with(&self, options: ClientOptions) -> Result<Client> {
        Client::connect_with(self.grpc_address(), options).await
    }

    // === Process ===

    /// Lets later starts run this program, such as an earlier release. Has no effect in a network namespace, or together
    /// with [`Node::with_hangup`].
    pub fn use_program(&self, program: &Path) {
        *self.program.lock() = Some(program.to_owned());
    }

    /// Ends the process in order, and starts this program in its place, without waiting until it serves.
    ///
    /// # Panics
    /// The process does not end with success in this time.
    pub async fn replace_program(&self, program: &Path, within: Duration) {
        self.terminate();
        let status = self.wait_exit(within).await;
        assert!(status.success(), "{} has ended with {status}", self.address());
        self.use_program(program);
        self.start();
    }

    /// Starts the process without waiting until it serves.
    ///
    /// # Panics
    /// The process already runs, or cannot be started.
    pub fn start(&self) {
        let mut process = self.process.lock();
        std::assert_matches!(*process, Process::Down, "{} runs already", self.address());
        match self.spawn() {
            Ok(child) => *process = Process::Up(child),
            Err(error) => panic!("cannot start {}: {error:#}", self.address()),
        }
    }

    fn spawn(&self) -> Result<Child> {
        std::fs::create_dir_all(&self.dir)?;
        let mut log = OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.log_path())?;
        writeln!(log, "==== start of {} with {:?}", self.address(), self.args)?;
        let mut command = match (&self.place.namespace, self.ignores_hangup) {
            (Some(namespace), _) => binary::command_in(namespace),
            (None, Some(is_ignored)) => binary::command_with_hangup(is_ignored),
            (None, None) => binary::command_of(self.program.lock().as_deref().unwrap_or(binary::rollcall())),
        };
        command.args(&self.args).current_dir(&self.dir);
        // Tests invent the addresses of instances. Health checks must not reach the machines that really have them.
        command.env("ROLLCALL_HEALTH_CHECK_NETWORKS", "127.0.0.0/8,::1/128");
        // The same for webhooks.
        command.env("ROLLCALL_WEBHOOK_NETWORKS", "127.0.0.0/8,::1/128");
        if let Some(disk) = &self.disk {
            disk.put_under(&mut command);
        }
        if let Some(clock) = &self.clock {
            clock.put_under(&mut command);
        }
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        let child = binary::spawn(&mut command)?;
        reaper::watch_pid(child.id());
        Ok(child)
    }

    /// Ends the process at once, as `kill -9` does.
    pub fn kill(&self) {
        let mut process = self.process.lock();
        if let Process::Up(child) | Process::Leaving(child) = &mut *process {
            let _ = child.kill();
            let _ = child.wait();
            reaper::forget_pid(child.id());
        }
        *process = Process::Down;
    }

    /// Tells the process that its terminal was closed (SIGHUP).
    pub fn hang_up(&self) {
        self.signal(Signal::HUP);
    }

    /// Asks the process to end (SIGTERM); see [`Node::wait_exit`].
    pub fn terminate(&self) {
        self.signal(Signal::TERM);
        let mut process = self.process.lock();
        *process = match std::mem::replace(&mut *process, Process::Down) {
            Process::Up(child) => Process::Leaving(child),
            other => other,
        };
    }

    /// Waits until the process has ended, and returns its exit status.
    ///
    /// # Panics
    /// The process still runs after this time, or did not run.
    pub async fn wait_exit(&self, within: Duration) -> ExitStatus {
        let what = format!("{} ends", self.address());
        let status = eventually(&what, within, || async {
            match &mut *self.process.lock() {
                Process::Up(child) | Process::Leaving(child) => child.try_wait()?.context("the process runs"),
                Process::Down => bail!("the process was not started"),
            }
        })
        .await;
        let mut process = self.process.lock();
        if let Process::Up(child) | Process::Leaving(child) = &*process {
            reaper::forget_pid(child.id());
        }
        *process = Process::Down;
        status
    }

    /// Freezes the process (SIGSTOP): its sockets stay open and answer nothing. Returns when all threads have stopped,
    /// because the system stops them one after the other.
    ///
    /// # Panics
    /// The threads do not stop.
    pub fn freeze(&self) {
        self.signal(Signal::STOP);
        let begin = Instant::now();
        while !self.is_frozen() {
            assert!(
                begin.elapsed() < speed::deadline(SOON),
                "{} does not stop",
                self.address()
            );
            std::thread::yield_now();
        }
    }

    #[cfg(not(target_os = "linux"))]
    fn is_frozen(&self) -> bool {
        let mut ps = std::process::Command::new("ps");
        ps.args(["-o", "state=", "-p"])
            .args(self.pid().map(|pid| pid.to_string()));
        binary::while_nothing_starts(|| ps.output()).is_ok_and(|shown| shown.stdout.starts_with(b"T"))
    }

    #[cfg(target_os = "linux")]
    fn is_frozen(&self) -> bool {
        let tasks = self.pid().map(|pid| format!("/proc/{pid}/task"));
        let Some(Ok(tasks)) = tasks.map(std::fs::read_dir) else {
            return false;
        };
        let is_stopped = |status: PathBuf| {
            let status = std::fs::read_to_string(status);
            // A thread that has ended counts as stopped.
            status.map_or(true, |text| text.contains("State:\tT"))
        };
        tasks.flatten().all(|task| is_stopped(task.path().join("status")))
    }

    /// Lets a frozen process continue (SIGCONT).
    pub fn thaw(&self) {
        self.signal(Signal::CONT);
    }

    /// Kills the process and starts it again.
    pub fn restart(&self) {
        self.kill();
        self.start();
    }

    /// True when the test has started the process and not ended it.
    pub fn is_started(&self) -> bool {
        matches!(*self.process.lock(), Process::Up(_))
    }

    /// The id of the process, while it runs.
    pub fn pid(&self) -> Option<u32> {
        match &*self.process.lock() {
            Process::Up(child) | Process::Leaving(child) => Some(child.id()),
            Process::Down => None,
        }
    }

    fn signal(&self, signal: Signal) {
        let pid = self
            .pid()
            .and_then(|id| i32::try_from(id).ok())
            .and_then(Pid::from_raw);
        let sent = pid.map(|pid| kill_process(pid, signal));
        std::assert_matches!(sent, Some(Ok(())), "cannot signal {}: {sent:?}", self.address());
    }

    /// Resident memory of the process in bytes.
    ///
    /// # Errors
    /// The process does not run.
    pub fn resident_memory(&self) -> Result<u64> {
        self.memory("VmRSS:")
    }

    /// Highest resident memory of the process so far, in bytes.
    ///
    /// # Errors
    /// The process does not run.
    pub fn peak_memory(&self) -> Result<u64> {
        self.memory("VmHWM:")
    }

    /// Forgets the highest memory so far. Returns the resident memory, from which [`Node::peak_memory`] starts again.
    ///
    /// # Errors
    /// The process does not run.
    pub fn reset_peak_memory(&self) -> Result<u64> {
        let pid = self.pid().context("the node does not run")?;
        std::fs::write(format!("/proc/{pid}/clear_refs"), "5").context("cannot reset the peak memory")?;
        self.peak_memory()
    }

    fn memory(&self, field: &str) -> Result<u64> {
        let pid = self.pid().context("the node does not run")?;
        let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
        let line = status
            .lines()
            .find_map(|l| l.strip_prefix(field))
            .context("no such field")?;
        let kib: u64 = line.trim().trim_end_matches(" kB").trim().parse()?;
        Ok(kib * 1024)
    }

    /// Processor time that the process has used so far, user and system.
    ///
    /// # Errors
    /// The process does not run.
    pub fn cpu_time(&self) -> Result<Duration> {
        let pid = self.pid().context("the node does not run")?;
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"))?;
        // The program name, in parentheses, may have spaces.
        let (_, rest) = stat.rsplit_once(')').context("no name")?;
        let fields: Vec<&str> = rest.split_whitespace().collect();
        let ticks = |at: usize| fields.get(at).and_then(|field| field.parse::<u64>().ok());
        let (user, system) = ticks(11).zip(ticks(12)).context("no times")?;
        let per_second = rustix::param::clock_ticks_per_second();
        Ok(Duration::from_millis((user + system) * 1000 / per_second))
    }

    /// Number of files and sockets that the process has open.
    ///
    /// # Errors
    /// The process does not run.
    pub fn open_files(&self) -> Result<usize> {
        let pid = self.pid().context("the node does not run")?;
        Ok(std::fs::read_dir(format!("/proc/{pid}/fd"))?.count())
    }

    // === State ===

    /// Waits until the node serves.
    ///
    /// # Panics
    /// The node does not serve within [`READY_WITHIN`].
    pub async fn ready(&self) {
        let http = self.http();
        let what = format!("{} is ready", self.address());
        let ready = try_eventually(READY_WITHIN, || async {
            self.check()?;
            ensure!(http.is_ready().await?, "readiness fails");
            Ok(())
        });
        if let Err(error) = ready.await {
            panic!("not in time: {what}: {error:#}\n{}", self.log_tail());
        }
    }

    /// Checks that the node has not ended by itself and has not panicked.
    ///
    /// # Errors
    /// The node has ended, panicked, or found that the replicas of the store differ.
    pub fn check(&self) -> Result<()> {
        if let Process::Up(child) = &mut *self.process.lock()
            && let Some(status) = child.try_wait()?
        {
            bail!(
                "{} ended by itself: {status}\n{}",
                self.address(),
                self.log_tail()
            );
        }
        let log = self.log();
        if let Some(line) = log.lines().find(|line| line.contains(PANIC)) {
            bail!("{} panicked: {line}", self.address());
        }
        match log.lines().find(|line| line.contains(DIVERGED)) {
            Some(line) if !self.may_diverge.load(Ordering::Relaxed) => bail!("{}: {line}", self.address()),
            _ => Ok(()),
        }
    }

    /// Lets [`Node::check`] accept that the replicas of the store differ.
    pub fn expect_divergence(&self) {
        self.may_diverge.store(true, Ordering::Relaxed);
    }

    // === Log ===

    /// The working directory of the process.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The file for standard output and standard error.
    pub fn log_path(&self) -> PathBuf {
        self.dir.join("log")
    }

    /// The whole log so far, or an empty text.
    pub fn log(&self) -> String {
        let bytes = File::open(self.log_path()).and_then(|mut file| {
            let mut bytes = Vec::new();
            std::io::Read::read_to_end(&mut file, &mut bytes)?;
            Ok(bytes)
        });
        String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned()
    }

    /// The last lines of the log, with a title.
    pub fn log_tail(&self) -> String {
        let log = self.log();
        let lines: Vec<&str> = log.lines().collect();
        let tail = &lines[lines.len().saturating_sub(60)..];
        format!(
            "---- last lines of {} ({})\n{}\n",
            self.address(),
            self.log_path().display(),
            tail.join("\n")
        )
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.kill();
    }
}
