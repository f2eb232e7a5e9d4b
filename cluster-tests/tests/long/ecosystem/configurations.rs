//! Applications that take their settings and rules from configurations, while nodes restart.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, Http, eventually};
use reqwest::Method;

use crate::ecosystem::app::{App, Site};
use crate::ecosystem::steps::{JVM_STARTS, has_no_problems};

/// Time in which a new cluster takes its first write, and in which a cluster is whole again after a restart.
const WHOLE: Duration = Duration::from_mins(1);

/// Publishes a configuration as soon as the store takes writes.
pub(crate) async fn publish(http: &Http, group: &str, data_id: &str, text: &str) {
    eventually("the store takes a text", WHOLE, || async {
        let reply = http.send(http.publication(group, data_id, text)).await?;
        ensure!(reply.status == 200 && reply.text == "true", "{reply:?}");
        Ok(())
    })
    .await;
}

/// Removes a configuration.
pub(crate) async fn remove(http: &Http, group: &str, data_id: &str) -> Result<()> {
    let query = [("dataId", data_id), ("group", group)];
    http.send(http.request(Method::DELETE, "/nacos/v1/cs/configs").query(&query))
        .await?
        .with_status(200)?;
    Ok(())
}

/// Starts the application that prints its settings.
pub(crate) fn configured(site: &Site, name: &str) -> Result<App> {
    let args = [
        "--spring.config.name=configured".into(),
        format!("--spring.cloud.nacos.config.server-addr={}", site.servers()),
    ];
    // Leaves nacos-client 3.0.3 a thread to renew its token, also on a machine with two cores.
    let options = ["-DclientWorkerThreadCount=4".to_owned()];
    site.start(name, &options, "ecosystem.spring.Configured", &args)
}

/// The three configurations of the application: group, data id, and the text with a value.
pub(crate) fn text(which: usize, value: &str) -> (&'static str, &'static str, String) {
    match which {
        0 => (
            "DEFAULT_GROUP",
            "configured.yaml",
            format!("greeting:\n  own: {value}\n"),
        ),
        1 => (
            "SHARED",
            "shared.properties",
            format!("greeting.shared={value}\n"),
        ),
        _ => (
            "DEFAULT_GROUP",
            "configured-production.yaml",
            format!("greeting: {{profile: {value}}}"),
        ),
    }
}

/// Waits until the application prints these settings.
pub(crate) async fn has_settings(app: &App, wanted: &str, within: Duration) {
    eventually("the application has its newest settings", within, || async {
        app.check()?;
        let now = app.record().settings();
        ensure!(now.as_deref() == Some(wanted), "it has {now:?}, wanted {wanted}");
        Ok(())
    })
    .await;
    println!("ok  spring, settings: it has {wanted}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_spring_application_misses_no_change_of_its_settings_while_nodes_restart() {
    let cluster = Cluster::start(3).await;
    let site = Site::beside(&cluster, "spring").await.unwrap();
    publish(&cluster.node(0).http(), "DEFAULT_GROUP", "other", "text").await;
    let too_early = configured(&site, "too-early").unwrap();
    let status = too_early.wait_exit(JVM_STARTS).await;
    assert!(!status.success(), "the application started without its settings");
    println!("ok  spring, settings: an application whose imports are missing does not start");

    let mut values = ["0-own", "0-shared", "0-profile"].map(str::to_owned);
    for (which, value) in values.iter().enumerate() {
        let (group, data_id, text) = text(which, value);
        publish(&cluster.node(which).http(), group, data_id, &text).await;
    }
    let app = configured(&site, "configured").unwrap();
    has_settings(&app, &values.join(" "), JVM_STARTS).await;

    for is_killed in [false, true] {
        for which in 0..3 {
            let node = cluster.node(which);
            if is_killed {
                node.kill();
            } else {
                node.terminate();
                node.wait_exit(SOON).await;
            }
            // One setting changes while the node is down, the same one again when the node is back.
            for (round, at) in [(1, (which + 1) % 3), (2, which)] {
                values[which] = format!("{round}-{which}-{is_killed}");
                let (group, data_id, text) = text(which, &values[which]);
                publish(&cluster.node(at).http(), group, data_id, &text).await;
                has_settings(&app, &values.join(" "), WHOLE).await;
                if round == 1 {
                    node.start();
                    cluster.ready().await;
                }
            }
        }
    }
    has_no_problems(&cluster).await;
}
