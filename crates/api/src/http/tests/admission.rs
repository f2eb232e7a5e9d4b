//! Tests of requests that a node accepts or refuses because of its state, of switches, or of overload.

use std::sync::Arc;

use http::header::RETRY_AFTER;
use rollcall_node::{Node, NodeConfig};
use rollcall_platform::clock::Clock;

use super::*;

fn leave(app: &HttpApp) {
    app.exec().with_node(|node, turn| node.start_leaving(turn));
}

#[tokio::test]
async fn a_node_that_leaves_says_that_it_is_down_and_goes_on_to_answer_reads() {
    let app = app();
    leave(&app);
    let write = "/nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80";
    for method in ["POST", "DELETE"] {
        let (status, _, text) = send(&app, method, write, Version::HTTP_11, b"").await;
        assert_eq!(
            (status, text.as_str()),
            (503, "server is DOWNnow, please try again later!"),
            "{method}"
        );
    }
    let metrics = get(&app, "/nacos/v1/ns/operator/metrics").await;
    assert_eq!(
        metrics,
        (503, "server is DOWNnow, please try again later!".to_owned())
    );
    for path in [
        "/nacos/v1/ns/operator/metrics?onlyStatus=false",
        "/nacos/v2/ns/operator/metrics",
    ] {
        let (status, text) = get(&app, path).await;
        assert!(
            status == 200 && text.contains(r#""status":"DOWN""#),
            "{path}: {text}"
        );
    }
    let (_, nodes) = get(&app, "/nacos/v1/core/cluster/nodes").await;
    assert!(nodes.contains(r#""state":"DOWN""#), "{nodes}");
    assert_eq!(get(&app, "/nacos/v1/ns/instance/list?serviceName=s").await.0, 200);
}

#[tokio::test]
async fn a_process_that_is_far_behind_takes_beats_and_removals_and_turns_the_rest_away() {
    let app = app();
    let row = "serviceName=s&ip=10.0.0.1&port=80";
    let register = format!("/nacos/v1/ns/instance?{row}");
    assert_eq!(send(&app, "POST", &register, Version::HTTP_11, b"").await.0, 200);
    fall_behind(app.exec()).await;
    let beat = format!("/nacos/v1/ns/instance/beat?{row}");
    for (method, path, status) in [
        ("GET", "/nacos/v1/ns/instance/list?serviceName=s", 503),
        ("POST", register.as_str(), 503),
        ("PUT", beat.as_str(), 200),
        ("GET", "/nacos/v1/console/health/readiness", 200),
        ("GET", "/rollcall/rows?serviceName=s", 200),
        ("DELETE", register.as_str(), 200),
    ] {
        let (answered, _, text) = send(&app, method, path, Version::HTTP_11, b"").await;
        assert_eq!(answered, status, "{method} {path}: {text}");
        if status == 503 {
            assert_eq!(text, "server is BUSYnow, please try again later!");
        }
    }
    let request = Request::builder().uri("/nacos/v1/ns/instance/list?serviceName=s");
    let response = app.answer(request.body(Full::new(Bytes::new())).unwrap()).await;
    assert_eq!(response.headers()[RETRY_AFTER], "1");
}

/// The code in the answer, or the status of a refusal.
async fn beat_of(app: &HttpApp, method: &str, path: &str) -> Value {
    match call(app, method, path).await {
        (200, body) => body["code"].clone(),
        (status, _) => status.into(),
    }
}

#[tokio::test]
async fn a_process_that_is_far_behind_takes_beats_of_every_kind_but_registers_nothing_by_them() {
    let app = app();
    register(&app, "ip=10.0.0.1&port=80").await;
    fall_behind(app.exec()).await;
    let light = |port: u16| format!("/nacos/v3/client/ns/instance?serviceName=s&ip=10.0.0.1&port={port}");
    let full = |port: u16| {
        let beat = format!("%7B%22ip%22:%2210.0.0.1%22,%22port%22:{port}%7D");
        format!("/nacos/v1/ns/instance/beat?serviceName=s&ip=10.0.0.1&port={port}&beat={beat}")
    };
    let renew = |port| format!("{}&heartBeat=true", light(port));
    for (method, path, code) in [
        ("POST", renew(80), 0),
        ("POST", renew(81), 21003),
        ("POST", light(80), 503),
        ("PUT", full(80), 10200),
        ("PUT", full(81), 503),
        ("PUT", full(81).replace("port=81", "port=80"), 503),
        (
            "PUT",
            "/nacos/v1/ns/instance/beat?serviceName=s&ip=10.0.0.1&port=81".into(),
            20404,
        ),
    ] {
        assert_eq!(beat_of(&app, method, &path).await, code, "{method} {path}");
    }
}

#[tokio::test]
async fn a_node_that_does_not_serve_says_so_before_it_complains_about_a_request() {
    let app = app();
    leave(&app);
    for (path, body) in [
        ("/nacos/v1/ns/instance?serviceName=%4", &b""[..]),
        ("/nacos/v1/ns/instance", &[b'x'; BODY_MAX + 1]),
        ("/nacos/v2/ns/instance?port=x", b""),
    ] {
        let (status, _, text) = send(&app, "POST", path, Version::HTTP_11, body).await;
        assert_eq!(
            (status, text.contains("server is DOWN")),
            (503, true),
            "{path}: {text}"
        );
    }
}

#[tokio::test]
async fn a_path_that_operators_limit_answers_a_bare_status() {
    let app = app();
    let limit = "entry=limitedUrlMap&value=/nacos/v1/ns/service/list:429";
    let path = format!("/nacos/v1/ns/operator/switches?{limit}");
    assert_eq!(call(&app, "PUT", &path).await.0, 200);
    let limited = get(&app, "/nacos/v1/ns/service/list?pageNo=1&pageSize=9").await;
    assert_eq!(limited, (429, String::new()));
    assert_eq!(get(&app, "/nacos/v2/ns/service/list").await.0, 200);
}

#[tokio::test]
async fn a_node_that_is_not_ready_refuses_every_generation() {
    let clock = Clock::start();
    let config = NodeConfig::new("127.0.0.1:8848", &["127.0.0.1:8848", "127.0.0.2:8848"], 1);
    let exec = Executor::new(Arc::new(Node::new(config, 1, clock.now())), clock, None);
    let app = app_over(exec);
    let text = "server is STARTINGnow, please try again later!";
    let (status, body) = call(&app, "GET", "/nacos/v1/ns/instance/list?serviceName=s").await;
    assert_eq!((status, body), (503, text.into()));
    for path in ["/v2/ns/instance/list", "/v3/client/ns/instance/list"] {
        let (status, body) = call(&app, "GET", &format!("/nacos{path}?serviceName=s")).await;
        assert_eq!(
            (status, &body["code"], &body["data"]),
            (503, &30000.into(), &text.into())
        );
    }
    for (path, expected) in [
        ("/v1/console/health/readiness", 500),
        ("/v2/console/health/readiness", 503),
        ("/v3/admin/core/state/readiness", 503),
        ("/v3/console/health/readiness", 503),
        ("/v3/admin/core/state/liveness", 200),
    ] {
        assert_eq!(
            call(&app, "GET", &format!("/nacos{path}")).await.0,
            expected,
            "{path}"
        );
    }
}
