//! The leader closes proposals that nobody has reviewed in time, and removes closed ones and notices by age and size.

use std::collections::BTreeSet;
use std::time::Duration;

use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::{Author, eviction};
use rollcall_consensus::parts::notices;
use rollcall_consensus::parts::proposals::{Closing, Command, Dismissal, closed};
use rollcall_core::Millis;
use tokio::time::{sleep, timeout};
use tracing::debug;

use crate::application::Application;
use crate::store::closed_texts;
use crate::store::leadership::{Reads, while_leader};

/// Time after which a proposal closes by itself.
pub(super) const OPEN_TTL: Millis = Millis(14 * 86_400_000);
/// Time for which a closed proposal stays.
pub(super) const CLOSED_TTL: Millis = Millis(7 * 86_400_000);
/// Time between two looks for old proposals.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(2);

/// The same without proposals, when only rollouts add notices.
const IDLE_INTERVAL: Duration = Duration::from_mins(1);
/// Largest size of all closed proposals without their texts, in bytes. Each member has them in memory.
const CLOSED_BYTES: u64 = 4 << 20;
/// Largest size of their texts, in bytes.
const CLOSED_TEXT_BYTES: u64 = 64 << 20;
/// Largest size of all notices, in bytes.
const NOTICE_BYTES: u64 = 4 << 20;

/// Closes old proposals whenever this node leads the store. Runs until it is dropped.
pub(crate) async fn run(app: Application) {
    loop {
        while_leader(&app, Reads::Store, Box::pin(watch(&app))).await;
    }
}

async fn watch(app: &Application) -> ! {
    let (proposals, mut checked) = (app.proposals(), None);
    loop {
        if proposals.open.count(|_| true) + proposals.closed.count(|_| true) == 0 {
            let _ = timeout(IDLE_INTERVAL, proposals.open.changed()).await; // Either is a reason to look.
        }
        sleep(EXPIRY_INTERVAL).await;
        if let Err(error) = expire(app).await {
            debug!(%error, "expired proposals are closed later");
        }
        match keep_sizes(app, checked).await {
            Ok(last) => checked = last,
            Err(error) => debug!(%error, "old proposals and notices are removed later"),
        }
    }
}

/// Applies the limits on sizes, unless the last notice is still the `checked` one: each closed proposal brings a new one. Returns
/// its number.
async fn keep_sizes(app: &Application, checked: Option<u64>) -> Result<Option<u64>, StoreError> {
    let store = app.store();
    let last = store.read(|rows| notices::last_in(rows, 0..u64::MAX, 1)).await?;
    let last = last.first().map(|(number, _)| *number);
    if last == checked {
        return Ok(last);
    }
    let mut sizes = store.read(closed::sizes).await?;
    let beyond = closed::beyond(&sizes, CLOSED_BYTES, |size| size.row);
    if !beyond.is_empty() {
        let ids = BTreeSet::from_iter(beyond.iter().map(|size| size.id));
        sizes.retain(|size| !ids.contains(&size.id));
        store
            .execute(closed::Command::Forget(Vec::from_iter(ids)))
            .await?;
    }
    closed_texts::drop_beyond(store, &sizes, CLOSED_TEXT_BYTES).await?;
    let first_kept =
        store.read(|rows| notices::first_kept(rows, NOTICE_BYTES, eviction::first_awaited(rows)?));
    if let Some(first) = first_kept
        .await?
        .filter(|_| store.check_level(notices::LEVEL).is_ok())
    {
        store.execute(notices::Command::RemoveBefore(first)).await?;
    }
    Ok(last)
}

async fn expire(app: &Application) -> Result<(), StoreError> {
    let now = app.executor().now();
    for (id, open) in app.proposals().open.all() {
        if open.created < (now.earliest() - OPEN_TTL).0 {
            let closing = Closing {
                id,
                by: Author::default(),
                time: now.wall.0,
                remark: None,
            };
            app.proposals()
                .write(Command::Dismiss(closing, Dismissal::Expired))
                .await?;
        }
    }
    let mut old = app.proposals().closed.all();
    old.retain(|_, closed| closed.closing.time < (now.earliest() - CLOSED_TTL).0);
    if !old.is_empty() {
        app.store()
            .execute(closed::Command::Forget(old.into_keys().collect()))
            .await?;
    }
    Ok(())
}
