//! `rollcall config rollout`.

use std::time::Duration;

use rollcall_api_types::Name;
use rollcall_api_types::rollouts::{
    CheckRollout, ControlRollout, DismissRollout, GetRollout, GetRolloutContent, ListRollouts, Rollout,
    RolloutAction as Action, RolloutAddressState, RolloutBody, RolloutControl, RolloutPreview, RolloutStatus,
    RolloutsQuery, StartRollout,
};
use tokio::time::{Instant, sleep};

use super::arguments::{RolloutAction, RolloutStart};
use super::lookup;
use super::publish::{check_syntax, kind_to_check, read_file};
use super::reference_check::warn_of_references;
use super::rollout_wording::{headline, outlook, title, tone};
use super::shared_arguments::OneConfiguration;
use crate::common_flags::Scope;
use crate::error::CommandError;
use crate::exit_code::{FAILURE, SUCCESS};
use crate::invocation::{Invocation, Outcome, api_name};
use crate::naming::selection::{short_name, within};
use crate::output::colour::Tone;
use crate::output::table::{Cell, Table, cell, maybe};
use crate::output::times::age;
use crate::output::{Output, note};

/// Time between two looks at a rollout.
const PERIOD: Duration = Duration::from_millis(500);
/// Time without a response after which the command gives up. The rollout goes on without it.
const OUTAGE_TIMEOUT: Duration = Duration::from_mins(5);
/// A shorter hold is not worth a line.
const SHORT_HOLD: Duration = Duration::from_secs(3);

/// Runs the command.
pub(super) async fn run(call: &Invocation, action: RolloutAction) -> Result<Outcome, CommandError> {
    let (of, action) = match action {
        RolloutAction::Start(arguments) => return start(call, *arguments).await,
        RolloutAction::List(scope) => return list(call, &scope).await,
        RolloutAction::Status { of, follow: true } => {
            return follow(call, read(call, &of).await?.rollout).await;
        }
        RolloutAction::Status { of, .. } => return show(call, &read(call, &of).await?),
        RolloutAction::Get(of) => {
            let name = of.name(call).await?;
            let found = call.connection.call::<GetRolloutContent>(&name, &()).await;
            let found = lookup::with_hint(call, &name, found.map_err(Into::into)).await?;
            return Ok(call
                .show(&found, |found| Output::Raw(found.content.clone()))
                .into());
        }
        RolloutAction::Dismiss(of) => {
            let name = of.name(call).await?;
            call.connection.call::<DismissRollout>(&name, &()).await?;
            return Ok(call.show(&name, |_| Output::Text(String::new())).into());
        }
        RolloutAction::Pause(of) => (of, Action::Pause),
        RolloutAction::Resume(of) => (of, Action::Resume),
        RolloutAction::Promote(of) => (of, Action::Promote),
        RolloutAction::Abort(of) => (of, Action::Abort),
    };
    let Rollout { name, id, .. } = read(call, &of).await?.rollout;
    let changed = call
        .connection
        .call::<ControlRollout>(&name, &RolloutControl { id, action })
        .await?;
    Ok(call.show(&changed, headline).into())
}

async fn read(call: &Invocation, of: &OneConfiguration) -> Result<RolloutStatus, CommandError> {
    let name = of.name(call).await?;
    let found = call.connection.call::<GetRollout>(&name, &()).await;
    lookup::with_hint(call, &name, found.map_err(Into::into)).await
}

async fn start(call: &Invocation, arguments: RolloutStart) -> Result<Outcome, CommandError> {
    let began = Instant::now();
    let name = arguments.of.name(call).await?;
    let content = read_file(&arguments.file)?;
    if content.trim().is_empty() {
        return Err(CommandError::Failed("content: it must not be blank".into()));
    }
    let (base_version, present) = lookup::present(&call.connection.latest_available(), &name).await?;
    let kind = kind_to_check(&name, present.as_ref());
    let refuses = arguments.how.refuses_mistakes(call, arguments.dry_run);
    let warning = check_syntax(&name, &kind, &content, refuses)?;
    warn_of_references(&call.connection, &name, &content).await;
    let body = RolloutBody {
        content: Some(content),
        base_version: Some(base_version),
        plan: arguments.plan.plan(),
        note: arguments.how.why.note,
        ..RolloutBody::default()
    };
    let preview = call.connection.call::<CheckRollout>(&name, &body).await?;
    if preview.is_new && preview.listeners == 0 && preview.missing.is_empty() {
        // The name is probably wrong.
        let missing = lookup::missing(call, &name).await;
        let obstacle = preview.obstacle.unwrap_or_default();
        return Err(CommandError::Failed(format!("{missing}; {obstacle}")));
    }
    if arguments.dry_run {
        return dry_run(call, &name, &preview, warning);
    }
    let started = call.connection.call::<StartRollout>(&name, &body).await?;
    if !call.json && !preview.unchanged {
        outlook(&preview)
            .into_iter()
            .chain([Output::Text(warning)])
            .try_for_each(print)?;
    }
    let deadline = arguments
        .timeout
        .and_then(|timeout| began.checked_add(Duration::from_millis(timeout.0)));
    match arguments.detach {
        true => Ok(call.show(&started, headline).into()),
        false => follow_until(call, started, deadline).await,
    }
}

fn dry_run(
    call: &Invocation,
    name: &Name,
    preview: &RolloutPreview,
    warning: String,
) -> Result<Outcome, CommandError> {
    if call.json {
        print(Output::json(preview))?;
    } else if preview.unchanged {
        print(Output::line(format_args!(
            "{}: unchanged: it has this content already",
            short_name(name)
        )))?;
    } else if preview.listeners > 0 {
        outlook(preview)
            .into_iter()
            .chain([Output::Text(warning)])
            .try_for_each(print)?;
    }
    match &preview.obstacle {
        Some(obstacle) => Err(CommandError::Failed(format!(
            "cannot roll out {name}: {obstacle}"
        ))),
        None => Ok(Outcome::without(Output::Text(String::new()), &preview.missing)),
    }
}

/// Aborts a rollout whose time is over. One that has just ended stays as it is.
async fn abort_late(call: &Invocation, Rollout { name, id, .. }: &Rollout) -> Result<Rollout, CommandError> {
    let control = RolloutControl {
        id: *id,
        action: Action::Abort,
    };
    let refusal = match call.connection.call::<ControlRollout>(name, &control).await {
        Ok(aborted) => {
            note("the rollout has not ended within --timeout");
            return Ok(aborted);
        }
        Err(refusal) => refusal,
    };
    match call.connection.call::<GetRollout>(name, &()).await {
        Ok(status) if status.rollout.id == *id && status.rollout.state.has_ended() => Ok(status.rollout),
        _ => Err(CommandError::Failed(format!(
            "the rollout has not ended within --timeout, and may go on, since it could not be aborted: {}",
            refusal.text
        ))),
    }
}

/// Prints each change until the rollout ends. Only a promotion without a bad sign is a success.
pub(super) async fn follow(call: &Invocation, rollout: Rollout) -> Result<Outcome, CommandError> {
    follow_until(call, rollout, None).await
}

/// The same, but aborts the rollout at a deadline.
async fn follow_until(
    call: &Invocation,
    mut rollout: Rollout,
    deadline: Option<Instant>,
) -> Result<Outcome, CommandError> {
    let (mut printed, mut told_hold) = (None, None);
    let (mut heard, mut unheld) = (Instant::now(), Instant::now());
    loop {
        if printed.replace(rollout.changed_at) != Some(rollout.changed_at) {
            print(if call.json {
                Output::json_line(&rollout)
            } else {
                headline(&rollout)
            })?;
        }
        if rollout.state.has_ended() {
            let code = if tone(&rollout) == Tone::Good {
                SUCCESS
            } else {
                FAILURE
            };
            return Ok(Outcome {
                code,
                ..Outcome::silent()
            });
        }
        if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            rollout = abort_late(call, &rollout).await?;
            continue;
        }
        sleep(PERIOD).await;
        let hold = match call.connection.call::<GetRollout>(&rollout.name, &()).await {
            Ok(status) if status.rollout.id == rollout.id => {
                (rollout, heard) = (status.rollout, Instant::now());
                status.progress.hold.map(|hold| hold.message)
            }
            Ok(_) => {
                return Err(CommandError::Failed(format!(
                    "another rollout has begun; this one was last seen {}",
                    rollout.summary
                )));
            }
            Err(refusal)
                if heard.elapsed() < OUTAGE_TIMEOUT
                    && refusal.status.is_none_or(|status| status.is_server_error()) =>
            {
                Some(refusal.text)
            }
            Err(refusal) => return Err(refusal.into()),
        };
        match hold {
            None => (unheld, told_hold) = (Instant::now(), None),
            Some(hold) if unheld.elapsed() > SHORT_HOLD && told_hold.as_ref() != Some(&hold) => {
                note(format_args!("waiting: {}", told_hold.insert(hold)))
            }
            Some(_) => {}
        }
    }
}

fn print(output: Output) -> Result<(), CommandError> {
    output.print().map_err(CommandError::Output)
}

fn show(call: &Invocation, status: &RolloutStatus) -> Result<Outcome, CommandError> {
    if call.json {
        return Ok(Output::json(status).into());
    }
    let RolloutStatus { rollout, progress } = status;
    print(headline(rollout))?;
    let author = rollout
        .author
        .as_ref()
        .map(|author| format!(" by {author}"))
        .unwrap_or_default();
    let (steps, wait) = (
        rollout.plan.steps.join(","),
        rollout.plan.wait.unwrap_or_default(),
    );
    let n_shown = progress.addresses.iter().map(|address| address.listeners.max(1));
    let n_more = rollout.chosen.saturating_sub(n_shown.sum());
    let files = Vec::from_iter(rollout.files.iter().map(|file| match file.md5 {
        Some(_) => short_name(&file.name),
        None => format!("{} (removed at the end)", short_name(&file.name)),
    }));
    let lines = [
        Some(format!(
            "  started {} ago{author}, with the steps {steps} and a wait of {wait}",
            age(rollout.started_at)
        )),
        (!files.is_empty()).then(|| format!("  files: {}", files.join(", "))),
        progress.time_left.map(|left| {
            format!(
                "  {} of {} have the content; {left} left",
                progress.fetched, rollout.chosen
            )
        }),
        progress
            .hold
            .as_ref()
            .map(|hold| format!("  waiting: {}", hold.message)),
        (n_more > 0).then(|| format!("  {n_more} more listeners are not shown")),
        Some(String::new()),
    ];
    print(Output::plain_lines(lines.into_iter().flatten()))?;
    let rows = progress.addresses.iter().map(|address| {
        let tone = match address.state {
            Some(RolloutAddressState::Healthy) => Tone::Good,
            Some(RolloutAddressState::Failing) => Tone::Bad,
            _ => Tone::Plain,
        };
        vec![
            cell(&address.ip),
            cell(address.step),
            maybe(address.application.as_ref()),
            Cell::toned(api_name(&address.state), tone),
            cell(match address.listeners {
                _ if address.connection => "one connection".to_owned(),
                0 | 1 => "the address".to_owned(),
                n_polls => format!("{n_polls} long polls"),
            }),
        ]
    });
    let is_shared = progress
        .addresses
        .iter()
        .any(|address| address.connection || address.listeners > 1);
    Ok(Output::Table(
        Table::new("ADDRESS STEP APPLICATION STATE CHOSEN", rows).column_if("CHOSEN", is_shared),
    )
    .into())
}

async fn list(call: &Invocation, scope: &Scope) -> Result<Outcome, CommandError> {
    let query = RolloutsQuery {
        namespace: call.namespace_unless_all(scope).await?,
        ..RolloutsQuery::default()
    };
    let mut page = call
        .list_in::<ListRollouts, _>(query.namespace.as_deref(), &query, None)
        .await?;
    page.items.retain(|rollout| {
        scope
            .group
            .as_ref()
            .is_none_or(|group| *group == rollout.name.group)
    });
    let row = |rollout: &Rollout| {
        vec![
            cell(&rollout.name.namespace),
            cell(title(rollout)),
            cell(age(rollout.started_at)),
            maybe(rollout.author.as_ref()),
            Cell::toned(&rollout.summary, tone(rollout)),
        ]
    };
    let if_empty = format!("there is no rollout{}", within(query.namespace.as_deref()));
    Ok(call.listed(&page, &if_empty, |all| {
        Table::new("NAMESPACE NAME AGE AUTHOR STATE", all.iter().map(row))
            .column_if("NAMESPACE", query.namespace.is_none())
    }))
}
