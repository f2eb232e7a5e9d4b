//! The leader of the store copies the configurations of Nacos. Lists find new and removed ones, and `listener` changed ones.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rollcall_app::store::{Reads, while_leader};
use rollcall_core::ConfigurationKey;
use rollcall_migration::for_each;
use rollcall_platform::supervision::SUPERVISOR;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::{info, warn};

use crate::attached::Attached;
use crate::comparison::{Comparison, unless_unfit};
use crate::error::BridgeError;
use crate::link::{Accept, Link};
use crate::mirror::removals::{Gathering, QUIET};
use crate::state::Backlog;
use crate::{holds, listener};

/// Shortest pause between two lists.
const MIN_LIST_INTERVAL: Duration = Duration::from_secs(4);
/// Longest pause. Within these bounds it is [`REST`] times as long as the last round.
const MAX_LIST_INTERVAL: Duration = Duration::from_secs(30);
const REST: u32 = 50;
/// Least pause before a list that somebody has asked for.
const MIN_REQUESTED_LIST_DELAY: Duration = Duration::from_millis(500);

/// What a round has left.
pub(crate) struct Round {
    /// The configurations that were due and could not be copied, each with the reason.
    pub(crate) unfit: Vec<String>,
    /// The number of configurations that need an operator.
    n_stuck: usize,
    /// True when removals wait for further ones.
    is_waiting: bool,
}

/// Copies whenever this node leads.
pub(crate) async fn run(link: Arc<Link>) -> ! {
    loop {
        while_leader(&link.app, Reads::Store, Box::pin(lead(&link))).await;
        *link.app.bridging().backlog.lock() = Backlog::default();
    }
}

async fn lead(link: &Arc<Link>) -> ! {
    let mut listeners = BTreeMap::new();
    let mut gathering = Gathering::new();
    loop {
        let began = Instant::now();
        let result = round(link, Some(&mut gathering)).await;
        let is_waiting = result.as_ref().is_ok_and(|round| round.is_waiting);
        note(link, result.map(|round| round.n_stuck));
        let namespaces = link.app.configurations().table().n_by_namespace();
        listeners.retain(|namespace, _| namespaces.contains_key(namespace));
        for namespace in namespaces.into_keys() {
            listeners.entry(namespace.clone()).or_insert_with(|| {
                let listening = Box::pin(listener::run(link.clone(), namespace));
                AbortOnDropHandle::new(tokio::spawn(SUPERVISOR.job("listening at Nacos", listening)))
            });
        }
        let took = began.elapsed();
        let pause = if is_waiting {
            QUIET
        } else {
            (took * REST).clamp(MIN_LIST_INTERVAL, MAX_LIST_INTERVAL)
        };
        if timeout(pause, link.app.bridging().wake_copier.notified())
            .await
            .is_ok()
        {
            sleep(took.clamp(MIN_REQUESTED_LIST_DELAY, MAX_LIST_INTERVAL)).await;
        }
    }
}

/// Copies what differs, unless it must be held.
pub(crate) async fn round(
    link: &Link,
    gathering: Option<&mut Gathering<ConfigurationKey>>,
) -> Result<Round, BridgeError> {
    let mut found = Comparison::of(link).await?;
    let is_waiting = Box::pin(holds::screen(link, &mut found, gathering)).await?;
    let mut unfit = copy_all(link, &found.changed, Accept::Changes).await?;
    unfit.extend(copy_all(link, &found.removed, Accept::Removals).await?);
    let configurations = link.app.configurations();
    if !configurations.table().is_complete() {
        configurations.copies.declare_complete().await?;
    }
    Box::pin(holds::renew_agreements(link, &found)).await?;
    Ok(Round {
        n_stuck: unfit.len() + found.refused.len() + found.held.len() + found.withheld.len(),
        unfit,
        is_waiting,
    })
}

/// Returns the configurations that cannot be copied, each with the reason.
pub(crate) async fn copy_all(
    link: &Link,
    keys: &[ConfigurationKey],
    accept: Accept,
) -> Result<Vec<String>, BridgeError> {
    let copied = for_each(keys, |key| async move {
        match link.copy(key, accept).await {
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
