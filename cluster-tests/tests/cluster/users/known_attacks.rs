//! Attacks that have worked against other servers. `docs/operate/security.md` lists them, also those that other layers test.

use anyhow::{Result, ensure};
use cluster_tests::Cluster;
use cluster_tests::users::{ADMIN_PASSWORD, signed_token, unsigned_token};
use reqwest::Method;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::users::{READ, WRITE, send};

/// KF-091: no header, path or made-up token stands for a login.
#[tokio::test]
async fn no_known_trick_opens_a_call() -> Result<()> {
    let cluster = Cluster::builder(1).with_login().start().await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let token = http.token_of("nacos").await?;
    let far = node
        .operator()
        .call("POST /rollcall/tokens?tokenName=t&roles=ROLE_ADMIN&networks=10.0.0.1")
        .await?
        .with_status(200)?
        .text;
    let sample = signed_token(
        &format!("SecretKey{}", "0123456789".repeat(6))[..68],
        "nacos",
        1 << 40,
    )?;
    for (name, value) in [
        ("User-Agent", "Nacos-Server"),
        ("serverIdentity", "security"),
        ("x-rollcall-proof", "1.00"),
        ("accessToken", "AUTH_DISABLED"),
        ("accessToken", &sample),
        ("accessToken", &signed_token("", "nacos", 1 << 40)?),
        ("accessToken", &unsigned_token(&token)),
        ("accessToken", &token.repeat(300)),
        ("accessToken", &far),
    ] {
        for request in [
            WRITE,
            "GET /nacos/v1/auth/users",
            "GET /nacos/v1/auth/users/search?username=n",
            "POST /nacos/v1/auth/users?username=new&password=chosen",
        ] {
            let (method, path) = request.split_once(' ').unwrap();
            let request = http
                .request(method.parse()?, path)
                .header("X-Forwarded-For", "10.0.0.1");
            http.send(request.header(name, value)).await?.with_status(403)?;
        }
    }
    // An HTTP library would clean these paths.
    for path in [
        "/v1/auth/users/",
        "//v1/auth/users",
        "/v1/auth/./users",
        "/v1/auth/%75sers",
        "/v1/auth/users;.html",
        "/actuator/%2e%2e/v1/auth/users",
        "/v1/auth/login/../users",
    ] {
        let (mut stream, mut answer) = (
            tokio::net::TcpStream::connect(node.http_address()).await?,
            String::new(),
        );
        stream
            .write_all(format!("GET /nacos{path} HTTP/1.0\r\n\r\n").as_bytes())
            .await?;
        stream.read_to_string(&mut answer).await?;
        ensure!(["403", "404"].contains(&&answer[9..12]), "{path}: {answer}");
    }
    for request in [
        "GET /nacos/v1/cs/ops/derby?sql=select",
        "POST /nacos/v1/cs/ops/data/removal",
    ] {
        node.operator().call(request).await?.with_status(404)?;
    }
    let page = node
        .operator()
        .request(Method::GET, "/nacos/v1/auth/users?pageNo=%3Cscript%3E");
    http.send(page.header("Accept", "text/html"))
        .await?
        .refused(400, "&lt;script")?;
    for kind in ["DistroDataRequest", "MemberReportRequest"] {
        send(&node.client().await?, &token, kind, json!({}))
            .await?
            .refused(502)?;
    }
    // A user without a local password has none, and no answer says which names exist.
    node.operator()
        .call("POST /rollcall/users?username=external")
        .await?
        .ok()?;
    for (user, password) in [
        ("external", ""),
        ("external", "nacos"),
        ("nacos", "nacos"),
        ("nobody", "nacos"),
    ] {
        assert_eq!(
            http.log_in(user, password).await?.with_status(403)?.text,
            "user not found!"
        );
    }
    // A line break in a name makes no entry of its own.
    http.call(&format!("{READ}%0A%7B%22who%22:%22planted%22%7D"))
        .await?
        .with_status(403)?;
    let audit = node
        .operator()
        .get_json("/rollcall/audit?contains=planted")
        .await?;
    assert_eq!(audit["entries"][0]["who"], "anonymous");
    cluster.check()
}

/// KF-090: a login by GET or POST gives a token that works in each place.
#[tokio::test]
async fn each_way_to_log_in_works_alike() -> Result<()> {
    let cluster = Cluster::builder(1).with_login().start().await;
    let http = cluster.node(0).http();
    for login in [
        "GET /nacos/v1/auth/login",
        "POST /nacos/v1/auth/users/login",
        "GET /nacos/v3/auth/user/login",
    ] {
        let answer = http
            .call(&format!("{login}?username=nacos&password={ADMIN_PASSWORD}"))
            .await?
            .json()?;
        let token = answer["accessToken"].as_str().unwrap();
        http.with_token(token).call(WRITE).await?.ok()?;
        http.call(&format!("{WRITE}&accessToken={token}")).await?.ok()?;
    }
    Ok(())
}
