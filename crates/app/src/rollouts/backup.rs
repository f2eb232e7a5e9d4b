//! A rollout as a line of a backup. It comes back paused, and serves the former content: its listeners may be gone, and nobody
//! has watched them since.

use rollcall_api_types::ApiError;
use rollcall_api_types::rollouts::RolloutCause;
use rollcall_configs::draft::{self, Draft, store_key, table_key};
use rollcall_configs::refusal::Refusal;
use rollcall_configs::writer::Writer;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::{Action, Edit, ReleaseKey};
use rollcall_consensus::parts::rollouts::{self as part, Command, Start};
use rollcall_core::Limits;
use rollcall_rollout::{Plan, Rollout, finding};
use rollcall_transfer::backup::configuration_item::{ConfigurationItem, RolloutItem};
use rollcall_transfer::backup::item::Item;
use serde::Deserialize;
use vec1::Vec1;

use crate::application::Application;
use crate::configs::changes::checks::check_distinct;
use crate::configs::request_error::RequestError;
use crate::configs::writing::rule_checks::exemption;
use crate::rollouts::state::clocks;
use crate::rollouts::{start, transition};
use crate::store::documents::decode;

/// The line for an open rollout with these contents; `None` without any.
pub(crate) fn saved_rollout(
    row: part::Rollout,
    contents: Vec<ConfigurationItem>,
) -> Result<Option<Item>, StoreError> {
    let state = decode(
        &row.state,
        format_args!("the rollout of {}", table_key(&row.files.first().key)),
    )?;
    let removals = row.files.into_iter().filter(|file| file.md5.is_none());
    let mut contents = contents.into_iter();
    Ok(contents.next().map(|configuration| {
        Item::Rollout(Box::new(RolloutItem {
            configuration,
            note: row.note,
            state,
            further: contents.collect(),
            removals: removals.map(|file| (file.key.group, file.key.data_id)).collect(),
        }))
    }))
}

/// Checks a line.
pub(crate) fn restorable_rollout(app: &Application, item: &RolloutItem) -> Result<Start, RequestError> {
    let (configurations, exec) = (app.configurations(), app.executor());
    configurations.upstream.check_none("a rollout")?;
    let saved = Rollout::deserialize(&item.state)
        .map_err(|error| ApiError::invalid("state", error))?
        .upgraded();
    Plan::new(&saved.plan.shown())?;
    if !saved.is_within_steps() {
        return Err(ApiError::invalid("state", "want a step of the plan, with its addresses").into());
    }
    let (first, now) = (Draft::from(item.configuration.clone()), clocks(exec.now()).wall);
    let (origin, namespace) = (
        configurations.history.authorship(&first.author, exec),
        first.namespace.clone(),
    );
    let publication = |draft: Draft| {
        Ok::<_, Refusal>(Action::Publish(Box::new(
            draft.check(configurations.table(), Limits::for_restore())?,
        )))
    };
    let mut actions = Vec1::new(publication(first)?);
    for further in &item.further {
        actions.push(publication(further.clone().into())?);
    }
    for (group, data_id) in &item.removals {
        actions.push(Action::Remove(
            store_key(&draft::key(&namespace, group, data_id)?),
            ReleaseKey::Formal,
        ));
    }
    check_distinct(actions.iter().map(Action::key))?;
    let edits = actions.mapped(|action| Edit {
        note: item.note.clone(),
        ..Edit::plain(action, origin.clone())
    });
    let paused = saved.held_back(finding(RolloutCause::Restored, None, now), now);
    Ok(start::command(app, edits, &paused)?)
}

/// Starts the rollout of a line. The restore of its configuration has ended any other one.
pub(crate) async fn restore_rollout(app: &Application, item: &RolloutItem) -> Result<(), RequestError> {
    let mut start = restorable_rollout(app, item)?;
    let key = table_key(start.edits.first().action.key());
    for edit in &mut start.edits {
        if app
            .configurations()
            .table()
            .releases(&table_key(edit.action.key()))
            .formal()
            .is_none()
        {
            edit.base.push((ReleaseKey::Formal, 0));
        }
    }
    let is_done = transition::write(
        app,
        Command::Start(Box::new(start), exemption(&Writer::exempt(None), app.executor())),
    )
    .await?;
    // A request may come twice.
    let present = app
        .rollouts()
        .get(&key)
        .and_then(|stored| Some(stored.rollout.finding.as_ref()?.cause));
    match is_done || present == Some(RolloutCause::Restored) {
        true => Ok(()),
        false => Err(ApiError::conflict(format!(
            "the rollout of {key} cannot come back beside a gray release; withdraw that first"
        ))
        .into()),
    }
}
