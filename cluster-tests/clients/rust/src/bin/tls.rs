//! Scenarios over TLS. A program of its own, because the client speaks only TLS when it is built with that feature.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use nacos_sdk::api::config::ConfigServiceBuilder;
use nacos_sdk::api::naming::{NamingChangeEvent, NamingEventListener, NamingServiceBuilder, ServiceInstance};
use nacos_sdk::api::props::ClientProps;
use tokio::sync::Notify;
use tokio::time::timeout;

const NAME: &str = "rust-tls";
const GROUP: &str = "DEFAULT_GROUP";
const PATIENCE: Duration = Duration::from_secs(30);

/// Is notified of a list with an instance.
struct Listed(Notify);

impl NamingEventListener for Listed {
    fn event(&self, event: Arc<NamingChangeEvent>) {
        if event.instances.as_ref().is_some_and(|all| !all.is_empty()) {
            self.0.notify_one();
        }
    }
}

#[tokio::main]
async fn main() -> Result<()> {
    let servers = std::env::args().nth(1).unwrap_or_default();
    let (first, second) = servers.split_once(',').context("usage: tls SERVER,SERVER")?;
    timeout(PATIENCE, naming(first, second)).await??;
    println!("ok tls_naming");
    timeout(PATIENCE, config(first)).await??;
    println!("ok tls_config");
    // Does not wait for tasks of the client.
    std::process::exit(0);
}

fn at(server: &str) -> ClientProps {
    ClientProps::new()
        .server_addr(server)
        .namespace("public")
        .auth_username("nacos")
        .auth_password(std::env::var("ADMIN_PASSWORD").unwrap_or_default())
}

async fn naming(first: &str, second: &str) -> Result<()> {
    let provider = NamingServiceBuilder::new(at(first))
        .enable_auth_plugin_http()
        .build()
        .await?;
    let consumer = NamingServiceBuilder::new(at(second))
        .enable_auth_plugin_http()
        .build()
        .await?;
    let listed = Arc::new(Listed(Notify::new()));
    consumer
        .subscribe(NAME.into(), Some(GROUP.into()), Vec::new(), listed.clone())
        .await?;
    let instance = ServiceInstance {
        ip: "10.9.0.1".into(),
        port: 8080,
        ..ServiceInstance::default()
    };
    provider
        .register_instance(NAME.into(), Some(GROUP.into()), instance)
        .await?;
    listed.0.notified().await;
    Ok(())
}

async fn config(server: &str) -> Result<()> {
    let (client, text) = (
        ConfigServiceBuilder::new(at(server))
            .enable_auth_plugin_http()
            .build()
            .await?,
        "text".repeat(50_000),
    );
    ensure!(
        client
            .publish_config(NAME.into(), GROUP.into(), text.clone(), None)
            .await?
    );
    ensure!(*client.get_config(NAME.into(), GROUP.into()).await?.content() == text);
    Ok(())
}
