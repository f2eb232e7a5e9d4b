//! The section on TLS of `docs/use/applications.md` as it is printed, with three nodes, a token, a namespace and a secret.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use cluster_tests::authority::Authority;
use cluster_tests::command_line::rollcall_with;
use cluster_tests::tls_cluster::TlsCluster;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Node, binary, eventually};
use serde_json::Value;

use crate::ecosystem::app::{App, Site};
use crate::ecosystem::configurations::has_settings;
use crate::ecosystem::secrets::KEY;
use crate::ecosystem::steps::JVM_STARTS;
use crate::ecosystem::{dubbo_consumer, dubbo_provider};

/// The folder of the application's files in the manual.
const FOLDER: &str = "/etc/orders";

struct Production {
    tls: TlsCluster,
    site: Site,
    token: String,
}

impl Production {
    async fn start(kind: &str) -> Result<Self> {
        let tls = TlsCluster::start(3, &[("--auth", "on"), ("--encryption-keys", KEY)]).await?;
        let site = Site::beside(&tls.cluster, kind).await?;
        let mut production = Production {
            tls,
            site,
            token: String::new(),
        };
        production.follow_the_manual().await?;
        production.administer("namespaces add prod").await;
        for right in ["prod:*:* rw", "prod:*:secret/* r"] {
            production.administer(&format!("rights add shop {right}")).await;
        }
        let token = production.administer("tokens add orders --roles shop").await;
        token.trim().clone_into(&mut production.token);
        Ok(production)
    }

    /// The first block of this language in the section, for these nodes and this folder.
    fn block(&self, language: &str) -> Result<String> {
        let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/use/applications.md");
        let page = fs::read_to_string(page)?;
        let (_, section) = page.split_once("\n## TLS").context("no section")?;
        let (_, rest) = section
            .split_once(&format!("```{language}\n"))
            .context("no block")?;
        let (block, _) = rest.split_once("```").context("no end")?;
        let nodes = self.tls.cluster.nodes().iter().zip(1..);
        let block = block.replace(FOLDER, &self.site.scratch().to_string_lossy());
        Ok(nodes.fold(block, |block, (node, number)| {
            block.replace(&format!("n{number}:8848"), &node.address())
        }))
    }

    async fn follow_the_manual(&mut self) -> Result<()> {
        let folder = self.site.scratch().to_owned();
        fs::copy(self.tls.authority.file(), folder.join("ca.pem"))?;
        let java_home = self.site.java_home()?;
        let script = format!("PATH=$JAVA_HOME/bin:$PATH\n{}", self.block("sh")?);
        let mut shell = Command::new("bash");
        shell.args(["-ec", &script]).env("JAVA_HOME", java_home);
        let output = binary::output(shell).await?;
        ensure!(output.status.success(), "{output:?}");
        fs::write(folder.join("tls.options"), self.block("text")?)?;
        fs::write(folder.join("application.properties"), self.block("properties")?)?;
        self.site.add_option(format!("@{}/tls.options", folder.display()));
        Ok(())
    }

    /// Runs a command at a node that runs, until it succeeds.
    async fn administer(&self, command: &str) -> String {
        let own = self.tls.authority.identity("node");
        let files = ["--tls-certificate", &own.certificate, "--tls-key", &own.key];
        let arguments = Vec::from_iter(command.split(' ').chain(files));
        eventually(command, JVM_STARTS, || async {
            let node = self.tls.cluster.running().next().context("no node")?;
            let printed = rollcall_with(node, TOKEN_FILE, &arguments).await?;
            ensure!(printed.code == 0, "{printed:?}");
            Ok(printed.output)
        })
        .await
    }

    /// Publishes a secret as the setting `mode`.
    async fn set_mode(&self, mode: &str) -> Result<()> {
        let file = self.site.scratch().join("input");
        fs::write(&file, mode)?;
        let set = format!(
            "secrets set -n prod orders.yaml mode --value-file {}",
            file.display()
        );
        let reference = self.administer(&set).await;
        fs::write(&file, format!("mode: \"{}\"\n", reference.trim()))?;
        self.administer(&format!("config put -n prod orders.yaml {}", file.display()))
            .await;
        Ok(())
    }

    fn start_spring(&self, host: u8, more: &[String]) -> Result<App> {
        let ip = self.site.ip(host);
        let mut args = vec![
            format!(
                "--spring.config.location=file:{}/application.properties",
                self.site.scratch().display()
            ),
            format!("--TOKEN={}", self.token),
            format!("--server.address={ip}"),
            format!("--spring.cloud.nacos.discovery.ip={ip}"),
        ];
        args.extend_from_slice(more);
        self.site
            .start(&format!("orders-{host}"), &[], "ecosystem.spring.Watched", &args)
    }

    /// Waits until so many clients have a registration at a node that runs. An instance alone may be an orphan.
    async fn are_registered(&self, n_wanted: usize) {
        eventually("the registrations", JVM_STARTS, || async {
            let mut n_found = 0;
            for node in self.tls.cluster.running() {
                let listed = self.get(node, "/rollcall/v1/clients?namespace=prod").await?;
                let clients: Value = serde_json::from_str(&listed)?;
                let items = clients["items"].as_array().context(listed)?.iter();
                n_found += items
                    .filter(|it| it["node"] == node.address() && !it["registers"][0].is_null())
                    .count();
            }
            ensure!(n_found == n_wanted, "{n_found}");
            Ok(())
        })
        .await;
    }

    async fn get(&self, node: &Node, path: &str) -> Result<String> {
        let token = fs::read_to_string(node.dir().join(TOKEN_FILE))?;
        let mut curl = Command::new("curl");
        curl.args(["-fsS", "--noproxy", "*", "--cacert", &self.tls.authority.file()])
            .args([
                "--oauth2-bearer",
                token.trim(),
                &format!("https://{}{path}", node.address()),
            ]);
        let output = binary::output(curl).await?;
        ensure!(output.status.success(), "{output:?}");
        Ok(String::from_utf8(output.stdout)?)
    }

    /// A restart resets the count, so this must also come before each kill.
    async fn saw_no_clear_text(&self) -> Result<()> {
        const NONE: &str = "rollcall_tls_clear_text_connections_total{side=\"clients\"} 0";
        for node in self.tls.cluster.running() {
            let metrics = self.get(node, "/nacos/actuator/prometheus").await?;
            ensure!(
                metrics.lines().any(|line| line == NONE),
                "{} has got clear text",
                node.address()
            );
        }
        Ok(())
    }

    /// Brings back the node that is down, and kills this one.
    async fn lose(&self, number: usize) -> Result<()> {
        for node in self.tls.cluster.nodes().iter().filter(|node| !node.is_started()) {
            node.start();
        }
        eventually("all is well", JVM_STARTS, || async {
            let store = self.administer("store").await;
            ensure!(store.trim_end().ends_with("all is well"), "{store}");
            Ok(())
        })
        .await;
        self.saw_no_clear_text().await?;
        self.tls.node(number).kill();
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn spring_starts_without_the_first_node_and_outlives_each_node() -> Result<()> {
    let production = Production::start("spring").await?;
    production.set_mode("first").await?;
    let early = production.start_spring(101, &[])?;
    has_settings(&early, "first", JVM_STARTS).await;
    production.are_registered(1).await;

    production.lose(0).await?;
    let late = production.start_spring(102, &[])?;
    has_settings(&late, "first", JVM_STARTS).await;
    // Clients choose a node at random, so each one must go once.
    for lost in 0..3 {
        if lost > 0 {
            production.lose(lost).await?;
        }
        let mode = format!("without{lost}");
        production.set_mode(&mode).await?;
        for app in [&early, &late] {
            has_settings(app, &mode, JVM_STARTS).await;
        }
        production.are_registered(2).await;
    }
    production.saw_no_clear_text().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn spring_refuses_a_list_of_urls_and_a_node_of_another_authority() -> Result<()> {
    let production = Production::start("spring").await?;
    production.set_mode("first").await?;
    let urls = production
        .tls
        .cluster
        .nodes()
        .iter()
        .map(|node| format!("https://{}", node.address()));
    let list = format!(
        "--spring.cloud.nacos.server-addr={}",
        Vec::from_iter(urls).join(",")
    );
    let with_list = production.start_spring(101, &[list])?;
    ensure!(!with_list.wait_exit(JVM_STARTS).await.success());
    ensure!(with_list.log().contains("illegal dataId"), "{}", with_list.log());

    // The trust store still accepts the nodes, so the login works, and only gRPC can refuse them.
    fs::copy(Authority::new()?.file(), production.site.scratch().join("ca.pem"))?;
    let distrustful = production.start_spring(102, &[])?;
    ensure!(!distrustful.wait_exit(2 * JVM_STARTS).await.success());
    assert_eq!(distrustful.record().settings(), None);
    ensure!(
        distrustful
            .log()
            .contains("unable to find valid certification path"),
        "{}",
        distrustful.log()
    );
    production.saw_no_clear_text().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn dubbo_starts_without_the_first_node_and_outlives_the_others() -> Result<()> {
    let mut production = Production::start("dubbo").await?;
    production.site.log_in("login", "orders", &production.token);
    production.site.add_option("-Dregistry.namespace=prod".to_owned());
    production.lose(0).await?;
    let _first = dubbo_provider(&production.site, "greeter-1", "all", 0)?;
    production.are_registered(1).await;
    let consumer = dubbo_consumer(&production.site)?;
    let reaches = async |provider: &str| {
        let from = Instant::now();
        eventually("calls by interface and by application", JVM_STARTS, || async {
            consumer.check()?;
            let calls = consumer.record().since(from);
            for via in ["interface", "application"] {
                ensure!(calls.answers(via).contains_key(provider), "none via {via}");
            }
            Ok(())
        })
        .await;
    };
    reaches("greeter-1:20880").await;
    let from = Instant::now();
    for lost in [1, 2] {
        production.lose(lost).await?;
    }
    let _second = dubbo_provider(&production.site, "greeter-2", "all", 0)?;
    reaches("greeter-2:20880").await;
    consumer.record().since(from).none_failed()?;
    production.saw_no_clear_text().await
}
