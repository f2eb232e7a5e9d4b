//! Says what a rollout would do.

use std::slice;

use rollcall_api_types::Name;
use rollcall_api_types::rollouts::{RolloutBody, RolloutPlan, RolloutPreview};
use rollcall_core::ConfigurationKey;
use rollcall_rollout::Rollout;

use crate::application::Application;
use crate::configs::api_values::key_of;
use crate::configs::changes::checks::{check_writable, keys_of};
use crate::configs::request_error::RequestError;
use crate::request::sender::Sender;
use crate::rollouts::start::{self, Repetition};
use crate::rollouts::survey::{self, Probing};

/// What a plan would do now, whatever the content is.
///
/// # Errors
/// A wrong name or plan.
pub async fn of_plan(
    app: &Application,
    sender: &Sender,
    name: &Name,
    wanted: &RolloutPlan,
) -> Result<RolloutPreview, RequestError> {
    let key = key_of(name)?;
    start::check_services(sender, key.namespace(), wanted)?;
    let rollout = start::planned(app, slice::from_ref(&key), wanted)?;
    Ok(preview(
        app,
        sender,
        &key,
        &[(key.clone(), [0; 16])],
        rollout,
        Probing::Nothing,
    )
    .await)
}

/// What a start would do now. Rules are left out, since a proposal has the same preview.
///
/// # Errors
/// As for a publication; a wrong plan.
pub async fn of_change(
    app: &Application,
    sender: &Sender,
    name: &Name,
    body: RolloutBody,
) -> Result<RolloutPreview, RequestError> {
    let key = key_of(name)?;
    let (edits, plan) = start::checked(app, sender, name, body).await?;
    let keys = keys_of(&edits);
    let mut rollout = start::planned(app, &keys, &plan)?;
    rollout.added_keys = start::added_keys(app, &edits).await?;
    let repetition = start::repetition(app, &edits, &rollout.plan).await?;
    if repetition.is_none() {
        start::check_not_withdrawn(app, sender, &edits).await?;
    }
    let probing = match check_writable(sender, &keys) {
        Ok(()) => Probing::Preview,
        Err(_) => Probing::Nothing,
    };
    let seen = preview(app, sender, &key, &start::contents(&edits), rollout, probing).await;
    Ok(match repetition {
        None => seen.refused_for(start::obstacle(app, &keys).map(|(_, obstacle)| obstacle)),
        Some(repetition) => RolloutPreview {
            obstacle: None,
            detail: None,
            unchanged: matches!(repetition, Repetition::Published(_)),
            ..seen
        },
    })
}

async fn preview(
    app: &Application,
    sender: &Sender,
    key: &ConfigurationKey,
    contents: &[(ConfigurationKey, [u8; 16])],
    rollout: Rollout,
    probing: Probing,
) -> RolloutPreview {
    let survey = survey::take(app, contents, &rollout, probing).await;
    let services = survey::services(key.namespace(), &rollout);
    let scope = sender.scope.clone();
    let rehearse = move |_: &_| rollout.preview(&survey, &services, &|service| scope.shows(service));
    let seen = app.scans().run(rehearse).await;
    RolloutPreview {
        is_new: app.configurations().table().releases(key).formal().is_none(),
        ..seen
    }
}
