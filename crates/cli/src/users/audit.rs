//! `rollcall audit`: the entries of the audit logs of all members, as they stand in the files.

use clap::Args;
use rollcall_api_types::administration::{AuditEntry, AuditQuery, AuditVerdict, ListAudit};
use rollcall_api_types::{Paging, Time};
use rollcall_core::Millis;
use rollcall_users::audit_entry::{Changed, Entry, Verdict};
use rollcall_wire::timestamp::timestamp;

use crate::error::CommandError;
use crate::invocation::Invocation;
use crate::output::times::past;
use crate::output::{Output, note};

/// The number of entries without a time.
const USUAL_ENTRIES: usize = 100;

#[derive(Args)]
pub(super) struct Audit {
    /// only entries about this namespace, by id or name
    #[arg(short, long, value_name = "id")]
    namespace: Option<String>,
    /// text that the entries must have
    #[arg(long, value_name = "text")]
    contains: Option<String>,
    /// only from then on, such as 2h
    #[arg(long, value_name = "time", value_parser = past)]
    since: Option<Time>,
    /// only until then
    #[arg(long, value_name = "time", value_parser = past)]
    until: Option<Time>,
    /// number of entries [default: 100, and all with --since]
    #[arg(long, value_name = "n")]
    limit: Option<std::num::NonZeroUsize>,
}

impl Audit {
    /// Prints the newest entries that match, the oldest first.
    pub(super) async fn run(self, call: &Invocation) -> Result<Output, CommandError> {
        if self
            .since
            .zip(self.until)
            .is_some_and(|(since, until)| since > until)
        {
            return Err(CommandError::Failed(
                "--since is after --until; for the week before last, write --since 14d --until 7d".into(),
            ));
        }
        let usual = self.since.map_or(USUAL_ENTRIES, |_| usize::MAX);
        let query = AuditQuery {
            namespace: call.namespace_if_named(self.namespace.as_deref()).await?,
            text: self.contains,
            who: None,
            verdict: None,
            since: self.since,
            until: self.until,
            paging: Paging::default(),
        };
        let limit = self.limit.map_or(usual, usize::from);
        let found = call.connection.list::<ListAudit, _>(&query, limit).await?;
        for member in found.missing {
            note(format_args!(
                "{} has not answered, so its entries are missing",
                member.node
            ));
        }
        Ok(Output::Text(found.items.into_iter().rev().map(line).collect()))
    }
}

fn line(entry: AuditEntry) -> String {
    let changes = entry.changes.into_iter().map(|change| Changed {
        before: change.before,
        after: change.after,
    });
    let entry = Entry {
        time: timestamp(Millis(entry.time.0)),
        node: entry.node,
        who: entry.who,
        from: entry.from.and_then(|ip| ip.parse().ok()),
        call: entry.call,
        subject: entry.subject,
        verdict: match entry.verdict {
            AuditVerdict::Unknown => Verdict::Unknown,
            AuditVerdict::Done => Verdict::Done,
            AuditVerdict::Failed => Verdict::Failed,
            AuditVerdict::Refused => Verdict::Refused,
            AuditVerdict::WouldRefuse => Verdict::WouldRefuse,
        },
        reason: entry.reason,
        parameters: entry.parameters,
        changes: changes.collect(),
        repetitions: entry.repetitions,
    };
    entry.line() + "\n"
}
