//! Who may do what: the token of operators, web pages, and requests that hide others.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::speed::deadline;
use cluster_tests::{Cluster, Node, Reply, Service, SharedCluster, eventually};
use futures_util::future::try_join_all;
use reqwest::Method;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

static CLUSTER: SharedCluster = SharedCluster::while_used(1);

/// Sends a request with this token.
async fn ask(node: &Node, method: Method, path: &str, token: Option<&str>) -> Result<Reply> {
    let http = node.http();
    let mut request = http.request(method, path);
    if let Some(token) = token {
        request = request.bearer_auth(token);
    }
    http.send(request).await
}

/// Each member has its own token. The member that an operator asks checks the token, and the others believe that member.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_needs_the_token_of_the_member_that_he_asks() -> Result<()> {
    let cluster = Cluster::builder(3)
        .flag("--cluster-secret", "a secret that all members of this test share")
        .flag("--operator-token-file", "operator.token") // Relative to the directory of each node.
        .start()
        .await;
    let tokens = cluster.nodes().iter().map(|node| {
        let text = std::fs::read_to_string(node.dir().join("operator.token"))?;
        Ok(text.trim().to_owned())
    });
    let tokens = tokens.collect::<Result<Vec<String>>>()?;
    ensure!(tokens[0] != tokens[1] && tokens[0].len() == 64, "{tokens:?}");

    let switch = "/nacos/v2/ns/operator/switches?entry=pushCacheMillis&value=20000";
    for token in [None, Some(tokens[1].as_str())] {
        let refused = ask(cluster.node(0), Method::PUT, switch, token).await?;
        ensure!(
            refused.status == 403 && refused.text.contains("operator.token"),
            "{refused:?}"
        );
    }
    ask(cluster.node(0), Method::PUT, switch, Some(&tokens[0]))
        .await?
        .with_status(200)?;
    eventually("all members use the switch", SOON, || async {
        for node in cluster.nodes() {
            let shown = ask(node, Method::GET, "/nacos/v2/ns/operator/switches", None)
                .await?
                .json()?;
            ensure!(shown["data"]["defaultPushCacheMillis"] == 20_000, "{shown}");
        }
        Ok(())
    })
    .await;

    // Only the first member has clients. It asks some to move when an operator asks another member to even out.
    let clients = try_join_all((0..20).map(|_| cluster.node(0).client())).await?;
    eventually("another member knows the load", SOON, || async {
        let load = ask(
            cluster.node(1),
            Method::GET,
            "/nacos/v2/core/loader/cluster",
            None,
        )
        .await?
        .json()?;
        ensure!(load["total"] == 20 && load["completed"] == true, "{load}");
        Ok(())
    })
    .await;
    let even_out = "/nacos/v2/core/loader/smartReloadCluster";
    ask(cluster.node(1), Method::GET, even_out, None)
        .await?
        .with_status(403)?;
    ask(cluster.node(0), Method::POST, "/rollcall/evenOut", None)
        .await?
        .with_status(403)?;
    ask(cluster.node(1), Method::GET, even_out, Some(&tokens[1]))
        .await?
        .with_status(200)?;
    eventually("a client is asked to move", SOON, || async {
        for client in &clients {
            let pushes = client.take_pushes().await;
            if pushes.iter().any(|push| push.kind == "ConnectResetRequest") {
                return Ok(());
            }
        }
        anyhow::bail!("no client was asked")
    })
    .await;

    // The token survives a restart.
    cluster.node(0).restart();
    cluster.ready().await;
    ask(cluster.node(0), Method::PUT, switch, Some(&tokens[0]))
        .await?
        .with_status(200)?;
    cluster.check()
}

/// Sends raw bytes, and returns everything that the node answers until it closes the connection.
async fn raw(node: &Node, request: &str) -> Result<String> {
    let mut stream = TcpStream::connect(node.http_address()).await?;
    stream.write_all(request.as_bytes()).await?;
    let mut answer = Vec::new();
    tokio::time::timeout(deadline(SOON), stream.read_to_end(&mut answer)).await??;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}

#[tokio::test]
async fn a_request_with_two_lengths_is_refused_and_nothing_behind_it_is_read() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let node = cluster.node(0);
    let service = Service::unique("smuggled");
    let hidden = format!(
        "POST /nacos/v1/ns/instance?serviceName={}&ip=10.0.0.1&port=80 HTTP/1.1\r\nHost: a\r\n\r\n",
        service.name
    );
    let lengths = [
        format!("Content-Length: {}", hidden.len() + 5),
        "Transfer-Encoding: chunked".to_owned(),
    ];
    let first = "GET /nacos/v1/console/health/liveness HTTP/1.1\r\nHost: a\r\n\r\n";
    for before in ["", first] {
        for (one, other) in [(0, 1), (1, 0)] {
            let head = format!(
                "GET /nacos/v1/console/server/guide HTTP/1.1\r\nHost: a\r\n{}\r\n{}\r\n\r\n",
                lengths[one], lengths[other]
            );
            let answer = raw(node, &format!("{before}{head}0\r\n\r\n{hidden}")).await?;
            ensure!(answer.contains("HTTP/1.1 400 Bad Request\r\n"), "{answer}");
            ensure!(
                answer.ends_with("both of the headers Content-Length and Transfer-Encoding"),
                "{answer}"
            );
            ensure!(
                answer.starts_with("HTTP/1.1 200 OK") != before.is_empty(),
                "{answer}"
            );
        }
    }
    node.http().list(&service).await?.expect(&[] as &[&str])
}

/// A page on another server sends what browsers send without asking first: a form, or an address in a picture.
#[tokio::test]
async fn a_foreign_web_page_changes_nothing_and_runs_nothing() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let node = cluster.node(0);
    let http = node.http();
    let service = Service::unique("page");
    let path = format!(
        "/nacos/v1/ns/instance?serviceName={}&ip=10.0.0.1&port=80",
        service.name
    );
    let own = format!("http://{}", node.address());
    for (header, value, status) in [
        ("Origin", "https://evil.example.com", 403),
        ("Origin", "null", 403),
        ("Sec-Fetch-Site", "cross-site", 403),
        ("Origin", own.as_str(), 200),
    ] {
        let request = http.request(Method::POST, &path).header(header, value);
        http.send(request).await?.with_status(status)?;
    }
    // A page cannot act as a gRPC client either.
    for path in ["/Request/request", "/BiRequestStream/requestBiStream"] {
        let request = http.request(Method::POST, path).body("\0\0\0\0\0");
        http.send(request).await?.with_status(404)?;
    }
    // The author of a page lets his own name lead to this node.
    for (host, status) in [("evil.example.com", 403), ("localhost", 200)] {
        let switch = "/nacos/v2/ns/operator/switches?entry=pushEnabled&value=true";
        let request = http.request(Method::PUT, switch).header("Host", host);
        http.send(request).await?.with_status(status)?;
    }
    let login = "/nacos/v1/auth/login?username=%3Cscript%3Ealert(1)%3C%2Fscript%3E&password=x";
    let answer = raw(
        node,
        &format!("GET {login} HTTP/1.1\r\nHost: localhost\r\nAccept: text/html\r\nConnection: close\r\n\r\n"),
    )
    .await?;
    for part in [
        "x-content-type-options: nosniff",
        "content-security-policy: default-src 'none'",
    ] {
        ensure!(answer.contains(part), "{part}: {answer}");
    }
    ensure!(!answer.contains("<script>"), "{answer}");
    Ok(())
}

/// The warning about a wrong syntax quotes the content, and so stands for every line with text of a client.
#[cfg(feature = "extended")]
#[tokio::test]
async fn text_of_clients_forges_no_line_of_the_log_and_steers_no_terminal() -> Result<()> {
    for format in ["text", "json"] {
        let cluster = Cluster::builder(1).flag("--log-format", format).start().await;
        let (node, http) = (cluster.node(0), cluster.node(0).http());
        http.eventually_publish("G", "a.xml", "<a></x\r\nFAKE\u{1b}[31m\u{9b}\u{7f}\u{202e}>")
            .await;
        let log = eventually("the warning", SOON, || async {
            let log = node.log();
            ensure!(log.contains("a.xml") && log.ends_with('\n'), "{log}");
            Ok(log)
        })
        .await;
        let steers = |c: char| c == '\u{202e}' || (c.is_control() && c != '\n');
        ensure!(!log.contains("\nFAKE") && !log.contains(steers), "{log:?}");
    }
    Ok(())
}
