//! Applications of Spring Cloud and Dubbo move from a real Nacos to three nodes and back, over the bridge. No call fails, no
//! list is short, and no publication is lost. The README of the applications says how to name the Nacos.

mod observer;
mod pair;
mod side;

use std::env;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::wait::try_eventually;
use cluster_tests::{Cluster, Node, Service};
use tokio::time::sleep;
use tokio::try_join;

use self::observer::Observer;
use self::pair::{Framework, Pair};
use self::side::Side;
use crate::ecosystem::steps::JVM_STARTS;

/// How long a killed node stays away, so that others take over its services.
const OUTAGE: Duration = Duration::from_secs(20);
/// Nacos keeps the instances of a dead node for three minutes. A provider that stops meanwhile gets calls, also without a bridge.
const NACOS_FORGETS: Duration = Duration::from_secs(190);

/// What happens while calls cross the bridge in both directions.
enum Fault {
    None,
    RollcallNodeKilled,
    /// With the shell command that does it.
    NacosNodeRestarts(String),
}

fn variable(name: &str) -> Result<String> {
    env::var(name).with_context(|| format!("set {name}, see cluster-tests/ecosystem/README.md"))
}

async fn command(cluster: &Cluster, words: &[&str], code: i32) -> Result<()> {
    let printed = rollcall_with(cluster.node(0), TOKEN_FILE, words).await?;
    ensure!(
        printed.code == code,
        "{words:?} ends with {}:\n{}{}",
        printed.code,
        printed.output,
        printed.error
    );
    Ok(())
}

/// Waits for this answer to "Can Nacos be switched off?".
async fn await_verdict(cluster: &Cluster, observer: &Observer, is_yes: bool) -> Result<()> {
    let _pause = observer.acknowledged.lock().await;
    try_eventually(JVM_STARTS, || {
        command(cluster, &["bridge", "status"], i32::from(!is_yes))
    })
    .await
}

async fn kill_owner(cluster: &Cluster, service: &Service) -> Result<()> {
    let owner = cluster.node(0).operator().owner(service).await?;
    let node = cluster
        .running()
        .find(|node| node.address() == owner)
        .context("no owner")?;
    node.kill();
    sleep(OUTAGE).await;
    node.start();
    node.ready().await;
    println!(
        "ok  {owner}, the owner of {}, was killed and is back",
        service.grouped()
    );
    Ok(())
}

async fn there_and_back(
    cluster: &Cluster,
    observer: &Observer,
    [spring, dubbo]: &mut [Pair<'_>; 2],
    fault: &Fault,
) -> Result<()> {
    for (to, is_way_back) in [(&observer.rollcall, false), (&observer.nacos, true)] {
        try_join!(spring.move_provider(to), dubbo.move_consumer(to))?;
        await_verdict(cluster, observer, false).await?;
        match fault {
            // The service is exported on the way there, and mirrored on the way back.
            Fault::RollcallNodeKilled => kill_owner(cluster, &spring.services[0]).await?,
            Fault::NacosNodeRestarts(line) if is_way_back => {
                let status = tokio::process::Command::new("sh")
                    .args(["-c", line])
                    .status()
                    .await?;
                ensure!(status.success(), "NACOS_RESTART ends with {status}");
                println!("ok  a node of Nacos has restarted");
                sleep(NACOS_FORGETS).await;
            }
            _ => {}
        }
        try_join!(spring.await_calls(), dubbo.await_calls())?;
        try_join!(spring.move_consumer(to), dubbo.move_provider(to))?;
        await_verdict(cluster, observer, !is_way_back).await?;
    }
    try_join!(spring.await_calls(), dubbo.await_calls())?;
    spring
        .passed("there and back")
        .and(dubbo.passed("there and back"))
}

async fn scenario(fault: Fault) -> Result<()> {
    let user = variable("NACOS_USER").unwrap_or("nacos".into());
    let file = variable("NACOS_PASSWORD_FILE")?;
    let password = std::fs::read_to_string(&file).with_context(|| format!("cannot read {file}"))?;
    let login @ [user, password] = [&user, password.trim()];
    let nacos = Side::log_in("Nacos", variable("NACOS_ADDRESSES")?, user, password).await?;
    nacos.write_ledger(&nacos.nodes[0], None, "begin").await?;
    let url = format!("{}/nacos", nacos.nodes[0].base());
    let source = [&url, "--user", user, "--password-file", &file];

    let cluster = Cluster::builder(3).flag("--auth", "on").start().await;
    cluster.all_vote().await;
    command(
        &cluster,
        &[&["migrate", "import", "--for-bridge"], &source[..]].concat(),
        0,
    )
    .await?;
    let servers = Vec::from_iter(cluster.nodes().iter().map(Node::address)).join(",");
    let observer = Observer::new(nacos, Side::log_in("Rollcall", servers, user, password).await?);
    command(&cluster, &[&["bridge", "start"], &source[..]].concat(), 0).await?;

    let pair = |framework| Pair::new(framework, &cluster, &observer, login);
    let mut pairs = [pair(Framework::Spring).await?, pair(Framework::Dubbo).await?];
    let moves = Box::pin(async {
        let ([spring, dubbo], nacos) = (&mut pairs, &observer.nacos);
        try_join!(spring.move_provider(nacos), dubbo.move_provider(nacos))?;
        try_join!(spring.move_consumer(nacos), dubbo.move_consumer(nacos))?;
        there_and_back(&cluster, &observer, &mut pairs, &fault).await?;
        observer.conclude().await
    });
    let moved = tokio::select! {
        moved = moves => moved,
        Err(short_list) = observer.run() => Err(short_list),
    };
    // A panic prints the logs of the applications and the nodes.
    assert!(moved.is_ok(), "{moved:?}");
    drop(pairs);
    await_verdict(&cluster, &observer, true).await?;
    command(&cluster, &["bridge", "finish"], 0).await?;
    cluster.check()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh migration"]
async fn applications_move_there_and_back() -> Result<()> {
    scenario(Fault::None).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh migration"]
async fn applications_move_while_a_rollcall_node_is_killed() -> Result<()> {
    scenario(Fault::RollcallNodeKilled).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh migration"]
async fn applications_move_while_a_nacos_node_restarts() -> Result<()> {
    scenario(Fault::NacosNodeRestarts(variable("NACOS_RESTART")?)).await
}
