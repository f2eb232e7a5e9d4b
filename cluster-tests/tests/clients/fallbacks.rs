//! Official clients and dig follow a service that switches between its own provider and a borrowed one.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::operate;
use cluster_tests::{Cluster, Instance, Node, SdkClient, Service, binary, eventually};

use super::{ANSWER_WITHIN, Program, command_of};

const CLIENTS: [&str; 6] = ["java-1", "java-2", "java-3", "go", "python-grpc", "node"];
const DNS_PORT: &str = "8600";
/// The IP address of all providers.
const HOST: &str = "127.0.0.1";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn clients_follow_twenty_switches_without_an_empty_list() -> Result<()> {
    let cluster = Cluster::builder(3).flag("--dns-port", DNS_PORT).start().await;
    cluster.all_vote().await;
    let service = Service::new("orders").namespace("feature-1");
    let source = Service::new("orders").namespace("dev");
    let borrowed = Instance::at(HOST, 9000);
    let lender = SdkClient::start(cluster.nodes().iter().map(Node::grpc_address).collect(), 0).await;
    lender.register(&source, &borrowed).await?;
    operate(cluster.node(0), "namespaces add feature-1").await?;
    operate(cluster.node(0), "fallbacks set -n feature-1 --to dev").await?;
    cluster.eventually_listed(&service, &[borrowed.address()]).await;
    let mut callers = Callers::start(&cluster).await?;
    callers.get(&borrowed, cluster.node(0)).await?;

    for (round, port) in (9001..=9010).enumerate() {
        let restarting = (4..7).contains(&round).then(|| cluster.node(round % 3));
        let staying = cluster.node((round + 1) % 3);
        let provider = staying.client().await?;
        let own = Instance::at(HOST, port);
        if let Some(node) = restarting {
            node.terminate();
        }
        provider.register(&service, &own).await?;
        callers.get(&own, staying).await?;
        if let Some(node) = restarting {
            node.wait_exit(ANSWER_WITHIN).await;
            node.start();
        }
        provider.deregister(&service, &own).await?;
        callers.get(&borrowed, staying).await?;
        cluster.ready().await;
        callers.get(&borrowed, cluster.node(round % 3)).await?;
    }

    // Shows also that each program would have noticed an empty list. Node's client never reports one.
    callers.programs.retain(|(name, _)| *name != "node");
    operate(cluster.node(0), "fallbacks remove -n feature-1").await?;
    callers.answer("emptied orders", &["true", "True"]).await?;
    eventually("DNS has no record", SOON, || async {
        let ports = callers.dig(cluster.node(0)).await?;
        ensure!(ports.is_empty(), "{ports:?}");
        Ok(())
    })
    .await;
    Ok(())
}

struct Callers {
    programs: Vec<(&'static str, Program)>,
    dig: PathBuf,
}

impl Callers {
    async fn start(cluster: &Cluster) -> Result<Self> {
        let mut programs = Vec::new();
        for name in CLIENTS {
            let mut program = Program::start(&command_of(&format!("{name}-login"))?, cluster)?;
            program.must("follow orders feature-1").await?;
            programs.push((name, program));
        }
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/dns-clients.sh");
        let output = binary::output(Command::new(script)).await?;
        ensure!(output.status.success(), "{output:?}");
        let dig = Path::new(String::from_utf8(output.stdout)?.trim_end()).join("dig");
        Ok(Callers { programs, dig })
    }

    /// Waits until all have only this instance, and checks that none has had an empty list. dig asks `node`.
    async fn get(&mut self, instance: &Instance, node: &Node) -> Result<()> {
        let began = Instant::now();
        eventually("DNS follows", SOON, || async {
            let ports = self.dig(node).await?;
            assert!(!ports.is_empty(), "DNS has no record");
            ensure!(ports == [instance.port.to_string()], "{ports:?}");
            Ok(())
        })
        .await;
        self.answer("seen orders", &[&instance.address()]).await?;
        println!("all have {} after {:?}", instance.address(), began.elapsed());
        self.answer("emptied orders", &["false", "False"]).await
    }

    /// Waits until each program gives one of these answers, apart from the brackets and quotes of its language.
    async fn answer(&mut self, command: &str, wanted: &[&str]) -> Result<()> {
        let began = Instant::now();
        for (name, program) in &mut self.programs {
            loop {
                let answer = program.must(command).await?;
                if wanted.contains(&answer.trim_start_matches("done ").trim_matches(['[', ']', '\''])) {
                    break;
                }
                ensure!(
                    began.elapsed() < ANSWER_WITHIN / 2,
                    "{name}: {command}: {answer}, want {wanted:?}"
                );
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
        Ok(())
    }

    /// The ports in the SRV records of the service.
    async fn dig(&self, node: &Node) -> Result<Vec<String>> {
        let mut dig = Command::new(&self.dig);
        dig.arg(format!("@{}", node.http_address().ip()));
        dig.args([
            "-r",
            "-p",
            DNS_PORT,
            "+short",
            "orders.default-group.feature-1.nacos",
            "SRV",
        ]);
        let output = binary::output(dig).await?;
        ensure!(output.status.success(), "{output:?}");
        let records = String::from_utf8(output.stdout)?;
        let ports = records.lines().filter_map(|record| record.split(' ').nth(2));
        Ok(ports.map(str::to_owned).collect())
    }
}
