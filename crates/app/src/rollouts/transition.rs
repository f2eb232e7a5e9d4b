//! Writes the next state of a rollout, together with what becomes of its content.

use rollcall_api_types::rollouts::RolloutState;
use rollcall_configs::draft::store_key;
use rollcall_configs::refusal::Refusal;
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::notices::NoticeKind;
use rollcall_consensus::parts::rollouts::{Command, Effect, Outcome, Report, Update};
use rollcall_rollout::Rollout;
use serde_json::json;
use tracing::info;

use crate::application::Application;
use crate::rollouts::state::StoredRollout;

/// Returns false for a conflict.
pub(super) async fn write(app: &Application, command: Command) -> Result<bool, Refusal> {
    match app.store().execute(command).await? {
        Outcome::Forbidden(violation) => Err(app.configurations().writes.rules.forbidden(violation)),
        outcome => Ok(outcome != Outcome::Conflict),
    }
}

/// Replaces the state, unless it has changed meanwhile.
pub(super) async fn commit(
    app: &Application,
    stored: &StoredRollout,
    next: &Rollout,
    by: &Writer,
) -> Result<bool, Refusal> {
    let effect = match next.state {
        _ if !stored.row.is_gray => Effect::None,
        RolloutState::Promoted => Effect::Promote,
        state if !state.is_gray() => Effect::Withdraw,
        _ => match next.audience() {
            audience if audience == stored.rollout.audience() => Effect::None,
            audience => Effect::Widen(audience),
        },
    };
    // A rollout of 0.2.0 has reported its promotion before its last wait.
    let is_news = stored.row.is_gray;
    let update = Update {
        key: store_key(stored.key()),
        revision: stored.row.revision,
        // The start has checked the level of the plan, and no older member may hold up a withdrawal.
        state: serde_json::to_string(next).unwrap_or_default(),
        effect,
        report: is_news.then(|| report(next)),
        origin: app.configurations().history.authorship(by, app.executor()),
    };
    let is_done = write(app, Command::Update(Box::new(update))).await?;
    if is_done && is_news {
        info!(configuration = %stored.key(), state = next.summary(), "a rollout has changed");
        match next.state {
            RolloutState::Promoted => app.rollouts().counts.promoted.add(),
            RolloutState::Withdrawn => app.rollouts().counts.withdrawn.add(),
            _ => {}
        }
    }
    Ok(is_done)
}

/// What events and webhooks say about a new state.
pub(super) fn report(rollout: &Rollout) -> Report {
    let finding = rollout.finding.as_ref();
    let details = json!({
        "state": rollout.state,
        "step": rollout.step(),
        "chosen": rollout.n_chosen(),
        "listeners": rollout.n_listeners,
        "heldBack": rollout.is_held_back,
        "cause": finding.map(|finding| finding.cause),
        "subject": finding.map(|finding| &finding.subject),
    });
    Report {
        kind: match rollout.state {
            RolloutState::Running => NoticeKind::RolloutAdvanced,
            RolloutState::Paused => NoticeKind::RolloutPaused,
            RolloutState::Watching | RolloutState::Promoted => NoticeKind::RolloutPromoted,
            RolloutState::Withdrawn | RolloutState::Aborted | RolloutState::Superseded => {
                NoticeKind::RolloutStopped
            }
        },
        reason: rollout.summary().into(),
        details: details.to_string(),
    }
}

/// Removes a rollout that has ended.
pub(super) async fn forget(app: &Application, stored: &StoredRollout) -> Result<bool, Refusal> {
    write(app, Command::Forget(stored.row.row_name(), stored.row.revision)).await
}
