//! Changes one instance or many, registers persistent ones, and deregisters.

use std::collections::BTreeMap;

use rollcall_api_types::naming::{
    InstanceChange, InstanceQuery, InstanceSelector, NewInstance, RemainingInstances, TouchedInstances,
};
use rollcall_api_types::{ApiError, ColdSort, ErrorCode, ErrorDetail, Name};
use rollcall_core::registry::{Kind, Publisher};
use rollcall_core::{Instance, ServiceKey, limits};
use rollcall_node::{Node, NodeError};

use crate::application::Application;
use crate::naming::confirmations::unconfirmed;
use crate::naming::instance_action::Action;
use crate::naming::instance_selection::{Row, Selection, TOUCHED_MAX, key_of};
use crate::naming::notes::Intent;
use crate::naming::persistent_instances;
use crate::naming::record_changes::check_namespace;
use crate::naming::registrations::{self, RegistrationError};
use crate::naming::service_changes::metadata_limit;
use crate::naming::{borrowed, instances, lending, override_writes, rights};
use crate::request::names;
use crate::request::naming_error::NamingError;
use crate::request::sender::Sender;

/// The instances that an action touches, sorted. An override or a quarantine waits for the next process at its address, so it
/// can be changed or ended while none runs.
fn touched_rows(selection: &Selection, node: &Node, sender: &Sender, action: &Action) -> Vec<Row> {
    let registered = selection.registered(node, sender);
    if selection.needs_registration() {
        return registered;
    }
    let mut rows = selection.overridden(node, sender);
    rows.extend(registered);
    match action {
        Action::Quarantine => rows.extend(selection.at_sites(node, sender)),
        Action::Enable => rows.extend(selection.quarantined(node, sender, &rows)),
        _ => {}
    }
    rows.into_iter().collect()
}

/// Changes all instances that a request selects.
///
/// # Errors
/// A value is wrong, nothing matches, or the sender lacks a right: then nothing has changed. When the node reaches a limit
/// midway, the error says how many instances have changed.
pub async fn change(
    app: &Application,
    sender: &Sender,
    selector: &InstanceSelector,
    change: &InstanceChange,
) -> Result<TouchedInstances, NamingError> {
    let exec = app.executor().clone();
    let action = Action::read(change, metadata_limit(app))?;
    if matches!(action, Action::Quarantine) {
        rights::check_operator(sender)?;
    }
    let selection = Selection::read(selector, &change.instances)?;
    let intent = Intent::read(
        exec.node(),
        sender,
        change.reason.as_deref(),
        change.duration,
        exec.now(),
    )?;
    let (asker, missing) = (sender.clone(), no_match(selector));
    let planning = app.scans().run(move |node| -> Result<_, NamingError> {
        let rows = touched_rows(&selection, node, &asker, &action);
        if rows.is_empty() {
            return Err(missing.into());
        }
        if rows.len() > TOUCHED_MAX {
            let message = format!("more than {TOUCHED_MAX} instances match; change them in parts");
            return Err(ApiError::new(ErrorCode::TooLarge, message).into());
        }
        rows.iter().try_for_each(|row| action.check(node, &asker, row))?;
        let remaining = remaining(node, &action, &rows);
        let hides = matches!(action, Action::Disable | Action::Quarantine | Action::Weight(0.0));
        let left = remaining.iter().filter(|_| hides);
        let left = Vec::from_iter(left.map(|(service, counts)| (service.clone(), counts.usable)));
        let lending = lending::of_emptied(&exec, &asker.scope, &left);
        Ok((rows, remaining, left, lending))
    });
    let (rows, mut remaining, left, lending) = planning.await?;
    let mut effect = override_writes::act(app, sender, (change, &intent), &rows).await?;
    if let Some(failure) = effect.failure {
        let (n_done, n_all) = (effect.ends.len(), rows.len());
        let message = format!("only {n_done} of {n_all} instances have changed: {failure}");
        return Err(ApiError::new(ErrorCode::TooLarge, message).into());
    }
    effect.kept.cold_sort_by(|a, b| a.key.cmp(&b.key));
    let ends: Option<Vec<_>> = match effect.ends.is_empty() {
        true => effect.kept.iter().map(|longer| longer.until).collect(),
        false => effect.ends.into_iter().collect(),
    };
    let is_dry_run = change.dry_run;
    let reporting = app.scans().run(move |node| {
        // Another deployment may have acted meanwhile.
        for (service, counts) in remaining.iter_mut().filter(|_| !is_dry_run) {
            counts.usable = n_usable(node, service);
        }
        TouchedInstances {
            touched: rows.len(),
            instances: rows.iter().map(key_of).collect(),
            until: ends.into_iter().flatten().max(),
            remaining: remaining.into_values().collect(),
            kept: effect.kept,
            missing: effect.missing,
            fallbacks: borrowed::fallbacks_with(node, &left),
            lending,
        }
    });
    Ok(reporting.await)
}

/// Waits for the members to confirm the writes of this node too, and leaves each missing one once in `done`.
pub async fn confirm(app: &Application, done: &mut TouchedInstances) {
    done.missing.extend(unconfirmed(app).await);
    done.missing.cold_sort_by(|a, b| a.node.cmp(&b.node));
    done.missing.dedup_by(|a, b| a.node == b.node);
}

fn n_usable(node: &Node, service: &ServiceKey) -> usize {
    let found = node.registry().service(service);
    found.map_or(0, |service| service.status().rows.usable())
}

/// The usable instances that an action would leave.
fn remaining(node: &Node, action: &Action, rows: &[Row]) -> BTreeMap<ServiceKey, RemainingInstances> {
    let mut all = BTreeMap::new();
    for (service, row) in rows {
        let counts = all.entry(service.clone()).or_insert_with(|| {
            let before = n_usable(node, service);
            RemainingInstances {
                service: names::name_of(service),
                before,
                usable: before,
            }
        });
        if let Some(details) = node
            .registry()
            .service(service)
            .and_then(|found| found.details(row))
        {
            let was_usable = details.effective.is_usable() && !details.is_hidden;
            let with_row = counts.usable + usize::from(action.leaves_usable(&details));
            counts.usable = with_row.saturating_sub(usize::from(was_usable));
        }
    }
    all
}

fn no_match(selector: &InstanceSelector) -> ApiError {
    let InstanceSelector {
        services,
        ip,
        port,
        cluster,
        metadata,
    } = selector;
    let metadata = (!metadata.is_empty()).then(|| metadata.join(","));
    let port = port.map(|port| port.to_string());
    let parts = [
        ("namespace", &services.namespace),
        ("group", &services.group),
        ("name", &services.name),
        ("ip", ip),
        ("port", &port),
        ("cluster", cluster),
        ("metadata", &metadata),
    ];
    let given = parts
        .into_iter()
        .filter_map(|(field, value)| Some(format!(" {field}={}", value.as_ref()?)));
    ApiError::not_found(format!("no instance matches{}", given.collect::<String>()))
}

/// Registers a persistent instance, and returns its name.
///
/// # Errors
/// A value is wrong, the service has ephemeral instances, or the store does not take the write.
pub async fn add(
    app: &Application,
    sender: &Sender,
    name: &Name,
    new: &NewInstance,
) -> Result<InstanceQuery, NamingError> {
    let service = names::service_key(name)?;
    let instance = Instance {
        cluster: names::cluster_or_default(new.cluster.as_deref())?,
        weight: names::weight(new.weight.unwrap_or(1.0))?,
        enabled: new.enabled.unwrap_or(true),
        metadata: names::metadata(&new.metadata, metadata_limit(app))?,
        ..Instance::at(names::ip(&new.ip)?, new.port)
    };
    limits::check_address(&instance.ip).map_err(NodeError::from)?;
    limits::check_instance(&instance).map_err(NodeError::from)?;
    check_namespace(app, service.namespace())?;
    if app
        .executor()
        .node()
        .records
        .check_kind(&service, Kind::Persistent)
        .is_err()
    {
        return Err(
            ApiError::conflict(format!("service {name} takes only ephemeral instances"))
                .because(ErrorDetail::OnlyEphemeral)
                .into(),
        );
    }
    let added = InstanceQuery {
        service: name.clone(),
        ip: new.ip.clone(),
        port: new.port,
        cluster: Some(instance.cluster.to_string()),
    };
    persistent_instances::register(app, &service, instance, sender.event_author(None)).await?;
    Ok(added)
}

/// Deregisters an instance.
///
/// # Errors
/// There is no such instance, a live connection publishes it, or the write fails.
pub async fn deregister(
    app: &Application,
    sender: &Sender,
    query: &InstanceQuery,
) -> Result<(), NamingError> {
    let exec = app.executor();
    let (service, row) = instances::find(exec.node(), query)?;
    let details = exec
        .node()
        .registry()
        .service(&service)
        .and_then(|service| service.details(&row));
    let publications: Vec<_> = details
        .into_iter()
        .flat_map(|row| row.others.into_iter().chain([row.shown]))
        .collect();
    let address = format!("{}:{}", row.ip, row.port);
    if publications
        .iter()
        .any(|one| matches!(one.publisher, Publisher::Connection(_)) && !one.is_orphan)
    {
        return Err(still_registered(
            format_args!("a live connection registers {address}"),
            &address,
        ));
    }
    let is_ephemeral = publications.iter().all(|one| !one.instance.is_persistent);
    if is_ephemeral && matches!(&publications[..], [only] if only.publisher == Publisher::Mirror) {
        return Err(still_registered(
            format_args!("{address} is registered at Nacos"),
            &address,
        ));
    }
    let done = registrations::remove_as_operator(app, sender, &service, row, is_ephemeral).await;
    done.map_err(|error| match error {
        RegistrationError::Node(error) => error.into(),
        RegistrationError::Unanswered => ApiError::unavailable("the removal was not complete in time").into(),
    })
}

fn still_registered(finding: std::fmt::Arguments<'_>, address: &str) -> NamingError {
    let error = ApiError::conflict(format_args!(
        "{finding}; stop its program, or quarantine the instance"
    ));
    let address = address.to_owned();
    error.because(ErrorDetail::InstanceRegistered { address }).into()
}
