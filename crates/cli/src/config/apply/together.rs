//! `apply --together`: makes the changes of a run one set. Without the flag, it keeps a run from splitting an open set.

use std::collections::BTreeSet;

use rollcall_api_types::U64;
use rollcall_api_types::changes::{ChangeItem, MAX_FILES};

use super::decision::{Claim, Conflict, Ending, Step};
use super::item::Item;
use crate::config::change_set::ChangeSet;
use crate::error::CommandError;

/// The proposal or rollout that has the change of a file.
fn awaited(item: &Item) -> Option<U64> {
    match item.step {
        Step::AwaitProposal(id) | Step::AwaitRollout(id) => Some(id),
        _ => None,
    }
}

/// Refuses a run without `--together` that would end a set of several files.
pub(super) fn check_no_split(items: &[Item]) -> Result<(), CommandError> {
    for item in items {
        let facts = &item.target.facts;
        let proposals = facts
            .proposals
            .iter()
            .filter(|open| open.n_files > 1)
            .map(|open| open.id);
        let sets = Vec::from_iter(
            proposals.chain(
                facts
                    .rollout
                    .iter()
                    .filter(|open| open.n_files > 1)
                    .map(|open| open.id),
            ),
        );
        if let Some(ending) = item.endings.iter().find(|ending| sets.contains(&ending.id())) {
            return Err(CommandError::Failed(format!(
                "nothing is applied: the run would {ending}, which has several files, and change them one by one. Add --together"
            )));
        }
    }
    Ok(())
}

/// Lets all files wait for one proposal or rollout, or makes all of them changes. After a conflict, none is.
pub(super) fn join(items: &mut [Item]) -> Result<(), CommandError> {
    let is_part = |item: &&Item| item.step == Step::Change || awaited(item).is_some();
    let parts = Vec::from_iter(items.iter().filter(is_part));
    check_limits(&parts)?;
    let awaits = BTreeSet::from_iter(parts.iter().map(|item| awaited(item)));
    let is_ended = |id: &U64| {
        items
            .iter()
            .flat_map(|item| &item.endings)
            .any(|ending| ending.id() == *id)
    };
    if !matches!(Vec::from_iter(awaits)[..], [Some(id)] if !is_ended(&id)) {
        items.iter_mut().for_each(submit_anew);
    }
    if items.iter().any(|item| matches!(item.step, Step::Conflict(_))) {
        for item in items {
            item.endings.clear();
            if item.step == Step::Change {
                item.step = Step::AwaitConflicts;
            }
        }
    }
    Ok(())
}

/// Ends what a file waits for, so that it joins the new set.
fn submit_anew(item: &mut Item) {
    let facts = &item.target.facts;
    let ending = match item.step {
        Step::AwaitProposal(id) if facts.proposals.iter().any(|open| open.id == id && open.is_own) => {
            Some(Ending::Withdraw(id))
        }
        Step::AwaitProposal(id) => facts.has_begun(&facts.file).then_some(Ending::Reject(id)),
        Step::AwaitRollout(id) if facts.claim == Claim::Own && facts.has_begun(&facts.file) => {
            Some(Ending::Abort(id))
        }
        Step::AwaitRollout(id) => {
            item.step = Step::Conflict(Conflict::RolloutOfPart(id));
            return;
        }
        _ => return,
    };
    item.endings.extend(ending);
    item.step = Step::Change;
}

fn check_limits(parts: &[&Item]) -> Result<(), CommandError> {
    let namespaces = BTreeSet::from_iter(parts.iter().map(|item| item.name.namespace.as_str()));
    let why = if namespaces.len() > 1 {
        let all = Vec::from_iter(namespaces).join(" and ");
        format!(
            "a set is in one namespace, and this run has changes in {all}. Apply the folder of each with -n"
        )
    } else if parts.len() > MAX_FILES {
        format!(
            "a set has at most {MAX_FILES} files, and this run has {} changes. Without --together, it makes them one by one",
            parts.len()
        )
    } else {
        return Ok(());
    };
    Err(CommandError::Failed(format!("nothing is applied: {why}")))
}

/// The changes among these items. Each names the version that was compared.
pub(super) fn set_of<'a>(items: impl Iterator<Item = &'a Item>, note: Option<&str>) -> ChangeSet {
    let changes = Vec::from_iter(items.filter(|item| item.step == Step::Change));
    let item = |item: &&Item| ChangeItem::new(&item.name, item.base_version(), item.target.content.clone());
    ChangeSet {
        namespace: changes
            .first()
            .map(|item| item.name.namespace.clone())
            .unwrap_or_default(),
        items: changes.iter().map(item).collect(),
        note: note.map(String::from),
    }
}
