//! `/v3/client/ns/instance`: registrations, beats and lists of clients that use HTTP v3.

use rollcall_core::Selection;
use rollcall_core::registry::ReadOver;
use rollcall_wire::service_info;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::naming::instance::{self, beat};
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    REGISTER: waits register -> Done daily, "Registers an instance. With `heartBeat=true`, sends a beat for an instance",
        required "serviceName ip port",
        optional "namespaceId groupName clusterName cluster weight enabled enable healthy metadata ephemeral heartBeat";
    LIST: now list -> Data, "Lists the instances of a service", required "serviceName",
        optional "namespaceId groupName clusterName healthyOnly";
}

/// POST: registers a row, or renews it with `heartBeat=true`.
///
/// # Errors
/// 400 for a missing or illegal parameter, or the error of the node.
async fn register(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    if params.flag(&[beat::HEART_BEAT], false)? {
        beat::light_beat(app, params).await
    } else {
        instance::register(app, params).await
    }
}

/// GET list: the enabled instances of the named clusters, or of all.
///
/// # Errors
/// 400 when no service is named.
fn list(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let checked = params.check_list(app.settings().metadata_limit)?;
    let healthy_only = params.choice("healthyOnly", false)?;
    let service = checked.require_service()?;
    let (lists, sender) = (&app.exec().node().lists, params.sender());
    let view = lists
        .serve_query(service, ReadOver::Http, sender.from, sender.admitted)?
        .view;
    let clusters = instance::clusters(app, params, "clusterName")?;
    let selection = Selection {
        clusters: Some(&clusters),
        healthy_only,
    };
    let coding = app.compression().of_agent(params.gzip_agent(), &view);
    let reply = Reply::data(params.api(), |out| {
        out.push(b'[');
        service_info::write_hosts_as(out, &view, &selection, coding);
        out.push(b']');
    });
    Ok(reply.shortest(app.compression()))
}
