//! Starts the bridge, unless it would replace something here unasked. A refused start replaces nothing on either side.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use rollcall_api_types::ApiError;
use rollcall_api_types::bridge::{self as api, NewBridge};
use rollcall_app::application::Application;
use rollcall_configs::draft::store_key;
use rollcall_consensus::parts::bridge::Bridge;
use rollcall_consensus::parts::configurations::Key;
use rollcall_core::ConfigurationKey;
use rollcall_migration::{Presence, Subject, Value};

use crate::agreements::{self, Agreements};
use crate::comparison::{Comparison, formal_releases};
use crate::error::BridgeError;
use crate::link::Link;
use crate::nacos::Listing;
use crate::preflight::{self, unusable};
use crate::sides::{Sides, formerly_shared};
use crate::state;

/// Times that a start compares anew because a configuration has changed here.
pub(crate) const ATTEMPTS: usize = 20;
/// Items that an error names.
const NAMED: usize = 10;

/// Starts the bridge, or gives the running one other nodes, namespaces or another login.
///
/// # Errors
/// 400 when Nacos cannot be bridged so; 409 when this cluster cannot; 503 when the store takes no write.
pub async fn start(app: &Application, new: NewBridge) -> Result<api::Bridge, ApiError> {
    let overwrites = new.overwrite;
    let (link, version, running) = Box::pin(preflight::check(app, new)).await?;
    let Some(running) = running else {
        return Box::pin(begin(&link, version, overwrites)).await;
    };
    let source = link.bridge.source.clone();
    if !overwrites && !running.source.nodes.iter().any(|url| source.nodes.contains(url)) {
        return Err(ApiError::conflict(format_args!(
            "a bridge to {} runs. Finish it first, or add --overwrite if this is the same Nacos at new addresses",
            running.source.nodes.join(", ")
        )));
    }
    if running.source == source {
        return Ok(state::shown(&running));
    }
    let changed = Bridge { source, ..running };
    let shown = state::shown(&changed);
    state::set(app.store(), version, Some(changed), None).await?;
    Ok(shown)
}

/// Starts a new bridge. The store takes it only if the comparison has seen every write here, so no copy replaces one unasked.
async fn begin(link: &Link, version: u64, overwrites: bool) -> Result<api::Bridge, ApiError> {
    let sides = Sides::read(link).await.map_err(unusable)?;
    if !overwrites {
        check_holdings(link, &sides).await?;
    }
    let listing = Listing::read(&link.nacos).await.map_err(unusable)?;
    for _ in 0..ATTEMPTS {
        let here = formal_releases(link.app.configurations().table(), None);
        let compared = here.values().map(|release| release.version).max().unwrap_or(0);
        let bridge = Bridge {
            only_here: check_configurations(link, &listing, overwrites).await?,
            started: take_missing_settings(&link.app, &sides),
            ..Bridge::clone(&link.bridge)
        };
        let shown = state::shown(&bridge);
        if state::set(link.app.store(), version, Some(bridge), Some(compared)).await? {
            return Ok(shown);
        }
    }
    Err(too_busy())
}

/// Copies the namespaces and settings that this cluster has never had, so that a push can bring them back after an accident.
/// Returns a time after their stamps: they must not count as changed here since the start.
fn take_missing_settings(app: &Application, sides: &Sides) -> u64 {
    app.executor().with_node(|node, turn| {
        for difference in sides.differences() {
            if let (Subject::Setting(key), Some(Value::Setting(record))) =
                (difference.subject, difference.there)
                && node.registry().records().op(key).is_none()
            {
                // The status names one that is refused.
                node.records.set(key, Some(record.clone()), turn).ok();
            }
        }
        node.registry().clock().wall(turn.now).0 + 1
    })
}

pub(crate) fn too_busy() -> ApiError {
    ApiError::conflict(
        "configurations here change faster than they are compared with Nacos. Repeat the command, or pause their writers",
    )
}

/// Refuses the start if there are any such items.
fn refuse_any(what: &str, items: &[impl Display]) -> Result<(), ApiError> {
    if items.is_empty() {
        return Ok(());
    }
    let some = Vec::from_iter(items.iter().take(NAMED).map(ToString::to_string));
    Err(ApiError::conflict(format_args!(
        "{what} ({} in all): {}. If Nacos has the newer state, as after a restore of Rollcall, add --overwrite to take \
         it. If Rollcall has, write that to Nacos with `rollcall bridge push`",
        items.len(),
        some.join(", ")
    )))
}

/// Refuses to replace persistent instances or settings, and to bring back instances that were removed here.
async fn check_holdings(link: &Link, sides: &Sides) -> Result<(), ApiError> {
    let shared = formerly_shared(link).await?;
    let differences = sides.differences();
    let with = |presence| {
        differences
            .iter()
            .filter(move |it| it.presence == presence)
            .map(|it| it.subject)
    };
    let different = Vec::from_iter(with(Presence::Different));
    refuse_any(
        "persistent instances or settings here differ from those of Nacos",
        &different,
    )?;
    let returning = Vec::from_iter(with(Presence::Missing).filter(|subject| shared.contains(subject)));
    refuse_any(
        "persistent instances that were removed here would come back",
        &returning,
    )
}

/// Refuses a bridge beside a gray release.
pub(crate) fn check_no_gray_release(app: &Application) -> Result<(), ApiError> {
    let table = app.configurations().table();
    match table
        .n_by_namespace()
        .keys()
        .find_map(|namespace| table.gray(namespace).pop())
    {
        Some((key, _)) => Err(ApiError::conflict(format_args!(
            "{key} has a gray release or a rollout here. End it before the bridge starts"
        ))),
        None => Ok(()),
    }
}

/// Those of these configurations that this cluster has had and removed, as the last bridge or the history knows.
pub(crate) async fn removed_here(
    link: &Link,
    keys: &[ConfigurationKey],
) -> Result<Vec<ConfigurationKey>, BridgeError> {
    let agreements = agreements::all(&link.app).await?;
    let mut removed = Vec::new();
    for key in keys.iter().filter(|key| link.here(key).is_none()) {
        if agreements.contains_key(key) || !link.app.configurations().history.numbers(key).await?.is_empty() {
            removed.push(key.clone());
        }
    }
    Ok(removed)
}

/// Refuses to replace contents without consent. Returns the configurations that only this cluster has.
async fn check_configurations(
    link: &Link,
    listing: &Listing,
    overwrites: bool,
) -> Result<Vec<(Key, u64)>, ApiError> {
    check_no_gray_release(&link.app)?;
    let mut found = Comparison::between(link, BTreeMap::new(), Agreements::new(), listing).await;
    let listed: BTreeSet<_> = found.equal.iter().chain(&found.changed).cloned().collect();
    if !overwrites {
        let returning = removed_here(link, &found.changed).await?;
        found.changed.retain(|key| link.here(key).is_some());
        found.confirm(link).await.map_err(unusable)?;
        found.changed.sort();
        refuse_any("configurations here differ from those of Nacos", &found.changed)?;
        refuse_any(
            "configurations that were removed here would come back",
            &returning,
        )?;
    }
    let absent = formal_releases(link.app.configurations().table(), None)
        .into_iter()
        .filter(|(key, _)| !listed.contains(key));
    let mut only_here: Vec<_> = absent
        .map(|(key, release)| (store_key(&key), release.version))
        .collect();
    only_here.sort();
    Ok(only_here)
}
