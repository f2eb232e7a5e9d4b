//! Keeps a copy of the mirrored persistent instances in the store. Their rows outlast an outage only in a young disk snapshot.
//!
//! The copy follows the rows, so a removal at Nacos reaches it only within the allowance. It loses an instance only for the
//! removal of its row, never for the mere lack of one. A copy without a row is *restored*: it becomes a row whose stamp is older
//! than that of any real write, so each mirrored row and each removal wins, whenever it arrives.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use rollcall_app::application::Application;
use rollcall_app::naming::persistent_instances;
use rollcall_app::store::{Reads, while_leader};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::instances::{Command, Key, Versioned as StoredValue};
use rollcall_consensus::parts::mirrored_instances::{self, LEVEL};
use rollcall_core::events::Cause;
use rollcall_core::registry::{MirrorWrite, MirroredRow, RowOp, Versioned, VersionedKind, VersionedValue};
use rollcall_core::{Instance, MemberId, Registry, ServiceKey, Stamp};
use tokio::time::{sleep, timeout};
use tracing::warn;

use crate::attached::Attached;
use crate::mirror::stored_copies::AT_A_TIME;

/// Pause between two comparisons of the copy with the rows.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Time for which the write of a client waits for the copy. The leader makes up for a write that fails.
const WRITE_TIMEOUT: Duration = Duration::from_millis(400);

/// The copy of one instance.
struct StoredCopy {
    instance: Arc<Instance>,
    version: u64,
}

/// The author in the stamp of a restored row. All members give such a row the same stamp.
fn restorer() -> MemberId {
    MemberId::of("the copy in the store")
}

/// True for a row that comes from the copy, and that Nacos has not changed since.
pub(super) fn is_restored(row: &MirroredRow) -> bool {
    row.stamp.member == restorer()
}

/// The start of the running bridge. Each copy has it, so that one of an earlier bridge is never used.
fn started(app: &Application) -> Option<u64> {
    let state = app.bridging().state.borrow();
    Some(state.as_ref()?.bridge.as_ref()?.started)
}

fn decode(key: &Key, stored: &StoredValue, started: u64) -> Option<StoredCopy> {
    let (instance, time) = persistent_instances::read(key, &stored.value).ok()?;
    (time == started).then(|| StoredCopy {
        instance: Arc::new(instance),
        version: stored.version,
    })
}

fn encode(instance: &Instance, started: u64) -> Option<Vec<u8>> {
    persistent_instances::encode(instance.clone(), started).ok()
}

fn show(app: &Application, service: &ServiceKey, copy: StoredCopy) {
    let row = copy.instance.row_key();
    let versioned = Versioned {
        stamp: Stamp {
            time: copy.version,
            member: restorer(),
        },
        value: VersionedValue::Mirror(Some(copy.instance)),
    };
    app.executor().with_node(|node, turn| {
        let registry = node.registry();
        registry.because(Cause::Mirrored, turn, |turn| {
            registry.apply_versioned(service, &row, versioned, turn)
        })
    });
}

/// Restores all copies at this member. Does nothing unless a bridge runs.
pub(crate) async fn restore(app: &Application) {
    // Beside an older member, nobody keeps the copy up to date.
    let is_kept = !matches!(app.store().check_level(LEVEL), Err(StoreError::OlderMembers(_)));
    let Some(started) = started(app).filter(|_| is_kept) else {
        return;
    };
    match app.store().read(mirrored_instances::all).await {
        Ok(all) => {
            for (key, stored) in all {
                if let Some(copy) = decode(&key, &stored, started) {
                    show(app, &persistent_instances::service_of(&key), copy);
                }
                tokio::task::consume_budget().await;
            }
        }
        Err(error) => {
            warn!(%error, "the stored copy of the persistent instances of Nacos cannot be read");
            app.mirror().n_failures.add();
        }
    }
}

/// Writes or removes the copy at an address for a client, so that an outage right after the response does not undo its write.
pub(super) async fn write_now(app: &Application, key: Key, instance: Option<&Instance>) {
    let Some(started) = started(app) else { return };
    let command = match instance.and_then(|instance| encode(instance, started)) {
        Some(value) => mirrored_instances::put(key, value),
        None => mirrored_instances::delete(key),
    };
    timeout(WRITE_TIMEOUT, app.store().execute(command)).await.ok();
}

/// Removes all copies, after the end of the bridge.
pub(super) async fn clear(app: &Application) -> Result<(), StoreError> {
    let all = app.store().read(mirrored_instances::all).await?;
    write_all(
        app,
        all.into_iter()
            .map(|(key, _)| mirrored_instances::delete(key))
            .collect(),
    )
    .await
}

async fn write_all(app: &Application, commands: Vec<Command>) -> Result<(), StoreError> {
    for some in commands.chunks(AT_A_TIME) {
        let mut writes = Vec::new();
        for command in some {
            writes.push(app.store().execute(command.clone()));
        }
        join_all(writes)
            .await
            .into_iter()
            .try_for_each(|done| done.map(drop))?;
    }
    Ok(())
}

/// The mirrored persistent instances, by service.
#[derive(Default)]
struct PersistentRows {
    /// The changes of each bucket at the last look.
    changes: Vec<u64>,
    services: BTreeMap<ServiceKey, Vec<MirroredRow>>,
}

impl PersistentRows {
    /// Reads only the services that have changed.
    async fn renew(&mut self, registry: &Registry) {
        let changes = registry.changes();
        for (bucket, n_changes) in changes.iter().enumerate() {
            let known = self.changes.get(bucket).copied().unwrap_or(0);
            if known == *n_changes {
                continue;
            }
            for service in registry.changed_in(bucket, known) {
                let mut rows = Vec::from_iter(registry.bridged_rows(&service.key).mirrored.into_values());
                rows.retain(|row| row.instance.as_ref().is_some_and(|it| it.is_persistent));
                match rows.is_empty() {
                    true => self.services.remove(&service.key),
                    false => self.services.insert(service.key.clone(), rows),
                };
            }
            tokio::task::consume_budget().await;
        }
        self.changes = changes;
    }

    fn by_key(&self) -> BTreeMap<Key, (&Instance, bool)> {
        let rows = self.services.iter().flat_map(|(service, rows)| {
            rows.iter().filter_map(move |row| {
                let instance = row.instance.as_deref()?;
                let key = persistent_instances::key(service, &instance.ip, instance.port);
                Some((key, (instance, is_restored(row))))
            })
        });
        rows.collect()
    }
}

/// Makes the copy follow the rows whenever this node leads.
pub(super) async fn keep(app: &Application) -> Infallible {
    loop {
        let leading = async {
            let mut rows = PersistentRows::default();
            loop {
                if app.store().check_level(LEVEL).is_ok() && compare(app, &mut rows).await.is_err() {
                    app.mirror().n_failures.add();
                }
                sleep(POLL_INTERVAL).await;
            }
        };
        while_leader(app, Reads::Registry, Box::pin(leading)).await;
        app.mirror().n_stored.store(0, Ordering::Relaxed);
    }
}

async fn compare(app: &Application, rows: &mut PersistentRows) -> Result<(), StoreError> {
    let registry = app.executor().node().registry();
    rows.renew(registry).await;
    app.store().catch_up().await?;
    let Some(started) = started(app) else {
        return Ok(());
    };
    let (mut uncopied, mut commands) = (rows.by_key(), Vec::new());
    let all = app.store().read(mirrored_instances::all).await?;
    app.mirror().n_stored.store(all.len(), Ordering::Relaxed);
    for (key, stored) in all {
        let service = persistent_instances::service_of(&key);
        match (decode(&key, &stored, started), uncopied.remove(&key)) {
            (_, Some((instance, false))) => {
                let value = encode(instance, started).filter(|value| *value != stored.value);
                commands.extend(value.map(|value| mirrored_instances::put(key, value)));
            }
            (Some(copy), Some((instance, true))) if *instance == *copy.instance => {}
            (Some(copy), _) if !is_removed(registry, &service, &copy.instance) => show(app, &service, copy),
            _ => commands.push(mirrored_instances::delete(key)),
        }
    }
    for (key, (instance, is_restored)) in uncopied {
        if is_restored {
            // A member without a quorum has restored it from an old replica.
            let (service, removal) = (
                persistent_instances::service_of(&key),
                MirrorWrite::Remove(instance.row_key()),
            );
            app.executor()
                .with_node(|_, turn| registry.write_mirrored(&service, vec![removal], Cause::Mirrored, turn));
        } else {
            commands.extend(encode(instance, started).map(|value| mirrored_instances::put(key, value)));
        }
    }
    write_all(app, commands).await
}

/// True when the row of an instance has been removed, or has given way to another kind of instance.
fn is_removed(registry: &Registry, service: &ServiceKey, instance: &Instance) -> bool {
    match registry.versioned(service, &instance.row_key(), VersionedKind::Mirror) {
        Some(RowOp::Versioned {
            value: VersionedValue::Mirror(Some(shown)),
            ..
        }) => !shown.is_persistent,
        found => found.is_some(),
    }
}
