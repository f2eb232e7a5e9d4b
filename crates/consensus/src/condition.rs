//! Puts a condition into the command that a use case writes, without the use case knowing of it.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::timeout;

use crate::error::StoreError;
use crate::parts::conditions::{Replacement, Subject};
use crate::parts::{Command, Outcome};
use crate::raft_node::RaftNode;
use crate::tables::Tables;
use crate::writes::{WRITE_TIMEOUT, Writes};

/// That a subject is still as it was read.
#[derive(Debug)]
pub struct Condition {
    subject: Subject,
    checksum: Option<u64>,
}

/// What has become of a condition.
enum Progress {
    Open(Condition),
    /// It has held, or there is none.
    Met,
    Failed,
}

tokio::task_local! {
    static CONDITION: Arc<Mutex<Progress>>;
}

impl Condition {
    /// Reads the state of a subject, and waits until all readers of the store have it.
    pub(crate) async fn read(node: &RaftNode, subject: Subject) -> Result<Condition, StoreError> {
        let reading = node.state.read(|rows| {
            let checksum = Tables::read_only(rows, |tables| subject.checksum(tables))?;
            Ok(Condition { subject, checksum })
        });
        let condition = (reading.await).map_err(|error| StoreError::Unreadable(error.to_string()))?;
        let feed = node.state.feed();
        let taken = timeout(WRITE_TIMEOUT, feed.taken(feed.applied())).await;
        taken.map(|_| condition).map_err(|_| node.no_leader())
    }

    /// Runs `work`, whose first write of the subject takes effect only on this condition. That write must come from the same task,
    /// or from one that [inherits](Condition::inherit) the condition.
    /// `None`: the store has refused it, because the subject has changed.
    pub async fn guard<T>(self, work: impl Future<Output = T>) -> Option<T> {
        let progress = Arc::new(Mutex::new(Progress::Open(self)));
        let done = CONDITION.scope(progress.clone(), work).await;
        (!matches!(*progress.lock(), Progress::Failed)).then_some(done)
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

/// Writes a command, with the condition of this task if that is about its subject.
pub(crate) async fn write(writes: &Writes, command: &Command) -> Result<Outcome, StoreError> {
    let conditional = CONDITION.try_with(|progress| match &*progress.lock() {
        Progress::Open(open) => Some(Command::If(
            open.checksum,
            Replacement::of(command, &open.subject)?,
        )),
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
