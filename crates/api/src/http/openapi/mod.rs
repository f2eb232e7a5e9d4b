//! `/openapi.json`: the HTTP API as an OpenAPI 3 document.
//!
//! Paths, methods, verbs and subjects come from the table of routes. The handlers describe themselves, and
//! `parameters.rs` has the rest. Tests compare the descriptions with the behaviour of the handlers.

mod parameters;

use rollcall_node::{Surface, Verb};
use rollcall_wire::api_version::Api;
use serde_json::{Map, Value, json};

use self::parameters::{Kind, PARAMS};
use crate::http::handler::SuccessForm;
use crate::http::reply::Reply;
use crate::http::route::{CONSOLE_STATE, Operation, Route};

/// The document for a context path, with the result of [`paths`].
pub(crate) fn document(context: &str, paths: &Value) -> Reply {
    let server = |url: &str| json!([{ "url": if url.is_empty() { "/" } else { url } }]);
    let document = json!({
        "openapi": "3.0.3",
        "info": {
            "title": "Rollcall",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "Parameters may be in the query or in a form. Every path with GET also answers HEAD.",
        },
        "servers": server(context),
        "paths": paths,
        "components": {
            "schemas": { "Result": result() },
            "securitySchemes": { "operator": {
                "type": "http",
                "scheme": "bearer",
                "description": "Token of a login, machine token, or the token of operators. With `auth = on`, all calls \
                                need one, except those with the subject `public`.",
            } },
        },
    });
    Reply::json(document.to_string().into_bytes())
}

fn result() -> Value {
    json!({
        "type": "object",
        "description": "Form of all answers of v2 and v3. Code 0 means success.",
        "required": ["code", "message", "data"],
        "properties": {
            "code": { "type": "integer" },
            "message": { "type": "string", "nullable": true },
            "data": { "nullable": true },
        },
    })
}

/// Describes the routes `below` the context path, and Rollcall's `own` outside it.
pub(crate) fn paths(below: &[Route], own: &[Route]) -> Value {
    let below = below.iter().map(|route| (route, false));
    let own = own.iter().map(|route| (route, true));
    let mut paths = Map::new();
    for (route, is_own) in below.chain(own) {
        let mut item = Map::new();
        if is_own || route.path == CONSOLE_STATE {
            item.insert("servers".into(), json!([{ "url": "/" }]));
        }
        for operation in route.operations {
            item.insert(operation.method.to_ascii_lowercase(), describe(route, operation));
        }
        paths.insert(path_of(route).to_owned(), Value::Object(item));
    }
    Value::Object(paths)
}

/// The path of a route in the document. An empty path becomes `/`.
fn path_of(route: &Route) -> &'static str {
    match route.path {
        "" => "/",
        path => path,
    }
}

fn describe(route: &Route, operation: &Operation) -> Value {
    let id = route.path.replace(['/', '-', '.'], "_").replace(['{', '}'], "");
    let params: Vec<_> = route
        .params(operation)
        .map(|(name, is_required)| parameter(route, name, is_required))
        .collect();
    let mut responses = json!({
        "200": success(route.api, operation.handler.success),
        "default": { "description": "Refused or failed. The text has the reason.", "content": failure(route.api) },
    });
    if route.surface != Surface::Process {
        responses["503"] = json!({ "description": "This node does not serve requests now." });
    }
    let classes: Vec<_> = operation
        .class
        .classes()
        .iter()
        .map(|class| class.name())
        .collect();
    let verbs: Vec<_> = operation.verb.verbs().iter().map(|verb| verb.name()).collect();
    let mut described = json!({
        "operationId": format!("{}{id}", operation.method.to_ascii_lowercase()),
        "tags": [tag(route.path)],
        "summary": operation.handler.summary,
        "parameters": params,
        "responses": responses,
        "x-rollcall-classes": classes,
        "x-rollcall-verb": verbs,
        "x-rollcall-subjects": operation.subject.kinds(),
    });
    if operation.verb.verbs().contains(&Verb::Operate) || operation.subject.kinds() == ["users"] {
        described["security"] = json!([{ "operator": [] }]);
    }
    described
}

/// The group of a path in the document, from its first segments.
fn tag(path: &str) -> String {
    let segments: Vec<_> = path.split('/').skip(1).collect();
    match segments.as_slice() {
        ["v3", who, ..] => format!("v3 {who}"),
        [first @ ("v1" | "v2"), ..] => (*first).to_owned(),
        ["rollcall", ..] => "rollcall".to_owned(),
        _ => "tools".to_owned(),
    }
}

fn parameter(route: &Route, name: &str, is_required: bool) -> Value {
    let known = PARAMS.iter().find(|(known, ..)| *known == name);
    let (_, description, kind, example) = known.copied().unwrap_or((name, "", Kind::Text, ""));
    let (kind, example) = match kind {
        Kind::Text => ("string", Value::from(example)),
        Kind::Whole => ("integer", example.parse::<i64>().map_or(Value::Null, Value::from)),
        Kind::Number => ("number", example.parse::<f64>().map_or(Value::Null, Value::from)),
        Kind::Truth => ("boolean", Value::from(example == "true")),
    };
    json!({
        "name": name,
        "in": if route.has_in_path(name) { "path" } else { "query" },
        "required": is_required,
        "description": description,
        "schema": { "type": kind },
        "example": example,
    })
}

fn success(api: Api, form: SuccessForm) -> Value {
    let content = match (form, api) {
        (SuccessForm::Text, _) | (SuccessForm::Done, Api::V1) => {
            json!({ "text/plain": { "schema": { "type": "string" } } })
        }
        (SuccessForm::Lines, _) => json!({ "application/x-ndjson": { "schema": { "type": "string" } } }),
        (SuccessForm::Json, _) | (SuccessForm::Data, Api::V1) => {
            json!({ "application/json": { "schema": {} } })
        }
        (SuccessForm::Done | SuccessForm::Data, Api::V2 | Api::V3) => result_content(),
    };
    json!({ "description": "Success, with the data if there is any.", "content": content })
}

fn failure(api: Api) -> Value {
    match api {
        Api::V1 => json!({ "text/plain": { "schema": { "type": "string" } } }),
        Api::V2 | Api::V3 => result_content(),
    }
}

fn result_content() -> Value {
    json!({ "application/json": { "schema": { "$ref": "#/components/schemas/Result" } } })
}

#[cfg(test)]
mod tests;
