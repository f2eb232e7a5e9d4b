//! Logs why the node is unready, and why a ready one refuses some lists.

use std::time::Duration;

use rollcall_node::UnreadyReason;
use rollcall_runtime::executor::Executor;
use tracing::{info, warn};

/// Time between two checks. Shorter waits are part of each start.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Number of checks with the same reasons after which they are worth a warning.
const POLLS_UNTIL_WARNING: u64 = 30;

/// Logs each change, until the node shuts down.
pub(crate) async fn run(exec: Executor) {
    let node = exec.node();
    let (mut logged, mut n_same, mut logged_refusal) = (Vec::new(), 0, None);
    while !node.is_leaving() {
        tokio::time::sleep(POLL_INTERVAL).await;
        let reasons = node.unready_reasons();
        n_same = if reasons == logged { n_same + 1 } else { 0 };
        match n_same {
            _ if reasons.is_empty() => {}
            0 => info!("unready: {}", UnreadyReason::join(&reasons)),
            POLLS_UNTIL_WARNING => warn!("still unready: {}", UnreadyReason::join(&reasons)),
            _ => {}
        }
        logged = reasons;
        let refusal = refused_lists(&exec);
        if std::mem::replace(&mut logged_refusal, refusal) != refusal {
            match refusal {
                Some(lists) => warn!("this node refuses {lists}"),
                None => info!("this node no longer refuses empty or borrowed lists"),
            }
        }
    }
}

fn refused_lists(exec: &Executor) -> Option<&'static str> {
    let node = exec.node();
    if node.lists.awaits_store() && node.is_complete() {
        Some("empty lists until it has joined the store of its cluster")
    } else if node.fallbacks.is_paused(exec.now()) {
        Some(
            "lists with borrowed instances until providers have had time to register again: it had no disk snapshot",
        )
    } else {
        None
    }
}
