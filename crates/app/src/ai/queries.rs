//! Finds MCP servers and agents for a caller.

use std::sync::Arc;

use bytes::Bytes;
use rollcall_ai::agent::CardReader;
use rollcall_ai::{AiKind, SpecError, layout};
use rollcall_core::{Instance, Selection, ServiceKey};
use rollcall_node::Subject;
use rollcall_wire::document::Document;
use smol_str::SmolStr;

use super::error::AiError;
use super::index::{IndexEntry, Prepared};
use crate::application::Application;
use crate::request::sender::Sender;

/// Longest name, id or version in a request, in bytes. Imported ones may be longer than those of a release.
const LONGEST: usize = 512;

/// What a request names.
#[derive(Clone, Debug)]
pub struct AiSelector {
    /// MCP server or agent.
    pub kind: AiKind,
    /// The namespace.
    pub namespace: SmolStr,
    /// The name.
    pub name: SmolStr,
    /// Counts in place of the name, unless it is empty.
    pub id: SmolStr,
    /// A version, or empty.
    pub version: SmolStr,
}

impl AiSelector {
    /// Checks the namespace and the lengths, and that there is a name or an id.
    pub fn new(
        kind: AiKind,
        namespace: &str,
        (name, id): (&str, &str),
        version: &str,
    ) -> Result<Self, AiError> {
        let field = if kind == AiKind::Mcp {
            "mcpName"
        } else {
            "agentName"
        };
        if name.is_empty() && id.is_empty() {
            return Err(SpecError::Missing(field.into()).into());
        }
        for (field, text) in [(field, name), ("mcpId", id), ("version", version)] {
            if text.len() > LONGEST {
                return Err(SpecError::invalid(field, format_args!("want at most {LONGEST} bytes")).into());
            }
        }
        Ok(AiSelector {
            kind,
            namespace: layout::namespace(namespace)?.into(),
            name: name.into(),
            id: id.into(),
            version: version.into(),
        })
    }
}

pub(super) fn subject(entry: &IndexEntry) -> Subject<'_> {
    Subject::AiResource {
        namespace: &entry.location.namespace,
        name: &entry.name,
    }
}

/// The manifest in this member's copy of the store, if the sender has the right for its name.
pub(super) async fn entry(
    app: &Application,
    sender: &Sender,
    wanted: &AiSelector,
) -> Result<Arc<IndexEntry>, AiError> {
    let catalog = app.ai().catalog(wanted.kind, &wanted.namespace).await?;
    let (found, named) = match wanted.id.is_empty() {
        true => (catalog.named(&wanted.name), &wanted.name),
        false => (catalog.with_id(&wanted.id), &wanted.id),
    };
    let found = found.ok_or_else(|| AiError::NotFound(wanted.kind, named.to_string()))?;
    sender.check(subject(found))?;
    Ok(found.clone())
}

/// Finds a version. Clients release anew what is not found, so that is said only after catching up with the leader.
pub async fn find(
    app: &Application,
    sender: &Sender,
    wanted: &AiSelector,
) -> Result<(Arc<IndexEntry>, Arc<Prepared>), AiError> {
    let look = || async {
        let entry = entry(app, sender, wanted).await?;
        let prepared = app.ai().version(&entry, &wanted.version).await?;
        Ok((entry, prepared))
    };
    match look().await {
        Err(AiError::NotFound(..) | AiError::NoVersion(..) | AiError::Unreadable(..)) => {
            Box::pin(app.configurations().reads.catch_up()).await?;
            look().await
        }
        found => found,
    }
}

/// Appends a version with its endpoints, in the form of Nacos.
pub fn write_detail(
    app: &Application,
    sender: &Sender,
    (entry, prepared): (&IndexEntry, &Prepared),
    reader: CardReader,
    out: &mut Document,
) {
    out.append_shared(Bytes::from_owner(prepared.definition.head.clone()));
    let lookup = |service: &ServiceKey| endpoints(app, sender, entry, service);
    prepared.definition.write_tail(&lookup, reader, out);
}

/// The instances that a client of the service would call. Any writer of configurations can store any reference, so a service
/// outside the namespace of `entry` needs a right of its own.
pub(super) fn endpoints(
    app: &Application,
    sender: &Sender,
    entry: &IndexEntry,
    service: &ServiceKey,
) -> Vec<Arc<Instance>> {
    if service.namespace() != entry.location.namespace && !sender.scope.shows(service) {
        return Vec::new();
    }
    let view = app
        .executor()
        .node()
        .registry()
        .service(service)
        .map(|found| found.shown());
    let listed = view.map(|view| view.select_entries(&Selection::default()).instances);
    let mut called = listed.unwrap_or_default();
    called.retain(|entry| entry.is_usable());
    called
}

/// The manifests that the sender may read and whose names match, by name.
pub async fn list(
    app: &Application,
    sender: &Sender,
    (kind, namespace): (AiKind, &str),
    matches: impl Fn(&str) -> bool,
) -> Result<Vec<Arc<IndexEntry>>, AiError> {
    let catalog = app.ai().catalog(kind, layout::namespace(namespace)?).await?;
    let is_shown = |entry: &&Arc<IndexEntry>| matches(&entry.name) && sender.scope.shows(subject(entry));
    Ok(catalog.entries.iter().filter(is_shown).cloned().collect())
}
