//! Prepares the files of an earlier process for openraft. They may be an old copy, and nothing in them says so.

use openraft::StorageHelper;
use openraft::storage::RaftStateMachine;

use crate::log::RaftLog;
use crate::raft_types::{NodeId, StorageError, StoredMembership};
use crate::settings::Settings;
use crate::state::RaftState;

/// Keeps the node `id` from leading without an election. Returns the newest membership.
pub(crate) async fn prepare(
    settings: &Settings,
    id: NodeId,
    log: &mut RaftLog,
    state: &mut RaftState,
) -> Result<StoredMembership, StorageError> {
    let stored = StorageHelper::new(log, state).get_membership().await?;
    let newest = stored.effective();
    // A single node has nobody to diverge from. It must know what is missing also on a full disk, which takes no vote.
    if settings.is_cluster() || newest.membership().nodes().count() > 1 {
        log.forget_leadership(id);
    }
    if let (Some(applied), _) = state.applied_state().await? {
        log.note_committed(applied);
    }
    Ok(StoredMembership::new(
        *newest.log_id(),
        newest.membership().clone(),
    ))
}
