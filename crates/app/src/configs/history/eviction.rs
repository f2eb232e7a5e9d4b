//! Keeps the history within `history_size`, and within the room on the disks, at the cost of the configurations with the most entries.
//! On the disks, the texts of closed proposals give way first.
//!
//! Each node applies `history_size` after its own changes. So a member whose setting is too low removes nothing just by joining.
//! Webhooks make their events from the history, so an entry stays until they have it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, join};
use parking_lot::Mutex;
use rollcall_consensus::parts::configurations::{Command, eviction};
use rollcall_consensus::parts::proposals::closed;
use rollcall_consensus::{Allowance, StoreError};
use rollcall_core::{Metrics, Millis};
use rollcall_node::Value;
use tokio::time::{sleep, timeout};
use tracing::{debug, warn};

use crate::application::Application;
use crate::store::closed_texts;

/// Time between two checks of the size.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Number of checks after a change was announced. Its write ends within that time.
const N_CHECKS: usize = 20;
/// Largest number of entries in one command. Other writes wait while it is applied.
const BATCH: usize = 1_024;
/// Time in which the leader may make room first. It does not if its own files are smaller, or its release is older.
const LEADER_FIRST: Duration = Duration::from_secs(2);
/// Longest time between two measurements of the disks.
const MEASUREMENT_TIMEOUT: Duration = Duration::from_secs(8);
/// Time without a further drop after which it is no longer reported.
const REPORTED: Millis = Millis::secs(86_400);

/// What this node has dropped for lack of space: by kind of data, the bytes and the time of the last drop.
#[derive(Default)]
struct Dropped(Mutex<BTreeMap<&'static str, (u64, Millis)>>);

impl Dropped {
    fn note(&self, data: &'static str, bytes: u64, now: Millis) {
        if bytes > 0 {
            warn!(
                data,
                bytes, "most disks are short of space, so old data were dropped"
            );
            let mut all = self.0.lock();
            let before = all.get(data).map_or(0, |dropped| Self::recent(*dropped, now));
            all.insert(data, (before + bytes, now));
        }
    }

    fn recent((bytes, last): (u64, Millis), now: Millis) -> u64 {
        if now.since(last) < REPORTED { bytes } else { 0 }
    }

    fn metrics(&self, now: Millis, out: &mut Metrics) {
        let all = self.0.lock();
        let recent = |data: &'static str| {
            let bytes = all.get(data).map_or(0, |dropped| Self::recent(*dropped, now));
            (data.into(), Value::Gauge(bytes as f64))
        };
        out.labelled(
            "rollcall_dropped_for_space_bytes",
            "History and texts of closed proposals that this node has dropped because most disks were short of space. 0 again \
             after a day without a drop",
            "data",
            ["history", "proposals"].map(recent),
        );
    }
}

/// Runs until it is dropped.
#[inline(never)]
pub fn evict_history(app: Application) -> BoxFuture<'static, ()> {
    let dropped = Arc::<Dropped>::default();
    let shown = dropped.clone();
    app.executor()
        .sources()
        .add(move |now, out| shown.metrics(now.mono, out));
    Box::pin(async move {
        join(keep_history_size(&app), keep_allowance(&app, &dropped)).await;
    })
}

async fn keep_history_size(app: &Application) {
    loop {
        app.configurations().history.changing.notified().await;
        for _ in 0..N_CHECKS {
            if let Err(error) = evict_to_history_size(app).await {
                debug!(%error, "cannot evict entries of the history now");
            }
            sleep(CHECK_INTERVAL).await;
        }
    }
}

async fn evict_to_history_size(app: &Application) -> Result<(), StoreError> {
    let budget = app.configurations().history.budget;
    while app.store().read(eviction::history_bytes).await? > budget {
        app.store().catch_up().await?;
        if evict(app, budget).await? == 0 {
            // Webhooks await the rest.
            app.configurations().history.changing.notify_one();
            break;
        }
    }
    Ok(())
}

async fn keep_allowance(app: &Application, dropped: &Dropped) {
    let store = app.store();
    loop {
        let mut allowance = store.next_allowance().await;
        if store.led_term().is_none() {
            sleep(LEADER_FIRST).await;
            match timeout(MEASUREMENT_TIMEOUT, store.next_allowance()).await {
                Ok(present) => allowance = present,
                Err(_) => continue,
            }
        }
        if let Err(error) = make_room(app, allowance, dropped).await {
            debug!(%error, "cannot make room on the disks now");
        }
    }
}

async fn make_room(app: &Application, allowance: Allowance, dropped: &Dropped) -> Result<(), StoreError> {
    let now = app.executor().now().mono;
    app.store().catch_up().await?;
    let sizes = app.store().read(closed::sizes).await?;
    let texts = closed_texts::drop_beyond(app.store(), &sizes, allowance.closed_texts).await?;
    dropped.note("proposals", texts, now);
    dropped.note("history", evict(app, allowance.history).await?, now);
    Ok(())
}

/// Evicts if the history has more than `budget` bytes. Returns the bytes that have gone.
async fn evict(app: &Application, budget: u64) -> Result<u64, StoreError> {
    let store = app.store();
    let planning = store.read(move |rows| {
        let planned = eviction::plan(rows, budget, eviction::first_awaited(rows)?)?;
        Ok((eviction::bytes_of(rows, &planned)?, planned))
    });
    let (bytes, planned) = planning.await?;
    for numbers in planned.chunks(BATCH) {
        store.execute(Command::Evict(numbers.to_vec())).await?;
    }
    Ok(bytes)
}
