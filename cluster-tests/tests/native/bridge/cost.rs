//! How long a status takes when no client is left at Nacos, and each configuration must be asked for its listeners.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::command_line::rollcall;

use super::{both_sides, start};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh soak"]
async fn a_status_of_1000_configurations_takes_at_most_5_s_and_grows_linearly() -> Result<()> {
    let mut times = Vec::new();
    for size in [1_000, 2_000] {
        let (nacos, cluster) = both_sides(1).await?;
        for n in 0..size {
            nacos.data().publish(&format!("c{n}"), "text");
        }
        start(cluster.node(0), &nacos).await?;
        let mut least = Duration::MAX;
        for _ in 0..3 {
            let began = Instant::now();
            rollcall(cluster.node(0), &["bridge", "status"]).await?.ok()?;
            least = least.min(began.elapsed());
        }
        println!("{size} configurations: {least:?}");
        times.push(least);
    }
    ensure!(
        times[0] <= Duration::from_secs(5) && times[1] <= times[0].mul_f64(2.5),
        "{times:?}"
    );
    Ok(())
}
