//! Requests to set the health of an instance, and to list the kinds of health checks.

use rollcall_app::naming::record_changes;
use rollcall_core::model::service_key::DEFAULT_CLUSTER;
use rollcall_wire::api_version::Api;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::naming::instance;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    SET: waits set -> Done, "Sets the health of a persistent instance whose cluster has no health check",
        required "serviceName ip port healthy", optional "namespaceId groupName clusterName cluster v1:valid";
    CHECKERS: now checkers -> Data, "Lists the kinds of health checks";
}

/// PUT: sets the health of a persistent instance whose cluster has the health check `NONE`. Refuses all other instances,
/// because beats, connections or probes decide about them.
///
/// # Errors
/// 400 for a missing or illegal parameter, and for an instance whose health is checked.
async fn set(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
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
    let address = (target.ip.as_str(), target.port);
    record_changes::set_health(
        app.application(),
        params.sender(),
        (&service, cluster),
        address,
        is_healthy,
    )
    .await?;
    Ok(Reply::done(params.api()))
}

/// GET checkers: the kinds of health checks with their default settings.
fn checkers(_app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    const CHECKERS: &[u8] = br#"{"TCP":{},"HTTP":{"path":"","headers":"","expectedResponseCode":200},"MYSQL":{"user":null,"pwd":null,"cmd":null},"NONE":{}}"#;
    Ok(Reply::data(params.api(), |out| out.extend_from_slice(CHECKERS)))
}
