//! Checks each change before any is made, and finds the way that the rules ask for.

use futures_util::stream::{self, TryStreamExt};
use reqwest::StatusCode;
use rollcall_api_types::configurations::{BaselineOwner, CheckBody, CheckConfiguration};

use rollcall_api_types::{Name, U64};
use rollcall_configs::draft::kind_of;
use rollcall_configs::risk::{AllowedRisks, Risk, way_to_insist};
use rollcall_formats::syntax;
use rollcall_formats::warning::first_warning;
use rollcall_transfer::import::folder::{Cause, Fault, Faults, check_syntax};

use super::decision::{Claim, Conflict, Step, Wishes};
use super::item::Item;
use super::scope::Scope;
use super::survey::{Target, Targets};
use super::together;
use crate::config::change_set::Route;
use crate::config::folder_names::chosen;
use crate::config::publish::kind_to_check;
use crate::config::reference_check::wrong_reference;
use crate::connection::CONCURRENT_REQUESTS;
use crate::error::CommandError;
use crate::invocation::Invocation;
use crate::output::note;

pub(super) async fn items(
    call: &Invocation,
    targets: Targets,
    scope: &Scope<'_>,
) -> Result<Vec<Item>, CommandError> {
    let arguments = scope.arguments;
    let revision = revision(&targets, scope)?;
    let all = Vec::from_iter(targets.keys());
    let named = chosen(
        &arguments.names,
        &arguments.dir,
        &scope.places,
        &all,
        "file or baseline of this folder",
    )?;
    let overrides_rules = call.connection.override_reason.is_some();
    let item = |(name, target): (Name, Target)| {
        let wishes = Wishes {
            prunes: arguments.prune,
            overwrites: arguments.overwrite && (arguments.names.is_empty() || named.contains(&name)),
            overrides_rules,
        };
        let step = target.facts.step(wishes);
        Item {
            step,
            endings: target.facts.endings(step, wishes),
            owner: sets_owner(&target, step).then(|| BaselineOwner {
                source: arguments.source.clone(),
                revision,
                alias: scope.alias(&name.namespace),
            }),
            route: Route::Direct,
            result: None,
            change: None,
            name,
            target,
        }
    };
    let mut items: Vec<_> = targets.into_iter().map(item).collect();
    match arguments.together {
        true => together::join(&mut items)?,
        false => together::check_no_split(&items)?,
    }
    check_contents(call, &items).await?;
    find_routes(call, &mut items, arguments.together).await?;
    Ok(items)
}

/// Refuses a run in which any change has a mistake.
async fn check_contents(call: &Invocation, items: &[Item]) -> Result<(), CommandError> {
    let changes = || items.iter().filter(|item| item.step == Step::Change);
    let mistakes = changes().filter_map(|item| check(item, call.connection.allowed).err());
    Faults::of(mistakes.chain(items.iter().filter_map(emptied)).collect())?;
    let mut faults = Vec::new();
    for Item { name, target, .. } in changes() {
        if let (Some(path), Some(content)) = (&target.path, &target.content) {
            let wrong = wrong_reference(&call.connection, name, None, content).await?;
            faults.extend(wrong.map(|rule| Fault::new(path, Cause::Rule(rule))));
        }
    }
    Faults::of(faults)?;
    if let Some(largest) = changes().max_by_key(|item| item.target.content.as_ref().map(String::len)) {
        check_size(call, largest).await?;
    }
    Ok(())
}

/// Gives each change the way that the rules ask for.
async fn find_routes(call: &Invocation, items: &mut [Item], is_set: bool) -> Result<(), CommandError> {
    let set = together::set_of(items.iter().filter(|_| is_set), None);
    if set.items.len() > 1 {
        let route = set.route(&call.connection).await?;
        items.iter_mut().for_each(|item| item.route = route);
        return Ok(());
    }
    let overrides_rules = call.connection.override_reason.is_some();
    let ruled = items
        .iter_mut()
        .filter(|item| item.step == Step::Change && !overrides_rules);
    stream::iter(ruled.map(Ok))
        .try_for_each_concurrent(CONCURRENT_REQUESTS, |item| find_route(call, item))
        .await?;
    if items.iter().any(Item::creates_later) {
        for item in items.iter_mut().filter(|item| item.removes_at_once()) {
            item.step = Step::AwaitCreations;
        }
    }
    Ok(())
}

/// The revision to store. A run that names none keeps the newest one of its source.
fn revision(targets: &Targets, scope: &Scope<'_>) -> Result<U64, CommandError> {
    let own = targets.values().filter(|target| target.facts.claim == Claim::Own);
    let newest = own.map(|target| target.owner.revision).max().unwrap_or_default();
    match scope.arguments.revision.map_or(newest, U64) {
        given if given < newest => Err(CommandError::Failed(format!(
            "revision {given} is older than revision {newest}, which this source has applied. To go back, revert the commit"
        ))),
        given => Ok(given),
    }
}

/// A source gets the baselines of its files. A run without a source takes none away from one.
fn sets_owner(target: &Target, step: Step) -> bool {
    match target.facts.claim {
        Claim::Own => !target.facts.lacks_folder,
        Claim::Other => step != Step::Conflict(Conflict::OtherSource),
        Claim::Unknown | Claim::Nobody => target.path.is_some() && target.owner.source.is_none(),
    }
}

/// A file that has become blank is more likely cut off than meant as a removal.
fn emptied(Item { target, .. }: &Item) -> Option<Fault> {
    let path = target.placeholder.as_ref()?;
    target
        .facts
        .published
        .is_some()
        .then(|| Fault::new(path, Cause::Blank))
}

/// A content that is published already is not checked, so that an old mistake blocks no other change.
fn check(Item { name, target, .. }: &Item, allowed: AllowedRisks) -> Result<(), Fault> {
    let (Some(path), Some(content)) = (&target.path, &target.content) else {
        return Ok(());
    };
    if let Some(accident) = target.accident {
        return Err(Fault::new(path, accident));
    }
    let present = target.present.as_deref();
    if present.is_some_and(|present| present.attributes.encrypted) {
        return Err(Fault::new(path, Cause::Encrypted));
    }
    let kind = kind_to_check(name, present);
    let fault = check_syntax(path, &kind, content).err();
    fault
        .and_then(|fault| unless_allowed(fault, allowed))
        .map_or(Ok(()), Err)?;
    // Spring goes by the extension, whatever the type is.
    let hidden_key = syntax::hidden_key(content).filter(|_| kind_of(&name.name) == "properties");
    if let Some(warning) = syntax::mistake(&kind, content)
        .or(hidden_key)
        .or_else(|| first_warning(&kind, content))
    {
        note(format_args!("warning: {}: {warning}", path.display()));
    }
    Ok(())
}

/// Drops a wrong syntax that the user allows, and otherwise adds how to allow it.
pub(super) fn unless_allowed(fault: Fault, allowed: AllowedRisks) -> Option<Fault> {
    let risk = Risk::InvalidContent;
    match &fault.cause {
        Cause::Syntax(..) if allowed.has(risk) => None,
        Cause::Syntax(..) => {
            let rule = format!("{}. {}", fault.cause, way_to_insist(risk.name()));
            Some(Fault::new(&fault.path, Cause::Rule(rule)))
        }
        _ => Some(fault),
    }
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
    item.route = Route::of_file(&call.connection, &item.name, item.target.content.is_none()).await?;
    Ok(())
}
