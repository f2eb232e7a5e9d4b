//! The task that ticks the node.

use std::time::Duration;

use futures_util::FutureExt;
use rollcall_core::Millis;
use rollcall_platform::supervision::SUPERVISOR;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::executor::Executor;

/// Longest time between two ticks.
const TICK_MAX: Duration = Duration::from_secs(1);

/// Ticks the node with priority until `stop`. Set its peers before. The result tells when the last tick is over.
pub fn start(exec: &Executor, stop: CancellationToken) -> TaskTracker {
    let ticking = stop.run_until_cancelled_owned(SUPERVISOR.service("ticks", tick(exec.clone())));
    let tracker = TaskTracker::new();
    exec.priority_tasks()
        .spawn(tracker.track_future(ticking.map(drop)));
    tracker.close();
    tracker
}

/// Ticks the node when something is due, and when it asks for a tick.
async fn tick(exec: Executor) {
    loop {
        exec.clock().watch_steps();
        let due: Millis = exec.with_node(|node, turn| {
            if let Some(store) = exec.store() {
                store.set_taking(true);
                node.peers.note_disk(store.is_slow(turn.now.mono), turn);
            }
            node.tick(turn)
        });
        if let Some(store) = exec.store() {
            store.set_taking(false);
        }
        let rest = exec.clock().until(due).min(TICK_MAX);
        if rest.is_zero() {
            // One tick was not enough. Let other tasks run before the next one.
            tokio::task::yield_now().await;
            continue;
        }
        tokio::select! {
            () = exec.woken() => {}
            () = tokio::time::sleep(rest) => {}
        }
    }
}
