//! Decides which differences may be copied. What would destroy something after an accident at Nacos is held for an operator.
//!
//! Nacos has had an accident if it lacks a configuration without a removal in its history, or has a content that is older than
//! its agreement. Then nothing that differs in that round is trusted. Removals that Nacos has recorded are counted.

use rollcall_consensus::parts::bridge_agreements::{Agreement, Hold, Removed};
use rollcall_core::ConfigurationKey;
use rollcall_migration::for_each;

use crate::comparison::{Comparison, unless_unfit};
use crate::error::BridgeError;
use crate::link::Link;
use crate::mirror::removals::{self, Gathering};
use crate::{agreements, nacos};

/// Leaves in `changed` and `removed` what may be copied, and notes the new holds in the store. With `gathering`, removals wait
/// until no more come. Returns whether some wait.
pub(crate) async fn screen(
    link: &Link,
    found: &mut Comparison,
    gathering: Option<&mut Gathering<ConfigurationKey>>,
) -> Result<bool, BridgeError> {
    // New ones destroy nothing, and there are thousands at a start.
    let is_new = |key: &ConfigurationKey| link.here(key).is_none() && !found.agreements.contains_key(key);
    let (new, known): (Vec<_>, _) = std::mem::take(&mut found.changed).into_iter().partition(is_new);
    found.changed = known;
    found.confirm(link).await?;
    let is_set_back = found
        .withheld
        .iter()
        .any(|key| content_hold(found, key).is_some());
    let mut is_waiting = false;
    let mut holds_removals = is_set_back || !are_recorded(link, &found.removed).await?;
    if holds_removals {
        let changed = std::mem::take(&mut found.changed);
        found.withheld.extend(changed);
    } else {
        let total = link.app.configurations().table().len();
        let is_complete = gathering.is_none_or(|gathering| gathering.is_complete(&found.removed, total));
        if is_complete && !found.removed.is_empty() {
            holds_removals =
                !removals::count(&link.app, Removed::Configurations, found.removed.len(), total).await?;
        } else {
            is_waiting = !std::mem::take(&mut found.removed).is_empty();
        }
    }
    let mut holds = Vec::from_iter(
        found
            .withheld
            .iter()
            .filter_map(|key| Some((key, content_hold(found, key)?))),
    );
    holds.extend(
        found
            .removed
            .iter()
            .filter(|_| holds_removals)
            .map(|key| (key, Hold::Removal)),
    );
    let with_hold = |(key, hold): (&ConfigurationKey, Hold)| {
        let former = found.agreements.get(key).copied().unwrap_or_default();
        (
            key.clone(),
            Agreement {
                hold: Some(hold),
                ..former
            },
        )
    };
    let agreements = Vec::from_iter(holds.into_iter().map(with_hold));
    agreements::write(&link.app, &agreements).await?;
    if holds_removals {
        found.held.append(&mut found.removed);
    }
    found.changed.extend(new);
    Ok(is_waiting)
}

/// The hold for the content that Nacos has of a configuration, unless the agreement has that already.
fn content_hold(found: &Comparison, key: &ConfigurationKey) -> Option<Hold> {
    let hold = Hold::Content(*found.modified.get(key)?);
    (found.agreements.get(key).and_then(|agreement| agreement.hold) != Some(hold)).then_some(hold)
}

/// Whether the history of Nacos has the removal of each.
async fn are_recorded(link: &Link, removed: &[ConfigurationKey]) -> Result<bool, BridgeError> {
    let read = for_each(removed, |key| async move {
        let name = nacos::admin_name(&link.nacos, key).await?;
        let is_recorded = link.nacos.read(|node| node.has_recorded_removal(&name)).await?;
        // It may have been published again since the list.
        Ok::<_, BridgeError>(
            is_recorded || link.nacos.read(|node| node.configuration(&name)).await?.is_some(),
        )
    });
    Ok(read.await?.iter().all(|(_, is_recorded)| *is_recorded))
}

/// Renews the agreements of configurations that have changed on both sides, or have returned. That ends their holds.
pub(crate) async fn renew_agreements(link: &Link, found: &Comparison) -> Result<(), BridgeError> {
    let is_outdated = |key: &&ConfigurationKey| {
        let version = link.here(key).map(|release| release.version);
        found
            .agreements
            .get(*key)
            .is_none_or(|agreement| Some(agreement.version) != version || agreement.hold.is_some())
    };
    let outdated = Vec::from_iter(
        found
            .equal
            .iter()
            .chain(&found.changed)
            .filter(is_outdated)
            .cloned(),
    );
    for keys in outdated.chunks(agreements::BATCH) {
        let read = for_each(keys, |key| async move {
            let here = link.here(key);
            let there = unless_unfit(key, link.there(key).await)?.ok().flatten();
            let both = here
                .zip(there)
                .filter(|(here, there)| here.md5 == there.publication.md5);
            Ok::<_, BridgeError>(both.map(|(here, there)| Agreement {
                version: here.version,
                md5: here.md5,
                modified: there.modified.unwrap_or(0),
                hold: None,
            }))
        });
        let new = read
            .await?
            .into_iter()
            .filter_map(|(key, agreement)| Some((key.clone(), agreement?)));
        agreements::write(&link.app, &Vec::from_iter(new)).await?;
    }
    Ok(())
}
