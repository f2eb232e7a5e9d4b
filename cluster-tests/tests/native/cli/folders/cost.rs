//! Measures runs on unchanged folders, and the start of a node with initial configurations.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::{Cluster, speed};

use super::{Shell, start, write_many};

/// Number of runs of which the median counts.
const N_RUNS: usize = 5;

fn median<T: Ord + Copy>(mut all: Vec<T>) -> T {
    all.sort();
    all[all.len() / 2]
}

/// Time and peak memory in KiB of one run that changes nothing.
async fn unchanged_run(shell: &Shell, n_files: usize, flags: &str) -> Result<(Duration, u64)> {
    let began = Instant::now();
    let output = shell
        .ok(&format!(
            "env time -f %M -o peak rollcall config apply conf {flags}"
        ))
        .await?;
    let took = began.elapsed();
    ensure!(output == format!("{n_files} unchanged\n"), "{output}");
    Ok((
        took,
        std::fs::read_to_string(shell.home().join("peak"))?
            .trim()
            .parse()?,
    ))
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn unchanged_folders_of_1_000_and_10_000_files() -> Result<()> {
    let mut sides = Vec::new();
    for n_files in [1_000, 10_000] {
        let (cluster, shell, _) = start(Cluster::builder(1)).await?;
        write_many(&shell, n_files)?;
        let began = Instant::now();
        shell.ok("rollcall config apply conf").await?;
        println!("{n_files} new files: {:.2?}", began.elapsed());
        sides.push((cluster, shell, n_files, Vec::new()));
    }
    for _ in 0..N_RUNS {
        for (_, shell, n_files, runs) in &mut sides {
            runs.push(unchanged_run(shell, *n_files, "").await?);
        }
    }
    let (small, large) = (median(sides[0].3.clone()), median(sides[1].3.clone()));
    let ratios = [large.0.div_duration_f64(small.0), large.1 as f64 / small.1 as f64];
    println!(
        "unchanged, as time and KiB: 1,000 files {small:.2?}, 10,000 files {large:.2?}; ratios {ratios:.1?}"
    );
    speed::ensure_within("1,000 unchanged files", small.0, Duration::from_secs(2))?;
    // A new revision rewrites each baseline.
    let mut named = Vec::new();
    for revision in 0..N_RUNS {
        let flags = format!("--source shop --revision {revision}");
        named.push(unchanged_run(&sides[0].1, 1_000, &flags).await?.0);
    }
    let named = median(named);
    println!("1,000 unchanged files with a new revision: {named:.2?}");
    speed::ensure_within("a new revision", named, Duration::from_secs(2))?;
    ensure!(!speed::is_judged() || ratios.iter().all(|ratio| *ratio <= 10.0));
    Ok(())
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn the_start_with_100_initial_configurations() -> Result<()> {
    let shell = Shell::new()?;
    write_many(&shell, 100)?;
    let mut times = [Vec::new(), Vec::new()];
    for run in 0..N_RUNS {
        for (side, flag) in ["", "--initial-configurations conf"].into_iter().enumerate() {
            let node = format!("rollcall --port 0 --data-dir data-{run}-{side} {flag}");
            let began = Instant::now();
            let line = shell
                .ok(&format!(
                    "coproc {{ exec {node} 2>/dev/null; }}; head -n 1 <&${{COPROC[0]}}; kill -9 $!; exec 2>&-"
                ))
                .await?;
            times[side].push(began.elapsed());
            ensure!(line.contains("grpcPort"), "{line}");
        }
    }
    let [empty, filled] = times.map(median);
    println!("ready after {filled:.2?} with 100 initial configurations, and after {empty:.2?} without");
    speed::ensure_within("the start", filled, Duration::from_millis(500))
}
