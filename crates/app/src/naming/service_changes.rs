//! Creates and removes services, and changes their settings.

use std::sync::Arc;

use rollcall_api_types::naming::{
    HealthCheck, HealthCheckKind, NewService, ServiceChange, ServiceClusterQuery,
};
use rollcall_api_types::{ApiError, ErrorDetail, ItemKind, Name};
use rollcall_core::registry::{ClusterSettings, Kind, ServiceSettings};
use rollcall_core::{Limit, ServiceKey};
use rollcall_node::{Node, NodeError, Turn};
use rollcall_runtime::health_checks;
use serde_json::json;

use crate::application::Application;
use crate::naming::error::no_service;
use crate::naming::record_changes::{check_namespace, set_cluster};
use crate::request::naming_error::NamingError;
use crate::request::{names, value_errors};

/// Creates a service.
///
/// # Errors
/// A value is wrong, the namespace does not exist, or the service exists.
pub fn create(app: &Application, name: &Name, new: &NewService) -> Result<(), NamingError> {
    let service = names::service_key(name)?;
    let settings = ServiceSettings {
        protect_threshold: threshold(new.protect_threshold)?,
        metadata: names::metadata(&new.metadata, metadata_limit(app))?,
        selector: "".into(),
        is_ephemeral: !new.persistent,
    };
    check_namespace(app, service.namespace())?;
    write(app, &service, |node, turn| {
        node.records.create_service(&service, settings, turn)
    })
}

/// Changes the settings of a service.
///
/// # Errors
/// A value is wrong, or there is no such service.
pub fn update(app: &Application, name: &Name, change: &ServiceChange) -> Result<(), NamingError> {
    let (service, registry) = (names::service_key(name)?, app.executor().node().registry());
    let mut settings = match registry.records().service_settings(&service) {
        Some(former) => Arc::unwrap_or_clone(former),
        None => ServiceSettings {
            protect_threshold: 0.0,
            metadata: Default::default(),
            selector: "".into(),
            is_ephemeral: registry.services().kind_of(&service) != Some(Kind::Persistent),
        },
    };
    if let Some(share) = change.protect_threshold {
        settings.protect_threshold = threshold(share)?;
    }
    if let Some(pairs) = &change.metadata {
        settings.metadata = names::metadata(pairs, metadata_limit(app))?;
    }
    write(app, &service, |node, turn| {
        node.records.update_service(&service, settings, turn)
    })
}

/// Removes a service with its settings.
///
/// # Errors
/// There is no such service, or it has instances.
pub fn remove(app: &Application, name: &Name) -> Result<(), NamingError> {
    let service = names::service_key(name)?;
    write(app, &service, |node, turn| {
        node.records.delete_service(&service, turn)
    })
}

/// Sets the health check of a cluster.
///
/// # Errors
/// A value is wrong, there is no such service, or nobody would make the check.
pub fn set_check(
    app: &Application,
    query: &ServiceClusterQuery,
    check: &HealthCheck,
) -> Result<(), NamingError> {
    let service = names::service_key(&query.service)?;
    let cluster = names::cluster_or_default(query.cluster.as_deref())?;
    let node = app.executor().node();
    let is_ephemeral =
        node.records.is_service(&service) && node.records.check_kind(&service, Kind::Persistent).is_err();
    if is_ephemeral && check.kind != HealthCheckKind::None {
        let message = format!(
            "service {} takes only ephemeral instances, which get no health check",
            query.service
        );
        return Err(ApiError::conflict(message)
            .because(ErrorDetail::OnlyEphemeral)
            .into());
    }
    let former = node.records.cluster_settings(&service, &cluster);
    let settings = ClusterSettings {
        health_checker: health_checker(node, check)?.into(),
        check_port: check.port.unwrap_or(80),
        uses_instance_port: check.port.is_none(),
        metadata: former.map(|former| former.metadata.clone()).unwrap_or_default(),
    };
    Ok(set_cluster(app.executor(), (service, cluster), settings)?)
}

/// A health check in the form in which the Nacos API has it.
fn health_checker(node: &Node, check: &HealthCheck) -> Result<String, ApiError> {
    let status = check.expected_status.unwrap_or(200);
    if !(100..=599).contains(&status) {
        return Err(value_errors::out_of_range("expectedStatus", 100, 599));
    }
    let has_http_fields = check.path.is_some() || check.headers.is_some() || check.expected_status.is_some();
    let checker = match check.kind {
        HealthCheckKind::Http => json!({
            "type": "HTTP",
            "path": check.path.as_deref().unwrap_or_default(),
            "headers": check.headers.as_deref().unwrap_or_default(),
            "expectedResponseCode": status,
        }),
        _ if has_http_fields => {
            return Err(ApiError::invalid(
                "kind",
                "only http takes path, headers and expectedStatus",
            ));
        }
        HealthCheckKind::Tcp => json!({"type": "TCP"}),
        HealthCheckKind::Mysql => json!({"type": "MYSQL"}),
        HealthCheckKind::None => json!({"type": "NONE"}),
    };
    let text = checker.to_string();
    let length = node.limits().check(Limit::SelectorBytes, text.len());
    length.map_err(|above| value_errors::above_limit("path", above))?;
    health_checks::check_settings(&text).map_err(|error| ApiError::invalid("headers", error))?;
    Ok(text)
}

fn threshold(share: f64) -> Result<f64, ApiError> {
    let wrong = || value_errors::out_of_range("protectThreshold", 0, 1);
    (0.0..=1.0).contains(&share).then_some(share).ok_or_else(wrong)
}

pub(super) fn metadata_limit(app: &Application) -> usize {
    app.executor().node().records.write_checks().metadata_limit
}

fn write(
    app: &Application,
    service: &ServiceKey,
    change: impl FnOnce(&Node, &mut Turn<'_>) -> Result<(), NodeError>,
) -> Result<(), NamingError> {
    let name = names::name_of(service);
    app.executor().with_node(change).map_err(|error| match error {
        NodeError::NoService(_) => no_service(service).into(),
        NodeError::ServiceExists(_) => ApiError::conflict(format!("service {name} exists already"))
            .because(ItemKind::Service.exists(&name))
            .into(),
        NodeError::ServiceNotEmpty(_) => ApiError::conflict(format!("service {name} still has instances"))
            .because(ErrorDetail::ServiceHasInstances)
            .into(),
        error => error.into(),
    })
}
