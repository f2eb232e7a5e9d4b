//! Applications that call providers of another namespace or group, through fallback rules.

use std::time::Instant;

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::operate;
use cluster_tests::users::password_of;
use cluster_tests::wait::try_eventually;
use cluster_tests::{Cluster, Node, Service, eventually};

use crate::ecosystem::app::{App, Site};
use crate::ecosystem::older_frameworks::OPTIONS;
use crate::ecosystem::steps::{JVM_STARTS, Steps};
use crate::ecosystem::{JVM_ENDS, dubbo_options, spring_with};

pub(super) const SPRING_LOGIN: &str = "spring.cloud.nacos";
pub(super) const REFERENCES: &[&str] = &["interface", "application", "either", "wildcard"];
pub(super) const BY_APPLICATION: &[&str] = &["application", "either"];
const BORROWED: &str = "greeter-1:20880";

/// Starts three nodes with logins. Each user may read and write one resource.
async fn cluster_with_users(users: &[(&str, &str)]) -> Result<Cluster> {
    let cluster = Cluster::builder(3).with_login().start().await;
    cluster.all_vote().await;
    let operator = cluster.node(0).operator();
    eventually("the administrator exists", SOON, || operator.token_of("nacos")).await;
    for &(user, resource) in users {
        operator.add_user(user, &[(resource, "rw")]).await?;
    }
    Ok(cluster)
}

/// Creates two namespaces, of which the first borrows from the second.
async fn link(node: &Node, namespace: &str, source: &str) -> Result<()> {
    operate(node, &format!("namespaces add {namespace}")).await?;
    operate(node, &format!("namespaces add {source}")).await?;
    operate(node, &format!("fallbacks set -n {namespace} --to {source}")).await
}

pub(super) async fn listed(cluster: &Cluster, service: &Service, provider: &str) {
    for http in cluster.nodes().iter().map(Node::operator) {
        eventually(&format!("{provider} is listed"), JVM_STARTS, || async {
            http.list(service).await?.expect(&[provider])
        })
        .await;
    }
}

/// Waits for a series of calls in which this provider answers all of the references `served`, and all others fail.
pub(super) async fn settles(
    caller: &App,
    references: &[&str],
    served: &[&str],
    provider: &str,
) -> Result<()> {
    try_eventually(JVM_STARTS, || async {
        let from = Instant::now();
        try_eventually(JVM_STARTS, || async {
            assert!(caller.check().is_ok(), "the caller has ended");
            caller.record().since(from).at_least(20, references)
        })
        .await?;
        let calls = caller.record().since(from);
        for via in references {
            let wanted = served.contains(via).then_some(provider);
            let odd = calls.via(via).find(|call| call.outcome.as_deref().ok() != wanted);
            ensure!(odd.is_none(), "{odd:?}, want {wanted:?}");
        }
        Ok(())
    })
    .await
}

/// Calls go to a provider that has just started, and back to the borrowed one when it stops.
/// Dubbo refuses calls before it deregisters, so a call may fail at the stopping provider, but never for an empty list.
pub(super) async fn follows(
    caller: &App,
    references: &[&str],
    provider: App,
    own: &str,
    borrowed: &str,
) -> Result<()> {
    settles(caller, references, references, own).await?;
    let from = Instant::now();
    provider.terminate()?;
    provider.wait_exit(JVM_ENDS).await;
    settles(caller, references, references, borrowed).await?;
    let calls = caller.record().since(from);
    for via in references {
        let reasons: Vec<&String> = calls
            .via(via)
            .filter_map(|call| call.outcome.as_ref().err())
            .collect();
        // Meanwhile `either` tries the providers by interface, even in a mode that has none.
        let tries_interface = *via == "either" && references == BY_APPLICATION;
        ensure!(
            reasons
                .iter()
                .all(|reason| reason.contains(own)
                    || (tries_interface && reason.contains("RegistryDirectory("))),
            "{via}: {reasons:?}"
        );
        println!("ok  {via} returns to {borrowed}; {} calls failed", reasons.len());
    }
    Ok(())
}

pub(super) fn discovery(setting: &str) -> Vec<String> {
    vec![format!("-Dspring.cloud.nacos.discovery.{setting}")]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_spring_caller_borrows_while_its_own_provider_is_down() -> Result<()> {
    let cluster = cluster_with_users(&[("team", "dev:*:*"), ("developer", "feature-1:*:*")]).await?;
    link(cluster.node(0), "feature-1", "dev").await?;
    let mut site = Site::beside(&cluster, "spring").await?;
    let borrowed = format!("{}:8080", site.ip(101));
    let own = format!("{}:8080", site.ip(102));
    site.log_in(SPRING_LOGIN, "team", &password_of("team"));
    let _lender = spring_with(
        &site,
        "lender",
        "Provider",
        101,
        "greeter",
        &discovery("namespace=dev"),
    )?;
    site.log_in(SPRING_LOGIN, "developer", &password_of("developer"));
    let options = discovery("namespace=feature-1");
    let caller = spring_with(&site, "caller", "Consumer", 100, "caller", &options)?;
    let mut steps = Steps::new("spring, fallback", &cluster, &caller, &["rest"]);
    steps.reaches("rest", &borrowed, JVM_STARTS).await;

    let from = Instant::now();
    eventually("getServices() has the borrowed name", SOON, || async {
        let names = caller.record().heartbeats().pop().unwrap_or_default();
        ensure!(names == ["caller", "greeter"], "{names:?}");
        Ok(())
    })
    .await;
    let http = cluster.node(1).http();
    let developer = http.with_token(&http.token_of("developer").await?);
    let direct = "GET /nacos/v1/ns/instance/list?namespaceId=dev&serviceName=greeter";
    developer.call(direct).await?.with_status(403)?;

    let provider = spring_with(&site, "own", "Provider", 102, "greeter", &options)?;
    follows(&caller, &["rest"], provider, &own, &borrowed).await?;
    let calls = caller.record().since(from);
    calls.none_failed()?;
    steps.passed(format!(
        "calls follow, and none fails: {:?}",
        calls.answers("rest")
    ));

    operate(cluster.node(0), "fallbacks remove -n feature-1").await?;
    settles(&caller, &["rest"], &[], &borrowed).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_gateway_routes_to_two_other_groups() -> Result<()> {
    let cluster = cluster_with_users(&[("team", "public:*:*"), ("gateway", "public:GATEWAY:*")]).await?;
    let rule = "fallbacks set -n public -g GATEWAY --to public/SHOP --to public/PAY";
    operate(cluster.node(0), rule).await?;
    let mut providers = Site::beside(&cluster, "spring").await?;
    providers.log_in(SPRING_LOGIN, "team", &password_of("team"));
    let _shop = spring_with(
        &providers,
        "shop",
        "Provider",
        101,
        "greeter",
        &discovery("group=SHOP"),
    )?;
    let _pay = spring_with(
        &providers,
        "pay",
        "Provider",
        102,
        "payments",
        &discovery("group=PAY"),
    )?;
    let mut site = Site::beside(&cluster, "gateway").await?;
    let shop = format!("{}:8080", site.ip(101));
    let pay = format!("{}:8080", site.ip(102));
    listed(&cluster, &Service::new("greeter").group("SHOP"), &shop).await;
    listed(&cluster, &Service::new("payments").group("PAY"), &pay).await;

    site.log_in(SPRING_LOGIN, "gateway", &password_of("gateway"));
    let mut options = discovery("group=GATEWAY");
    options.extend(OPTIONS.map(str::to_owned));
    let gateway = spring_with(&site, "gateway", "Gateway", 100, "gateway", &options)?;
    let mut steps = Steps::new("gateway, fallback", &cluster, &gateway, &["route"]);
    steps.reaches("route", &shop, JVM_STARTS).await;
    let browser = reqwest::Client::builder().no_proxy().build()?;
    let url = format!("http://{}:8080/payments/where", site.ip(100));
    assert_eq!(browser.get(url).send().await?.text().await?, pay);
    steps.passed("the second group has a route too");
    steps.end().await;
    Ok(())
}

/// A node on which `feature-1` borrows from `dev`, for Dubbo applications in one mode.
struct Dubbo {
    cluster: Cluster,
    site: Site,
    register_mode: &'static str,
    metadata_type: &'static str,
}

impl Dubbo {
    /// Also returns the provider in `dev`.
    async fn start(register_mode: &'static str, metadata_type: &'static str) -> Result<(Self, App)> {
        let cluster = Cluster::start(1).await;
        cluster.all_vote().await;
        link(cluster.node(0), "feature-1", "dev").await?;
        let site = Site::beside(&cluster, "dubbo").await?;
        let dubbo = Dubbo {
            cluster,
            site,
            register_mode,
            metadata_type,
        };
        let lender = dubbo.provider("greeter-1", "dev", None)?;
        listed(
            &dubbo.cluster,
            &Service::new("greeter").namespace("dev"),
            BORROWED,
        )
        .await;
        Ok((dubbo, lender))
    }

    fn options(&self, namespace: &str, setting: Option<&str>) -> Result<Vec<String>> {
        let mut options = dubbo_options(&self.site)?;
        options.push(format!("-Dregistry.namespace={namespace}"));
        options.push(format!(
            "-Ddubbo.application.metadata-type={}",
            self.metadata_type
        ));
        options.extend(setting.map(|setting| format!("-Ddubbo.{setting}")));
        Ok(options)
    }

    fn provider(&self, host: &str, namespace: &str, setting: Option<&str>) -> Result<App> {
        let args = [self.site.servers(), host, "20880", self.register_mode, "0"].map(str::to_owned);
        self.site.start(
            host,
            &self.options(namespace, setting)?,
            "ecosystem.dubbo.Provider",
            &args,
        )
    }

    /// Starts a caller in `feature-1`, and checks that exactly the references `served` reach `dev`.
    async fn caller(&self, name: &str, setting: Option<&str>, served: &[&str]) -> Result<App> {
        let mut options = self.options("feature-1", setting)?;
        options.push("-Ddubbo.consumer.check=false".to_owned());
        let args = [self.site.servers().to_owned()];
        let caller = self
            .site
            .start(name, &options, "ecosystem.dubbo.Consumer", &args)?;
        let case = format!("dubbo, {}, {}, {name}", self.register_mode, self.metadata_type);
        let outcome = settles(&caller, REFERENCES, served, BORROWED).await;
        assert!(outcome.is_ok(), "{case}: {outcome:?}");
        println!("ok  {case}: the references {served:?} reach the source");
        Ok(caller)
    }

    fn metadata_of_source(&self) -> String {
        format!(
            "metadata-report.address=nacos://{}?namespace=dev",
            self.site.servers()
        )
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn dubbo_by_interface_needs_only_the_rule() -> Result<()> {
    let (dubbo, _lender) = Dubbo::start("all", "local").await?;
    let served = ["interface", "either", "wildcard"];
    let caller = dubbo.caller("plain", None, &served).await?;
    let provider = dubbo.provider("greeter-2", "feature-1", None)?;
    follows(&caller, &served, provider, "greeter-2:20880", BORROWED).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn dubbo_by_application_needs_the_mapping() -> Result<()> {
    let (dubbo, _lender) = Dubbo::start("instance", "local").await?;
    dubbo.caller("plain", None, &[]).await?;
    dubbo
        .caller(
            "provided-by",
            Some("consumer.provided-by=greeter"),
            BY_APPLICATION,
        )
        .await?;
    dubbo
        .caller(
            "metadata-report",
            Some(&dubbo.metadata_of_source()),
            BY_APPLICATION,
        )
        .await?;
    operate(
        dubbo.cluster.node(0),
        "config clone -n dev -g mapping --to feature-1",
    )
    .await?;
    let caller = dubbo.caller("cloned-mapping", None, BY_APPLICATION).await?;
    let provider = dubbo.provider("greeter-2", "feature-1", None)?;
    follows(&caller, BY_APPLICATION, provider, "greeter-2:20880", BORROWED).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn dubbo_with_remote_metadata_needs_that_of_the_source() -> Result<()> {
    let (dubbo, _lender) = Dubbo::start("instance", "remote").await?;
    dubbo
        .caller("provided-by", Some("consumer.provided-by=greeter"), &[])
        .await?;
    let setting = dubbo.metadata_of_source();
    let caller = dubbo
        .caller("metadata-report", Some(&setting), BY_APPLICATION)
        .await?;
    let provider = dubbo.provider("greeter-2", "feature-1", Some(&setting))?;
    follows(&caller, BY_APPLICATION, provider, "greeter-2:20880", BORROWED).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn a_dubbo_consumer_that_starts_while_fallbacks_are_paused_gets_its_providers_afterwards() -> Result<()>
{
    let (dubbo, _lender) = Dubbo::start("all", "local").await?;
    let node = dubbo.cluster.node(0);
    node.kill();
    for file in std::fs::read_dir(node.dir().join("data"))?.flatten() {
        if file.file_name().to_string_lossy().starts_with("ephemeral-") {
            std::fs::remove_file(file.path())?;
        }
    }
    node.start();
    listed(
        &dubbo.cluster,
        &Service::new("greeter").namespace("dev"),
        BORROWED,
    )
    .await;
    ensure!(node.http().metric("rollcall_fallbacks_paused").await? == 1.0);
    dubbo
        .caller("paused", None, &["interface", "either", "wildcard"])
        .await?;
    ensure!(node.http().metric("rollcall_fallbacks_paused").await? == 0.0);
    Ok(())
}
