//! Probes persistent instances: over TCP, or over HTTP if the settings of their cluster say so.
//!
//! A caller chooses the addresses. So some addresses are never probed, and the setting `health_check_networks` says which
//! others are.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use http::header::{HOST, HeaderMap, HeaderName, HeaderValue};
use reqwest::redirect::Policy;
use rollcall_core::limits;
use rollcall_core::model::host::without_brackets;
use rollcall_core::registry::ClusterSettings;
use rollcall_net::resolver::Resolver;
use rollcall_node::persistent::probes::{Probe, ProbeFailure, Verdict};
use rollcall_platform::destinations::Destinations;
use serde::Deserialize;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::node_driver::NodeDriver;

/// Longest time of a probe, and of the lookup before it.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Largest number of addresses of a host name that one probe tries.
const MAX_ADDRESSES: usize = 32;
/// Longest wait for an address before the next one is tried beside it.
const NEXT_ADDRESS_DELAY: Duration = Duration::from_millis(250);

const REFUSED: Verdict = Verdict::Failed(ProbeFailure::Refused);
const NO_RESPONSE: Verdict = Verdict::Failed(ProbeFailure::NoResponse);
const UNKNOWN_HOST: Verdict = Verdict::Failed(ProbeFailure::UnknownHost);

/// Makes probes.
#[derive(Clone, Debug)]
pub struct Prober {
    destinations: Destinations,
    client: Option<reqwest::Client>,
}

/// Health check of a cluster, as operators set it.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Checker {
    r#type: String,
    path: Option<String>,
    /// Headers as `name:value`, separated by `|`.
    headers: Option<String>,
    expected_response_code: Option<u16>,
}

impl Prober {
    /// A prober that connects only to these addresses.
    pub fn new(destinations: Destinations) -> Self {
        let client = reqwest::Client::builder()
            .timeout(TIMEOUT)
            .redirect(Policy::none())
            .no_proxy()
            .pool_max_idle_per_host(0)
            .build();
        Prober {
            destinations,
            client: client.ok(),
        }
    }

    /// Makes a probe in a task of its own, and tells the node the result.
    pub fn start(&self, probe: Probe, exec: impl NodeDriver) {
        let prober = self.clone();
        tokio::spawn(async move {
            let verdict = prober.probe(&probe).await;
            exec.with_node(|node, turn| {
                node.persistent.probed(&probe.service, &probe.row, verdict, turn);
            });
        });
    }

    /// The addresses that may be probed.
    pub fn destinations(&self) -> &Destinations {
        &self.destinations
    }

    /// Whether an HTTP path responds with 200. `None` for a host name, and for an address that may not be probed.
    #[inline(never)]
    pub fn passes<'a>(&'a self, ip: &'a str, port: u16, path: &'a str) -> BoxFuture<'a, Option<bool>> {
        Box::pin(async move {
            let address = SocketAddr::new(as_ip(ip).filter(|ip| self.destinations.allow(*ip))?, port);
            let checker = Checker {
                path: Some(path.into()),
                ..Checker::default()
            };
            Some(self.ask(address, &checker, ip).await == Verdict::Healthy)
        })
    }

    async fn probe(&self, probe: &Probe) -> Verdict {
        self.probe_with(Resolver::for_instances(), probe).await
    }

    async fn probe_with(&self, resolver: &Resolver, probe: &Probe) -> Verdict {
        let settings = probe.settings.as_deref();
        let checker = Checker::of(settings);
        let Some(way) = checker.way() else {
            return Verdict::Unchecked;
        };
        let other_port = settings.filter(|s| !s.uses_instance_port).map(|s| s.check_port);
        let port = other_port.unwrap_or(probe.row.port);
        let mut ips = match look_up(resolver, &probe.row.ip).await {
            Ok(ips) => ips,
            Err(verdict) => return verdict,
        };
        ips.retain(|ip| self.destinations.allow(*ip));
        if ips.is_empty() {
            return Verdict::Unchecked;
        }
        let check = async |ip| match way {
            Way::Http => self.ask(SocketAddr::new(ip, port), &checker, &probe.row.ip).await,
            Way::Tcp => connect(SocketAddr::new(ip, port)).await,
        };
        let checks = ips
            .into_iter()
            .take(MAX_ADDRESSES)
            .map(|ip| check(ip).boxed())
            .collect();
        timeout(TIMEOUT, best_of(checks)).await.unwrap_or(NO_RESPONSE)
    }

    async fn ask(&self, address: SocketAddr, checker: &Checker, host: &str) -> Verdict {
        let Some(client) = &self.client else {
            return Verdict::Unchecked;
        };
        let path = checker
            .path
            .as_deref()
            .unwrap_or_default()
            .trim_start_matches('/');
        let mut headers: HeaderMap = checker.headers().flatten().collect();
        let host = match as_ip(host) {
            Some(_) => address.to_string(),
            None => format!("{host}:{}", address.port()),
        };
        if let Ok(host) = HeaderValue::from_str(&host) {
            headers.entry(HOST).or_insert(host);
        }
        let request = client.get(format!("http://{address}/{path}")).headers(headers);
        match request.send().await {
            Ok(answer) => {
                let status = answer.status().as_u16();
                match status == checker.expected_response_code.unwrap_or(200) {
                    true => Verdict::Healthy,
                    false => Verdict::Failed(ProbeFailure::Status(status)),
                }
            }
            Err(error) if error.is_connect() && !error.is_timeout() => REFUSED,
            Err(_) => NO_RESPONSE,
        }
    }
}

/// True when instances of a cluster with these settings are probed.
pub fn has_checks(settings: Option<&ClusterSettings>) -> bool {
    Checker::of(settings).way().is_some()
}

/// Why the settings of a health check cannot be used.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub enum BadChecker {
    /// A field has the wrong type.
    #[error("its path and its headers must be texts")]
    Field,
    /// A header cannot be sent.
    #[error("its headers must have the form name:value|name:value")]
    Header,
}

/// Checks that probes can read all of the JSON text of a health check.
///
/// # Errors
/// [`BadChecker`].
pub fn check_settings(text: &str) -> Result<(), BadChecker> {
    let checker: Checker = serde_json::from_str(text).map_err(|_| BadChecker::Field)?;
    let are_readable = checker.headers().all(|header| header.is_some());
    are_readable.then_some(()).ok_or(BadChecker::Header)
}

/// How an instance is probed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Way {
    Tcp,
    Http,
}

impl Checker {
    /// The check of a cluster. Text that cannot be read counts as no check, as in the details of the service.
    fn of(settings: Option<&ClusterSettings>) -> Self {
        settings.map_or_else(Checker::tcp, |settings| {
            serde_json::from_str(&settings.health_checker).unwrap_or_default()
        })
    }

    /// `None` when there is nothing to check.
    fn way(&self) -> Option<Way> {
        match self.r#type.as_str() {
            "HTTP" => Some(Way::Http),
            // Nodes have no accounts at databases, so they only look whether the port is open.
            "TCP" | "MYSQL" => Some(Way::Tcp),
            _ => None,
        }
    }

    fn tcp() -> Self {
        Checker {
            r#type: "TCP".into(),
            ..Checker::default()
        }
    }

    /// Each header of the probe; `None` for one that cannot be read.
    fn headers(&self) -> impl Iterator<Item = Option<(HeaderName, HeaderValue)>> {
        let pairs = self.headers.as_deref().unwrap_or_default().split('|');
        pairs.filter(|pair| !pair.trim().is_empty()).map(|pair| {
            let (name, value) = pair.split_once(':')?;
            let name = HeaderName::from_bytes(name.trim().as_bytes()).ok()?;
            Some((name, HeaderValue::from_bytes(value.trim().as_bytes()).ok()?))
        })
    }
}

/// Reads an IP address. Clients may write an IPv6 address in brackets.
fn as_ip(host: &str) -> Option<IpAddr> {
    without_brackets(host).parse().ok()
}

/// Runs the checks of the addresses of one host until one passes. The next begins when one fails or takes long, as clients
/// connect (RFC 8305), and all have begun after half the time of a probe.
async fn best_of(checks: Vec<BoxFuture<'_, Verdict>>) -> Verdict {
    let delay = NEXT_ADDRESS_DELAY.min(TIMEOUT / 2 / checks.len().max(1) as u32);
    let (mut waiting, mut running) = (checks.into_iter(), FuturesUnordered::new());
    let mut verdict = REFUSED;
    loop {
        running.extend(waiting.next());
        match timeout(delay, running.next()).await {
            Ok(Some(Verdict::Healthy)) => return Verdict::Healthy,
            // One address that may only be busy keeps the instance from failing at once.
            Ok(Some(other)) if other != REFUSED && verdict.is_refusal() => verdict = other,
            Ok(Some(_)) | Err(_) => {}
            Ok(None) => return verdict,
        }
    }
}

/// Finds the addresses of a host. Without one, returns the result of the probe. A late answer serves the next probe.
async fn look_up(resolver: &Resolver, host: &str) -> Result<Vec<IpAddr>, Verdict> {
    if let Some(ip) = as_ip(host) {
        return Ok(vec![ip]);
    }
    limits::check_address(host).map_err(|_| UNKNOWN_HOST)?;
    match timeout(TIMEOUT, resolver.look_up(host, 0)).await {
        Ok(Ok(found)) => Ok(found.iter().map(SocketAddr::ip).collect()),
        Ok(Err(error)) if error.is_final() => Err(UNKNOWN_HOST),
        _ => Err(Verdict::Skipped),
    }
}

async fn connect(address: SocketAddr) -> Verdict {
    match TcpStream::connect(address).await {
        Ok(_) => Verdict::Healthy,
        Err(error) if error.kind() == std::io::ErrorKind::ConnectionRefused => REFUSED,
        Err(_) => NO_RESPONSE,
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::sync::{Arc, Barrier};

    use rollcall_core::{Metadata, RowKey, ServiceKey};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    fn everywhere() -> Prober {
        Prober::new(Destinations::All)
    }

    fn probe(port: u16, checker: Option<&str>) -> Probe {
        let settings = checker.map(|checker| {
            Arc::new(ClusterSettings {
                health_checker: checker.into(),
                check_port: 1,
                uses_instance_port: true,
                metadata: Metadata::default(),
            })
        });
        Probe {
            service: ServiceKey::new("", "", "s"),
            row: RowKey {
                ip: "127.0.0.1".into(),
                port,
                cluster: "DEFAULT".into(),
            },
            settings,
        }
    }

    /// A server that answers every request with `status` and closes. Returns its port.
    async fn server(status: u16) -> u16 {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            while let Ok((mut socket, _)) = listener.accept().await {
                let mut head = vec![0; 4096];
                let n = socket.read(&mut head).await.unwrap_or_default();
                let asked = String::from_utf8_lossy(&head[..n]).into_owned();
                let is_right = asked.starts_with("GET /up HTTP/1.1\r\n") && asked.contains("x-a: b");
                let status = if is_right { status } else { 400 };
                let answer = format!("HTTP/1.1 {status} x\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
                let _ = socket.write_all(answer.as_bytes()).await;
            }
        });
        port
    }

    #[tokio::test]
    async fn a_port_that_accepts_is_healthy_and_one_that_refuses_is_not() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        for checker in [None, Some(r#"{"type":"TCP"}"#), Some(r#"{"type":"MYSQL"}"#)] {
            assert_eq!(everywhere().probe(&probe(port, checker)).await, Verdict::Healthy);
        }
        drop(listener);
        assert_eq!(everywhere().probe(&probe(port, None)).await, REFUSED);
        for checker in [r#"{"type":"NONE"}"#, "{", "{}"] {
            assert_eq!(
                everywhere().probe(&probe(port, Some(checker))).await,
                Verdict::Unchecked
            );
        }
    }

    #[tokio::test]
    async fn an_http_check_looks_at_the_status() {
        let checker = r#"{"type":"HTTP","path":"/up","headers":"x-a:b|broken"}"#;
        for (status, verdict) in [
            (200, Verdict::Healthy),
            (503, Verdict::Failed(ProbeFailure::Status(503))),
            (404, Verdict::Failed(ProbeFailure::Status(404))),
        ] {
            let port = server(status).await;
            assert_eq!(
                everywhere().probe(&probe(port, Some(checker))).await,
                verdict,
                "{status}"
            );
        }
        let expects = r#"{"type":"HTTP","path":"up","headers":"x-a:b","expectedResponseCode":204}"#;
        let port = server(204).await;
        assert_eq!(
            everywhere().probe(&probe(port, Some(expects))).await,
            Verdict::Healthy
        );
    }

    #[tokio::test(start_paused = true)]
    async fn silent_name_servers_hold_up_only_other_names() {
        let end = Arc::new(Barrier::new(2));
        let awaited = end.clone();
        let silent = Resolver::over(Box::new(move |_| {
            awaited.wait();
            Err(ErrorKind::TimedOut.into())
        }));
        assert_eq!(look_up(&silent, "db.test").await, Err(Verdict::Skipped));
        for host in ["127.0.0.1", "::1", "[::1]"] {
            assert!(look_up(&silent, host).await.unwrap()[0].is_loopback(), "{host}");
        }
        end.wait();
    }

    #[tokio::test]
    async fn only_a_name_that_does_not_exist_is_unhealthy() {
        let (system, empty) = (
            Resolver::for_instances(),
            Resolver::over(Box::new(|_| Err(ErrorKind::NotFound.into()))),
        );
        tokio::join!(system.prepare("localhost"), empty.prepare("db.test"));
        assert!(look_up(system, "localhost").await.unwrap()[0].is_loopback());
        assert_eq!(look_up(&empty, "db.test").await, Err(UNKNOWN_HOST));
        let failing = Resolver::over(Box::new(|_| Err(ErrorKind::TimedOut.into())));
        failing.prepare("db.test").await;
        assert_eq!(
            look_up(&failing, "db.test").await,
            Err(Verdict::Skipped),
            "SERVFAIL"
        );
    }

    #[tokio::test]
    async fn a_name_is_healthy_while_any_address_that_may_be_probed_listens() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut named = probe(listener.local_addr().unwrap().port(), None);
        named.row.ip = "db.test".into();
        let addresses = ["[::1]:0", "127.0.0.2:0", "127.0.0.1:0"].map(|it| it.parse().unwrap());
        let resolver = Resolver::over(Box::new(move |_| Ok(addresses.to_vec())));
        resolver.prepare("db.test").await;
        let only = |network: &str| {
            let networks = Some(vec![
                rollcall_platform::ip_network::Network::read(network).unwrap(),
            ]);
            Prober::new(Destinations::new(networks, [127, 0, 0, 1].into()))
        };
        assert_eq!(everywhere().probe_with(&resolver, &named).await, Verdict::Healthy);
        assert_eq!(only("127.0.0.2/32").probe_with(&resolver, &named).await, REFUSED);
        assert_eq!(
            only("127.0.0.3/32").probe_with(&resolver, &named).await,
            Verdict::Unchecked
        );
    }

    #[tokio::test(start_paused = true)]
    async fn silent_addresses_leave_time_for_the_last_one() {
        let silent = (1..MAX_ADDRESSES).map(|_| std::future::pending().boxed());
        let checks = silent.chain([async { Verdict::Healthy }.boxed()]).collect();
        assert_eq!(timeout(TIMEOUT, best_of(checks)).await, Ok(Verdict::Healthy));
    }

    #[tokio::test]
    async fn an_address_that_the_setting_leaves_out_is_not_probed() {
        let prober = Prober::new(Destinations::AllButLoopback);
        assert_eq!(
            prober.probe(&probe(server(200).await, None)).await,
            Verdict::Unchecked
        );
    }
}
