//! Rollouts to Spring Boot applications, with their actuator as the health path.

use anyhow::{Result, ensure};
use cluster_tests::command_line::{Printed, rollcall};
use cluster_tests::{Cluster, eventually};

use crate::ecosystem::app::{App, Site};
use crate::ecosystem::configurations::{has_settings, publish};
use crate::ecosystem::steps::{JVM_STARTS, has_no_problems};

/// Starts the application that prints its setting `mode`, at the last byte of an address and a port.
pub(crate) fn watched(site: &Site, place: (u8, u16)) -> Result<App> {
    watched_with(site, place, &[])
}

/// The same with further arguments.
pub(super) fn watched_with(site: &Site, (host, port): (u8, u16), more: &[&str]) -> Result<App> {
    let ip = site.ip(host);
    let mut args = vec![
        "--spring.config.name=watched".into(),
        format!("--server.address={ip}"),
        format!("--server.port={port}"),
        format!("--spring.cloud.nacos.server-addr={}", site.servers()),
        format!("--spring.cloud.nacos.discovery.ip={ip}"),
    ];
    args.extend(more.iter().map(ToString::to_string));
    let options = [format!("-Dcom.alibaba.nacos.client.local.ip={ip}")];
    site.start(
        &format!("watched-{host}-{port}"),
        &options,
        "ecosystem.spring.Watched",
        &args,
    )
}

/// Waits until the applications are healthy, and the dry run of a rollout finds a health signal for each.
pub(crate) async fn all_are_watched(
    site: &Site,
    places: &[(u8, u16)],
    dry_run: impl AsyncFn() -> Result<Printed>,
) {
    let wanted = format!("{} with a health signal", places.len());
    eventually(
        "applications that listen and are healthy",
        3 * JVM_STARTS,
        || async {
            for &(host, port) in places {
                cluster_tests::Http::new((site.ip(host), port).into())
                    .get_json("/actuator/health")
                    .await?;
            }
            let preview = dry_run().await?.ok()?;
            ensure!(preview.contains(&wanted), "{preview}");
            Ok(())
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_wrong_value_reaches_only_one_spring_application() -> Result<()> {
    only_a_good_value_reaches_all([(101, 8080), (102, 8080), (103, 8080)]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_wrong_value_reaches_only_one_spring_application_on_one_host() -> Result<()> {
    only_a_good_value_reaches_all([(101, 8080), (101, 8081), (101, 8082)]).await
}

/// `places` are the last byte of the address, and the port.
async fn only_a_good_value_reaches_all(places: [(u8, u16); 3]) -> Result<()> {
    let cluster = Cluster::start(1).await;
    let (site, node) = (Site::beside(&cluster, "spring").await?, cluster.node(0));
    publish(&node.http(), "DEFAULT_GROUP", "watched.properties", "mode=old").await;
    let apps: Vec<_> = places
        .iter()
        .map(|place| watched(&site, *place))
        .collect::<Result<_>>()?;
    let roll_out = async |mode: &str, flags: &str| {
        std::fs::write(node.dir().join("new"), format!("mode={mode}"))?;
        let words =
            format!("config rollout start watched.properties new --health-path /actuator/health {flags}");
        rollcall(node, &words.split(' ').collect::<Vec<_>>()).await
    };
    all_are_watched(&site, &places, async || roll_out("any", "--dry-run").await).await;
    let first = site.ip(101);
    for (mode, end, afterwards) in [
        (
            "sick",
            format!("withdrawn at step 1 of 4: the health path fails at {first}:"),
            "old",
        ),
        ("good", ": promoted\n".into(), "good"),
        ("exit", "withdrawn at step 1 of 4: ".into(), "good"),
    ] {
        let printed = roll_out(mode, "--wait 10s").await?;
        assert!(
            printed.output.contains(&end) && (printed.code == 0) == (mode == "good"),
            "{printed:?}"
        );
        for app in apps.iter().filter(|app| !app.log().contains("has the mode exit")) {
            has_settings(app, afterwards, JVM_STARTS).await;
        }
        let n_reached = apps
            .iter()
            .filter(|app| app.log().contains(&format!("has the mode {mode}")))
            .count();
        assert_eq!(n_reached, if mode == "good" { 3 } else { 1 });
        println!("ok  spring, rollout of {mode}:\n{}", printed.output);
    }
    has_no_problems(&cluster).await;
    Ok(())
}
