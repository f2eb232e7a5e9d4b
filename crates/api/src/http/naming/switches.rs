//! `/ns/operator/switches`: shows all switches and sets one.

use rollcall_app::switches;
use rollcall_wire::api_version::{Api, MissingText};

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    GET: now get -> Data, "Lists the switches";
    SET: now set -> Done, "Sets a switch", required "entry value", optional "debug";
}

/// GET: all switches with the values that this node uses.
fn get(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    Ok(Reply::value(
        params.api(),
        &switches::as_in_nacos(app.exec().node(), params.api()),
    ))
}

/// PUT: sets `entry` to `value` on all nodes, or with `debug=true` on this node only. Succeeds also for an unknown
/// entry.
///
/// # Errors
/// 400 for a missing or illegal parameter.
fn set(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let missing_text = match params.api() {
        Api::V1 => MissingText::Parameter,
        Api::V2 | Api::V3 => params.missing_text(),
    };
    let given = |name: &str| match params.get(name) {
        None if !params.has(name) => Err(HttpFailure::missing(missing_text, name, "String")),
        value => Ok(value.unwrap_or_default()),
    };
    let (name, value) = (given("entry")?, given("value")?);
    switches::set_entry(app.exec(), name, value, params.choice("debug", false)?)?;
    Ok(Reply::done(params.api()))
}
