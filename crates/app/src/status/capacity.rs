//! Measures how near this node is to a full disk, a full history and its counted limits. Notes and alerts read the metrics.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use rollcall_consensus::parts::configurations::{eviction, rules};
use rollcall_consensus::parts::{fallbacks, secrets, sites, webhooks};
use rollcall_core::metrics::Family;
use rollcall_core::registry::RecordKind;
use rollcall_core::{Limit, Metrics};
use rollcall_node::Value;
use rollcall_os::blocking_work::run_blocking;
use tokio::time::sleep;

use crate::application::Application;
use crate::rollouts::limits::{MAX_OPEN, MAX_OPEN_PER_NAMESPACE, OpenRollouts};
use crate::secrets::administration::used_and_allowed_bytes;

/// Time between two measurements. A scrape must not wait for the disk.
const PERIOD: Duration = Duration::from_secs(5);

/// The name of a limit, what counts towards it, and its value.
type Usage = (&'static str, usize, usize);

#[derive(Default)]
struct Capacity {
    limits: Vec<Usage>,
    history_used: f64,
    lacking_bytes: u64,
}

/// Adds the metrics, and renews them until the result is dropped.
#[inline(never)]
pub fn measure_capacity(app: Application) -> BoxFuture<'static, ()> {
    let latest = Arc::new(Mutex::new(Capacity {
        limits: limits(&app, 0),
        ..Capacity::default()
    }));
    let (shown, store) = (latest.clone(), app.store().clone());
    app.executor().sources().add(move |_, out| {
        shown.lock().metrics(out);
        out.extend([Family::single(
            "rollcall_replicated_log_unsynced_bytes",
            "Size of the entries of the replicated store that wait for an fsync. At most 64 MiB",
            Value::Gauge(store.unsynced_log_bytes() as f64),
        )]);
    });
    Box::pin(async move {
        loop {
            sleep(PERIOD).await;
            let stored = app
                .store()
                .read(|rows| Ok((eviction::history_bytes(rows)?, webhooks::all(rows)?.len())));
            // A store that cannot be read reports that itself.
            let (history_bytes, n_webhooks) = stored.await.unwrap_or_default();
            let app = app.clone();
            if let Ok(measured) =
                run_blocking(move || Capacity::measure(&app, history_bytes, n_webhooks)).await
            {
                *latest.lock() = measured;
            }
        }
    })
}

impl Capacity {
    fn measure(app: &Application, history_bytes: u64, n_webhooks: usize) -> Self {
        let configurations = app.configurations();
        Capacity {
            limits: limits(app, n_webhooks),
            history_used: history_bytes as f64 / configurations.history.budget.max(1) as f64,
            lacking_bytes: app.store().lacking_disk_bytes(),
        }
    }

    fn metrics(&self, out: &mut Metrics) {
        let share = |&(name, used, max): &Usage| (name.into(), Value::Gauge(used as f64 / max as f64));
        out.labelled(
            "rollcall_limit_used_ratio",
            "Share of a limit on stored data that is used, by limit: of services, namespaces, cluster \
             settings, quarantines, persistent instances, configurations, accounts, secrets, rules, \
             fallback rules, sites, open rollouts and webhooks",
            "limit",
            self.limits.iter().map(share),
        );
        out.extend([
            Family::single(
                "rollcall_history_used_ratio",
                "Share of history_size that the history of configurations uses",
                Value::Gauge(self.history_used),
            ),
            Family::single(
                "rollcall_disk_lacking_bytes",
                "Estimated space that the disk lacks for a snapshot of the replicated store. Always 0 on \
                 Windows",
                Value::Gauge(self.lacking_bytes as f64),
            ),
        ]);
    }
}

/// The limits on what accumulates in a cluster.
fn limits(app: &Application, n_webhooks: usize) -> Vec<Usage> {
    let (node, configurations) = (app.executor().node(), app.configurations());
    let of = |limit: Limit, used| (limit.row().name, used, node.limits().max(limit));
    let catalog = node.registry().catalog();
    let (n_namespaces, _) = catalog.n_namespaces("");
    let of_records = RecordKind::ALL.iter().filter_map(|&kind| {
        let (limit, n_records) = (kind.row().limit?, node.registry().records().n_of(kind));
        Some(match limit {
            Limit::Namespaces => of(limit, n_records.max(n_namespaces)),
            _ => of(limit, n_records),
        })
    });
    let n_versions = configurations
        .vault()
        .of_all(|all| all.values().map(|it| it.versions.len()).sum());
    let (secret_bytes, max_secret_bytes) = used_and_allowed_bytes(app);
    let rollouts = OpenRollouts::count(app.rollouts());
    let mut usages = vec![of(Limit::Services, catalog.len())];
    usages.extend(of_records);
    usages.extend([
        of(Limit::PersistentInstances, node.persistent.n_instances()),
        of(Limit::Configurations, configurations.table().n_stored()),
        of(Limit::Accounts, app.users().directory().rows.len()),
        ("secret_versions", n_versions, secrets::MAX_VERSIONS as usize),
        ("secret_bytes", secret_bytes, max_secret_bytes),
        ("rules", configurations.table().rules().len(), rules::MAX_RULES),
        (
            "fallback_rules",
            app.fallback_rows().count(|_| true),
            fallbacks::MAX_RULES,
        ),
        ("sites", app.site_rows().count(|_| true), sites::MAX_SITES),
        ("open_rollouts", rollouts.total(), MAX_OPEN),
        (
            "open_rollouts_per_namespace",
            rollouts.in_fullest_namespace(),
            MAX_OPEN_PER_NAMESPACE,
        ),
        ("webhooks", n_webhooks, webhooks::MAX_WEBHOOKS),
    ]);
    usages
}
