//! What cannot be read is an error, and never counts as absent.

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Instance, Service, unique};
use reqwest::Method;
use reqwest::header::HeaderValue;
use serde_json::{Map, Value, json};

use crate::tools::{CLUSTER, CONFIGS, GROUP, content, form};

const PUBLISH: [&str; 4] = [
    CONFIGS,
    "/nacos/v2/cs/config",
    "/nacos/v3/admin/cs/config",
    "/nacos/v3/console/cs/config",
];

#[tokio::test]
async fn an_unreadable_audience_or_condition_publishes_nothing() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let (http, id) = (cluster.node(0).http(), unique("headers"));
    http.eventually_publish(GROUP, &id, "old").await;
    let fields = [
        ("dataId", &*id),
        ("group", GROUP),
        ("groupName", GROUP),
        ("content", "new"),
    ];
    let cases: [(&str, &[&[u8]], &str); 7] = [
        ("betaIps", &["127.0.0.5，127.0.0.6".as_bytes()], "U+FF0C"),
        ("betaIps", &["127.0.0.5,\u{a0}127.0.0.6".as_bytes()], "U+00A0"),
        ("betaIps", &["\u{a0}".as_bytes()], "U+00A0"),
        ("betaIps", &[b"127.0.0.5\xa0"], "ASCII"),
        ("betaIps", &[b"", b"127.0.0.5"], "twice"),
        (
            "casMd5",
            &["“149603e6c03516362a8da23f624db945”".as_bytes()],
            "U+201C",
        ),
        ("casMd5", &[b"", b"0"], "twice"),
    ];
    for path in PUBLISH {
        for (name, values, cause) in cases {
            let mut request = http.request(Method::POST, path).form(&fields);
            for value in values {
                request = request.header(name, HeaderValue::from_bytes(value)?);
            }
            let reply = http.send(request).await?;
            ensure!(reply.text.contains(name), "{path} {values:?}: {reply:?}");
            reply.refused(400, cause)?;
        }
    }
    assert_eq!(content(&http, &id).await?, "old");
    Ok(())
}

#[tokio::test]
async fn a_header_is_refused_only_where_the_answer_depends_on_it() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let (http, id) = (cluster.node(0).http(), unique("needed"));
    http.eventually_publish(GROUP, &id, "old").await;
    let odd = HeaderValue::from_bytes(b"\xe8\xae\xa2\xff")?;
    let read = || http.request(Method::GET, &format!("{CONFIGS}?dataId={id}&group={GROUP}"));
    for name in [
        "betaIps",
        "casMd5",
        "Client-AppName",
        "User-Agent",
        "Accept",
        "Content-Type",
        "password",
    ] {
        assert_eq!(http.send(read().header(name, &odd)).await?.text, "old", "{name}");
    }
    let tagged = http.send(read().header("Vipserver-Tag", &odd)).await?;
    tagged.refused(400, "Vipserver-Tag")?;
    let list = format!("{id}\u{2}{GROUP}\u{2}149603e6c03516362a8da23f624db945\u{1}");
    let poll = || {
        let request = http.request(Method::POST, "/nacos/v1/cs/configs/listener");
        request.form(&[("Listening-Configs", &list)])
    };
    let name = "Long-Pulling-Timeout";
    http.send(poll().header(name, &odd)).await?.refused(400, name)?;
    let at_once = poll()
        .header(name, "10000")
        .header("Long-Pulling-Timeout-No-Hangup", "ture");
    http.send(at_once).await?.refused(400, "true or false")
}

#[tokio::test]
async fn an_unreadable_parameter_or_body_changes_nothing_for_everybody() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let (http, id) = (cluster.node(0).http(), unique("parameters"));
    http.eventually_publish(GROUP, &id, "old").await;
    let path = format!("{CONFIGS}?dataId={id}&group={GROUP}");
    for (request, cause) in [
        (format!("POST {path}&content=new&tag=%C2%A0"), "invalid tag"),
        (format!("DELETE {path}&tag=%E3%80%80"), "invalid tag"),
        (format!("DELETE {path}&delType=id&ids=1"), "delType"),
        (format!("GET {path}&show=al"), "show"),
        (
            "GET /nacos/v1/ns/service/subscribers?serviceName=s&pageNo=two".into(),
            "pageNo",
        ),
    ] {
        http.call(&request).await?.refused(400, cause)?;
    }
    let body = "--b\r\nContent-Disposition: form-data; nam=\"tag\"\r\n\r\nblue\r\n--b--\r\n";
    for (content_type, cause) in [
        ("multipart/form-data", "boundary"),
        ("multipart/form-data; boundary=b", "parts"),
        ("multipart/form-data；boundary=b", "Content-Type"),
    ] {
        let request = http
            .request(Method::POST, &format!("{path}&content=new"))
            .body(body);
        let request = request.header("Content-Type", HeaderValue::from_bytes(content_type.as_bytes())?);
        http.send(request).await?.refused(400, cause)?;
    }
    assert_eq!(content(&http, &id).await?, "old");
    Ok(())
}

#[tokio::test]
async fn unreadable_additions_over_grpc_publish_nothing() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let (http, id) = (cluster.node(0).http(), unique("additions"));
    http.eventually_publish(GROUP, &id, "old").await;
    let client = cluster.node(0).client().await?;
    let mut many: Map<String, Value> = (0..1100).map(|n| (format!("a{n}"), "x".into())).collect();
    many.insert("betaIps".into(), "127.0.0.5".into());
    for additions in [
        json!({"betaIps": "\u{a0}"}),
        json!({"tag": "\u{3000}"}),
        json!({"betaIps": "127.0.0.5，127.0.0.6"}),
        json!({"betaIps": ["127.0.0.5"]}),
        json!({"betaIps": 5}),
        json!("betaIps=127.0.0.5"),
        many.into(),
    ] {
        let body = json!({"dataId": id, "group": GROUP, "content": "new", "additionMap": additions});
        let answer = client.send("ConfigPublishRequest", &body).await?;
        ensure!(answer.result_code() != 200, "{:.80}", additions.to_string());
    }
    assert_eq!(content(&http, &id).await?, "old");
    Ok(())
}

#[tokio::test]
async fn a_health_check_that_cannot_be_read_is_refused_and_not_switched_off() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let (http, service) = (cluster.node(0).http(), Service::unique("checker"));
    http.create_service(&service, false).await?;
    let set = async |checker: &str| {
        let fields = [
            ("serviceName", &*service.name),
            ("clusterName", "DEFAULT"),
            ("checkPort", "80"),
            ("useInstancePort4Check", "true"),
            ("healthChecker", checker),
        ];
        form(&http, Method::PUT, "/nacos/v1/ns/cluster", &fields).await
    };
    for checker in [
        r#"{"type":"HTTP","path":5}"#,
        r#"{"type":"HTTP","headers":{"a":"b"}}"#,
        r#"{"type":"HTTP","headers":"a=b"}"#,
    ] {
        set(checker).await?.refused(400, "healthChecker")?;
    }
    set(r#"{"type":"http","path":"/up","headers":null}"#)
        .await?
        .ok()?;
    // Only clusters with an instance are shown.
    http.eventually_publish(GROUP, &service.name, "ready").await;
    let Instance { ip, port, .. } = crate::tools::at_node(cluster.node(0));
    let row = format!("serviceName={}&ip={ip}&port={port}&ephemeral=false", service.name);
    http.call(&format!("POST /nacos/v1/ns/instance?{row}"))
        .await?
        .ok()?;
    let path = format!("/nacos/v1/ns/service?serviceName={}", service.name);
    assert_eq!(
        http.get_json(&path).await?["clusters"][0]["healthChecker"]["type"],
        "HTTP"
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn unreadable_credentials_and_forwarded_addresses_do_not_give_way_to_others() -> Result<()> {
    let builder = Cluster::builder(1).with_login();
    let cluster = builder.flag("--trusted-proxies", "127.0.0.0/8").start().await;
    let node = cluster.node(0);
    let (http, operator) = (node.http(), node.operator());
    let token = operator.add_user("reader", &[("public:*:*", "r")]).await?;
    let path = "/nacos/v1/ns/instance/list?serviceName=s";
    let status = async |token: &str, name: &str, value: &[u8]| {
        let request = http.request(Method::GET, &format!("{path}&accessToken={token}"));
        let request = request.header(name, HeaderValue::from_bytes(value)?);
        anyhow::Ok(http.send(request).await?.status)
    };
    assert_eq!(status(&token, "Authorization", b"Bearer \xff").await?, 403);
    assert_eq!(status(&token, "accessToken", "“t”".as_bytes()).await?, 403);
    assert_eq!(
        status(&token, "username", b"\xff").await?,
        200,
        "the token counts first"
    );

    let local = crate::tools::monitoring::machine_token(
        &operator,
        "tokenName=local&roles=reader&networks=127.0.0.0/8,198.51.100.0/24",
    )
    .await?;
    let forwarded = async |value: &[u8]| status(&local, "X-Forwarded-For", value).await;
    assert_eq!(forwarded(b"\xff, 198.51.100.9").await?, 200);
    assert_eq!(forwarded(b"198.51.100.9:4711").await?, 200);
    for foreign in [&b"\xff, 192.0.2.1"[..], b"192.0.2.1:4711", b"unknown"] {
        assert_eq!(forwarded(foreign).await?, 403, "{foreign:?}");
    }
    Ok(())
}
