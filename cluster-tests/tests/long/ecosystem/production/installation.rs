//! Three nodes and the files of their applications, made by the steps of the page.

use std::fs;

use anyhow::{Context, Result, ensure};
use cluster_tests::{Cluster, Node, eventually};
use serde_json::Value;

use super::deployment::{Deployment, Image};
use super::page::{Machine, Page};
use crate::ecosystem::app::Site;
use crate::ecosystem::steps::JVM_STARTS;

/// The database password with which each application begins.
pub(super) const PASSWORD: &str = "first \"7Hq2xW";

pub(super) struct Installation {
    pub(super) site: Site,
    /// The page with the addresses of these nodes.
    pub(super) page: Page,
    workstation: Machine,
    hosts: Vec<Machine>,
    cluster: Cluster,
}

impl Installation {
    /// Follows steps 1 and 2, for applications of this kind.
    pub(super) async fn start(kind: &str) -> Result<Self> {
        let builder = Cluster::builder(3).settings_file("etc/rollcall.toml");
        let cluster = (0..3).fold(builder, |builder, i| builder.hold_back(i)).launch();
        let site = Site::beside(&cluster, kind).await?;
        let java_home = site.java_home().await?;
        let mut page = Page::read()?;
        for (node, number) in cluster.nodes().iter().zip(1..) {
            page = page
                .with(
                    &format!("DNS:n{number}"),
                    &format!("IP:{}", node.http_address().ip()),
                )
                .with(&format!("n{number}:8848"), &node.address());
        }
        let workstation = Machine::new(&site.scratch().join("workstation"), &java_home)?;
        workstation.run(&page.script("1.")?).await?;

        let mut hosts = Vec::new();
        for node in cluster.nodes() {
            let host = Machine::new(node.dir(), &java_home)?;
            workstation.copy_to(&host, &["node.pem", "node.key", "secret", "keys"])?;
            let advertise = |node: &Node| format!("advertise = \"{}\"", node.address());
            let own = page
                .with(&advertise(cluster.node(0)), &advertise(node))
                .with("0.0.0.0", &node.http_address().ip().to_string())
                .with("-g rollcall", "-g $(id -g)")
                .with(" /etc/rollcall\n", " etc\n")
                .with("/etc/rollcall/", &host.path("etc/").to_string_lossy())
                .with("/var/lib/rollcall", &host.path("data").to_string_lossy());
            host.run(&own.script("2.")?).await?;
            node.start();
            hosts.push(host);
        }
        let installation = Installation {
            site,
            page,
            workstation,
            hosts,
            cluster,
        };
        installation.all_is_well().await;
        Ok(installation)
    }

    /// The nodes that run, each with its machine.
    fn running(&self) -> impl Iterator<Item = (&Node, &Machine)> {
        let all = self.cluster.nodes().iter().zip(&self.hosts);
        all.filter(|(node, _)| node.is_started())
    }

    /// The machine of the first node that runs.
    pub(super) fn host(&self) -> Result<&Machine> {
        Ok(self.running().next().context("no node runs")?.1)
    }

    async fn all_is_well(&self) {
        for (_, host) in self.running() {
            eventually("all is well", JVM_STARTS, || async {
                let store = host.run("rollcall health; rollcall store").await?;
                ensure!(store.trim_end().ends_with("all is well"), "{store}");
                Ok(())
            })
            .await;
        }
    }

    /// Follows steps 3 to 5 for an application, whose pods get the addresses from `first_host` on.
    pub(super) async fn add(&self, name: &str, image: Image, first_host: u8) -> Result<Deployment<'_>> {
        let mut page = self.page.with("pay", name);
        let host = self.host()?;
        if host.run("rollcall namespaces").await?.contains("prod") {
            page = page.with("rollcall namespaces add prod\n", "");
        }
        fs::write(host.path("db-password"), format!("{PASSWORD}\n"))?;
        host.run(&page.script("3.")?).await?;
        let workstation = Machine::new(&self.site.scratch().join(name), &self.site.java_home().await?)?;
        self.workstation.copy_to(&workstation, &["ca.pem"])?;
        host.copy_to(&workstation, &[&format!("{name}.token")])?;
        workstation
            .run(&(page.script("4.")? + &page.script("5.")?))
            .await?;
        Deployment::applied(&self.site, &workstation, image, first_host)
    }

    /// Gives `pay` another database password.
    pub(super) async fn change_password(&self, password: &str) -> Result<()> {
        let script = format!(
            r#"reference=$(echo {password} | rollcall secrets set pay.yml db -n prod --value-file -)
            echo "spring.datasource.password: '$reference'" | rollcall config put pay.yml - -n prod"#
        );
        eventually("the change of the password", JVM_STARTS, || async {
            self.host()?.run(&script).await
        })
        .await;
        Ok(())
    }

    /// Waits until so many clients have a registration at a node that runs. An instance alone may be an orphan.
    pub(super) async fn are_registered(&self, n_wanted: usize) {
        eventually("the registrations", JVM_STARTS, || async {
            let mut n_found = 0;
            for (node, host) in self.running() {
                let listed = self
                    .get(node, host, "/rollcall/v1/clients?namespace=prod")
                    .await?;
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

    async fn get(&self, node: &Node, host: &Machine, path: &str) -> Result<String> {
        host.run(&format!(
            "curl -fsS --noproxy '*' --cacert '{}' --oauth2-bearer $(<data/operator.token) 'https://{}{path}'",
            self.workstation.path("ca.pem").display(),
            node.address()
        ))
        .await
    }

    /// Checks that no node that runs has got clear text, and that no request was refused. A restart resets the first count.
    pub(super) async fn saw_nothing_wrong(&self) -> Result<()> {
        const NONE: &str = "rollcall_tls_clear_text_connections_total{side=\"clients\"} 0";
        for (node, host) in self.running() {
            let metrics = self.get(node, host, "/nacos/actuator/prometheus").await?;
            let address = node.address();
            ensure!(
                metrics.lines().any(|line| line == NONE),
                "{address} has got clear text"
            );
        }
        // The exit code 2 says that the part of a member is missing.
        let refused = self
            .host()?
            .run("rollcall audit --contains refused || [ $? = 2 ]")
            .await?;
        ensure!(refused.is_empty(), "{refused}");
        Ok(())
    }

    /// Brings back the node that is down, and kills this one.
    pub(super) async fn lose(&self, number: usize) -> Result<()> {
        for node in self.cluster.nodes().iter().filter(|node| !node.is_started()) {
            node.start();
        }
        self.all_is_well().await;
        self.saw_nothing_wrong().await?;
        self.cluster.node(number).kill();
        Ok(())
    }
}
