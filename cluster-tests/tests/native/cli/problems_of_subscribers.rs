//! Which subscriptions without a provider are problems.

use anyhow::{Result, ensure};
use cluster_tests::speed::SOON;
use cluster_tests::udp::UdpReceiver;
use cluster_tests::{Cluster, Instance, Service, eventually};

use super::shell::Shell;

/// Waits until exactly these services are problems.
async fn problems_are(shell: &Shell, wanted: &[&str]) {
    eventually("the problems", 3 * SOON, || async {
        let status = shell.json("rollcall status").await?;
        let problems = status["problems"].as_array().into_iter().flatten();
        let mut names: Vec<_> = problems.filter_map(|it| it["subject"]["name"].as_str()).collect();
        names.sort_unstable();
        ensure!(names == wanted, "{status}");
        Ok(())
    })
    .await;
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn dubbo_has_one_problem_for_a_missing_provider_and_none_for_a_running_one() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    let client = cluster.node(0).client().await?;
    let full = [
        "providers:a.A::",
        "providers:a.B:1.0:",
        "providers:a.C::g",
        "providers:a.D::",
    ];
    let older = [
        "providers:a.A",
        "providers:a.B:1.0",
        "providers:a.C:g",
        "providers:a.D",
    ];
    for name in full.into_iter().chain(older) {
        client.subscribe(&Service::new(name), "").await?;
    }
    problems_are(&shell, &full).await;

    for name in [full[0], full[1], full[2], "shop"] {
        client
            .register(&Service::new(name), &Instance::at("10.0.0.1", 20880))
            .await?;
    }
    problems_are(&shell, &full[3..]).await;
    shell
        .shows(
            "rollcall why providers:a.A",
            &["older spelling of providers:a.A::", "What to do: nothing"],
        )
        .await?;
    let mapping = "POST /nacos/v1/cs/configs?group=mapping&dataId=a.D&content=gone,shop";
    cluster.node(0).http().call(mapping).await?.with_status(200)?;
    shell
        .shows(
            "rollcall status --exit-code",
            &["note: providers:a.D::", "no problems"],
        )
        .await
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_polling_subscriber_counts_once_and_a_name_with_only_subscribers_can_be_dismissed() -> Result<()> {
    let cluster = Cluster::start(2).await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    let service = Service::new("retired");
    let poller = UdpReceiver::open().await?;
    let clients = cluster.clients().await?;
    for (node, client) in cluster.nodes().iter().zip(&clients) {
        client.subscribe(&service, "").await?;
        poller.poll(node, &service, "").await?;
    }
    let status = shell.ok("rollcall status").await?;
    ensure!(
        status.contains("retired is not registered, but has 3 subscribers"),
        "{status}"
    );
    let why = shell.json("rollcall why retired").await?;
    ensure!(
        why["services"][0]["waiting"].as_array().map(Vec::len) == Some(3),
        "{why}"
    );

    shell
        .ok(&format!(
            "rollcall dismiss retired --node {}",
            cluster.node(1).address()
        ))
        .await?;
    shell.shows("rollcall status --exit-code", &["no problems"]).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_dismissal_ends_when_the_name_is_used_again() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    let client = cluster.node(0).client().await?;
    let service = Service::new("retired");
    let instance = Instance::at("10.0.0.1", 80);
    client.subscribe(&service, "").await?;
    shell.ok("rollcall dismiss retired").await?;
    let is_saved = async || {
        anyhow::Ok(
            shell
                .ok("rm -f saved; rollcall backup saved && cat saved")
                .await?
                .contains("dismissed"),
        )
    };
    ensure!(is_saved().await?);
    client.register(&service, &instance).await?;
    shell
        .fails("rollcall dismiss retired", 1, "no problem to dismiss")
        .await?;
    eventually("the dismissal ends", 6 * SOON, || async {
        ensure!(!is_saved().await?);
        Ok(())
    })
    .await;
    client.deregister(&service, &instance).await?;
    problems_are(&shell, &["retired"]).await;
    Ok(())
}
