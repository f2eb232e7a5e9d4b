//! Decides whether a listener whose MD5 differs from this node's hears of a change. Its copy may be the better one.
//!
//! Suppose that a client has fetched version 2, and then listens at a node that is cut off with version 1. If it heard of a change,
//! it would go back. So the node first catches up with the leader. Without one, it reports only an MD5 that its history shows to be
//! a former one, and tells the other listeners when it has caught up. `missing.rs` has the case of an empty store.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::BoxFuture;
use rollcall_configs::draft::store_key;
use rollcall_configs::table::Reader;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::{self as part, ChangeKind};
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_core::{ConfigurationKey, Now};
use tokio::time::{sleep, timeout};

use crate::application::Application;
use crate::configs::copies::ClientCopies;

/// Longest wait for the leader, and then for the history. Clients give a request 3 s.
const CHECK_TIMEOUT: Duration = Duration::from_secs(1);
/// Number of the newest entries of a configuration's history in which an MD5 is looked for.
const SEARCHED_ENTRIES: usize = 64;
/// Pause between two attempts to catch up.
const CATCH_UP_BACKOFF: Duration = Duration::from_millis(250);

/// A configuration, with the MD5 of the content that a listener has.
pub type ClientCopy = (ConfigurationKey, [u8; 16]);

impl ClientCopies {
    /// Of the copies that differ from what `reader` gets here, the ones to keep: their listener must hear of no change. Register
    /// the listener before this call.
    #[inline(never)]
    pub fn copies_to_keep<'a>(
        &'a self,
        copies: Vec<ClientCopy>,
        reader: &'a Reader,
        now: Now,
    ) -> BoxFuture<'a, BTreeSet<ConfigurationKey>> {
        Box::pin(async move {
            if copies.is_empty() || self.store.check().is_err() {
                return BTreeSet::new();
            }
            let keys = copies.iter().map(|(key, _)| key.clone()).collect();
            let confirmed = async {
                self.store.catch_up().await?;
                self.mark_lost(keys, now).await
            };
            if let Ok(Ok(mut kept)) = timeout(CHECK_TIMEOUT, confirmed).await {
                let is_current = |(key, md5): &ClientCopy| {
                    self.table.release(key, reader).is_some_and(|it| it.md5 == *md5)
                };
                kept.extend(copies.into_iter().filter(is_current).map(|(key, _)| key));
                return kept;
            }
            let former = timeout(CHECK_TIMEOUT, self.former_copies(copies.clone())).await;
            let former = former.ok().and_then(Result::ok).unwrap_or_default();
            let keys = copies.into_iter().map(|(key, _)| key);
            let kept: BTreeSet<_> = keys.filter(|key| !former.contains(key)).collect();
            self.unconfirmed.add(kept.iter().cloned());
            kept
        })
    }

    /// Marks and returns the names that show that data are lost.
    async fn mark_lost(
        &self,
        keys: Vec<ConfigurationKey>,
        now: Now,
    ) -> Result<BTreeSet<ConfigurationKey>, StoreError> {
        let lost = self.lost(keys, now).await?;
        lost.iter().for_each(|key| self.mark_missing(key, now));
        Ok(lost.into_iter().collect())
    }

    /// The copies whose contents this node has seen replaced or removed.
    async fn former_copies(
        &self,
        mut copies: Vec<ClientCopy>,
    ) -> Result<BTreeSet<ConfigurationKey>, StoreError> {
        // A rollout may have reached this client meanwhile.
        copies.retain(|(key, md5)| self.table.releases(key).all().all(|release| release.md5 != *md5));
        self.rows
            .read(move |rows| {
                let mut former = BTreeSet::new();
                for copy in copies {
                    if is_former(rows, &copy)? {
                        former.insert(copy.0);
                    }
                }
                Ok(former)
            })
            .await
    }
}

fn is_former(rows: &dyn ReadRows, (key, md5): &ClientCopy) -> Result<bool, RowsError> {
    for number in part::entries(rows, &store_key(key))?
        .into_iter()
        .take(SEARCHED_ENTRIES)
    {
        if part::entry(rows, number)?
            .is_some_and(|it| it.what != ChangeKind::Created && it.release.md5 == *md5)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Tells the listeners of unconfirmed configurations as soon as this node has caught up, until it is dropped.
pub(crate) fn confirm_copies(app: Application) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let (copies, exec) = (&app.configurations().copies, app.executor());
        let unconfirmed = &copies.unconfirmed;
        loop {
            // Only what was acknowledged before the attempt is certain to arrive.
            let keys = Vec::from_iter(unconfirmed.keys.lock().iter().cloned());
            if keys.is_empty() {
                unconfirmed.added.notified().await;
                continue;
            }
            let confirmed = async {
                app.store().catch_up().await?;
                copies.mark_lost(keys.clone(), exec.now()).await
            };
            let Ok(lost) = confirmed.await else {
                sleep(CATCH_UP_BACKOFF).await;
                continue;
            };
            for key in &keys {
                unconfirmed.keys.lock().remove(key);
                let exists = copies.table.releases(key).all().next().is_some();
                if exists || (!lost.contains(key) && copies.check_not_awaited(key).is_ok()) {
                    exec.with_node(|node, turn| node.configurations.changed(key, turn));
                }
            }
        }
    })
}
