//! `/v1/ns/instance`: the list that 1.x clients read, and the partial update of v1.

use rollcall_core::registry::OverrideEdit;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::naming::instance;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    PATCH: waits patch -> Done, "Sets only the given values of an instance", required "serviceName ip port",
        optional "namespaceId groupName clusterName cluster weight enabled enable metadata";
    LIST: now list -> Json, "Lists the instances of a service. With a UDP port, also subscribes to the service",
        required "serviceName", optional "namespaceId groupName clusters healthyOnly udpPort clientIP";
}

/// PATCH: sets only the given values of the override. `healthy` has no effect.
///
/// # Errors
/// 400 for a missing or illegal parameter; 404 when there is no such row.
async fn patch(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (service, target) = instance::row(app, params)?;
    let has_enabled = params.first(&["enabled", "enable"]).is_some();
    let edit = OverrideEdit::Patch {
        weight: params.fraction("weight")?,
        enabled: has_enabled.then_some(params.flag(&["enabled", "enable"], true)?),
        metadata: params.get("metadata").map(|_| params.metadata()).transpose()?,
    };
    instance::edit_override(app, params, service, target, edit).await?;
    Ok(Reply::done(params.api()))
}

/// GET list: the enabled instances of a service. Also subscribes a client that sends a UDP port.
///
/// # Errors
/// 400 for a missing or illegal parameter.
fn list(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let checked = app.check(params)?;
    let port = params.integer("udpPort")?;
    let clusters = instance::clusters(app, params, "clusters")?;
    let service = checked.require_service()?;
    let udp_address = port.map(|port| (params.get("clientIP"), port));
    instance::list(app, params, service, &clusters, udp_address)
}
