//! Measures what an attack on a node costs everybody else: the response times of an innocent caller, and the memory of
//! the node.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::latency_probe::LatencyProbe;
use crate::model::{Instance, Service};
use crate::node::Node;
use crate::speed;

/// Time for which the innocent caller is measured without the attack, and at least beside it.
const MEASURED: Duration = Duration::from_millis(800);
/// An answer beside the attack may take this many times as long as the longest one without the attack.
const TIMES_SLOWER: u32 = 8;
/// It may also take this much longer, because one answer may be late on a busy machine.
const LATER: Duration = Duration::from_millis(400);

/// Attacks of one process run one after the other, so that none slows the innocent caller of another.
static ONE_AT_A_TIME: Mutex<()> = Mutex::const_new(());

/// Runs `hostile` against a node, while an innocent caller asks, registers and connects all the time.
///
/// The innocent caller must get every answer. If [`speed::is_judged`], none may take much longer than without the attack, and
/// the memory of the node may grow by at most `memory` bytes.
///
/// # Errors
/// `hostile` fails, or the attack costs more than that.
pub async fn attack<T>(node: &Node, memory: u64, hostile: impl AsyncFnOnce() -> Result<T>) -> Result<T> {
    let _alone = ONE_AT_A_TIME.lock().await;
    let service = Service::unique("innocent");
    let provider = node.client().await?;
    provider.register(&service, &Instance::at("10.30.0.1", 1)).await?;
    let alone = LatencyProbe::of_everybody(&[node], &service);
    sleep(MEASURED).await;
    let alone = alone.stop().context("without the attack")?.longest();

    // The preparation of a test may need more memory than its attack.
    let resident = node.reset_peak_memory()?;
    let beside = LatencyProbe::of_everybody(&[node], &service);
    let (running, has_ended) = mpsc::channel();
    let stall = spawn_blocking(move || longest_stall(&has_ended));
    let (done, ()) = tokio::join!(hostile(), sleep(MEASURED));
    let beside = beside.stop().map(|took| took.longest());
    drop(running);
    let stall = stall.await?;
    node.check()?;
    let grown = node.peak_memory()?.saturating_sub(resident);
    println!(
        "longest answer without the attack {alone:?}, beside it {beside:?}; stall {stall:?}; memory + {} MiB of {}",
        grown >> 20,
        memory >> 20
    );
    let (done, beside) = (done?, beside.context("beside the attack")?);
    if !speed::is_judged() {
        return Ok(done);
    }
    let allowed = alone * TIMES_SLOWER + LATER + stall;
    ensure!(
        beside <= allowed,
        "an innocent caller waited {beside:?} beside the attack, {alone:?} without it; {allowed:?} are allowed"
    );
    ensure!(
        grown <= memory,
        "the memory grew by {grown} bytes, {memory} are allowed"
    );
    Ok(done)
}

/// Measures the longest time for which the machine does not run a waiting thread. The node is not the cause of such a delay.
fn longest_stall(has_ended: &Receiver<()>) -> Duration {
    let mut longest = Duration::ZERO;
    loop {
        let began = Instant::now();
        let received = has_ended.recv_timeout(Duration::from_millis(10));
        longest = longest.max(began.elapsed());
        if received != Err(RecvTimeoutError::Timeout) {
            return longest;
        }
    }
}
