//! Requests about parts of Nacos that this server does not have: commands for its consensus store, generators of numbers,
//! plug-ins, and a cache of configurations on disk.

use http::StatusCode;
use rollcall_wire::api_version::Api;
use serde_json::json;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::{Code, HttpFailure, HttpForm};

handlers! {
    COMMAND_RAFT: now command_raft -> Json, "Refused: `/rollcall/store` manages the store", optional "command";
    IDS: now ids -> Json, "Returns an empty list: there are no id generators";
    PLUGINS: now plugins -> Data, "Returns an empty list: there are no plug-ins";
    REFRESH_LOCAL_CACHE: now refresh_local_cache -> Done, "Succeeds: there is no cache to refresh";
}

/// POST raft: refused with status 200, because there is no consensus store.
///
/// # Errors
/// Always.
fn command_raft(_app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let command = params.get("command").unwrap_or("null");
    let text = format!("Not support command : {command}");
    match params.api() {
        Api::V1 | Api::V2 => Ok(Reply::core_failure(500, &text)),
        Api::V3 => Err(HttpFailure::new(HttpForm::Message, StatusCode::OK, text).with(Code::SERVER)),
    }
}

/// GET ids: the generators of numbers. There are none.
fn ids(_app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    Ok(match params.api() {
        Api::V1 => Reply::core(Api::V1, &json!({})),
        Api::V2 => Reply::core(Api::V1, &json!([])),
        Api::V3 => Reply::value(Api::V3, &json!([])),
    })
}

/// GET plugin/list: the plug-ins. There are none.
fn plugins(_app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    Ok(Reply::value(params.api(), &json!([])))
}

/// POST localCache: succeeds at once with the recorded text, because each node reads configurations from its own copy of the store.
fn refresh_local_cache(_app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    Ok(match params.api() {
        Api::V1 => Reply::Text("200"),
        api => Reply::value(api, "Local cache updated from store successfully!"),
    })
}
