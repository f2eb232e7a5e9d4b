//! Two years with the sizes of the Helm chart, and a rolling restart each month.
//!
//! `AGEING_MONTHS` sets the time. `AGEING_DIVISOR` divides the load, and the sizes of history, journal and audit log. A
//! smaller run fails if these and the Raft log do not reach their bounds in its first half.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use cluster_tests::Cluster;
use cluster_tests::wall_clock::WallClock;
use serde_json::json;

use super::{DAY, PATIENCE, chart, pass, rows_loaded, stop, three_nodes, workload};
use crate::api::Api;
use crate::webhooks::receiver::{Receiver, Response};

/// The load of a month.
const PODS: u32 = 600;
const BRANCHES: u32 = 450;
const PUBLICATIONS: u32 = 500;
/// The publications of the middle month of each half. They fill the history within its life, and the log is compacted several times.
const FLOOD: u32 = 65_000;
/// Memory rises by up to this much in the second after a node is ready, so single samples differ by it.
const MEMORY_SPREAD: u64 = 25 << 20;

/// What the nodes have needed in one half of the time.
#[derive(Debug, Default)]
struct Needs {
    most_disk: u64,
    most_rows_loaded: u64,
    /// After each restart since the flood.
    memory: Vec<u64>,
}

impl Needs {
    fn mean_memory(&self) -> u64 {
        self.memory.iter().sum::<u64>() / self.memory.len().max(1) as u64
    }

    fn most_memory(&self) -> u64 {
        self.memory.iter().copied().max().unwrap_or(0)
    }
}

/// The bytes that a file or a directory occupies. Files may vanish meanwhile.
fn occupied(path: &Path) -> u64 {
    let entries = std::fs::read_dir(path).into_iter().flatten().flatten();
    path.metadata().map_or(0, |file| file.blocks() * 512)
        + entries.map(|entry| occupied(&entry.path())).sum::<u64>()
}

/// Ends only when a node has outgrown its volume.
async fn watch_disks(cluster: &Cluster, peak: &mut u64) -> Result<()> {
    let volume = chart::volume()?;
    loop {
        let sizes = cluster
            .nodes()
            .iter()
            .map(|node| occupied(&node.dir().join("data")));
        *peak = sizes.fold(*peak, u64::max);
        ensure!(*peak <= volume, "a node needs {} MiB of disk", *peak >> 20);
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
}

async fn work(cluster: &Cluster, month: u32, has_flood: bool, divisor: u32) -> Result<()> {
    let numbers = |count: u32| month * FLOOD..month * FLOOD + count / divisor;
    for node in cluster.nodes() {
        // The skipped time looks like a lost leader.
        node.operator()
            .eventually_publish("G", "month", &format!("{month} {}", node.address()))
            .await;
    }
    workload::pods(cluster, numbers(PODS)).await.context("pods")?;
    workload::branches(cluster, numbers(BRANCHES)).await?;
    let publications = if has_flood { FLOOD } else { PUBLICATIONS };
    workload::dubbo(cluster, numbers(publications), 2_000 / divisor)
        .await
        .context("publications")?;
    let node = cluster.node(month as usize % 3);
    let developer = Api::anonymous(node).with_token(&node.http().token_of("developer").await?);
    workload::proposals(&developer, month).await?;
    workload::rollout(node, month).await?;
    workload::rotation(&Api::of(node), month).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn the_second_year_needs_no_more_disk_and_memory_than_the_first() -> Result<()> {
    let (n_months, divisor) = (
        workload::size("AGEING_MONTHS", 24)?,
        workload::size("AGEING_DIVISOR", 1)?,
    );
    let (clock, keys) = (WallClock::prepare()?, tempfile::NamedTempFile::new()?);
    std::fs::write(&keys, STANDARD.encode([1; 32]))?;
    let cluster = chart::with_sizes(three_nodes(&clock), divisor)?
        .with_login()
        .flag("--encryption-keys-file", &keys.path().to_string_lossy())
        .flag("--busy-after", "0s") // The requests of a month come within seconds.
        .start()
        .await;
    cluster.all_vote().await;
    cluster
        .node(0)
        .operator()
        .add_user("developer", &[("public:*:*", "rw")])
        .await?;
    let receiver = Receiver::start(Response::status(200)).await?;
    let webhook = json!({"url": receiver.url(), "filter": {"groups": ["DEFAULT_GROUP"]}});
    Api::of(cluster.node(0))
        .post("webhook?name=changes", webhook)
        .await?;

    let (mut halves, half) = (<[Needs; 2]>::default(), n_months.div_ceil(2));
    for month in 0..n_months {
        let (needs, n_delivered) = (&mut halves[(month / half) as usize], receiver.n_requests());
        let living = async {
            pass(&cluster, &clock, 30 * DAY).await?;
            work(&cluster, month, month % half == half / 2, divisor).await?;
            receiver.at_least(n_delivered + 1).await;
            for node in cluster.nodes() {
                stop(node).await;
                node.start();
                cluster.ready().await;
                if month % half >= half / 2 {
                    needs.memory.push(node.resident_memory()?);
                }
                needs.most_rows_loaded = needs.most_rows_loaded.max(rows_loaded(node)?);
            }
            cluster.equal(PATIENCE).await;
            Ok(())
        };
        let result = tokio::select! {
            result = Box::pin(living) => result,
            result = watch_disks(&cluster, &mut needs.most_disk) => result,
        };
        println!(
            "its half up to month {}: at most {} MiB of disk and {} rows loaded, a mean of {} MiB of memory after a restart",
            month + 1,
            needs.most_disk >> 20,
            needs.most_rows_loaded,
            needs.mean_memory() >> 20
        );
        result.inspect_err(|_| cluster.print_logs())?;
    }
    let [first, second] = halves
        .each_ref()
        .map(|half| [half.most_disk, half.most_rows_loaded, half.mean_memory()]);
    ensure!(
        first
            .iter()
            .zip(second)
            .all(|(first, second)| 10 * second <= 12 * first),
        "{halves:?}"
    );
    let [first, second] = halves.each_ref().map(Needs::most_memory);
    ensure!(10 * second <= 12 * first + 10 * MEMORY_SPREAD, "{halves:?}");
    Ok(())
}
