//! The Java clients and HAProxy.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs::{self, File};
use std::net::{SocketAddr, TcpListener};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result};
use cluster_tests::{Cluster, binary, reaper};
use tempfile::TempDir;

/// The usual name of the service and of the configuration of a fleet.
pub(super) const NAME: &str = "gray";
/// Clients add this to the main port for gRPC.
const GRPC_OFFSET: u16 = 1_000;

/// A process that is killed when the value is dropped.
pub(super) struct Process(Child);

impl Process {
    fn start(command: &mut Command) -> Result<Self> {
        let child = binary::spawn(command.stdin(Stdio::piped()))
            .with_context(|| format!("cannot start {command:?}"))?;
        reaper::watch_pid(child.id());
        Ok(Process(child))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
        reaper::forget_pid(self.0.id());
    }
}

/// The clients of one `Fleet.java`.
pub(super) struct Fleet {
    _process: Process,
    scratch: TempDir,
}

impl Fleet {
    /// Starts the program, given with its arguments, with so many clients of each role.
    pub(super) fn start(program: &str, servers: &str, name: &str, roles: &[(&str, usize)]) -> Result<Self> {
        let scratch = tempfile::tempdir()?;
        let mut words = program.split(' ');
        let mut command = Command::new(words.next().context("a fleet without a program")?);
        command.args(words).arg(servers).arg(scratch.path()).arg(name);
        command.args(roles.iter().flat_map(|(role, n)| std::iter::repeat_n(role, *n)));
        command.stdout(File::create(scratch.path().join("told"))?);
        Ok(Fleet {
            _process: Process::start(&mut command)?,
            scratch,
        })
    }

    /// The numbers that each subscriber or listener has reported so far, in order.
    pub(super) fn told(&self) -> Result<BTreeMap<String, Vec<usize>>> {
        let text = fs::read_to_string(self.scratch.path().join("told"))?;
        let mut told: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for line in text
            .split_inclusive('\n')
            .filter_map(|line| line.strip_suffix('\n'))
        {
            let (client, number) = line
                .split_once(' ')
                .with_context(|| format!("a fleet says {line:?}"))?;
            told.entry(client.to_owned()).or_default().push(number.parse()?);
        }
        Ok(told)
    }
}

/// The settings of an HAProxy in TCP mode before the gRPC ports of a cluster.
pub(super) struct Balancer {
    address: SocketAddr,
    scratch: TempDir,
}

impl Balancer {
    pub(super) fn before(cluster: &Cluster) -> Result<Self> {
        let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
        let mut text = format!(
            "global\n maxconn 500\nlisten grpc\n bind {address}\n mode tcp\n balance roundrobin\n \
             timeout connect 3s\n timeout client 1m\n timeout server 1m\n"
        );
        for (i, node) in cluster.nodes().iter().enumerate() {
            writeln!(text, " server node{i} {}", node.grpc_address())?;
        }
        let scratch = tempfile::tempdir()?;
        fs::write(scratch.path().join("haproxy.cfg"), text)?;
        Ok(Balancer { address, scratch })
    }

    /// The address that clients are given.
    pub(super) fn server(&self) -> String {
        format!("{}:{}", self.address.ip(), self.address.port() - GRPC_OFFSET)
    }

    pub(super) fn start(&self) -> Result<Process> {
        Process::start(
            Command::new("haproxy")
                .args(["-db", "-f"])
                .arg(self.scratch.path()),
        )
    }
}
