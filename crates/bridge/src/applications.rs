//! Counts the clients of each application on both sides.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_api_types::bridge::BridgeApplication;
use rollcall_app::application::Application;
use rollcall_app::request::Question;
use rollcall_node::rights::Scope;
use rollcall_node::{ApplicationName, Node};
use serde::{Deserialize, Serialize};

use crate::findings::MAX_ITEMS;

/// The clients of one side, by IP address.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Clients(BTreeMap<String, Names>);

#[derive(Default, Serialize, Deserialize)]
struct Names {
    applications: BTreeSet<String>,
    /// The first service that the address provides. Most clients name no application.
    service: Option<String>,
}

impl Clients {
    pub(crate) fn add(&mut self, ip: &str, application: &str) {
        let names = self.0.entry(ip.to_owned()).or_default();
        if !["", "-", "unknown"].contains(&application) {
            names.applications.insert(application.to_owned());
        }
    }

    pub(crate) fn add_provider(&mut self, ip: &str, service: &str) {
        let first = &mut self.0.entry(ip.to_owned()).or_default().service;
        // Dubbo also registers each interface, as `providers:NAME::`.
        if first
            .as_deref()
            .is_none_or(|first| (service.contains(':'), service) < (first.contains(':'), first))
        {
            *first = Some(service.to_owned());
        }
    }

    pub(crate) fn merge(&mut self, other: Clients) {
        for (ip, names) in other.0 {
            names.service.inspect(|service| self.add_provider(&ip, service));
            self.0
                .entry(ip)
                .or_default()
                .applications
                .extend(names.applications);
        }
    }

    fn by_application(self) -> BTreeMap<String, Vec<String>> {
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for (ip, mut names) in self.0 {
            if names.applications.is_empty() {
                names.applications.insert(names.service.unwrap_or_default());
            }
            for name in names.applications {
                all.entry(name).or_default().push(ip.clone());
            }
        }
        all
    }
}

pub(crate) fn progress(at_nacos: Clients, here: Clients) -> Vec<BridgeApplication> {
    let (mut at_nacos, here) = (at_nacos.by_application(), here.by_application());
    for name in here.keys() {
        at_nacos.entry(name.clone()).or_default();
    }
    let show = |(name, addresses): (String, Vec<String>)| BridgeApplication {
        at_nacos: addresses.len(),
        at_rollcall: here.get(&name).map_or(0, Vec::len),
        addresses: addresses.into_iter().take(MAX_ITEMS).collect(),
        name,
    };
    at_nacos.into_iter().map(show).collect()
}

/// Asks a member for its clients. Only administrators get a status, so the answer is not filtered.
#[derive(Serialize, Deserialize)]
pub(crate) struct MovedClients;

impl Question for MovedClients {
    const NAME: &'static str = "bridgeClients";
    type Answer = Clients;

    async fn answer(self, app: &Application, _: Scope) -> Clients {
        let read = |node: &Node, _| {
            let mut clients = Clients::default();
            for client in node.reports.local_clients() {
                // Nacos knows only this name.
                let name = client.application().and_then(ApplicationName::own);
                clients.add(client.ip(), &name.unwrap_or_default());
            }
            for ip in node.configurations.polling_ips() {
                clients.add(&ip, "");
            }
            clients
        };
        app.scans().page(read).await
    }
}
