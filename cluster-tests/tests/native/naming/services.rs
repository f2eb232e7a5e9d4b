//! Services with their settings, and persistent instances.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Instance, Service, eventually};
use reqwest::Method;
use serde_json::json;

use super::tools::{lines, named, patch};
use crate::api::{Api, OPEN};

#[tokio::test]
async fn a_service_is_created_set_up_filled_and_removed() -> Result<()> {
    let (cluster, service) = (OPEN.get().await, Service::unique("database"));
    cluster.all_vote().await;
    let (api, name) = (Api::of(cluster.node(0)), named(&service));
    let (path, instance) = (format!("service?{name}"), format!("instance?{name}"));
    api.refused(Method::GET, &path, None, 404, "notFound").await?;
    let created = api
        .post(&path, json!({"persistent": true, "metadata": {"team": "a"}}))
        .await?;
    ensure!(
        created["state"] == "empty" && created["persistent"] == true,
        "{created}"
    );
    api.refused(Method::POST, &path, Some(json!({})), 409, "conflict")
        .await?;
    patch(&api, &path, json!({"protectThreshold": 0.25})).await?;
    let check =
        json!({"kind": "http", "port": 1, "path": "/health", "headers": "a:b", "expectedStatus": 204});
    api.put(&format!("service/check?{name}&cluster=WEST"), check.clone())
        .await?;
    api.put(&format!("service/check?{name}"), json!({"kind": "none"}))
        .await?;
    let added = api
        .post(&instance, json!({"ip": "127.0.0.1", "port": 9, "weight": 3}))
        .await?;
    ensure!(
        added["publishers"][0]["kind"] == "store" && added["effective"]["weight"] == 3.0,
        "{added}"
    );
    cluster.eventually_listed(&service, &["127.0.0.1:9"]).await;

    eventually("the settings at another node", SOON, || async {
        let shown = Api::of(cluster.node(2)).get(&path).await?;
        let clusters = lines(&shown["clusters"], &["/name", "/instances/total", "/check/kind"]);
        ensure!(
            clusters == ["DEFAULT 1 none", "WEST 0 http"] && shown["clusters"][1]["check"] == check,
            "{shown}"
        );
        ensure!(
            shown["protectThreshold"] == 0.25 && shown["metadata"] == json!({"team": "a"}),
            "{shown}"
        );
        Ok(())
    })
    .await;
    api.refused(Method::DELETE, &path, None, 409, "conflict").await?;
    api.delete(&format!("{instance}&ip=127.0.0.1&port=9")).await?;
    api.delete(&path).await?;
    api.refused(Method::DELETE, &path, None, 404, "notFound").await?;
    Ok(())
}

#[tokio::test]
async fn an_instance_with_heartbeats_is_deregistered_but_not_one_of_a_live_connection() -> Result<()> {
    let (cluster, service) = (OPEN.get().await, Service::unique("deregistered"));
    let client = cluster.node(1).client().await?;
    client.register(&service, &Instance::at("10.28.5.1", 80)).await?;
    let beating = Instance::at("10.28.5.2", 80).patient();
    cluster.node(2).http().register(&service, &beating).await?.ok()?;
    cluster
        .eventually_listed(&service, &["10.28.5.1:80", "10.28.5.2:80"])
        .await;
    let api = Api::of(cluster.node(0));
    let at = |ip| format!("instance?{}&ip={ip}&port=80", named(&service));
    api.refused(Method::DELETE, &at("10.28.5.1"), None, 409, "conflict")
        .await?;
    api.delete(&at("10.28.5.2")).await?;
    api.refused(Method::DELETE, &at("10.28.5.2"), None, 404, "notFound")
        .await?;
    cluster.eventually_listed(&service, &["10.28.5.1:80"]).await;
    let persistent = Some(json!({"ip": "127.0.0.1", "port": 9}));
    let path = format!("instance?{}", named(&service));
    api.refused(Method::POST, &path, persistent, 409, "conflict")
        .await?;
    Ok(())
}

/// The marks of production are stored as the clusters of this very service.
#[tokio::test]
async fn a_service_in_the_reserved_group_comes_and_goes_without_touching_the_data_there() -> Result<()> {
    let cluster = cluster_tests::Cluster::builder(1).start().await;
    cluster.all_vote().await;
    let (api, http) = (Api::of(cluster.node(0)), cluster.node(0).http());
    api.post(
        "namespace?namespace=prod",
        json!({"name": "prod", "production": true}),
    )
    .await?;
    let nacos = "/nacos/v1/ns/service?serviceName=production&groupName=ROLLCALL_OVERRIDE_NOTES";
    let name = "name=production&group=ROLLCALL_OVERRIDE_NOTES";
    http.call(&format!("POST {nacos}")).await?.with_status(200)?;
    assert_eq!(api.get(&format!("service?{name}")).await?["clusters"], json!([]));
    let check = Some(json!({"kind": "none"}));
    api.refused(
        Method::PUT,
        &format!("service/check?{name}"),
        check,
        409,
        "conflict",
    )
    .await?;
    http.call(&format!("DELETE {nacos}")).await?.with_status(200)?;
    api.refused(Method::GET, &format!("service?{name}"), None, 404, "notFound")
        .await?;
    let namespaces = api.all("namespaces").await?;
    ensure!(
        namespaces.iter().any(|it| it["production"] == true),
        "{namespaces:?}"
    );
    Ok(())
}

#[tokio::test]
async fn a_removed_service_of_persistent_instances_takes_ephemeral_ones() -> Result<()> {
    let (cluster, service) = (OPEN.get().await, Service::unique("reused"));
    let (api, name) = (Api::of(cluster.node(0)), named(&service));
    api.post(&format!("instance?{name}"), json!({"ip": "127.0.0.1", "port": 1}))
        .await?;
    api.delete(&format!("instance?{name}&ip=127.0.0.1&port=1"))
        .await?;
    let (client, instance) = (cluster.node(0).client().await?, Instance::at("127.0.0.1", 2));
    ensure!(
        client.register(&service, &instance).await.is_err(),
        "an emptied service has lost its kind"
    );
    api.delete(&format!("service?{name}")).await?;
    client.register(&service, &instance).await?;
    Ok(())
}
