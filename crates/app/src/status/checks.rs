//! The second step of `status`: finds the problems and notes. A new check is one function, and one row of a table here.

use rollcall_api_types::Time;
use rollcall_api_types::naming::{Problem, ProblemCode, ProblemKind};
use rollcall_consensus::{Role, SeatSetting};
use rollcall_core::ConfigurationKey;
use rollcall_core::registry::{Record, RecordKey};
use rollcall_node::Node;
use rollcall_node::operators::switches::PUSH_ENABLED;

use crate::naming::rights::shows_all;
use crate::naming::{dismissal, dubbo};
use crate::request::names;
use crate::status::reports::{Asked, Reports};
use crate::status::{fallback_notes, lockouts, member_problems, site_problems};

/// A function that finds problems, and who gets them.
enum Check {
    /// Each caller. The function leaves out what the caller may not see.
    Filtered(fn(&Reports<'_>) -> Vec<Problem>),
    /// Only callers who may see everything.
    Unfiltered(fn(&Reports<'_>) -> Vec<Problem>),
}

/// The checks at the node that is asked. Of two reports of one problem, the earlier counts.
const CHECKS: &[Check] = &[
    Check::Filtered(services_down),
    Check::Unfiltered(members_and_leader),
    Check::Unfiltered(drained_members),
    Check::Unfiltered(members_without_vote),
    Check::Unfiltered(pushes_off),
    Check::Unfiltered(unconfirmed_lists),
    Check::Unfiltered(refused_applications),
    Check::Unfiltered(bridge),
    Check::Unfiltered(held_webhooks),
    Check::Unfiltered(site_problems::readers),
    Check::Filtered(site_problems::drains),
    Check::Filtered(awaited_import),
    Check::Filtered(missing_configurations),
    Check::Filtered(paused_rollouts),
    Check::Filtered(fallback_notes::links),
    Check::Filtered(site_problems::unknown),
    Check::Filtered(member_problems::of_all_members),
];

/// The checks of what only one member knows. Each member runs them for its report.
const MEMBER_CHECKS: &[fn(Asked<'_>) -> Vec<Problem>] =
    &[refused_queries, expiring_tokens, site_problems::unreachable];

/// Each is true for a problem that an operator has caused on purpose, or has dismissed.
const EXCUSES: &[fn(&Node, &Problem) -> bool] = &[dismissal::covers, site_problems::is_due_to_drain];

/// All problems and notes that the caller may see, unsorted and with repetitions.
pub(super) async fn run(reports: &Reports<'_>) -> Vec<Problem> {
    let Asked { app, scope, .. } = reports.asked;
    let mut problems = Vec::new();
    for check in CHECKS {
        match check {
            Check::Unfiltered(_) if !shows_all(scope) => {}
            Check::Filtered(find) | Check::Unfiltered(find) => problems.extend(find(reports)),
        }
    }
    dubbo::excuse(app, scope, &mut problems).await;
    let node = app.executor().node();
    problems.retain(|problem| !EXCUSES.iter().any(|excuses| excuses(node, problem)));
    problems
}

/// What this member adds to its report.
pub(super) fn run_at_member(asked: Asked<'_>) -> Vec<Problem> {
    MEMBER_CHECKS.iter().flat_map(|find| find(asked)).collect()
}

fn services_down(reports: &Reports<'_>) -> Vec<Problem> {
    reports.shared.problems.clone()
}

/// Without a leader, it is no fault of a member that it hears none.
fn members_and_leader(reports: &Reports<'_>) -> Vec<Problem> {
    let Some(survey) = &reports.survey else {
        return Vec::new();
    };
    let store = reports.asked.app.store().status();
    let mut problems = survey.findings.clone();
    if store.role != Role::Off && store.leader.is_none() {
        problems.push(Problem::new(ProblemKind::NoLeader));
    }
    if problems
        .iter()
        .any(|problem| problem.kind == ProblemKind::NoLeader)
    {
        problems.retain(|problem| !survey.leaderless.contains(problem));
    }
    problems
}

fn drained_members(reports: &Reports<'_>) -> Vec<Problem> {
    let exec = reports.asked.app.executor();
    let members = exec.node().reports.members(exec.now()).into_iter();
    let drained = members.filter(|member| exec.node().moves.is_member_drained(&member.address));
    drained
        .map(|member| Problem::at(&member.address, ProblemKind::NodeDrained))
        .collect()
}

fn members_without_vote(reports: &Reports<'_>) -> Vec<Problem> {
    let members = reports.asked.app.store().status().members.into_iter();
    let notes = members.filter_map(|member| {
        let setting = match member.needs? {
            SeatSetting::ExpectedMembers => "expected_members",
            SeatSetting::MemberList => "members",
        };
        Some(Problem {
            message: Some(setting.into()),
            ..Problem::at(&member.address, ProblemKind::NodeWithoutVote)
        })
    });
    notes.collect()
}

fn pushes_off(reports: &Reports<'_>) -> Vec<Problem> {
    let registry = reports.asked.app.executor().node().registry();
    let switch = registry.records().get(&RecordKey::Switch(PUSH_ENABLED.into()));
    let is_off = matches!(switch, Some(Record::Switch(value)) if &*value == "false");
    Vec::from_iter(is_off.then(|| Problem::new(ProblemKind::PushesOff)))
}

fn unconfirmed_lists(reports: &Reports<'_>) -> Vec<Problem> {
    let answers = reports.parts.answers.iter();
    let unconfirmed = answers.filter(|(_, part)| part.has_unconfirmed_lists);
    let problems = unconfirmed.map(|(member, part)| Problem {
        node: Some(member.to_string()),
        since: part.unconfirmed_since,
        ..Problem::new(ProblemKind::UnconfirmedLists)
    });
    problems.collect()
}

fn refused_applications(reports: &Reports<'_>) -> Vec<Problem> {
    lockouts::problems(reports.of_members().flat_map(|part| &part.lockouts))
}

fn bridge(reports: &Reports<'_>) -> Vec<Problem> {
    let is_failing = reports.of_members().any(|part| part.bridge.is_failing);
    let failing = is_failing.then(|| Problem::new(ProblemKind::BridgeFailing));
    let n_stuck = reports.of_members().map(|part| part.bridge.n_stuck).sum();
    let incomplete = (n_stuck > 0).then(|| Problem {
        count: Some(n_stuck),
        ..Problem::new(ProblemKind::BridgeIncomplete)
    });
    failing.into_iter().chain(incomplete).collect()
}

fn held_webhooks(reports: &Reports<'_>) -> Vec<Problem> {
    let names = &reports.held_webhooks;
    Vec::from_iter((!names.is_empty()).then(|| Problem {
        message: Some(names.join(", ")),
        ..Problem::new(ProblemKind::WebhooksHeld)
    }))
}

/// Each reader of configurations meets this one.
fn awaited_import(reports: &Reports<'_>) -> Vec<Problem> {
    let is_awaited = reports
        .asked
        .app
        .configurations()
        .copies
        .check_imported()
        .is_err();
    Vec::from_iter(is_awaited.then(|| Problem::new(ProblemKind::AwaitsImport)))
}

fn missing_configurations(reports: &Reports<'_>) -> Vec<Problem> {
    let missing = reports.asked.app.configurations().copies.missing().into_iter();
    let shown = missing.filter(|(key, _)| is_wanted(reports.asked, key));
    let problems = shown.map(|(key, since)| Problem {
        subject: Some(names::configuration_name(&key)),
        since: Some(Time(since)),
        ..Problem::new(ProblemCode::ConfigurationMissing)
    });
    problems.collect()
}

fn paused_rollouts(reports: &Reports<'_>) -> Vec<Problem> {
    let stalled = reports.asked.app.rollouts().stalled().into_iter();
    let shown = stalled.filter(|(key, _)| is_wanted(reports.asked, key));
    let problems = shown.map(|(key, since)| Problem {
        subject: Some(names::configuration_name(&key)),
        since: Some(since),
        ..Problem::new(ProblemKind::RolloutPaused)
    });
    problems.collect()
}

fn refused_queries(asked: Asked<'_>) -> Vec<Problem> {
    let refused = asked.app.refused_queries();
    refused.problems(|key| is_wanted(asked, key), asked.app.executor().now())
}

fn expiring_tokens(Asked { app, .. }: Asked<'_>) -> Vec<Problem> {
    Vec::from_iter(app.users().expiring_tokens.notes(app.executor()))
}

fn is_wanted(asked: Asked<'_>, key: &ConfigurationKey) -> bool {
    asked.within.has_namespace(key.namespace()) && asked.scope.shows(key)
}
