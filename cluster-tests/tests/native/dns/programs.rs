//! Runs dig, resolvers and proxies, with the settings in `docs/use/dns.md`. All addresses in their settings are on loopback.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use anyhow::{Context, Result, bail, ensure};
use cluster_tests::daemon::{Daemon, program};
use cluster_tests::{Cluster, binary};

use super::dns_address;
use crate::cli::manual::blocks;

/// A free address in the loopback network of the cluster, for `host` from 10 to 250.
pub(crate) fn beside(cluster: &Cluster, host: u8) -> Result<IpAddr> {
    match cluster.node(0).http_address().ip() {
        IpAddr::V4(ip) if ip.is_loopback() => {
            Ok(Ipv4Addr::from_bits(ip.to_bits() & !0xFF | u32::from(host)).into())
        }
        ip => bail!("the cluster is at {ip}"),
    }
}

/// What dig has got.
#[derive(Debug)]
pub(super) struct Dug {
    pub(super) status: String,
    /// The data of the answers, sorted.
    pub(super) answers: Vec<String>,
    pub(super) output: String,
}

impl Dug {
    pub(super) fn expect(&self, status: &str, answers: &[&str]) -> Result<()> {
        ensure!(
            self.status == status && self.answers == answers,
            "{}",
            self.output
        );
        Ok(())
    }
}

/// Asks `server` with dig. `question` is a name, and perhaps a type and options.
pub(super) async fn dig(server: SocketAddr, question: &str) -> Result<Dug> {
    ensure!(server.ip().is_loopback());
    let mut dig = program("dig").await?;
    dig.args([
        "-r",
        &format!("@{}", server.ip()),
        "-p",
        &server.port().to_string(),
    ]);
    dig.args(["+tries=1", "+noall", "+comments", "+answer"])
        .args(question.split(' '));
    let output = String::from_utf8(binary::output(dig).await?.stdout)?;
    let (_, rest) = output
        .rsplit_once("status: ")
        .with_context(|| format!("no response: {output}"))?;
    let records = output
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with(';'));
    let data = |line: &str| line.split_whitespace().skip(4).collect::<Vec<_>>().join(" ");
    let mut answers: Vec<_> = records.map(data).collect();
    answers.sort();
    let status = rest.split(',').next().unwrap_or_default().to_owned();
    Ok(Dug {
        status,
        answers,
        output,
    })
}

/// The settings of a program in `docs/use/dns.md`, for the nodes of this cluster and with these replacements.
pub(super) fn documented(language: &str, cluster: &Cluster, replacements: &[(&str, &str)]) -> Result<String> {
    let mut text = blocks("docs/use/dns.md", language)?.concat();
    for (number, node) in (1..=3).zip(cluster.nodes().iter().cycle()) {
        text = text.replace(&format!("10.0.0.{number}"), &dns_address(node).ip().to_string());
    }
    for (old, new) in replacements {
        ensure!(text.contains(old), "no {old} in {text}");
        text = text.replace(old, new);
    }
    let words = text.split(|c: char| !c.is_ascii_digit() && c != '.');
    let mut addresses = words.filter_map(|word| word.parse::<Ipv4Addr>().ok());
    ensure!(!text.is_empty() && addresses.all(|ip| ip.is_loopback()), "{text}");
    Ok(text)
}

/// Starts unbound with strict QNAME minimisation and random case. It refuses all names outside the zone, and sends only
/// from a loopback address, which reaches no other machine.
pub(super) async fn unbound(cluster: &Cluster) -> Result<(Daemon, SocketAddr)> {
    let ip = beside(cluster, 53)?;
    let settings = format!(
        "server:\n interface: {ip}@5353\n outgoing-interface: {ip}\n do-ip6: no\n do-not-query-localhost: no\n\
         username: \"\"\n chroot: \"\"\n directory: \"\"\n pidfile: \"\"\n use-syslog: no\n\
         qname-minimisation-strict: yes\n use-caps-for-id: yes\n private-address: 10.0.0.0/8\n\
         local-zone: \".\" refuse\n local-zone: \"nacos.\" transparent\n\
         stub-zone:\n name: \".\"\n stub-addr: {ip}@9\n{}",
        documented("unbound", cluster, &[])?
    );
    let address = SocketAddr::new(ip, 5353);
    Ok((
        Daemon::start("unbound", &["-d", "-c"], &settings, address).await?,
        address,
    ))
}
