//! The official Python SDKs in the layouts that users have. A bad value reaches one process of an application and is taken
//! back, or the start is refused. A good value arrives while a node restarts.

use std::net::SocketAddr;

use anyhow::{Result, ensure};
use cluster_tests::daemon::{Daemon, nginx_stream_module};
use cluster_tests::{Cluster, ClusterBuilder, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use super::fleet::{Fleet, processes, servers};
use super::{CONFIGURATION, PATIENCE, ROLLOUT, act, is_moving, nodes, planned, stops_as, until};
use crate::api::Api;
use crate::dns::programs::beside;

/// A cluster with running processes.
struct Site {
    cluster: Cluster,
    api: Api,
    fleet: Fleet,
    n_processes: usize,
    /// The version of the formal release, and its content.
    formal: (Value, &'static str),
    health_path: &'static str,
    /// The causes for which a good value may pause.
    resumed: &'static [&'static str],
}

impl Site {
    async fn start(protocol: &str, layout: impl FnOnce(&Cluster) -> Result<Vec<Value>>) -> Result<Self> {
        let (cluster, api) = nodes(Cluster::builder(3)).await?;
        let (servers, all) = (servers(&cluster), layout(&cluster)?);
        Site::of(cluster, api, protocol, &servers, &all).await
    }

    async fn of(cluster: Cluster, api: Api, protocol: &str, servers: &str, all: &[Value]) -> Result<Self> {
        let formal = api.get(CONFIGURATION).await.ok();
        let site = Site {
            fleet: Fleet::start(protocol, servers, all).await?,
            n_processes: all.len(),
            formal: formal.map_or((json!("0"), "absent"), |found| (found["version"].clone(), "old")),
            health_path: "/health",
            resumed: &[],
            cluster,
            api,
        };
        site.settles(all).await;
        Ok(site)
    }

    /// Waits until these processes listen and have registered, and no others.
    async fn settles(&self, all: &[Value]) {
        let n_instances = all.iter().filter(|process| process["service"] != "").count();
        eventually("the processes", PATIENCE, || async {
            let preview = self
                .api
                .post("rollout/preview?name=orders.txt", json!({}))
                .await?;
            let overview = self.api.get("overview").await?;
            let healthy = &overview["counts"]["instances"]["healthy"];
            ensure!(
                preview["listeners"] == all.len() && healthy == n_instances,
                "{preview} {healthy}"
            );
            Ok(())
        })
        .await;
        self.cluster.equal(PATIENCE).await;
    }

    async fn begin(&self, content: &str, wait: &str) -> Result<Value> {
        let plan = json!({"steps": ["1", "50%"], "wait": wait, "healthPath": self.health_path});
        let body = json!({"content": content, "baseVersion": self.formal.0, "plan": plan});
        self.api.post(ROLLOUT, body).await
    }

    /// Rolls out a content that harms `victim`, which must stop for one of these causes.
    async fn stops(&self, content: &str, victim: &str, causes: &[&str]) -> Result<Value> {
        self.begin(content, "5s").await?;
        let rollout = until(&self.api, |rollout| !is_moving(rollout)).await;
        ensure!(
            causes.iter().any(|cause| rollout["finding"]["cause"] == *cause),
            "{rollout}"
        );
        match rollout["finding"]["cause"] == "noSignal" {
            true => drop(act(&self.api, "abort").await?),
            false => ensure!(rollout["state"] == "withdrawn", "{rollout}"),
        }
        self.fleet
            .have(self.formal.1, self.n_processes - usize::from(content == "exit"))
            .await;
        let reached = self.fleet.reached(content)?;
        ensure!(
            reached.iter().filter(|name| name.starts_with(victim)).count() == 1,
            "{reached:?}"
        );
        Ok(rollout)
    }

    async fn ends(&self, victim: &str) -> Result<Value> {
        self.stops(
            "exit",
            victim,
            &["connectionClosed", "listenerEnded", "silent", "healthPath"],
        )
        .await
    }

    async fn arrives_while_a_node_restarts(&mut self) -> Result<()> {
        self.begin("good", "2s").await?;
        self.fleet.meets("good").await;
        // That of the chosen listener, if it has a connection.
        let listeners = self.api.all("configuration/listeners?name=orders.txt").await?;
        let chosen = listeners.iter().find(|listener| listener["state"] == "gray");
        let mut nodes = self.cluster.nodes().iter();
        let node = nodes.find(|node| chosen.is_none_or(|chosen| chosen["node"] == node.address()));
        node.into_iter().for_each(|node| node.restart());
        self.cluster.ready().await;
        self.finishes().await
    }

    async fn finishes(&mut self) -> Result<()> {
        loop {
            let rollout = until(&self.api, |rollout| !is_moving(rollout)).await;
            if rollout["state"] == "promoted" {
                break;
            }
            ensure!(
                self.resumed
                    .iter()
                    .any(|cause| rollout["finding"]["cause"] == *cause),
                "{rollout}"
            );
            act(&self.api, "resume").await?;
        }
        self.fleet.have("good", self.n_processes).await;
        self.formal = (self.api.get(CONFIGURATION).await?["version"].take(), "good");
        Ok(())
    }

    async fn takes_only_the_good_value(&mut self) -> Result<Value> {
        self.stops("sick", "web", &["healthPath"]).await?;
        self.arrives_while_a_node_restarts().await?;
        self.ends("web").await
    }

    async fn is_refused(&self) -> Result<()> {
        let body = planned(&self.api, "exit", json!({})).await?;
        let response = self.api.call(Method::POST, ROLLOUT, Some(body)).await?;
        response.refused(409, &format!("all {} listeners share", self.n_processes))?;
        ensure!(self.api.get(CONFIGURATION).await?["gray"] == json!([]));
        Ok(())
    }
}

fn web(cluster: &Cluster) -> Result<Vec<Value>> {
    processes(cluster, "web", 100, 4)
}

fn with(mut all: Vec<Value>, field: &str, value: Value) -> Vec<Value> {
    all.iter_mut().for_each(|process| process[field] = value.clone());
    all
}

async fn an_address_each(protocol: &str) -> Result<()> {
    Site::start(protocol, web)
        .await?
        .takes_only_the_good_value()
        .await
        .map(drop)
}

async fn one_host(protocol: &str) -> Result<()> {
    let layout = |cluster: &Cluster| {
        let host = json!(beside(cluster, 100)?);
        Ok(with(
            with(processes(cluster, "web", 100, 6)?, "ip", host.clone()),
            "host",
            host,
        ))
    };
    let mut site = Site::start(protocol, layout).await?;
    match protocol {
        "grpc" => site.takes_only_the_good_value().await.map(drop),
        _ => site.is_refused().await,
    }
}

/// Four processes behind nginx, whose address is 127.0.0.1 for the nodes.
async fn through_nginx(protocol: &str, builder: ClusterBuilder) -> Result<(Daemon, Site)> {
    let (cluster, api) = nodes(builder).await?;
    let [http, grpc] = [8848, 9848].map(|port| beside(&cluster, 80).map(|ip| SocketAddr::new(ip, port)));
    let (http, grpc) = (http?, grpc?);
    let upstream = |port| {
        let nodes = cluster.nodes().iter();
        String::from_iter(nodes.map(|node| format!("server {}:{port};", node.http_address().ip())))
    };
    let paths =
        ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|name| format!("{name}_temp_path {name};"));
    let settings = format!(
        "load_module {}; daemon off; master_process off; pid pid; error_log stderr crit; events {{}}
         stream {{ upstream nodes {{ {} }} server {{ listen {grpc}; proxy_pass nodes; proxy_bind 127.0.0.1; }} }}
         http {{ access_log off; {} upstream nodes {{ {} }} server {{ listen {http}; location / {{
           proxy_pass http://nodes; proxy_bind 127.0.0.1; proxy_set_header X-Forwarded-For $remote_addr; }} }} }}",
        nginx_stream_module().await?.display(),
        upstream(9848),
        paths.concat(),
        upstream(8848),
    );
    let nginx = Daemon::start("nginx", &["-p", ".", "-e", "stderr", "-c"], &settings, http).await?;
    let all = web(&cluster)?;
    Ok((
        nginx,
        Site::of(cluster, api, protocol, &http.to_string(), &all).await?,
    ))
}

async fn behind_nginx(protocol: &str) -> Result<()> {
    let builder = match protocol {
        "grpc" => Cluster::builder(3),
        _ => {
            through_nginx(protocol, Cluster::builder(1))
                .await?
                .1
                .is_refused()
                .await?;
            Cluster::builder(3).flag("--trusted-proxies", "127.0.0.1")
        }
    };
    let (_nginx, mut site) = through_nginx(protocol, builder).await?;
    site.takes_only_the_good_value().await.map(drop)
}

/// Containers with published ports. Over gRPC they state one address. A long poll says nothing about its instance.
async fn inner_addresses(protocol: &str) -> Result<()> {
    let layout = |cluster: &Cluster| {
        let mut all = web(cluster)?;
        for (process, number) in all.iter_mut().zip(200..) {
            process["ip"] = json!(beside(cluster, if protocol == "grpc" { 200 } else { number })?);
        }
        Ok(all)
    };
    let mut site = Site::start(protocol, layout).await?;
    if protocol == "grpc" {
        return site.takes_only_the_good_value().await.map(drop);
    }
    (site.health_path, site.resumed) = ("", &["noSignal"]);
    site.arrives_while_a_node_restarts().await?;
    site.ends("web").await.map(drop)
}

async fn several_applications(protocol: &str) -> Result<()> {
    let layout = |cluster: &Cluster| {
        let billing = with(
            processes(cluster, "billing", 110, 3)?,
            "path",
            json!("/billing/health"),
        );
        Ok([with(web(cluster)?, "robust", json!(true)), billing].concat())
    };
    let mut site = Site::start(protocol, layout).await?;
    site.resumed = &["noSignal"];
    site.stops("sick", "billing", &["noSignal"]).await?;
    site.arrives_while_a_node_restarts().await?;
    site.ends("billing").await.map(drop)
}

async fn workers_that_register_nothing(protocol: &str) -> Result<()> {
    let layout = |cluster: &Cluster| {
        Ok([
            with(web(cluster)?, "robust", json!(true)),
            processes(cluster, "worker", 110, 3)?,
        ]
        .concat())
    };
    let mut site = Site::start(protocol, layout).await?;
    site.resumed = &["noSignal"];
    site.arrives_while_a_node_restarts().await?;
    site.stops("exit", "worker", &["listenerEnded"]).await.map(drop)
}

async fn a_common_database(protocol: &str) -> Result<()> {
    let mut site = Site::start(protocol, web).await?;
    site.stops("drain", "web", &["healthPath"]).await?;
    site.arrives_while_a_node_restarts().await
}

async fn a_new_configuration(protocol: &str) -> Result<()> {
    let cluster = Cluster::start(3).await;
    cluster.all_vote().await;
    let (api, servers, all) = (Api::of(cluster.node(0)), servers(&cluster), web(&cluster)?);
    let mut site = Site::of(cluster, api, protocol, &servers, &all).await?;
    site.stops("sick", "web", &["healthPath"]).await?;
    site.api
        .refused(Method::GET, CONFIGURATION, None, 404, "notFound")
        .await?;
    site.arrives_while_a_node_restarts().await
}

async fn a_rolling_deployment(protocol: &str) -> Result<()> {
    let mut site = Site::start(protocol, web).await?;
    site.begin("good", "10s").await?;
    site.fleet.meets("good").await;
    // The first step must outlast the start of the new processes.
    act(&site.api, "pause").await?;
    let all = processes(&site.cluster, "web", 120, 4)?;
    let mut former = std::mem::replace(
        &mut site.fleet,
        Fleet::start(protocol, &servers(&site.cluster), &all).await?,
    );
    site.fleet.have("old", 4).await;
    act(&site.api, "resume").await?;
    former.shut_down();
    let paused = stops_as(&site.api, "paused").await?;
    ensure!(
        paused["finding"]["cause"] == "deregistered" && paused["heldBack"] == true,
        "{paused}"
    );
    ensure!(site.fleet.reached("good")?.is_empty());
    act(&site.api, "resume").await?;
    site.finishes().await
}

macro_rules! with_both_sdks {
    ($($layout:ident),*) => {$(
        mod $layout {
            #[tokio::test]
            async fn over_grpc() -> anyhow::Result<()> {
                super::$layout("grpc").await
            }

            #[tokio::test]
            async fn with_long_polls() -> anyhow::Result<()> {
                super::$layout("http").await
            }
        }
    )*};
}

with_both_sdks!(
    an_address_each,
    one_host,
    behind_nginx,
    inner_addresses,
    several_applications,
    workers_that_register_nothing,
    a_common_database,
    a_new_configuration,
    a_rolling_deployment
);
