//! Finds the names of all configurations of a former server, also in namespaces that nobody has created.

use std::collections::BTreeSet;

use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use rollcall_migration::nacos::{ALL_NAMESPACES, AdminClient, ConfigName, ErrorKind, NacosError, Namespace};

use crate::progress::Progress;

/// The configurations of a server.
#[derive(Default)]
pub(crate) struct Listing {
    /// Their names, with the namespaces as the server spells them. The empty one comes first.
    pub(crate) names: BTreeSet<ConfigName>,
    /// A warning, if the server has refused the search in all namespaces.
    pub(crate) refused_search: Option<String>,
    /// A line for each list that is missing or incomplete.
    pub(crate) failures: Vec<String>,
}

/// Lists all namespaces at once, and then each created one that has not shown up, in case the server knows no wildcard.
pub(crate) async fn all(nacos: &AdminClient, created: &[Namespace]) -> Result<Listing, NacosError> {
    let (mut listing, mut progress) = (Listing::default(), Progress::new("Names read", None));
    progress.add(0);
    progress.add(listing.add(nacos, ALL_NAMESPACES).await?);
    let mut rest: BTreeSet<&str> = created.iter().map(|created| created.id.as_str()).collect();
    // Before 3.0, clients that name the namespace `public` may get one of their own.
    if listing.names.is_empty() && !nacos.is_v3().await? && rest.contains("") {
        rest.insert(DEFAULT_NAMESPACE);
    }
    for name in &listing.names {
        rest.remove(name.namespace.as_str());
    }
    for namespace in rest {
        progress.add(listing.add(nacos, namespace).await?);
    }
    if nacos.is_v3().await? {
        listing.drop_downgrade_copies(nacos).await;
    }
    Ok(listing)
}

impl Listing {
    /// Nacos 3 keeps a copy of the default namespace under the empty id, for a downgrade. Without its compatibility mode, it
    /// still lists the copies of removed configurations.
    async fn drop_downgrade_copies(&mut self, nacos: &AdminClient) {
        let mut copies = BTreeSet::new();
        for name in self.names.iter().filter(|name| name.namespace.is_empty()) {
            let twin = ConfigName {
                namespace: DEFAULT_NAMESPACE.into(),
                ..name.clone()
            };
            // After an error the name stays, and the import reports it.
            if self.names.contains(&twin) || matches!(nacos.configuration(name).await, Ok(None)) {
                copies.insert(name.clone());
            }
        }
        self.names = &self.names - &copies;
    }

    /// Returns the number of new names.
    async fn add(&mut self, nacos: &AdminClient, namespace: &str) -> Result<u64, NacosError> {
        let n_before = self.names.len();
        let failure = |error| format!("the list of namespace {namespace:?}: {error}");
        match nacos.configuration_listing(namespace).await {
            Ok(listed) => {
                self.names.extend(listed.items.into_keys());
                let advice = ". Configurations may be missing; repeat the import";
                self.failures
                    .extend(listed.incomplete.map(|error| failure(error) + advice));
            }
            Err(error) if matches!(error.kind, ErrorKind::Unreachable(_) | ErrorKind::NeedsLogin) => {
                return Err(error);
            }
            Err(error) if namespace == ALL_NAMESPACES => {
                self.refused_search = Some(format!(
                    "namespaces that nobody has created may be missing, because the search in all namespaces fails: {error}"
                ));
            }
            Err(error) => self.failures.push(failure(error)),
        }
        Ok((self.names.len() - n_before) as u64)
    }
}
