//! Official clients that know only a node which is drained.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;
use cluster_tests::{Cluster, Service};
use tokio::time::sleep;

use super::{Program, command_of};

const CLIENTS: [&str; 7] = [
    "java-1",
    "java-2",
    "java-3",
    "go",
    "python-grpc",
    "python-http",
    "node",
];
/// The address that the programs register.
const REGISTERED: &str = "10.9.0.1:8080";
/// Longer than an instance outlives its heartbeats.
const WATCHED: Duration = Duration::from_secs(35);
/// Most calls a second of one program. Without a pause, Java makes about thirty.
const MAX_RATE: f64 = 4.0;

/// CO-30, OA6-4
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn no_sdk_loses_its_instance_to_a_drain_or_dials_without_a_pause() -> Result<()> {
    let cluster = Cluster::start(2).await;
    let (drained, mut programs) = (cluster.node(0), Vec::new());
    for name in CLIENTS {
        let mut program = Program::start_at(&command_of(&format!("{name}-login"))?, &[drained.address()])?;
        program.must("connect only public").await?;
        program.must(&format!("register only {name}")).await?;
        cluster
            .eventually_listed(&Service::new(name), &[REGISTERED])
            .await;
        programs.push(program);
    }
    let n_calls = async || drained.http().metric("rollcall_grpc_requests_total").await;
    let (began, n_before) = (Instant::now(), n_calls().await?);
    println!("{:?}", rollcall(drained, &["drain", "--wait", "5s"]).await?);
    while began.elapsed() < WATCHED {
        for name in CLIENTS {
            let list = cluster.node(1).http().list(&Service::new(name)).await?;
            ensure!(
                list.at(REGISTERED).is_ok_and(|it| it.healthy),
                "{name}: {}",
                list.json
            );
        }
        sleep(Duration::from_millis(250)).await;
    }
    let rate = (n_calls().await? - n_before) / began.elapsed().as_secs_f64();
    ensure!(rate < MAX_RATE * programs.len() as f64, "{rate} calls a second");
    println!("{rate:.1} calls a second");
    Ok(())
}
