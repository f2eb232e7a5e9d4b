//! Overrides: who has set them, why, and how they end.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Instance, Service, eventually, unique};
use reqwest::Method;
use serde_json::json;

use super::tools::{all_list, check_list, lines, named, patch};
use crate::api::{Api, OPEN};

const NOBODY: &[&str] = &[];

#[tokio::test]
async fn all_on_one_ip_are_changed_in_one_call_and_shown_with_author_and_reason() -> Result<()> {
    let cluster = OPEN.get().await;
    let services = ["a", "b"].map(|name| Service::new(name).namespace(&unique(&format!("host-{name}"))));
    let client = cluster.node(0).client().await?;
    for service in &services {
        client
            .batch(
                service,
                &["10.28.6.1", "10.28.6.10"].map(|ip| Instance::at(ip, 80)),
            )
            .await?;
        cluster
            .eventually_listed(service, &["10.28.6.1:80", "10.28.6.10:80"])
            .await;
    }
    let (api, host) = (Api::anonymous(cluster.node(1)), "instances?ip=10.28.6.1");
    let planned = patch(&api, host, json!({"action": "disable", "dryRun": true})).await?;
    ensure!(
        lines(&planned["instances"], &["/name"]) == ["a", "b"],
        "{planned}"
    );
    check_list(&api, "overrides?ip=10.28.6.1", &[], NOBODY).await?;

    let done = patch(&api, host, json!({"action": "disable", "reason": "new kernel"})).await?;
    ensure!(done["touched"] == 2, "{done}");
    let one = json!({"action": "quarantine", "instances": [done["instances"][1]], "duration": "1h"});
    let hidden = patch(&api, "instances", one).await?;
    ensure!(hidden["touched"] == 1 && hidden["until"].is_string(), "{hidden}");
    let wanted = [
        "a disabled 127.0.0.1 new kernel -",
        "b disabled 127.0.0.1 new kernel -",
        &format!(
            "b quarantine 127.0.0.1 - {}",
            hidden["until"].as_str().unwrap_or_default()
        ),
    ];
    let fields = ["/name", "/kind", "/by", "/reason", "/until"];
    all_list(&cluster, "overrides?ip=10.28.6.1&limit=1", &fields, &wanted).await;
    cluster.eventually_listed(&services[0], &["10.28.6.10:80"]).await;

    patch(&Api::of(cluster.node(2)), host, json!({"action": "enable"})).await?;
    for service in &services {
        cluster
            .eventually_listed(service, &["10.28.6.1:80", "10.28.6.10:80"])
            .await;
    }
    all_list(&cluster, "overrides?ip=10.28.6.1", &[], NOBODY).await;
    let disable = Some(json!({"action": "disable"}));
    let missed = api
        .refused(Method::PATCH, &format!("{host}&name=c"), disable, 404, "notFound")
        .await?;
    ensure!(
        missed["message"] == "no instance matches name=c ip=10.28.6.1",
        "{missed}"
    );
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_override_ends_by_itself_and_leaves_the_others() -> Result<()> {
    let (cluster, service) = (OPEN.get().await, Service::unique("timed"));
    let (client, api) = (cluster.node(0).client().await?, Api::of(cluster.node(0)));
    let registered = Instance::at("10.28.7.1", 80).weight(2.0).meta("zone", "a");
    client.register(&service, &registered).await?;
    let (at, list) = (
        format!("instances?{}&ip=10.28.7.1", named(&service)),
        format!("overrides?{}", named(&service)),
    );
    patch(&api, &at, json!({"action": "weight", "weight": 5})).await?;
    patch(
        &api,
        &at,
        json!({"action": "metadata", "metadata": {"zone": "b"}, "duration": "1h"}),
    )
    .await?;
    client.subscribe(&service, "").await?;
    cluster_tests::wait::subscriptions_settled().await;
    patch(&api, &at, json!({"action": "disable", "duration": "2s"})).await?;
    client.pushed_exactly(&service, &[], SOON).await?;
    client.pushed_exactly(&service, &["10.28.7.1:80"], SOON).await?;
    all_list(
        &cluster,
        &list,
        &["/kind", "/weight", "/metadata/zone"],
        &["weight 5.0 -", "metadata - b"],
    )
    .await;
    let values = [
        "/registered/weight",
        "/effective/weight",
        "/registered/metadata/zone",
        "/effective/metadata/zone",
    ];
    all_list(&cluster, &at, &values, &["2.0 5.0 a b"]).await;

    let end = |kind| format!("{list}&ip=10.28.7.1&port=80&kind={kind}");
    api.delete(&end("weight")).await?;
    api.refused(Method::DELETE, &end("weight"), None, 404, "notFound")
        .await?;
    patch(&api, &at, json!({"action": "metadata", "removeKeys": ["zone"]})).await?;
    // Nothing is left that would pin the former weight.
    client.register(&service, &registered.weight(7.0)).await?;
    all_list(&cluster, &at, &values, &["7.0 7.0 a a"]).await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_later_call_of_the_nacos_api_has_neither_the_former_author_nor_the_former_end() -> Result<()> {
    let (cluster, service) = (OPEN.get().await, Service::unique("replaced"));
    let (client, api) = (cluster.node(0).client().await?, Api::of(cluster.node(0)));
    let [replaced, witness] = ["10.28.8.1", "10.28.8.2"].map(|ip| Instance::at(ip, 80));
    client.batch(&service, &[replaced.clone(), witness]).await?;
    cluster
        .eventually_listed(&service, &["10.28.8.1:80", "10.28.8.2:80"])
        .await;
    let both = format!("instances?{}", named(&service));
    let timed =
        json!({"action": "weight", "weight": 5, "duration": "2s", "instances": api.all(&both).await?});
    patch(&api, &both, timed).await?;
    cluster
        .node(0)
        .http()
        .update(&service, &replaced.weight(6.0))
        .await?
        .ok()?;
    let list = format!("overrides?{}", named(&service));
    all_list(
        &cluster,
        &list,
        &["/ip", "/weight", "/by", "/until"],
        &["10.28.8.1 6.0 - -"],
    )
    .await;
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_guard_keeps_the_last_list_until_an_operator_ends_that() -> Result<()> {
    let (cluster, service) = (OPEN.get().await, Service::unique("guarded"));
    let (client, api) = (cluster.node(0).client().await?, Api::of(cluster.node(1)));
    let (name, list) = (named(&service), format!("overrides?{}", named(&service)));
    let guard = api
        .put(
            &format!("guard?{name}"),
            json!({"keepFor": "1m", "reason": "flaky rack"}),
        )
        .await?;
    ensure!(
        guard["keepFor"] == "1m" && guard["reason"] == "flaky rack",
        "{guard}"
    );
    client.register(&service, &Instance::at("10.28.9.1", 80)).await?;
    cluster.eventually_listed(&service, &["10.28.9.1:80"]).await;
    all_list(&cluster, &list, &["/kind"], &["guard"]).await;
    drop(client);
    all_list(&cluster, &list, &["/kind"], &["guard", "keptList"]).await;
    let shown = api.get(&format!("service?{name}")).await?;
    ensure!(
        shown["keptUntil"].is_string() && shown["guard"] == guard,
        "{shown}"
    );
    eventually("a problem", SOON, || async {
        let problems = lines(
            &api.get("overview?minutes=0").await?["problems"],
            &["/kind", "/subject/name"],
        );
        ensure!(
            problems.contains(&format!("keptList {}", service.name)),
            "{problems:?}"
        );
        Ok(())
    })
    .await;
    api.delete(&format!("{list}&kind=keptList")).await?;
    cluster.eventually_listed(&service, NOBODY).await;
    api.put(
        &format!("guard?{name}"),
        json!({"keepFor": "5s", "duration": "1s"}),
    )
    .await?;
    all_list(&cluster, &list, &[], NOBODY).await;
    Ok(())
}
