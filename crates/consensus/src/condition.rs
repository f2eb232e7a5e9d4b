//! Puts a condition into the command that a use case writes, without the use case knowing of it.

use std::fmt;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::time::timeout;

use crate::error::StoreError;
use crate::parts::conditions::{Replacement, Subject};
use crate::parts::{Command, Outcome};
use crate::raft_node::RaftNode;
use crate::tables::Tables;
use crate::writes::{WRITE_TIMEOUT, Writes};

/// That a subject is still as it was read.
#[derive(Clone)]
pub struct Condition {
    node: Arc<RaftNode>,
    subject: Subject,
    checksum: Option<u64>,
}

impl fmt::Debug for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} has the checksum {:?}", self.subject, self.checksum)
    }
}

/// What has become of a condition.
enum Progress {
    Open {
        condition: Condition,
        /// True when the work has sent any command, which may have taken effect.
        has_written: bool,
    },
    /// It has held, or there is none.
    Met,
    Failed,
}

tokio::task_local! {
    static CONDITION: Arc<Mutex<Progress>>;
}

impl Condition {
    /// Reads the state of a subject, and waits until all readers of the store have it.
    pub(crate) async fn read(node: Arc<RaftNode>, subject: Subject) -> Result<Condition, StoreError> {
        let (checksum, position) = checksum_of(&node, subject.clone()).await?;
        if timeout(WRITE_TIMEOUT, node.state.feed().taken(position))
            .await
            .is_err()
        {
            return Err(node.no_leader());
        }
        Ok(Condition {
            node,
            subject,
            checksum,
        })
    }

    /// Runs `work`, whose first write of the subject takes effect only on this condition. That write must come from the same task,
    /// or from one that [inherits](Condition::inherit) the condition.
    ///
    /// `None`: the subject has changed, and was not written. Either the store has refused the write, or `work` has failed before it,
    /// for example because it no longer found the subject.
    pub async fn guard<T, E>(self, work: impl Future<Output = Result<T, E>>) -> Option<Result<T, E>> {
        let progress = Arc::new(Mutex::new(Progress::Open {
            condition: self.clone(),
            has_written: false,
        }));
        let done = CONDITION.scope(progress.clone(), work).await;
        let is_unchecked = match *progress.lock() {
            Progress::Failed => return None,
            Progress::Open { has_written, .. } => !has_written && done.is_err(),
            Progress::Met => false,
        };
        (!(is_unchecked && self.has_failed().await)).then_some(done)
    }

    #[inline(never)]
    fn has_failed(self) -> BoxFuture<'static, bool> {
        Box::pin(async move {
            let present = checksum_of(&self.node, self.subject).await;
            present.is_ok_and(|(present, _)| present != self.checksum)
        })
    }

    /// Lets work for another task write on the condition of this task, if that has one.
    pub fn inherit<F: Future>(work: F) -> impl Future<Output = F::Output> {
        let progress = CONDITION.try_with(Arc::clone);
        CONDITION.scope(
            progress.unwrap_or_else(|_| Arc::new(Mutex::new(Progress::Met))),
            work,
        )
    }
}

/// The checksum, and the number of entries in the rows that have it. Rows are visible before the feed has their entry.
async fn checksum_of(node: &RaftNode, subject: Subject) -> Result<(Option<u64>, u64), StoreError> {
    let unreadable = |error: &dyn fmt::Display| StoreError::Unreadable(error.to_string());
    let contents = node.state.contents().await.map_err(|error| unreadable(&error))?;
    let reading = contents.read(move |rows| Tables::read_only(rows, |tables| subject.checksum(tables)));
    Ok((
        reading.await.map_err(|error| unreadable(&error))?,
        contents.position(),
    ))
}

/// Writes a command, with the condition of this task if that is about its subject.
pub(crate) async fn write(writes: &Writes, command: &Command) -> Result<Outcome, StoreError> {
    let conditional = CONDITION.try_with(|progress| match &mut *progress.lock() {
        Progress::Open {
            condition,
            has_written,
        } => {
            *has_written = true;
            let replacement = Replacement::of(command, &condition.subject)?;
            Some(Command::If(condition.checksum, replacement))
        }
        Progress::Met | Progress::Failed => None,
    });
    let conditional = conditional.ok().flatten();
    let outcome = writes.write(conditional.as_ref().unwrap_or(command)).await?;
    if conditional.is_some() {
        let now = match outcome {
            Outcome::Changed => Progress::Failed,
            _ => Progress::Met,
        };
        CONDITION.with(|progress| *progress.lock() = now);
    }
    Ok(outcome)
}
