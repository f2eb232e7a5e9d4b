//! A Nacos, three nodes, and gRPC clients for both.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::client::merged;
use cluster_tests::connection::payload;
use cluster_tests::{Client, Cluster, Http, Instance, List, Service, eventually};
use reqwest::Method;
use serde_json::{Value, json};

pub(super) const PATIENCE: Duration = Duration::from_mins(1);

pub(super) struct Sides {
    pub(super) cluster: Cluster,
    nacos_grpc: SocketAddr,
    token: String,
    /// The body that starts the bridge.
    bridge: Value,
}

impl Sides {
    /// Starts the nodes, without a bridge. They take longer metadata than Nacos.
    pub(super) async fn start() -> Result<Self> {
        let nodes = std::env::var("NACOS_ADDRESSES")
            .context("set NACOS_ADDRESSES, see cluster-tests/ecosystem/README.md")?;
        let first = nodes.split(',').next().unwrap_or_default();
        let address = tokio::net::lookup_host(first)
            .await?
            .next()
            .context("no address")?;
        let (mut bridge, mut token) = (json!({"nodes": [format!("http://{first}/nacos")]}), String::new());
        if let Ok(file) = std::env::var("NACOS_PASSWORD_FILE") {
            let user = std::env::var("NACOS_USER").unwrap_or("nacos".into());
            let password = std::fs::read_to_string(file)?;
            let login = Http::new(address).log_in(&user, password.trim()).await?.json()?;
            token = login["accessToken"].as_str().context("no token")?.into();
            bridge = merged(
                bridge,
                json!({"user": user, "password": password.trim(), "allowOpenAccess": true}),
            );
        }
        let cluster = Cluster::builder(3).flag("--metadata-limit", "4096").start().await;
        cluster.all_vote().await;
        Ok(Sides {
            cluster,
            nacos_grpc: SocketAddr::new(address.ip(), address.port() + 1000),
            token,
            bridge,
        })
    }

    /// Calls the native API of the first node.
    pub(super) async fn call(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Value> {
        let http = self.cluster.node(0).operator();
        let request = http
            .request(method, &format!("/rollcall/v1/{path}"))
            .timeout(PATIENCE);
        http.send(body.into_iter().fold(request, reqwest::RequestBuilder::json))
            .await?
            .json()
    }

    pub(super) async fn start_bridge(&self) -> Result<()> {
        self.call(Method::POST, "bridge", Some(&self.bridge))
            .await
            .map(drop)
    }

    /// The sum of a metric over the nodes.
    pub(super) async fn metric(&self, name: &str) -> Result<usize> {
        let mut sum = 0;
        for node in self.cluster.running() {
            sum += node.http().metric(name).await? as usize;
        }
        Ok(sum)
    }

    pub(super) async fn at_nacos(&self) -> Result<Caller> {
        Caller::connect(self.nacos_grpc, &self.token).await
    }

    pub(super) async fn at_rollcall(&self, node: usize) -> Result<Caller> {
        Caller::connect(self.cluster.node(node).grpc_address(), "").await
    }
}

/// A client with a token and with health checks, without which Nacos may drop it.
pub(super) struct Caller {
    pub(super) client: Arc<Client>,
    token: String,
}

impl Caller {
    async fn connect(address: SocketAddr, token: &str) -> Result<Self> {
        let client = Arc::new(Client::connect(address).await?);
        let checked = Arc::downgrade(&client);
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(Duration::from_secs(5)).await;
                let Some(client) = checked.upgrade() else { return };
                client.send("HealthCheckRequest", &json!({})).await.ok();
            }
        });
        Ok(Caller {
            client,
            token: token.into(),
        })
    }

    async fn send(&self, kind: &str, service: &Service, more: Value) -> Result<Value> {
        let mut payload = payload(kind, &merged(service.to_json(), more));
        payload
            .metadata
            .get_or_insert_default()
            .headers
            .insert("accessToken".into(), self.token.clone());
        let answer = tokio::time::timeout(PATIENCE, self.client.connection().call(payload)).await??;
        Ok(answer.accepted()?.body)
    }

    pub(super) async fn batch(&self, service: &Service, instances: &[Instance]) -> Result<()> {
        let instances: Vec<_> = instances.iter().map(Instance::to_json).collect();
        let fields = json!({"type": "batchRegisterInstance", "instances": instances});
        self.send("BatchInstanceRequest", service, fields).await.map(drop)
    }

    pub(super) async fn write_persistent(
        &self,
        operation: &str,
        service: &Service,
        instance: &Instance,
    ) -> Result<()> {
        let fields =
            json!({"type": operation, "instance": merged(instance.to_json(), json!({"ephemeral": false}))});
        self.send("PersistentInstanceRequest", service, fields)
            .await
            .map(drop)
    }

    pub(super) async fn subscribe(&self, service: &Service) -> Result<()> {
        self.send(
            "SubscribeServiceRequest",
            service,
            json!({"subscribe": true, "clusters": ""}),
        )
        .await
        .map(drop)
    }

    pub(super) async fn list(&self, service: &Service) -> Result<List> {
        List::from_json(self.send("ServiceQueryRequest", service, json!({})).await?["serviceInfo"].take())
    }

    /// Checks that the list has just these ports, each once.
    pub(super) async fn lists(&self, service: &Service, ports: &[u16]) -> Result<()> {
        let mut found: Vec<_> = self
            .list(service)
            .await?
            .hosts
            .iter()
            .map(|host| host.port)
            .collect();
        found.sort_unstable();
        ensure!(
            found == ports,
            "{} has {found:?}, not {ports:?}",
            service.grouped()
        );
        Ok(())
    }

    pub(super) async fn eventually_lists(&self, service: &Service, ports: &[u16]) {
        eventually("the list", PATIENCE, || self.lists(service, ports)).await;
    }
}

/// An instance with metadata.
pub(super) fn provider(port: u16) -> Instance {
    Instance::at("127.0.0.1", port)
        .meta("zone", "a")
        .meta("version", "2")
}
