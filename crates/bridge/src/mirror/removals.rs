//! Counts what Nacos removes, over all namespaces and over time, and decides whether this cluster may follow.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rollcall_app::application::Application;
use rollcall_app::naming::persistent_instances::key;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::bridge::{Command, Outcome};
use rollcall_consensus::parts::bridge_agreements::{Removals, Removed};
use rollcall_core::{Millis, RowKey, ServiceKey};
use rollcall_migration::nacos::{NacosError, ServiceName};
use tokio::time::{Instant, sleep};

use crate::attached::Attached;
use crate::mirror::durable_copy;
use crate::mirror::state::Running;

/// Time over which removals add up.
const WINDOW: Millis = Millis::secs(3_600);
/// Time without a further removal after which they are judged, so that a slow mass removal shows as one.
pub(crate) const QUIET: Duration = Duration::from_secs(2);
/// Pause between two looks for removed instances.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Pause after Nacos or the store has failed to answer.
const RETRY_BACKOFF: Duration = Duration::from_secs(5);

/// The removals that may be copied within [`WINDOW`], of `total` things: a quarter, but at most 10 or 1 %, and at least one.
fn allowance(total: usize) -> usize {
    (total / 4).min(10).max(total / 100).max(1)
}

/// Waits until removals stop coming.
pub(crate) struct Gathering<T>(Option<(Vec<T>, Instant)>);

impl<T: Clone + PartialEq> Gathering<T> {
    pub(crate) fn new() -> Self {
        Gathering(None)
    }

    /// Whether the present `removals`, of `total` things, can be judged now.
    pub(crate) fn is_complete(&mut self, removals: &[T], total: usize) -> bool {
        let since = self
            .0
            .take()
            .filter(|(known, _)| known == removals)
            .map_or_else(Instant::now, |(_, since)| since);
        self.0 = Some((removals.to_vec(), since));
        !removals.is_empty() && (removals.len() > allowance(total) || since.elapsed() >= QUIET)
    }
}

/// Counts new removals, of `total` things. Returns whether they may be copied.
pub(crate) async fn count(
    app: &Application,
    kind: Removed,
    n_new: usize,
    total: usize,
) -> Result<bool, StoreError> {
    let now = app.executor().now();
    let removals = Removals {
        kind,
        n_new: n_new as u64,
        time: now.wall.0,
        since: now.cutoff(WINDOW).0,
        allowed: allowance(total) as u64,
    };
    Ok(app.store().execute(Command::Count(removals)).await? == Outcome::Done)
}

/// Begins the counts anew, after an operator has decided.
pub(crate) async fn forget(app: &Application) -> Result<(), StoreError> {
    for kind in [Removed::Configurations, Removed::Instances] {
        let nothing = Removals {
            kind,
            n_new: 0,
            time: 0,
            since: u64::MAX,
            allowed: 0,
        };
        app.store().execute(Command::Count(nothing)).await?;
    }
    Ok(())
}

/// Judges the persistent instances that Nacos removes from the services of this member. They stay while the store cannot count.
pub(super) async fn judge_instances(app: &Application, running: &Running) -> ! {
    let (mut gathering, mut noted) = (Gathering::new(), BTreeSet::new());
    loop {
        sleep(POLL_INTERVAL).await;
        let removals = running.machine.lock().uncounted_removals();
        let total = if removals.is_empty() {
            0
        } else {
            n_rows(&persistent_rows(app))
        };
        if gathering.is_complete(&removals, total) {
            match count(app, Removed::Instances, removals.len(), total).await {
                Ok(are_allowed) => running.machine.lock().decide_removals(removals, are_allowed),
                Err(_) => app.mirror().n_failures.add(),
            }
        }
        // The next owner must not judge these again.
        let held = BTreeSet::from_iter(running.machine.lock().held_removals());
        let unnoted = Vec::from_iter(held.difference(&noted).cloned());
        match durable_copy::hold(app, &unnoted).await {
            Ok(()) => noted = held,
            Err(_) => app.mirror().n_failures.add(),
        }
    }
}

/// Judges the persistent instances that Nacos has lost while no member watched: in an outage, or between two owners.
pub(super) async fn judge_unwitnessed(app: &Application, running: &Running) -> ! {
    loop {
        sleep(POLL_INTERVAL).await;
        let removals = running.machine.lock().unwitnessed_removals();
        if !removals.is_empty() && decide_unwitnessed(app, running, removals).await.is_none() {
            app.mirror().n_failures.add();
            sleep(RETRY_BACKOFF).await;
        }
    }
}

/// Nacos may have lost its data meanwhile. Each owner sees only its share of that, which may fit the allowance. So this compares
/// the instances of all owners. `None` when Nacos or the store has failed.
async fn decide_unwitnessed(
    app: &Application,
    running: &Running,
    removals: Vec<(ServiceKey, RowKey)>,
) -> Option<()> {
    let held = durable_copy::held(app).await.ok()?;
    let (held, new): (Vec<_>, Vec<_>) = removals
        .into_iter()
        .partition(|(service, row)| held.contains(&key(service, &row.ip, row.port)));
    running.machine.lock().decide_removals(held, false);
    if new.is_empty() {
        return Some(());
    }
    let rows = persistent_rows(app);
    let total = n_rows(&rows);
    // A Nacos without any of the instances looks like an empty one, however few they are.
    let most = allowance(total).min(total.saturating_sub(1));
    let are_allowed = !lacks_more_than(running, rows, most).await.ok()?
        && count(app, Removed::Instances, new.len(), total).await.ok()?;
    running.machine.lock().decide_removals(new, are_allowed);
    Some(())
}

async fn lacks_more_than(running: &Running, rows: PersistentRows, most: usize) -> Result<bool, NacosError> {
    let (source, mut n_lacking) = (running.source(), 0);
    for (service, mut rows) in rows {
        for found in source
            .nacos
            .service(&ServiceName::from(&service))
            .await?
            .instances
        {
            rows.remove(&rollcall_migration::convert::instance(&found).row_key());
        }
        n_lacking += rows.len();
        if n_lacking > most {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The mirrored persistent instances of all owners, by service.
type PersistentRows = BTreeMap<ServiceKey, BTreeSet<RowKey>>;

fn persistent_rows(app: &Application) -> PersistentRows {
    let registry = app.executor().node().registry();
    let of_service = |service| {
        let mut rows = registry.services().bridged_rows(&service).mirrored;
        rows.retain(|_, row| row.instance.as_ref().is_some_and(|it| it.is_persistent));
        (!rows.is_empty()).then(|| (service, rows.into_keys().collect()))
    };
    registry
        .services()
        .mirrored()
        .into_iter()
        .filter_map(of_service)
        .collect()
}

fn n_rows(rows: &PersistentRows) -> usize {
    rows.values().map(BTreeSet::len).sum()
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[test]
    fn a_small_installation_has_a_small_allowance() {
        assert_eq!([1, 7, 9, 33, 1_000, 5_000].map(allowance), [1, 1, 2, 8, 10, 50]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_mass_removal_is_judged_as_one() {
        let all = Vec::from_iter(0..80);
        let mut gathering = Gathering::new();
        for n_removed in 0..=10 {
            assert!(!gathering.is_complete(&all[..n_removed], 80));
            advance(QUIET / 2).await;
        }
        assert!(gathering.is_complete(&all[..11], 80));
        assert!(!gathering.is_complete(&all[..1], 80));
        advance(QUIET).await;
        assert!(gathering.is_complete(&all[..1], 80));
    }
}
