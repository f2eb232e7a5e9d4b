//! What the listeners of official SDKs hold, and what dig gets.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::client_program::{Program, command_of};
use cluster_tests::cluster::SOON;
use cluster_tests::two_sites::{DNS_PORT, USER};
use cluster_tests::users::password_of;
use cluster_tests::wait::{PAUSE, try_eventually};
use cluster_tests::{Cluster, Node, Service, binary, daemon};

use super::providers::instance;

const SDKS: [&str; 4] = ["java-1", "java-2", "go", "python-grpc"];
/// After a change of nodes, Python may take 30 s to subscribe again.
const LISTENER_TIMEOUT: Duration = Duration::from_mins(1);

/// The process of one SDK.
pub(super) struct Caller {
    pub(super) sdk: &'static str,
    program: Program,
}

impl Caller {
    pub(super) fn start_all(cluster: &Cluster) -> Result<Vec<Self>> {
        SDKS.into_iter().map(|sdk| Self::start(sdk, cluster)).collect()
    }

    pub(super) fn start(sdk: &'static str, cluster: &Cluster) -> Result<Self> {
        let program = Program::start(&command_of(&format!("{sdk}-login"))?, cluster)?;
        Ok(Caller { sdk, program })
    }

    /// The sorted addresses of each list that a Java listener has held.
    pub(super) async fn history(&mut self, service: &Service) -> Result<Vec<Vec<String>>> {
        let answer = self.ask(&format!("history {}", service.name)).await?;
        let lists = answer.trim_start_matches("done ").split(';');
        let mut lists = Vec::from_iter(lists.map(|list| Vec::from_iter(list.split(',').map(String::from))));
        lists.dedup();
        Ok(lists)
    }

    /// Subscribes with a new client that knows all nodes.
    pub(super) async fn follow(&mut self, service: &Service) -> Result<()> {
        let command = format!(
            "follow {} {} {USER} {}",
            service.name,
            service.namespace,
            password_of(USER)
        );
        self.ask(&command).await.map(drop)
    }

    /// Waits until the listener holds these sorted addresses, and checks that it has never had an empty list.
    pub(super) async fn holds(&mut self, service: &Service, addresses: &[String]) -> Result<()> {
        let name = &service.name;
        let began = Instant::now();
        loop {
            let answer = self.ask(&format!("seen {name}")).await?;
            let words = answer.split(['[', ']', '\'', ',', ' ']);
            let mut held: Vec<&str> = words.filter(|word| word.contains(':')).collect();
            held.sort_unstable();
            if held == addresses {
                break;
            }
            ensure!(
                began.elapsed() < LISTENER_TIMEOUT,
                "{} holds {held:?} of {name}, want {addresses:?}",
                self.sdk
            );
            tokio::time::sleep(PAUSE).await;
        }
        let emptied = self.ask(&format!("emptied {name}")).await?;
        ensure!(
            emptied.eq_ignore_ascii_case("done false"),
            "{} has had an empty list of {name}",
            self.sdk
        );
        Ok(())
    }

    async fn ask(&mut self, command: &str) -> Result<String> {
        self.program.must(command).await.context(self.sdk)
    }
}

/// Waits until the SRV records at a node name these sorted addresses. No response may be empty.
pub(super) async fn dig_gets(node: &Node, service: &Service, addresses: &[String]) -> Result<()> {
    let name = format!("{}.default-group.{}.nacos", service.name, service.namespace);
    let server = format!("@{}", node.http_address().ip());
    let followed = try_eventually(2 * SOON, || async {
        let mut dig = daemon::program("dig").await?;
        dig.arg(&server)
            .args(["-r", "-p", DNS_PORT, "+short", &name, "SRV"]);
        let output = binary::output(dig).await?;
        ensure!(output.status.success(), "{output:?}");
        let mut listed = Vec::new();
        for record in String::from_utf8(output.stdout)?.lines() {
            let port = record.split(' ').nth(2).context("a record without a port")?;
            listed.push(instance(port.parse()?).address());
        }
        assert!(!listed.is_empty(), "dig {server} {name}: no record");
        listed.sort();
        ensure!(listed == addresses, "{listed:?}, want {addresses:?}");
        Ok(())
    });
    followed.await.with_context(|| format!("dig {server} {name}"))
}
