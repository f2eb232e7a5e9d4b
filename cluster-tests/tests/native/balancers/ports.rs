//! What each port believes of a proxy, which the tests play themselves.

use std::net::{IpAddr, SocketAddr};

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::speed::deadline;
use cluster_tests::{Cluster, Node};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::timeout;

const PROXY: &str = "127.0.0.5";
const STRANGER: &str = "127.0.0.60";
/// The only address from which the token is valid.
const ALLOWED: &str = "192.0.2.50";
const CONSOLE_PORT: u16 = 8080;

/// Sends requests with a token, and with [`ALLOWED`] in both HTTP headers.
struct Site {
    cluster: Cluster,
    token: String,
}

impl Site {
    async fn start(flags: &[(&str, &str)]) -> Result<Self> {
        let builder = Cluster::builder(1)
            .with_login()
            .flag("--trusted-proxies", "127.0.0.0/29")
            .flag("--console-port", &CONSOLE_PORT.to_string());
        let cluster = flags
            .iter()
            .fold(builder, |builder, (name, value)| builder.flag(name, value))
            .start()
            .await;
        let request = format!("POST /rollcall/tokens?tokenName=t&roles=ROLE_VIEWER&networks={ALLOWED}");
        let token = cluster
            .node(0)
            .operator()
            .call(&request)
            .await?
            .with_status(200)?
            .text;
        Ok(Site { cluster, token })
    }

    fn node(&self) -> &Node {
        self.cluster.node(0)
    }

    /// The status of the response, and the open connection.
    async fn ask(&self, from: &str, to: SocketAddr, opening: &str) -> Result<(u16, TcpStream)> {
        let socket = TcpSocket::new_v4()?;
        socket.bind((from.parse::<IpAddr>()?, 0).into())?;
        let mut stream = socket.connect(to).await?;
        let request = format!(
            "{opening}GET /rollcall/v1/namespaces HTTP/1.1\r\nHost: {to}\r\nAuthorization: Bearer {}\r\n\
             X-Forwarded-For: {ALLOWED}\r\nX-Real-IP: {ALLOWED}\r\n\r\n",
            self.token
        );
        stream.write_all(request.as_bytes()).await?;
        let mut line = String::new();
        timeout(deadline(SOON), BufReader::new(&mut stream).read_line(&mut line)).await??;
        Ok((line.split(' ').nth(1).context("no response")?.parse()?, stream))
    }

    /// The statuses at the main port, the gRPC port and the console port.
    async fn statuses(&self, from: &str, opening: &str) -> Result<Vec<u16>> {
        let main = self.node().http_address();
        let mut all = Vec::new();
        for to in [
            main,
            self.node().grpc_address(),
            SocketAddr::new(main.ip(), CONSOLE_PORT),
        ] {
            all.push(self.ask(from, to, opening).await?.0);
        }
        Ok(all)
    }
}

fn header_for(client: &str) -> String {
    format!("PROXY TCP4 {client} {PROXY} 4000 8848\r\n")
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn http_headers_count_only_at_the_main_port_unless_others_are_named() -> Result<()> {
    let site = Site::start(&[]).await?;
    assert_eq!(site.statuses(PROXY, "").await?, [200, 401, 401]);
    assert_eq!(site.statuses(STRANGER, "").await?, [401; 3]);
    assert_eq!(site.statuses(PROXY, &header_for(ALLOWED)).await?, [400; 3]);
    let site = Site::start(&[("--forwarded-headers", "console")]).await?;
    assert_eq!(site.statuses(PROXY, "").await?, [401, 401, 200]);
    Ok(())
}

#[tokio::test]
async fn a_proxy_header_is_required_of_proxies_refused_of_others_and_final() -> Result<()> {
    let site = Site::start(&[("--proxy-protocol", "main,grpc,console")]).await?;
    for (from, opening, status) in [
        (PROXY, header_for(ALLOWED), 200),
        (
            PROXY,
            format!("PROXY TCP6 ::ffff:{ALLOWED} ::1 4000 8848\r\n"),
            200,
        ),
        (PROXY, header_for("192.0.2.60"), 401),
        (PROXY, header_for(PROXY), 401),
        (PROXY, header_for(PROXY) + &header_for(ALLOWED), 400),
        (PROXY, "PROXY UNKNOWN\r\n".into(), 401),
        (PROXY, String::new(), 400),
        (STRANGER, header_for(ALLOWED), 400),
        (STRANGER, String::new(), 401),
        ("127.0.0.1", String::new(), 401),
    ] {
        assert_eq!(
            site.statuses(from, &opening).await?,
            [status; 3],
            "{from} {opening:?}"
        );
    }
    let node = site.node();
    assert_eq!(
        node.http()
            .metric("rollcall_proxy_protocol_refused_total")
            .await?,
        9.0
    );
    rollcall(node, &["health"]).await?.ok().map(drop)
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn each_client_of_a_proxy_has_its_own_limit_of_sockets() -> Result<()> {
    const LIMIT: usize = 20;
    let site = Site::start(&[
        ("--proxy-protocol", "main"),
        ("--socket-limit-per-address", &LIMIT.to_string()),
    ])
    .await?;
    let to = site.node().http_address();
    let mut open = Vec::new();
    for header in [ALLOWED, "192.0.2.60"].map(header_for) {
        for _ in 0..LIMIT {
            open.push(site.ask(PROXY, to, &header).await?);
        }
        ensure!(site.ask(PROXY, to, &header).await.is_err());
    }
    Ok(())
}
