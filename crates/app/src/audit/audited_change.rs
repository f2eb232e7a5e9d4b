//! Serves a change of any API, and writes its entry in the audit log.

use std::cell::Cell;
use std::pin::pin;

use rollcall_node::NodeError;
use rollcall_node::rights::Denial;
use rollcall_runtime::operator_writes;

use crate::application::Application;
use crate::audit::{Entry, Target, Verdict};

/// How a change has failed. The text of a failure may repeat a part of a configuration, so the log does not get it.
pub struct ChangeFailure {
    /// The reason, if the caller lacks credentials or a permission.
    pub denial: Option<Denial>,
    /// True when the caller may not make this change, for example because of a rule.
    pub is_forbidden: bool,
    /// The status or the error code of the response.
    pub status: String,
}

/// What a call has done.
pub enum ChangeOutcome {
    /// It has made its change.
    Done,
    /// It has only said what it would change, so it gets no entry.
    DryRun,
    /// It has failed.
    Failed(ChangeFailure),
}

tokio::task_local! {
    static HAS_FORBIDDEN_ITEM: Cell<bool>;
}

/// Notes that an item of the change that this task serves is forbidden. An import reports that in a successful response.
pub(crate) fn note_forbidden_item() {
    let _ = HAS_FORBIDDEN_ITEM.try_with(|has| has.set(true));
}

/// Waits for `work`, and writes `entry` with what has changed of the `targets`. `outcome` adds the notes of the handler to
/// the entry, and says what the call has done. The entry is written also when the caller goes away.
pub async fn run_change<T, E: From<NodeError>>(
    app: &Application,
    entry: Entry,
    targets: Vec<Target>,
    work: impl Future<Output = Result<T, E>>,
    outcome: impl FnOnce(&Result<T, E>, &mut Entry) -> ChangeOutcome,
) -> Result<T, E> {
    let mut begun = app.audit().begin(entry);
    let (node, table) = (app.executor().node(), app.configurations().table());
    let mut work = pin!(HAS_FORBIDDEN_ITEM.scope(Cell::new(false), work));
    let watched = operator_writes::watch(work.as_mut());
    let ((mut result, sets_operator_data), changed) =
        Target::around(targets, node, table, pin!(watched)).await;
    if sets_operator_data
        && result.is_ok()
        && let Err(error) = check_stored(app).await
    {
        result = Err(error.into());
    }
    let failed = match outcome(&result, &mut begun.entry) {
        ChangeOutcome::Done => None,
        ChangeOutcome::Failed(failure) => Some(failure),
        ChangeOutcome::DryRun => {
            begun.discard();
            return result;
        }
    };
    begun.entry.changes.extend(changed);
    let is_forbidden = work.take_value().is_some_and(Cell::into_inner)
        || failed.as_ref().is_some_and(|failed| failed.is_forbidden);
    let verdict;
    (verdict, begun.entry.reason) = match failed {
        Some(ChangeFailure {
            denial: Some(denial), ..
        }) => (Verdict::Refused, denial.name().to_owned()),
        // What has changed something stays among the changes, which refusals cannot push out.
        _ if is_forbidden && begun.entry.changes.is_empty() => (Verdict::Refused, "forbidden".to_owned()),
        Some(ChangeFailure { status, .. }) => (Verdict::Failed, status),
        None => (Verdict::Done, String::new()),
    };
    begun.end(verdict).await;
    result
}

/// Checks that the changes of operator data outlast this process. Another member that serves gets them at once, and keeps them.
async fn check_stored(app: &Application) -> Result<(), NodeError> {
    let (exec, node) = (app.executor(), app.executor().node());
    match exec.store() {
        Some(file) if !node.peers.has_serving_member() => file
            .stored(node.registry())
            .await
            .map_err(NodeError::OnlyInMemory),
        _ => Ok(()),
    }
}
