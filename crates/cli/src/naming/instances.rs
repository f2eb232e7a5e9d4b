//! `rollcall instances` and `deregister`.

use std::collections::BTreeMap;

use clap::Args;
use rollcall_api_types::naming::{
    BorrowedInstance, DeregisterInstance, GetInstance, GetService, InstanceInfo, InstanceQuery,
    InstanceStatus, InstancesQuery, ListInstances, RemainingInstances,
};
use rollcall_core::model::host_port::join;
use rollcall_platform::printable::Printable;

use super::borrowed;
use super::changes::{confirm, remaining_line};
use super::selection::{Address, Selection, Subject, choice, short_name};
use crate::common_flags::{FirstOnes, InGroup, json};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome, api_name};
use crate::output::colour::Tone;
use crate::output::table::{Cell, Table, cell, maybe};
use crate::output::times::age;
use crate::output::{Output, counted, note};
use crate::terminal::has_terminal;

const STATES: [InstanceStatus; 4] = [
    InstanceStatus::Healthy,
    InstanceStatus::Unhealthy,
    InstanceStatus::Disabled,
    InstanceStatus::Quarantined,
];

/// Lists the instances of a service or at an address, also hidden ones
#[derive(Args)]
#[command(arg = json())]
pub(crate) struct Instances {
    #[command(flatten)]
    about: Subject,
    /// only healthy, unhealthy, disabled or quarantined ones
    #[arg(long, value_delimiter = ',', value_parser = choice(&STATES), hide_possible_values = true)]
    state: Vec<InstanceStatus>,
    /// only instances with this metadata
    #[arg(short, long, value_name = "key=value")]
    metadata: Vec<String>,
    /// only this cluster
    #[arg(long, value_name = "name")]
    cluster: Option<String>,
    #[command(flatten)]
    first: FirstOnes,
}

/// Removes an instance that is persistent, or whose client is gone
#[derive(Args)]
#[command(after_help = "A client that lives registers again. Use `quarantine` for its instance.")]
pub(crate) struct Deregister {
    /// name of the service
    service: String,
    /// ip:port
    address: String,
    #[command(flatten)]
    place: InGroup,
    /// cluster, if several have this address
    #[arg(long, value_name = "name")]
    cluster: Option<String>,
}

/// `rollcall instances`.
pub(crate) async fn list(call: &Invocation, arguments: Instances) -> Result<Outcome, CommandError> {
    let selection = Selection::of(call, &arguments.about).await?;
    let query = InstancesQuery {
        services: selection.services.clone(),
        ip: selection.host(),
        port: selection.port(),
        cluster: arguments.cluster,
        state: arguments.state,
        metadata: arguments.metadata,
        ..InstancesQuery::default()
    };
    let limit = arguments.first.limit.unwrap_or(usize::MAX);
    let page = call.connection.list::<ListInstances, _>(&query, limit).await?;
    let lent = borrowed::instances(call, &query, limit).await?;
    if page.items.is_empty() && lent.is_empty() {
        let unfiltered = InstancesQuery {
            services: query.services.clone(),
            ..InstancesQuery::default()
        };
        if query == unfiltered || borrowed::instances(call, &unfiltered, 1).await?.is_empty() {
            call.check_namespace(query.services.namespace.as_deref()).await?;
            selection.check_service(call).await?;
        }
    }
    let kind = if lent.is_empty() { "" } else { "registered " };
    let mut outcome = call.listed(
        &page,
        &format!("found no {kind}instances{selection}"),
        |instances| {
            let headings = "NAMESPACE SERVICE ADDRESS STATE SINCE WEIGHT CLUSTER KIND METADATA";
            Table::new(headings, instances.iter().map(row))
                .column_if("NAMESPACE", selection.has_all_namespaces())
        },
    );
    if lent.is_empty() {
        return Ok(outcome);
    }
    if call.json {
        let instances = counted(lent.len(), "borrowed instance");
        note(format_args!(
            "this list leaves out {instances}; see `rollcall why --json`"
        ));
    } else {
        let headings = "NAMESPACE SERVICE ADDRESS BORROWED_FROM RULE WEIGHT CLUSTER METADATA";
        let table = Table::new(headings, lent.iter().map(borrowed_row))
            .column_if("NAMESPACE", selection.has_all_namespaces());
        let gap = if page.items.is_empty() { "" } else { "\n" };
        outcome.output = Output::Sequence(vec![
            outcome.output,
            Output::Text(gap.into()),
            Output::Table(table),
        ]);
    }
    Ok(outcome)
}

fn borrowed_row(instance: &BorrowedInstance) -> Vec<Cell> {
    vec![
        cell(&instance.service.namespace),
        cell(short_name(&instance.service)),
        cell(join(&instance.ip, instance.port)),
        cell(borrowed::origin(&instance.source, instance.site.as_ref())),
        cell(&instance.rule),
        cell(instance.weight),
        cell(&instance.cluster),
        pairs(&instance.metadata),
    ]
}

fn pairs(metadata: &BTreeMap<String, String>) -> Cell {
    let pairs: Vec<_> = metadata
        .iter()
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    cell(pairs.join(","))
}

fn row(instance: &InstanceInfo) -> Vec<Cell> {
    let tone = match instance.state {
        InstanceStatus::Healthy => Tone::Good,
        InstanceStatus::Unhealthy => Tone::Bad,
        InstanceStatus::Disabled | InstanceStatus::Quarantined => Tone::Warning,
    };
    let (key, effective) = (&instance.key, &instance.effective);
    vec![
        cell(&key.service.namespace),
        cell(short_name(&key.service)),
        cell(join(&key.ip, key.port)),
        Cell::toned(api_name(&instance.state), tone),
        maybe((!instance.since_is_unknown).then(|| age(instance.since))),
        cell(effective.weight),
        cell(&key.cluster),
        maybe(
            instance
                .publishers
                .first()
                .map(|publisher| api_name(&publisher.kind)),
        ),
        pairs(&effective.metadata),
    ]
}

/// `rollcall deregister`.
pub(crate) async fn deregister(call: &Invocation, arguments: Deregister) -> Result<Outcome, CommandError> {
    let (ip, port) = Address::from(arguments.address.as_str()).with_port()?;
    let service = call.name(&arguments.service, &arguments.place).await?;
    let done = format!("deregistered {} at {}", short_name(&service), join(&ip, port));
    let query = InstanceQuery {
        service,
        ip,
        port,
        cluster: arguments.cluster,
    };
    let remaining = remaining_without(call, &query).await;
    if has_terminal() {
        confirm(remaining.as_slice())?;
    }
    call.connection
        .call::<DeregisterInstance>(&query.into(), &())
        .await?;
    let lines = remaining.iter().map(|counts| remaining_line(counts, false));
    let lines = [done].into_iter().chain(lines);
    Ok(Output::Text(lines.map(|line| format!("{}\n", Printable(line))).collect()).into())
}

/// What the service has without an instance. `None` for a caller who may not read it.
async fn remaining_without(call: &Invocation, query: &InstanceQuery) -> Option<RemainingInstances> {
    let instance = call.connection.call::<GetInstance>(query, &()).await.ok()?;
    let service = call
        .connection
        .call::<GetService>(&query.service, &())
        .await
        .ok()?;
    let counts = service.summary.instances;
    let before = counts.healthy.saturating_sub(counts.weightless);
    let is_usable = instance.state == InstanceStatus::Healthy && instance.effective.weight > 0.0;
    Some(RemainingInstances {
        service: query.service.clone(),
        before,
        usable: before.saturating_sub(usize::from(is_usable)),
    })
}
