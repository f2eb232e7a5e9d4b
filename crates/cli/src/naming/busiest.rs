//! `rollcall clients --busiest`.

use rollcall_api_types::naming::{BusiestQuery, BusyCaller, ListBusiestCallers};

use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::colour::Tone;
use crate::output::table::{Cell, Table, cell, maybe};
use crate::output::times::age;

/// The number of callers without `--limit`.
const DEFAULT_LIMIT: usize = 20;

pub(super) async fn list(
    call: &Invocation,
    query: &BusiestQuery,
    limit: Option<usize>,
) -> Result<Outcome, CommandError> {
    let page = call
        .connection
        .list::<ListBusiestCallers, _>(query, limit.unwrap_or(DEFAULT_LIMIT))
        .await?;
    Ok(call.listed(
        &page,
        "found no such callers in the last five minutes",
        |callers| {
            let headings = "REQUESTS ERRORS LAST IP CLIENT-IP WHO APPLICATION MOSTLY SUBJECT SDK";
            let identities = || callers.iter().map(|caller| &caller.identity);
            Table::new(headings, callers.iter().map(row))
                .column_if("CLIENT-IP", identities().any(|it| it.client_ip.is_some()))
                .column_if("APPLICATION", identities().any(|it| it.application.is_some()))
        },
    ))
}

fn row(caller: &BusyCaller) -> Vec<Cell> {
    let identity = &caller.identity;
    vec![
        cell(caller.requests),
        match caller.last_error {
            Some(status) => Cell::toned(format_args!("{} ({status})", caller.errors), Tone::Warning),
            None => cell(caller.errors),
        },
        cell(age(caller.active_at)),
        cell(&identity.ip),
        maybe(identity.client_ip.as_ref()),
        maybe(identity.who.as_ref()),
        maybe(identity.application.as_ref()),
        cell(&caller.usual.call),
        cell(&caller.usual.subject),
        maybe(identity.sdk.as_ref()),
    ]
}
