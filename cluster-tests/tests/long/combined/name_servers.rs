//! Two name servers with the same records, which the system's resolver asks in order.

use std::cell::Cell;
use std::net::{SocketAddr, UdpSocket};
use std::process::Command;

use anyhow::{Result, ensure};
use cluster_tests::daemon::Daemon;

/// The names of the four machines.
pub(super) const HOSTS: [&str; 4] = ["west-0.test", "west-1.test", "west-2.test", "east.test"];
/// Names of the machine of the applications.
pub(super) const DATABASES: [&str; 2] = ["db-0.test", "db-1.test"];
/// The address of that machine.
pub(super) const OWN_IP: &str = "10.77.0.53";
const SECOND_IP: &str = "10.77.0.54";

pub(super) struct NameServers {
    first: Cell<Option<Daemon>>,
    _second: Daemon,
}

impl NameServers {
    /// Only for a process inside the network of `cluster_tests::isolation`.
    pub(super) async fn start() -> Result<Self> {
        let added = Command::new("ip")
            .args(["address", "add", SECOND_IP, "dev", "switch"])
            .status()?;
        ensure!(added.success(), "ip: {added}");
        std::fs::write(
            "/run/resolv.conf",
            format!("nameserver {OWN_IP}\nnameserver {SECOND_IP}\n"),
        )?;
        Ok(NameServers {
            first: Cell::new(Some(serve(OWN_IP).await?)),
            _second: serve(SECOND_IP).await?,
        })
    }

    /// Lets the first server drop all queries while `work` runs.
    pub(super) async fn without_first(&self, work: impl Future<Output = Result<()>>) -> Result<()> {
        self.first.set(None);
        // A closed port would refuse at once.
        let silent = UdpSocket::bind((OWN_IP, 53))?;
        work.await?;
        drop(silent);
        self.first.set(Some(serve(OWN_IP).await?));
        Ok(())
    }
}

async fn serve(ip: &str) -> Result<Daemon> {
    let mut settings = format!("no-resolv\nno-hosts\nlocal=/#/\nbind-interfaces\nlisten-address={ip}\n");
    settings.extend(
        HOSTS
            .iter()
            .zip(1..)
            .map(|(host, n)| format!("host-record={host},10.77.0.{n}\n")),
    );
    settings.extend(DATABASES.map(|host| format!("host-record={host},{OWN_IP}\n")));
    Daemon::start(
        "dnsmasq",
        &["--no-daemon", "-C"],
        &settings,
        SocketAddr::new(ip.parse()?, 53),
    )
    .await
}
