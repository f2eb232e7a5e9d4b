//! Tests of requests with an unusual form or size.

use http::HeaderValue;
use rollcall_net::listen::long_queries::QueryTail;

use super::*;
use crate::http::route_table::PATHS;

#[tokio::test]
async fn a_body_above_the_limit_ends_its_connection() {
    let app = app();
    let path = "/nacos/v1/ns/instance";
    for (version, length, status, connection) in [
        (Version::HTTP_11, BODY_MAX + 1, 413, Some("close")),
        (Version::HTTP_10, BODY_MAX + 1, 413, Some("close")),
        (Version::HTTP_2, BODY_MAX + 1, 413, None),
        (Version::HTTP_11, BODY_MAX, 400, None),
    ] {
        let body = &[b'x'; BODY_MAX + 1][..length];
        let answer = send(&app, "POST", path, version, body).await;
        let expected = connection.map(HeaderValue::from_static);
        assert_eq!((answer.0, answer.1), (status, expected), "{version:?} {length}");
    }
}

#[tokio::test]
async fn clients_keep_their_copies_of_configurations() {
    let app = app();
    // Clients delete the copy on their disks when the status is 404. A node without a store cannot know what exists.
    for path in [
        "/nacos/v1/cs/configs?dataId=a&group=b",
        "/nacos/v2/cs/config?dataId=a&group=b",
        "/nacos/v3/client/cs/config?dataId=a&groupName=b",
        "/nacos/v3/admin/cs/config?dataId=a&groupName=b",
    ] {
        assert_eq!(get(&app, path).await.0, 503, "{path}");
    }
}

#[tokio::test]
async fn the_port_for_consoles_has_a_context_path_of_its_own() {
    let app = app().for_consoles();
    for (path, status) in [
        ("/console/v3/console/health/readiness", 200),
        ("/console/v3/console/ns/service/list?pageNo=1&pageSize=10", 200),
        ("/console/", 200),
        ("/console/v3/console/cs/config?dataId=a&groupName=b", 503),
        ("/console/v1/ns/instance/list?serviceName=s", 404),
        ("/console/v3/auth/user/login", 400),
        ("/nacos/v3/console/health/readiness", 404),
        ("/v3/console/health/readiness", 404),
        ("/rollcall/state", 404),
    ] {
        assert_eq!(get(&app, path).await.0, status, "{path}");
    }
}

#[tokio::test]
async fn no_call_panics_or_hangs_whatever_it_is_sent() {
    let app = app();
    let odd = [
        "",
        "serviceName=s&ip=10.0.0.1&port=80&metadata=a%3D1&weight=1&enabled=true&healthy=true&clientId=x&key=x",
        "serviceName=%40%40&groupName=%20&namespaceId=%E8%AF%B4&pageNo=0&pageSize=0",
        "serviceName=s&pageNo=-9223372036854775808&pageSize=9223372036854775807&clusterName=DEFAULT",
        "serviceName=s&port=99999999999&weight=NaN&healthyOnly=maybe&onlyStatus=1&instances=%5B1%5D&metadata=%7B",
        "clientId=%40&key=%23%23&serviceNameParam=**&instances=%5B%7B%22port%22:-1%7D%5D&serviceName=s&metadata=x%3Dy",
        "clientId=:%23true&ip=&port=&show=all&state=x&address=%00",
    ];
    for route in PATHS {
        for method in ["GET", "POST", "PUT", "DELETE", "PATCH", "HEAD"] {
            for query in odd {
                let path = format!("/nacos{}x?{query}", route.path.replace(['{', '}'], ""));
                for path in [path.clone(), path.replace("x?", "?")] {
                    let status = send(&app, method, &path, Version::HTTP_11, b"").await.0;
                    // This node has no store for configurations, prompts, skills and users.
                    let lacks_store = status == 503
                        && (route.is_about_configurations()
                            || ["/auth/", "/ai/prompt", "/ai/skills"]
                                .iter()
                                .any(|part| route.path.contains(part)));
                    assert!(
                        (200..=501).contains(&status) || lacks_store,
                        "{method} {path}: {status}"
                    );
                }
            }
        }
    }
}

#[tokio::test]
async fn a_query_above_all_limits_is_told_the_limit_of_its_path() {
    let app = app();
    for (path, limit) in [
        ("/nacos/v1/ns/instance", "form_bytes: at most 65536"),
        ("/nacos/v3/admin/ns/service", "form_bytes: at most 65536"),
        ("/rollcall/v1/services", "form_bytes: at most 65536"),
        (
            "/nacos/v1/ns/instance/metadata/batch",
            "query_bytes: at most 524288",
        ),
        ("/nacos/v1/cs/configs", "query_bytes: at most 524288"),
    ] {
        let request = Request::post(path).extension(QueryTail::TooLong);
        let response = app.answer(request.body(Full::default()).unwrap()).await;
        assert_eq!(response.status(), 414);
        let text = response.into_body().collect().await.unwrap().to_bytes();
        assert!(String::from_utf8_lossy(&text).contains(limit), "{path}: {text:?}");
    }
}
