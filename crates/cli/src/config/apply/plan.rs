//! Checks each change before any is made, and finds the way that the rules ask for.

use futures_util::stream::{self, TryStreamExt};
use reqwest::StatusCode;
use rollcall_api_types::configurations::{CheckBody, CheckConfiguration};
use rollcall_api_types::review::GetRequirements;
use rollcall_api_types::{Name, U64};
use rollcall_domain::configs::draft::kind_of;
use rollcall_domain::configs::syntax::odd_space;
use rollcall_domain::import::folder::{Cause, Fault, Faults, check_syntax};

use super::decision::{Step, Wishes};
use super::survey::{Target, Targets};
use crate::config::reference_check::wrong_reference;
use crate::connection::{CONCURRENT_REQUESTS, Refusal};
use crate::error::CommandError;
use crate::invocation::{Invocation, api_name};
use crate::output::note;

/// How a change is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    Direct,
    Proposal,
    Rollout,
}

/// A configuration with its step.
#[derive(Debug)]
pub(super) struct Item {
    pub name: Name,
    pub target: Target,
    pub step: Step,
    /// Only for [`Step::Change`].
    pub route: Route,
    /// What the request for a change has given: a version unless it has removed, or the id of a proposal or rollout. `None`
    /// until it is sent.
    pub result: Option<Result<Option<U64>, Refusal>>,
}

pub(super) async fn items(
    call: &Invocation,
    targets: Targets,
    wishes: Wishes,
) -> Result<Vec<Item>, CommandError> {
    let item = |(name, target): (Name, Target)| Item {
        step: target.facts.step(wishes),
        route: Route::Direct,
        result: None,
        name,
        target,
    };
    let mut items: Vec<_> = targets.into_iter().map(item).collect();
    let changes = || items.iter().filter(|item| item.step == Step::Change);
    Faults::of(changes().filter_map(|item| check(item).err()).collect())?;
    let mut faults = Vec::new();
    for Item { name, target, .. } in changes() {
        if let (Some(path), Some(content)) = (&target.path, &target.content) {
            let wrong = wrong_reference(&call.connection, name, content).await?;
            faults.extend(wrong.map(|rule| Fault::new(path, Cause::Rule(rule))));
        }
    }
    Faults::of(faults)?;
    if let Some(largest) = changes().max_by_key(|item| item.target.content.as_ref().map(String::len)) {
        check_size(call, largest).await?;
    }
    let ruled = items
        .iter_mut()
        .filter(|item| item.step == Step::Change && !wishes.overrides_rules);
    stream::iter(ruled.map(Ok))
        .try_for_each_concurrent(CONCURRENT_REQUESTS, |item| find_route(call, item))
        .await?;
    Ok(items)
}

/// A content that is published already is not checked, so that an old mistake blocks no other change.
fn check(Item { name, target, .. }: &Item) -> Result<(), Fault> {
    let (Some(path), Some(content)) = (&target.path, &target.content) else {
        return Ok(());
    };
    let kind = match &target.present {
        Some(present) if present.attributes.encrypted => return Err(Fault::new(path, Cause::Encrypted)),
        Some(present) => api_name(&present.attributes.kind),
        None => kind_of(&name.name).to_owned(),
    };
    check_syntax(path, &kind, content)?;
    if let Some(odd) = odd_space(&kind, content) {
        note(format_args!("warning: {}: {odd}", path.display()));
    }
    Ok(())
}

/// Only the node knows its `message_limit`.
async fn check_size(call: &Invocation, Item { name, target, .. }: &Item) -> Result<(), CommandError> {
    let (Some(path), Some(content)) = (&target.path, target.content.clone()) else {
        return Ok(());
    };
    let body = CheckBody { content, kind: None };
    match call.connection.call::<CheckConfiguration>(name, &body).await {
        Err(refusal) if refusal.status == Some(StatusCode::PAYLOAD_TOO_LARGE) => {
            Err(Faults::from(Fault::new(path, Cause::Rule(refusal.text))).into())
        }
        checked => Ok(checked.map(drop)?),
    }
}

async fn find_route(call: &Invocation, item: &mut Item) -> Result<(), CommandError> {
    let needs = call.connection.call::<GetRequirements>(&item.name, &()).await?;
    item.route = match (needs.review, needs.rollout.is_some()) {
        (false, false) => Route::Direct,
        (false, true) if item.target.content.is_some() => Route::Rollout,
        // A removal has no steps.
        _ => Route::Proposal,
    };
    Ok(())
}
