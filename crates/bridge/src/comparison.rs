//! Compares the configurations of both sides.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use rollcall_configs::draft;
use rollcall_configs::table::Table;
use rollcall_consensus::parts::bridge_agreements::Hold;
use rollcall_consensus::parts::configurations::Release;
use rollcall_core::ConfigurationKey;
use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use rollcall_migration::for_each;
use rollcall_migration::nacos::ConfigName;
use rollcall_transfer::import::broken_rule;

use crate::agreements::{self, Agreements};
use crate::attached::Attached;
use crate::error::BridgeError;
use crate::link::Link;
use crate::nacos::Listing;

#[derive(Default)]
pub(crate) struct Comparison {
    /// The configurations of Nacos with valid names. It may refuse each request for another one.
    pub(crate) names: Vec<ConfigName>,
    /// Those with the same content here.
    pub(crate) equal: Vec<ConfigurationKey>,
    /// Those that are missing here, or may have another content.
    pub(crate) changed: Vec<ConfigurationKey>,
    /// Those of them that [`Comparison::confirm`] has found to differ, each with its time at Nacos.
    pub(crate) modified: BTreeMap<ConfigurationKey, u64>,
    /// Those whose content is not copied, because Nacos may have been set back.
    pub(crate) withheld: Vec<ConfigurationKey>,
    /// Those that cannot be copied, each with the reason.
    pub(crate) refused: Vec<String>,
    /// Nacos lacks them, and that is not judged yet.
    pub(crate) removed: Vec<ConfigurationKey>,
    /// Nacos lacks them, and they wait for an operator.
    pub(crate) held: Vec<ConfigurationKey>,
    /// Not at Nacos, and unchanged since before the bridge.
    pub(crate) only_here: Vec<ConfigurationKey>,
    /// The agreements from before the list.
    pub(crate) agreements: Agreements,
}

/// The formal releases of one namespace, or of all.
pub(crate) fn formal_releases(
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
    pub(crate) async fn of(link: &Link) -> Result<Self, BridgeError> {
        let mut here = formal_releases(link.app.configurations().table(), None);
        if let (end, None) = link.app.bridging().present() {
            // Nacos has never had what was written after the end.
            here.retain(|_, release| release.version <= end);
        }
        let agreements = agreements::all(&link.app).await?;
        Ok(Comparison::between(link, here, agreements, &Listing::read(&link.nacos).await?).await)
    }

    /// Compares with a list. Those of `unlisted` that it lacks count as removed, so read them first.
    pub(crate) async fn between(
        link: &Link,
        mut unlisted: BTreeMap<ConfigurationKey, Arc<Release>>,
        agreements: Agreements,
        listing: &Listing,
    ) -> Self {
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
        for (key, release) in unlisted {
            match agreements.get(&key) {
                Some(agreement) if agreement.hold == Some(Hold::Removal) => found.held.push(key),
                None if link.was_only_here(&key, &release) => found.only_here.push(key),
                _ => found.removed.push(key),
            }
        }
        Comparison { agreements, ..found }
    }

    /// Reads each changed configuration, and keeps in `changed` those that do differ and may be copied.
    pub(crate) async fn confirm(&mut self, link: &Link) -> Result<(), BridgeError> {
        let suspects = std::mem::take(&mut self.changed);
        let read = for_each(&suspects, |key| async move {
            let before = link.here(key).map(|release| release.md5);
            let there = unless_unfit(key, link.there(key).await)?;
            let here = [before, link.here(key).map(|release| release.md5)];
            Ok::<_, BridgeError>(there.map(|mut there| {
                // Thousands of contents must not be in memory at once.
                there.iter_mut().for_each(|it| it.publication.text = Vec::new());
                (here.contains(&there.as_ref().map(|it| it.publication.md5)), there)
            }))
        });
        for (key, result) in read.await? {
            match result {
                Ok((true, _)) => self.equal.push(key.clone()),
                Ok((false, there)) => {
                    self.modified
                        .extend(there.as_ref().and_then(|it| Some((key.clone(), it.modified?))));
                    match there.is_some_and(|it| it.is_withheld(self.agreements.get(key))) {
                        true => self.withheld.push(key.clone()),
                        false => self.changed.push(key.clone()),
                    }
                }
                Err(reason) => self.refused.push(reason),
            }
        }
        Ok(())
    }
}

/// Sets a failure of one configuration apart, so that it does not stop the work on the others.
pub(crate) fn unless_unfit<T>(
    key: &ConfigurationKey,
    result: Result<T, BridgeError>,
) -> Result<Result<T, String>, BridgeError> {
    match result {
        Err(error @ (BridgeError::Unfit(_) | BridgeError::Contended)) => Ok(Err(format!("{key}: {error}"))),
        Err(BridgeError::Http(error)) if error.is_refusal() => Ok(Err(format!("{key}: {error}"))),
        other => other.map(Ok),
    }
}
