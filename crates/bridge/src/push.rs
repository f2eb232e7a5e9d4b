//! Writes the state of this cluster to Nacos: the repair after a loss of data there, and the way back after the end of a bridge.
//!
//! It removes at Nacos only what this cluster has had and removed. So an empty cluster erases nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rollcall_api_types::bridge::{BridgeChange, BridgeChangeAction as Action, BridgePush, BridgePushed};
use rollcall_api_types::{ApiError, ColdSort};
use rollcall_app::application::Application;
use rollcall_client::Error;
use rollcall_client::direct::Connection;
use rollcall_client::machine::Request;
use rollcall_consensus::parts::bridge::Bridge;
use rollcall_consensus::parts::configurations::Release;
use rollcall_core::registry::{Kind, Record, RecordKey, ServiceSettings};
use rollcall_core::{ConfigurationKey, Instance, Metadata, ServiceKey};
use rollcall_migration::nacos::{AdminClient, ErrorKind, NacosError, ServiceName};
use rollcall_migration::{Difference, Presence, Subject, Value, for_each};
use rollcall_mirror::Side;

use crate::agreements::Agreements;
use crate::comparison::{Comparison, formal_releases, unless_unfit};
use crate::error::BridgeError;
use crate::hidden_registrations::{Registered, override_hidden};
use crate::link::{Link, is_equal};
use crate::mirror::{self, members};
use crate::nacos::{Listing, client_name};
use crate::sides::{Sides, formerly_shared, is_account};
use crate::write_through::publication_of;
use crate::{finish, preflight, start, state};

type Releases = BTreeMap<ConfigurationKey, Arc<Release>>;

/// What is written of configurations.
type Writes = BTreeMap<ConfigurationKey, Action>;

/// Lists the changes at Nacos, and makes them on request. Can be repeated.
///
/// # Errors
/// 404 without a bridge and without `nacos`, and 409 with both. Otherwise as [`start`](start::start).
pub async fn push(app: &Application, request: BridgePush) -> Result<BridgePushed, ApiError> {
    let is_new = request.nacos.is_some();
    let (version, link) = match request.nacos {
        None => finish::open(app).await?,
        Some(new) => match Box::pin(preflight::check(app, new)).await? {
            (link, version, None) => start::check_no_gray_release(app).map(|()| (version, link))?,
            _ => {
                return Err(ApiError::conflict(
                    "a bridge runs, and the push goes to its Nacos. Leave out the URL",
                ));
            }
        },
    };
    let mut report = BridgePushed::default();
    let releases = formal_releases(app.configurations().table(), None);
    let writes = match is_new {
        true => Box::pin(all_differences(&link, releases.clone(), &mut report)).await?,
        false => Box::pin(losses(&link, &mut report)).await?,
    };
    let mut sides = Sides::read(&link).await?;
    sides.add_accounts(&link).await?;
    let differences = plan_holdings(&link, &sides, &mut report).await?;
    report.changes.extend(
        writes
            .iter()
            .map(|(key, action)| change(*action, format_args!("configuration {key}"))),
    );
    report.changes.cold_sort_by(Ord::cmp);
    if !request.apply {
        return Ok(report);
    }
    Box::pin(write_holdings(&link, &differences, &mut report)).await?;
    report
        .failed
        .extend(Box::pin(write_configurations(&link, &writes, !is_new)).await?);
    if !is_new {
        finish::decided(app, Side::Rollcall).await?;
    } else if report.failed.is_empty() {
        report.failed = Box::pin(catch_up_and_start(&link, version, releases)).await?;
    }
    Ok(report)
}

fn change(action: Action, item: impl ToString) -> BridgeChange {
    BridgeChange {
        action,
        item: item.to_string(),
    }
}

/// While a bridge runs: the configurations that Nacos lacks, or has in a form that is held. Its other changes are newer.
async fn losses(link: &Link, report: &mut BridgePushed) -> Result<Writes, BridgeError> {
    let mut found = Comparison::of(link).await?;
    found.confirm(link).await?;
    let lacking = found.held.into_iter().chain(found.removed).chain(found.only_here);
    let mut writes: Writes = lacking.map(|key| (key, Action::Create)).collect();
    for key in found.withheld {
        let action = link.here(&key).map_or(Action::Remove, |_| Action::Replace);
        writes.insert(key, action);
    }
    for (_, member) in mirror::reports(&link.app, &members::this_member()).await.answers {
        for service in member.services {
            let key = ServiceKey::new(&service.namespace, &service.group, &service.name);
            let name = ServiceName::from(&key);
            let disputed = service.disputed.iter();
            report
                .changes
                .extend(disputed.map(|at| change(Action::Replace, format_args!("instance {name} {at}"))));
        }
    }
    Ok(writes)
}

/// Without a bridge: all that differs from `releases`, also in its attributes.
async fn all_differences(
    link: &Link,
    releases: Releases,
    report: &mut BridgePushed,
) -> Result<Writes, BridgeError> {
    let found = Comparison::between(
        link,
        releases,
        Agreements::new(),
        &Listing::read(&link.nacos).await?,
    )
    .await;
    let removed = start::removed_here(link, &found.changed).await?;
    let mut writes: Writes = removed.into_iter().map(|key| (key, Action::Remove)).collect();
    writes.extend(found.removed.into_iter().map(|key| (key, Action::Create)));
    let (both, only_there): (Vec<_>, Vec<_>) = found
        .equal
        .into_iter()
        .chain(found.changed)
        .partition(|key| link.here(key).is_some());
    let staying = only_there.iter().filter(|key| !writes.contains_key(key));
    report
        .not_written
        .extend(staying.map(|key| format!("configuration {key} exists only at Nacos, and will be copied")));
    let compared = for_each(&both, |key| async move {
        let there = unless_unfit(key, link.there(key).await)?.ok().flatten();
        let both = link.here(key).zip(there);
        Ok::<_, BridgeError>(both.is_some_and(|(here, there)| is_equal(&here, &there.publication)))
    });
    let different = compared.await?.into_iter().filter(|(_, is_equal)| !is_equal);
    writes.extend(different.map(|(key, _)| (key.clone(), Action::Replace)));
    Ok(writes)
}

/// The namespaces, settings and persistent instances to write.
async fn plan_holdings<'a>(
    link: &Link,
    sides: &'a Sides,
    report: &mut BridgePushed,
) -> Result<Vec<Difference<'a>>, BridgeError> {
    let shared = formerly_shared(link).await?;
    let listed: BTreeSet<_> = report.changes.iter().map(|change| change.item.clone()).collect();
    let mut planned = Vec::new();
    for difference in sides.differences() {
        let action = match difference.presence {
            // Nacos takes no hash of a password.
            _ if is_account(difference.subject) => None,
            Presence::OnlyHere => Some(Action::Create),
            Presence::Different => Some(Action::Replace),
            _ => shared.contains(difference.subject).then_some(Action::Remove),
        };
        let Some(action) = action else {
            report.not_written.push(difference.to_string());
            continue;
        };
        let change = change(action, difference.subject);
        report
            .changes
            .extend((!listed.contains(&change.item)).then_some(change));
        planned.push(difference);
    }
    Ok(planned)
}

/// Writes them in their order, in which each finds what it belongs to. Reports what Nacos refuses, each with the reason.
async fn write_holdings(
    link: &Link,
    differences: &[Difference<'_>],
    report: &mut BridgePushed,
) -> Result<(), BridgeError> {
    let node = link.nacos.live_node().await?;
    let mut registered = Registered::new();
    for difference in differences {
        match write_one(link, node, difference).await {
            Err(error) if matches!(error.kind, ErrorKind::Unreachable(_)) => return Err(error.into()),
            Err(error) => report.failed.push(format!("{}: {error}", difference.subject)),
            Ok(()) => {
                if let Subject::Instance(service, ..) = difference.subject
                    && let Some(Value::Instance(instance)) = difference.here
                {
                    registered.entry(service).or_default().push(instance);
                }
            }
        }
    }
    Ok(override_hidden(&link.nacos, registered, report).await?)
}

async fn write_one(link: &Link, node: &AdminClient, difference: &Difference<'_>) -> Result<(), NacosError> {
    let kind_of = |service| link.app.executor().node().registry().services().kind_of(service);
    match (difference.subject, difference.here) {
        (Subject::Setting(RecordKey::Namespace(id)), Some(Value::Setting(Record::Namespace(settings)))) => {
            node.create_namespace(id, settings).await
        }
        (Subject::Setting(RecordKey::Service(service)), Some(Value::Setting(Record::Service(settings)))) => {
            let settings = ServiceSettings {
                is_ephemeral: kind_of(service).map_or(settings.is_ephemeral, |kind| kind == Kind::Ephemeral),
                ..ServiceSettings::clone(settings)
            };
            node.set_service(service, &settings).await
        }
        (
            Subject::Setting(RecordKey::Cluster(service, name)),
            Some(Value::Setting(Record::Cluster(settings))),
        ) => {
            if node.service(&service.into()).await?.is_none() {
                let defaults = ServiceSettings {
                    protect_threshold: 0.0,
                    metadata: Metadata::default(),
                    selector: "".into(),
                    is_ephemeral: kind_of(service) != Some(Kind::Persistent),
                };
                node.set_service(service, &defaults).await?;
            }
            node.set_cluster(service, name, settings).await
        }
        (Subject::Instance(service, ..), Some(Value::Instance(instance))) => {
            note_override(link, service, instance);
            node.register_persistent(service, instance).await
        }
        (Subject::Instance(service, ip, port), None) => {
            node.deregister_persistent(service, &Instance::at(ip, *port).row_key())
                .await
        }
        _ => Ok(()),
    }
}

/// Nacos gets what callers get. The mirror must know the registered values, or an override would never end.
fn note_override(link: &Link, service: &ServiceKey, pushed: &Instance) {
    link.app.executor().with_node(|node, turn| {
        let found = node.registry().service(service);
        if let Some(details) = found.and_then(|found| found.details(&pushed.row_key())) {
            rollcall_mirror::note_passed(node.registry(), service, &details.shown.instance, pushed, turn);
        }
    });
}

/// Returns what Nacos refuses, each with the reason. `is_bridged`: a creation gives way to a publication that has come between.
async fn write_configurations(
    link: &Link,
    writes: &Writes,
    is_bridged: bool,
) -> Result<Vec<String>, BridgeError> {
    let writes = Vec::from_iter(
        writes
            .iter()
            .map(|(key, action)| (key.clone(), is_bridged && *action == Action::Create)),
    );
    let mut failed = Vec::new();
    for some in writes.chunk_by(|a, b| a.0.namespace() == b.0.namespace()) {
        let (connection, _pushes) = link.nacos.connect(some[0].0.namespace()).await?;
        let connection = &connection;
        let written = for_each(some, |write| {
            write_configuration(link, connection, &write.0, write.1)
        });
        failed.extend(written.await?.into_iter().filter_map(|(_, refusal)| refusal));
    }
    Ok(failed)
}

/// Gives Nacos the present state of a configuration. Returns its refusal.
async fn write_configuration(
    link: &Link,
    connection: &Connection,
    key: &ConfigurationKey,
    if_absent: bool,
) -> Result<Option<String>, BridgeError> {
    let request = match link.here(key) {
        None => Request::Remove(client_name(key)),
        Some(release) => {
            let text = link.app.configurations().texts.text(release.version).await?;
            let sent = publication_of(&text, &release.attributes, release.author.user.as_deref());
            Request::Publish(client_name(key), if if_absent { sent.if_absent() } else { sent })
        }
    };
    match connection.send(&request).await {
        Ok(_) | Err(Error::Conflict) => Ok(None),
        Err(error @ (Error::Timeout | Error::Unreachable { .. })) => Err(error.into()),
        Err(error) => Ok(Some(format!("configuration {key}: {error}"))),
    }
}

/// Writes what has changed here since `written`, until the store takes the bridge with nothing newer. Returns what Nacos refuses.
async fn catch_up_and_start(
    link: &Link,
    version: u64,
    mut written: Releases,
) -> Result<Vec<String>, ApiError> {
    for _ in 0..start::ATTEMPTS {
        let present = formal_releases(link.app.configurations().table(), None);
        let changed = present
            .keys()
            .chain(written.keys())
            .filter(|key| present.get(key) != written.get(key));
        let writes: Writes = changed.map(|key| (key.clone(), Action::Replace)).collect();
        let failed = write_configurations(link, &writes, false).await?;
        let compared = present.values().map(|release| release.version).max().unwrap_or(0);
        let bridge = Bridge::clone(&link.bridge);
        if !failed.is_empty() || state::set(link.app.store(), version, Some(bridge), Some(compared)).await? {
            return Ok(failed);
        }
        written = present;
    }
    Err(start::too_busy())
}
