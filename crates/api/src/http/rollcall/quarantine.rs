//! `/rollcall/quarantine`: rows that operators hide from all readers, even if their publishers register them again.

use rollcall_app::naming::record_changes;
use rollcall_core::registry::HiddenRows;
use rollcall_core::{Millis, ServiceKey};
use rollcall_wire::json;
use serde::Serialize;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    LIST: now list -> Json, "Lists the hidden instances";
    SET: now set -> Done, "Hides instances, whatever their clients do", required "serviceName ip port",
        optional "namespaceId groupName clusterName seconds reason";
    LIFT: now lift -> Done, "Shows hidden instances again", required "serviceName ip port",
        optional "namespaceId groupName clusterName";
}

/// Longest time of a quarantine: a year.
const SECONDS_MAX: u64 = 365 * 24 * 3600;

/// GET: all hidden rows, with end and reason.
fn list(app: &HttpApp, _params: &Params) -> Result<Reply, HttpFailure> {
    let found = app.exec().node().records.quarantines();
    let mut out = Vec::new();
    json::list(&mut out, &found, |out, (service, rows, why)| {
        let hidden = Hidden {
            namespace_id: service.namespace(),
            service_name: service.grouped_name(),
            ip: &rows.ip,
            port: rows.port,
            cluster_name: rows.cluster.as_deref(),
            until: why.until.map(|until| until.0),
            reason: &why.reason,
        };
        json::value(out, &hidden);
    });
    Ok(Reply::json(out))
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Hidden<'a> {
    namespace_id: &'a str,
    service_name: &'a str,
    ip: &'a str,
    port: u16,
    cluster_name: Option<&'a str>,
    /// End as wall time in milliseconds; `null` for a quarantine without an end.
    until: Option<u64>,
    reason: &'a str,
}

/// POST: hides the rows of a service with this `ip` and `port`, and `clusterName` if given, for `seconds` or until a
/// DELETE. The namespace must exist, but the service need not exist yet.
///
/// # Errors
/// 400 for a missing or illegal parameter, 404 for a namespace that does not exist.
fn set(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let hidden = hidden(app, params)?;
    let seconds = match params.get("seconds") {
        None => None,
        Some(text) => match text.parse::<u64>() {
            Ok(seconds) if (1..=SECONDS_MAX).contains(&seconds) => Some(seconds),
            _ => {
                let text =
                    format!("Param 'seconds' is illegal, it must be a number from 1 to {SECONDS_MAX}.");
                return Err(HttpFailure::invalid(text));
            }
        },
    };
    let reason = params.get("reason").unwrap_or_default();
    record_changes::quarantine(
        app.application(),
        params.sender(),
        hidden,
        seconds.map(Millis::secs),
        reason,
    )?;
    Ok(Reply::done(params.api()))
}

/// DELETE: ends the quarantine with the same parameters as in [`set`].
///
/// # Errors
/// 400 for a missing or illegal parameter, 404 when these rows are not hidden.
fn lift(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    record_changes::lift_quarantine(app.exec(), params.sender(), hidden(app, params)?)?;
    Ok(Reply::done(params.api()))
}

fn hidden(app: &HttpApp, params: &Params) -> Result<(ServiceKey, HiddenRows), HttpFailure> {
    let checked = app.check(params)?;
    let rows = HiddenRows {
        ip: params.required("ip")?.into(),
        port: checked.require_port()?,
        cluster: params.get("clusterName").map(Into::into),
    };
    Ok((checked.require_service()?.clone(), rows))
}
