//! Liveness, readiness and version of this server, for load balancers and tools.

use http::{HeaderValue, StatusCode};
use rollcall_api_types::UNREADY_HEADER;
use rollcall_node::{Login, UnreadyReason};
use rollcall_wire::api_version::Api;
use rollcall_wire::json;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::{HttpFailure, HttpForm};

handlers! {
    GREETING: now greeting -> Json, "Returns a greeting with the number of services";
    SERVER_STATE: now server_state -> Json, "Returns version, port and functions of this server";
    CONSOLE_STATE: now console_state -> Json, "Returns version, port and functions of this server";
    UP: now up -> Text, "Succeeds while the process runs";
    LIVENESS: now liveness -> Done, "Succeeds while the process runs";
    READINESS: now readiness -> Done, "Succeeds while this node serves", optional "failIfDrained failIfUnconfirmed";
}

/// GET liveness: always succeeds.
fn liveness(_app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    Ok(alive(params.api()))
}

/// GET readiness: succeeds while the node serves. The body of a failure is that of Nacos, so a header has the reasons.
///
/// # Errors
/// 500 in v1, and 503 in v2 and v3, while the node does not serve. With `failIfDrained`, also while it refuses new clients for
/// a drain. With `failIfUnconfirmed`, also while it is cut off from most members.
fn readiness(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let reasons = app.exec().node().unready_reasons();
    let node = app.exec().node();
    let is_drained = params.flag(&["failIfDrained"], false)? && node.admission.refuses_new_clients();
    let is_unconfirmed = params.flag(&["failIfUnconfirmed"], false)? && !node.is_confirmed();
    if reasons.is_empty() && !is_drained && !is_unconfirmed {
        return Ok(alive(params.api()));
    }
    let status = match params.api() {
        Api::V1 => StatusCode::INTERNAL_SERVER_ERROR,
        Api::V2 | Api::V3 => StatusCode::SERVICE_UNAVAILABLE,
    };
    let reasons = match reasons.is_empty() {
        true => Some(HeaderValue::from_static(if is_drained {
            "drained"
        } else {
            "unconfirmed"
        })),
        false => HeaderValue::try_from(UnreadyReason::join(&reasons)).ok(),
    };
    Err(HttpFailure {
        header: reasons.map(|reasons| Box::new((UNREADY_HEADER, reasons))),
        ..HttpFailure::new(HttpForm::Message, status, "naming not in readiness")
    })
}

fn alive(api: Api) -> Reply {
    match api {
        Api::V1 => Reply::Text("OK"),
        Api::V2 | Api::V3 => Reply::value(api, "ok"),
    }
}

/// GET state: version, port and features of this server, all values as text.
fn server_state(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    Ok(Reply::data(params.api(), |out| {
        write_state(out, app, params.api())
    }))
}

/// GET state for consoles: the same values, but never in a result object.
fn console_state(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let mut out = Vec::new();
    write_state(&mut out, app, params.api());
    Ok(Reply::json(out))
}

fn write_state(out: &mut Vec<u8>, app: &HttpApp, api: Api) {
    let mode = if app.exec().node().peers.all().is_empty() {
        "standalone"
    } else {
        "cluster"
    };
    let port = app.settings().main_port.to_string();
    let users = app.users();
    let is_on = app.exec().node().rights().login() == Login::On;
    let has_login = is_on || users.settings.closed_classes.any();
    let word = |is_so| if is_so { "true" } else { "false" };
    let days = app
        .configurations()
        .history
        .life
        .as_secs()
        .div_ceil(86_400)
        .to_string();
    let fields = [
        ("startup_mode", mode),
        ("version", api.version()),
        ("server_port", &port),
        ("auth_enabled", word(is_on)),
        ("auth_system_type", "nacos"),
        (
            "auth_admin_request",
            word(has_login && !users.directory().has_administrator()),
        ),
        ("login_page_enabled", word(has_login)),
        ("console_ui_enabled", "false"),
        ("datasource_platform", ""),
        ("config_retention_days", &days),
    ];
    // Null stands for a server with services and configurations.
    out.extend_from_slice(b"{\"function_mode\":null");
    for (key, value) in fields {
        json::member(out, key);
        json::string(out, value);
    }
    out.push(b'}');
}

/// GET `/v1/cs/health`: succeeds while the process runs.
fn up(_app: &HttpApp, _params: &Params) -> Result<Reply, HttpFailure> {
    Ok(Reply::Text("UP"))
}

/// GET `/v1/ns/health/server`: a greeting with the number of services.
fn greeting(app: &HttpApp, _params: &Params) -> Result<Reply, HttpFailure> {
    let services = app.exec().node().registry().catalog().len();
    let port = app.settings().main_port;
    let text = format!("Hello! I am Nacos-Naming and healthy! total services: {services}, local port:{port}");
    let mut out = b"{\"msg\":".to_vec();
    json::string(&mut out, &text);
    out.push(b'}');
    Ok(Reply::json(out))
}
