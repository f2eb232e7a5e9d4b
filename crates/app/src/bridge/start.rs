//! Checks a Nacos cluster, and starts the bridge to it. A failed check changes nothing on either side.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use rollcall_api_types::bridge::{self as api, NewBridge};
use rollcall_api_types::{ApiError, DEFAULT_NAMESPACE, ErrorCode};
use rollcall_consensus::parts::bridge::{Bridge, Source};
use rollcall_consensus::parts::configurations::Key;
use rollcall_consensus::parts::users::Secret;
use rollcall_core::limits;
use rollcall_domain::configs::draft::store_key;
use rollcall_outbound::nacos::{AdminClient, ErrorKind, NacosError};
use rollcall_platform::destinations::Destinations;
use tokio::net::lookup_host;

use crate::application::Application;
use crate::bridge::comparison::{Comparison, formal_releases};
use crate::bridge::link::Link;
use crate::bridge::nacos::{Listing, admin_clients};
use crate::bridge::state;
use crate::mirror;

const MAX_NODES: usize = 32;
const MAX_NAMESPACES: usize = 100;
/// Longest URL, user and password, in bytes.
const MAX_TEXT: usize = 1_024;
/// Connections on which each URL must lead to the same node.
const PROBES: usize = 3;
/// Times that a start compares anew because a configuration has changed here.
const ATTEMPTS: usize = 20;
/// Configurations that an error names.
const NAMED: usize = 10;

/// Starts the bridge, or gives the running one other nodes, namespaces or another login.
///
/// # Errors
/// 400 when Nacos cannot be bridged so; 409 when this cluster cannot; 503 when the store takes no write.
pub async fn start(app: &Application, new: NewBridge) -> Result<api::Bridge, ApiError> {
    let overwrites = new.overwrite;
    let mut source = read(new)?;
    app.store().catch_up().await.map_err(ApiError::unavailable)?;
    let older = mirror::older_members(app);
    if !older.is_empty() {
        return Err(ApiError::conflict(format_args!(
            "every member must know the bridge, and {} runs an older version or has never been reached; finish the upgrade first",
            older.join(" and ")
        )));
    }
    let (version, running) = app.bridging().present();
    source.nodes = Box::pin(find_nodes(&source)).await?;
    let started = app.executor().now().wall.0;
    let link = Link::new(
        app,
        Bridge {
            source,
            started,
            only_here: Vec::new(),
        },
    )
    .map_err(unusable)?;
    for (at, node) in link.nacos.nodes.iter().enumerate() {
        let connected = link.nacos.connector.connect(at, DEFAULT_NAMESPACE).await;
        connected.map_err(|error| {
            unusable(format_args!(
                "{} needs its gRPC port, 1000 above the main one: {error}",
                node.url()
            ))
        })?;
    }
    let Some(running) = running else {
        return Box::pin(begin(&link, version, overwrites)).await;
    };
    let source = link.bridge.source.clone();
    if !overwrites && !running.source.nodes.iter().any(|url| source.nodes.contains(url)) {
        return Err(ApiError::conflict(format_args!(
            "a bridge to {} runs. Finish it first, or add --overwrite if this is the same Nacos at new addresses",
            running.source.nodes.join(", ")
        )));
    }
    if running.source == source {
        return Ok(state::shown(&running));
    }
    let changed = Bridge { source, ..running };
    let shown = state::shown(&changed);
    state::set(app.store(), version, Some(changed), None).await?;
    Ok(shown)
}

/// Starts a new bridge. The store takes it only if the comparison has seen every write here, so no copy replaces one unasked.
async fn begin(link: &Link, version: u64, overwrites: bool) -> Result<api::Bridge, ApiError> {
    let listing = link.nacos.configurations().await.map_err(unusable)?;
    for _ in 0..ATTEMPTS {
        let here = formal_releases(link.app.configurations().table(), None);
        let compared = here.values().map(|release| release.version).max().unwrap_or(0);
        let bridge = Bridge {
            only_here: check_configurations(link, &listing, overwrites).await?,
            ..Bridge::clone(&link.bridge)
        };
        if state::set(link.app.store(), version, Some(bridge), Some(compared)).await? {
            return Ok(state::shown(&link.bridge));
        }
    }
    Err(ApiError::conflict(
        "configurations here change faster than they are compared with Nacos. Repeat the command, or pause their writers",
    ))
}

fn read(new: NewBridge) -> Result<Source, ApiError> {
    if !(1..=MAX_NODES).contains(&new.nodes.len()) {
        return Err(ApiError::invalid(
            "nodes",
            format_args!("want 1 to {MAX_NODES} URLs"),
        ));
    }
    if new.namespaces.len() > MAX_NAMESPACES {
        return Err(ApiError::invalid(
            "namespaces",
            format_args!("want at most {MAX_NAMESPACES}"),
        ));
    }
    for (field, texts) in [
        ("nodes", new.nodes.as_slice()),
        ("namespaces", new.namespaces.as_slice()),
        ("user", new.user.as_slice()),
        ("password", new.password.as_slice()),
    ] {
        if texts.iter().any(|text| !(1..=MAX_TEXT).contains(&text.len())) {
            return Err(ApiError::invalid(
                field,
                format_args!("want 1 to {MAX_TEXT} bytes"),
            ));
        }
    }
    for namespace in &new.namespaces {
        limits::check_namespace(namespace).map_err(|rule| ApiError::invalid("namespaces", rule))?;
    }
    if new.user.is_some() != new.password.is_some() {
        return Err(ApiError::invalid(
            "password",
            "give both user and password, or neither",
        ));
    }
    Ok(Source {
        nodes: new.nodes,
        login: new.user.zip(new.password.map(Secret)),
        namespaces: new.namespaces,
    })
}

fn unusable(reason: impl Display) -> ApiError {
    ApiError::new(ErrorCode::Invalid, reason).at("nodes")
}

fn refused(error: NacosError) -> ApiError {
    match error.kind {
        ErrorKind::NeedsLogin => {
            unusable(format_args!("{error}. Add --user NAME --password-file FILE")).at("user")
        }
        ErrorKind::LoginRefused(..) | ErrorKind::Denied(_) => unusable(error).at("user"),
        _ => unusable(error),
    }
}

/// The URL of each node: the given ones if they are that, or else those that Nacos has for its members.
async fn find_nodes(source: &Source) -> Result<Vec<String>, ApiError> {
    let mut nodes = admin_clients(source).map_err(refused)?;
    let reached = identify(&nodes).await?;
    let members = nodes[0].members().await.map_err(refused)?;
    let members: BTreeSet<_> = members.into_iter().map(|member| member.address).collect();
    if members.len() > MAX_NODES {
        return Err(unusable(format_args!(
            "Nacos has {} nodes, want at most {MAX_NODES}",
            members.len()
        )));
    }
    if let Some((node, _)) = nodes
        .iter()
        .zip(&reached)
        .skip(1)
        .find(|(_, own)| !members.contains(*own))
    {
        return Err(unusable(format_args!(
            "{} is no member of the cluster of {}",
            node.url(),
            nodes[0].url()
        )));
    }
    let mut are_nodes = nodes.len() == members.len() && BTreeSet::from_iter(&reached).len() == members.len();
    for _ in 1..PROBES {
        if are_nodes && members.len() > 1 {
            are_nodes = identify(&admin_clients(source).map_err(refused)?).await? == reached;
        }
    }
    if !are_nodes {
        let own: Result<Vec<_>, _> = members.iter().map(|address| nodes[0].at(address)).collect();
        nodes = own.map_err(refused)?;
        identify(&nodes).await.map_err(|error| {
            unusable(format_args!(
                "the bridge must reach each of the {} nodes of Nacos, not a load balancer. Give one URL for each node. By the \
                 address that Nacos has for it, {error}",
                members.len()
            ))
        })?;
    }
    Ok(Vec::from_iter(
        nodes
            .iter()
            .map(|node| node.url().to_owned())
            .collect::<BTreeSet<_>>(),
    ))
}

/// Checks kind, version and rights at each node. Returns the name that each has for itself.
async fn identify(nodes: &[AdminClient]) -> Result<Vec<String>, ApiError> {
    let mut names = Vec::new();
    for node in nodes {
        let found = lookup_host(format!("{}:0", node.address().host_str().unwrap_or_default())).await;
        if found
            .into_iter()
            .flatten()
            .any(|address| !Destinations::All.allow(address.ip()))
        {
            return Err(unusable(format_args!(
                "{} is a link-local, multicast or metadata address",
                node.url()
            )));
        }
        // Before the login, which another kind of server would refuse.
        if node.has_native_api().await.map_err(refused)? {
            return Err(unusable(format_args!(
                "{} is a node of Rollcall, and a bridge leads to Nacos",
                node.url()
            )));
        }
        node.server()
            .await
            .and_then(|server| server.require_supported())
            .map_err(refused)?;
        node.connections().await.map_err(refused)?;
        names.push(node.own_address().await.map_err(refused)?);
    }
    Ok(names)
}

/// Refuses to replace contents without consent. Returns the configurations that only this cluster has.
async fn check_configurations(
    link: &Link,
    listing: &Listing,
    overwrites: bool,
) -> Result<Vec<(Key, u64)>, ApiError> {
    let table = link.app.configurations().table();
    if let Some((key, _)) = table
        .n_by_namespace()
        .keys()
        .find_map(|namespace| table.gray(namespace).pop())
    {
        return Err(ApiError::conflict(format_args!(
            "{key} has a gray release or a rollout here. End it before the bridge starts"
        )));
    }
    let mut found = Comparison::between(link, BTreeMap::new(), listing).await;
    let listed: BTreeSet<_> = found.equal.iter().chain(&found.changed).cloned().collect();
    found
        .changed
        .retain(|key| !overwrites && link.here(key).is_some());
    found.confirm(link).await.map_err(unusable)?;
    if !found.changed.is_empty() {
        found.changed.sort();
        let some: Vec<_> = found
            .changed
            .iter()
            .take(NAMED)
            .map(ToString::to_string)
            .collect();
        return Err(ApiError::conflict(format_args!(
            "configurations here differ from those of Nacos ({} in all): {}. Publish them at Nacos first, or add --overwrite to \
             replace them here",
            found.changed.len(),
            some.join(", ")
        )));
    }
    let absent = formal_releases(table, None)
        .into_iter()
        .filter(|(key, _)| !listed.contains(key));
    let mut only_here: Vec<_> = absent
        .map(|(key, release)| (store_key(&key), release.version))
        .collect();
    only_here.sort();
    Ok(only_here)
}
