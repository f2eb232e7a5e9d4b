//! Quarantines, guards, settings of services and the health of persistent instances, with the rules of the API of Nacos and of
//! `/rollcall`. Unlike the native API, these write no notes.

use std::sync::Arc;

use rollcall_core::registry::{
    ClusterSettings, Guarded, HiddenRows, Kind, Record, RecordKey, ServiceSettings,
};
use rollcall_core::{Millis, ServiceKey};
use rollcall_node::NodeError;
use rollcall_runtime::executor::Executor;
use rollcall_runtime::health_checks::has_checks;
use smol_str::SmolStr;

use crate::application::Application;
use crate::sender::Sender;

/// Why a record is not changed.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    /// Nobody has created this namespace or uses it, so its id is probably a typing mistake.
    #[error("namespaceId [ {0} ] not exist")]
    NoNamespace(SmolStr),
    /// There is no such service.
    #[error("service not found:{}", .0.grouped_name())]
    NoService(ServiceKey),
    /// There is no quarantine to lift.
    #[error("{}:{} of service {} is not in quarantine", .1.ip, .1.port, .0.grouped_name())]
    NoQuarantine(ServiceKey, HiddenRows),
    /// There is no guard to end.
    #[error("{}", lacks_guard(.0))]
    NoGuard(Guarded),
    /// Heartbeats, connections or probes decide about the health of the instances of this cluster.
    #[error("health check is still working, service: {}, cluster: {}", .0.grouped_name(), .1)]
    HealthIsChecked(ServiceKey, SmolStr),
    /// The node refuses the write.
    #[error(transparent)]
    Node(#[from] NodeError),
}

fn lacks_guard(guarded: &Guarded) -> String {
    match guarded {
        Guarded::Namespace(id) => format!("no guard is set for namespace {id}"),
        Guarded::Service(service) => {
            let (id, name) = (service.namespace(), service.grouped_name());
            format!("no guard of its own is set for service {name} of namespace {id}")
        }
    }
}

fn check_namespace(app: &Application, id: &str) -> Result<(), RecordError> {
    let missing = || RecordError::NoNamespace(id.into());
    app.namespaces().exists(id).then_some(()).ok_or_else(missing)
}

/// Hides rows for `time`, or until [`lift_quarantine`]. The service need not exist yet.
pub fn quarantine(
    app: &Application,
    sender: &Sender,
    (service, rows): (ServiceKey, HiddenRows),
    time: Option<Millis>,
    reason: &str,
) -> Result<(), RecordError> {
    check_namespace(app, service.namespace())?;
    let by = sender.event_author(Some(reason));
    Ok(app.executor().with_node_as(by, |node, turn| {
        node.records.quarantine(&service, rows, time, reason.into(), turn)
    })?)
}

/// Shows hidden rows again.
pub fn lift_quarantine(
    exec: &Executor,
    sender: &Sender,
    (service, rows): (ServiceKey, HiddenRows),
) -> Result<(), RecordError> {
    let key = RecordKey::Quarantine(service.clone(), rows.clone());
    if exec.node().registry().record(&key).is_none() {
        return Err(RecordError::NoQuarantine(service, rows));
    }
    let by = sender.event_author(None);
    Ok(exec.with_node_as(by, |node, turn| node.records.set(&key, None, turn))?)
}

/// Sets a guard against empty lists, or ends it when `time` is `None`. The service need not exist yet.
pub fn set_guard(
    app: &Application,
    sender: &Sender,
    guarded: Guarded,
    time: Option<Millis>,
) -> Result<(), RecordError> {
    let (exec, key) = (app.executor(), RecordKey::ListGuard(guarded.clone()));
    match (&guarded, time) {
        (Guarded::Namespace(id), Some(_)) => check_namespace(app, id)?,
        (Guarded::Service(service), Some(_)) => check_namespace(app, service.namespace())?,
        (_, None) if exec.node().registry().record(&key).is_none() => {
            return Err(RecordError::NoGuard(guarded));
        }
        (_, None) => {}
    }
    let by = sender.event_author(None);
    Ok(exec.with_node_as(by, |node, turn| node.records.set_guard(guarded, time, turn))?)
}

/// Replaces all settings of a service but its kind, which never changes.
pub fn replace_settings(
    exec: &Executor,
    service: &ServiceKey,
    mut settings: ServiceSettings,
) -> Result<(), RecordError> {
    let former = exec.node().registry().service_settings(service);
    // A service without settings is ephemeral.
    settings.is_ephemeral = former.is_none_or(|former| former.is_ephemeral);
    Ok(exec.with_node(|node, turn| node.records.update_service(service, settings, turn))?)
}

/// Sets metadata and health check of a cluster.
pub fn set_cluster(
    exec: &Executor,
    (service, cluster): (ServiceKey, SmolStr),
    settings: ClusterSettings,
) -> Result<(), RecordError> {
    if !exec.node().records.is_service(&service) {
        return Err(RecordError::NoService(service));
    }
    let (key, record) = (
        RecordKey::Cluster(service, cluster),
        Record::Cluster(Arc::new(settings)),
    );
    Ok(exec.with_node(|node, turn| node.records.set(&key, Some(record), turn))?)
}

/// Sets the health of a persistent instance whose cluster has no health check. Does nothing for an unknown address.
pub fn set_health(
    exec: &Executor,
    sender: &Sender,
    (service, cluster): (&ServiceKey, &str),
    (ip, port): (&str, u16),
    is_healthy: bool,
) -> Result<(), RecordError> {
    let node = exec.node();
    let is_persistent = node.registry().kind_of(service) == Some(Kind::Persistent);
    if !is_persistent || has_checks(node.records.cluster_settings(service, cluster).as_deref()) {
        return Err(RecordError::HealthIsChecked(service.clone(), cluster.into()));
    }
    if let Some(row) = node.persistent.row(service, ip, port) {
        exec.with_node_as(sender.event_author(None), |node, turn| {
            node.persistent.set_health(service, &row, is_healthy, turn)
        })?;
    }
    Ok(())
}
