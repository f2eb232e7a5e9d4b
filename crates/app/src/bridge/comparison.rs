//! Compares the configurations of both sides, and holds back mass removals.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use rollcall_consensus::parts::configurations::Release;
use rollcall_core::ConfigurationKey;
use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use rollcall_domain::configs::draft;
use rollcall_domain::configs::table::Table;
use rollcall_domain::import::broken_rule;
use rollcall_outbound::nacos::ConfigName;

use crate::bridge::error::BridgeError;
use crate::bridge::link::Link;
use crate::bridge::nacos::{Listing, for_each};

/// Removals wait for an operator when they are more than this number, and more than this percentage of a namespace.
const MASS_REMOVAL: (usize, usize) = (10, 10);

#[derive(Default)]
pub(super) struct Comparison {
    /// The configurations of Nacos with valid names. It may refuse each request for another one.
    pub(super) names: Vec<ConfigName>,
    /// Those with the same content here.
    pub(super) equal: Vec<ConfigurationKey>,
    /// Those that are missing here, or may have another content.
    pub(super) changed: Vec<ConfigurationKey>,
    /// Those that cannot be copied, each with the reason.
    pub(super) refused: Vec<String>,
    /// Removed at Nacos.
    pub(super) removed: Vec<ConfigurationKey>,
    /// Removed at Nacos, with too many others.
    pub(super) held: Vec<ConfigurationKey>,
    /// Not at Nacos, and unchanged since before the bridge.
    pub(super) only_here: Vec<ConfigurationKey>,
}

/// The formal releases of one namespace, or of all.
pub(super) fn formal_releases(
    table: &Table,
    namespace: Option<&str>,
) -> BTreeMap<ConfigurationKey, Arc<Release>> {
    let mut found = Vec::new();
    table.scan_after(namespace, None, |key, releases| {
        found.extend(releases.formal().map(|release| (key.clone(), release.clone())));
        ControlFlow::Continue(())
    });
    found.into_iter().collect()
}

impl Comparison {
    /// Compares with the list of Nacos. A write in this moment may show as a difference.
    pub(super) async fn of(link: &Link) -> Result<Self, BridgeError> {
        let here = formal_releases(link.app.configurations().table(), None);
        Ok(Comparison::between(link, here, &link.nacos.configurations().await?).await)
    }

    /// Compares with a list. Those of `unlisted` that it lacks count as removed, so read them first.
    pub(super) async fn between(
        link: &Link,
        mut unlisted: BTreeMap<ConfigurationKey, Arc<Release>>,
        listing: &Listing,
    ) -> Self {
        let sizes = link.app.configurations().table().n_by_namespace();
        let mut found = Comparison::default();
        for (name, md5) in &listing.md5s {
            tokio::task::consume_budget().await;
            let key = match draft::key(&name.namespace, &name.group, &name.data_id) {
                Ok(key) => key,
                Err(refusal) => {
                    found.refused.push(format!("{name}: {}", broken_rule(&refusal)));
                    continue;
                }
            };
            found.names.push(name.clone());
            let is_equal = md5.is_some() && *md5 == link.here(&key).map(|release| release.md5_text());
            if key.namespace() != DEFAULT_NAMESPACE || name.namespace == listing.default_namespace {
                unlisted.remove(&key);
                if is_equal {
                    &mut found.equal
                } else {
                    &mut found.changed
                }
                .push(key);
            } else if name.namespace == DEFAULT_NAMESPACE && !is_equal {
                // Nacos 3 keeps the other spelling only for a downgrade. Nacos 2 serves both.
                found.refused.push(format!("{name}: it is under the id `public`, which Nacos 2 keeps apart from its default namespace"));
            }
        }
        let mut gone = Vec::new();
        for (key, release) in unlisted {
            match link.was_only_here(&key, &release) {
                true => found.only_here.push(key),
                false => gone.push(key),
            }
        }
        for keys in gone.chunk_by(|a, b| a.namespace() == b.namespace()) {
            let size = sizes.get(keys[0].namespace()).copied().unwrap_or(0);
            let is_mass = keys.len() > MASS_REMOVAL.0 && keys.len() * 100 > size * MASS_REMOVAL.1;
            if is_mass {
                &mut found.held
            } else {
                &mut found.removed
            }
            .extend_from_slice(keys);
        }
        found
    }

    /// Reads each changed configuration, and keeps in `changed` those that do differ and can be copied.
    pub(super) async fn confirm(&mut self, link: &Link) -> Result<(), BridgeError> {
        let suspects = std::mem::take(&mut self.changed);
        let read = for_each(&suspects, |key| async move {
            let before = link.here(key).map(|release| release.md5);
            let there = unless_unfit(key, link.there(key).await)?;
            let here = [before, link.here(key).map(|release| release.md5)];
            Ok::<_, BridgeError>(there.map(|there| here.contains(&there.map(|it| it.md5))))
        });
        for (key, is_equal) in read.await? {
            match is_equal {
                Ok(true) => self.equal.push(key.clone()),
                Ok(false) => self.changed.push(key.clone()),
                Err(reason) => self.refused.push(reason),
            }
        }
        Ok(())
    }
}

/// Sets a failure of one configuration apart, so that it does not stop the work on the others.
pub(super) fn unless_unfit<T>(
    key: &ConfigurationKey,
    result: Result<T, BridgeError>,
) -> Result<Result<T, String>, BridgeError> {
    match result {
        Err(error @ (BridgeError::Unfit(_) | BridgeError::Contended)) => Ok(Err(format!("{key}: {error}"))),
        Err(BridgeError::Http(error)) if error.is_refusal() => Ok(Err(format!("{key}: {error}"))),
        other => other.map(Ok),
    }
}
