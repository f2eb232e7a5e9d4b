//! `rollcall events` and `watch`: what has changed, and what changes now.

use std::time::Duration;

use clap::Args;
use rollcall_api_types::events::{
    Event, EventFilter, EventKind, EventsQuery, ListEvents, StreamEvents, StreamMessage,
};
use rollcall_api_types::{Limit, Page, Time};
use rollcall_platform::printable::Printable;
use tokio::time::sleep;

use super::wording;
use crate::common_flags::{json, limit};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome, api_name};
use crate::naming::selection::{Selection, Subject, choice};
use crate::output::table::{Cell, Table, cell, maybe};
use crate::output::times::{exact, past};
use crate::output::{Output, note};

/// Pause before a broken stream is opened again.
const RECONNECT_BACKOFF: Duration = Duration::from_millis(500);

/// Lists what has changed, when and why; the newest last
#[derive(Args)]
#[command(arg = json())]
pub(crate) struct Events {
    #[command(flatten)]
    wanted: WantedEvents,
    /// only from then on, such as 2h or '2030-01-31 08:00'
    #[arg(long, value_name = "time", value_parser = past)]
    since: Option<Time>,
    /// only up to then
    #[arg(long, value_name = "time", value_parser = past)]
    until: Option<Time>,
    /// only the newest ones
    #[arg(long, value_name = "number", value_parser = limit(), default_value = "100")]
    limit: usize,
}

/// Prints events as they happen, until Ctrl-C
#[derive(Args)]
#[command(arg = json().help("print one line of JSON for each event"))]
pub(crate) struct Watch {
    #[command(flatten)]
    wanted: WantedEvents,
}

#[derive(Args)]
#[command(mut_arg("subject", |it| it.help("a service, a data id or an IP address [default: everything]")))]
struct WantedEvents {
    #[command(flatten)]
    about: Subject,
    /// only such events as down,unhealthy or configuration
    #[arg(long, value_delimiter = ',', value_parser = choice(&EventKind::ALL), hide_possible_values = true)]
    kind: Vec<EventKind>,
}

/// Without a subject and a namespace, all events are wanted, also those of members.
async fn filter(
    call: &Invocation,
    arguments: WantedEvents,
) -> Result<(Selection, EventFilter), CommandError> {
    let mut selection = Selection::of(call, &arguments.about).await?;
    if selection.services.name.is_none() && arguments.about.scope.within.namespace.is_none() {
        selection.services.namespace = None;
    }
    let filter = EventFilter {
        subject: selection.subject_filter(),
        kind: arguments.kind,
    };
    Ok((selection, filter))
}

/// `rollcall events`.
pub(crate) async fn list(call: &Invocation, arguments: Events) -> Result<Outcome, CommandError> {
    let (selection, filter) = filter(call, arguments.wanted).await?;
    let mut query = EventsQuery {
        filter,
        since: arguments.since,
        until: arguments.until,
        ..EventsQuery::default()
    };
    let (mut all, mut gaps) = (Page::whole(Vec::new()), Vec::new());
    loop {
        query.paging.limit = Limit::near(arguments.limit.saturating_sub(all.items.len()));
        let page = call.connection.call::<ListEvents>(&query, &()).await?;
        gaps.extend(page.gaps);
        query.paging.cursor = all.append(Page {
            items: page.items,
            next: page.next,
            total: None,
            missing: page.missing,
        });
        if query.paging.cursor.is_none() || all.items.len() >= arguments.limit {
            break;
        }
    }
    if all.items.is_empty() {
        call.check_namespace(selection.services.namespace.as_deref())
            .await?;
    }
    all.items.reverse();
    gaps.dedup();
    gaps.iter().rev().for_each(|gap| note(wording::gap(gap)));
    if query.paging.cursor.is_some() && !call.json {
        note(format_args!(
            "these are the newest {} events; see --limit and --until",
            all.items.len()
        ));
    }
    Ok(
        call.listed(&all, &format!("found no events{selection}"), |events| {
            Table::new(
                "TIME NAMESPACE NAME ADDRESS EVENT CAUSE NODE DETAILS",
                events.iter().map(row),
            )
            .column_if("NAMESPACE", selection.has_all_namespaces())
        }),
    )
}

fn row(event: &Event) -> Vec<Cell> {
    let [namespace, name, address] = wording::subject(&event.subject).map(cell);
    vec![
        cell(exact(event.time)),
        namespace,
        name,
        address,
        Cell::toned(api_name(&event.kind), wording::tone(event.kind)),
        cell(api_name(&event.cause)),
        maybe(event.node.as_ref()),
        cell(wording::details(event)),
    ]
}

/// `rollcall watch`. Once it has begun, it outlasts any outage, and says where events are missing.
pub(crate) async fn watch(call: &Invocation, arguments: Watch) -> Result<Outcome, CommandError> {
    let (selection, filter) = filter(call, arguments.wanted).await?;
    let mut stream = call.connection.stream::<StreamEvents, _>(&filter, None).await?;
    loop {
        match stream.next().await {
            Ok(StreamMessage::Open { node }) => {
                note(format_args!("watching events{selection}, at node {node}"))
            }
            Ok(StreamMessage::Event { event }) => line(call, &event).print().map_err(CommandError::Output)?,
            Ok(StreamMessage::Reset) => note("events may be missing here; `rollcall events` has them"),
            Ok(StreamMessage::Other) => {}
            Err(broken) => {
                note(format_args!("{broken}; connecting again"));
                let last_id = stream.last_id.take();
                stream = loop {
                    sleep(RECONNECT_BACKOFF).await;
                    match call
                        .connection
                        .stream::<StreamEvents, _>(&filter, last_id.as_deref())
                        .await
                    {
                        Err(refusal) if refusal.status.is_none_or(|status| status.is_server_error()) => {}
                        opened => break opened?,
                    }
                };
                stream.last_id = last_id;
            }
        }
    }
}

fn line(call: &Invocation, event: &Event) -> Output {
    if call.json {
        return Output::json_line(event);
    }
    let mut words = vec![exact(event.time)];
    words.extend(
        wording::subject(&event.subject)
            .into_iter()
            .filter(|word| !word.is_empty()),
    );
    words.push(wording::what_happened(event));
    Output::Lines(vec![(
        wording::tone(event.kind),
        Printable(words.join("  ")).to_string(),
    )])
}
