//! Requests to create, change and remove services, and to change the settings of clusters.

use std::ops::RangeInclusive;

use http::StatusCode;
use rollcall_app::naming::record_changes;
use rollcall_core::registry::{ClusterSettings, ServiceSettings};
use rollcall_core::{Limit, ServiceKey};
use rollcall_node::{Node, NodeError, Turn};
use rollcall_runtime::health_checks;
use rollcall_wire::api_version::{Api, MissingText};
use serde_json::Value;
use smol_str::SmolStr;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::{Code, HttpFailure};

handlers! {
    CREATE: now create -> Done, "Creates a service", required "serviceName",
        optional "namespaceId groupName protectThreshold metadata selector ephemeral";
    UPDATE: now update -> Done, "Changes the settings of a service", required "serviceName v1:protectThreshold",
        optional "namespaceId groupName protectThreshold metadata selector ephemeral";
    DELETE: now delete -> Done, "Removes a service without instances", required "serviceName",
        optional "namespaceId groupName";
    UPDATE_CLUSTER: now update_cluster -> Done,
        "Sets the metadata of a cluster of a service, and the health check of its persistent instances",
        required "serviceName clusterName checkPort useInstancePort4Check healthChecker",
        optional "namespaceId groupName metadata";
}

/// POST: creates a service. The service stays listed even without instances.
///
/// # Errors
/// 400 when the service exists already, and for illegal values.
fn create(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (service, params) = named(app, params)?;
    let settings = read(app, &params)?;
    act(app, &params, |node, turn| {
        node.records.create_service(&service, settings, turn)
    })
}

/// PUT: changes the settings of a service. Missing settings go back to their defaults.
///
/// # Errors
/// 400 when there is no such service, and for illegal values.
fn update(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (service, params) = named(app, params)?;
    if params.api() == Api::V1 {
        params
            .clone()
            .of(Api::V1, MissingText::Param)
            .required("protectThreshold")?;
    }
    record_changes::replace_settings(app.exec(), &service, read(app, &params)?)?;
    Ok(Reply::done(params.api()))
}

/// DELETE: removes a service without instances.
///
/// # Errors
/// 400 when there is no such service, and when it has an instance.
fn delete(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let params = match params.api() {
        Api::V2 => params.clone().of(Api::V2, MissingText::Argument),
        Api::V1 | Api::V3 => params.clone(),
    };
    let (service, params) = named(app, &params)?;
    act(app, &params, |node, turn| {
        node.records.delete_service(&service, turn)
    })
}

/// PUT cluster: sets the metadata of a cluster, and the health check of its persistent instances.
///
/// # Errors
/// 400 when there is no such service, and for illegal values.
fn update_cluster(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let checked = app.check(params)?;
    if params.api() != Api::V1 {
        checked.require_service()?; // Later versions complain about this first.
    }
    let cluster = SmolStr::new(params.required("clusterName")?);
    let service = checked.require_service()?.clone();
    let port = params.required("checkPort")?;
    let settings = ClusterSettings {
        check_port: port
            .parse()
            .map_err(|_| HttpFailure::unfit("checkPort", port, "a port"))?,
        uses_instance_port: uses_instance_port(params)?,
        health_checker: health_checker(app, params.required("healthChecker")?)?,
        metadata: params.metadata()?,
    };
    record_changes::set_cluster_and_defaults(app.exec(), (service, cluster), settings)?;
    Ok(Reply::done(params.api()))
}

fn uses_instance_port(params: &Params) -> Result<bool, HttpFailure> {
    const NAME: &str = "useInstancePort4Check";
    params.required(NAME)?;
    params.flag(&[NAME], false)
}

/// The service in the parameters, and the parameters with the error texts for writes of services.
fn named(app: &HttpApp, params: &Params) -> Result<(ServiceKey, Params), HttpFailure> {
    let params = match params.api() {
        Api::V1 => params.clone().of(Api::V1, MissingText::Parameter),
        _ => params.clone(),
    };
    let service = app.check(&params)?.require_service()?.clone();
    Ok((service, params))
}

fn read(app: &HttpApp, params: &Params) -> Result<ServiceSettings, HttpFailure> {
    const THRESHOLD: &str = "protectThreshold";
    let protect_threshold = params.fraction(THRESHOLD)?.unwrap_or_default();
    // As in Nacos 2.5.1, a number above 1 counts as 1 and one below 0 as 0.
    if !(protect_threshold as f32).is_finite() {
        let given = params.get(THRESHOLD).unwrap_or_default();
        return Err(HttpFailure::unfit(THRESHOLD, given, "a number"));
    }
    Ok(ServiceSettings {
        protect_threshold,
        metadata: params.metadata()?,
        selector: selector(app, params.get("selector").unwrap_or_default())?,
        is_ephemeral: params.flag(&["ephemeral"], false)?,
    })
}

/// Checks a selector. Returns its text, or an empty text for the kind `none`.
fn selector(app: &HttpApp, text: &str) -> Result<SmolStr, HttpFailure> {
    app.exec()
        .node()
        .limits()
        .check(Limit::SelectorBytes, text.len())?;
    if text.trim().is_empty() {
        return Ok(SmolStr::default());
    }
    let refuse = || {
        let text = "not match any type of selector!";
        HttpFailure::text(StatusCode::BAD_REQUEST, text).with(Code::SELECTOR)
    };
    let value: Value = serde_json::from_str(text).map_err(|_| refuse())?;
    match value.get("type").and_then(Value::as_str) {
        Some("none") => Ok(SmolStr::default()),
        Some("label") if value["expression"].is_string() || value["expression"].is_null() => Ok(text.into()),
        _ => Err(refuse()),
    }
}

/// Checks the health check of a cluster, so that no mistake in writing switches the check off. Returns its text.
fn health_checker(app: &HttpApp, text: &str) -> Result<SmolStr, HttpFailure> {
    const TYPES: [&str; 4] = ["TCP", "HTTP", "MYSQL", "NONE"];
    const STATUSES: RangeInclusive<i64> = 100..=599;
    let limits = app.exec().node().limits();
    limits.check(Limit::SelectorBytes, text.len())?;
    let refuse = |rule: &str| HttpFailure::invalid(format!("Param 'healthChecker' is illegal, {rule}."));
    let mut value: Value = serde_json::from_str(text).map_err(|_| refuse("it must be a JSON object"))?;
    let kind = value.get("type").and_then(Value::as_str).unwrap_or_default();
    let Some(kind) = TYPES.into_iter().find(|known| known.eq_ignore_ascii_case(kind)) else {
        return Err(refuse(&format!("its type must be one of {}", TYPES.join(", "))));
    };
    let expected = value.get("expectedResponseCode").filter(|code| !code.is_null());
    if expected.is_some_and(|code| code.as_i64().is_none_or(|code| !STATUSES.contains(&code))) {
        return Err(refuse(
            "its expectedResponseCode must be a number from 100 to 599",
        ));
    }
    health_checks::check_settings(text).map_err(|error| refuse(&error.to_string()))?;
    if value["type"] == kind {
        return Ok(text.into());
    }
    // Every member must read the type, and they know it only in capital letters.
    value["type"] = kind.into();
    Ok(value.to_string().into())
}

fn act(
    app: &HttpApp,
    params: &Params,
    set: impl FnOnce(&Node, &mut Turn<'_>) -> Result<(), NodeError>,
) -> Result<Reply, HttpFailure> {
    app.exec().with_node(set)?;
    Ok(Reply::done(params.api()))
}
