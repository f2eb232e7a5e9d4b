//! The access log on a disk that is full or hangs.

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{Cluster, eventually, speed};

use super::{CONTENT, READ, files, lines_with, publish, rollcall, set_level};

const WRITTEN: &str = "rollcall_access_log_lines_total";
const DROPPED: &str = "rollcall_access_log_dropped_total";

async fn start() -> Result<Cluster> {
    let cluster = Cluster::builder(1)
        .disk(0)
        .flag("--access-log-size", "1MiB")
        .start()
        .await;
    publish(&cluster).await;
    set_level(cluster.nodes(), "configurations").await?;
    let http = cluster.node(0).http();
    eventually("the line of the switch", SOON, || async {
        ensure!(http.metric(WRITTEN).await? == 1.0);
        Ok(())
    })
    .await;
    Ok(cluster)
}

#[tokio::test]
async fn a_full_disk_drops_lines_and_the_summary_says_so() -> Result<()> {
    let cluster = start().await?;
    let node = cluster.node(0);
    let http = node.http();
    node.disk().leave_no_room_for("requests.jsonl")?;
    for _ in 0..20 {
        assert_eq!(http.call(READ).await?.text, CONTENT);
    }
    eventually("the count and the warning", SOON, || async {
        ensure!(http.metric(DROPPED).await? == 20.0 && http.metric(WRITTEN).await? == 1.0);
        ensure!(node.log().contains("cannot write the access log"));
        Ok(())
    })
    .await;
    node.disk().make_room()?;
    http.call(READ).await?;
    assert_eq!(lines_with(node, "db.yaml").await.lines().count(), 2);
    let printed = rollcall(node, "access-log").await?;
    ensure!(
        printed.code == 2 && printed.error.contains("dropped lines since its start: 20"),
        "{printed:?}"
    );
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_disk_that_hangs_delays_no_request_and_the_files_keep_their_size() -> Result<()> {
    const N_REQUESTS: u32 = 2_500;
    let cluster = start().await?;
    let node = cluster.node(0);
    let http = node.http();
    node.disk().hang()?;
    // Each line has over 4 KiB, so these are more than the buffer and the thread can hold.
    let long = format!("{READ}{}", "%01".repeat(700));
    for _ in 0..N_REQUESTS {
        let began = std::time::Instant::now();
        http.call(&long).await?.with_status(400)?;
        speed::ensure_within("a request", began.elapsed(), SOON / 50)?;
    }
    assert_eq!(http.call(READ).await?.text, CONTENT);
    ensure!(http.metric(DROPPED).await? > 0.0);
    ensure!(
        rollcall(node, "access-log")
            .await?
            .error
            .contains("still wait for the disk")
    );
    node.disk().go_on()?;
    eventually("each line written or dropped", SOON, || async {
        ensure!(http.metric(WRITTEN).await? + http.metric(DROPPED).await? == f64::from(N_REQUESTS + 2));
        Ok(())
    })
    .await;
    let sizes: Vec<_> = files(node)
        .iter()
        .flat_map(std::fs::metadata)
        .map(|file| file.len())
        .collect();
    ensure!(
        sizes.len() == 8 && sizes.iter().sum::<u64>() <= 1 << 20,
        "{sizes:?}"
    );
    ensure!(
        rollcall(node, "audit").await?.ok()?.contains("accessLog"),
        "the audit log has lost entries"
    );
    Ok(())
}
