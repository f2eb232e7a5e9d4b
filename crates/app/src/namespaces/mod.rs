//! Lists, creates, changes and removes namespaces.

pub mod changes;
pub(crate) mod production_flag;
pub mod reuse;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use rollcall_api_types::Etag;
use rollcall_api_types::administration::Namespace;
use rollcall_configs::table::Table;
use rollcall_core::RemoteNamespace;
use rollcall_core::registry::{NamespaceSettings, Record, RecordKey};
use rollcall_node::fallbacks::FallbackRule;
use rollcall_node::operators::services_and_namespaces::DEFAULT_NAMESPACE;
use rollcall_node::rights::Scope;
use rollcall_node::{NamespaceStatus, NodeError, Subject};
use rollcall_runtime::executor::Executor;
use smol_str::SmolStr;

use crate::request::sender::Sender;
use crate::store::fallback_values;
use crate::store::vault::Vault;

/// Why a namespace is not created.
#[derive(Debug, thiserror::Error)]
pub enum NamespaceError {
    /// The id is taken.
    #[error("the namespace {0} exists")]
    Exists(SmolStr),
    /// The system has no random bytes for a new id.
    #[error(transparent)]
    Random(#[from] io::Error),
    /// A text is above a limit.
    #[error(transparent)]
    Node(#[from] NodeError),
}

/// Why a namespace is not removed.
#[derive(Debug, thiserror::Error)]
pub enum RemovalError {
    /// This fallback rule would also hold for a new namespace with the same id.
    #[error(
        "the fallback rule {1} names the namespace {0}: change or remove it first. See `rollcall fallbacks list -A`"
    )]
    InFallback(SmolStr, String),
    /// It has this number of versions of secrets.
    #[error(
        "the namespace {0} has secrets, which a new one of this id would inherit: destroy their versions ({1}) first. See \
         `rollcall secrets list -n {0}`"
    )]
    HasSecrets(SmolStr, usize),
    /// The node refuses the write.
    #[error(transparent)]
    Node(#[from] NodeError),
}

/// The default namespace, all that operators created, all that have a service, a configuration or a secret, and all that a
/// fallback rule names.
pub struct Namespaces<'a> {
    exec: &'a Executor,
    configurations: &'a Table,
    vault: &'a Vault,
}

impl<'a> Namespaces<'a> {
    pub(crate) fn new(exec: &'a Executor, configurations: &'a Table, vault: &'a Vault) -> Self {
        Namespaces {
            exec,
            configurations,
            vault,
        }
    }

    /// The number of versions of secrets that are not destroyed, for each namespace that has any.
    fn secret_counts(&self) -> BTreeMap<SmolStr, usize> {
        let mut counts = BTreeMap::<SmolStr, usize>::new();
        self.vault.of_all(|all| {
            for (key, secrets) in all {
                let kept = secrets
                    .versions
                    .values()
                    .filter(|it| it.stored.ciphertext.is_some());
                *counts.entry(key.namespace().into()).or_default() += kept.count();
            }
        });
        counts.retain(|_, count| *count > 0);
        counts
    }

    /// The namespaces of this cluster that fallback rules name, each with one of these rules.
    fn in_fallbacks(&self) -> BTreeMap<SmolStr, Arc<FallbackRule>> {
        let mut named = BTreeMap::new();
        for rule in self.exec.node().fallbacks.rules().iter() {
            let sources = rule.sources.iter().map(|source| &source.namespace);
            named.extend(
                sources
                    .filter(|id| RemoteNamespace::parse(id).is_none())
                    .chain([&rule.namespace])
                    .map(|id| (id.clone(), rule.clone())),
            );
        }
        named
    }

    /// All namespaces that `scope` shows, the default one first, each with its number of configurations.
    pub fn list(&self, scope: &Scope) -> Vec<(NamespaceStatus, usize)> {
        let mut counts = self.configurations.n_by_namespace();
        for id in self
            .secret_counts()
            .into_keys()
            .chain(self.in_fallbacks().into_keys())
        {
            counts.entry(id).or_default();
        }
        let mut all = self.exec.node().records.namespaces();
        // Behind them come those that only have configurations, secrets or fallbacks.
        let new = counts
            .keys()
            .filter(|id| !all.iter().any(|status| status.id == **id));
        let new: Vec<_> = new
            .map(|id| NamespaceStatus {
                id: id.clone(),
                settings: None,
                n_services: 0,
            })
            .collect();
        all.extend(new);
        all.retain(|status| scope.shows(Subject::Namespace(&status.id)));
        let count = |status: NamespaceStatus| {
            let n = counts.get(&status.id).copied().unwrap_or_default();
            (status, n)
        };
        all.into_iter().map(count).collect()
    }

    /// The same namespaces as the native API shows them.
    pub fn shown(&self, sender: &Sender) -> Vec<Namespace> {
        let shown = |(status, n_configurations): (NamespaceStatus, usize)| {
            let (namespace, settings) = (status.id.as_str(), status.settings.as_deref());
            // Only a permission for all names covers the name `*`.
            let (group, name, data_id) = ("*", "*", "*");
            let reads_services = sender.scope.shows(Subject::Service {
                namespace,
                group,
                name,
            });
            let reads_configurations = sender.scope.shows(Subject::Configuration {
                namespace,
                group,
                data_id,
            });
            let shown_name = settings.map_or(namespace, |settings| &settings.name);
            let description = settings.map_or("", |settings| &settings.description);
            let production = production_flag::is_set(self.exec, namespace);
            let created = settings.is_some() || namespace == DEFAULT_NAMESPACE;
            Namespace {
                id: namespace.to_owned(),
                name: shown_name.to_owned(),
                description: description.to_owned(),
                production,
                created,
                etag: Some(Etag::of(&(shown_name, description, production, created))),
                services: reads_services.then_some(status.n_services),
                configurations: reads_configurations.then_some(n_configurations),
                may: sender.may(Subject::Namespace(namespace)),
                may_services: sender.may(Subject::Services(Some(namespace))),
                may_configurations: sender.may(Subject::Configurations(Some(namespace))),
            }
        };
        self.list(&sender.scope).into_iter().map(shown).collect()
    }

    /// True when a namespace with this id was created or is in use.
    pub fn exists(&self, id: &str) -> bool {
        let all = self.exec.node().records.namespaces();
        all.iter().any(|status| status.id == id)
            || self.configurations.has_namespace(id)
            || self.secret_counts().contains_key(id)
            || self.in_fallbacks().contains_key(id)
    }

    /// True for the default namespace, and for one that somebody has created. As in Nacos, a namespace that is only in use can
    /// still be created.
    pub fn is_created(&self, id: &str) -> bool {
        let key = RecordKey::Namespace(id.into());
        id == DEFAULT_NAMESPACE || self.exec.node().registry().records().get(&key).is_some()
    }

    /// Creates a namespace, with a new id if none is given. Returns the id.
    ///
    /// # Errors
    /// [`NamespaceError`].
    pub fn create(&self, id: Option<&str>, name: &str, description: &str) -> Result<SmolStr, NamespaceError> {
        let id = id.map_or_else(new_id, |id| Ok(id.into()))?;
        if self.is_created(&id) {
            return Err(NamespaceError::Exists(id));
        }
        self.record(&id, Some(settings(name, description)))?;
        Ok(id)
    }

    /// Changes name and description. Does nothing for an unknown namespace and for the default one.
    ///
    /// # Errors
    /// A text is above a limit.
    pub fn update(&self, id: &str, name: &str, description: &str) -> Result<(), NodeError> {
        match self.exists(id) {
            true => self.record(id, Some(settings(name, description))),
            false => Ok(()),
        }
    }

    /// Sets or removes the flag of a namespace that serves production.
    ///
    /// # Errors
    /// The refusal of the node.
    pub fn set_production(&self, id: &str, is_production: bool) -> Result<(), NodeError> {
        production_flag::set(self.exec, id, is_production)
    }

    /// Removes the name, the description and the flag of a namespace. Its services and configurations stay.
    ///
    /// # Errors
    /// [`RemovalError`].
    pub fn remove(&self, id: &str) -> Result<(), RemovalError> {
        if id == DEFAULT_NAMESPACE {
            return Ok(());
        }
        if let Some(count) = self.secret_counts().get(id) {
            return Err(RemovalError::HasSecrets(id.into(), *count));
        }
        if let Some(rule) = self.in_fallbacks().get(id) {
            return Err(RemovalError::InFallback(
                id.into(),
                fallback_values::shown(rule).to_string(),
            ));
        }
        self.set_production(id, false)?;
        Ok(self.record(id, None)?)
    }

    fn record(&self, id: &str, record: Option<Record>) -> Result<(), NodeError> {
        // Do not write a removal of a missing record, because members remember removals for days.
        if id == DEFAULT_NAMESPACE || (record.is_none() && !self.is_created(id)) {
            return Ok(());
        }
        let key = RecordKey::Namespace(id.into());
        self.exec
            .with_node(|node, turn| node.records.set(&key, record, turn))
    }
}

fn settings(name: &str, description: &str) -> Record {
    let (name, description) = (SmolStr::new(name), SmolStr::new(description));
    Record::Namespace(NamespaceSettings { name, description }.into())
}

/// A random UUID.
fn new_id() -> io::Result<SmolStr> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(io::Error::other)?;
    let bits = u128::from_be_bytes(bytes) & !(0xf << 76) & !(0x3 << 62) | 0x4 << 76 | 0x2 << 62;
    let hex = format!("{bits:032x}");
    let mut id = String::with_capacity(36);
    for (at, digit) in hex.chars().enumerate() {
        if [8, 12, 16, 20].contains(&at) {
            id.push('-');
        }
        id.push(digit);
    }
    Ok(id.into())
}

#[cfg(test)]
mod tests {
    use rollcall_core::limits;

    use super::*;

    #[test]
    fn a_new_id_is_a_random_uuid() {
        let id = new_id().unwrap();
        let dashes: Vec<_> = id.match_indices('-').map(|(at, _)| at).collect();
        assert_eq!((id.len(), dashes), (36, vec![8, 13, 18, 23]));
        assert_eq!(id.as_bytes()[14], b'4');
        assert!(b"89ab".contains(&id.as_bytes()[19]));
        assert_ne!(new_id().unwrap(), id);
        assert!(limits::check_namespace(&id).is_ok());
    }
}
