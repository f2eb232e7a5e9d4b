//! The reads of Nacos 3.0.3 that a bridge without services needs, made from those of the older API.

use cluster_tests::client::merged;
use http::StatusCode;
use http::request::Parts;
use serde_json::{Value, json};

use super::admin_api;
use super::data::Data;

pub(super) fn respond(data: &mut Data, node: usize, head: &Parts, sent: &Value) -> Result<Value, StatusCode> {
    let path = head.uri.path().strip_prefix("/nacos/v3/").unwrap_or_default();
    let older = match path {
        "auth/user/login" => "v1/auth/login",
        "auth/user/list" => "v1/auth/users",
        "auth/role/list" => "v1/auth/roles",
        "auth/permission/list" => "v1/auth/permissions",
        "admin/core/state" => "v1/console/server/state",
        "admin/core/namespace/list" => "v1/console/namespaces",
        "admin/core/cluster/node/list" => "v1/core/cluster/nodes",
        "admin/core/cluster/node/self" => "v1/core/cluster/self",
        "admin/core/loader/current" => "v2/core/loader/current",
        "admin/ns/service/list" => "v1/ns/catalog/services",
        "admin/cs/config" | "admin/cs/config/list" | "admin/cs/config/beta" => "v1/cs/configs",
        "admin/cs/config/listener" => "v1/cs/configs/listener",
        "admin/cs/history/list" => "v1/cs/history",
        _ => return Err(StatusCode::NOT_FOUND),
    };
    let mut head = head.clone();
    head.uri = format!("/nacos/{older}")
        .parse()
        .map_err(|_| StatusCode::NOT_FOUND)?;
    let form = json!({"show": path.ends_with("/config").then_some("all"), "beta": path.ends_with("/beta").to_string()});
    let mut response = admin_api::respond(data, node, &head, &merged(sent.clone(), form))?;
    as_in_v3(&mut response);
    Ok(response)
}

/// The default namespace is `public`, and configurations lack three attributes.
fn as_in_v3(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(as_in_v3),
        Value::Object(fields) => {
            fields.retain(|name, _| !["use", "effect", "schema"].contains(&name.as_str()));
            for (name, field) in fields {
                match name.as_str() {
                    "tenant" | "namespace" if *field == "" => *field = "public".into(),
                    _ => as_in_v3(field),
                }
            }
        }
        _ => {}
    }
}
