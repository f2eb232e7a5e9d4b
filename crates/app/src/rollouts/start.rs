//! Previews and starts a rollout.

use rollcall_api_types::rollouts::{self as api, RolloutBody, RolloutPlan, RolloutPreview};
use rollcall_api_types::{ApiError, Name};
use rollcall_consensus::parts::configurations::{Action, Audience, Edit};
use rollcall_consensus::parts::rollouts::{Command, Start};
use rollcall_core::ConfigurationKey;
use rollcall_domain::configs::draft::table_key;
use rollcall_rollout::{Plan, Rollout};

use crate::application::Application;
use crate::configs::api_values::{author_of, key_of, name_of};
use crate::configs::edit::Editor;
use crate::configs::request_error::{RequestError, check_readable};
use crate::configs::write::exemption;
use crate::review::rollout_rules;
use crate::review::rules::default_plan;
use crate::rollouts::state::clocks;
use crate::rollouts::{status, survey, transition};
use crate::sender::Sender;

/// Largest number of rollouts that have not ended. The leader surveys each one every second.
const MAX_OPEN: usize = 32;

/// A rollout before its first step.
fn planned(app: &Application, key: &ConfigurationKey, wanted: &RolloutPlan) -> Result<Rollout, ApiError> {
    let plan = Plan::with_defaults(wanted, &default_plan(app, key))?;
    Ok(Rollout::new(plan, clocks(app.executor().now()).wall))
}

/// What a plan would do now.
///
/// # Errors
/// A wrong name or plan.
pub async fn preview(
    app: &Application,
    name: &Name,
    wanted: &RolloutPlan,
) -> Result<RolloutPreview, RequestError> {
    let key = key_of(name)?;
    let rollout = planned(app, &key, wanted)?;
    let (survey, missing) = survey::look(app, &key, &rollout, [0; 16]).await;
    let (plan, listeners, mut reached) = (rollout.plan, survey.listeners().count(), 0);
    let steps = plan.steps.iter().map(|size| {
        reached = size.of(listeners).max(reached);
        reached
    });
    Ok(RolloutPreview {
        listeners,
        with_signal: survey
            .listeners()
            .filter(|(_, address)| address.has_healthy_instance || plan.health_port.is_some())
            .count(),
        steps: steps.collect(),
        plan: plan.shown(),
        missing,
    })
}

/// Starts a rollout.
///
/// # Errors
/// As for a publication; a wrong plan; a conflict when nothing could be watched, or there is a gray release.
pub async fn start(
    app: &Application,
    sender: &Sender,
    name: &Name,
    body: RolloutBody,
) -> Result<api::Rollout, RequestError> {
    let key = key_of(name)?;
    // Its author learns who listens, and whether the content is the present one.
    check_readable(sender, &key)?;
    let (publication, plan) = body.into_parts();
    let editor = Editor {
        exec: app.executor(),
        configurations: app.configurations(),
        sender,
    };
    let edit = editor.prepare(name, publication).await?;
    let mut exemption = exemption(&author_of(sender), app.executor());
    exemption.is_rollout = true;
    // A rule must be named before all other obstacles. But the store decides, and adds an override to the note.
    let mut note = edit.note.clone();
    let edit = app.configurations().check_rules(edit, exemption.clone()).await?;
    rollout_rules::check_plan(app, &key, &plan, &exemption, &mut note)?;
    let start = prepare(app, Edit { note, ..edit }, &plan).await?;
    if !transition::write(app, Command::Start(Box::new(start), exemption)).await? {
        return Err(refusal(&key, "it has just been changed; try again").into());
    }
    Ok(status::shown(&*status::find(app, &key)?, sender))
}

/// Makes the start of a rollout from the publication of a formal release, and chooses the addresses of the first step.
pub(crate) async fn prepare(
    app: &Application,
    edit: Edit,
    plan: &RolloutPlan,
) -> Result<Start, RequestError> {
    let key = table_key(edit.action.key());
    let Action::Publish(publication) = &edit.action else {
        return Err(refusal(&key, "a removal has no steps").into());
    };
    let rollout = planned(app, &key, plan)?;
    app.configurations().check_no_upstream("a rollout")?;
    app.store().catch_up().await?;
    if let Some(obstacle) = obstacle(app, &key, publication.md5) {
        return Err(refusal(&key, obstacle).into());
    }
    let survey = survey::for_step(app, &key, &rollout, publication.md5).await;
    let rollout = rollout
        .start(&survey, clocks(app.executor().now()).wall)
        .map_err(|obstacle| refusal(&key, obstacle))?;
    Ok(command(edit, &rollout))
}

/// The start of a rollout in this state.
pub(super) fn command(mut edit: Edit, rollout: &Rollout) -> Start {
    if let Action::Publish(publication) = &mut edit.action {
        publication.audience = Some(Audience::Addresses(rollout.audience()));
    }
    Start {
        edit,
        state: serde_json::to_string(rollout).unwrap_or_default(),
        report: transition::report(rollout),
    }
}

fn obstacle(app: &Application, key: &ConfigurationKey, md5: [u8; 16]) -> Option<String> {
    let (releases, rollouts) = (app.configurations().table().releases(key), app.rollouts());
    Some(match releases.formal() {
        None => "it does not exist, so there is no content to go back to".into(),
        _ if rollouts.get(key).is_some_and(|stored| stored.row.is_gray) => {
            "it has a rollout already; abort or promote that first".into()
        }
        _ if releases.gray().next().is_some() => {
            "it has a gray release; withdraw or promote that first".into()
        }
        Some(formal) if formal.md5 == md5 => "it has this content already".into(),
        _ if !app.events().is_on() => {
            "a rollout needs the event journal, which the setting events_size switches off".into()
        }
        _ if rollouts.count(|state| !state.has_ended()) >= MAX_OPEN => {
            format!("{MAX_OPEN} rollouts are open already")
        }
        _ => return None,
    })
}

fn refusal(key: &ConfigurationKey, obstacle: impl std::fmt::Display) -> ApiError {
    ApiError::conflict(format!("cannot roll out {}: {obstacle}", name_of(key)))
}
