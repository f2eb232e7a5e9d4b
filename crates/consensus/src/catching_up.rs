//! Makes sure that this node has applied everything that was acknowledged before a call.
//!
//! Reads take what this node has. Only an answer such as "this does not exist" must not come from a node that is behind.

use std::sync::Arc;
use std::time::Duration;

use openraft::LogIdOptionExt;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::error::StoreError;
use crate::group::{Group, LeaderError};
use crate::messages::{Answer, Question};

/// Longest time for one call.
const LIMIT: Duration = Duration::from_millis(2_400);
/// Longest time for one question.
const ATTEMPT: Duration = Duration::from_millis(800);
/// Pause between two attempts.
const PAUSE: Duration = Duration::from_millis(25);

/// Asks the leader how far the log is committed. Calls that come at the same time share one question.
#[derive(Debug, Default)]
pub(crate) struct CatchingUp {
    /// The last attempt: when it began, and its result. Held during an attempt.
    last: Mutex<Option<(Instant, Result<(), StoreError>)>>,
}

impl CatchingUp {
    /// Waits until this node, and all readers of its changes, have everything that was acknowledged before this call.
    ///
    /// # Errors
    /// [`StoreError::NoLeader`].
    pub(crate) async fn run(&self, group: &Arc<Group>) -> Result<(), StoreError> {
        let result = timeout(LIMIT, self.share(group)).await;
        result.unwrap_or_else(|_| Err(group.no_leader()))
    }

    /// Takes the result of an attempt that has begun after this call, or makes one.
    async fn share(&self, group: &Arc<Group>) -> Result<(), StoreError> {
        let called = Instant::now();
        let mut last = self.last.lock().await;
        if let Some((began, result)) = &*last
            && *began > called
        {
            return result.clone();
        }
        let began = Instant::now();
        let result = catch_up(group, began + LIMIT).await;
        *last = Some((began, result.clone()));
        result
    }
}

async fn catch_up(group: &Arc<Group>, deadline: Instant) -> Result<(), StoreError> {
    loop {
        if let Ok(n_entries) = committed(group).await {
            let taken = timeout_at(deadline, group.state.feed().taken(n_entries)).await;
            return taken.map_err(|_| group.no_leader());
        }
        if Instant::now() + PAUSE > deadline || group.is_cut_off() {
            return Err(group.no_leader());
        }
        sleep(PAUSE).await;
    }
}

/// Asks the leader for the number of committed entries.
async fn committed(group: &Arc<Group>) -> Result<u64, LeaderError> {
    let leader = group.leader().ok_or(LeaderError::Unknown)?;
    if leader == group.id() {
        return committed_here(group).await;
    }
    match group.ask_leader(leader, Question::Committed, ATTEMPT).await {
        Ok(Answer::Committed(n_entries)) => Ok(n_entries),
        Ok(_) => Err(LeaderError::Changed),
        Err(error) => Err(LeaderError::Unanswered(error)),
    }
}

/// The number of committed entries, if this node leads and a majority follows it.
pub(crate) async fn committed_here(group: &Group) -> Result<u64, LeaderError> {
    match timeout(ATTEMPT, group.raft.get_read_log_id()).await {
        Ok(Ok((position, _))) => {
            // A single node that starts again goes on to lead. After a power cut it may not know which entries it has committed.
            let n_doubtful = group.n_at_start.min(group.log.last().next_index());
            Ok(position.next_index().max(n_doubtful))
        }
        Ok(Err(error)) => Err(LeaderError::Raft(error.into())),
        Err(_) => Err(LeaderError::NoQuorum),
    }
}
