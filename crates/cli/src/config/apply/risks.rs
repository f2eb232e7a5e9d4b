//! Refuses what a run would do by accident, unless the user allows it.

use rollcall_configs::risk::{AllowedRisks, Risk, way_to_insist};
use rollcall_platform::printable::Printable;
use rollcall_transfer::import::folder::is_sparse;

use super::decision::{Claim, Ending, Step};
use super::item::Item;
use crate::config::apply_arguments::Apply;
use crate::config::change_set::Route;
use crate::config::open_rollouts::warn_of_rollout;
use crate::connection::Connection;
use crate::error::CommandError;

/// Fails with the first harm that is not allowed. A run that changes nothing has none.
pub(super) fn check(items: &[Item], arguments: &Apply, allowed: AllowedRisks) -> Result<(), CommandError> {
    let harms = [
        (Risk::OtherSource, of_other_source(items, arguments)),
        (Risk::NoRevision, of_missing_revision(items, arguments)),
        (Risk::SparseCheckout, of_sparse_checkout(items, arguments)),
    ];
    for (risk, harm) in harms {
        if let Some(harm) = harm.filter(|_| !allowed.has(risk)) {
            let way = way_to_insist(risk.name());
            return Err(CommandError::Failed(format!("nothing is applied: {harm}. {way}")));
        }
    }
    Ok(())
}

fn of_other_source(items: &[Item], arguments: &Apply) -> Option<String> {
    let changed = items
        .iter()
        .filter(|item| arguments.source.is_none() && changes(item));
    let mut owned = changed.filter_map(|item| Some((item, item.target.owner.source.as_ref()?)));
    let (first, source) = owned.next()?;
    let verb = if removes(first) { "remove" } else { "change" };
    Some(format!(
        "{} belongs to the source {}, and a run without --source would {verb} it{}. Name the source of this folder",
        first.name,
        Printable(source),
        and_more(owned.count())
    ))
}

fn of_missing_revision(items: &[Item], arguments: &Apply) -> Option<String> {
    // The previews of a pipeline have no revision, and take nothing back.
    if arguments.revision.is_some() || arguments.dry_run || !items.iter().any(changes) {
        return None;
    }
    let own = items.iter().filter(|item| item.target.facts.claim == Claim::Own);
    let newest = own
        .map(|item| item.target.owner.revision.0)
        .max()
        .filter(|newest| *newest > 0)?;
    Some(format!(
        "this source has applied revision {newest}, and an older checkout would take newer work back. Name the revision of this \
         folder, such as --revision {newest}"
    ))
}

fn of_sparse_checkout(items: &[Item], arguments: &Apply) -> Option<String> {
    let mut removed = items.iter().filter(|item| removes(item));
    let first = removed.next().filter(|_| is_sparse(&arguments.dir))?;
    Some(format!(
        "this is a sparse checkout, which may only leave out the file of {}, and --prune would remove it{}. Use a full checkout",
        first.name,
        and_more(removed.count())
    ))
}

fn and_more(count: usize) -> String {
    match count {
        0 => String::new(),
        count => format!(" and {count} more"),
    }
}

fn changes(item: &Item) -> bool {
    item.step == Step::Change || !item.endings.is_empty()
}

/// The report names the rollouts that a run aborts itself.
pub(super) async fn warn_of_rollouts(connection: &Connection, items: &[Item]) {
    for item in items
        .iter()
        .filter(|item| item.step == Step::Change && item.route == Route::Direct)
    {
        let facts = &item.target.facts;
        let aborts = item
            .endings
            .iter()
            .any(|ending| matches!(ending, Ending::Abort(_)));
        if !aborts
            && facts
                .rollout
                .as_ref()
                .is_some_and(|open| open.content != facts.file)
        {
            warn_of_rollout(connection, &item.name).await;
        }
    }
}

fn removes(item: &Item) -> bool {
    item.step == Step::Change && item.target.content.is_none()
}
