//! `rollcall status`: how much there is, and what needs attention. `rollcall dismiss` ends a problem.

use clap::Args;
use rollcall_api_types::naming::{
    DismissProblem, GetOverview, Overview, OverviewQuery, Problem, ProblemDetail, ProblemKind,
};
use rollcall_platform::printable::Printable;

use crate::common_flags::{InGroup, json};
use crate::error::CommandError;
use crate::exit_code::FAILURE;
use crate::invocation::{Invocation, Outcome};
use crate::naming::selection::{arguments_for, short_name};
use crate::output::colour::Tone;
use crate::output::times::age;
use crate::output::{Output, counted};

/// Shows how much the cluster holds, and what needs attention
#[derive(Args)]
#[command(arg = json())]
pub(crate) struct Status {
    /// only this namespace
    #[arg(short, long, value_name = "id")]
    namespace: Option<String>,
    /// exit with 1 if there is a problem, and with 2 for an error
    #[arg(long)]
    pub exit_code: bool,
}

/// Runs the command.
pub(crate) async fn run(call: &Invocation, arguments: Status) -> Result<Outcome, CommandError> {
    let query = OverviewQuery {
        namespace: call.namespace_if_named(arguments.namespace.as_deref()).await?,
        minutes: Some(0),
    };
    let overview = call.connection.call::<GetOverview>(&query, &()).await?;
    let counts = overview.counts;
    if counts.services + counts.clients + counts.configurations + counts.overrides == 0 {
        call.check_namespace(query.namespace.as_deref()).await?;
    }
    let mut outcome = Outcome::without(call.show(&overview, lines), &overview.missing);
    if arguments.exit_code && overview.problems_total > 0 {
        outcome.code = FAILURE;
    }
    Ok(outcome)
}

/// Ends the problem of a service that has lost its last instance without a deregistration
#[derive(Args)]
pub(crate) struct Dismiss {
    /// name of the service
    service: String,
    #[command(flatten)]
    place: InGroup,
}

/// `rollcall dismiss`.
pub(crate) async fn dismiss(call: &Invocation, arguments: Dismiss) -> Result<Outcome, CommandError> {
    let service = call.name(&arguments.service, &arguments.place).await?;
    call.connection.call::<DismissProblem>(&service, &()).await?;
    Ok(Output::line(format!("dismissed the problem of {}", short_name(&service))).into())
}

fn lines(overview: &Overview) -> Output {
    let (counts, mut parts) = (&overview.counts, Vec::new());
    parts.extend(
        counts
            .nodes_up
            .zip(counts.nodes)
            .map(|(up, all)| format!("{up} of {} up", counted(all, "node"))),
    );
    parts.extend([
        counted(counts.services, "service"),
        format!(
            "{} of {} healthy",
            counts.instances.healthy,
            counted(counts.instances.total, "instance")
        ),
        counted(counts.clients, "client"),
        counted(counts.configurations, "configuration"),
        counted(counts.overrides, "override"),
    ]);
    let mut lines = vec![(Tone::Plain, parts.join(", "))];
    let problems = overview.problems.iter();
    lines.extend(problems.map(|problem| (Tone::Bad, format!("problem: {}", Printable(sentence(problem))))));
    match overview.problems_total.saturating_sub(overview.problems.len()) {
        0 if overview.problems.is_empty() => lines.push((Tone::Good, "no problems".into())),
        0 => {}
        n_more => lines.push((Tone::Bad, format!("and {n_more} more"))),
    }
    Output::Lines(lines)
}

fn sentence(problem: &Problem) -> String {
    let (what, command) = finding(problem);
    let subject = problem.subject.as_ref().map(arguments_for).unwrap_or_default();
    let since = problem.since.map(|since| format!(", for {}", age(since)));
    let (since, see) = (since.unwrap_or_default(), format!("See `rollcall {command}`"));
    match problem.detail {
        Some(ProblemDetail::Lost) => format!(
            "{what}{since}. The last one went without a deregistration. {see}, or run `rollcall dismiss {subject}`"
        ),
        Some(ProblemDetail::Protected) => {
            format!("{what}{since}. Its protection threshold lets clients call the unhealthy ones. {see}")
        }
        _ => format!("{what}{since}. {see}"),
    }
}

/// What is wrong, and the command that says more.
fn finding(problem: &Problem) -> (String, String) {
    let node = problem.node.as_deref().unwrap_or("a member");
    let subject = problem.subject.as_ref().map(arguments_for).unwrap_or_default();
    let name = problem.subject.as_ref().map(short_name).unwrap_or_default();
    match problem.kind {
        ProblemKind::Minority => (format!("{node} is cut off from most members"), "members".into()),
        ProblemKind::NoLeader => (
            "the store has no leader, and takes no writes".into(),
            "store".into(),
        ),
        ProblemKind::UnconfirmedLists => (
            format!(
                "the cluster has not confirmed the lists of {node}, which lacks the data of most members"
            ),
            "members".into(),
        ),
        ProblemKind::AwaitsImport => (
            "the cluster awaits an import, so reads of missing configurations get 503".into(),
            "config import` and `rollcall config complete".into(),
        ),
        ProblemKind::BridgeFailing => (
            "the bridge cannot reach Nacos or log in there, so the sides drift apart and publications fail"
                .into(),
            "bridge status".into(),
        ),
        ProblemKind::BridgeIncomplete => (
            format!(
                "the bridge holds back or refuses {}",
                counted(problem.count.unwrap_or_default(), "item")
            ),
            "bridge status".into(),
        ),
        ProblemKind::NodeAway => (format!("{node} does not serve"), "members".into()),
        ProblemKind::MemoryShort => (format!("{node} is short of memory"), "members".into()),
        ProblemKind::NoHealthyInstance if problem.unregistered => {
            let waiting = counted(problem.count.unwrap_or_default(), "subscriber");
            (
                format!("{name} is not registered, but has {waiting}"),
                format!("why {subject}"),
            )
        }
        ProblemKind::NoHealthyInstance if problem.detail == Some(ProblemDetail::Weightless) => (
            format!("each healthy instance of {name} has the weight 0"),
            format!("why {subject}"),
        ),
        ProblemKind::NoHealthyInstance => (
            format!("{name} has no healthy instance"),
            format!("why {subject}"),
        ),
        ProblemKind::KeptList => (
            format!("clients still get the last list of {name}"),
            format!("why {subject}"),
        ),
        ProblemKind::PushesFailing => (format!("pushes of {name} fail"), format!("subscribers {subject}")),
        ProblemKind::ListenersBehind => (
            format!("listeners lack the current {name}"),
            format!("config listeners {subject}"),
        ),
        ProblemKind::RolloutPaused => (
            format!("the rollout of {name} waits for a person"),
            format!("config rollout status {subject}"),
        ),
        ProblemKind::SecretsDenied => (
            format!(
                "listeners lack the permission for the secrets in {name}, so they get no change and cannot start again"
            ),
            format!("config listeners {subject}"),
        ),
        ProblemKind::SecretsUndecryptable => (
            format!(
                "{node} lacks the encryption key for {} of secrets",
                counted(problem.count.unwrap_or_default(), "version")
            ),
            format!("secrets list --node {node}"),
        ),
        ProblemKind::Other => ("one that only a newer release knows".into(), "--version".into()),
    }
}
