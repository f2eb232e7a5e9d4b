//! Finds the services in which endpoints of an MCP server register and deregister.

use std::collections::BTreeSet;

use rollcall_ai::AiKind;
use rollcall_ai::layout::{endpoint_group, is_own_service};
use rollcall_core::{Instance, Metadata, RowKey, ServiceKey};
use rollcall_node::NodeError;
use rollcall_node::rights::{Access, Denial};

use super::error::AiError;
use super::queries::{self, AiSelector};
use crate::application::Application;
use crate::request::sender::Sender;

/// The right for a server covers its own services. Any other service needs a right of its own, or a reference to it would
/// let the sender read its addresses and add some.
pub(super) fn check_right(
    sender: &Sender,
    access: Access,
    service: &ServiceKey,
    namespace: &str,
    name: &str,
) -> Result<(), NodeError> {
    let may = is_own_service(service, AiKind::Mcp, namespace, name) || sender.scope.may(access, service);
    may.then_some(()).ok_or(Denial::NoRight.into())
}

/// The instance for an endpoint of an MCP server.
pub fn instance(wanted: &AiSelector, address: &str, port: i64) -> Result<Instance, AiError> {
    let mut instance = rollcall_ai::endpoints::instance("endpoint", address, port)?;
    if !wanted.version.is_empty() {
        instance.metadata = Metadata::from_pairs([("_mcp_server_version".into(), wanted.version.clone())]);
    }
    Ok(instance)
}

/// The service for a new endpoint.
pub async fn target(app: &Application, sender: &Sender, wanted: &AiSelector) -> Result<ServiceKey, AiError> {
    let (entry, prepared) = queries::find(app, sender, wanted).await?;
    let service = prepared
        .definition
        .target()
        .ok_or_else(|| AiError::NoService(entry.name.clone()))?;
    check_right(sender, Access::Write, service, &wanted.namespace, &entry.name)?;
    Ok(service.clone())
}

/// The services of any version, also a removed one, in which a client has registered this address. SDKs name no
/// version when they deregister.
pub async fn holding(
    app: &Application,
    sender: &Sender,
    wanted: &AiSelector,
    row: &RowKey,
) -> Result<BTreeSet<ServiceKey>, AiError> {
    let (namespace, name, group) = (&*wanted.namespace, &*wanted.name, endpoint_group(wanted.kind));
    let registry = app.executor().node().registry();
    let (_, own) = registry
        .catalog()
        .page(namespace, group, (0, usize::MAX), |service| {
            is_own_service(service, wanted.kind, namespace, name)
        });
    let mut services: BTreeSet<_> = own
        .iter()
        .map(|own| ServiceKey::new(namespace, group, own))
        .collect();
    if let Some(entry) = app
        .ai()
        .catalog(wanted.kind, namespace)
        .await?
        .named(name)
        .filter(|entry| entry.error.is_none())
    {
        let versions = app.ai().references(entry).await?;
        services.extend(versions.into_iter().filter_map(|one| one.target));
    }
    services.retain(|service| {
        (!registry.holders(service, row).is_empty() || registry.has_beats(service, row))
            && check_right(sender, Access::Write, service, namespace, name).is_ok()
    });
    Ok(services)
}
