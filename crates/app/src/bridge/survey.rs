//! Asks Nacos who still uses it, and what differs.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use rollcall_api_types::bridge::{BridgeFindingKind as Kind, BridgeNode};
use rollcall_consensus::parts::users::Provider;
use rollcall_core::ServiceKey;
use rollcall_domain::users::external::prefix;
use rollcall_node::config::Login;
use rollcall_outbound::nacos::{AdminClient, Connection, NacosError};
use tokio::time::timeout;

use crate::bridge::applications::Clients;
use crate::bridge::comparison::Comparison;
use crate::bridge::error::BridgeError;
use crate::bridge::findings::Findings;
use crate::bridge::link::Link;
use crate::bridge::nacos::{APP_NAME, for_each};
use crate::mirror::ID_PREFIX;

/// Time after which a node counts as silent.
const SILENCE: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Survey {
    pub(super) findings: Findings,
    pub(super) nodes: Vec<BridgeNode>,
    pub(super) clients: Clients,
    pub(super) n_configurations: Option<usize>,
    /// The services with enabled instances that are registered at Nacos.
    pub(super) provided: BTreeSet<ServiceKey>,
    /// The addresses of all gRPC connections, also those of the bridge.
    connected: BTreeSet<String>,
}

/// The version, the number of members, and the connections.
async fn ask(node: &AdminClient) -> Result<(String, usize, Vec<Connection>), String> {
    let asking = async {
        Ok::<_, NacosError>((
            node.server().await?.version,
            node.members().await?.len(),
            node.connections().await?,
        ))
    };
    match timeout(SILENCE, asking).await {
        Ok(answer) => answer.map_err(|error| error.to_string()),
        Err(_) => Err(format!("{} does not answer in time", node.url())),
    }
}

impl Survey {
    pub(super) async fn of(link: &Link) -> Self {
        let mut survey = Survey::default();
        let answering = survey.ask_nodes(&link.nacos.nodes).await;
        if !answering.is_empty() {
            let results = [
                Box::pin(survey.read_services(link, &answering)).await,
                Box::pin(survey.read_configurations(link)).await,
                Box::pin(survey.read_users(link)).await,
            ];
            survey
                .findings
                .add(Kind::NacosSilent, results.into_iter().filter_map(Result::err));
        }
        survey
    }

    fn add_client(&mut self, ip: &str, application: &str, agent: &str) {
        if application != APP_NAME {
            self.clients.add(ip, application);
            self.findings
                .add(Kind::Clients, [format!("{ip} {application} ({agent})")]);
        }
    }

    /// Returns the nodes that answer.
    async fn ask_nodes<'a>(&mut self, nodes: &'a [AdminClient]) -> Vec<&'a AdminClient> {
        let (answers, mut answering) = (join_all(nodes.iter().map(ask)).await, Vec::new());
        for (node, answer) in nodes.iter().zip(answers) {
            let (version, error) = match answer {
                Ok((version, n_members, connections)) => {
                    if n_members > nodes.len() {
                        self.findings
                            .add(Kind::UnknownNodes, [format!("{} lists {n_members}", node.url())]);
                    }
                    for connection in connections {
                        self.add_client(&connection.ip, &connection.app, &connection.version);
                        self.connected.insert(connection.ip);
                    }
                    answering.push(node);
                    (Some(version), None)
                }
                Err(error) => (None, Some(error)),
            };
            self.findings.add(Kind::NacosSilent, &error);
            self.nodes.push(BridgeNode {
                url: node.url().to_owned(),
                version,
                error,
            });
        }
        answering
    }

    async fn read_services(&mut self, link: &Link, answering: &[&AdminClient]) -> Result<(), BridgeError> {
        let mut only_here = BTreeSet::new();
        for (service, row) in link.app.executor().node().persistent.rows() {
            only_here.insert((service, row.ip, row.port));
        }
        let names = link.services().await?;
        for (name, instances) in
            for_each(&names, |name| link.nacos.read(move |node| node.instances(name))).await?
        {
            let service = ServiceKey::new(&name.namespace, &name.group, &name.name);
            for instance in instances {
                if instance.id.is_some_and(|id| id.starts_with(ID_PREFIX)) {
                    continue;
                }
                let item = format!("{service} {}:{}", instance.ip, instance.port);
                if instance.ephemeral {
                    self.clients.add_provider(&instance.ip, &name.name);
                    self.findings.add(Kind::Instances, [&item]);
                }
                if instance.enabled {
                    self.provided.insert(service.clone());
                } else {
                    self.findings.add(Kind::DisabledInstances, [item]);
                }
                only_here.remove(&(service.clone(), instance.ip.into(), instance.port));
            }
        }
        self.findings.add(
            Kind::OnlyHere,
            only_here
                .iter()
                .map(|(service, ip, port)| format!("{service} {ip}:{port}")),
        );
        // Clients of 1.x have no connection.
        for node in answering {
            for (_, subscribers) in for_each(&names, |name| node.subscribers(name)).await? {
                for subscriber in subscribers {
                    if !self.connected.contains(&subscriber.ip) {
                        self.add_client(&subscriber.ip, &subscriber.app, &subscriber.agent);
                    }
                }
            }
        }
        Ok(())
    }

    /// The bridge copies no user, so one that is newer than the import would be left behind.
    async fn read_users(&mut self, link: &Link) -> Result<(), BridgeError> {
        let needs_users = link.app.executor().node().rights().login() == Login::On;
        if needs_users && link.bridge.source.login.is_some() {
            let (there, here) = (
                link.nacos.read(AdminClient::users).await?,
                link.app.users().directory(),
            );
            let names = there.iter().map(|user| &user.username);
            // The first login creates a user of LDAP.
            let missing =
                names.filter(|name| here.user(name).is_none() && !name.starts_with(prefix(Provider::Ldap)));
            self.findings.add(Kind::MissingUsers, missing);
        }
        Ok(())
    }

    async fn read_configurations(&mut self, link: &Link) -> Result<(), BridgeError> {
        let mut found = Comparison::of(link).await?;
        found.confirm(link).await?;
        self.n_configurations = Some(found.equal.len() + found.changed.len() + found.refused.len());
        self.findings.add(
            Kind::ConfigurationsDiffer,
            found.changed.iter().chain(&found.removed),
        );
        self.findings.add(Kind::RefusedConfigurations, found.refused);
        self.findings.add(Kind::HeldRemovals, found.held);
        self.findings.add(Kind::OnlyHere, found.only_here);
        for (name, releases) in for_each(&found.names, |name| {
            link.nacos.read(move |node| node.gray_releases(name))
        })
        .await?
        {
            self.findings.add(
                Kind::GrayReleases,
                releases.iter().map(|release| format!("{name}: {release}")),
            );
        }
        // Nacos samples its long polls for 200 ms in each of these calls, so they wait until they can change the verdict.
        if !self.findings.has(&[Kind::Clients, Kind::Instances]) {
            for (_, listeners) in for_each(&found.names, |name| {
                link.nacos.read(move |node| node.listeners(name))
            })
            .await?
            {
                for ip in listeners {
                    if !self.connected.contains(&ip) {
                        self.add_client(&ip, "unknown", "long polling");
                    }
                }
            }
        }
        Ok(())
    }
}
