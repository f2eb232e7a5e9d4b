//! Tries each route and each type of gRPC request with each kind of caller. A new one is tried without a change here, and
//! must refuse strangers unless a list in this file says otherwise.

use rollcall_wire::grpc::payload::{RequestType, envelope};
use serde_json::json;

use super::operator_token::{all_operations, ask, connected};
use super::*;
use crate::grpc::unary::Unary;

const NAMES: &str = "namespaceId=dev&tenant=dev&customNamespaceId=dev&serviceName=s&dataId=d&group=G&groupName=G&key=dev%23%23G@@s&Listening-Configs=d%02G%02%02dev%01";

/// Ends of paths that everybody may read.
const OPEN: [&str; 14] = [
    "/nacos",
    "/index.html",
    "/liveness",
    "/readiness",
    "/server/state",
    "/core/state",
    "/announcement",
    "/guide",
    "/serverlist",
    "/openapi.json",
    "/actuator/health",
    "/actuator/prometheus",
    "/cs/health",
    "/health/server",
];
/// The same, but not in v3.
const OPEN_BEFORE_V3: [&str; 5] = ["/metrics", "/switches", "/checkers", "/ids", "/idInfo"];
/// Parts of paths about the data of one namespace.
const DATA: [&str; 14] = [
    "/ai/",
    "/ns/instance",
    "/ns/service",
    "/ns/cluster",
    "/ns/catalog",
    "/ns/health",
    "/client/service/",
    "/cs/config",
    "/cs/history",
    "/prometheus",
    "/rollcall/rows",
    "/rollcall/owner",
    "/rollcall/configurations/",
    "/emptyPushGuard",
];

pub(super) fn is_about_users(path: &str) -> bool {
    let own = [
        "users", "roles", "rights", "whoCan", "tokens", "tokenKey", "audit", "backup",
    ];
    path.contains("/auth")
        || path
            .strip_prefix("/rollcall/")
            .is_some_and(|rest| own.contains(&rest))
}

/// Who may make this call; `None` for everybody.
fn allowed(method: &str, path: &str, operates: bool) -> Option<&'static str> {
    let ends = |ends: &[&str]| ends.iter().any(|end| path.ends_with(end));
    let reads = !operates && (method == "GET" || path.ends_with("/listener"));
    let is_data =
        !operates && DATA.iter().any(|part| path.contains(part)) && !ends(&["/checkers", "/listener/ip"]);
    let is_open = ends(&OPEN) || (ends(&OPEN_BEFORE_V3) && !path.contains("/v3/"));
    Some(match reads {
        _ if ends(&["/ai/capabilities", "/endpoints/heartbeat"]) => return None,
        _ if path.ends_with("/login") || (reads && is_open) => return None,
        // There is an administrator, and these only say so.
        _ if path.contains("/auth") && path.ends_with("/admin") => return None,
        _ if is_about_users(path) => "admin",
        // The body names the namespaces, and each configuration in it is checked by itself.
        _ if path == "/rollcall/configurations/import" => "other writer operator admin",
        true if is_data => "reader viewer operator admin",
        false if is_data => "writer operator admin",
        true if path.contains("/console/") && ends(&["/namespaces", "/namespace/list"]) => {
            "other reader writer viewer operator admin"
        }
        true if path.contains("/namespace") && !path.ends_with("/list") => {
            "reader writer viewer operator admin"
        }
        true => "viewer operator admin",
        false => "operator admin",
    })
}

#[tokio::test]
async fn each_route_serves_those_who_have_the_right_and_nobody_else() {
    let ((app, callers), mut wrong) = (with_logins(), Vec::new());
    for (method, path, operates) in all_operations() {
        let filled = path
            .replace("namespaceId/namespaceId", "namespaceId/dev")
            .replace("/key", "/dev%23%23G@@s");
        let mut served = Vec::new();
        for (name, token) in &callers {
            let (status, _) = ask(
                &app,
                method,
                &format!("{filled}?{NAMES}"),
                Some(&format!("Bearer {token}")),
            )
            .await;
            served.extend((status != 403).then_some(*name));
        }
        if served != expected(allowed(method, &path, operates), &callers) {
            wrong.push(format!("{method} {path} serves {served:?}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[tokio::test]
async fn each_type_of_grpc_request_serves_those_who_have_the_right_and_nobody_else() {
    let (app, callers) = with_logins();
    let (unary, transport) = (Unary::new(app.application().clone(), 1024), connected(app.exec()));
    let key = json!({"tenant": "dev", "group": "G", "dataId": "d"});
    for (name, begins) in RequestType::SERVED
        .iter()
        .flat_map(|kind| [(kind.name(), true), (kind.name(), false)])
    {
        let mut served = Vec::new();
        for (caller, token) in &callers {
            let body = json!({
                "namespace": "dev", "groupName": "G", "serviceName": "s", "tenant": "dev", "group": "G", "dataId": "d",
                "namespaceId": "dev", "groupKeyPattern": "dev>>*>>*", "configListenContexts": [key], "headers": {"accessToken": token},
                "subscribe": begins, "listen": begins, "watchType": if begins { "WATCH" } else { "CANCEL_WATCH" },
                "type": if begins { "registerInstance" } else { "deregisterInstance" },
            });
            let answer = unary
                .answer_to(&transport, &envelope(name, String::new(), body.to_string()))
                .await;
            let answer: Value = serde_json::from_slice(&answer.body.into_bytes()).unwrap();
            served.extend((answer["errorCode"] != 403).then_some(*caller));
        }
        let reads = ["Query", "List", "Subscribe", "Watch"]
            .iter()
            .any(|word| name.contains(word));
        let allowed = if reads {
            "reader viewer operator admin"
        } else {
            "writer operator admin"
        };
        let is_open = ["ServerCheckRequest", "HealthCheckRequest"].contains(&name);
        assert_eq!(
            served,
            expected((!is_open).then_some(allowed), &callers),
            "{name}"
        );
    }
}
