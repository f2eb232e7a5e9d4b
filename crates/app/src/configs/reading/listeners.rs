//! Who listens to a configuration at all members, and whether each has fetched it.
//!
//! Members only say what their listeners have. The member that asks judges all of them by its own releases, so that the
//! counts refer to one version.

use std::collections::HashMap;

use rollcall_api_types::configurations::{
    ConfigurationListener, ListenerCounts, ListenerProtocol, ListenerState, ListenersPage, ListenersQuery,
};
use rollcall_api_types::{MissingMember, Name, Page, U64};
use rollcall_configs::table::{Reader, Releases, Tag};
use rollcall_consensus::parts::configurations::hex;
use rollcall_core::model::audience::Channel;
use rollcall_core::{ConfigurationKey, Now};
use rollcall_node::ApplicationName;
use rollcall_node::Node;
use rollcall_node::configurations::ListenerProgress;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::application::Application;
use crate::configs::Configurations;
use crate::configs::api_values::key_of;
use crate::configs::reading::poll_succession::{Poll, remove_succeeded};
use crate::configs::request_error::RequestError;
use crate::request::member_questions::{Answers, Question, ask_all};
use crate::request::names::configuration_name;
use crate::request::sender::Sender;
use crate::store::vault::Vault;

/// Time in which a client fetches a change, in milliseconds. Afterwards it is behind.
const FETCH_TIME: u64 = 10_000;
/// By how many milliseconds the rounding of times can shift two ages against each other.
const AGE_ROUNDING: u64 = 3;

/// Asks a member for its listeners to a configuration, or to any file of a set.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ListenersQuestion {
    #[serde(flatten)]
    first: Name,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    further: Vec<Name>,
}

/// A listener in the answer of a member. Times are ages in milliseconds, so clocks need not agree.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Listening {
    number: u64,
    pub(crate) ip: SmolStr,
    #[serde(skip_serializing_if = "Option::is_none")]
    tag: Option<SmolStr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) app: Option<SmolStr>,
    /// The name of its machine token, if it says no name of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    token: Option<SmolStr>,
    sdk: Option<SmolStr>,
    pub(crate) md5: Option<String>,
    waited: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    poll: Option<Poll>,
    /// The number of its channel.
    #[serde(skip_serializing_if = "Option::is_none")]
    connection: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) remote: Option<SmolStr>,
    pub(crate) keys: u64,
    /// True when it may get the secrets of the configuration.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) receives_secrets: bool,
    /// The index of the first file of the question to which it listens. `md5` is about that one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    file: Option<usize>,
    /// What it has of the further ones to which it listens, by their indexes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    further: Vec<(usize, Option<String>)>,
}

impl Question for ListenersQuestion {
    const NAME: &'static str = "configurationListeners";
    type Answer = Vec<Listening>;

    async fn answer(self, app: &Application, scope: Scope) -> Vec<Listening> {
        let names = [self.first].into_iter().chain(self.further);
        let keys = names.map(|name| key_of(&name).ok().filter(|key| scope.shows(key)));
        let Some(keys) = keys.collect::<Option<Vec<_>>>() else {
            return Vec::new();
        };
        let exec = app.executor().clone();
        let scan = move |node: &Node, _| {
            let (mut all, mut places) = (Vec::<Listening>::new(), HashMap::new());
            for (index, key) in keys.iter().enumerate() {
                let (listeners, now) = (&node.configurations, exec.now());
                // In this order, a poll that is answered in between comes twice, and is never missed.
                let found = listeners.progress(key, now);
                for one in found.into_iter().chain(listeners.progress_of_answered(key, now)) {
                    let place = *places
                        .entry((one.poll.is_some(), one.number))
                        .or_insert(all.len());
                    match all.get_mut(place) {
                        Some(known) if known.last_file() == index => {}
                        Some(known) => known.further.push((index, one.md5.map(|md5| hex(&md5)))),
                        None => all.push(Listening {
                            file: (index > 0).then_some(index),
                            ..Listening::new(one, key, node, now)
                        }),
                    }
                }
            }
            all
        };
        app.scans().page(scan).await
    }
}

impl Listening {
    fn new(progress: ListenerProgress, key: &ConfigurationKey, node: &Node, now: Now) -> Self {
        let (app, token) = match progress.client.application() {
            Some(ApplicationName::Token(name)) => (None, Some(name)),
            name => (name.and_then(ApplicationName::own), None),
        };
        Listening {
            receives_secrets: node
                .rights()
                .receives_secrets(&progress.client.identity, key, now),
            number: progress.number,
            ip: progress.client.ip,
            tag: progress.client.tag,
            app,
            token,
            sdk: progress.client.sdk,
            md5: progress.md5.map(|md5| hex(&md5)),
            waited: progress.waited.0,
            connection: progress.channel.connection(),
            remote: progress.remote_ip,
            keys: progress.listens_to,
            poll: progress.poll.map(Poll::from),
            file: None,
            further: Vec::new(),
        }
    }

    fn last_file(&self) -> usize {
        self.further
            .last()
            .map(|(index, _)| *index)
            .or(self.file)
            .unwrap_or(0)
    }

    /// True when it has these contents of all files to which it listens. They are in the order of the question.
    pub(crate) fn has_all(&self, md5s: &[String]) -> bool {
        let has = |index: usize, md5: &Option<String>| md5.as_ref() == md5s.get(index);
        has(self.file.unwrap_or(0), &self.md5) && self.further.iter().all(|(index, md5)| has(*index, md5))
    }

    /// Its address and its application, for people.
    pub(crate) fn label(&self) -> String {
        match self.app.as_ref().or(self.token.as_ref()) {
            Some(application) => format!("{} {application}", self.ip),
            None => self.ip.to_string(),
        }
    }

    pub(crate) fn channel(&self) -> Channel {
        self.connection.map_or(Channel::Http, Channel::Connection)
    }

    /// The time since the answer to a long poll.
    pub(crate) fn answered(&self) -> Option<u64> {
        self.poll?.answered
    }

    pub(crate) fn reader(&self) -> Reader {
        Reader {
            ip: self.ip.clone(),
            tag: self.tag.clone().map_or(Tag::None, Tag::Own),
            channel: Some(self.channel()),
        }
    }

    fn state(&self, vault: &Vault, key: &ConfigurationKey, releases: &Releases, now: Now) -> ListenerState {
        let meant = releases.for_reader(&self.reader());
        if !self.receives_secrets && meant.is_some_and(|meant| vault.has_references(key, meant.version)) {
            return ListenerState::SecretsDenied;
        }
        // The listener's member may not have applied the change yet.
        let is_new = meant.is_some_and(|meant| now.wall.0.abs_diff(meant.modified) < FETCH_TIME);
        match meant.map(|meant| meant.md5_text()) == self.md5 {
            true if meant.is_some_and(|meant| meant.audience.is_some()) => ListenerState::Gray,
            true => ListenerState::Current,
            false if is_new || self.waited < FETCH_TIME => ListenerState::Told,
            false => ListenerState::Behind,
        }
    }

    fn shown(self, node: &str, state: ListenerState) -> ConfigurationListener {
        let (protocol, kind) = match self.poll {
            None => (ListenerProtocol::Grpc, "connection"),
            Some(_) => (ListenerProtocol::LongPolling, "poll"),
        };
        ConfigurationListener {
            id: format!("{kind}-{}", self.number),
            ip: self.ip.into(),
            application: self.app.or(self.token).map(String::from),
            sdk: self.sdk.map(String::from),
            tag: self.tag.map(String::from),
            node: node.to_owned(),
            protocol,
            state,
            md5: self.md5,
        }
    }
}

/// A page of the listeners to a configuration at all members.
///
/// # Errors
/// A wrong name or cursor.
pub async fn page(
    app: &Application,
    sender: &Sender,
    query: &ListenersQuery,
) -> Result<ListenersPage, RequestError> {
    let key = key_of(&query.name)?;
    query.paging.after::<(String, String, String)>()?;
    let told = Told::ask(app, sender, query.name.clone(), Vec::new()).await;
    let (releases, now) = (app.configurations().table.releases(&key), app.executor().now());
    let (app_of_scan, query) = (app.clone(), query.clone());
    let merge = move |_: &Node, _| {
        let (all, missing) = told.merged();
        let (mut counts, mut items) = (ListenerCounts::default(), Vec::new());
        let configurations = app_of_scan.configurations();
        for (node, mut listening) in all {
            let state = listening.state(configurations.vault(), &key, &releases, now);
            let md5 = listening.md5.and_then(|md5| u128::from_str_radix(&md5, 16).ok());
            listening.md5 = md5.map(|md5| hex(&configurations.shown_md5(&key, md5.to_be_bytes())));
            *match state {
                ListenerState::Current => &mut counts.current,
                ListenerState::Told => &mut counts.told,
                ListenerState::Behind => &mut counts.behind,
                ListenerState::Gray => &mut counts.gray,
                ListenerState::SecretsDenied => &mut counts.secrets_denied,
            } += 1;
            if query.state.is_none_or(|wanted| wanted == state) {
                items.push(listening.shown(&node, state));
            }
        }
        let page = Page::of(items, &query.paging, |one| {
            (one.ip.clone(), one.node.clone(), one.id.clone())
        })?;
        Ok(ListenersPage {
            page: Page { missing, ..page },
            counts,
            version: U64(releases.formal().map_or(0, |formal| formal.version)),
        })
    };
    app.scans().page(merge).await
}

/// The listeners to any of these configurations at all members, without long polls whose clients have not come back.
pub(crate) async fn present(
    app: &Application,
    sender: &Sender,
    keys: &[ConfigurationKey],
) -> (Vec<Listening>, Vec<MissingMember>) {
    let mut names = keys.iter().map(configuration_name);
    let Some(first) = names.next() else {
        return Default::default();
    };
    let (all, missing) = Told::ask(app, sender, first, names.collect()).await.merged();
    let all = all.into_iter().map(|(_, one)| one);
    let is_present = |one: &Listening| one.answered().is_none_or(|age| age < FETCH_TIME);
    (all.filter(is_present).collect(), missing)
}

/// What all members have told of their listeners.
struct Told {
    asked: Answers<Vec<Listening>>,
    /// The members have measured their ages at most so many milliseconds apart.
    skew: u64,
}

impl Told {
    async fn ask(app: &Application, sender: &Sender, first: Name, further: Vec<Name>) -> Self {
        let began = app.executor().now().mono;
        let asked = ask_all(app, sender, ListenersQuestion { first, further }).await;
        let skew = app.executor().now().mono.since(began).0 + AGE_ROUNDING;
        Told { asked, skew }
    }

    /// The listeners with their members, without answered polls whose clients have polled again, and the missing members.
    fn merged(self) -> (Vec<(SmolStr, Listening)>, Vec<MissingMember>) {
        let answers = self.asked.answers.into_iter();
        let mut all = Vec::from_iter(
            answers.flat_map(|(node, found)| found.into_iter().map(move |one| (node.clone(), one))),
        );
        remove_succeeded(
            &mut all,
            |(node, one)| Some((&one.ip, node, one.poll?)),
            self.skew,
        );
        (all, self.asked.missing)
    }
}

impl Configurations {
    /// The configurations that `scope` shows, each with the number of listeners at this member that are behind, and again with the
    /// number of those that lack the permission for its secrets. Reads all listeners, so call it in a scan.
    pub fn listeners_in_trouble(
        &self,
        node: &Node,
        scope: &Scope,
        now: Now,
    ) -> Vec<(ConfigurationKey, ListenerState, usize)> {
        let mut found = Vec::new();
        for key in node
            .configurations
            .listened()
            .into_iter()
            .filter(|key| scope.shows(key))
        {
            let releases = self.table.releases(&key);
            let state = |progress| {
                Listening::new(progress, &key, node, now).state(self.vault(), &key, &releases, now)
            };
            let states = Vec::from_iter(node.configurations.progress(&key, now).into_iter().map(state));
            for trouble in [ListenerState::Behind, ListenerState::SecretsDenied] {
                let count = states.iter().filter(|state| **state == trouble).count();
                found.extend((count > 0).then(|| (key.clone(), trouble, count)));
            }
        }
        found
    }
}
