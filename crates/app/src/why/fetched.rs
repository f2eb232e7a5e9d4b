//! Names the configurations that an address has fetched shortly before its instance failed.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use rollcall_api_types::events::{
    Cause, Event, EventKind, ExplainedState, FetchedConfiguration, InstanceExplanation,
};
use rollcall_api_types::{ColdSort, Time, U64};
use rollcall_core::model::host;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::configs::reading::fetches::Fetch;
use crate::request::member_questions::{Question, ask_all};
use crate::request::names::configuration_name;
use crate::request::sender::Sender;

/// Milliseconds before a failure in which a fetch may be its reason.
const WINDOW: u64 = 300_000;
/// Largest number of instances in a question, and of fetches for each.
const MAX_INSTANCES: usize = 100;
const MAX_EACH: usize = 10;

/// Asks a member what each of these IP addresses has fetched before its time.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct FetchesHere(Vec<(String, Time)>);

impl Question for FetchesHere {
    const NAME: &'static str = "fetches";
    type Answer = Vec<Vec<FetchedConfiguration>>;

    async fn answer(self, app: &Application, scope: Scope) -> Self::Answer {
        let application = app.clone();
        let finding = app.scans().page(move |_, _| {
            let found = self.find(&application, &scope, MAX_EACH);
            found.iter().map(|own| own.iter().map(shown).collect()).collect()
        });
        finding.await
    }
}

impl FetchesHere {
    /// The question about those of these instances that have failed, and they in its order.
    pub(super) fn about<'a>(
        items: impl Iterator<Item = &'a mut InstanceExplanation>,
    ) -> (Self, Vec<&'a mut InstanceExplanation>) {
        let failed = items.filter_map(|item| {
            let time = failed_at(item)?;
            Some(((host::ip_of(&item.ip)?.to_string(), time), item))
        });
        let (wanted, failed) = failed.take(MAX_INSTANCES).unzip();
        (FetchesHere(wanted), failed)
    }

    /// For each address, its last fetches at this node. Call it in a scan.
    pub(super) fn find(&self, app: &Application, scope: &Scope, most: usize) -> Vec<Vec<Fetch>> {
        let ips: BTreeSet<_> = self.0.iter().map(|(ip, _)| host::canonical(ip)).collect();
        let found = app
            .configurations()
            .fetches
            .find(|fetch| fetch.ips().any(|ip| ips.contains(&*host::canonical(ip))));
        let of = |(ip, failed): &(String, Time)| {
            let before = failed.0.saturating_sub(WINDOW)..=failed.0;
            let own = found.iter().filter(|fetch| {
                before.contains(&fetch.time.0)
                    && fetch.ips().any(|own| host::is_same(ip, own))
                    && scope.shows(&fetch.key)
            });
            own.take(most).cloned().collect()
        };
        self.0.iter().take(MAX_INSTANCES).map(of).collect()
    }
}

fn shown(fetch: &Fetch) -> FetchedConfiguration {
    FetchedConfiguration {
        name: configuration_name(&fetch.key),
        version: U64(fetch.version),
        gray: fetch.is_gray,
        time: fetch.time,
    }
}

/// The time of its failure, unless an operator has caused that. One that is up again counts with its last outage: a withdrawn
/// rollout has often cured it before anybody asks.
fn failed_at(item: &InstanceExplanation) -> Option<Time> {
    use ExplainedState::{Disabled, Gone, Unhealthy, Up};
    let is_outage = |event: &&Event| matches!(event.kind, EventKind::Down | EventKind::Unhealthy);
    let (cause, time) = match item.state {
        Gone | Unhealthy | Disabled => (item.cause, item.since?),
        Up => item
            .events
            .iter()
            .find(is_outage)
            .map(|event| (event.cause, event.time))?,
        _ => return None,
    };
    (cause != Cause::Operator).then_some(time)
}

/// Adds the fetches to the instances that have failed.
pub(super) async fn add(app: &Application, sender: &Sender, items: &mut [InstanceExplanation]) {
    let (question, mut failed) = FetchesHere::about(items.iter_mut());
    if failed.is_empty() || app.configurations().table().is_empty() {
        return;
    }
    for (_, answer) in ask_all(app, sender, question).await.answers {
        for (item, fetched) in failed.iter_mut().zip(answer) {
            item.fetched.extend(fetched);
            item.fetched.cold_sort_by_key(|fetch| Reverse(fetch.time));
            item.fetched.dedup_by_key(|fetch| fetch.version);
            item.fetched.truncate(MAX_EACH);
        }
    }
}
