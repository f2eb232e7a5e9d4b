//! The access logs of all members as one summary.

use std::collections::BTreeMap;

use rollcall_api_types::administration::{
    AccessLogCoverage, AccessLogQuery, AccessLogSummary, RepeatedRequest,
};
use rollcall_api_types::{ApiError, ColdSort};
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::callers::access_summary::summarize;
use crate::request::member_questions::{self, Answers, Question};
use crate::request::sender::Sender;
use crate::request::text_filter::bounded;

/// Asks a member to sum up its access log.
#[derive(Serialize, Deserialize)]
pub(crate) struct AccessLogHere(AccessLogQuery);

impl Question for AccessLogHere {
    const NAME: &'static str = "accessLog";
    type Answer = (Vec<RepeatedRequest>, AccessLogCoverage);

    async fn answer(self, app: &Application, _: Scope) -> Self::Answer {
        let log = app.access_log();
        let mut coverage = AccessLogCoverage {
            node: app.executor().node().address().to_owned(),
            oldest: None,
            gaps: Vec::new(),
        };
        let Some(dir) = log.directory().map(ToOwned::to_owned) else {
            coverage
                .gaps
                .push("it keeps no access log in files (audit_log)".into());
            return (Vec::new(), coverage);
        };
        if !log.flush().await {
            coverage
                .gaps
                .push("its newest lines still wait for the disk".into());
        }
        if let n_lines @ 1.. = log.n_dropped() {
            coverage
                .gaps
                .push(format!("it has dropped lines since its start: {n_lines}"));
        }
        let summary = app.scans().run(move |_| summarize(&dir, &self.0)).await;
        let summary = summary
            .inspect_err(|error| {
                coverage
                    .gaps
                    .push(format!("it cannot read its access log: {error}"))
            })
            .unwrap_or_default();
        if let n_lines @ 1.. = summary.n_unreadable {
            coverage.gaps.push(format!(
                "its files have lines that are cut off or rewritten: {n_lines}"
            ));
        }
        if summary.is_cut {
            coverage
                .gaps
                .push("too many different requests match; name a caller, a text or a time".into());
        }
        for (start, end) in summary.pauses {
            coverage.gaps.push(match end {
                Some(end) => format!("its log was off from {start} to {end}"),
                None => format!("its log has been off since {start}"),
            });
        }
        coverage.oldest = summary.oldest;
        (summary.requests, coverage)
    }
}

/// The different requests in the logs of all members.
///
/// # Errors
/// 400 for a filter that is too long.
pub async fn summary(
    app: &Application,
    sender: &Sender,
    query: AccessLogQuery,
) -> Result<AccessLogSummary, ApiError> {
    bounded("who", query.who.as_deref())?;
    bounded("text", query.text.as_deref())?;
    let Answers { answers, missing } = member_questions::ask_all(app, sender, AccessLogHere(query)).await;
    let mut merged: BTreeMap<_, RepeatedRequest> = BTreeMap::new();
    let mut members = Vec::new();
    for (_, (requests, coverage)) in answers {
        members.push(coverage);
        for more in requests {
            merged
                .entry(more.request.clone())
                .and_modify(|known| {
                    known.count += more.count;
                    known.first = known.first.min(more.first);
                    known.last = known.last.max(more.last);
                })
                .or_insert(more);
        }
    }
    let mut requests: Vec<_> = merged.into_values().collect();
    requests.cold_sort_by_key(|request| request.last);
    Ok(AccessLogSummary {
        level: app.access_log().level(),
        requests,
        members,
        missing,
    })
}
