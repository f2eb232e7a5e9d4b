//! `rollcall access-log`: who has asked for what.

use clap::Args;
use rollcall_api_types::Time;
use rollcall_api_types::administration::{
    AccessLogLevel, AccessLogQuery, RepeatedRequest, SummarizeAccessLog,
};

use crate::common_flags::json;
use crate::error::CommandError;
use crate::exit_code::INCOMPLETE;
use crate::invocation::{Invocation, Outcome};
use crate::output::table::{Cell, Table, cell};
use crate::output::times::{exact, now, past};
use crate::output::{Output, note};
use crate::typed_name::TypedName;

/// Sums up the access logs of all members: who has asked for what, how often, and when
#[derive(Args)]
#[command(arg = json(), after_help = "Start the log with `rollcall switches set accessLog configurations`, or `all`.")]
pub(crate) struct AccessLog {
    /// only requests with this text, such as a data id or an address
    text: Option<String>,
    /// only the user or machine token with this name
    #[arg(long, value_name = "name")]
    who: Option<String>,
    /// only from then on, such as 2h or '2030-01-31 08:00' in local time
    #[arg(long, value_name = "time", value_parser = past)]
    since: Option<Time>,
    /// only up to then
    #[arg(long, value_name = "time", value_parser = past)]
    until: Option<Time>,
}

/// Runs the command.
pub(crate) async fn run(call: &Invocation, arguments: AccessLog) -> Result<Outcome, CommandError> {
    let query = AccessLogQuery {
        who: arguments.who,
        text: arguments.text,
        since: arguments.since,
        until: arguments.until,
    };
    // The token itself would match nothing, which reads as "it was not used".
    if [&query.who, &query.text]
        .into_iter()
        .flatten()
        .any(|text| is_token(text))
    {
        return Err(CommandError::Usage(
            "give the name of the token or of its user, not the token itself".into(),
        ));
    }
    let end = now().min(query.until.unwrap_or(Time(u64::MAX)));
    if let Some(since) = query.since.filter(|since| *since > end) {
        return Err(CommandError::Usage(format!(
            "nothing can match: --since is {}, but the search ends at {}",
            exact(since),
            exact(end)
        )));
    }
    let mut summary = call.connection.call::<SummarizeAccessLog>(&query, &()).await?;
    for subject in query.text.as_deref().and_then(subjects).into_iter().flatten() {
        if summary.requests.is_empty() {
            let query = AccessLogQuery {
                text: Some(subject),
                ..query.clone()
            };
            summary = call.connection.call::<SummarizeAccessLog>(&query, &()).await?;
        }
    }
    if summary.level == AccessLogLevel::Off {
        note("the access log is off. Start it with `rollcall switches set accessLog configurations`");
    }
    let output = call.show(&summary, |summary| {
        if summary.requests.is_empty() {
            note("found no such requests");
            if query.text.is_some() {
                note(
                    "the text is case-sensitive, and the log has names as NAMESPACE_ID:GROUP:config/DATA_ID",
                );
            }
            return Output::Text(String::new());
        }
        let headings = "SUBJECT STATUS COUNT WHO FROM FIRST LAST CALL APPLICATION SDK";
        let has_applications = summary
            .requests
            .iter()
            .any(|it| !it.request.application.is_empty());
        Output::Table(
            Table::new(headings, summary.requests.iter().map(row)).column_if("APPLICATION", has_applications),
        )
    });
    let mut outcome = Outcome::without(output, &summary.missing);
    for member in &summary.members {
        if let Some(oldest) = member.oldest.filter(|oldest| Some(*oldest) > query.since) {
            note(format_args!(
                "the log of {} begins at {}",
                member.node,
                exact(oldest)
            ));
        }
        for gap in &member.gaps {
            note(format_args!("the part of {} is incomplete: {gap}", member.node));
            outcome.code = INCOMPLETE;
        }
    }
    Ok(outcome)
}

/// How the log spells a name with a group, as other commands take it: for a configuration, and for a service.
fn subjects(text: &str) -> Option<[String; 2]> {
    let typed = TypedName::of_configuration(text);
    let typed = typed.as_path().unwrap_or(typed);
    let (group, name) = match typed.group {
        Some(group) => (group, typed.name),
        None => text.split_once('/')?,
    };
    let namespace = typed.namespace.unwrap_or_default();
    Some(["config", "naming"].map(|kind| format!("{namespace}:{group}:{kind}/{name}")))
}

/// True for a machine token or a JWT.
fn is_token(text: &str) -> bool {
    text.len() > 40 && ["rollcall_", "eyJ"].iter().any(|start| text.starts_with(start))
}

fn row(repeated: &RepeatedRequest) -> Vec<Cell> {
    let request = &repeated.request;
    vec![
        cell(&request.subject),
        cell(request.status),
        cell(repeated.count),
        cell(&request.who),
        cell(&request.from),
        cell(exact(repeated.first)),
        cell(exact(repeated.last)),
        cell(&request.call),
        cell(&request.application),
        cell(&request.sdk),
    ]
}
