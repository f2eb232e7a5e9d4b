//! What Prometheus and the dashboards of Nacos read.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::connection::payload;
use cluster_tests::udp::UdpReceiver;
use cluster_tests::users::password_of;
use cluster_tests::{ClientOptions, Cluster, Http, Instance, Service, eventually};
use reqwest::Method;
use serde_json::json;

use crate::tools::{CLUSTER, GROUP, content};

/// Creates a machine token with these parameters.
pub(crate) async fn machine_token(operator: &Http, query: &str) -> Result<String> {
    let reply = operator.call(&format!("POST /rollcall/tokens?{query}")).await?;
    Ok(reply.with_status(200)?.text)
}

async fn eventually_metric(http: &Http, name: &str, is_wanted: impl Fn(f64) -> bool) {
    eventually(name, SOON, || async {
        let value = http.metric(name).await?;
        ensure!(is_wanted(value), "it is {value}");
        Ok(())
    })
    .await;
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn prometheus_logs_in_with_basic_for_its_targets_only() -> Result<()> {
    let cluster = Cluster::builder(1).with_login().start().await;
    let (http, operator) = (cluster.node(0).http(), cluster.node(0).operator());
    operator.add_user("scraper", &[("public:*:*", "r")]).await?;
    let token = machine_token(&operator, "tokenName=robot&roles=scraper").await?;
    for service in [Service::new("s"), Service::new("hidden").namespace("other")] {
        operator
            .register(&service, &Instance::at("127.0.0.7", 80).patient())
            .await?
            .ok()?;
    }
    let get = async |path: &str, user: &str, password: &str| {
        http.send(http.request(Method::GET, path).basic_auth(user, Some(password)))
            .await
    };
    let password = password_of("scraper");
    for below in ["", "/namespaceId/public", "/namespaceId/public/service/s"] {
        for (user, password) in [("scraper", &password), ("robot", &token)] {
            let targets = get(&format!("/nacos/prometheus{below}"), user, password)
                .await?
                .json()?;
            assert_eq!(
                targets.as_array().map(Vec::len),
                Some(1),
                "{user} {below}: {targets}"
            );
        }
    }
    get("/nacos/v1/ns/instance/list?serviceName=s", "scraper", &password)
        .await?
        .with_status(403)?;
    // A proxy in front may have a login of its own.
    get(&format!("/nacos/prometheus?accessToken={token}"), "proxy", "x")
        .await?
        .with_status(200)?;
    get("/nacos/prometheus", "scraper", "wrong")
        .await?
        .with_status(403)?;
    let broken = http
        .request(Method::GET, "/nacos/prometheus")
        .header("Authorization", "Basic !");
    http.send(broken).await?.with_status(403)?;

    operator.eventually_publish(GROUP, "secret-name", "x").await;
    let page = async |http: &Http| anyhow::Ok(http.call("GET /nacos/actuator/prometheus").await?.text);
    ensure!(page(&operator).await?.contains("secret-name") && !page(&http).await?.contains("secret-name"));
    Ok(())
}

#[tokio::test]
async fn metadata_do_not_steer_a_scrape() -> Result<()> {
    let cluster = CLUSTER.get().await;
    let (http, service) = (cluster.node(0).http(), Service::unique("steered"));
    let instance = Instance::at("127.0.0.7", 80)
        .meta("zone", "a")
        .meta("__scheme__", "https");
    let instance = instance.meta("..metrics.path..", "/x").meta("__param_x", "y");
    http.register(&service, &instance).await?.ok()?;
    let path = format!("/nacos/prometheus/namespaceId/public/service/{}", service.name);
    let targets = http.get_json(&path).await?;
    let labels = targets[0]["labels"].as_object().context("no labels")?.keys();
    let of_metadata: Vec<_> = labels.filter(|name| !name.starts_with("__meta_")).collect();
    assert_eq!(of_metadata, ["zone"]);
    Ok(())
}

#[tokio::test]
async fn dashboards_of_nacos_get_the_metrics_of_configurations() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (node, http) = (cluster.node(0), cluster.node(0).http());
    let monitor = |name: &str| format!("nacos_monitor{{module=\"config\",name=\"{name}\"}}");
    http.eventually_publish(GROUP, "a", "first").await;
    let n_before = http.metric(&monitor("publish")).await?;
    let client = node.client().await?;
    let named = json!({"dataId": "a", "group": GROUP, "content": "old", "md5": ""});
    client.send("ConfigPublishRequest", &named).await?.accepted()?;
    client.send("ConfigQueryRequest", &named).await?.accepted()?;
    client.listen(&[named]).await?;
    http.eventually_publish(GROUP, "b", "other").await;
    content(&http, "a").await?;
    content(&http, "b").await?;
    let list = format!("a\u{2}{GROUP}\u{2}149603e6c03516362a8da23f624db945\u{1}");
    let poll = http.request(Method::POST, "/nacos/v1/cs/configs/listener");
    let poll = poll
        .header("Long-Pulling-Timeout", "60000")
        .form(&[("Listening-Configs", list)]);
    let poll = tokio::spawn(poll.send());
    eventually_metric(&http, &monitor("longPolling"), |n| n == 1.0).await;
    for (name, wanted) in [
        (&*monitor("configCount"), 2.0),
        (&monitor("getConfig"), 3.0),
        (&monitor("publish"), n_before + 2.0),
        ("nacos_config_subscriber{version=\"v1\"}", 1.0),
        ("nacos_config_subscriber{version=\"v2\"}", 1.0),
        ("config_change_count{config=\"public@G@a\"}", 2.0),
        (
            "nacos_timer_seconds_count{module=\"config\",name=\"readConfigRt\"}",
            3.0,
        ),
    ] {
        assert_eq!(http.metric(name).await?, wanted, "{name}");
    }
    ensure!(
        http.metric("nacos_timer_seconds_sum{module=\"config\",name=\"writeConfigRt\"}")
            .await?
            > 0.0
    );
    poll.abort();
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn what_clients_do_not_read_and_polls_under_a_host_name_are_counted() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (node, http, service) = (cluster.node(0), cluster.node(0).http(), Service::new("s"));
    let slow = node.client_with(ClientOptions::default().unreading()).await?;
    slow.subscribe(&service, "").await?;
    let (provider, long) = (node.client().await?, "x".repeat(900));
    let instances: Vec<_> = (1..=1000)
        .map(|port| Instance::at("127.0.0.7", port).meta("k", &long))
        .collect();
    provider.batch(&service, &instances).await?;
    let query = payload("ServiceQueryRequest", &service.to_json());
    let unread = slow.connection().call_unread(query).await?;
    let gauges = ["rollcall_answers_unread_bytes", "rollcall_messages_unread_bytes"];
    for name in gauges {
        eventually_metric(&http, name, |n_bytes| n_bytes > 100_000.0).await;
    }
    drop((unread, slow));
    for name in gauges {
        eventually_metric(&http, name, |n_bytes| n_bytes == 0.0).await;
    }

    let (receiver, other) = (UdpReceiver::open().await?, Service::new("other"));
    receiver.poll(node, &other, "").await?;
    receiver
        .poll_with(node, &other, "", "app.invalid")
        .await?
        .with_status(200)?;
    assert_eq!(http.metric("rollcall_udp_lookups_refused_total").await?, 1.0);
    Ok(())
}
