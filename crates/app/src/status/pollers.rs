//! Counts a 1.x subscriber once in a problem. It polls changing members, so several of them have its subscription.

use std::collections::BTreeSet;

use rollcall_api_types::Name;
use rollcall_api_types::naming::{Problem, ProblemKind};
use rollcall_core::Now;
use rollcall_node::Node;
use rollcall_node::pushes::PushState;

use crate::request::names;

/// Largest number of subscribers that one member names. Further ones may be counted repeatedly.
const MAX_NAMED: usize = 10_000;

/// The polling subscribers in the counts of a member: the index of the problem, and the address for pushes.
pub(super) type Pollers = Vec<(usize, String)>;

pub(super) fn of(node: &Node, problems: &[Problem], now: Now) -> Pollers {
    let counting = problems
        .iter()
        .enumerate()
        .filter(|(_, problem)| problem.unregistered || problem.kind == ProblemKind::PushesFailing);
    let all = counting.flat_map(|(index, problem)| {
        let services = problem.subject.iter().map(names::known_key);
        services
            .flat_map(move |service| node.reports.subscriptions(&service, now))
            .filter(|one| one.client.connection().is_none())
            .filter(move |one| problem.unregistered || one.last_push.state == PushState::Failing)
            .map(move |one| (index, one.client.id().to_owned()))
    });
    all.take(MAX_NAMED).collect()
}

/// The subscribers that some member has counted already.
#[derive(Default)]
pub(super) struct Counted(BTreeSet<(ProblemKind, Option<Name>, String)>);

impl Counted {
    /// The problems of one more member, with counts that can be added to those of the others.
    pub(super) fn without_repeats(&mut self, problems: &[Problem], pollers: &Pollers) -> Vec<Problem> {
        let mut problems = problems.to_vec();
        for (index, poller) in pollers {
            if let Some(problem) = problems.get_mut(*index)
                && !self
                    .0
                    .insert((problem.kind, problem.subject.clone(), poller.clone()))
            {
                problem.count = problem.count.map(|count| count.saturating_sub(1));
            }
        }
        problems
    }
}
