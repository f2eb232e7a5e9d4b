//! Checks `ifMatch`: a write happens only if its target is still as the caller has read it.
//!
//! The asked node checks it, and lets no other conditional write in between the check and the write. For data of the store, the
//! command carries the condition too, so of two writes at two members only one passes. For operator settings, and while a member
//! runs the previous release, two members can each pass a check before they hear of the other's write; then the later write wins.

use rollcall_api_types::{ApiError, Etag};
use rollcall_consensus::Condition;
use rollcall_consensus::parts::conditions::Subject;
use tokio::sync::MutexGuard;

use crate::application::Application;

const CHANGED: &str = "has changed since it was read";

/// How the target of a write is replicated.
#[derive(Clone, Debug)]
pub enum Replication {
    /// Operator settings. The data of this node count, so the check needs no quorum.
    Distro,
    /// The store. The node catches up with the leader first, and the write goes through [`HeldCondition::write`].
    Raft(Subject),
}

/// A condition that holds. Keep it until the write is done.
#[derive(Debug, Default)]
#[must_use]
pub struct HeldCondition<'a> {
    _lock: Option<MutexGuard<'a, ()>>,
    /// What the store checks once more, and the name of its subject.
    of_store: Option<(Condition, &'static str)>,
}

impl HeldCondition<'_> {
    /// Runs the use case that writes the target.
    ///
    /// # Errors
    /// 409 when another member has changed the target meanwhile. The result of the use case is within.
    pub async fn write<T, E>(
        self,
        use_case: impl Future<Output = Result<T, E>>,
    ) -> Result<Result<T, E>, ApiError> {
        // Both arms would hold the future of the use case, which is large.
        let use_case = Box::pin(use_case);
        match self.of_store {
            Some((condition, what)) => condition
                .guard(use_case)
                .await
                .ok_or_else(|| conflict(what, CHANGED)),
            None => Ok(use_case.await),
        }
    }
}

/// Checks the condition of a write, if it has one. Only then does it await `present`, which gives `None` for a thing that
/// does not exist. `what` names the thing, such as "the user".
///
/// # Errors
/// 409 when the thing is not as `expected`; 503 when the node cannot catch up; the error of `present`.
pub async fn hold<'a, E: From<ApiError>>(
    app: &'a Application,
    (replication, what): (Replication, &'static str),
    expected: Option<&Etag>,
    present: impl Future<Output = Result<Option<Etag>, E>>,
) -> Result<HeldCondition<'a>, E> {
    let Some(expected) = expected else {
        return Ok(HeldCondition::default());
    };
    let held = match replication {
        Replication::Distro => lock_operator_data(app).await,
        Replication::Raft(subject) => lock_store(app, subject, what).await?,
    };
    check(what, expected, present.await?)?;
    Ok(held)
}

/// Waits until the present operator settings can be compared with a condition.
pub(crate) async fn lock_operator_data(app: &Application) -> HeldCondition<'_> {
    HeldCondition {
        _lock: Some(app.condition_locks().distro.lock().await),
        of_store: None,
    }
}

async fn lock_store<'a>(
    app: &'a Application,
    subject: Subject,
    what: &'static str,
) -> Result<HeldCondition<'a>, ApiError> {
    app.store().catch_up().await.map_err(ApiError::unavailable)?;
    let lock = app.condition_locks().raft.lock().await;
    let condition = app
        .store()
        .condition(subject)
        .await
        .map_err(ApiError::unavailable)?;
    Ok(HeldCondition {
        _lock: Some(lock),
        of_store: condition.map(|condition| (condition, what)),
    })
}

/// Compares a condition with the present etag, without a lock.
///
/// # Errors
/// 409, with the field `ifMatch`.
pub fn check(what: &str, expected: &Etag, present: Option<Etag>) -> Result<(), ApiError> {
    let finding = match present {
        Some(present) if present == *expected => return Ok(()),
        None if *expected == Etag::absent() => return Ok(()),
        Some(_) if *expected == Etag::absent() => "exists already",
        Some(_) => CHANGED,
        None => "does not exist any more",
    };
    Err(conflict(what, finding))
}

fn conflict(what: &str, finding: &str) -> ApiError {
    ApiError::conflict(format_args!("{what} {finding}, so nothing was written")).at("ifMatch")
}
