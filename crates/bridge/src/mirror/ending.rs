//! The end of a bridge: persistent instances of Nacos become native, and all mirrored rows go.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use rollcall_app::application::Application;
use rollcall_app::naming::persistent_instances::store;
use rollcall_core::events::Cause;
use rollcall_core::registry::MirrorWrite;
use rollcall_core::{Instance, Registry, ServiceKey};
use rollcall_node::NodeError;
use tokio::time::sleep;
use tracing::warn;

use crate::attached::Attached;
use crate::mirror::stored_copies::AT_A_TIME;

/// Pause before each round of removals. It lets all members list the adopted instances first.
const REMOVAL_DELAY: Duration = Duration::from_secs(1);
/// Longest pause. It doubles with each round that fails.
const MAX_REMOVAL_DELAY: Duration = Duration::from_secs(30);
/// Rounds in which only owners remove. Later each member removes what is left.
const OWNER_ROUNDS: usize = 3;
/// Least number of rounds, since other members may stop importing later.
const ROUNDS: usize = 6;
/// Instances of one service that are written to the store at a time.
const IN_A_SERVICE: usize = 8;

/// The mirrored persistent instances that the store lacks, or has in an older form.
pub(crate) fn persistent_instances(registry: &Registry) -> Vec<(ServiceKey, Arc<Instance>)> {
    let mut all = Vec::new();
    for service in registry.mirrored_services() {
        all.extend(
            unadopted(registry, &service)
                .into_iter()
                .map(|it| (service.clone(), it)),
        );
    }
    all
}

fn unadopted(registry: &Registry, service: &ServiceKey) -> Vec<Arc<Instance>> {
    let mut rows = registry.bridged_rows(service);
    rows.mirrored
        .retain(|key, row| match registry.persistent_row(service, key) {
            Some((_, time)) => time < row.stamp.time,
            None => !rows.native.contains_key(key),
        });
    let instances = rows.mirrored.into_values().filter_map(|row| row.instance);
    instances.filter(|instance| instance.is_persistent).collect()
}

/// Writes the mirrored persistent instances to the store, and returns their number. Can be repeated.
///
/// # Errors
/// The node or the store refuses one.
pub(crate) async fn adopt_persistent(app: &Application) -> Result<usize, NodeError> {
    let mut n_adopted = 0;
    for services in app
        .executor()
        .node()
        .registry()
        .mirrored_services()
        .chunks(AT_A_TIME)
    {
        let mut adoptions = Vec::new();
        for service in services {
            adoptions.push(adopt(app, service));
        }
        n_adopted += try_join_all(adoptions).await?.into_iter().sum::<usize>();
        tokio::task::consume_budget().await;
    }
    Ok(n_adopted)
}

/// Reads each instance just before its write, so that one that is deregistered meanwhile does not come back.
async fn adopt(app: &Application, service: &ServiceKey) -> Result<usize, NodeError> {
    let registry = app.executor().node().registry();
    let mut n_adopted = 0;
    for _ in 0..unadopted(registry, service).len().div_ceil(IN_A_SERVICE) {
        let mut writes = Vec::new();
        for instance in unadopted(registry, service).into_iter().take(IN_A_SERVICE) {
            writes.push(store(app, service, Arc::unwrap_or_clone(instance), None));
        }
        n_adopted += try_join_all(writes).await?.len();
    }
    Ok(n_adopted)
}

/// Removes all mirrored rows. They never expire, so this goes on while there are any.
pub(crate) async fn remove_all(app: &Application) {
    let node = app.executor().node();
    let (mut round, mut pause) = (0, REMOVAL_DELAY);
    loop {
        sleep(pause).await;
        if !node.is_ready() {
            continue;
        }
        round += 1;
        let (registry, ownership) = (node.registry(), node.mirroring.ownership());
        let mut services = registry.mirrored_services();
        if services.is_empty() && round >= ROUNDS {
            app.executor()
                .with_node(|_, turn| rollcall_mirror::forget_passed(registry, turn));
            return;
        }
        services.retain(|service| round > OWNER_ROUNDS || ownership.owner(service) == Some(registry.me()));
        pause = match remove(app, &services).await {
            Ok(()) => REMOVAL_DELAY,
            Err(error) => {
                warn!(%error, "instances of Nacos stay listed after the end of the bridge");
                app.mirror().n_failures.add();
                (pause * 2).min(MAX_REMOVAL_DELAY)
            }
        };
    }
}

/// A service with persistent instances that have come since [`adopt_persistent`] has them adopted, and waits for the next round.
async fn remove(app: &Application, services: &[ServiceKey]) -> Result<(), String> {
    if services.is_empty() {
        return Ok(());
    }
    // A member that was down may have missed the start of the next bridge. Learning of it drops this future.
    app.store().catch_up().await.map_err(|error| error.to_string())?;
    let (registry, mut result) = (app.executor().node().registry(), Ok(()));
    for service in services {
        match adopt(app, service).await {
            Ok(0) => {
                let rows = registry.bridged_rows(service).mirrored;
                let writes = rows.into_keys().map(MirrorWrite::Remove).collect();
                app.executor()
                    .with_node(|_, turn| registry.write_mirrored(service, writes, Cause::BridgeEnded, turn));
            }
            Ok(_) => {}
            Err(error) => result = Err(format!("{service}: {error}")),
        }
    }
    result
}
