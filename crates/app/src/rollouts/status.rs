//! Lists rollouts, and shows one with the view of the leader.

use std::cmp::Reverse;
use std::sync::Arc;

use rollcall_api_types::configurations::ConfigurationAttributes;
use rollcall_api_types::rollouts::{
    Rollout, RolloutCause, RolloutContent, RolloutFile, RolloutProgress, RolloutStatus, RolloutsQuery,
};
use rollcall_api_types::{ApiError, ItemKind, Name, Page, U64};
use rollcall_configs::draft::store_key;
use rollcall_consensus::parts::configurations::hex;
use rollcall_consensus::parts::rollouts as part;
use rollcall_core::ConfigurationKey;
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_node::rights::Scope;
use rollcall_rollout::{Watch, finding};
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::configs::api_values::{attributes_of, key_of};
use crate::configs::request_error::RequestError;
use crate::request::member_questions::{Question, ask_one};
use crate::request::names::configuration_name;
use crate::request::names::known_key;
use crate::request::sender::Sender;
use crate::rollouts::state::{StoredRollout, clocks};

/// Asks the leader what it sees of the rollout of a configuration.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ProgressQuestion(Name);

impl Question for ProgressQuestion {
    const NAME: &'static str = "rolloutProgress";
    type Answer = Option<RolloutProgress>;

    async fn answer(self, app: &Application, scope: Scope) -> Self::Answer {
        let stored = app
            .rollouts()
            .get(&key_of(&self.0).ok().filter(|key| scope.shows(key))?)?;
        let watch = app.rollouts().watches.lock().get(&stored.row.id)?.clone();
        Some(
            watch
                .lock()
                .progress(&stored.rollout, clocks(app.executor().now())),
        )
    }
}

/// The last rollout of each configuration that the sender may read.
///
/// # Errors
/// A wrong cursor.
pub fn list(app: &Application, sender: &Sender, query: &RolloutsQuery) -> Result<Page<Rollout>, ApiError> {
    let (all, namespace) = (app.rollouts().all(), query.namespace.as_deref().map(namespace_of));
    let is_wanted = |key: &&ConfigurationKey| {
        sender.scope.shows(*key) && namespace.is_none_or(|id| id == key.namespace())
    };
    let found = all
        .iter()
        .filter_map(|stored| Some((stored, stored.keys.iter().find(is_wanted)?)));
    let page = Page::of(found.collect(), &query.paging, |(stored, _)| {
        Reverse(stored.row.id)
    })?;
    Ok(page.map(|(stored, key)| shown(stored, key, sender)))
}

/// The last rollout of a configuration.
///
/// # Errors
/// There is none.
pub async fn status(app: &Application, sender: &Sender, name: &Name) -> Result<RolloutStatus, RequestError> {
    let key = key_of(name)?;
    let has_quorum = app.store().catch_up().await.is_ok();
    let (stored, now) = (find(app, &key)?, clocks(app.executor().now()));
    let mut progress = Watch::default().progress(&stored.rollout, now);
    match app.store().status().leader.filter(|_| has_quorum) {
        _ if stored.rollout.state.has_ended() => {}
        None => progress.hold = Some(finding(RolloutCause::NoQuorum, None, now.wall)),
        Some(leader) => match ask_one(app, sender, &leader, ProgressQuestion(name.clone())).await {
            Ok(seen) => progress = seen.unwrap_or(progress),
            Err(_) => progress.hold = Some(finding(RolloutCause::SilentMember, Some(&leader), now.wall)),
        },
    }
    Ok(RolloutStatus {
        rollout: shown(&stored, &key, sender),
        progress,
    })
}

/// The content of the last rollout of a configuration.
///
/// # Errors
/// There is none, or the history has dropped its content.
pub async fn content(app: &Application, name: &Name) -> Result<RolloutContent, RequestError> {
    let key = key_of(name)?;
    // Without a quorum, this member's copy must do, as for the status.
    let _ = app.store().catch_up().await;
    let (stored, key) = (find(app, &key)?, store_key(&key));
    let id = stored.row.release_id(&key).ok_or_else(|| removes(name))?;
    let text = app
        .configurations()
        .history
        .read_rows(move |rows| part::text(rows, &key, id));
    Ok(RolloutContent {
        id: U64(stored.row.id),
        content: String::from_utf8_lossy(&text.await?.ok_or_else(|| dropped(name))?).into_owned(),
    })
}

/// The attributes that the last rollout of a configuration publishes.
///
/// # Errors
/// As [`content`].
pub async fn attributes(app: &Application, name: &Name) -> Result<ConfigurationAttributes, RequestError> {
    let key = key_of(name)?;
    let _ = app.store().catch_up().await;
    let (stored, key) = (find(app, &key)?, store_key(&key));
    let id = stored.row.release_id(&key).ok_or_else(|| removes(name))?;
    let release = app
        .configurations()
        .history
        .read_rows(move |rows| part::release(rows, &key, id));
    let release = release.await?.ok_or_else(|| dropped(name))?;
    Ok(attributes_of(&name.name, &release.attributes))
}

fn removes(name: &Name) -> ApiError {
    ApiError::not_found(format!(
        "the rollout removes {name}, and so has no content for it"
    ))
}

fn dropped(name: &Name) -> ApiError {
    ApiError::not_found(format!(
        "the history has dropped the content of the rollout of {name}"
    ))
}

pub(super) fn find(app: &Application, key: &ConfigurationKey) -> Result<Arc<StoredRollout>, ApiError> {
    app.rollouts().get(key).ok_or_else(|| {
        ApiError::not_found(format!("{} has no rollout", configuration_name(key)))
            .because(ItemKind::Rollout.missing(configuration_name(key)))
    })
}

/// A rollout with the name and the content of one of its files.
pub(super) fn shown(
    StoredRollout { keys, row, rollout }: &StoredRollout,
    key: &ConfigurationKey,
    sender: &Sender,
) -> Rollout {
    let all = keys.iter().zip(&row.files);
    let named = all
        .clone()
        .find(|(other, _)| *other == key)
        .map_or(row.files.first(), |(_, file)| file);
    let readable = all.filter(|(key, _)| sender.scope.shows(*key));
    let n_hidden = keys.len() - readable.clone().count();
    let files = readable
        .filter(|_| keys.len() > 1)
        .map(|(key, file)| RolloutFile {
            name: configuration_name(key),
            base_version: U64(file.base),
            md5: file.md5.map(|md5| hex(&md5)),
        });
    Rollout {
        name: configuration_name(key),
        id: U64(row.id),
        state: rollout.state,
        summary: rollout.summary(),
        finding: rollout.finding.clone(),
        plan: rollout.plan.shown(),
        step: rollout.step(),
        steps: rollout.steps(),
        chosen: rollout.n_chosen(),
        listeners: rollout.n_listeners,
        held_back: rollout.is_held_back,
        applications: rollout.reach(&|service| sender.scope.shows(&known_key(service))),
        tolerated: rollout.tolerated.clone(),
        tolerated_count: rollout.n_tolerated,
        added_keys: rollout
            .added_keys
            .iter()
            .filter(|_| n_hidden == 0)
            .cloned()
            .collect(),
        base_version: U64(named.base),
        md5: named.md5.map(|md5| hex(&md5)).unwrap_or_default(),
        author: row.author.user.as_deref().map(Into::into),
        note: row.note.as_deref().map(Into::into),
        started_at: rollout.started,
        changed_at: rollout.changed,
        may: sender.may(key),
        files: files.collect(),
        hidden_files: (n_hidden > 0).then_some(n_hidden),
    }
}
