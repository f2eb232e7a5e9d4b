//! `rollcall migrate check`: version, nodes, counts and clients of a Nacos cluster, and what cannot come along.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_core::Limit;
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_migration::nacos::{AdminClient, ConfigName, NacosError};
use rollcall_migration::{ListedService, ReadError, StoredConfiguration};
use rollcall_platform::printable::Printable;
use rollcall_transfer::import::dump::Record;
use serde::Serialize;

use super::findings::{Findings, Kind, TOKEN_KEY_ADVICE};
use super::inventory::{Inventory, for_all};
use crate::config::import::ImportError;
use crate::config::import::from_server::Former;
use crate::exit_code::{FAILURE, INCOMPLETE, SUCCESS};
use crate::invocation::{Invocation, Outcome};
use crate::output::Output;
use crate::output::table::{Table, cell};

/// What the command prints.
#[derive(Serialize)]
struct Survey {
    version: String,
    logins: bool,
    /// The state of each address.
    nodes: BTreeMap<String, String>,
    counts: BTreeMap<&'static str, usize>,
    clients: Vec<ClientGroup>,
    findings: Findings,
}

/// The clients of one application that have the same library.
#[derive(Serialize)]
struct ClientGroup {
    application: String,
    version: String,
    addresses: BTreeSet<String>,
}

/// The addresses of clients, by application and version.
type Clients = BTreeMap<(String, String), BTreeSet<String>>;

/// Runs the command.
pub(super) async fn run(call: &Invocation, former: &Former) -> Result<Outcome, ImportError> {
    let nacos = &former.admin;
    let inventory = Inventory::read(former).await?;
    let (mut findings, listing) = (Findings::left_behind(&inventory), &inventory.configurations);
    findings.add_refused(&inventory);
    findings.extend(
        Kind::Unread,
        listing.refused_search.iter().chain(&listing.failures),
    );
    let check = async |name| check_configuration(former, name).await;
    for (kind, item) in for_all("Configurations read", listing.names.iter(), check)
        .await?
        .into_iter()
        .flatten()
    {
        findings.add(kind, item);
    }
    let (members, mut clients) = (nacos.members().await?, Clients::new());
    for member in &members {
        // The given address may be a load balancer. A single node may name an address that only it can reach.
        let node = if members.len() == 1 {
            nacos.clone()
        } else {
            nacos.at(&member.address)?
        };
        if let Err(error) = add_clients(&node, &inventory.naming.services, &mut clients).await {
            findings.add(Kind::Unread, format_args!("the clients of a node: {error}"));
        }
    }
    let code = match findings.gravest() {
        None => SUCCESS,
        Some(Kind::Unread) => INCOMPLETE,
        Some(_) => FAILURE,
    };
    let group = |((application, version), addresses)| ClientGroup {
        application,
        version,
        addresses,
    };
    let survey = Survey {
        counts: counts(&inventory),
        version: inventory.server.version,
        logins: inventory.server.has_auth,
        nodes: members.into_iter().map(|it| (it.address, it.state)).collect(),
        clients: clients.into_iter().map(group).collect(),
        findings,
    };
    Ok(Outcome {
        output: call.show(&survey, for_people),
        code,
    })
}

async fn check_configuration(
    former: &Former,
    name: &ConfigName,
) -> Result<Option<(Kind, String)>, ImportError> {
    let (kind, reason) = match former.nacos.configuration(name).await {
        Ok(Some(StoredConfiguration { item, .. })) if item.content.len() > Limit::Message.row().default => (
            Kind::AboveLimit,
            format!("message_limit above {}", item.content.len()),
        ),
        Ok(Some(StoredConfiguration { item, .. })) if item.content.trim().is_empty() => {
            (Kind::BrokenRule, "it is empty".into())
        }
        Ok(_) => return Ok(None),
        Err(ReadError::Item(reason)) => (Kind::BrokenRule, reason),
        Err(ReadError::Server(error)) => return Err(error.into()),
    };
    Ok(Some((kind, format!("configuration {name}: {reason}"))))
}

/// Clients of 1.x have no connection, and show only as subscribers.
async fn add_clients(
    node: &AdminClient,
    services: &[ListedService],
    clients: &mut Clients,
) -> Result<(), NacosError> {
    let (mut connected, provided) = (BTreeSet::new(), provided_services(services));
    let mut add = |app: String, version, ip: String| {
        // Java clients name no application unless they have `-Dproject.name`.
        let service = provided
            .get(ip.as_str())
            .filter(|names| app == "unknown" && names.len() == 1);
        let app = service
            .and_then(BTreeSet::first)
            .map_or(app, |name| (*name).into());
        clients.entry((app, version)).or_default().insert(ip);
    };
    for it in node.connections().await? {
        connected.insert((it.ip.clone(), it.version.clone()));
        add(it.app, it.version, it.ip);
    }
    let subscribers = async |service: &ListedService| node.subscribers(&service.name).await;
    for it in for_all("Subscribers read", services.iter(), subscribers)
        .await?
        .into_iter()
        .flatten()
    {
        if !connected.contains(&(it.ip.clone(), it.agent.clone())) {
            add(it.app, it.agent, it.ip);
        }
    }
    Ok(())
}

/// The services with an ephemeral instance at each address, without the interfaces of Dubbo.
fn provided_services(services: &[ListedService]) -> BTreeMap<&str, BTreeSet<&str>> {
    let mut provided = BTreeMap::<&str, BTreeSet<&str>>::new();
    for service in services.iter().filter(|it| !it.name.name.contains(':')) {
        for instance in service.instances.iter().filter(|it| it.ephemeral) {
            provided
                .entry(&instance.ip)
                .or_default()
                .insert(&service.name.name);
        }
    }
    provided
}

fn counts(inventory: &Inventory) -> BTreeMap<&'static str, usize> {
    let (services, configurations) = (&inventory.naming.services, &inventory.configurations.names);
    let instances = || services.iter().flat_map(|service| &service.instances);
    let accounts =
        |is_meant: fn(&&Record) -> bool| inventory.accounts.records.iter().filter(is_meant).count();
    let mut namespaces: BTreeSet<_> = inventory
        .naming
        .namespaces
        .iter()
        .map(|it| it.normal_id())
        .collect();
    namespaces.extend(configurations.iter().map(|it| namespace_of(&it.namespace)));
    namespaces.extend(services.iter().map(|it| it.name.namespace.as_str()));
    BTreeMap::from([
        ("namespaces", namespaces.len()),
        ("configurations", configurations.len()),
        ("gray releases", inventory.gray_releases.len()),
        (
            "services",
            services.len() + inventory.naming.refused_services.len(),
        ),
        (
            "services with settings",
            services.iter().filter(|it| it.has_settings()).count(),
        ),
        (
            "ephemeral instances",
            instances().filter(|it| it.ephemeral).count(),
        ),
        (
            "persistent instances",
            instances().filter(|it| !it.ephemeral).count(),
        ),
        ("disabled instances", instances().filter(|it| !it.enabled).count()),
        ("users", accounts(|it| matches!(it, Record::User { .. }))),
        ("roles of users", accounts(|it| matches!(it, Record::Role { .. }))),
        (
            "permissions",
            accounts(|it| matches!(it, Record::Permission { .. }))
                + inventory.accounts.void_permissions.len(),
        ),
    ])
}

fn for_people(survey: &Survey) -> Output {
    let client = |it: &ClientGroup| vec![cell(&it.application), cell(&it.version), cell(it.addresses.len())];
    let [nodes, counts, clients] = [
        Table::new(
            "NODE STATE",
            survey
                .nodes
                .iter()
                .map(|(address, state)| vec![cell(address), cell(state)]),
        ),
        Table::new(
            "DATA COUNT",
            survey.counts.iter().map(|(what, n)| vec![cell(what), cell(n)]),
        ),
        Table::new("APPLICATION CLIENT HOSTS", survey.clients.iter().map(client)),
    ]
    .map(|table| table.render(false));
    let clients = if survey.clients.is_empty() {
        "No client is connected.\n"
    } else {
        &clients
    };
    let logins = if survey.logins { "with" } else { "without" };
    let key = if survey.logins { TOKEN_KEY_ADVICE } else { "" };
    let verdict = survey.findings.gravest().map_or("All of it", |_| "All else");
    Output::Text(format!(
        "Nacos {}, {logins} logins\n\n{nodes}\n{counts}\n{clients}\n{}{key}{verdict} can come with `rollcall migrate import`.\n\
         Not visible: scripts and other clients over HTTP, gray releases by tag that the history lacks, and weights or\n\
         metadata that operators have set for ephemeral instances. The history itself stays at Nacos.\n",
        Printable(&survey.version),
        survey.findings
    ))
}
