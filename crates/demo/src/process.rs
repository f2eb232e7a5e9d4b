//! What stands for the process of one instance: a client with its own connection, which registers, subscribes and listens.

use std::time::Duration;

use rollcall_client::{
    Client, ClientBuilder, ConfigName, ConfigWatch, Instance, Result, ServiceName, ServiceWatch,
};
use tokio::sync::watch;
use tokio::time::sleep;

use crate::services::{GROUP, Service};

/// Time for which an instance that comes and goes is there, and away. The first stay is short, so that the timeline soon
/// has something to show.
const FIRST_STAY: Duration = Duration::from_secs(4);
const STAY: Duration = Duration::from_secs(30);
const ABSENCE: Duration = Duration::from_secs(8);

/// All that is needed to start a process.
pub(crate) struct Launch {
    pub(crate) builder: ClientBuilder,
    pub(crate) namespace: &'static str,
    pub(crate) service: &'static Service,
    pub(crate) instance: Instance,
}

pub(crate) struct Process {
    client: Client,
    _services: Vec<ServiceWatch>,
    _configurations: Vec<ConfigWatch>,
}

impl Launch {
    pub(crate) async fn start(&self) -> Result<Process> {
        let service = self.service;
        let client = self
            .builder
            .clone()
            .namespace(self.namespace)
            .app_name(service.name)
            .transport(service.transport)
            .build()?;
        let (mut services, mut configurations) = (Vec::new(), Vec::new());
        for data_id in service.listens_to {
            configurations.push(client.watch_config(ConfigName::new(GROUP, data_id)).await?);
        }
        for name in service.subscriptions(self.namespace) {
            services.push(client.watch(ServiceName::new(GROUP, name)).await?);
        }
        client
            .register(ServiceName::new(GROUP, service.name), self.instance.clone())
            .await?
            .detach();
        Ok(Process {
            client,
            _services: services,
            _configurations: configurations,
        })
    }

    /// Ends the process and starts it again, in turn, until `closing` has no sender.
    pub(crate) async fn come_and_go(self, first: Process, mut closing: watch::Receiver<()>) -> Result<()> {
        let mut process = Some(first);
        let cycle = async {
            sleep(FIRST_STAY).await;
            loop {
                // During an outage either step may fail. The next round makes up for it.
                if let Some(process) = process.take() {
                    process.end().await.ok();
                }
                sleep(ABSENCE).await;
                process = self.start().await.ok();
                sleep(STAY).await;
            }
        };
        tokio::select! {
            () = cycle => {}
            _ = closing.changed() => {}
        }
        match process {
            Some(process) => process.end().await,
            None => Ok(()),
        }
    }
}

impl Process {
    /// Deregisters, and closes the connection.
    pub(crate) async fn end(self) -> Result<()> {
        self.client.shutdown().await
    }

    /// Runs until `closing` has no sender.
    pub(crate) async fn stay(self, mut closing: watch::Receiver<()>) -> Result<()> {
        closing.changed().await.ok();
        self.end().await
    }
}
