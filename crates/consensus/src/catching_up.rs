//! Raft's ReadIndex: makes sure that this node has applied everything that was acknowledged before a call.
//!
//! Reads take what this node has. Only a response such as "this does not exist" must not come from a node that is behind.

use std::sync::Arc;
use std::time::Duration;

use openraft::LogIdOptionExt;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::error::StoreError;
use crate::messages::{RpcRequest, RpcResponse};
use crate::raft_node::{LeaderError, RaftNode};

/// Longest time for one call.
const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(2_400);
/// Longest time for one request to the leader.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(800);
/// Pause between two attempts.
const RETRY_BACKOFF: Duration = Duration::from_millis(25);

/// Asks the leader how far the log is committed. Calls that come at the same time share one request.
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
    pub(crate) async fn run(&self, node: &Arc<RaftNode>) -> Result<(), StoreError> {
        let result = timeout(CATCH_UP_TIMEOUT, self.share(node)).await;
        result.unwrap_or_else(|_| Err(node.no_leader()))
    }

    /// Takes the result of an attempt that has begun after this call, or makes one.
    async fn share(&self, node: &Arc<RaftNode>) -> Result<(), StoreError> {
        let called = Instant::now();
        let mut last = self.last.lock().await;
        if let Some((began, result)) = &*last
            && *began > called
        {
            return result.clone();
        }
        let began = Instant::now();
        let result = catch_up(node, began + CATCH_UP_TIMEOUT).await;
        *last = Some((began, result.clone()));
        result
    }
}

async fn catch_up(node: &Arc<RaftNode>, deadline: Instant) -> Result<(), StoreError> {
    loop {
        if let Ok(n_entries) = committed(node).await {
            let taken = timeout_at(deadline, node.state.feed().taken(n_entries)).await;
            return taken.map_err(|_| node.no_leader());
        }
        if Instant::now() + RETRY_BACKOFF > deadline || node.is_cut_off() {
            return Err(node.no_leader());
        }
        sleep(RETRY_BACKOFF).await;
    }
}

/// Asks the leader for the number of committed entries.
async fn committed(node: &Arc<RaftNode>) -> Result<u64, LeaderError> {
    let leader = node.leader().ok_or(LeaderError::Unknown)?;
    if leader == node.id() {
        return committed_here(node).await;
    }
    match node
        .ask_leader(leader, RpcRequest::Committed, ATTEMPT_TIMEOUT)
        .await
    {
        Ok(RpcResponse::Committed(n_entries)) => Ok(n_entries),
        Ok(_) => Err(LeaderError::Changed),
        Err(error) => Err(LeaderError::Unanswered(error)),
    }
}

/// The number of committed entries, if this node leads and a majority follows it.
pub(crate) async fn committed_here(node: &RaftNode) -> Result<u64, LeaderError> {
    match timeout(ATTEMPT_TIMEOUT, node.raft.get_read_log_id()).await {
        Ok(Ok((position, _))) => {
            // A single node that starts again goes on to lead. After a power cut it may not know which entries it has committed.
            let n_doubtful = node.n_at_start.min(node.log.last().next_index());
            Ok(position.next_index().max(n_doubtful))
        }
        Ok(Err(error)) => Err(LeaderError::Raft(error.into())),
        Err(_) => Err(LeaderError::NoQuorum),
    }
}
