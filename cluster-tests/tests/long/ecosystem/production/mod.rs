//! Follows `docs/start/production.md` with its own commands and files. The deployments run while the first node is down.
//!
//! | module | what it has |
//! |---|---|
//! | [`page`] | the blocks of the page, and a machine that runs them |
//! | [`installation`] | the nodes, and the steps for an application |
//! | [`deployment`] | the part of Kubernetes: pods, probes, hooks and rolling updates |

mod deployment;
mod installation;
mod page;

use std::fs;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use cluster_tests::authority::Authority;
use cluster_tests::eventually;
use deployment::{Deployment, Image, Pod};
use installation::{Installation, PASSWORD};
use serde_json::Value;

use crate::ecosystem::app::{App, Site};
use crate::ecosystem::configurations::has_settings;
use crate::ecosystem::consumer_log::Calls;
use crate::ecosystem::dubbo_options;
use crate::ecosystem::steps::JVM_STARTS;

/// The last bytes of the addresses of the caller `orders`, and of the first pod of `pay`.
const ORDERS: u8 = 100;
const PAY: u8 = 101;

const N_DEPLOYMENTS: usize = 3;

/// How a framework's caller reaches a pod.
struct Route {
    vias: &'static [&'static str],
    /// What a pod answers.
    answer: fn(&Pod) -> String,
}

impl Route {
    /// Waits until each reference has called each pod.
    async fn reaches(&self, caller: &App, pods: &[Pod]) {
        let from = Instant::now();
        eventually("calls reach all pods", JVM_STARTS, || async {
            caller.check()?;
            let calls = caller.record().since(from);
            for via in self.vias {
                let answers = calls.answers(via);
                let has_all = pods
                    .iter()
                    .all(|pod| answers.contains_key((self.answer)(pod).as_str()));
                ensure!(has_all, "via {via}: {answers:?}");
            }
            Ok(())
        })
        .await;
    }

    /// Replaces the pods [`N_DEPLOYMENTS`] times, or until a call has failed. Returns the last pods, and all calls meanwhile.
    async fn deploy(
        &self,
        pay: &mut Deployment<'_>,
        mut pods: Vec<Pod>,
        caller: &App,
    ) -> Result<(Vec<Pod>, Calls)> {
        self.reaches(caller, &pods).await;
        let from = Instant::now();
        for number in 1..=N_DEPLOYMENTS {
            pods = pay.roll(pods).await?;
            self.reaches(caller, &pods).await;
            let calls = caller.record().since(from);
            let (n_calls, n_failed) = (calls.at_least(100, self.vias)?, calls.n_failed());
            println!("    after deployment {number}, {n_failed} of {n_calls} calls have failed");
            if n_failed > 0 {
                break;
            }
        }
        Ok((pods, caller.record().since(from)))
    }
}

// === Spring Cloud Alibaba ===

const SPRING: Route = Route {
    vias: &["rest"],
    answer: |pod| pod.ip.to_string(),
};
const SPRING_PAY: Image = |site, name, host| spring(site, name, host, "ecosystem.spring.Ordinary");
const SPRING_ORDERS: Image = |site, name, host| spring(site, name, host, "ecosystem.spring.Consumer");

fn spring(site: &Site, name: &str, host: u8, class: &str) -> Result<Command> {
    let ip = site.ip(host);
    let args = [
        // The settings of the other tests switch the cache of the load balancer off.
        "--spring.config.location=optional:classpath:/none/".to_owned(),
        format!("--server.address={ip}"),
        format!("--spring.cloud.nacos.discovery.ip={ip}"),
    ];
    site.command(name, &["-Dcallee=pay".to_owned()], class, &args)
}

/// Returns the calls of `orders` during the deployments of `pay`, whose container is first changed so.
async fn calls_during_spring_deployments(change: fn(&mut Value)) -> Result<Calls> {
    let installation = Installation::start("spring").await?;
    let mut pay = installation.add("pay", SPRING_PAY, PAY).await?;
    let mut orders = installation.add("orders", SPRING_ORDERS, ORDERS).await?;
    change(pay.container());
    installation.lose(0).await?;

    let pods = pay.ready_replicas().await?;
    let caller = orders.ready_pod().await?;
    let (pods, calls) = SPRING.deploy(&mut pay, pods, &caller.app).await?;
    for pod in &pods {
        has_settings(&pod.app, PASSWORD, JVM_STARTS).await;
    }
    installation.saw_nothing_wrong().await?;
    Ok(calls)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn three_deployments_of_spring_fail_no_call() -> Result<()> {
    calls_during_spring_deployments(|_| ()).await?.none_failed()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn deployments_of_spring_without_the_hook_fail_calls() -> Result<()> {
    let calls = calls_during_spring_deployments(|container| container["lifecycle"] = Value::Null).await?;
    let failure = calls.none_failed().err().context("no call has failed")?;
    println!("ok  spring, without the hook: {failure}");
    ensure!(
        failure.to_string().contains("I/O error on GET request"),
        "{failure}"
    );
    Ok(())
}

/// DI-3
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn the_hook_of_a_canary_with_a_changed_weight_fails_no_call() -> Result<()> {
    let installation = Installation::start("spring").await?;
    let mut pay = installation.add("pay", SPRING_PAY, PAY).await?;
    let mut orders = installation.add("orders", SPRING_ORDERS, ORDERS).await?;
    let mut pods = pay.ready_replicas().await?;
    let caller = orders.ready_pod().await?;
    SPRING.reaches(&caller.app, &pods).await;

    let canary = pods.pop().context("no pod")?;
    let weigh = format!("rollcall weight pay {} 0.5 -n prod", canary.ip);
    installation.host()?.run(&weigh).await?;
    let from = Instant::now();
    canary.stop().await?;
    SPRING.reaches(&caller.app, &pods).await;
    let calls = caller.app.record().since(from);
    calls.at_least(100, SPRING.vias)?;
    calls.none_failed()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn spring_starts_without_the_first_node_and_outlives_each_node() -> Result<()> {
    let installation = Installation::start("spring").await?;
    let mut pay = installation.add("pay", SPRING_PAY, PAY).await?;
    let early = pay.ready_pod().await?;
    installation.lose(0).await?;
    let pods = [early, pay.ready_pod().await?];
    // Clients choose a node at random, so each one must go once.
    for lost in 0..3 {
        if lost > 0 {
            installation.lose(lost).await?;
        }
        let password = format!("without{lost}");
        installation.change_password(&password).await?;
        for pod in &pods {
            has_settings(&pod.app, &password, JVM_STARTS).await;
        }
        installation.are_registered(pods.len()).await;
    }
    installation.saw_nothing_wrong().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn the_check_lists_both_pods_of_spring() -> Result<()> {
    let installation = Installation::start("spring").await?;
    let mut pay = installation.add("pay", SPRING_PAY, PAY).await?;
    let pods = pay.ready_replicas().await?;
    eventually("both commands list both pods", JVM_STARTS, || async {
        let listed = installation.host()?.run(&installation.page.script("6.")?).await?;
        let has_instances = pods
            .iter()
            .all(|pod| listed.contains(&format!("{}:8080", pod.ip)));
        ensure!(
            has_instances && listed.matches(" current ").count() == pods.len(),
            "{listed}"
        );
        println!("{listed}");
        Ok(())
    })
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn spring_refuses_a_list_of_urls_and_a_node_of_another_authority() -> Result<()> {
    let installation = Installation::start("spring").await?;
    let mut pay = installation.add("pay", SPRING_PAY, PAY).await?;
    let file = pay.secret.join("application.properties");
    let properties = fs::read_to_string(&file)?;
    let urls = installation.site.servers().replace(',', ",https://");
    fs::write(
        &file,
        format!("{properties}spring.cloud.nacos.server-addr=https://{urls}\n"),
    )?;
    let with_list = pay.start_pod()?.app;
    ensure!(!with_list.wait_exit(JVM_STARTS).await.success());
    ensure!(with_list.log().contains("illegal dataId"), "{}", with_list.log());
    fs::write(&file, properties)?;

    // The trust store still accepts the nodes, so the login works, and only gRPC can refuse them.
    fs::copy(Authority::new()?.file(), pay.secret.join("ca.pem"))?;
    let distrustful = pay.start_pod()?.app;
    ensure!(!distrustful.wait_exit(2 * JVM_STARTS).await.success());
    assert_eq!(distrustful.record().settings(), None);
    let log = distrustful.log();
    ensure!(log.contains("unable to find valid certification path"), "{log}");
    installation.saw_nothing_wrong().await
}

// === Dubbo ===

const DUBBO: Route = Route {
    vias: &["interface", "application"],
    answer: |pod| dubbo_host(pod.ip.octets()[3]),
};
const DUBBO_PAY: Image = |site, name, host| dubbo(site, name, host, "ecosystem.dubboboot.Pay");
const DUBBO_ORDERS: Image = |site, name, host| dubbo(site, name, host, "ecosystem.dubboboot.Orders");

/// The name that [`dubbo_options`] gives to an address.
fn dubbo_host(host: u8) -> String {
    format!("greeter-{}", host - ORDERS)
}

fn dubbo(site: &Site, name: &str, host: u8, class: &str) -> Result<Command> {
    let args = [
        format!("--dubbo.protocol.host={}", dubbo_host(host)),
        "--dubbo.application.qos-enable=false".to_owned(),
    ];
    site.command(name, &dubbo_options(site)?, class, &args)
}

/// Follows the steps for an application, and then the section on Dubbo.
async fn add_dubbo<'a>(
    installation: &'a Installation,
    name: &str,
    package: &str,
    image: Image,
    first_host: u8,
) -> Result<Deployment<'a>> {
    let mut deployment = installation.add(name, image, first_host).await?;
    let page = installation.page.with("com.shop.pay", package).with("pay", name);
    installation.host()?.run(&page.script("Dubbo")?).await?;
    let file = deployment.secret.join("application.properties");
    fs::write(
        &file,
        fs::read_to_string(&file)? + page.block("Dubbo", "properties")?,
    )?;
    let mut changes: Value = serde_saphyr::from_str(page.block("Dubbo", "yaml")?)?;
    let container = deployment.container();
    container["readinessProbe"] = changes["readinessProbe"].take();
    container["lifecycle"] = Value::Null;
    Ok(deployment)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn three_deployments_of_dubbo_and_the_loss_of_each_node_fail_no_call() -> Result<()> {
    let installation = Installation::start("dubbo-boot").await?;
    let mut pay = add_dubbo(&installation, "pay", "ecosystem.dubboboot", DUBBO_PAY, PAY).await?;
    let mut orders = add_dubbo(&installation, "orders", "com.shop.orders", DUBBO_ORDERS, ORDERS).await?;
    installation.lose(0).await?;

    let pods = pay.ready_replicas().await?;
    installation.are_registered(pods.len()).await;
    let caller = orders.start_pod()?.app;
    let (mut pods, calls) = DUBBO.deploy(&mut pay, pods, &caller).await?;
    calls.none_failed()?;

    let from = Instant::now();
    for lost in [1, 2] {
        installation.lose(lost).await?;
    }
    pods.push(pay.ready_pod().await?);
    has_settings(&pods[0].app, PASSWORD, JVM_STARTS).await;
    DUBBO.reaches(&caller, &pods).await;
    caller.record().since(from).none_failed()?;
    installation.saw_nothing_wrong().await
}
