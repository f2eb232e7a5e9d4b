//! Drills follow a procedure of the manual while applications with seven official SDKs stay connected. Afterwards each
//! application must be listed, and get a new instance and a new content.

mod accounts;
mod fleet;
mod load_balancer;
mod migration;
mod recovery;
mod restarts;
mod security;
mod site;

use std::time::{Duration, Instant};

use anyhow::Result;
use tokio::time::sleep;

/// Applications must work again within this time after a procedure, or `status` must name them.
const RECOVERY_TIMEOUT: Duration = Duration::from_mins(2);
/// A check may start a process, or ask every application.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The time that an operator takes for a step. Every SDK reconnects meanwhile, and meets the unfinished state.
const OPERATOR_DELAY: Duration = Duration::from_secs(15);
/// The namespace of the applications.
const NAMESPACE: &str = "shop";
/// A line of settings.
const TOKEN_KEYS: &str = "token_keys = 'dGhlIGtleSB0aGF0IHNpZ25zIHRva2VucyBpbiBkcmlsbHMu'";

/// Repeats a check until it passes. Panics after [`RECOVERY_TIMEOUT`], which keeps the logs of nodes and SDKs.
async fn until(what: &str, mut check: impl AsyncFnMut() -> Result<()>) {
    let began = Instant::now();
    while let Err(error) = check().await {
        assert!(
            began.elapsed() < RECOVERY_TIMEOUT,
            "not within {RECOVERY_TIMEOUT:?}: {what}: {error:#}"
        );
        sleep(POLL_INTERVAL).await;
    }
    println!("after {} s: {what}", began.elapsed().as_secs());
}
