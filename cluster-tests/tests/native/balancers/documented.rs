//! Real nginx and HAProxy with the settings in `docs/operate/load-balancers.md`, called by curl and the official Python SDK.

use std::net::{IpAddr, SocketAddr};

use anyhow::{Context, Result, ensure};
use cluster_tests::authority::Authority;
use cluster_tests::cluster::SOON;
use cluster_tests::daemon::{Daemon, nginx_stream_module};
use cluster_tests::users::{ADMIN_PASSWORD, TOKEN_FILE};
use cluster_tests::{Cluster, eventually};
use serde_json::Value;

use crate::cli::manual::blocks;
use crate::cli::shell::Shell;
use crate::dns::programs::beside;
use crate::rollouts::fleet::python_with_sdk;

const PAGE: &str = "docs/operate/load-balancers.md";
/// The address from which the load balancer connects. Without a choice, as in the SDK, it is 127.0.0.1.
const PROXY: &str = "127.0.0.5";
const ALLOWED: &str = "127.0.0.50";
const FORGER: &str = "127.0.0.60";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Layout {
    Haproxy,
    NginxTcp,
    NginxHttp,
    /// The same without the PROXY protocol at the gRPC port.
    NginxHttpAndPlainTcp,
}

impl Layout {
    fn is_http(self) -> bool {
        matches!(self, Layout::NginxHttp | Layout::NginxHttpAndPlainTcp)
    }

    fn example(self, language: &str) -> Result<String> {
        let all = blocks(PAGE, language)?;
        let text = all.get(usize::from(self.is_http())).context("no such example")?;
        let is_kept = |line: &&str| self != Layout::NginxHttpAndPlainTcp || !line.contains("proxy_protocol");
        Ok(text.split_inclusive('\n').filter(is_kept).collect())
    }
}

/// One node, which stands for all three of the examples.
struct Site {
    layout: Layout,
    has_tls: bool,
    cluster: Cluster,
    /// The address at which the load balancer listens.
    front: IpAddr,
    authority: Authority,
    shell: Shell,
}

impl Site {
    fn launch(layout: Layout, has_tls: bool) -> Result<Self> {
        let authority = Authority::new()?;
        let mut builder = Cluster::builder(1).with_login().hold_back(0);
        for (key, value) in layout
            .example("toml")?
            .replace("10.0.0.5", PROXY)
            .parse::<toml::Table>()?
        {
            builder = builder.flag(
                &format!("--{}", key.replace('_', "-")),
                value.as_str().context("no text")?,
            );
        }
        if has_tls && !layout.is_http() {
            let own = authority.identity("server");
            builder = builder
                .flag("--tls-certificate", &own.certificate)
                .flag("--tls-key", &own.key);
        }
        let cluster = builder.launch();
        let front = beside(&cluster, 80)?;
        authority.issue("server", &[front, cluster.node(0).http_address().ip()])?;
        cluster.node(0).start();
        Ok(Site {
            layout,
            has_tls,
            cluster,
            front,
            authority,
            shell: Shell::new()?,
        })
    }

    fn settings(&self, program: &str) -> Result<String> {
        let own = self.authority.identity("server");
        let mut text = self
            .layout
            .example(program)?
            .replace("10.0.0.5", &self.front.to_string())
            .replace("/etc/rollcall/balancer.pem", &own.certificate)
            .replace("/etc/rollcall/balancer.key", &own.key);
        for node in ["10.0.0.1", "10.0.0.2", "10.0.0.3"] {
            text = text.replace(node, &self.cluster.node(0).http_address().ip().to_string());
        }
        ensure!(!text.contains(" 10."), "{text}");
        Ok(match self.has_tls {
            true => text.replace(
                "check-send-proxy",
                &format!("check-send-proxy check-ssl ca-file {}", self.authority.file()),
            ),
            false => text.replace(" ssl;", ";").replace(" ssl_", " # ssl_"),
        })
    }

    async fn start_balancer(&self) -> Result<Daemon> {
        let address = SocketAddr::new(self.front, 9848);
        if self.layout == Layout::Haproxy {
            let settings = self.settings("haproxy")?.replace(
                "defaults\n",
                &format!("global\n maxconn 100\ndefaults\n source {PROXY}\n option log-health-checks\n"),
            );
            let haproxy = Daemon::start("haproxy", &["-db", "-f"], &settings, address).await?;
            eventually("all health checks pass", SOON, || async {
                let log = haproxy.log();
                let has_passed = |name| log.contains(&format!("main/{name} succeeded, reason: Layer7"));
                ensure!(["a", "b", "c"].into_iter().all(has_passed), "{log}");
                Ok(())
            })
            .await;
            return Ok(haproxy);
        }
        let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|name| format!("{name}_temp_path {name};"));
        let sections = self
            .settings("nginx")?
            .replace("proxy_pass", &format!("proxy_bind {PROXY}; proxy_pass"))
            .replace("http {", &format!("http {{ access_log off; {}", paths.concat()));
        let module = nginx_stream_module().await?;
        let settings = format!(
            "load_module {}; daemon off; master_process off; pid pid; events {{}}\n{sections}",
            module.display()
        );
        Daemon::start("nginx", &["-p", ".", "-e", "stderr", "-c"], &settings, address).await
    }

    fn url(&self, port: u16) -> String {
        let scheme = if self.has_tls { "https" } else { "http" };
        format!("{scheme}://{}:{port}", self.front)
    }

    async fn curl(&self, port: u16, path: &str, options: &str) -> Result<String> {
        let line = format!(
            "curl -sS -m 30 --noproxy '*' --cacert {} '{}{path}' {options}",
            self.authority.file(),
            self.url(port)
        );
        self.shell.ok(&line).await
    }

    async fn as_operator(&self, method: &str, path: &str) -> Result<String> {
        let token = std::fs::read_to_string(self.cluster.node(0).dir().join(TOKEN_FILE))?;
        self.curl(
            8848,
            path,
            &format!(
                "--fail-with-body -X {method} -H 'Authorization: Bearer {}'",
                token.trim()
            ),
        )
        .await
    }

    async fn forged_headers_gain_nothing(&self, port: u16, token: &str) -> Result<()> {
        let posing = |from: &str, named: &str| {
            format!(
                "-o /dev/null -w '%{{http_code}}' --interface {from} -H 'X-Forwarded-For: {named}' -H 'X-Real-IP: {named}'"
            )
        };
        let publish = async |options: String| {
            let options = format!("{options} -d 'dataId=a&group=g&content=c&accessToken={token}'");
            self.curl(port, "/nacos/v1/cs/configs", &options).await
        };
        let is_named = port == 8848 || self.layout != Layout::NginxHttpAndPlainTcp;
        assert_eq!(publish(posing(FORGER, ALLOWED)).await?, "403", "{port}");
        assert_eq!(
            publish(posing(ALLOWED, FORGER)).await?,
            if is_named { "200" } else { "403" },
            "{port}"
        );
        let with_own_header = publish(posing(ALLOWED, ALLOWED) + " --haproxy-protocol").await;
        ensure!(with_own_header.ok().is_none_or(|status| status == "400"));
        for n in 0..12 {
            let options = format!(
                "{} -d 'username=user-{port}&password=wrong-{n}'",
                posing(FORGER, &format!("192.0.2.{n}"))
            );
            if self.curl(port, "/nacos/v1/auth/login", &options).await? == "429" {
                return Ok(());
            }
        }
        anyhow::bail!("wrong passwords are not delayed at {port}")
    }

    /// The address at which the node sees the SDK.
    async fn address_of_sdk(&self) -> Result<Value> {
        let own = self.authority.issue("client", &[])?;
        let client = self.shell.start(&format!(
            "env -i HOME=$PWD {} {}/tests/native/balancers/client.py {} {ADMIN_PASSWORD} {} {} {}",
            python_with_sdk("grpc").await?,
            env!("CARGO_MANIFEST_DIR"),
            self.url(8848),
            self.authority.file(),
            own.certificate,
            own.key
        ))?;
        client.prints("registered\n").await?;
        let clients: Value = serde_json::from_str(&self.as_operator("GET", "/rollcall/v1/clients").await?)?;
        Ok(clients["items"][0]["remoteIp"].clone())
    }
}

async fn callers_are_seen_rightly(layout: Layout, address_of_sdk: &str) -> Result<()> {
    for has_tls in [false, true] {
        let site = Site::launch(layout, has_tls)?;
        let node = site.cluster.node(0).grpc_address();
        eventually("the port", SOON, || async {
            Ok(tokio::net::TcpStream::connect(node).await?)
        })
        .await;
        let _balancer = site.start_balancer().await?;
        let path = format!("/rollcall/tokens?tokenName=t&roles=ROLE_ADMIN&networks={ALLOWED}");
        let token = eventually("a token", SOON, || site.as_operator("POST", &path)).await;
        eventually("readiness", SOON, || {
            site.as_operator("GET", "/nacos/v1/console/health/readiness")
        })
        .await;
        for port in [8848, 9848] {
            site.forged_headers_gain_nothing(port, token.trim()).await?;
        }
        assert_eq!(site.address_of_sdk().await?, address_of_sdk);
        let audit = site.as_operator("GET", "/rollcall/v1/audit").await?;
        ensure!(audit.contains(FORGER) && !audit.contains("192.0.2."), "{audit}");
    }
    Ok(())
}

#[tokio::test]
async fn haproxy_names_each_caller() -> Result<()> {
    callers_are_seen_rightly(Layout::Haproxy, "127.0.0.1").await
}

#[tokio::test]
async fn nginx_names_each_caller_over_tcp() -> Result<()> {
    callers_are_seen_rightly(Layout::NginxTcp, "127.0.0.1").await
}

#[tokio::test]
async fn nginx_names_each_caller_with_http_at_the_main_port() -> Result<()> {
    callers_are_seen_rightly(Layout::NginxHttp, "127.0.0.1").await
}

#[tokio::test]
async fn behind_plain_tcp_a_caller_has_the_address_of_the_proxy() -> Result<()> {
    callers_are_seen_rightly(Layout::NginxHttpAndPlainTcp, PROXY).await
}
