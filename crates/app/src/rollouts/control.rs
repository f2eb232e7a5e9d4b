//! What people do to a rollout. Any member does it, on the condition that the rollout has not changed.

use rollcall_api_types::rollouts::{self as api, RolloutAction, RolloutControl};
use rollcall_api_types::{ApiError, MissingMember, MissingReason, Name};
use rollcall_rollout::Survey;

use crate::application::Application;
use crate::configs::api_values::{author_of, key_of};
use crate::configs::changes::checks::check_writable;
use crate::configs::request_error::{RequestError, check_readable};
use crate::request::sender::Sender;
use crate::rollouts::state::clocks;
use crate::rollouts::survey::{self, Probing};
use crate::rollouts::{status, transition};
use crate::rules::rollout_rules;

/// Number of attempts to pause or abort a rollout that the leader changes at the same moment.
const ATTEMPTS: usize = 3;

/// Pauses, resumes, promotes or aborts a rollout.
///
/// # Errors
/// There is none, it is another one, its state does not allow the action, or the store has no quorum.
pub async fn act(
    app: &Application,
    sender: &Sender,
    name: &Name,
    wanted: &RolloutControl,
) -> Result<api::Rollout, RequestError> {
    let key = key_of(name)?;
    check_readable(sender, &key)?;
    app.store().catch_up().await?;
    let widens = matches!(wanted.action, RolloutAction::Resume | RolloutAction::Promote);
    for _ in 0..if widens { 1 } else { ATTEMPTS } {
        let stored = status::find(app, &key)?;
        if stored.row.id != wanted.id.0 {
            return Err(ApiError::conflict(format!("{name} has another rollout now"))
                .at("id")
                .into());
        }
        // Each writer of a file could stop it by a publication.
        if widens {
            check_writable(sender, &stored.keys)?;
        }
        let skips_steps = stored.row.is_gray && !stored.rollout.is_at_last_step();
        let by = match wanted.action == RolloutAction::Promote && skips_steps {
            true => rollout_rules::check_promotion(app, sender, &stored.keys, &stored.row)?,
            false => author_of(sender),
        };
        let survey = match wanted.action == RolloutAction::Resume && stored.row.is_gray {
            true => survey::take(app, &stored.contents(), &stored.rollout, Probing::Ahead).await,
            false => Survey::default(),
        };
        // Its listeners would count as gone, and others would take their place.
        if let Some(MissingMember { node, reason }) = survey.missing.first() {
            let why = match reason {
                MissingReason::Silent => "does not respond",
                MissingReason::Older => {
                    "runs an older version. Finish the upgrade; `promote` and `abort` work meanwhile"
                }
            };
            return Err(ApiError::conflict(format!("cannot resume while the member {node} {why}")).into());
        }
        let next = stored.rollout.act(
            wanted.action,
            by.author().user.as_deref(),
            &survey,
            clocks(app.executor().now()).wall,
        );
        let next =
            next.map_err(|obstacle| ApiError::conflict(format!("{name} stays as it is: {obstacle}")))?;
        if transition::commit(app, &stored, &next, &by).await? {
            return Ok(status::shown(&*status::find(app, &key)?, &key, sender));
        }
    }
    Err(ApiError::conflict(format!(
        "the rollout of {name} has just changed; look at it again"
    ))
    .into())
}

/// Removes a rollout that has ended from the list.
///
/// # Errors
/// There is none, it has not ended, or the store has no quorum.
pub async fn dismiss(app: &Application, sender: &Sender, name: &Name) -> Result<(), RequestError> {
    let key = key_of(name)?;
    check_readable(sender, &key)?;
    app.store().catch_up().await?;
    let stored = status::find(app, &key)?;
    match stored.rollout.state.has_ended() && transition::forget(app, &stored).await? {
        true => Ok(()),
        false => Err(ApiError::conflict(format!("the rollout of {name} has not ended")).into()),
    }
}
