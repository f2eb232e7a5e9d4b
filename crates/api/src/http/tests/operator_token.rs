//! Tests of the token of operators: who needs it, and where callers may put it.

use http::header::AUTHORIZATION;
use rollcall_net::client_connection::{Established, Transport};
use rollcall_node::Verb;
use rollcall_node::request::ConnectionInfo;
use rollcall_wire::generation::Generation;
use rollcall_wire::grpc::payload::{RequestType, envelope};

use super::*;
use crate::grpc::unary::Unary;
use crate::http::route_table::{OWN_PATHS, PATHS};

/// Sends a request with this header `Authorization`. Returns the status and the text.
pub(super) async fn ask(
    app: &HttpApp,
    method: &str,
    path: &str,
    authorization: Option<&str>,
) -> (u16, String) {
    let mut request = Request::builder().method(method).uri(path);
    if let Some(text) = authorization {
        request = request.header(AUTHORIZATION, text);
    }
    let response = app.answer(request.body(Full::new(Bytes::new())).unwrap()).await;
    let status = response.status().as_u16();
    let body = response.into_body().collect().await.unwrap().to_bytes();
    (status, String::from_utf8(body.to_vec()).unwrap())
}

/// All operations as method, path and whether they operate the cluster.
pub(super) fn all_operations() -> Vec<(&'static str, String, bool)> {
    let below = PATHS.iter().map(|route| ("/nacos", route));
    let own = OWN_PATHS.iter().map(|route| ("", route));
    let operations = below.chain(own).flat_map(|(context, route)| {
        route.operations.iter().map(move |operation| {
            let path = format!("{context}{}", route.path).replace(['{', '}'], "");
            let operates =
                operation.verb.verbs().contains(&Verb::Operate) || operation.subject.kinds() == ["users"];
            (operation.method, path, operates)
        })
    });
    operations.collect()
}

#[tokio::test]
async fn every_http_call_that_operates_needs_the_token_and_no_other_does() {
    let bearer = format!("Bearer {TOKEN}");
    for (method, path, operates) in all_operations() {
        // Use a new node each time, because some calls change what the next one gets.
        let app = guarded();
        for wrong in [
            None,
            Some("Bearer 0123456789abcdeg"),
            Some("Basic 0123456789abcdef"),
        ] {
            let (status, text) = ask(&app, method, &path, wrong).await;
            assert_eq!(status == 403, operates, "{method} {path} with {wrong:?}: {text}");
            assert_eq!(
                text.contains("operator.token"),
                operates,
                "{method} {path}: {text}"
            );
        }
        let (status, text) = ask(&app, method, &path, Some(&bearer)).await;
        assert_ne!(status, 403, "{method} {path}: {text}");
    }
}

/// Parts of paths with which operators change the behaviour of the cluster, whatever the version of the API.
const OPERATED: [&str; 13] = [
    "/switches",
    "/log",
    "/ops/localCache",
    "/raft",
    "/core/cluster/",
    "/loader/reload",
    "/loader/smartReload",
    "/quarantine",
    "/emptyPushGuard",
    "/evenOut",
    "/rollcall/store",
    "/rollcall/backup",
    "/rollcall/configurations/complete",
];

#[test]
fn what_changes_the_cluster_operates() {
    for (method, path, operates) in all_operations() {
        let is_login = path.ends_with("/login");
        let is_more_than_read = ["/loader/reload", "/loader/smart", "/rollcall/backup"];
        let changes = method != "GET" || is_more_than_read.iter().any(|part| path.contains(part));
        let is_operated = OPERATED.iter().any(|part| path.contains(part));
        assert_eq!(
            operates,
            (changes && is_operated || rights::is_about_users(&path)) && !is_login,
            "{method} {path}"
        );
    }
}

#[tokio::test]
async fn the_token_may_be_a_parameter_and_a_blank_one_is_none() {
    let app = guarded();
    let path = "/nacos/v3/admin/ns/ops/switches?entry=pushEnabled&value=true";
    let (status, text) = ask(&app, "PUT", path, None).await;
    assert_eq!(status, 403);
    assert!(
        text.starts_with(r#"{"code":10001,"message":"access denied","data":"this call needs"#),
        "{text}"
    );
    for (token, status) in [("", 403), ("x", 403), (TOKEN, 200)] {
        let path = format!("{path}&accessToken={token}");
        assert_eq!(ask(&app, "PUT", &path, None).await.0, status, "{token:?}");
    }
    // A proof of a member counts only when it is one.
    let request = Request::builder()
        .method("PUT")
        .uri(path)
        .header("x-rollcall-proof", format!("1700000000000.{}", "0".repeat(64)));
    let response = app.answer(request.body(Full::new(Bytes::new())).unwrap()).await;
    assert_eq!(response.status(), 403);
    let metrics = get(&app, "/nacos/actuator/prometheus").await.1;
    for line in [
        "rollcall_operator_token_needed 1",
        "rollcall_operator_calls_refused_total 4",
    ] {
        assert!(metrics.contains(line), "{line}");
    }
}

/// A gRPC connection that is set up.
pub(super) fn connected(exec: &Executor) -> Transport {
    let remote = std::net::SocketAddr::from(([127, 0, 0, 1], 4000));
    let transport = Transport::new(remote, remote, Millis(17));
    let info = ConnectionInfo {
        is_naming: true,
        ..ConnectionInfo::default()
    };
    let id = exec
        .with_node(|node, turn| node.open_connection(info, turn))
        .unwrap();
    let generation = Generation::Two;
    assert!(transport.establish(Established { id, generation }));
    transport
}

/// No type of gRPC request changes how the cluster behaves, so official clients never need the token. Those with which
/// members of Nacos operate each other are refused in any case.
#[tokio::test]
async fn no_grpc_request_needs_the_token() {
    let app = guarded();
    let exec = app.exec().clone();
    let unary = Unary::new(app.application().clone(), 1024);
    let transport = connected(&exec);
    for type_name in [
        "ServerCheckRequest",
        "HealthCheckRequest",
        "InstanceRequest",
        "BatchInstanceRequest",
        "PersistentInstanceRequest",
        "ServiceQueryRequest",
        "ServiceListRequest",
        "SubscribeServiceRequest",
        "NamingFuzzyWatchRequest",
        "ServerReloadRequest",
        "ServerLoaderInfoRequest",
        "ConfigQueryRequest",
    ] {
        let request = envelope(type_name, String::new(), b"{}".to_vec());
        let answer = unary.answer_to(&transport, &request).await;
        let body: Value = serde_json::from_slice(&answer.body.into_bytes()).unwrap();
        let expected = match RequestType::of(type_name) {
            RequestType::Cluster => Some(502),
            RequestType::Unknown => Some(302),
            _ => None,
        };
        assert_ne!(body["errorCode"], 403, "{type_name}: {body}");
        if let Some(code) = expected {
            assert_eq!(body["errorCode"], code, "{type_name}: {body}");
        }
    }
}
