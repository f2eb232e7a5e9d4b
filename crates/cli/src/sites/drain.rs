//! `rollcall sites drain`.

use clap::Args;
use rollcall_api_types::Span;
use rollcall_api_types::drains::{
    DrainBody, DrainQuery, DrainReport, EndSiteDrain, EndedDrain, SetSiteDrain,
};

use crate::drained_calls::{self, WithCalls, reason};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::naming::fallbacks::not_blank;
use crate::naming::selection::short_name;
use crate::output::table::{Table, cell};
use crate::output::times::exact;
use crate::output::{Output, counted, note};

#[derive(Args)]
pub(super) struct NamespaceDrainArguments {
    /// namespace, by id or name
    #[arg(short, long, value_name = "id", value_parser = not_blank)]
    namespace: String,
    /// end it after this time, such as 4h; repeat the command to prolong it
    #[arg(long = "for", value_name = "time", required_unless_present = "undo")]
    duration: Option<Span>,
    /// end it now
    #[arg(long, conflicts_with = "duration")]
    undo: bool,
    /// only show what would change
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn run(
    call: &Invocation,
    arguments: NamespaceDrainArguments,
) -> Result<Outcome, CommandError> {
    let found = call.find_namespace(&arguments.namespace).await?;
    let query = DrainQuery {
        namespace: found.unwrap_or(arguments.namespace),
        dry_run: arguments.dry_run,
    };
    let Some(duration) = arguments.duration else {
        let report = call
            .connection
            .call::<EndSiteDrain>(&query.clone().into(), &())
            .await?;
        return Ok(call
            .show(&report, |report| ended(report, &query.namespace))
            .into());
    };
    let report = call
        .connection
        .call::<SetSiteDrain>(&query.clone().into(), &DrainBody { duration })
        .await?;
    for reader in &report.older_readers {
        let account = reader.account.as_ref().map(|name| format!(" ({name})"));
        note(format_args!(
            "warning: a proxy drops the Rollcall-* headers of the reader at {}{}, so its callers will not move",
            reader.address,
            account.unwrap_or_default()
        ));
    }
    for member in &report.missing {
        note(format_args!(
            "warning: {} has not responded; its callers move when it is back",
            member.node
        ));
    }
    let whole = WithCalls {
        response: report,
        drained_calls: drained_calls::fetch(call, vec![&query.namespace]).await,
    };
    Ok(call.show(&whole, summary).into())
}

fn ended(report: &EndedDrain, namespace: &str) -> Output {
    Output::line(match report.ended {
        None => format!("{namespace} is not drained"),
        Some(_) if report.dry_run => format!("would end the drain of {namespace}"),
        Some(_) => format!("ended the drain of {namespace}"),
    })
}

fn summary(whole: &WithCalls<DrainReport>) -> Output {
    let report = &whole.response;
    let mut parts = vec![Output::line(format!(
        "{} {} until {}: the calls of {} go to another site",
        if report.dry_run { "would drain" } else { "drained" },
        report.drain.namespace,
        exact(report.drain.until),
        counted(report.moving_count, "service"),
    ))];
    if report.staying_count > 0 {
        let services = counted(report.staying_count, "service");
        let rows = report
            .staying
            .iter()
            .map(|it| vec![cell(short_name(&it.service)), cell(reason(it))]);
        let n_more = report.staying_count.saturating_sub(report.staying.len());
        parts.push(Output::line(format!("the calls of {services} stay here:")));
        parts.push(Output::Table(Table::new("SERVICE REASON", rows)));
        parts.extend((n_more > 0).then(|| Output::line(format!("and {n_more} more"))));
    }
    parts.push(Output::plain_lines(
        whole.drained_calls.iter().flat_map(drained_calls::rules),
    ));
    Output::Sequence(parts)
}
