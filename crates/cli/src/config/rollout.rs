//! `rollcall config rollout`.

use std::time::Duration;

use rollcall_api_types::rollouts::{
    ControlRollout, DismissRollout, GetRollout, GetRolloutContent, ListRollouts, PreviewRollout, Rollout,
    RolloutAction as Action, RolloutAddressState, RolloutBody, RolloutControl, RolloutPreview,
    RolloutState as State, RolloutStatus, RolloutsQuery, StartRollout,
};
use rollcall_platform::printable::Printable;
use tokio::time::{Instant, sleep};

use super::arguments::{RolloutAction, RolloutStart};
use super::lookup;
use super::publish::{check_syntax, read_file};
use super::shared_arguments::OneConfiguration;
use crate::common_flags::Scope;
use crate::error::CommandError;
use crate::exit_code::{FAILURE, SUCCESS};
use crate::invocation::{Invocation, Outcome, api_name};
use crate::naming::selection::{arguments_for, short_name, within};
use crate::output::colour::Tone;
use crate::output::table::{Cell, Table, cell, maybe};
use crate::output::times::age;
use crate::output::{Output, counted, note};

/// Time between two looks at a rollout.
const PERIOD: Duration = Duration::from_millis(500);
/// Time without a response after which the command gives up. The rollout goes on without it.
const PATIENCE: Duration = Duration::from_secs(300);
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
            call.connection
                .call::<DismissRollout>(&of.name(call).await?, &())
                .await?;
            return Ok(Outcome::silent());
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
    Ok(headline(&changed).into())
}

async fn read(call: &Invocation, of: &OneConfiguration) -> Result<RolloutStatus, CommandError> {
    let name = of.name(call).await?;
    let found = call.connection.call::<GetRollout>(&name, &()).await;
    lookup::with_hint(call, &name, found.map_err(Into::into)).await
}

async fn start(call: &Invocation, arguments: RolloutStart) -> Result<Outcome, CommandError> {
    let (name, content, plan) = (
        arguments.of.name(call).await?,
        read_file(&arguments.file)?,
        arguments.plan.plan(),
    );
    let present = lookup::read(call, &name, None).await?;
    let warning = check_syntax(
        &name,
        &api_name(&present.attributes.kind),
        &content,
        arguments.how.check || arguments.dry_run,
    )?;
    let preview = call.connection.call::<PreviewRollout>(&name, &plan).await?;
    let outlook = Output::Text(outlook(&preview) + &warning);
    if arguments.dry_run {
        if content == present.content {
            return Err(CommandError::Failed(format!("{name} has this content already")));
        }
        if content.trim().is_empty() {
            return Err(CommandError::Failed("content: it must not be blank".into()));
        }
        if preview.listeners == 0 && preview.missing.is_empty() {
            return Err(CommandError::Failed(format!(
                "nobody listens to {name}, so no step could be watched"
            )));
        }
        return Ok(Outcome::without(
            call.show(&preview, |_| outlook),
            &preview.missing,
        ));
    }
    let body = RolloutBody {
        content,
        base_version: present.revision.version,
        plan,
        note: arguments.how.why.note,
        ..RolloutBody::default()
    };
    let started = call.connection.call::<StartRollout>(&name, &body).await?;
    if !call.json {
        print(outlook)?;
    }
    match arguments.detach {
        true => Ok(call.show(&started, headline).into()),
        false => follow(call, started).await,
    }
}

fn outlook(preview: &RolloutPreview) -> String {
    // A step that adds nobody keeps its number.
    let mut reached = None;
    let step = |size: &usize| match reached.replace(*size) == Some(*size) {
        true => "skipped".to_owned(),
        false => size.to_string(),
    };
    let steps: Vec<_> = preview.steps.iter().map(step).collect();
    format!(
        "{}, {} with a health signal. Steps: {}, all; each is watched for {}\n",
        counted(preview.listeners, "listener"),
        preview.with_signal,
        steps.join(", "),
        preview.plan.wait.unwrap_or_default()
    )
}

/// Prints each change until the rollout ends. Only a promotion without a bad sign is a success.
pub(super) async fn follow(call: &Invocation, mut rollout: Rollout) -> Result<Outcome, CommandError> {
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
                if heard.elapsed() < PATIENCE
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

fn tone(rollout: &Rollout) -> Tone {
    match rollout.state {
        State::Running | State::Watching => Tone::Plain,
        State::Paused | State::Aborted | State::Superseded => Tone::Warning,
        State::Promoted if rollout.finding.is_none() => Tone::Good,
        State::Promoted | State::Withdrawn => Tone::Bad,
    }
}

/// The state, and what follows from it.
fn headline(rollout: &Rollout) -> Output {
    let (arguments, base) = (arguments_for(&rollout.name), rollout.base_version);
    let advice = match rollout.state {
        State::Paused => Some(format!(
            "  `rollcall config rollout resume {arguments}` goes on; `abort` takes the content back"
        )),
        State::Withdrawn | State::Aborted => Some(format!(
            "  it had reached {} of {}; all get version {base} again",
            rollout.chosen,
            counted(rollout.listeners, "listener")
        )),
        State::Promoted if rollout.finding.is_some() => Some(format!(
            "  `rollcall config rollback {arguments} {base}` brings the former content back"
        )),
        _ => None,
    };
    let first = (
        tone(rollout),
        format!("{}: {}", short_name(&rollout.name), rollout.summary),
    );
    let is_unpublished = rollout.state.has_ended() && rollout.state != State::Promoted;
    let repair =
        is_unpublished.then(|| format!("  `rollcall config rollout get {arguments}` prints its content"));
    let lines = [first].into_iter().chain(
        advice
            .into_iter()
            .chain(repair)
            .map(|advice| (Tone::Plain, advice)),
    );
    Output::Lines(
        lines
            .map(|(tone, line)| (tone, Printable(line).to_string()))
            .collect(),
    )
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
    let n_more = rollout.chosen.saturating_sub(progress.addresses.len());
    let lines = [
        Some(format!(
            "  started {} ago{author}, with the steps {steps} and a wait of {wait}",
            age(rollout.started_at)
        )),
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
        (n_more > 0).then(|| format!("  {n_more} more addresses are not shown")),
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
        ]
    });
    Ok(Output::Table(Table::new("ADDRESS STEP APPLICATION STATE", rows)).into())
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
            cell(short_name(&rollout.name)),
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
