//! Long lists come as gzip, and the limit for responses applies to their unpacked form.

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, Instance, Service};
use rollcall_client::Error;

use crate::support::{in_both_transports, patient, sees};

#[tokio::test]
async fn long_lists_are_read_as_gzip_up_to_the_limit() -> Result<()> {
    in_both_transports(async |transport| {
        let cluster = Cluster::start(1).await;
        let (node, service) = (cluster.node(0), Service::new("orders"));
        let (provider, server) = (node.client().await?, node.http_address().to_string());
        let register = async |n_instances: u16| {
            let instances = Vec::from_iter((1..=n_instances).map(|port| Instance::at("127.0.0.1", port)));
            provider.batch(&service, &instances).await?;
            anyhow::Ok(Vec::from_iter(1..=n_instances))
        };
        let ports = register(200).await?;
        let client = patient(&server, transport).build()?;
        let mut watch = client.watch("orders").await?;
        sees(&mut watch, &ports).await?;
        ensure!(node.http().metric("rollcall_compressed_lists_total").await? > 0.0);
        sees(&mut watch, &register(100).await?).await?;

        // The list has 34 KB, and less than 4 KB on the wire.
        let modest = patient(&server, transport).max_response_bytes(20_000).build()?;
        let refused = modest.instances("orders").await;
        ensure!(matches!(refused, Err(Error::BadResponse { .. })), "{refused:?}");
        Ok(())
    })
    .await
}
