//! Instances over HTTP: requests to register, change and remove them.
//!
//! | file | contents |
//! |---|---|
//! | `mod.rs` | the common part of all versions of the API |
//! | `v1.rs`, `v2.rs`, `v3.rs` | lists and partial updates, which differ |
//! | `v3_client.rs` | `/v3/client`, which small clients use |
//! | `beat.rs`, `health.rs`, `metadata_batch.rs` | beats, health, metadata of many instances |

pub(crate) mod beat;
pub(crate) mod health;
pub(crate) mod metadata_batch;
pub(crate) mod v1;
pub(crate) mod v2;
pub(crate) mod v3;
pub(crate) mod v3_client;

use std::sync::Arc;

use rollcall_app::naming::registrations;
use rollcall_core::model::service_key::{DEFAULT_CLUSTER, DEFAULT_NAMESPACE};
use rollcall_core::registry::{OverrideEdit, ReadOver};
use rollcall_core::{ClusterFilter, Instance, ServiceKey, limits};
use rollcall_node::error::NodeError;
use rollcall_node::request::{HttpWrite, RowTarget};
use rollcall_wire::api_version::{Api, MissingText};
use rollcall_wire::generation::Generation;
use rollcall_wire::json;
use rollcall_wire::service_info::{self, Header, write_host};
use smol_str::SmolStr;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::naming::udp_poll;
use crate::http::reply::Reply;
use crate::http::request::name_and_metadata_checks::split_grouped;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    DETAIL: now detail -> Data, "Returns one instance of a service", required "serviceName ip port",
        optional "namespaceId groupName clusterName cluster";
    REGISTER: waits register -> Done daily,
        "Registers an instance. The instance stays registered while its client sends beats",
        required "serviceName ip port",
        optional "namespaceId groupName clusterName cluster weight enabled enable healthy metadata ephemeral";
    DEREGISTER: waits deregister -> Done daily, "Removes an instance", required "serviceName ip port",
        optional "namespaceId groupName clusterName cluster weight enabled enable healthy metadata ephemeral";
    UPDATE: waits update -> Done, "Sets weight, enabled and metadata of an instance", required "serviceName ip port",
        optional "namespaceId groupName clusterName cluster weight enabled enable healthy metadata ephemeral";
    STATUSES: now statuses -> Json, "Lists the instances of a service with their health", required "key";
}

/// An instance from the parameters, its service, and its cluster as sent.
struct Described {
    service: ServiceKey,
    instance: Instance,
    cluster: Option<SmolStr>,
}

/// Reads the parameters of register, update and deregister.
fn describe(app: &HttpApp, params: &Params) -> Result<Described, HttpFailure> {
    let checked = app.check(params)?;
    let service = checked.require_service()?.clone();
    let ip = params.required("ip")?;
    let port = checked.require_port()?;
    let cluster = named_cluster(params).map(SmolStr::new);
    let weight = params.fraction("weight")?.unwrap_or(1.0);
    limits::check_weight(weight).map_err(NodeError::from)?;
    let instance = Instance {
        ip: SmolStr::new(ip),
        port,
        cluster: cluster.clone().unwrap_or(SmolStr::new_static(DEFAULT_CLUSTER)),
        weight,
        enabled: params.flag(&["enabled", "enable"], true)?,
        healthy: params.flag(&["healthy"], true)?,
        metadata: checked.metadata,
        instance_id: None,
        is_persistent: false,
    };
    Ok(Described {
        service,
        instance,
        cluster,
    })
}

/// The cluster in the parameters. Old clients use the name `cluster`.
fn named_cluster(params: &Params) -> Option<&str> {
    params.first(&["clusterName", "cluster"])
}

/// True when a request is about an ephemeral instance. Without the parameter, a switch decides.
pub(crate) fn is_ephemeral(app: &HttpApp, params: &Params) -> Result<bool, HttpFailure> {
    params.flag(
        &["ephemeral"],
        app.exec().node().switches.effective().is_ephemeral_by_default,
    )
}

impl Described {
    fn target(&self) -> RowTarget {
        RowTarget {
            ip: self.instance.ip.clone(),
            port: self.instance.port,
            cluster: self.cluster.clone(),
        }
    }
}

/// Reads only the service and the address of the row from the parameters.
///
/// # Errors
/// 400 for a missing or illegal parameter.
pub(crate) fn row(app: &HttpApp, params: &Params) -> Result<(ServiceKey, RowTarget), HttpFailure> {
    let checked = app.check(params)?;
    let service = checked.require_service()?.clone();
    let target = RowTarget {
        ip: SmolStr::new(params.required("ip")?),
        port: checked.require_port()?,
        cluster: named_cluster(params).map(SmolStr::new),
    };
    Ok((service, target))
}

/// POST: registers a row, or replaces an existing one.
///
/// # Errors
/// 400 for a missing or illegal parameter, or the error of the node.
pub(crate) async fn register(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let described = describe(app, params)?;
    let is_ephemeral = is_ephemeral(app, params)?;
    let Described {
        service, instance, ..
    } = described;
    registrations::register(
        app.application(),
        params.sender(),
        service,
        instance,
        is_ephemeral,
    )
    .await?;
    Ok(Reply::done(params.api()))
}

/// DELETE: removes one row. Answers `ok` also when there is no such row.
///
/// # Errors
/// As [`register`].
async fn deregister(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let described = describe(app, params)?;
    let (is_ephemeral, target) = (is_ephemeral(app, params)?, described.target());
    registrations::deregister(
        app.application(),
        params.sender(),
        described.service,
        target,
        is_ephemeral,
    )
    .await?;
    Ok(Reply::done(params.api()))
}

/// PUT: sets an override with weight, `enabled` and metadata. Checks the parameter `ephemeral`, but does not use it.
///
/// # Errors
/// As [`register`]; 404 when there is no such row.
async fn update(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let described = describe(app, params)?;
    is_ephemeral(app, params)?;
    limits::check_instance(&described.instance).map_err(NodeError::from)?;
    let target = described.target();
    let Described {
        service, instance, ..
    } = described;
    let edit = OverrideEdit::Replace {
        weight: instance.weight,
        enabled: instance.enabled,
        metadata: instance.metadata,
    };
    edit_override(app, params, service, target, edit).await?;
    Ok(Reply::done(params.api()))
}

/// Changes the override of a row.
///
/// # Errors
/// 400 for an illegal weight; 404 when there is no such row.
pub(crate) async fn edit_override(
    app: &HttpApp,
    params: &Params,
    service: ServiceKey,
    target: RowTarget,
    edit: OverrideEdit,
) -> Result<(), HttpFailure> {
    if let OverrideEdit::Patch {
        weight: Some(weight), ..
    } = &edit
    {
        limits::check_weight(*weight).map_err(NodeError::from)?;
    }
    let update = HttpWrite::Update {
        service,
        target,
        edit,
    };
    registrations::write(app.application(), params.sender(), update).await?;
    Ok(())
}

/// GET: one row, enabled or disabled.
///
/// # Errors
/// 400 for a missing parameter; 404 when there is no such row.
fn detail(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (service, target) = row(app, params)?;
    let cluster = target.cluster.as_deref().unwrap_or(DEFAULT_CLUSTER);
    let node = app.exec().node();
    let row = node.lists.instance(&service, &target.ip, target.port, cluster)?;
    Ok(Reply::data(params.api(), |out| match params.api() {
        Api::V1 => write_detail(out, "service", &service, &row),
        Api::V2 => write_detail(out, "serviceName", &service, &row),
        Api::V3 => write_host(out, &service, &row),
    }))
}

/// Writes a row in the form of v1 and v2. Only the name of the field with the service is different.
fn write_detail(out: &mut Vec<u8>, service_field: &str, service: &ServiceKey, instance: &Instance) {
    out.push(b'{');
    json::string(out, service_field);
    out.push(b':');
    json::string(out, service.grouped_name());
    json::member(out, "ip");
    json::string(out, &instance.ip);
    json::member(out, "port");
    json::unsigned(out, u64::from(instance.port));
    json::member(out, "clusterName");
    json::string(out, &instance.cluster);
    json::member(out, "weight");
    json::double(out, instance.weight);
    json::member(out, "healthy");
    json::boolean(out, instance.healthy);
    json::member(out, "instanceId");
    json::string(out, &instance.id(service));
    json::member(out, "metadata");
    service_info::metadata(out, &instance.metadata);
    out.push(b'}');
}

/// Reads the clusters of a list from the parameter `name`.
///
/// # Errors
/// 400 for too many clusters.
pub(crate) fn clusters(app: &HttpApp, params: &Params, name: &str) -> Result<ClusterFilter, HttpFailure> {
    let text = params.get(name).unwrap_or_default();
    Ok(ClusterFilter::read(text, app.exec().node().limits())?)
}

/// The list of a service in the form of v1 and v2: its enabled instances. The list of an unknown service is empty.
///
/// # Errors
/// 503 while the node is loading.
pub(crate) fn list(
    app: &HttpApp,
    params: &Params,
    service: &ServiceKey,
    clusters: &ClusterFilter,
    udp_address: Option<(Option<&str>, i64)>,
) -> Result<Reply, HttpFailure> {
    let healthy_only = match params.api() {
        // Old clients poll this list, so a wrong text counts as false, as in Nacos 2.5.1.
        Api::V1 => params
            .get("healthyOnly")
            .is_some_and(|text| text.eq_ignore_ascii_case("true")),
        Api::V2 | Api::V3 => params.choice("healthyOnly", false)?,
    };
    let (lists, sender) = (&app.exec().node().lists, params.sender());
    let answer = lists.serve_query(service, ReadOver::Http, sender.from, sender.admitted)?;
    if let Some((caller, (ip, port))) = params.caller().zip(udp_address) {
        udp_poll::polled(app.exec(), caller, params, ip, port, &answer.view, clusters);
    }
    let header = Header {
        name: Some(service.grouped_name()),
        group: Some(service.group()),
        clusters: Some(clusters),
        last_ref_time: answer.last_ref_time,
        cache: answer.cache,
        // SDKs always name a UDP port, if only 0, so their requests have a caller.
        generation: params.caller().map_or(Generation::Two, |caller| {
            Generation::of_http_client(&caller.agent)
        }),
    };
    let coding = app.compression().of_agent(params.gzip_agent(), &answer.view);
    let reply = Reply::data(params.api(), |out| {
        out.reserve(service_info::capacity_for(&answer.view));
        service_info::write_view(out, header, &answer.view, healthy_only, coding);
    });
    Ok(reply.shortest(app.compression()))
}

/// GET statuses: the rows of a service as `ip:port_healthy`. The parameter `key` has the service as
/// `[namespace##]group@@name`.
///
/// # Errors
/// 400 for a key that is missing or has another form.
fn statuses(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let key = params
        .get("key")
        .ok_or_else(|| HttpFailure::missing(MissingText::Parameter, "key", "String"))?;
    let (namespace, grouped) = key.split_once("##").unwrap_or((DEFAULT_NAMESPACE, key));
    let (group, name) = split_grouped(grouped)?;
    let service = ServiceKey::new(namespace, group, name);
    let answer = app.exec().node().lists.registered(&service, app.exec().now());
    let status = |i: &Arc<Instance>| format!("{}:{}_{}", i.ip, i.port, i.healthy);
    let ips: Vec<String> = answer.view.instances().map(status).collect();
    let mut out = b"{\"ips\":".to_vec();
    json::value(&mut out, &ips);
    out.push(b'}');
    Ok(Reply::json(out))
}
