//! Applications that log in as a user with rights on one namespace, and outlive their first tokens.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::short_tokens::{self, Probe, USER};
use cluster_tests::users::password_of;
use cluster_tests::{Cluster, Node, Service, Watch, eventually};

use crate::ecosystem::app::{App, Site};
use crate::ecosystem::configurations::{configured, has_settings, publish, text};
use crate::ecosystem::steps::{JVM_STARTS, Steps};
use crate::ecosystem::{JVM_ENDS, dubbo_consumer, dubbo_provider, spring};

/// Seconds that a token lives. The Java client renews shorter ones too late.
const TOKEN_LIFE: u64 = 90;

/// KF-089
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn spring_cloud_applications_log_in() {
    let cluster = short_tokens::start(TOKEN_LIFE, "public").await.unwrap();
    let mut site = Site::beside(&cluster, "spring").await.unwrap();
    let (a, b) = (format!("{}:8080", site.ip(101)), format!("{}:8080", site.ip(102)));
    let set_all = async |value| {
        for (group, data_id, text) in (0..3).map(|which| text(which, value)) {
            publish(&cluster.node(0).operator(), group, data_id, &text).await;
        }
    };
    set_all("old").await;

    site.log_in("spring.cloud.nacos", USER, &password_of(USER));
    let provider = spring(&site, "provider-a", "Provider", 101, "greeter").unwrap();
    let consumer = spring(&site, "consumer", "Consumer", 100, "caller").unwrap();
    let app = configured(&site, "configured").unwrap();
    let mut steps = Steps::new("spring, login", &cluster, &consumer, &["rest"]);
    steps.reaches("rest", &a, JVM_STARTS).await;
    has_settings(&app, "old old old", JVM_STARTS).await;

    site.log_in("spring.cloud.nacos", USER, "wrong-password");
    let strangers = async {
        is_refused(
            &spring(&site, "wrong-provider", "Provider", 103, "greeter").unwrap(),
            "User not found",
        )
        .await;
        is_refused(&configured(&site, "wrong-configured").unwrap(), "does not exist").await;
    };
    outlive_tokens(&cluster, &consumer, &a, strangers).await.unwrap();
    steps.passed("applications with a wrong password end, and the others outlive their tokens");

    set_all("new").await;
    has_settings(&app, "new new new", SOON).await;
    site.log_in("spring.cloud.nacos", USER, &password_of(USER));
    let _second = spring(&site, "provider-b", "Provider", 102, "greeter").unwrap();
    steps.reaches("rest", &b, JVM_STARTS).await;
    deregisters(&cluster, &provider).await.unwrap();
    steps.end().await;
}

/// KF-089
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn dubbo_applications_log_in() {
    let cluster = short_tokens::start(TOKEN_LIFE, "public").await.unwrap();
    let mut site = Site::beside(&cluster, "dubbo").await.unwrap();
    let (a, b) = ("greeter-1:20880", "greeter-2:20880");

    site.log_in("login", USER, &password_of(USER));
    let provider = dubbo_provider(&site, "greeter-1", "all", 0).unwrap();
    listed(&cluster, a).await;
    let consumer = dubbo_consumer(&site).unwrap();
    let vias = &["interface", "application", "either", "wildcard"];
    let mut steps = Steps::new("dubbo, login", &cluster, &consumer, vias);
    for via in vias {
        steps.reaches(via, a, JVM_STARTS).await;
    }

    site.log_in("login", USER, "wrong-password");
    let stranger = dubbo_provider(&site, "greeter-3", "all", 0).unwrap();
    outlive_tokens(
        &cluster,
        &consumer,
        a,
        is_refused(&stranger, "server status check failed"),
    )
    .await
    .unwrap();
    steps.passed("a provider with a wrong password ends, and the others outlive their tokens");

    site.log_in("login", USER, &password_of(USER));
    let _second = dubbo_provider(&site, "greeter-2", "all", 0).unwrap();
    for via in vias {
        steps.reaches(via, b, JVM_STARTS).await;
    }
    deregisters(&cluster, &provider).await.unwrap();
    steps.end().await;
}

/// Waits until each node lists only this provider.
async fn listed(cluster: &Cluster, provider: &str) {
    for http in cluster.nodes().iter().map(Node::operator) {
        eventually("the provider is listed", JVM_STARTS, || async {
            http.list(&Service::new("greeter")).await?.expect(&[provider])
        })
        .await;
    }
}

/// Waits until an application gives up for this reason.
async fn is_refused(app: &App, reason: &str) {
    assert!(!app.wait_exit(JVM_STARTS).await.success());
    assert!(app.log().contains(reason), "the log lacks {reason:?}");
    assert_eq!(app.record().settings(), None);
}

/// Waits until the tokens of all running applications have ended. No call may fail, and no list may lack the provider.
async fn outlive_tokens(
    cluster: &Cluster,
    consumer: &App,
    provider: &str,
    meanwhile: impl Future<Output = ()>,
) -> Result<()> {
    listed(cluster, provider).await;
    let (from, probe) = (Instant::now(), Probe::log_in(cluster).await?);
    let live = vec![(Service::new("greeter"), vec![provider.to_owned()])];
    let watch = Watch::start(cluster.nodes().iter().map(Node::operator).collect(), live);
    meanwhile.await;
    eventually(
        "the token ends",
        Duration::from_secs(TOKEN_LIFE) + SOON,
        || async {
            ensure!(probe.has_ended().await?, "it is accepted");
            Ok(())
        },
    )
    .await;
    let seen = watch.seen();
    ensure!(
        seen.answers > 0 && seen.gaps.is_empty() && seen.failures.is_empty(),
        "{seen:?}"
    );
    consumer.record().since(from).none_failed()
}

/// Ends a provider in good order, so that it writes with its present token. Checks that no token came too late.
async fn deregisters(cluster: &Cluster, provider: &App) -> Result<()> {
    provider.terminate()?;
    provider.wait_exit(JVM_ENDS).await;
    short_tokens::none_came_late(cluster).await
}
