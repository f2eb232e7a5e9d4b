//! Persistent instances: writes them to the replicated store, and reads what the store holds.
//!
//! The answer to a write comes after the node of this process shows the change (`follow_store.rs`).

use std::sync::Arc;

use rollcall_consensus::Condition;
use rollcall_consensus::Store;
use rollcall_consensus::parts::instances::{Change as InstanceChange, Command as InstanceCommand, Key};
use rollcall_consensus::tables::{DeserializeError, SerializeError};
use rollcall_core::events::{Author, Cause};
use rollcall_core::{Instance, Metadata, RowKey, ServiceKey, limits};
use rollcall_node::error::NodeError;
use rollcall_node::{Node, Turn};
use rollcall_runtime::executor::Executor;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;
use tracing::error;

use crate::application::Application;

/// A persistent instance as the store keeps it. The store keeps it on disk, so a released form never changes. A later
/// version adds a variant.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum StoredInstance {
    V1 {
        cluster: SmolStr,
        weight: f64,
        enabled: bool,
        healthy: bool,
        metadata: Vec<(SmolStr, SmolStr)>,
        instance_id: Option<SmolStr>,
        /// Hybrid time of the registration.
        time: u64,
    },
}

/// Registers a persistent instance, or replaces the one at its address. While a bridge runs, it goes to Nacos, and also to the
/// store if that has the address, or if the mirror does not show it: the bridge may end before it does.
///
/// # Errors
/// The refusal of the node, or [`NodeError::NotStored`].
///
/// # Cancellation
/// The instance may be registered all the same.
pub async fn register(
    app: &Application,
    service: &ServiceKey,
    instance: Instance,
    by: Option<Arc<Author>>,
) -> Result<(), NodeError> {
    let persistent = &app.executor().node().persistent;
    if let Some(bridge) = app.bridge().filter(|bridge| bridge.is_mirroring()) {
        persistent.check(service, &instance, app.executor().now())?;
        let is_mirrored = bridge.register(service, &instance).await?;
        if is_mirrored && persistent.row(service, &instance.ip, instance.port).is_none() {
            return Ok(());
        }
    }
    store(app, service, instance, by).await
}

/// Writes a persistent instance to the store, also while a bridge runs.
pub async fn store(
    app: &Application,
    service: &ServiceKey,
    instance: Instance,
    by: Option<Arc<Author>>,
) -> Result<(), NodeError> {
    write(app.store(), put_command(app, service, instance, by)?).await
}

/// Checks and announces a registration, and returns the command that the caller must write.
pub(crate) fn put_command(
    app: &Application,
    service: &ServiceKey,
    instance: Instance,
    by: Option<Arc<Author>>,
) -> Result<InstanceCommand, NodeError> {
    let exec = app.executor();
    let time = exec.node().persistent.check(service, &instance, exec.now())?;
    announced_put(exec, service, instance, time, by)
}

/// Writes an instance of a backup. While a bridge runs, Nacos decides whether it takes it.
pub(crate) async fn restore(
    app: &Application,
    service: &ServiceKey,
    instance: Instance,
) -> Result<(), NodeError> {
    if app.bridge().is_some_and(|bridge| bridge.is_mirroring()) {
        return register(app, service, instance, None).await;
    }
    let exec = app.executor();
    let time = exec
        .node()
        .persistent
        .check_saved(service, &instance, exec.now())?;
    write(app.store(), announced_put(exec, service, instance, time, None)?).await
}

fn announced_put(
    exec: &Executor,
    service: &ServiceKey,
    instance: Instance,
    time: u64,
    by: Option<Arc<Author>>,
) -> Result<InstanceCommand, NodeError> {
    exec.unusable_addresses().note(service, &instance);
    let (row, former) = (
        instance.row_key(),
        exec.node().persistent.row(service, &instance.ip, instance.port),
    );
    // The instance moves to another cluster.
    if let Some(former) = former.filter(|former| *former != row) {
        let by = Author::of_replacement(by.as_deref(), &row);
        announce(exec, service, &former, Cause::Replaced, Some(by));
    }
    announce(exec, service, &row, Cause::Registered, by);
    let key = key(service, &instance.ip, instance.port);
    let value = encode(instance, time).map_err(|error| NodeError::NotStored(error.to_string()))?;
    Ok(InstanceCommand::Put { key, value })
}

/// An instance as the store keeps it. [`read`] returns `time` with it.
///
/// # Errors
/// It cannot be encoded.
pub fn encode(instance: Instance, time: u64) -> Result<Vec<u8>, SerializeError> {
    let stored = StoredInstance::V1 {
        cluster: instance.cluster,
        weight: instance.weight,
        enabled: instance.enabled,
        healthy: instance.healthy,
        metadata: instance.metadata.iter().cloned().collect(),
        instance_id: instance.instance_id,
        time,
    };
    postcard::to_vec(&stored)
}

/// Announces a deregistration, and returns the command that the caller must write.
pub(crate) fn delete_command(
    app: &Application,
    service: &ServiceKey,
    row: &RowKey,
    by: Option<Arc<Author>>,
) -> InstanceCommand {
    announce(app.executor(), service, row, Cause::Deregistered, by);
    let key = key(service, &row.ip, row.port);
    InstanceCommand::Delete { key }
}

/// Deregisters the persistent instance at an address. Does nothing when there is none.
///
/// # Errors
/// [`NodeError::NotStored`].
///
/// # Cancellation
/// The instance may be deregistered all the same.
pub async fn deregister(
    app: &Application,
    service: &ServiceKey,
    ip: &str,
    port: u16,
    by: Option<Arc<Author>>,
) -> Result<(), NodeError> {
    remove(app, service, ip, port, Cause::Deregistered, by).await
}

/// Does the same as [`deregister`], with this cause in the event.
pub(crate) async fn remove(
    app: &Application,
    service: &ServiceKey,
    ip: &str,
    port: u16,
    cause: Cause,
    by: Option<Arc<Author>>,
) -> Result<(), NodeError> {
    if let Some(bridge) = app.bridge() {
        bridge.deregister(service, ip, port).await?;
    }
    let exec = app.executor();
    if let Some(row) = exec.node().persistent.row(service, ip, port) {
        announce(exec, service, &row, cause, by);
    }
    // An exiting provider may not wait for the response, so the write outlives its request. The store bounds such writes.
    let (store, key) = (app.store().clone(), key(service, ip, port));
    let writing = tokio::spawn(Condition::inherit(async move {
        write(&store, InstanceCommand::Delete { key }).await
    }));
    writing
        .await
        .map_err(|error| NodeError::NotStored(error.to_string()))?
}

/// Deletes an instance from the store. Its override stays.
pub async fn delete(app: &Application, service: &ServiceKey, ip: &str, port: u16) -> Result<(), NodeError> {
    let key = key(service, ip, port);
    write(app.store(), InstanceCommand::Delete { key }).await
}

fn announce(exec: &Executor, service: &ServiceKey, row: &RowKey, cause: Cause, by: Option<Arc<Author>>) {
    exec.with_node_as(by, |node, turn| {
        node.persistent.announce(service, row, cause, turn)
    });
}

async fn write(store: &Store, command: InstanceCommand) -> Result<(), NodeError> {
    let done = store.execute(command).await;
    done.map(|_| ())
        .map_err(|error| NodeError::NotStored(error.to_string()))
}

/// Tells the node what has become of an instance in the store.
pub fn apply_change(node: &Node, change: InstanceChange, turn: &mut Turn<'_>) {
    let InstanceChange { key, now } = change;
    let service = service_of(&key);
    let Some(now) = now else {
        return node.persistent.remove(&service, &key.ip, key.port, turn);
    };
    match read(&key, &now.value) {
        Ok((instance, time)) => node.persistent.put(&service, instance, time, turn),
        Err(error) => {
            error!(%service, ip = %key.ip, key.port, %error, "a persistent instance in the store cannot be read, a newer version may have written it");
        }
    }
}

/// The service of an instance in the store.
pub fn service_of(key: &Key) -> ServiceKey {
    ServiceKey::new(&key.namespace, &key.group, &key.service)
}

/// Reads an instance as the store keeps it. Also returns the hybrid time of its registration.
///
/// # Errors
/// A newer version has written the instance.
pub fn read(key: &Key, value: &[u8]) -> Result<(Instance, u64), DeserializeError> {
    read_prefix(key, value).map(|(instance, time, _)| (instance, time))
}

/// Does the same as [`read`], and also returns the bytes behind the instance.
///
/// # Errors
/// As [`read`].
pub fn read_prefix<'a>(key: &Key, value: &'a [u8]) -> Result<(Instance, u64, &'a [u8]), DeserializeError> {
    let (stored, rest) = postcard::take_from_bytes(value)?;
    let StoredInstance::V1 {
        cluster,
        weight,
        enabled,
        healthy,
        metadata,
        instance_id,
        time,
    } = stored;
    let instance = Instance {
        ip: key.ip.clone(),
        port: key.port,
        cluster,
        weight: limits::bounded_weight(weight),
        enabled,
        healthy,
        metadata: Metadata::from_pairs(metadata),
        instance_id,
        is_persistent: true,
    };
    Ok((instance, time, rest))
}

/// The key of an instance in the store.
pub fn key(service: &ServiceKey, ip: &str, port: u16) -> Key {
    Key {
        namespace: service.namespace().into(),
        group: service.group().into(),
        service: service.name().into(),
        ip: ip.into(),
        port,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_store_keeps_never_changes() {
        let stored = StoredInstance::V1 {
            cluster: "C".into(),
            weight: 2.0,
            enabled: true,
            healthy: false,
            metadata: vec![("k".into(), "v".into())],
            instance_id: None,
            time: 300,
        };
        let bytes = [
            0, 1, b'C', 0, 0, 0, 0, 0, 0, 0, 0x40, 1, 0, 1, 1, b'k', 1, b'v', 0, 0xac, 2,
        ];
        assert_eq!(postcard::to_vec(&stored).unwrap(), bytes);
        assert_eq!(postcard::from_bytes::<StoredInstance>(&bytes).unwrap(), stored);
    }
}
