//! The end of a bridge: persistent instances of Nacos become native, and all mirrored rows go.

use std::time::Duration;

use futures_util::future::try_join_all;
use rollcall_core::events::Cause;
use rollcall_core::registry::MirrorWrite;
use rollcall_core::{Instance, ServiceKey};
use rollcall_node::NodeError;
use tokio::time::sleep;
use tracing::warn;

use crate::application::Application;
use crate::mirror::stored_copies::AT_A_TIME;
use crate::persistent_instances;

/// Pause before each round of removals. It lets all members list the adopted instances first.
const PAUSE: Duration = Duration::from_secs(1);
/// Rounds in which only owners remove. Later each member removes what is left.
const OWNER_ROUNDS: usize = 3;
/// Least number of rounds, since other members may stop importing later.
const ROUNDS: usize = 6;
/// Pause after the store has refused an instance.
const RETRY: Duration = Duration::from_secs(30);

/// Writes the mirrored persistent instances to the store, and returns their number. Can be repeated.
///
/// # Errors
/// The node or the store refuses one.
pub async fn adopt_persistent(app: &Application) -> Result<usize, NodeError> {
    adopt(app, &app.executor().node().registry().mirrored_services()).await
}

async fn adopt(app: &Application, services: &[ServiceKey]) -> Result<usize, NodeError> {
    let mut found = Vec::new();
    for service in services {
        let rows = app.executor().node().registry().bridged_rows(service);
        let mut mirrored: Vec<_> = rows
            .mirrored
            .into_values()
            .filter_map(|row| row.instance)
            .collect();
        mirrored.retain(|it| it.is_persistent && !rows.native.contains_key(&it.row_key()));
        found.extend(mirrored.into_iter().map(|instance| (service, instance)));
        tokio::task::consume_budget().await;
    }
    for some in found.chunks(AT_A_TIME) {
        let mut writes = Vec::new();
        for (service, instance) in some {
            writes.push(persistent_instances::store(
                app,
                service,
                Instance::clone(instance),
                None,
            ));
        }
        try_join_all(writes).await?;
    }
    Ok(found.len())
}

/// Removes all mirrored rows. A persistent instance that has come since [`adopt_persistent`] is adopted first.
pub async fn remove_all(app: Application) {
    let (exec, node) = (app.executor(), app.executor().node());
    let mut round = 0;
    loop {
        sleep(PAUSE).await;
        if !node.is_ready() {
            continue;
        }
        round += 1;
        let (registry, ownership) = (node.registry(), node.mirroring.ownership());
        let mut services = registry.mirrored_services();
        if services.is_empty() && round >= ROUNDS {
            return;
        }
        services.retain(|service| round > OWNER_ROUNDS || ownership.owner(service) == Some(registry.me()));
        let mut failure = None;
        for service in services {
            match adopt(&app, std::slice::from_ref(&service)).await {
                Ok(0) => {
                    let writes = registry
                        .bridged_rows(&service)
                        .mirrored
                        .into_keys()
                        .map(MirrorWrite::Remove)
                        .collect();
                    exec.with_node(|_, turn| {
                        registry.write_mirrored(&service, writes, Cause::BridgeEnded, turn)
                    });
                }
                Ok(_) => {}
                Err(error) => failure = Some((service, error)),
            }
        }
        if let Some((service, error)) = failure {
            warn!(%service, %error, "a persistent instance of Nacos stays mirrored until it can be stored");
            app.mirror().n_failures.add();
            sleep(RETRY).await;
        }
    }
}
