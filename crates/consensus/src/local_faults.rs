//! The current faults of this node, in plain words, for the status and the log.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::SetOnce;
use tokio::time::Instant;
use tracing::error;

use crate::error::Failure;

/// Time after which work on the disk counts as stuck.
const STUCK_DISK_TIMEOUT: Duration = Duration::from_secs(2);

/// The current problems. Clones are cheap and share the problems.
#[derive(Clone, Debug, Default)]
pub(crate) struct LocalFaults(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    /// By subject.
    problems: Mutex<BTreeMap<&'static str, String>>,
    /// Begin of the work on the disk that is under way, by subject.
    work: Mutex<BTreeMap<&'static str, Instant>>,
    /// The first reason why the store has stopped for good.
    failure: SetOnce<Failure>,
}

impl LocalFaults {
    /// Notes a problem. True when it is new, and worth a line in the log.
    pub(crate) fn set(&self, subject: &'static str, what: String) -> bool {
        let before = self.0.problems.lock().insert(subject, what.clone());
        before.as_ref() != Some(&what)
    }

    /// Notes that all is well.
    pub(crate) fn clear(&self, subject: &'static str) {
        self.0.problems.lock().remove(subject);
    }

    /// All current problems.
    pub(crate) fn all(&self) -> Vec<String> {
        if let Some(stopped) = self.stopped() {
            return vec![stopped];
        }
        let mut all: Vec<String> = self.0.problems.lock().values().cloned().collect();
        if all.is_empty() && self.is_stuck() {
            all.push(format!(
                "a write to the disk takes more than {STUCK_DISK_TIMEOUT:?}"
            ));
        }
        all
    }

    /// Stops the store for good. Only the first cause counts, because the others follow from it.
    pub(crate) fn fail(&self, failure: Failure) {
        if self.0.failure.set(failure.clone()).is_ok() {
            error!(cause = %failure, "the store stops on this node");
        }
    }

    /// Completes when the store has stopped for good.
    pub(crate) async fn failed(&self) -> &Failure {
        self.0.failure.wait().await
    }

    /// Says that the store has stopped for good, and why. `None`: it runs.
    pub(crate) fn stopped(&self) -> Option<String> {
        let failure = self.0.failure.get()?;
        Some(format!("the store has stopped on this node: {failure}"))
    }

    /// Notes that work on the disk begins.
    pub(crate) fn begin(&self, subject: &'static str) {
        self.0.work.lock().insert(subject, Instant::now());
    }

    /// Notes that the work is done.
    pub(crate) fn end(&self, subject: &'static str) {
        self.0.work.lock().remove(subject);
    }

    /// True while the disk is full or hangs. Then this node must take no entries, because they would pile up in memory.
    pub(crate) fn is_stuck(&self) -> bool {
        self.0
            .work
            .lock()
            .values()
            .any(|begin| begin.elapsed() > STUCK_DISK_TIMEOUT)
    }
}
