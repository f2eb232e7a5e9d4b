//! The catalogue of services for consoles: filtered lists of services, and the instances of a cluster.

mod name_pattern;
pub(crate) mod v1;
pub(crate) mod v2;

use std::sync::Arc;

use rollcall_core::{Instance, Limit, ServiceKey, ServiceView};
use rollcall_node::Node;
use rollcall_node::rights::Scope;
use rollcall_wire::api_version::Api;
use rollcall_wire::document::Document;
use rollcall_wire::json;
use rollcall_wire::service_info::{self, write_host};
use serde::Serialize;

use crate::http::app::HttpApp;
use crate::http::naming::catalog::name_pattern::NamePattern;
use crate::http::naming::service;
use crate::http::request::paging;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

/// Number of services up to which reading them costs less than waking a thread for scans.
const FEW: usize = 1_000;

/// A service in a list of the catalogue.
#[derive(Clone, PartialEq, Eq, Serialize, Debug)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Summary<'a> {
    name: &'a str,
    group_name: &'a str,
    cluster_count: usize,
    ip_count: usize,
    healthy_instance_count: usize,
    /// The text `true` when the protection threshold is reached.
    trigger_flag: &'static str,
}

impl<'a> Summary<'a> {
    /// Counts the instances of a service.
    pub(crate) fn of(view: &'a ServiceView) -> Self {
        let healthy = view.instances().filter(|i| i.healthy).count();
        let threshold = view.protection().unwrap_or_default();
        // A service without instances has nothing to protect.
        let is_triggered = !view.is_empty() && healthy as f64 <= threshold * view.len() as f64;
        Summary {
            name: view.service().name(),
            group_name: view.service().group(),
            cluster_count: service::clusters(view).len(),
            ip_count: view.len(),
            healthy_instance_count: healthy,
            trigger_flag: if is_triggered { "true" } else { "false" },
        }
    }
}

/// Counts the services of a namespace, and returns page `no` of them, sorted by group and name. `serviceNameParam` and
/// `groupNameParam` are patterns that match anywhere in name and group. The parameter with the name `no_empty` leaves
/// out services without instances. With `address`, an `ip` or `ip:port`, only the services of that address are found.
///
/// # Errors
/// 400 for an illegal namespace, or a pattern that is too large.
pub(crate) async fn services(
    app: &HttpApp,
    params: &Params,
    no_empty: &str,
    address: Option<&str>,
    (no, size): (usize, usize),
) -> Result<(usize, Vec<Arc<ServiceView>>), HttpFailure> {
    app.check(params)?;
    let pattern = |name| {
        let text = params.get(name).unwrap_or_default();
        // Compiling takes time and memory, so check the length before.
        app.exec()
            .node()
            .limits()
            .check(Limit::PatternBytes, text.len())?;
        NamePattern::read(name, text)
    };
    let (name, group) = (pattern("serviceNameParam")?, pattern("groupNameParam")?);
    let namespace = params.namespace().to_owned();
    let leaves_out_empty = params.choice(no_empty, false)?;
    let (scope, address) = (params.sender().scope.clone(), address.map(str::to_owned));
    let is_by_text =
        name.is_plain() && group.is_plain() && address.is_none() && matches!(scope, Scope::Everything);
    let takes_all = is_by_text && name.is_any() && group.is_any();
    let start = no.saturating_sub(1).saturating_mul(size);
    let node: &Node = app.exec().node();
    let (n_services, _) = node
        .registry()
        .catalog()
        .namespace_page(&namespace, false, (0, 0));
    let is_quick = (is_by_text && n_services <= FEW) || (takes_all && start.saturating_add(size) <= FEW);
    let find = move |node: &Node| {
        let registry = node.registry();
        let view = |key: &ServiceKey| registry.service(key).map(|service| service.view());
        let range = if takes_all { (start, size) } else { (0, usize::MAX) };
        let (count, mut keys) = registry
            .catalog()
            .namespace_page(&namespace, leaves_out_empty, range);
        if takes_all {
            return (count, keys.iter().filter_map(view).collect::<Vec<_>>());
        }
        // Filter a copy, because a slow expression under the lock of the catalogue would delay registrations.
        keys.retain(|key| name.matches(key.name()) && group.matches(key.group()) && scope.shows(key));
        if let Some(address) = &address {
            keys.retain(|key| view(key).is_some_and(|view| view.instances().any(|i| is_at(i, address))));
        }
        let page = paging::slice(&keys, no, size).iter().filter_map(view);
        (keys.len(), page.collect::<Vec<_>>())
    };
    if is_quick {
        return Ok(find(node));
    }
    Ok(app.application().scans().run(find).await)
}

/// True for an instance at this `ip` or `ip:port`.
fn is_at(instance: &Instance, address: &str) -> bool {
    let is_its_port = |port: &str| port.parse() == Ok(instance.port);
    let rest = address.strip_prefix(instance.ip.as_str());
    rest.is_some_and(|rest| rest.is_empty() || rest.strip_prefix(':').is_some_and(is_its_port))
}

/// The instances of a service, or of one of its clusters, disabled ones included, sorted by address.
///
/// # Errors
/// 404 when there is no such service, or no instance in that cluster.
pub(crate) fn instances(
    app: &HttpApp,
    key: &ServiceKey,
    cluster: Option<&str>,
) -> Result<Vec<Arc<Instance>>, HttpFailure> {
    let status = service::status(app, key).ok_or_else(|| no_service(key.grouped_name()))?;
    let Some(cluster) = cluster else {
        return Ok(status.view.instances().cloned().collect());
    };
    let instances = in_cluster(&status.view, cluster);
    if instances.is_empty() {
        return Err(HttpFailure::not_found(format!("cluster {cluster} is not found!")));
    }
    Ok(instances)
}

/// The instances of a cluster, disabled ones included, sorted by address.
fn in_cluster(view: &ServiceView, cluster: &str) -> Vec<Arc<Instance>> {
    view.instances()
        .filter(|i| i.cluster == cluster)
        .cloned()
        .collect()
}

/// The error for a service that does not exist. `name` is its grouped name.
pub(crate) fn no_service(name: &str) -> HttpFailure {
    HttpFailure::not_found(format!("service {name} is not found!"))
}

/// Writes a service with its clusters and their instances, in the form of v1 or of v3.
pub(crate) fn write_with_instances(out: &mut Document, view: &ServiceView, api: Api) {
    let (head, of_cluster): (&[u8], &[u8]) = match api {
        Api::V1 => (
            b"{\"namespace\":null",
            b":{\"clusterName\":null,\"healthChecker\":null",
        ),
        Api::V2 | Api::V3 => (
            b"{\"namespaceId\":null",
            b":{\"clusterName\":null,\"healthChecker\":null,\"healthyCheckPort\":80,\
              \"useInstancePortForCheck\":true",
        ),
    };
    out.extend_from_slice(head);
    json::member(out, "serviceName");
    json::string(out, view.service().name());
    json::member(out, "groupName");
    json::string(out, view.service().group());
    json::member(out, "clusterMap");
    out.push(b'{');
    for (at, cluster) in service::clusters(view).into_iter().enumerate() {
        if at > 0 {
            out.push(b',');
        }
        json::string(out, cluster);
        out.extend_from_slice(of_cluster);
        out.extend_from_slice(b",\"metadata\":null,\"hosts\":");
        let rows = in_cluster(view, cluster);
        let key = view.service().clone();
        out.list(rows, move |out, row| match api {
            Api::V1 => write_short_host(out, &row),
            Api::V2 | Api::V3 => write_host(out, &key, &row),
        });
        out.push(b'}');
    }
    out.extend_from_slice(
        b"},\"metadata\":{},\"protectThreshold\":0.0,\"selector\":null,\"ephemeral\":null}",
    );
}

fn write_short_host(out: &mut Vec<u8>, row: &Instance) {
    out.extend_from_slice(b"{\"valid\":");
    json::boolean(out, row.healthy);
    json::member(out, "metadata");
    service_info::metadata(out, &row.metadata);
    json::member(out, "port");
    json::unsigned(out, row.port.into());
    json::member(out, "ip");
    json::string(out, &row.ip);
    json::member(out, "weight");
    json::double(out, row.weight);
    json::member(out, "enabled");
    json::boolean(out, row.enabled);
    out.push(b'}');
}
