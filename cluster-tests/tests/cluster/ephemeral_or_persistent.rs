//! A service is for ephemeral or for persistent instances. It refuses instances of the other kind.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Instance, Service, SharedCluster, eventually};
use reqwest::Method;
use serde_json::json;

static CLUSTER: SharedCluster = SharedCluster::while_used(3);

/// Waits until all nodes know a service without instances.
async fn listed(service: &Service) {
    let cluster = CLUSTER.get().await;
    eventually("the service is known everywhere", SOON, || async {
        for node in cluster.nodes() {
            node.http()
                .get_json(&format!("/nacos/v1/ns/service?serviceName={}", service.name))
                .await?;
        }
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn a_service_made_for_persistent_instances_refuses_others_at_every_node() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let service = Service::unique("persistent");
    cluster.node(0).http().create_service(&service, false).await?;
    listed(&service).await;
    let text = format!(
        "Current service {} is persistent service, can't register ephemeral instance. ",
        service.grouped()
    );
    let instance = Instance::at("10.8.0.1", 80);
    for node in cluster.nodes() {
        let http = node.http();
        http.register(&service, &instance).await?.refused(400, &text)?;
        let beat = instance.to_beat(&service).to_string();
        let mut params = service.to_params();
        params.push(("beat".into(), beat));
        http.query(Method::PUT, "/nacos/v1/ns/instance/beat", &params)
            .await?
            .refused(400, &text)?;
        let client = node.client().await?;
        for (kind, more) in [
            (
                "InstanceRequest",
                json!({"type": "registerInstance", "instance": instance.to_json()}),
            ),
            (
                "BatchInstanceRequest",
                json!({"type": "batchRegisterInstance", "instances": [instance.to_json()]}),
            ),
        ] {
            let answer = client.send_on(kind, &service, more).await?;
            ensure!(answer.message().contains(&text), "{answer:?}");
            answer.refused(400)?;
        }
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_service_with_ephemeral_instances_refuses_persistent_ones_at_every_node() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let (held, made) = (Service::unique("held"), Service::unique("made"));
    cluster.node(1).http().create_service(&made, true).await?;
    listed(&made).await;
    let instance = Instance::at("10.8.0.2", 80).patient();
    cluster.node(2).http().register(&held, &instance).await?.ok()?;
    cluster.eventually_listed(&held, &["10.8.0.2:80"]).await;
    for (node, service) in cluster
        .nodes()
        .iter()
        .flat_map(|node| [(node, &held), (node, &made)])
    {
        let text = format!(
            "Current service {} is ephemeral service, can't register persistent instance. ",
            service.grouped()
        );
        let mut params = service.to_params();
        for (name, value) in [("ip", "10.8.0.3"), ("port", "80"), ("ephemeral", "false")] {
            params.push((name.into(), value.into()));
        }
        node.http()
            .query(Method::POST, "/nacos/v1/ns/instance", &params)
            .await?
            .refused(400, &text)?;
        let client = node.client().await?;
        let more = json!({"type": "registerInstance", "instance": instance.to_json()});
        let answer = client.send_on("PersistentInstanceRequest", service, more).await?;
        ensure!(answer.message().contains(&text), "{answer:?}");
        answer.refused(400)?;
    }
    // Changing the settings of the service does not change its kind.
    let mut params = held.to_params();
    params.push(("protectThreshold".into(), "0.5".into()));
    let http = cluster.node(0).http();
    http.query(Method::PUT, "/nacos/v1/ns/service", &params)
        .await?
        .ok()?;
    let removed = http.deregister(&held, &instance).await?;
    removed.ok()?;
    cluster.eventually_listed(&held, &[] as &[&str]).await;
    http.register(&held, &instance).await?.ok()
}
