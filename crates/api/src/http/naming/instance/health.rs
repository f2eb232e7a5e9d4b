//! Requests to set the health of an instance, and to list the kinds of health checks.

use http::StatusCode;
use rollcall_core::model::service_key::DEFAULT_CLUSTER;
use rollcall_core::registry::Kind;
use rollcall_runtime::health_checks::has_checks;
use rollcall_wire::api_version::Api;

use crate::http::app::HttpApp;
use crate::http::naming::instance;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

/// PUT: sets the health of a persistent instance whose cluster has the health check `NONE`. Refuses all other instances,
/// because beats, connections or probes decide about them.
///
/// # Errors
/// 400 for a missing or illegal parameter, and for an instance whose health is checked.
pub(crate) fn set(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let lacks_value = match params.api() {
        Api::V1 => params.first(&["healthy", "valid"]).is_none(),
        Api::V2 | Api::V3 => params.get("healthy").is_none(),
    };
    if lacks_value {
        return Err(HttpFailure::missing(params.missing_text(), "healthy", "Boolean"));
    }
    let is_healthy = params.flag(&["healthy", "valid"], true)?;
    let (service, target) = instance::row(app, params)?;
    let cluster = target.cluster.as_deref().unwrap_or(DEFAULT_CLUSTER);
    let node = app.exec().node();
    let is_persistent = node.registry().kind_of(&service) == Some(Kind::Persistent);
    if !is_persistent || has_checks(node.records.cluster_settings(&service, cluster).as_deref()) {
        let name = service.grouped_name();
        let text = format!("health check is still working, service: {name}, cluster: {cluster}");
        return Err(HttpFailure::text(StatusCode::BAD_REQUEST, text));
    }
    if let Some(row) = node.persistent.row(&service, &target.ip, target.port) {
        let by = params.sender().event_author(None);
        app.exec().with_node_as(by, |node, turn| {
            node.persistent.set_health(&service, &row, is_healthy, turn)
        })?;
    }
    Ok(Reply::done(params.api()))
}

/// GET checkers: the kinds of health checks with their default settings.
///
/// # Errors
/// None.
pub(crate) fn checkers(_app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    const CHECKERS: &[u8] = br#"{"TCP":{},"HTTP":{"path":"","headers":"","expectedResponseCode":200},"MYSQL":{"user":null,"pwd":null,"cmd":null},"NONE":{}}"#;
    Ok(Reply::data(params.api(), |out| out.extend_from_slice(CHECKERS)))
}
