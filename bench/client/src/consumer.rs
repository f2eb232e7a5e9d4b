//! The child process that watches all services with one library.
//!
//! It prints its memory, and the time and the allocations of a choice. Then it prints number and time of each change.

use std::hint::black_box;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use nacos_sdk::api::naming::{NamingChangeEvent, NamingEventListener, NamingServiceBuilder};
use nacos_sdk::api::props::ClientProps;
use rollcall_client::Client;

use crate::{CHANGE, LIBRARIES, N_SERVICES, allocations, now, service};

const N_CHOICES: usize = 200_000;
/// Time for the first pushes and checks.
pub const SETTLE: Duration = Duration::from_secs(3);

/// The newest change of one service that was reported.
pub struct Reporter(pub AtomicU64);

impl Reporter {
    pub fn report(&self, change: Option<&str>) {
        let (at, change) = (now(), change.and_then(|text| text.parse().ok()).unwrap_or(0));
        if self.0.fetch_max(change, Ordering::Relaxed) < change {
            println!("{change} {at}");
        }
    }
}

impl NamingEventListener for Reporter {
    fn event(&self, event: Arc<NamingChangeEvent>) {
        self.report(
            event
                .instances
                .iter()
                .flatten()
                .find_map(|instance| instance.metadata.get(CHANGE))
                .map(String::as_str),
        );
    }
}

/// Resident memory without the pages of the program's file, in KiB.
fn memory() -> Result<u64> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("RssAnon:"))
        .context("no RssAnon")?;
    Ok(line.trim_end_matches("kB").trim().parse()?)
}

/// Prints the first line, and waits to be killed. `choose` returns the port of an instance of the service with this number.
async fn report(memory_before: u64, choose: impl AsyncFn(usize) -> Result<u16>) -> Result<()> {
    tokio::time::sleep(SETTLE).await;
    let grown = memory()? - memory_before;
    let started = Instant::now();
    for n in 0..N_CHOICES {
        black_box(choose(n % N_SERVICES).await?);
    }
    let nanos = started.elapsed().as_nanos() as f64 / N_CHOICES as f64;
    allocations::start();
    for n in 0..N_SERVICES {
        black_box(choose(n).await?);
    }
    println!(
        "{grown} {nanos} {}",
        allocations::stop() as f64 / N_SERVICES as f64
    );
    std::future::pending().await
}

pub async fn run(server: &str, library: &str, change: u64) -> Result<()> {
    let names: Vec<_> = (0..N_SERVICES).map(service).collect();
    let memory_before = memory()?;
    if library == LIBRARIES[0] {
        let (client, mut watches) = (Client::new(server)?, Vec::new());
        for name in &names {
            let (mut watch, reporter) = (client.watch(name).await?, Reporter(change.into()));
            watches.push(watch.clone());
            tokio::spawn(async move {
                while let Some(change) = watch.next().await {
                    reporter.report(
                        change
                            .list()
                            .instances()
                            .iter()
                            .find_map(|instance| instance.metadata(CHANGE)),
                    );
                }
            });
        }
        return report(memory_before, async |n| {
            Ok(watches[n].choose().context("no instance")?.port())
        })
        .await;
    }
    let client = NamingServiceBuilder::new(ClientProps::new().server_addr(server).namespace("public"))
        .build()
        .await?;
    for name in &names {
        client
            .subscribe(name.clone(), None, Vec::new(), Arc::new(Reporter(change.into())))
            .await?;
    }
    let choose = async |n: usize| {
        let instance = client
            .select_one_healthy_instance(names[n].clone(), None, Vec::new(), true)
            .await?;
        Ok(instance.port as u16)
    };
    report(memory_before, choose).await
}
