//! The nodes of one registry, Nacos or Rollcall, as a client sees them over HTTP.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{Http, Service};
use md5::{Digest, Md5};
use reqwest::Method;

use crate::ecosystem::steps::JVM_STARTS;

/// Names the configuration that both sides write, in the parameters of v1 and v3.
const LEDGER: [(&str, &str); 3] = [
    ("dataId", "ledger"),
    ("group", "MIGRATION"),
    ("groupName", "MIGRATION"),
];

pub(super) struct Side {
    pub(super) name: &'static str,
    /// `ip:port` of each node, with commas.
    pub(super) servers: String,
    pub(super) nodes: Vec<Http>,
    is_v3: bool,
}

impl Side {
    pub(super) async fn log_in(
        name: &'static str,
        servers: String,
        user: &str,
        password: &str,
    ) -> Result<Self> {
        let nodes = servers
            .split(',')
            .map(|address| Ok(Http::new(address.trim().parse()?)));
        let nodes: Vec<Http> = nodes.collect::<Result<_>>().context("want ip:port,...")?;
        let is_v3 = nodes[0].call("GET /nacos/v3/admin/core/state").await?.status != 404;
        let mut side = Side {
            name,
            servers,
            nodes,
            is_v3,
        };
        let login = try_eventually(JVM_STARTS, || async {
            let request = side.nodes[0].request(Method::POST, &side.path("auth/login", "auth/user/login"));
            side.nodes[0]
                .send(request.form(&[("username", user), ("password", password)]))
                .await?
                .json()
        })
        .await?;
        let token = login["accessToken"].as_str().context("no token")?;
        side.nodes = side.nodes.iter().map(|node| node.with_token(token)).collect();
        Ok(side)
    }

    fn path(&self, v1: &str, v3: &str) -> String {
        if self.is_v3 {
            format!("/nacos/v3/{v3}")
        } else {
            format!("/nacos/v1/{v1}")
        }
    }

    /// The addresses of the healthy instances.
    pub(super) async fn list(&self, node: &Http, service: &Service) -> Result<BTreeSet<String>> {
        let request = node.request(
            Method::GET,
            &self.path("ns/instance/list", "client/ns/instance/list"),
        );
        let query = [("serviceName", &service.name), ("groupName", &service.group)];
        let list = node.send(request.query(&query)).await?.json()?;
        let hosts = list[if self.is_v3 { "data" } else { "hosts" }]
            .as_array()
            .context("no list")?;
        let healthy = hosts.iter().filter(|host| host["healthy"] == true);
        Ok(healthy
            .map(|host| format!("{}:{}", host["ip"].as_str().unwrap_or_default(), host["port"]))
            .collect())
    }

    pub(super) async fn read_ledger(&self, node: &Http) -> Result<String> {
        let request = node.request(Method::GET, &self.path("cs/configs", "client/cs/config"));
        let reply = node.send(request.query(&LEDGER)).await?.with_status(200)?;
        match self.is_v3 {
            true => Ok(reply.json()?["data"]["content"]
                .as_str()
                .context("no content")?
                .into()),
            false => Ok(reply.text),
        }
    }

    /// With `former`, only if that is the present content.
    pub(super) async fn write_ledger(&self, node: &Http, former: Option<&str>, content: &str) -> Result<()> {
        let mut request = node.request(Method::POST, &self.path("cs/configs", "admin/cs/config"));
        if let Some(former) = former {
            request = request.header(
                "casMd5",
                format!("{:032x}", u128::from_be_bytes(Md5::digest(former).into())),
            );
        }
        let reply = node
            .send(request.query(&LEDGER).form(&[("content", content)]))
            .await?;
        ensure!(
            reply.text == "true" || reply.json()?["data"] == true,
            "not published"
        );
        Ok(())
    }
}
