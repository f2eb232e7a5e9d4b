//! A call for each row of the native API, made from its declaration, and the rules that hold for all rows.

use std::collections::BTreeSet;
use std::fmt;

use bytes::Bytes;
use http::header::AUTHORIZATION;
use http::{Request, Version};
use http_body_util::{BodyExt, Full};
use rollcall_api::http::app::HttpApp;
use rollcall_api::http::request::params::{BodyKind, Params};
use rollcall_api_types::openapi;
use rollcall_node::{Subject, Verb};
use serde_json::Value;

use super::test_node::{BODY_MAX, app, call, send};
use crate::{Row, table};

/// What a call is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Public,
    Users,
    Cluster,
    Namespaces,
    /// The namespace `dev` itself, or all kinds of things in it.
    Namespace,
    /// Services or configurations of the namespace `dev`.
    Data,
    /// Services or configurations of all namespaces.
    AllData,
    /// The secrets of a configuration, which no role of these tests has a permission for.
    Secrets,
}

/// A request without a body.
pub(super) struct Call {
    row: &'static Row,
    query: String,
    pub(super) kind: Kind,
    pub(super) reads: bool,
    pub(super) operates: bool,
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}?{}", self.row.call_name(), self.query)
    }
}

/// A value that fits the schema of a parameter.
fn example(name: &str, schema: &Value) -> String {
    let listed = [
        &schema["enum"][0],
        &schema["oneOf"][0]["const"],
        &schema["oneOf"][0]["enum"][0],
    ];
    let pattern = schema["pattern"].as_str().unwrap_or_default();
    let text = match (name, schema["type"].as_str()) {
        (_, Some("array")) => return example(name, &schema["items"]),
        _ if name.to_lowercase().ends_with("namespace") => "dev",
        ("ip", _) => "127.0.0.1",
        (_, Some("integer" | "number")) => "1",
        (_, Some("boolean")) => "true",
        _ if schema["format"] == "date-time" => "2030-01-01T00:00:00Z",
        _ if pattern.contains("ms") => "1s",
        _ if !pattern.is_empty() => "1",
        _ => listed.into_iter().find_map(Value::as_str).unwrap_or("s"),
    };
    text.to_owned()
}

/// A call for each row, with its required parameters. A row that takes a namespace gets `dev`.
pub(super) fn calls() -> Vec<Call> {
    let call = |row: &'static Row| {
        let sent = row
            .parameters
            .iter()
            .filter(|known| known.is_required || known.name == "namespace");
        let pairs: Vec<_> = sent
            .map(|known| format!("{}={}", known.name, example(&known.name, &known.schema)))
            .collect();
        let query = pairs.join("&");
        let params = Params::read(&query, &Bytes::new(), &BodyKind::Ignored).unwrap();
        let decoded = row
            .decode(&params)
            .unwrap_or_else(|error| panic!("{}?{query}: {error}", row.call_name()));
        let kind = match decoded.subject() {
            Subject::Public => Kind::Public,
            Subject::Users | Subject::AuditLog | Subject::Password(_) | Subject::FirstAdministrator => {
                Kind::Users
            }
            Subject::Cluster => Kind::Cluster,
            Subject::Namespace(_) => Kind::Namespace,
            Subject::Namespaces => Kind::Namespaces,
            Subject::Services(None) | Subject::Configurations(None) => Kind::AllData,
            Subject::Secrets { .. } => Kind::Secrets,
            _ => Kind::Data,
        };
        Call {
            row,
            query,
            kind,
            reads: matches!(row.verb, Verb::Read | Verb::Subscribe | Verb::Propose),
            operates: row.verb == Verb::Operate,
        }
    };
    table::all().map(call).collect()
}

impl Call {
    /// Returns the status, and the body of an error. That of a success may never end.
    pub(super) async fn send(&self, app: &HttpApp, authorization: Option<&str>) -> (u16, String) {
        let uri = format!("{}?{}", self.row.declaration.path, self.query);
        let mut request = Request::builder().method(self.row.declaration.method).uri(uri);
        if let Some(text) = authorization {
            request = request.header(AUTHORIZATION, text);
        }
        let response = app.answer(request.body(Full::new(Bytes::new())).unwrap()).await;
        match response.status().as_u16() {
            status @ ..400 => (status, String::new()),
            status => {
                let body = response.into_body().collect().await.unwrap().to_bytes();
                (status, String::from_utf8(body.to_vec()).unwrap())
            }
        }
    }
}

#[test]
fn each_declared_endpoint_has_one_row_and_each_row_is_in_the_document() {
    let declared: BTreeSet<_> = openapi::declarations().map(|endpoint| endpoint.name).collect();
    let served: BTreeSet<_> = table::all().map(|row| row.declaration.name).collect();
    assert_eq!(&declared ^ &served, BTreeSet::new());
    assert_eq!(served.len(), table::all().count());
}

#[test]
fn each_native_verb_fits_its_method_and_only_the_session_is_public() {
    for call in calls() {
        let declaration = call.row.declaration;
        let path = declaration.path.strip_prefix("/rollcall/v1/").unwrap();
        let fits = match (declaration.method, call.row.verb) {
            (_, Verb::Connect) => path.starts_with("session"),
            (method, Verb::Propose) => method != "GET",
            ("GET", verb) => call.reads || verb == Verb::Operate,
            // A question with a body.
            ("POST", Verb::Read) => declaration.body.is_some() && declaration.response.is_some(),
            _ => !call.reads,
        };
        assert!(fits, "{call}");
        let may_be_public = path.starts_with("session") || path == "openapi.json";
        assert!(call.kind != Kind::Public || may_be_public, "{call}");
    }
}

#[tokio::test]
async fn native_paths_are_at_the_root_and_below_each_context_path() {
    let app = app();
    for (app, context) in [(&app, "/nacos"), (&app.for_consoles(), "/console")] {
        for start in ["", context] {
            let (status, session) = call(app, "GET", &format!("{start}/rollcall/v1/session")).await;
            assert_eq!(
                (status, &session["contextPath"]),
                (200, &"/nacos".into()),
                "{start}"
            );
        }
    }
}

#[tokio::test]
async fn what_no_handler_sees_has_the_native_form_too() {
    let app = app();
    for (method, path, body, status, code) in [
        ("GET", "nothing", &b""[..], 404, "unknownPath"),
        ("PATCH", "session", b"", 405, "methodNotAllowed"),
        ("GET", "namespaces?limit=1001", b"", 400, "invalid"),
        ("GET", "namespaces?cursor=%ff", b"", 400, "invalid"),
        ("GET", "namespaces?cursor=x", b"", 400, "invalid"),
        ("POST", "session", &[b' '; BODY_MAX + 1], 413, "tooLarge"),
    ] {
        let (found, _, text) = send(
            &app,
            method,
            &format!("/rollcall/v1/{path}"),
            Version::HTTP_11,
            body,
        )
        .await;
        let error: Value = serde_json::from_str(&text).unwrap();
        assert_eq!(
            (found, error["code"].as_str()),
            (status, Some(code)),
            "{method} {path}: {text}"
        );
    }
}

#[test]
fn each_read_declares_its_consistency() {
    for Call { row, .. } in calls().into_iter().filter(|call| call.row.verb == Verb::Read) {
        assert!(row.declaration.consistency.is_some(), "{}", row.call_name());
    }
}
