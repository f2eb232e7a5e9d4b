//! GET for one service with its settings and clusters, in the form of each version of the API.

use std::collections::BTreeMap;

use rollcall_wire::api_version::{Api, MissingText};
use serde::Serialize;
use serde_json::Value;
use smol_str::SmolStr;

use super::{ClusterStatus, Pairs, Selector, ServiceStatus};
use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    GET: now get -> Data, "Returns a service with its settings", required "serviceName", optional "namespaceId groupName";
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct DetailOfV1<'a> {
    namespace_id: &'a str,
    group_name: &'a str,
    name: &'a str,
    protect_threshold: f64,
    metadata: Pairs,
    selector: Selector,
    clusters: Vec<ClusterOfV1>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ClusterOfV1 {
    name: SmolStr,
    health_checker: Value,
    metadata: Pairs,
}

/// The form of v2 and v3.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Detail<'a> {
    /// Only in v2.
    #[serde(skip_serializing_if = "Option::is_none")]
    namespace: Option<&'a str>,
    /// Only in v3.
    #[serde(skip_serializing_if = "Option::is_none")]
    namespace_id: Option<&'a str>,
    service_name: &'a str,
    group_name: &'a str,
    cluster_map: BTreeMap<SmolStr, Cluster>,
    metadata: Pairs,
    protect_threshold: f64,
    selector: Selector,
    ephemeral: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Cluster {
    cluster_name: SmolStr,
    health_checker: Value,
    /// Only in v3.
    #[serde(skip_serializing_if = "Option::is_none")]
    healthy_check_port: Option<u16>,
    /// Only in v3.
    #[serde(skip_serializing_if = "Option::is_none")]
    use_instance_port_for_check: Option<bool>,
    metadata: Pairs,
    hosts: Option<()>,
}

/// GET: one service.
///
/// # Errors
/// 400 when no service is named, or there is no such service.
fn get(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let api = params.api();
    if api == Api::V1 {
        let params = params.clone().of(api, MissingText::Parameter);
        return Ok(Reply::bare(&detail_of_v1(app, &super::find(app, &params)?)));
    }
    let status = super::find(app, params)?;
    let (key, is_v3) = (&status.key, api == Api::V3);
    let clusters = status.described_clusters(app).into_iter();
    let detail = Detail {
        namespace: (!is_v3).then_some(key.namespace()),
        namespace_id: is_v3.then_some(key.namespace()),
        service_name: key.name(),
        group_name: key.group(),
        cluster_map: clusters
            .map(|cluster| (cluster.name.clone(), Cluster::of(cluster, is_v3)))
            .collect(),
        metadata: status.metadata(),
        protect_threshold: status.protect_threshold(),
        selector: status.selector(),
        ephemeral: status.is_ephemeral(),
    };
    Ok(Reply::value(api, &detail))
}

fn detail_of_v1<'a>(app: &HttpApp, status: &'a ServiceStatus) -> DetailOfV1<'a> {
    let clusters = status.described_clusters(app).into_iter();
    let clusters = clusters.map(|cluster| ClusterOfV1 {
        name: cluster.name,
        health_checker: cluster.health_checker,
        metadata: cluster.metadata,
    });
    DetailOfV1 {
        namespace_id: status.key.namespace(),
        group_name: status.key.group(),
        name: status.key.name(),
        protect_threshold: status.protect_threshold(),
        metadata: status.metadata(),
        selector: status.selector(),
        clusters: clusters.collect(),
    }
}

impl Cluster {
    fn of(status: ClusterStatus, is_v3: bool) -> Self {
        Cluster {
            cluster_name: status.name,
            health_checker: status.health_checker,
            healthy_check_port: is_v3.then_some(status.check_port),
            use_instance_port_for_check: is_v3.then_some(status.uses_instance_port),
            metadata: status.metadata,
            hosts: None,
        }
    }
}
