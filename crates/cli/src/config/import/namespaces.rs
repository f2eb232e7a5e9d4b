//! Creates the namespaces of a source.

use std::collections::HashMap;

use reqwest::Method;
use rollcall_core::limits::{self, MAX_NAMESPACE_NAME};
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use rollcall_core::registry::NamespaceSettings;
use rollcall_migration::convert;
use rollcall_migration::nacos::Namespace;
use rollcall_transfer::import::broken_rule;
use serde_json::Value;

use super::ImportError;
use super::pipeline::Pipeline;
use crate::connection::Doubt;

/// Creates those that have no name here yet. One that cannot be created is named, and keeps nothing else out.
pub(crate) async fn create(pipeline: &mut Pipeline<'_>, wanted: &[Namespace]) -> Result<(), ImportError> {
    let here = pipeline.here;
    // The list also has namespaces that are only in use. Those show their id as their name.
    let is_named = |known: &Namespace| known.name != known.id || known.description.is_some();
    let known = here.namespaces().await?;
    let mut known: HashMap<_, _> = known
        .iter()
        .map(|known| (known.id.as_str(), is_named(known)))
        .collect();
    for namespace in wanted {
        let id = namespace_of(&namespace.id);
        let is_named = known.insert(id, true);
        if id == DEFAULT_NAMESPACE || is_named == Some(true) {
            continue;
        }
        if let Err(violation) = limits::check_namespace(id) {
            pipeline
                .report
                .fail(format_args!("namespace {id}: {}", broken_rule(&violation.into())));
            continue;
        }
        let given = Some(namespace.name.trim()).filter(|name| !name.is_empty());
        let NamespaceSettings { name, description } = convert::namespace(namespace);
        if let Some(given) = given.filter(|given| *given != name) {
            pipeline.report.warn(format_args!(
                "namespace {id} is shown as {name} here, not as {given}: a name has at most {MAX_NAMESPACE_NAME} characters, \
                 and none of @#$%^&*"
            ));
        }
        if pipeline.options.check {
            continue;
        }
        let form = [
            ("namespaceId", id),
            ("namespaceName", &name),
            ("namespaceDesc", &description),
        ];
        let send = |method| here.send::<Value>(here.request(method, "/v3/admin/core/namespace").form(&form));
        let created = match send(Method::POST).await {
            Err(_) if is_named.is_some() => send(Method::PUT).await,
            created => created,
        };
        match created {
            Ok(_) => {}
            // Nacos has no status of its own for a namespace that exists.
            Err(refusal)
                if is_named.is_none()
                    && refusal.doubt == Some(Doubt::EarlierAttempt)
                    && here.namespaces().await?.iter().any(|made| made.id == id) => {}
            Err(refusal) if refusal.status.is_some_and(|status| status.is_client_error()) => {
                pipeline.report.fail(format_args!("namespace {id}: {refusal}"));
            }
            Err(refusal) => return Err(refusal.into()),
        }
    }
    Ok(())
}
