//! A benchmark: the download of a skill beside that of a configuration of the same size. It needs an optimised program.

use std::time::Duration;

use cluster_tests::skills::{DOWNLOAD, noise, release};
use futures_util::future::try_join_all;

use super::*;

const N_BYTES: usize = 300_000;
const N_ROUNDS: usize = 9;
/// Callers at once, and downloads of each in a turn.
const LOAD: (usize, usize) = (8, 500);

async fn cpu_time_of(node: &Node, path: &str) -> Result<Duration> {
    let began = node.cpu_time()?;
    try_join_all((0..LOAD.0).map(async |_| {
        let http = node.http();
        for _ in 0..LOAD.1 {
            let (mut response, mut n_bytes) = (http.request(Method::GET, path).send().await?, 0);
            while let Some(chunk) = response.chunk().await? {
                n_bytes += chunk.len();
            }
            assert!(n_bytes.abs_diff(N_BYTES) < 1000, "{path} has {n_bytes} bytes");
        }
        anyhow::Ok(())
    }))
    .await?;
    Ok(node.cpu_time()? - began)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn a_cached_skill_beside_a_configuration() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let node = cluster.node(0);
    node.http()
        .eventually_publish("g", "c", &"x".repeat(N_BYTES))
        .await;
    release(&node.http(), "pdf", &noise(1, N_BYTES)).await?;
    let (paths, mut ratios) = (
        [
            &format!("{DOWNLOAD}?name=pdf"),
            "/nacos/v1/cs/configs?group=g&dataId=c",
        ],
        Vec::new(),
    );
    for round in 0..N_ROUNDS {
        let mut times = [Duration::ZERO; 2];
        for which in [round % 2, 1 - round % 2] {
            times[which] = cpu_time_of(node, paths[which]).await?;
        }
        println!(
            "{:?} for a skill, and a configuration",
            times.map(|time| time / (LOAD.0 * LOAD.1) as u32)
        );
        ratios.push(times[0].div_duration_f64(times[1]));
    }
    ratios.sort_by(f64::total_cmp);
    let [least, median, most] = [0, N_ROUNDS / 2, N_ROUNDS - 1].map(|at| ratios[at]);
    println!("CPU time of a skill against a configuration: {median:.2} ({least:.2} to {most:.2})");
    Ok(())
}
