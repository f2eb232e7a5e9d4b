//! Unmodified applications of Spring Cloud Alibaba and Dubbo find and call each other through three nodes, while the
//! nodes restart one by one.
//!
//! | module | what it has |
//! |---|---|
//! | [`app`] | a Java application as a child process |
//! | [`configurations`] | applications that take their settings from configurations |
//! | [`consumer_log`] | the lines that a consumer prints about its calls |
//! | [`fallbacks`] | applications that call into another namespace or group |
//! | [`login`] | applications with credentials |
//! | [`migration`] | applications that move from a real Nacos, and back |
//! | [`older_frameworks`] | Dubbo 2 and Spring Cloud Gateway, with a client 1.x |
//! | [`production`] | the manual's way to production: TLS, lost nodes and rolling deployments |
//! | [`proxies`] | an application behind proxies for HTTP/2 and for TCP |
//! | [`races`] | providers that register while Dubbo creates its references |
//! | [`rollouts`] | rollouts that watch the actuator |
//! | [`secrets`] | a password that becomes a secret, and changes |
//! | [`secrets_manual`] | the examples of the page on secrets, also beside a node without the key |
//! | [`sites`] | applications and SDKs in one of two data centres |
//! | [`steps`] | the steps of the tests for both kinds of applications |
//!
//! The applications are in `ecosystem/`, with a README. `scripts/ecosystem.sh` builds them and installs Java and Maven
//! if they are missing. If anything cannot be installed, the test fails.

mod app;
mod change_sets;
mod configurations;
mod consumer_log;
mod fallbacks;
mod login;
mod migration;
mod older_frameworks;
mod production;
mod proxies;
mod races;
mod rollouts;
mod secret_values;
mod secrets;
mod secrets_manual;
mod sites;
mod steps;

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use app::{App, Site};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, Service, eventually};
use configurations::{publish, remove};
use steps::{Ending, JVM_STARTS, Steps};

/// Longest time until an application has ended in good order. Both frameworks wait 10 s for running calls.
const JVM_ENDS: Duration = Duration::from_mins(1);

/// Time in which the nodes find a silent client (14 s), and in which the client finds that it has no connection.
const SILENT: Duration = Duration::from_secs(40);

// === Spring Cloud Alibaba ===

fn spring(site: &Site, name: &str, class: &str, ip: u8, application: &str) -> Result<App> {
    spring_with(site, name, class, ip, application, &[])
}

fn spring_with(
    site: &Site,
    name: &str,
    class: &str,
    ip: u8,
    application: &str,
    options: &[String],
) -> Result<App> {
    let ip = site.ip(ip);
    let args = [
        format!("--server.address={ip}"),
        "--server.port=8080".into(),
        format!("--spring.application.name={application}"),
        format!("--spring.cloud.nacos.discovery.server-addr={}", site.servers()),
        format!("--spring.cloud.nacos.discovery.ip={ip}"),
    ];
    site.start(name, options, &format!("ecosystem.spring.{class}"), &args)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn spring_cloud_applications_call_each_other_while_nodes_restart() {
    let cluster = Cluster::start(3).await;
    let site = Site::beside(&cluster, "spring").await.unwrap();
    let greeter = Service::new("greeter");
    let (a, b) = (format!("{}:8080", site.ip(101)), format!("{}:8080", site.ip(102)));

    let _provider_a = spring(&site, "provider-a", "Provider", 101, "greeter").unwrap();
    let consumer = spring(&site, "consumer", "Consumer", 100, "caller").unwrap();
    let mut steps = Steps::new("spring", &cluster, &consumer, &["rest"]);
    steps.listed(&greeter, &[&a], JVM_STARTS).await;
    steps.reaches("rest", &a, JVM_STARTS).await;

    let provider_b = spring(&site, "provider-b", "Provider", 102, "greeter").unwrap();
    steps.listed(&greeter, &[&a, &b], JVM_STARTS).await;
    steps.reaches("rest", &b, SOON).await;

    let n_before = consumer.record().heartbeats().len();
    let names = eventually("two more heartbeats of the discovery client", SOON, || async {
        let heartbeats = consumer.record().heartbeats();
        ensure!(
            heartbeats.len() >= n_before + 2,
            "{} heartbeats",
            heartbeats.len()
        );
        heartbeats.last().cloned().context("no heartbeat")
    })
    .await;
    assert_eq!(names, ["caller", "greeter"]);
    steps.passed("getServices() of the discovery client names the services at each heartbeat");

    let live = [(greeter.clone(), vec![a.clone(), b.clone()])];
    steps.nodes_restart_one_by_one(&live).await.unwrap();

    let from = Instant::now();
    provider_b.terminate().unwrap();
    steps.listed(&greeter, &[&a], JVM_ENDS).await;
    provider_b.wait_exit(JVM_ENDS).await;
    steps.no_longer_calls(&b, Ending::InOrder, from).await.unwrap();

    let provider_b = spring(&site, "provider-b-again", "Provider", 102, "greeter").unwrap();
    steps.listed(&greeter, &[&a, &b], JVM_STARTS).await;
    steps.reaches("rest", &b, SOON).await;

    provider_b.freeze().unwrap();
    steps.listed(&greeter, &[&a], SILENT).await;
    provider_b.thaw().unwrap();
    steps.listed(&greeter, &[&a, &b], SILENT).await;
    steps.reaches("rest", &b, SOON).await;
    steps.passed(format!("{b} was frozen, left the lists, continued and came back"));

    let from = Instant::now();
    provider_b.kill();
    steps.listed(&greeter, &[&a], SOON).await;
    steps.no_longer_calls(&b, Ending::Killed, from).await.unwrap();
    steps.end().await;
}

// === Dubbo ===

/// Options for the Java process: host names `greeter-1` and so on for addresses in the network of the cluster. If Dubbo
/// gets an address that begins with `127.`, it listens on all addresses and registers another one.
fn dubbo_options(site: &Site) -> Result<Vec<String>> {
    let hosts = site.scratch().join("hosts");
    let line = |i: u8| format!("{} greeter-{i}\n", site.ip(100 + i));
    // Applications that run read the file at each look-up.
    if !hosts.exists() {
        std::fs::write(&hosts, (1..=9).map(line).collect::<String>())?;
    }
    // Dubbo has a thread for pushes for each processor. Two of them may merge the lists of a wildcard in the wrong order.
    let one_thread = "-XX:ActiveProcessorCount=1".to_owned();
    Ok(vec![
        format!("-Djdk.net.hosts.file={}", hosts.display()),
        one_thread,
    ])
}

fn dubbo_provider(site: &Site, host: &str, mode: &str, note: usize) -> Result<App> {
    let args = [site.servers(), host, "20880", mode, &note.to_string()].map(str::to_owned);
    site.start(host, &dubbo_options(site)?, "ecosystem.dubbo.Provider", &args)
}

fn dubbo_consumer(site: &Site) -> Result<App> {
    let args = [site.servers().to_owned()];
    site.start(
        "consumer",
        &dubbo_options(site)?,
        "ecosystem.dubbo.Consumer",
        &args,
    )
}

/// A rule of Dubbo: no calls to one of the providers.
const WITHOUT_GREETER_3: &str = r#"
configVersion: v3.0
scope: application
force: true
runtime: true
enabled: true
key: greeter
conditions:
  - "=> host != greeter-3"
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn dubbo_applications_call_each_other_while_nodes_restart() {
    let cluster = Cluster::start(3).await;
    let site = Site::beside(&cluster, "dubbo").await.unwrap();
    // The names that Dubbo registers: the interface with version and group, the interface without them, and the
    // application.
    let versioned = Service::new("providers:ecosystem.dubbo.Greeter:1.0.0:ecosystem");
    let plain = Service::new("providers:ecosystem.dubbo.Greeter::");
    let application = Service::new("greeter");
    let [both, by_interface, by_application] = ["greeter-1:20880", "greeter-2:20880", "greeter-3:20880"];

    let _provider_1 = dubbo_provider(&site, "greeter-1", "all", 0).unwrap();
    for service in [&versioned, &plain, &application] {
        cluster
            .eventually_list(service, JVM_STARTS, |list| list.expect(&[both]))
            .await;
    }
    let consumer = dubbo_consumer(&site).unwrap();
    let vias = &["interface", "application", "either", "wildcard"];
    let mut steps = Steps::new("dubbo", &cluster, &consumer, vias);
    for via in vias {
        steps.reaches(via, both, JVM_STARTS).await;
    }

    let http = cluster.node(1).http();
    let (n_names, names) = http.services("public", "DEFAULT_GROUP", 1, 100).await.unwrap();
    let wanted = [&application.name, &versioned.name, &plain.name];
    assert!(
        n_names == 3 && wanted.iter().all(|name| names.contains(name)),
        "{names:?}"
    );
    steps.passed("the list of service names has the two names of the interface and that of the application");
    for service in [&versioned, &application] {
        let metadata = http
            .list(service)
            .await
            .unwrap()
            .at(both)
            .unwrap()
            .metadata
            .clone();
        for node in cluster.nodes() {
            assert_eq!(
                node.http()
                    .list(service)
                    .await
                    .unwrap()
                    .at(both)
                    .unwrap()
                    .metadata,
                metadata
            );
        }
        let length: usize = metadata.iter().map(|(key, value)| key.len() + value.len()).sum();
        let n_pairs = metadata.len();
        steps.passed(format!(
            "{n_pairs} pairs of metadata, {length} characters, of {}",
            service.name
        ));
    }

    let provider_2 = dubbo_provider(&site, "greeter-2", "interface", 0).unwrap();
    steps.listed(&versioned, &[both, by_interface], JVM_STARTS).await;
    for via in ["interface", "wildcard"] {
        steps.reaches(via, by_interface, SOON).await;
    }
    let provider_3 = dubbo_provider(&site, "greeter-3", "instance", 0).unwrap();
    steps
        .listed(&application, &[both, by_application], JVM_STARTS)
        .await;
    for via in ["application", "either"] {
        steps.reaches(via, by_application, SOON).await;
    }

    let live = [
        (versioned.clone(), vec![both.to_owned(), by_interface.to_owned()]),
        (plain.clone(), vec![both.to_owned(), by_interface.to_owned()]),
        (
            application.clone(),
            vec![both.to_owned(), by_application.to_owned()],
        ),
    ];
    steps.nodes_restart_one_by_one(&live).await.unwrap();
    let calls = consumer.record().since(Instant::now() - JVM_ENDS);
    for (via, strange) in [("interface", by_application), ("application", by_interface)] {
        assert!(
            !calls.answers(via).contains_key(strange),
            "{via}: {:?}",
            calls.answers(via)
        );
    }
    steps.passed("references by interface and by application each call only their own providers");

    // Applications hear of rules also when they have references with wildcards, for which there can be no rules.
    let (group, rule) = ("dubbo", "greeter.condition-router");
    publish(&http, group, rule, WITHOUT_GREETER_3).await;
    eventually("the rule has an effect", SOON, || async {
        let from = Instant::now();
        tokio::time::sleep(Duration::from_secs(1)).await;
        let calls = consumer.record().since(from);
        let answers = calls.answers("application");
        ensure!(answers.contains_key(both) && answers.len() == 1, "{answers:?}");
        Ok(())
    })
    .await;
    remove(&http, group, rule).await.unwrap();
    steps.reaches("application", by_application, SOON).await;
    steps.passed("a rule in the configuration center excludes a provider, until the rule is removed");

    let from = Instant::now();
    provider_2.terminate().unwrap();
    steps.listed(&versioned, &[both], JVM_ENDS).await;
    steps.listed(&plain, &[both], JVM_ENDS).await;
    provider_2.wait_exit(JVM_ENDS).await;
    steps
        .no_longer_calls(by_interface, Ending::InOrder, from)
        .await
        .unwrap();

    let from = Instant::now();
    provider_3.kill();
    steps.listed(&application, &[both], SOON).await;
    steps
        .no_longer_calls(by_application, Ending::Killed, from)
        .await
        .unwrap();
    steps.end().await;
}

/// Length of metadata above the default limit of an instance.
const LONG: usize = 4000;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn long_settings_of_dubbo_services_need_a_higher_limit_unless_registered_by_application() {
    let by_interface = Service::new("providers:ecosystem.dubbo.Greeter:1.0.0:ecosystem");
    let by_application = Service::new("greeter");
    let cluster = Cluster::start(1).await;
    let site = Site::beside(&cluster, "dubbo").await.unwrap();

    let refused = dubbo_provider(&site, "greeter-1", "interface", LONG).unwrap();
    let accepted = dubbo_provider(&site, "greeter-2", "instance", LONG).unwrap();
    let mut steps = Steps::new("dubbo, long settings", &cluster, &accepted, &[]);
    steps
        .listed(&by_application, &["greeter-2:20880"], JVM_STARTS)
        .await;
    refused.wait_exit(JVM_STARTS).await;
    let rule = "Param 'Metadata' is illegal, the param length should not exceed 1024.";
    assert!(refused.log().contains(rule), "the log does not name the rule");
    assert_eq!(
        cluster
            .node(0)
            .http()
            .list(&by_interface)
            .await
            .unwrap()
            .addresses(),
        [""; 0]
    );
    steps.passed("a registration by interface is refused, the error names the rule, and the provider ends");
    steps.end().await;

    let cluster = Cluster::builder(2).flag("--metadata-limit", "8192").start().await;
    let site = Site::beside(&cluster, "dubbo").await.unwrap();
    let provider = dubbo_provider(&site, "greeter-1", "interface", LONG).unwrap();
    let mut steps = Steps::new("dubbo, higher limit", &cluster, &provider, &[]);
    steps
        .listed(&by_interface, &["greeter-1:20880"], JVM_STARTS)
        .await;
    for node in cluster.nodes() {
        let list = node.http().list(&by_interface).await.unwrap();
        assert_eq!(list.hosts[0].metadata["note"].len(), LONG);
    }
    steps.passed("with metadata_limit 8192 every node lists the long parameter");
    steps.end().await;
}
