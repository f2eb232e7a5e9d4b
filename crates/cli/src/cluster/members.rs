//! `rollcall members`.

use rollcall_api_types::Paging;
use rollcall_api_types::administration::{ClusterNode, ListNodes, NodeState};
use rollcall_api_types::naming::ProblemKind;

use super::{problem_words, unconfirmed};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome, api_name};
use crate::output::colour::Tone;
use crate::output::table::{Cell, Table, cell, maybe};
use crate::output::times::age;

/// `rollcall members`.
pub(crate) async fn list(call: &Invocation) -> Result<Outcome, CommandError> {
    let mut page = call
        .connection
        .list::<ListNodes, _>(&Paging::default(), usize::MAX)
        .await?;
    page.missing.clear(); // A silent member has its row.
    Ok(call.listed(&page, "found no members", |members| {
        let headings = "ADDRESS STATE STORE CONNECTIONS INSTANCES UPTIME VERSION PROBLEMS";
        Table::new(headings, members.iter().map(row))
    }))
}

fn row(member: &ClusterNode) -> Vec<Cell> {
    let tone = match member.state {
        NodeState::Up if !member.drained => Tone::Good,
        NodeState::Up | NodeState::Starting | NodeState::Suspicious => Tone::Warning,
        NodeState::Down | NodeState::Isolated => Tone::Bad,
    };
    let (report, drained) = (
        member.report.as_ref(),
        if member.drained { ",drained" } else { "" },
    );
    vec![
        cell(&member.address),
        Cell::toned(api_name(&member.state) + drained, tone),
        maybe(report.map(|report| api_name(&report.store_role))),
        maybe(member.connections),
        maybe(report.map(|report| report.instances)),
        maybe(report.map(|report| age(report.started_at))),
        maybe(report.and_then(|report| report.version.split(' ').next())),
        cell(problems(member).join("; ")),
    ]
}

fn problems(member: &ClusterNode) -> Vec<String> {
    let mut all = Vec::from_iter(member.trouble.clone());
    match &member.report {
        Some(report) => {
            all.extend(report.minority.then(|| "cut off from most members".into()));
            all.extend(report.unconfirmed.as_ref().map(unconfirmed::describe));
        }
        None if member.trouble.is_some() || member.problems.iter().any(|all| !all.is_empty()) => {
            all.push("does not answer".into())
        }
        None => all.push("does not answer, or runs an older release".into()),
    }
    let said = [
        ProblemKind::NodeAway,
        ProblemKind::Minority,
        ProblemKind::UnconfirmedLists,
    ];
    let further = member
        .problems
        .iter()
        .flatten()
        .filter(|problem| !said.contains(&problem.kind));
    all.extend(further.map(problem_words::finding));
    all
}
