//! Tests that the document agrees with the table of routes and with the behaviour of the handlers.

use std::collections::BTreeSet;

use bytes::Bytes;
use http::Method;
use rollcall_app::request::Sender;
use rollcall_node::rights::Scope;

use super::*;
use crate::http::app::HttpApp;
use crate::http::naming::instance;
use crate::http::request::client_address::Caller;
use crate::http::request::params::{BodyKind, Params};
use crate::http::route_table::{OWN_PATHS, PATHS, openapi_json};
use crate::http::tests::app;
use crate::status_codes::{Code, HttpFailure};

/// Parameters that the checks before every naming handler read, even if the handler does not use them.
const FILTERED: [&str; 9] = [
    "namespaceId",
    "groupName",
    "serviceName",
    "clusterName",
    "cluster",
    "clusters",
    "ip",
    "port",
    "metadata",
];

/// A method of a route.
struct Call {
    route: &'static Route,
    operation: &'static Operation,
}

fn all_calls() -> Vec<Call> {
    let routes = PATHS.iter().chain(OWN_PATHS);
    let calls = routes.flat_map(|route| {
        route
            .operations
            .iter()
            .map(move |operation| Call { route, operation })
    });
    calls.collect()
}

impl Call {
    fn name(&self) -> String {
        format!("{} {}", self.operation.method, path_of(self.route))
    }

    fn params(&self) -> Vec<(&'static str, bool)> {
        self.route.params(self.operation).collect()
    }

    /// Calls the handler with suitable values for `names`. Returns the parameters that it read, and its error.
    async fn run(&self, app: &HttpApp, names: &[&str]) -> (BTreeSet<String>, Option<HttpFailure>) {
        let mut query = String::new();
        for name in names {
            let (.., example) = PARAMS.iter().find(|(known, ..)| known == name).unwrap();
            let escaped: String = example.bytes().map(|b| format!("%{b:02X}")).collect();
            query.push_str(&format!("{name}={escaped}&"));
        }
        let missing_text = self
            .route
            .api
            .missing_text(&Method::from_bytes(self.operation.method.as_bytes()).unwrap());
        let params = Params::read(&query, &Bytes::new(), &BodyKind::Form).unwrap();
        let mut params = params.of(self.route.api, missing_text);
        params.set_caller(Caller::default());
        params.set_sender(Sender {
            scope: Scope::Everything,
            ..Sender::default()
        });
        let result = self.operation.serve(app, &params).await;
        (params.names_read(), result.err())
    }
}

/// A node with the row that the examples use.
async fn node_with_row() -> HttpApp {
    let app = app();
    let query = "serviceName=orders&ip=10.0.0.7&port=8080";
    let params = Params::read(query, &Bytes::new(), &BodyKind::Form).unwrap();
    instance::register(&app, &params).await.unwrap();
    app
}

/// True for the error for a missing parameter.
fn is_lack(failure: &HttpFailure) -> bool {
    let texts = ["is required", "is not present", "is missing"];
    failure.code == Code::MISSING || texts.iter().any(|text| failure.text.contains(text))
}

#[test]
fn every_parameter_is_known_and_used() {
    let mut meant = BTreeSet::new();
    for call in all_calls() {
        meant.extend(call.params().into_iter().map(|(name, _)| name));
    }
    assert_eq!(
        PARAMS.iter().map(|(name, ..)| *name).collect::<BTreeSet<_>>(),
        meant
    );
}

#[tokio::test]
async fn the_document_has_every_route_with_its_methods_and_no_other() {
    let app = app();
    let Ok(Reply::Json(document)) = openapi_json(&app, &Params::default()) else {
        panic!("no document");
    };
    let document: Value = serde_json::from_slice(&document.into_bytes()).unwrap();
    let mut shown = BTreeSet::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        for method in item.as_object().unwrap().keys().filter(|key| *key != "servers") {
            for rule in ["x-rollcall-classes", "x-rollcall-verb", "x-rollcall-subjects"] {
                let values = item[method][rule].as_array().unwrap();
                assert!(!values.is_empty(), "{method} {path} has no {rule}");
            }
            shown.insert(format!("{} {path}", method.to_ascii_uppercase()));
        }
    }
    assert_eq!(shown, all_calls().iter().map(Call::name).collect());
    assert_eq!(document["servers"][0]["url"], "/nacos");
    let beat = &document["paths"]["/v1/ns/instance/beat"]["put"];
    assert_eq!(beat["x-rollcall-verb"], json!(["renew", "write"]));
    assert_eq!(beat["x-rollcall-subjects"], json!(["service"]));
    let guards = &document["paths"]["/rollcall/emptyPushGuard"]["get"];
    assert_eq!(guards["x-rollcall-verb"], json!(["read"]));
    assert_eq!(guards["x-rollcall-subjects"], json!(["service", "cluster"]));
    assert_eq!(document["paths"]["/rollcall/state"]["servers"][0]["url"], "/");
    let params = &document["paths"]["/prometheus/namespaceId/{namespaceId}"]["get"]["parameters"];
    assert_eq!(
        (&params[0]["name"], &params[0]["in"]),
        (&"namespaceId".into(), &"path".into())
    );
}

#[tokio::test]
async fn what_is_required_is_what_handlers_refuse_to_do_without() {
    for call in all_calls() {
        let required = call.params().into_iter().filter(|(_, is_required)| *is_required);
        let required: Vec<_> = required.map(|(name, _)| name).collect();
        let (_, failure) = call.run(&node_with_row().await, &required).await;
        let lacks = failure.as_ref().is_some_and(is_lack);
        assert!(!lacks, "{} lacks something: {failure:?}", call.name());
        // Parameters in the path cannot be left out.
        for left_out in required.iter().filter(|name| !call.route.has_in_path(name)) {
            let names: Vec<_> = required.iter().copied().filter(|name| name != left_out).collect();
            let (_, failure) = call.run(&node_with_row().await, &names).await;
            assert!(failure.is_some(), "{} does without {left_out}", call.name());
        }
    }
}

#[tokio::test]
async fn the_parameters_are_those_that_handlers_read() {
    let mut wrong = Vec::new();
    for call in all_calls() {
        let names: Vec<_> = call.params().into_iter().map(|(name, _)| name).collect();
        let (mut read, _) = call.run(&node_with_row().await, &names).await;
        for left_out in &names {
            let rest: Vec<_> = names.iter().copied().filter(|name| name != left_out).collect();
            read.extend(call.run(&node_with_row().await, &rest).await.0);
        }
        // Some parameters choose what the others mean, so each one also comes alone.
        let (required, optional): (Vec<_>, Vec<_>) = call
            .params()
            .into_iter()
            .partition(|(_, is_required)| *is_required);
        for (alone, _) in optional {
            let names: Vec<_> = required.iter().map(|(name, _)| *name).chain([alone]).collect();
            read.extend(call.run(&node_with_row().await, &names).await.0);
        }
        let meant: BTreeSet<_> = names.iter().map(|name| (*name).to_owned()).collect();
        let unread: Vec<_> = meant.difference(&read).collect();
        if !unread.is_empty() {
            wrong.push(format!("{} does not read {unread:?}", call.name()));
        }
        let unsaid = read
            .difference(&meant)
            .filter(|name| !FILTERED.contains(&name.as_str()));
        let unsaid: Vec<_> = unsaid.collect();
        if !unsaid.is_empty() {
            wrong.push(format!("{} also reads {unsaid:?}", call.name()));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
