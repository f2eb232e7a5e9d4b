//! Passes writes of persistent instances to Nacos, which is their home while a bridge runs.

use std::time::Duration;

use rollcall_core::events::Cause;
use rollcall_core::registry::MirrorWrite;
use rollcall_core::{Instance, ServiceKey};
use rollcall_node::NodeError;
use rollcall_outbound::nacos::{self, ErrorKind, ServiceName};
use tokio::time::{Instant, sleep, timeout_at};

use crate::application::Application;
use crate::mirror::members::await_services;
use crate::mirror::state::Running;

/// Time for the write and its way back. Clients give up after 3 s.
const DEADLINE: Duration = Duration::from_millis(2_500);
/// Pause between two looks whether the write has come back.
const LOOK: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Write {
    Register,
    Deregister,
}

/// Writes at Nacos, and waits a little for the mirror to show that. Returns true when it does. It never shows a disabled
/// instance, and nothing when no bridge runs.
pub(crate) async fn pass(
    app: &Application,
    write: Write,
    service: &ServiceKey,
    instance: &Instance,
) -> Result<bool, NodeError> {
    let Some(running) = app.mirror().running() else {
        return Ok(false);
    };
    let deadline = Instant::now() + DEADLINE;
    let sent = timeout_at(deadline, Box::pin(send(&running, write, service, instance))).await;
    drop(running);
    if let Err(reason) = sent.unwrap_or_else(|_| Err("no response in time".into())) {
        app.mirror().n_failures.add();
        return Err(NodeError::NotStored(format!(
            "Nacos keeps persistent instances while the bridge runs, and the write there has failed: {reason}"
        )));
    }
    let is_shown = || {
        let rows = app.executor().node().registry().bridged_rows(service).mirrored;
        let mut listed = rows.values().filter_map(|row| row.instance.as_ref());
        let found = listed.find(|it| it.ip == instance.ip && it.port == instance.port);
        match write == Write::Register && instance.enabled {
            true => found.is_some_and(|it| {
                it.cluster == instance.cluster
                    && it.weight == instance.weight
                    && it.metadata.has_same_pairs(&instance.metadata)
            }),
            false => found.is_none(),
        }
    };
    let coming_back = async {
        await_services(app, std::slice::from_ref(service)).await;
        while !is_shown() {
            sleep(LOOK).await;
        }
    };
    timeout_at(deadline, Box::pin(coming_back)).await.ok();
    Ok(instance.enabled && is_shown())
}

/// Hides what the mirror still has of a deregistered instance, which the end of the bridge would otherwise adopt.
pub(crate) fn hide(app: &Application, service: &ServiceKey, ip: &str, port: u16) {
    let registry = app.executor().node().registry();
    let mut rows = registry.bridged_rows(service).mirrored;
    rows.retain(|_, row| {
        row.instance
            .as_ref()
            .is_some_and(|it| it.is_persistent && it.ip == ip && it.port == port)
    });
    let writes = rows.into_keys().map(MirrorWrite::Supersede).collect();
    app.executor()
        .with_node(|_, turn| registry.write_mirrored(service, writes, Cause::Deregistered, turn));
}

async fn send(
    running: &Running,
    write: Write,
    service: &ServiceKey,
    instance: &Instance,
) -> Result<(), String> {
    let name = ServiceName {
        namespace: service.namespace().into(),
        group: service.group().into(),
        name: service.name().into(),
    };
    let instance = nacos::Instance {
        id: None,
        ip: instance.ip.to_string(),
        port: instance.port,
        cluster: instance.cluster.to_string(),
        weight: instance.weight,
        healthy: instance.healthy,
        enabled: instance.enabled,
        ephemeral: false,
        metadata: instance
            .metadata
            .iter()
            .map(|(key, value)| (key.to_string(), value.to_string()))
            .collect(),
    };
    let mut result = Ok(());
    for admin in running.admins_in_turn() {
        result = match write {
            Write::Register => admin.register_persistent(&name, &instance).await,
            Write::Deregister => admin.deregister_persistent(&name, &instance).await,
        };
        if !result
            .as_ref()
            .is_err_and(|error| matches!(error.kind, ErrorKind::Unreachable(_)))
        {
            break;
        }
    }
    result.map_err(|error| error.to_string())
}
