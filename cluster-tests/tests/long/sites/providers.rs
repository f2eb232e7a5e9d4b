//! The providers of one service at one site.

use anyhow::Result;
use cluster_tests::two_sites::DataCentre;
use cluster_tests::{Instance, SdkClient, Service};

/// One provider for each node. They move when their node stops, and end with the value.
pub(super) struct Providers {
    pub(super) service: Service,
    pub(super) addresses: Vec<String>,
    _clients: Vec<SdkClient>,
}

impl Providers {
    pub(super) async fn start(site: &DataCentre, service: Service, first_port: u16) -> Result<Self> {
        let mut addresses = Vec::new();
        let mut clients = Vec::new();
        for (node, port) in (0..site.cluster.nodes().len()).zip(first_port..) {
            let client = site.sdk_client(node).await;
            let instance = instance(port);
            Box::pin(client.register(&service, &instance)).await?;
            addresses.push(instance.address());
            clients.push(client);
        }
        Ok(Providers {
            service,
            addresses,
            _clients: clients,
        })
    }
}

/// Instances differ only in their ports: 7000 and above at east, 9000 and above at west. Nobody calls them.
pub(super) fn instance(port: u16) -> Instance {
    Instance::at("127.0.0.1", port)
}
