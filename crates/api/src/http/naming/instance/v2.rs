//! `/v2/ns/instance`: the list, the partial update and the beat of v2.

use rollcall_core::registry::OverrideEdit;
use rollcall_wire::api_version::{Api, MissingText};

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::naming::instance::{self, beat};
use crate::http::reply::Reply;
use crate::http::request::name_and_metadata_checks::split_grouped;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    PATCH: waits patch -> Done, "Sets weight, enabled and metadata of an instance",
        required "serviceName ip port weight enabled metadata", optional "namespaceId groupName clusterName cluster";
    LIST: now list -> Data, "Lists the instances of a service. With a UDP port, also subscribes to the service",
        required "serviceName", optional "namespaceId groupName clusterName healthyOnly ip port";
    BEAT: waits beat -> Json daily, "Sends a beat for an instance. A full beat registers an unknown instance",
        required "serviceName", optional "namespaceId groupName ip port clusterName beat";
}

/// GET list: the enabled instances of a service. Also subscribes a 1.x client that sends `ip` and `port`.
///
/// # Errors
/// 400 for a missing or illegal parameter.
fn list(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let checked = params.check_list(app.settings().metadata_limit)?;
    let clusters = instance::clusters(app, params, "clusterName")?;
    let service = checked.require_service()?;
    let udp_address = params.integer("port")?.map(|port| (params.get("ip"), port));
    instance::list(app, params, service, &clusters, udp_address)
}

/// PATCH: sets weight, `enabled` and metadata of the override. All three are required, and the name of the service
/// must be grouped. The answer has the form of v1.
///
/// # Errors
/// 400 for a missing or illegal parameter; 404 when there is no such row.
async fn patch(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (service, target) = instance::row(app, params)?;
    params.required_as("weight", "Double")?;
    params.required_as("enabled", "Boolean")?;
    params.required("metadata")?;
    require_grouped(params)?;
    let edit = OverrideEdit::Patch {
        weight: params.fraction("weight")?,
        enabled: Some(params.flag(&["enabled"], true)?),
        metadata: Some(params.metadata()?),
    };
    instance::edit_override(app, params, service, target, edit).await?;
    Ok(Reply::done(Api::V1))
}

/// PUT beat: as in v1, but the name of the service must be grouped.
///
/// # Errors
/// 400 for a missing or illegal parameter.
async fn beat(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let params = params.clone().of(params.api(), MissingText::Argument);
    app.check(&params)?;
    require_grouped(&params)?;
    beat::beat(app, &params).await
}

fn require_grouped(params: &Params) -> Result<(), HttpFailure> {
    match params.get("serviceName") {
        Some(name) => split_grouped(name).map(|_| ()),
        None => Ok(()),
    }
}
