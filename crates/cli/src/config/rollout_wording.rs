//! What `rollcall config rollout` says about a plan and a result.

use rollcall_api_types::Name;
use rollcall_api_types::rollouts::{
    Rollout, RolloutApplication, RolloutPreview, RolloutReach, RolloutSignal, RolloutState as State,
};
use rollcall_platform::printable::Printable;

use super::change_set::further_files;
use crate::naming::selection::{arguments_for, short_name};
use crate::output::colour::Tone;
use crate::output::table::{Cell, Table, cell};
use crate::output::{Output, counted};

/// Largest number of items that a line names.
const NAMED: usize = 5;

/// The first items with commas between them, and how many of `n_all` are left.
fn some_of(items: impl Iterator<Item = String>, n_all: usize) -> String {
    let named: Vec<_> = items.take(NAMED).collect();
    match n_all.saturating_sub(named.len()) {
        0 => named.join(", "),
        n_more if named.is_empty() => format!("{n_more} that you may not read"),
        n_more => format!("{} and {n_more} more", named.join(", ")),
    }
}

/// Ports, with ranges such as `8080-8087`.
fn ports(all: &[u16]) -> String {
    let runs = all.chunk_by(|one, next| one.checked_add(1) == Some(*next));
    let texts = runs.map(|run| match run {
        [first, .., last] => format!("{first}-{last}"),
        single => single.iter().map(u16::to_string).collect(),
    });
    texts.collect::<Vec<_>>().join(",")
}

/// Who gets the content at each step, what is watched, and what cannot be seen.
pub(super) fn outlook(preview: &RolloutPreview) -> Vec<Output> {
    // A step that adds nobody keeps its number.
    let mut reached = None;
    let step = |size: &usize| match reached.replace(*size) == Some(*size) {
        true => "skipped".to_owned(),
        false => size.to_string(),
    };
    let steps: Vec<_> = preview.steps.iter().map(step).collect();
    let first = Output::line(format_args!(
        "{}, {} with a health signal. Steps: {}, all; each is watched for {}",
        counted(preview.listeners, "listener"),
        preview.with_signal,
        steps.join(", "),
        preview.plan.wait.unwrap_or_default()
    ));
    let rows = preview
        .applications
        .iter()
        .map(|application| row(preview, application));
    let has_names = preview
        .applications
        .iter()
        .any(|application| application.name.is_some());
    let table = Table::new("APPLICATION SERVICES LISTENERS STEPS FIRST SIGNAL", rows);
    let table =
        (!preview.applications.is_empty()).then(|| Output::Table(table.column_if("APPLICATION", has_names)));
    let notes = caveats(preview)
        .into_iter()
        .map(|caveat| format!("note: {caveat}"));
    [first]
        .into_iter()
        .chain(table)
        .chain([Output::plain_lines(notes)])
        .collect()
}

fn row(preview: &RolloutPreview, application: &RolloutApplication) -> Vec<Cell> {
    let services = application.services.iter();
    let services = services.map(|service| format!("{}:{}", short_name(&service.name), ports(&service.ports)));
    let steps: Vec<_> = application
        .steps
        .iter()
        .chain([&application.listeners])
        .map(usize::to_string)
        .collect();
    let has_check = preview.plan.check_url.is_some();
    let parts = [
        Some(match application.signal {
            RolloutSignal::HealthPath => format!("health path at {}", ports(&application.passing_ports)),
            RolloutSignal::Instances => "state of its instances".to_owned(),
            RolloutSignal::Listening => "still listens".to_owned(),
        }),
        (application.signal != RolloutSignal::HealthPath && !application.passing_ports.is_empty())
            .then(|| format!("the path passes only at {}", ports(&application.passing_ports))),
        has_check.then(|| "check URL".to_owned()),
        (!application.failing_ports.is_empty())
            .then(|| format!("the path fails at {}", ports(&application.failing_ports))),
        application
            .waits_for_person
            .then(|| "waits for a person".to_owned()),
    ];
    let tone = if application.waits_for_person {
        Tone::Warning
    } else {
        Tone::Plain
    };
    vec![
        cell(application.name.as_deref().unwrap_or("-")),
        match application.service_count {
            0 => cell("none"),
            n_all => cell(some_of(services, n_all)),
        },
        cell(application.listeners),
        cell(steps.join(",")),
        cell(&application.first),
        Cell::toned(parts.into_iter().flatten().collect::<Vec<_>>().join("; "), tone),
    ]
}

fn caveats(preview: &RolloutPreview) -> Vec<String> {
    let applications = &preview.applications;
    let n_more = preview.application_count.saturating_sub(applications.len());
    let unnamed = applications
        .iter()
        .filter(|application| application.name.is_none());
    let mixed = unnamed.filter(|application| application.service_count > 1);
    let n_mixed: usize = mixed.map(|application| application.on_shared_address).sum();
    let is_outnumbered = |application: &RolloutApplication| {
        application.waits_for_person && application.on_shared_address > 0 && application.service_count > 0
    };
    let is_unchecked = preview.plan.health_path.is_none() && preview.plan.check_url.is_none();
    let unwatched = &preview.unwatched_services;
    let caveats = [
        (n_more > 0).then(|| format!("{} not shown", counted(n_more, "more application"))),
        (n_mixed > 0).then(|| {
            format!(
                "{} with several services at a shared address send no application name, so only the configurations that they listen to tell them apart",
                counted(n_mixed, "listener")
            )
        }),
        applications.iter().any(is_outnumbered).then(|| {
            "a shared address has more listeners than health signals, so a chosen listener there may have none".to_owned()
        }),
        (!unwatched.is_empty()).then(|| {
            let names = some_of(unwatched.iter().map(Name::to_string), unwatched.len());
            format!("no listener has an instance of {names}, so that is not watched")
        }),
        (is_unchecked && preview.listeners > 0)
            .then(|| "without --health-path, a process that runs on with a wrong value looks healthy".to_owned()),
        kept_keys(preview.is_new, &preview.added_keys),
    ];
    caveats.into_iter().flatten().collect()
}

/// What a withdrawal may not take back.
fn kept_keys(is_new: bool, added: &[String]) -> Option<String> {
    let what = match added {
        _ if is_new => "the configuration is new".to_owned(),
        [] => return None,
        added => format!("the content adds {}", added.join(", ")),
    };
    Some(format!(
        "{what}. After a withdrawal, Spring may keep new keys until the process restarts"
    ))
}

pub(super) fn tone(rollout: &Rollout) -> Tone {
    match rollout.state {
        State::Running | State::Watching => Tone::Plain,
        State::Paused | State::Aborted | State::Superseded => Tone::Warning,
        State::Promoted if rollout.finding.is_none() => Tone::Good,
        State::Promoted | State::Withdrawn => Tone::Bad,
    }
}

/// The state, and what follows from it.
pub(super) fn headline(rollout: &Rollout) -> Output {
    let first = format!("{}: {}", title(rollout), rollout.summary);
    let rest = consequences(rollout)
        .into_iter()
        .map(|line| (Tone::Plain, format!("  {line}")));
    let lines = [(tone(rollout), first)].into_iter().chain(rest);
    Output::Lines(
        lines
            .map(|(tone, line)| (tone, Printable(line).to_string()))
            .collect(),
    )
}

/// Its configuration, and the number of further ones.
pub(super) fn title(rollout: &Rollout) -> String {
    short_name(&rollout.name) + &further_files(rollout.files.len(), rollout.hidden_files)
}

fn consequences(rollout: &Rollout) -> Vec<String> {
    let arguments = arguments_for(&rollout.name);
    let base = rollout.base_version;
    let former = match base.0 {
        0 => "the configuration is absent again".to_owned(),
        _ => format!("all get version {base} again"),
    };
    let is_taken_back = rollout.held_back || matches!(rollout.state, State::Withdrawn | State::Aborted);
    let mut lines = Vec::new();
    if is_taken_back {
        let all = counted(rollout.listeners.max(rollout.chosen), "listener");
        lines.push(format!("it had reached {} of {all}; {former}", rollout.chosen));
        let reached = rollout
            .applications
            .iter()
            .filter(|application| application.chosen > 0);
        lines.extend(reached.clone().take(NAMED).map(reach));
        lines.extend(
            reached
                .count()
                .checked_sub(NAMED + 1)
                .map(|n_more| format!("  and {} more", n_more + 1)),
        );
        lines.extend(kept_keys(base.0 == 0, &rollout.added_keys));
    }
    if rollout.state.has_ended() && rollout.tolerated_count > 0 {
        let messages = rollout.tolerated.iter().take(NAMED);
        lines.push(format!(
            "too few to count: {}",
            counted(rollout.tolerated_count, "sign")
        ));
        lines.extend(messages.map(|finding| format!("  {}", finding.message)));
    }
    let resume = format!("`rollcall config rollout resume {arguments}`");
    lines.extend(match rollout.state {
        State::Paused if rollout.held_back => Some(format!(
            "{resume} hands the content out again; `abort` ends the rollout"
        )),
        State::Paused => Some(format!(
            "the chosen listeners keep the content. {resume} goes on; `abort` takes the content back"
        )),
        State::Promoted if rollout.finding.is_some() => Some(format!(
            "`rollcall config rollback {arguments} {base}` brings the former content back"
        )),
        State::Withdrawn | State::Aborted | State::Superseded => Some(format!(
            "`rollcall config rollout get {arguments}` prints its content"
        )),
        State::Running | State::Watching | State::Promoted => None,
    });
    lines
}

fn reach(application: &RolloutReach) -> String {
    let services: Vec<_> = application.services.iter().map(short_name).collect();
    let name = match &application.name {
        Some(name) => name.clone(),
        None if services.is_empty() => "those without a name or service".to_owned(),
        None => services.join(", "),
    };
    let more = if application.ips.len() == NAMED && application.chosen > NAMED {
        ", ..."
    } else {
        ""
    };
    format!(
        "  {} of {name}, at {}{more}",
        application.chosen,
        application.ips.join(", ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_port_is_named() {
        assert_eq!(
            ports(&[80, 8080, 8081, 8082, 9000, 65535]),
            "80,8080-8082,9000,65535"
        );
    }
}
