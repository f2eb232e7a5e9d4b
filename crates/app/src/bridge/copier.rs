//! The leader of the store copies the configurations of Nacos. Lists find new and removed ones, and `listener` changed ones.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use rollcall_core::ConfigurationKey;
use rollcall_platform::supervision::SUPERVISOR;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::{info, warn};

use crate::bridge::comparison::{Comparison, unless_unfit};
use crate::bridge::error::BridgeError;
use crate::bridge::link::{IfMissing, Link};
use crate::bridge::listener;
use crate::bridge::nacos::for_each;
use crate::bridge::state::Backlog;
use crate::leadership::{Reads, while_leader};

/// Shortest and longest pause between two lists. Within them it is [`REST`] times as long as the last round.
const PAUSE: (Duration, Duration) = (Duration::from_secs(4), Duration::from_secs(30));
const REST: u32 = 50;
/// Least time from a removal at Nacos to the list, so that a mass removal shows as one.
const GATHER: Duration = Duration::from_secs(1);

/// Copies whenever this node leads.
pub(super) async fn run(link: Arc<Link>) -> Infallible {
    loop {
        while_leader(&link.app, Reads::Store, Box::pin(lead(&link))).await;
        *link.app.bridging().backlog.lock() = Backlog::default();
    }
}

async fn lead(link: &Arc<Link>) -> Infallible {
    let (removal, mut listeners) = (Arc::new(Notify::new()), BTreeMap::new());
    loop {
        let began = Instant::now();
        note(link, round(link).await);
        let namespaces = link.app.configurations().table().n_by_namespace();
        listeners.retain(|namespace, _| namespaces.contains_key(namespace));
        for namespace in namespaces.into_keys() {
            listeners.entry(namespace.clone()).or_insert_with(|| {
                let listening = Box::pin(listener::run(link.clone(), namespace, removal.clone()));
                AbortOnDropHandle::new(tokio::spawn(SUPERVISOR.job("listening at Nacos", listening)))
            });
        }
        let took = began.elapsed();
        if timeout((took * REST).clamp(PAUSE.0, PAUSE.1), removal.notified())
            .await
            .is_ok()
        {
            sleep(took.clamp(GATHER, PAUSE.1)).await;
        }
    }
}

/// Copies what differs. Returns the number of configurations that need an operator.
async fn round(link: &Link) -> Result<usize, BridgeError> {
    let found = Comparison::of(link).await?;
    let unfit = copy_all(link, &found.changed, IfMissing::Keep).await?;
    copy_all(link, &found.removed, IfMissing::Remove).await?;
    let configurations = link.app.configurations();
    if !configurations.table().is_complete() {
        configurations.declare_complete().await?;
    }
    Ok(unfit.len() + found.refused.len() + found.held.len())
}

/// Returns the configurations that cannot be copied, each with the reason.
pub(super) async fn copy_all(
    link: &Link,
    keys: &[ConfigurationKey],
    if_missing: IfMissing,
) -> Result<Vec<String>, BridgeError> {
    let copied = for_each(keys, |key| async move {
        match link.copy(key, if_missing).await {
            // A write from after the end is the newer one.
            Err(BridgeError::Ended) => Ok(Ok(false)),
            copied => unless_unfit(key, copied),
        }
    })
    .await?;
    Ok(copied
        .into_iter()
        .filter_map(|(_, result)| result.err())
        .collect())
}

fn note(link: &Link, result: Result<usize, BridgeError>) {
    let bridging = link.app.bridging();
    let mut backlog = bridging.backlog.lock();
    let was_failing = std::mem::replace(&mut backlog.is_failing, result.is_err());
    match result {
        Ok(n_stuck) => {
            if was_failing {
                info!("configurations are copied from Nacos again");
            }
            if std::mem::replace(&mut backlog.n_stuck, n_stuck) < n_stuck {
                warn!(
                    n_stuck,
                    "changes of configurations at Nacos are not copied; see `rollcall bridge status`"
                );
            }
        }
        Err(error) => {
            bridging.counts.failures.add();
            if !was_failing {
                warn!(%error, "configurations cannot be copied from Nacos; those here stay as they are");
            }
        }
    }
}
