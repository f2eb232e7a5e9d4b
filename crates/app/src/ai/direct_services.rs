//! The persistent services that hold the fixed addresses of MCP servers.

use std::collections::BTreeSet;
use std::sync::Arc;

use rollcall_ai::layout::is_own_service;
use rollcall_core::registry::{ClusterSettings, Kind, Record, RecordKey, ServiceSettings};
use rollcall_core::{Instance, Metadata, ServiceKey};
use rollcall_node::NodeError;

use super::error::AiError;
use super::index::IndexEntry;
use crate::application::Application;
use crate::persistent_instances;
use crate::sender::Sender;

/// The key in the metadata by which Nacos knows such a service.
const MARK: &str = "__nacos.ai.mcp.service__";

/// Makes `instance` the only one of the service, without health checks.
pub(super) async fn set(
    app: &Application,
    sender: &Sender,
    service: &ServiceKey,
    instance: &Instance,
) -> Result<(), NodeError> {
    let settings = Record::Service(Arc::new(ServiceSettings {
        protect_threshold: 0.0,
        metadata: Metadata::from_pairs([(MARK.into(), "true".into())]),
        selector: "".into(),
        is_ephemeral: false,
    }));
    let cluster = Record::Cluster(Arc::new(ClusterSettings {
        health_checker: r#"{"type":"NONE"}"#.into(),
        check_port: 80,
        uses_instance_port: true,
        metadata: Metadata::default(),
    }));
    if !is_marked(app, service) {
        app.executor().with_node(|node, turn| {
            node.records.set(
                &RecordKey::Cluster(service.clone(), instance.cluster.clone()),
                Some(cluster),
                turn,
            )?;
            node.records
                .set(&RecordKey::Service(service.clone()), Some(settings), turn)
        })?;
    }
    // Read first: two concurrent updates must not remove each other's addresses.
    let mut former = instances(app, service);
    former.retain(|former| (&former.ip, former.port) != (&instance.ip, instance.port));
    persistent_instances::register(app, service, instance.clone(), sender.event_author(None)).await?;
    deregister(app, sender, service, former).await
}

/// The services of a server's own that no version but this one refers to. An empty version means all.
pub(super) async fn only_of(
    app: &Application,
    entry: &IndexEntry,
    version: &str,
) -> Result<Vec<ServiceKey>, AiError> {
    let (location, mut going, mut staying) = (&entry.location, BTreeSet::new(), BTreeSet::new());
    for prepared in app.ai().versions(entry).await? {
        let definition = &prepared.definition;
        let is_own = |service: &ServiceKey| {
            is_own_service(
                service,
                location.kind,
                &location.namespace,
                &definition.released_as,
            )
        };
        match version.is_empty() || definition.version == version {
            true => going.extend(definition.services().into_iter().filter(is_own)),
            false => staying.extend(definition.services()),
        }
    }
    Ok(going.difference(&staying).cloned().collect())
}

/// Removes those of the services that hold fixed addresses. Ephemeral instances end with their connections.
pub(super) async fn remove(
    app: &Application,
    sender: &Sender,
    services: &[ServiceKey],
) -> Result<(), NodeError> {
    let exec = app.executor();
    for service in services {
        if is_marked(app, service) || exec.node().registry().kind_of(service) == Some(Kind::Persistent) {
            deregister(app, sender, service, instances(app, service)).await?;
            // This fails only if another request has just removed or filled the service.
            _ = exec.with_node(|node, turn| node.records.delete_service(service, turn));
        }
    }
    Ok(())
}

fn is_marked(app: &Application, service: &ServiceKey) -> bool {
    let settings = app.executor().node().registry().service_settings(service);
    settings.is_some_and(|settings| settings.metadata.get(MARK).is_some())
}

fn instances(app: &Application, service: &ServiceKey) -> Vec<Arc<Instance>> {
    let all = app.executor().node().registry().publications(service);
    all.into_iter().map(|(instance, _)| instance).collect()
}

async fn deregister(
    app: &Application,
    sender: &Sender,
    service: &ServiceKey,
    all: Vec<Arc<Instance>>,
) -> Result<(), NodeError> {
    for instance in all {
        persistent_instances::deregister(
            app,
            service,
            &instance.ip,
            instance.port,
            sender.event_author(None),
        )
        .await?;
    }
    Ok(())
}
