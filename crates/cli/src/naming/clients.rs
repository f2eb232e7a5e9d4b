//! `rollcall subscribers` and `clients`. Both ask all members.

use clap::Args;
use rollcall_api_types::Page;
use rollcall_api_types::naming::{
    BusiestQuery, CallerOrder, ClientIdentity, ClientInfo, ClientsQuery, LastRead, ListClients,
    ListLastReads, ListSubscribers, PushState, ServiceReads, SubscriberInfo, SubscribersQuery,
};

use super::selection::{Selection, Subject, short_name};
use super::{busiest, lending};
use crate::common_flags::{FirstOnes, json};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome, api_name};
use crate::output::colour::Tone;
use crate::output::note;
use crate::output::table::{Cell, Table, cell, maybe};
use crate::output::times::{age, exact};
use crate::site_remarks::warn_of_readers;

/// The number of names that a cell shows.
const NAMES_IN_A_CELL: usize = 2;
/// The number of clients that get a note of their own.
const N_NAMED: usize = 20;

/// Lists who subscribes to a service, and whether the last push has arrived
#[derive(Args)]
#[command(arg = json())]
pub(crate) struct Subscribers {
    #[command(flatten)]
    about: Subject,
    /// only this application
    #[arg(long, value_name = "name")]
    application: Option<String>,
    #[command(flatten)]
    first: FirstOnes,
}

/// Lists the connected clients, with what they register, subscribe and listen to
#[derive(Args)]
#[command(arg = json())]
pub(crate) struct Clients {
    /// only clients whose address, application, SDK or id has this text
    text: Option<String>,
    /// the 20 callers with the most requests in five minutes, also over HTTP
    #[arg(long, conflicts_with = "namespace")]
    busiest: bool,
    /// with --busiest: those with the most errors
    #[arg(long, requires = "busiest")]
    errors: bool,
    /// only this IP address or network
    #[arg(long, value_name = "address")]
    ip: Option<String>,
    /// only clients that use this namespace
    #[arg(short, long, value_name = "id")]
    namespace: Option<String>,
    /// only the clients of this member
    #[arg(long, value_name = "host:port")]
    member: Option<String>,
    /// only this application
    #[arg(long, value_name = "name")]
    application: Option<String>,
    #[command(flatten)]
    first: FirstOnes,
}

/// `rollcall subscribers`.
pub(crate) async fn subscribers(call: &Invocation, arguments: Subscribers) -> Result<Outcome, CommandError> {
    let selection = Selection::of(call, &arguments.about).await?;
    let query = SubscribersQuery {
        services: selection.services.clone(),
        ip: selection.host(),
        application: arguments.application,
        ..SubscribersQuery::default()
    };
    let page = call
        .list_in::<ListSubscribers, _>(query.services.namespace.as_deref(), &query, arguments.first.limit)
        .await?;
    if page.items.is_empty() {
        selection.check_service(call).await?;
    }
    // The list is right without these warnings.
    let warnings = lending::warnings(call, &query.services).await;
    warnings.into_iter().flatten().for_each(note);
    warn_of_readers(call, |id| {
        query.services.namespace.as_deref().is_none_or(|own| own == id)
    })
    .await;
    if !call.json {
        note_last_reads(call, &selection, page.items.is_empty()).await;
    }
    Ok(call.listed(
        &page,
        &format!("found no subscribers{selection}"),
        |subscribers| {
            let headings = "NAMESPACE SERVICE IP APPLICATION PUSH SENT ACK FAILURES NODE SDK";
            Table::new(headings, subscribers.iter().map(subscriber_row))
                .column_if("NAMESPACE", selection.has_all_namespaces())
        },
    ))
}

/// Says who has read the list of a service, because proxies and scripts do that without a subscription.
async fn note_last_reads(call: &Invocation, selection: &Selection, seems_unused: bool) {
    let page = match &selection.services.name {
        Some(_) => call
            .connection
            .call::<ListLastReads>(&selection.services, &())
            .await
            .ok(),
        None => None,
    };
    let mut page = page.unwrap_or_else(|| Page::whole(Vec::new()));
    if page.items.is_empty() && seems_unused {
        note("readers without a subscription, such as proxies that use DNS, are not known here");
    }
    page.items.retain(|found| seems_unused || !found.reads.is_empty());
    let without = String::from_iter(
        page.missing
            .iter()
            .map(|member| format!(", without {}", member.node)),
    );
    for ServiceReads {
        service,
        since,
        reads,
    } in &page.items
    {
        let read = |it: &LastRead| {
            format!(
                "{} ago over {} from {}",
                age(it.time),
                api_name(&it.protocol),
                it.ip
            )
        };
        let reads = match reads.is_empty() {
            true => "none".into(),
            false => Vec::from_iter(reads.iter().map(read)).join(", "),
        };
        let (name, namespace, since) = (short_name(service), &service.namespace, exact(*since));
        note(format_args!(
            "last reads of {name} in namespace {namespace}, known since {since}{without}: {reads}"
        ));
    }
}

fn subscriber_row(subscriber: &SubscriberInfo) -> Vec<Cell> {
    let (identity, push) = (&subscriber.identity, &subscriber.push);
    let tone = match push.state {
        PushState::Current => Tone::Good,
        PushState::Waiting | PushState::Sent => Tone::Warning,
        PushState::Failing => Tone::Bad,
    };
    vec![
        cell(&subscriber.service.namespace),
        cell(short_name(&subscriber.service)),
        cell(&identity.ip),
        maybe(identity.application.as_ref()),
        Cell::toned(api_name(&push.state), tone),
        maybe(push.sent_at.map(age)),
        maybe(push.ack_ms.map(|millis| format!("{millis:.0}ms"))),
        cell(push.failures),
        cell(&identity.node),
        maybe(identity.sdk.as_ref()),
    ]
}

/// `rollcall clients`.
pub(crate) async fn list(call: &Invocation, arguments: Clients) -> Result<Outcome, CommandError> {
    if arguments.busiest {
        let query = BusiestQuery {
            by: arguments.errors.then_some(CallerOrder::Errors),
            ip: arguments.ip,
            application: arguments.application,
            node: arguments.member,
            text: arguments.text,
            ..BusiestQuery::default()
        };
        return busiest::list(call, &query, arguments.first.limit).await;
    }
    let query = ClientsQuery {
        namespace: call.namespace_if_named(arguments.namespace.as_deref()).await?,
        ip: arguments.ip,
        application: arguments.application,
        node: arguments.member,
        text: arguments.text,
        ..ClientsQuery::default()
    };
    let page = call
        .list_in::<ListClients, _>(query.namespace.as_deref(), &query, arguments.first.limit)
        .await?;
    Ok(call.listed(&page, "found no clients", |clients| {
        let headings = "IP APPLICATION NODE SINCE REGISTERS SUBSCRIBES LISTENS SDK";
        Table::new(headings, clients.iter().map(client_row))
    }))
}

fn client_row(client: &ClientInfo) -> Vec<Cell> {
    let identity = &client.identity;
    vec![
        cell(&identity.ip),
        maybe(identity.application.as_ref()),
        cell(&identity.node),
        maybe(client.connected_at.map(age)),
        first_names(
            client
                .registers
                .iter()
                .map(|key| short_name(&key.service))
                .collect(),
        ),
        first_names(client.subscribes.iter().map(short_name).collect()),
        first_names(client.listens.iter().map(short_name).collect()),
        maybe(identity.sdk.as_ref()),
    ]
}

/// Such as `orders,stock,+3`.
fn first_names(mut names: Vec<String>) -> Cell {
    names.dedup();
    let n_more = names.len().saturating_sub(NAMES_IN_A_CELL);
    names.truncate(NAMES_IN_A_CELL);
    names.extend((n_more > 0).then(|| format!("+{n_more}")));
    cell(names.join(","))
}

/// Prints a note for each of the first clients: its application and address, and then the words that come with it.
pub(crate) fn note_clients<'a>(findings: impl Iterator<Item = (&'a ClientIdentity, String)>) {
    for (client, finding) in findings.take(N_NAMED) {
        let application = client.application.as_deref().unwrap_or("a client");
        note(format_args!("{application} at {} {finding}", client.ip));
    }
}
