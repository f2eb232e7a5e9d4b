//! Frameworks with `nacos-client` 1.4.1, which speaks HTTP and asks a random node for each request.

use anyhow::ensure;
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall;
use cluster_tests::{Cluster, Instance, Service, eventually};

use crate::ecosystem::app::Site;
use crate::ecosystem::steps::{JVM_STARTS, Steps, has_no_problems};
use crate::ecosystem::{dubbo_options, spring, spring_with};

/// These frameworks were written for Java 8. The client asks for UDP pushes at the address that it takes for its own.
pub(super) const OPTIONS: [&str; 3] = [
    "--add-opens=java.base/java.lang=ALL-UNNAMED",
    "--add-opens=java.base/java.math=ALL-UNNAMED",
    "-Dcom.alibaba.nacos.client.naming.local.ip=127.0.0.1",
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn dubbo_2_applications_call_each_other_while_nodes_restart() {
    let cluster = Cluster::start(3).await;
    let site = Site::beside(&cluster, "dubbo-2").await.unwrap();
    let mut options = dubbo_options(&site).unwrap();
    options.extend(OPTIONS.map(str::to_owned));
    let start = |name, args: &[String]| {
        site.start(name, &options, "ecosystem.dubbo2.Application", args)
            .unwrap()
    };
    let service = Service::new("providers:ecosystem.dubbo2.Greeter:1.0.0:");
    let first = "greeter-1:20880";

    let _first = start("first", &[site.servers().into(), "greeter-1".into()]);
    cluster
        .eventually_list(&service, JVM_STARTS, |list| list.expect(&[first]))
        .await;
    let consumer = start("consumer", &[site.servers().into()]);
    let mut steps = Steps::new("dubbo 2", &cluster, &consumer, &["interface"]);
    steps.reaches("interface", first, JVM_STARTS).await;
    steps
        .nodes_restart_one_by_one(&[(service, vec![first.into()])])
        .await
        .unwrap();

    let _second = start("second", &[site.servers().into(), "greeter-2".into()]);
    steps.reaches("interface", "greeter-2:20880", JVM_STARTS).await;
    steps.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn dubbo_2_calls_a_provider_of_dubbo_3_with_two_protocols_at_one_port() -> anyhow::Result<()> {
    let cluster = Cluster::start(3).await;
    let (new, old) = (
        Site::beside(&cluster, "dubbo-3.2").await?,
        Site::beside(&cluster, "dubbo-2").await?,
    );
    let arguments = [new.servers().into(), "greeter-1".into()];
    let _provider = new.start(
        "provider",
        &dubbo_options(&new)?,
        "ecosystem.dubbo32.TwoProtocols",
        &arguments,
    )?;
    let (service, address) = (
        Service::new("providers:ecosystem.dubbo2.Greeter:1.0.0:"),
        "greeter-1:20880",
    );
    // Dubbo registers `tri` last.
    let has_triple = |list: &cluster_tests::List| {
        ensure!(
            list.hosts
                .iter()
                .any(|host| host.metadata.get("protocol").is_some_and(|it| it == "tri"))
        );
        Ok(())
    };
    cluster.eventually_list(&service, JVM_STARTS, has_triple).await;
    let options = [dubbo_options(&old)?, OPTIONS.map(str::to_owned).into()].concat();
    let consumer = old.start(
        "consumer",
        &options,
        "ecosystem.dubbo2.Application",
        &arguments[..1],
    )?;
    let mut steps = Steps::new("two protocols", &cluster, &consumer, &["interface"]);
    steps.reaches("interface", address, JVM_STARTS).await;
    steps
        .nodes_restart_one_by_one(&[(service, vec![address.into(); 2])])
        .await?;
    steps.end().await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_gateway_routes_and_stays_healthy_while_nodes_restart() {
    let cluster = Cluster::start(3).await;
    let providers = Site::beside(&cluster, "spring").await.unwrap();
    let site = Site::beside(&cluster, "gateway").await.unwrap();
    let greeter = Service::new("greeter");
    let address = format!("{}:8080", site.ip(101));
    let _provider = spring(&providers, "provider", "Provider", 101, "greeter").unwrap();
    cluster
        .eventually_list(&greeter, JVM_STARTS, |list| list.expect(&[&address]))
        .await;

    // The gateway subscribes to each service that it finds, and never unsubscribes.
    let retired = Service::new("retired");
    let instance = Instance::at("127.0.0.1", 1);
    let client = cluster.node(0).client().await.unwrap();
    client.register(&retired, &instance).await.unwrap();
    let gateway = spring_with(
        &site,
        "gateway",
        "Gateway",
        100,
        "gateway",
        &OPTIONS.map(str::to_owned),
    )
    .unwrap();
    let mut steps = Steps::new("gateway", &cluster, &gateway, &["route", "health"]);
    steps.reaches("route", &address, JVM_STARTS).await;
    steps.reaches("health", r#"{"status":"UP"}"#, SOON).await;
    client.deregister(&retired, &instance).await.unwrap();
    eventually("the status names the retired service", 3 * SOON, || async {
        let printed = rollcall(cluster.node(0), &["status", "--exit-code"]).await?;
        ensure!(
            printed.code == 1 && printed.output.contains("retired"),
            "{printed:?}"
        );
        Ok(())
    })
    .await;
    let dismissal = rollcall(cluster.node(0), &["dismiss", "retired"]).await.unwrap();
    assert_eq!(dismissal.code, 0, "{dismissal:?}");
    has_no_problems(&cluster).await;
    steps.passed("a retired service is a problem until it is dismissed");

    // `client` does not move, so its node answers for the whole `drain_time`.
    steps
        .nodes_restart_one_by_one(&[(greeter, vec![address])])
        .await
        .unwrap();
    steps.end().await;
}
