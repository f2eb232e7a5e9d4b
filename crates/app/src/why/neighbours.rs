//! Tells the changes that a failed instance has fetched from those of other applications at its address.

use rollcall_node::ApplicationName;
use std::collections::BTreeMap;

use rollcall_api_types::U64;
use rollcall_api_types::events::{Cause, ExplainedState, ForeignFetch, InstanceExplanation};
use rollcall_node::Node;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use super::fetched::FetchesHere;
use crate::application::Application;
use crate::configs::reading::fetches::Fetch;
use crate::request::member_questions::{Question, ask_all};
use crate::request::sender::Sender;

/// Largest number of listeners that a member names for one instance.
const MAX_EACH: usize = 100;

/// Asks a member who has made these fetches.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct FetchersHere(FetchesHere);

/// A listener that has fetched a version.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Fetcher {
    version: u64,
    application: Option<SmolStr>,
    /// It still listens at this member.
    runs: bool,
}

impl Question for FetchersHere {
    const NAME: &'static str = "fetchers";
    type Answer = Vec<Vec<Fetcher>>;

    async fn answer(self, app: &Application, scope: Scope) -> Self::Answer {
        let application = app.clone();
        let finding = app.scans().page(move |node: &Node, _| {
            let (now, mut listeners) = (application.executor().now(), BTreeMap::new());
            let mut fetcher = |fetch: &Fetch| {
                let polls = || {
                    let waiting = node.configurations.progress(&fetch.key, now).into_iter();
                    let polls = waiting.filter(|it| it.poll.is_some());
                    Vec::from_iter(polls.map(|it| (it.client.ip, it.client.app)))
                };
                let runs = match fetch.listener.connection {
                    Some(id) => node.clients.remote_ip(id).is_some(),
                    None => (listeners.entry(fetch.key.clone()).or_insert_with(polls).iter())
                        .any(|(ip, app)| *ip == fetch.ip && *app == fetch.listener.application),
                };
                Fetcher {
                    version: fetch.version,
                    application: (fetch.listener.application.clone())
                        .filter(|it| ApplicationName::said(it).is_some()),
                    runs,
                }
            };
            let found = self.0.find(&application, &scope, MAX_EACH);
            let of_each = found.iter().map(|own| own.iter().map(&mut fetcher).collect());
            of_each.collect()
        });
        finding.await
    }
}

/// The fetches of these instances that only other applications have made.
pub(super) async fn foreign_fetches(
    app: &Application,
    sender: &Sender,
    items: &mut [InstanceExplanation],
) -> Vec<ForeignFetch> {
    let items = items.iter_mut().filter(|item| !item.fetched.is_empty());
    let (question, failed) = FetchesHere::about(items);
    let mut fetchers = Vec::from_iter(failed.iter().map(|_| Vec::new()));
    if !failed.is_empty() {
        for (_, answer) in ask_all(app, sender, FetchersHere(question)).await.answers {
            fetchers
                .iter_mut()
                .zip(answer)
                .for_each(|(all, more)| all.extend(more));
        }
    }
    let found = failed
        .iter()
        .zip(&fetchers)
        .flat_map(|(item, all)| foreign(item, all));
    found.collect()
}

/// The fetches of an instance whose listeners all belong to other applications.
fn foreign(item: &InstanceExplanation, fetchers: &[Fetcher]) -> Vec<ForeignFetch> {
    let is_named = |it: &Fetcher| it.application.as_deref() == Some(&*item.service.name);
    let has_died = item.state != ExplainedState::Up
        && matches!(
            item.cause,
            Cause::ConnectionClosed | Cause::ConnectionSilent | Cause::BeatsStopped
        );
    let (knows_name, has_one_ended) = (fetchers.iter().any(is_named), fetchers.iter().any(|it| !it.runs));
    let is_other = |it: &Fetcher| match &it.application {
        // Most applications are named like their service.
        Some(_) if knows_name => !is_named(it),
        // Otherwise, a listener that has outlived the instance or another listener is not its own.
        name => {
            it.runs && (has_died || has_one_ended || (name.is_some() && item.state == ExplainedState::Gone))
        }
    };
    let of_others = |version: U64| {
        let mut listeners = fetchers.iter().filter(|it| it.version == version.0).peekable();
        (listeners.peek().is_some() && listeners.clone().all(is_other)).then(|| {
            let application = listeners.find_map(|it| it.application.as_deref());
            ForeignFetch::new(item, version, application.map(str::to_owned))
        })
    };
    item.fetched
        .iter()
        .filter_map(|fetch| of_others(fetch.version))
        .collect()
}
