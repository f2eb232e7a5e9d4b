//! A Spring application behind a real proxy. `status` names one that balances gRPC calls, and none that passes TCP on.

use std::net::SocketAddr;

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::daemon::Daemon;
use cluster_tests::{Cluster, Service, eventually};

use crate::ecosystem::app::{App, Site};
use crate::ecosystem::configurations::publish;
use crate::ecosystem::rollouts::watched;
use crate::ecosystem::steps::{JVM_STARTS, has_no_problems};

struct Proxied {
    app: App,
    _haproxy: Daemon,
    site: Site,
    cluster: Cluster,
}

impl Proxied {
    /// `mode` has the lines for HAProxy's gRPC port, and `protocol` the option for both of its sides.
    async fn start(n_nodes: usize, mode: &str, protocol: &str) -> Result<Self> {
        let cluster = Cluster::start(n_nodes).await;
        let mut site = Site::beside(&cluster, "spring").await?;
        publish(
            &cluster.node(0).http(),
            "DEFAULT_GROUP",
            "watched.properties",
            "mode=old",
        )
        .await;
        let front = SocketAddr::from((site.ip(80), 9848));
        let mut settings = format!(
            "global\n maxconn 100\n nbthread 1\n\
             listen grpc\n {mode}\n balance roundrobin\n bind {front} {protocol}\n\
             timeout connect 3s\n timeout client 10m\n timeout server 10m\n"
        );
        for (number, node) in cluster.nodes().iter().enumerate() {
            settings += &format!(" server n{number} {} {protocol}\n", node.grpc_address());
        }
        let _haproxy = Daemon::start("haproxy", &["-db", "-f"], &settings, front).await?;
        site.use_servers(&format!("{}:8848", front.ip()));
        let app = watched(&site, (101, 8080))?;
        Ok(Proxied {
            app,
            _haproxy,
            site,
            cluster,
        })
    }

    async fn status_names(&self, sign: &str) {
        eventually("the cause and the remedy", JVM_STARTS, || async {
            let status = rollcall(self.cluster.node(0), &["status"]).await?.ok()?;
            ensure!(
                status.contains(sign) && status.contains("pass the gRPC port on as TCP"),
                "{status}"
            );
            println!("{status}");
            Ok(())
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_proxy_that_splits_a_connection_is_named() -> Result<()> {
    let proxied = Proxied::start(3, "mode http", "proto h2").await?;
    proxied
        .status_names("do not use the connection of its stream")
        .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_proxy_that_shares_a_connection_is_named() -> Result<()> {
    let proxied = Proxied::start(1, "mode http\n http-reuse always", "proto h2").await?;
    proxied.status_names("several clients share one connection").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_proxy_for_tcp_is_not_reported() -> Result<()> {
    let proxied = Proxied::start(3, "mode tcp", "").await?;
    let (cluster, service) = (&proxied.cluster, Service::new("watched"));
    let address = format!("{}:8080", proxied.site.ip(101));
    cluster
        .eventually_list(&service, JVM_STARTS, |list| list.expect(&[&address]))
        .await;
    has_no_problems(cluster).await;
    // Streams are also judged at their end.
    proxied.app.kill();
    cluster
        .eventually_list(&service, JVM_STARTS, |list| list.expect(&[""; 0]))
        .await;
    for node in cluster.nodes() {
        assert_eq!(node.http().metric("rollcall_grpc_proxy_faults_total").await?, 0.0);
    }
    Ok(())
}
