//! Warns of what a run may do by accident, but is allowed to do.

use rollcall_domain::import::folder::is_sparse;

use super::decision::{Claim, Ending, Step};
use super::plan::{Item, Route};
use crate::config::apply_arguments::Apply;
use crate::config::open_rollouts::warn_of_rollout;
use crate::connection::Connection;
use crate::output::note;

pub(super) fn warn(items: &[Item], arguments: &Apply) {
    for item in items {
        let name = &item.name;
        if let Some(source) = &item.target.owner.source
            && arguments.source.is_none()
            && (item.step == Step::Change || !item.endings.is_empty())
        {
            let verb = if removes(item) { "removes" } else { "changes" };
            note(format_args!(
                "warning: {name} belongs to the source {source}, but a run without --source {verb} it"
            ));
        }
    }
    // The previews of a pipeline have no revision, and take nothing back.
    if arguments.revision.is_none() && !arguments.dry_run {
        let own = items.iter().filter(|item| item.target.facts.claim == Claim::Own);
        if let Some(newest @ 1..) = own.map(|item| item.target.owner.revision.0).max() {
            note(format_args!(
                "warning: this source has applied revision {newest}. Without --revision, an older checkout takes newer work back"
            ));
        }
    }
    if items.iter().any(removes) && is_sparse(&arguments.dir) {
        note("warning: this is a sparse checkout, and --prune takes the files that it leaves out as deleted");
    }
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
