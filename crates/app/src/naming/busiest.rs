//! The callers with the most requests or errors, over all members.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use rollcall_api_types::naming::{BusiestQuery, BusyCaller, CallerOrder};
use rollcall_api_types::{ApiError, ColdSort, Limit, Page};
use rollcall_node::Subject;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::naming::filters::IpFilter;
use crate::request::member_questions::{self, Answers, Question};
use crate::request::sender::Sender;
use crate::request::text_filter::{TextFilter, bounded};

/// Asks a member for its busiest callers that match.
#[derive(Serialize, Deserialize)]
pub(crate) struct BusiestHere {
    by: CallerOrder,
    ip: IpFilter,
    application: Option<String>,
    text: TextFilter,
}

impl BusiestHere {
    fn matches(&self, caller: &BusyCaller) -> bool {
        let identity = &caller.identity;
        let addresses = || identity.client_ip.iter().chain([&identity.ip]);
        let mut texts = addresses()
            .chain([&caller.usual.subject])
            .chain(&identity.who)
            .chain(&identity.application)
            .chain(&identity.sdk)
            .chain(&caller.usual.client);
        addresses().any(|ip| self.ip.has(ip))
            && (self.application.is_none() || self.application == identity.application)
            && texts.any(|text| self.text.is_in(text))
    }
}

impl Question for BusiestHere {
    const NAME: &'static str = "busiest";
    type Answer = Vec<BusyCaller>;

    /// Hides only accounts, because whoever may read the cluster may read all services and configurations.
    async fn answer(self, app: &Application, scope: Scope) -> Self::Answer {
        let shows_accounts = scope.shows(Subject::Users);
        let own = app.clone();
        let scan = app.scans().page(move |node, _| {
            let all = own.caller_counts().all(node.address(), own.executor().now());
            let all = all.map(|mut caller| {
                caller.identity.who.take_if(|_| !shows_accounts);
                caller
            });
            let mut found: Vec<_> = all.filter(|caller| self.matches(caller)).collect();
            found.cold_sort_by(|a, b| {
                rank(a, self.by)
                    .cmp(&rank(b, self.by))
                    .then_with(|| a.identity.cmp(&b.identity))
            });
            found.truncate(Limit::MAX.get());
            found
        });
        scan.await
    }
}

fn rank(caller: &BusyCaller, by: CallerOrder) -> Reverse<[u64; 2]> {
    Reverse(match by {
        CallerOrder::Requests => [caller.requests, caller.errors],
        CallerOrder::Errors => [caller.errors, caller.requests],
    })
}

/// A page of the callers, the busiest first.
///
/// # Errors
/// 400 for a wrong cursor or filter.
pub async fn page(
    app: &Application,
    sender: &Sender,
    query: BusiestQuery,
) -> Result<Page<BusyCaller>, ApiError> {
    let by = query.by.unwrap_or(CallerOrder::Requests);
    bounded("application", query.application.as_deref())?;
    let question = BusiestHere {
        by,
        ip: IpFilter::read(query.ip.as_deref())?,
        application: query.application,
        text: TextFilter::read("text", query.text.as_deref())?,
    };
    let (parts, missing) = match &query.node {
        Some(node) => match member_questions::ask_one(app, sender, node, question).await {
            Ok(parts) => (parts, Vec::new()),
            Err(member) => (Vec::new(), vec![member]),
        },
        None => {
            let Answers { answers, missing } = member_questions::ask_all(app, sender, question).await;
            (
                answers.into_iter().flat_map(|(_, parts)| parts).collect(),
                missing,
            )
        }
    };
    let mut callers = merged(parts);
    callers.retain(|caller| by == CallerOrder::Requests || caller.errors > 0);
    let page = Page::of(callers, &query.paging, |caller| {
        (rank(caller, by), caller.identity.clone())
    })?;
    Ok(Page {
        missing,
        total: None,
        ..page
    })
}

/// Sums what several members have counted of one caller. The member with the most requests tells the usual one.
fn merged(mut parts: Vec<BusyCaller>) -> Vec<BusyCaller> {
    parts.cold_sort_by_key(|part| Reverse(part.requests));
    let mut callers: BTreeMap<_, BusyCaller> = BTreeMap::new();
    for mut part in parts {
        callers
            .entry(part.identity.clone())
            .and_modify(|caller| {
                caller.requests += part.requests;
                caller.errors += part.errors;
                caller.last_error = caller.last_error.or(part.last_error);
                caller.active_at = caller.active_at.max(part.active_at);
                part.nodes.retain(|node| !caller.nodes.contains(node));
                caller.nodes.append(&mut part.nodes);
            })
            .or_insert(part);
    }
    callers.into_values().collect()
}
