//! Makes one sorted list of the problems that members report.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use rollcall_api_types::ColdSort;
use rollcall_api_types::naming::{CodedProblem, Problem, ProblemDetail, ProblemKind};

/// Largest number of problems of one kind in a response.
const SHOWN_MAX: usize = 100;

/// Makes one problem of those that several members report. Returns the first ones of each kind, and the number of all.
pub(crate) fn fold<P: From<CodedProblem> + Into<CodedProblem>>(reported: Vec<P>) -> (Vec<P>, usize) {
    let (shown, n_all) = fold_coded(reported.into_iter().map(P::into).collect());
    (shown.into_iter().map(P::from).collect(), n_all)
}

fn fold_coded(mut reported: Vec<CodedProblem>) -> (Vec<CodedProblem>, usize) {
    // The first report counts. One of a loss says more than one of waiting subscribers.
    let is_loss = |problem: &Problem| problem.detail == Some(ProblemDetail::Lost);
    reported.cold_sort_by_key(|it| !is_loss(&it.problem));
    let acute = reported
        .iter()
        .map(|it| &it.problem)
        .filter(|problem| problem.kind == ProblemKind::NoHealthyInstance && !is_loss(problem));
    let acute: BTreeSet<_> = acute.map(|problem| problem.subject.clone()).collect();
    // A loss that nobody waits for must not hide what goes wrong now.
    let rank = |CodedProblem { code, problem, .. }: &CodedProblem| {
        (
            is_loss(problem) && !acute.contains(&problem.subject),
            problem.kind,
            *code,
        )
    };
    let mut all: BTreeMap<_, CodedProblem> = BTreeMap::new();
    for coded in reported {
        let problem = &coded.problem;
        let key = (
            problem.kind,
            coded.code,
            problem.subject.clone(),
            problem.node.clone(),
            problem.message.clone(),
        );
        let (count, unregistered) = (problem.count, problem.unregistered);
        all.entry(key)
            .and_modify(|CodedProblem { problem: known, .. }| {
                // Members may disagree for a moment, and then count different things.
                if known.subject.is_some() && known.unregistered == unregistered {
                    known.count = known.count.into_iter().chain(count).reduce(|a, b| a + b);
                }
            })
            .or_insert(coded);
    }
    let mut all: Vec<_> = all.into_values().collect();
    // The newest first, so that old problems do not hide them.
    all.cold_sort_by_key(|it| (rank(it), Reverse(it.problem.since)));
    let shown = all
        .chunk_by(|a, b| rank(a) == rank(b))
        .flat_map(|of_kind| of_kind.iter().take(SHOWN_MAX));
    (shown.cloned().collect(), all.len())
}

#[cfg(test)]
mod tests {
    use rollcall_api_types::Name;

    use super::*;

    #[test]
    fn only_a_loss_that_nobody_waits_for_comes_last() {
        let about = |name, kind, detail| Problem {
            subject: Some(Name::new("public", "G", name)),
            detail,
            ..Problem::new(kind)
        };
        let (down, lost) = (ProblemKind::NoHealthyInstance, Some(ProblemDetail::Lost));
        let (old, awaited) = (about("a", down, lost), about("b", down, lost));
        let kept = about("c", ProblemKind::KeptList, None);
        let reported = vec![about("b", down, None), old.clone(), awaited.clone(), kept.clone()];
        assert_eq!(fold(reported), (vec![awaited, kept, old], 3));
    }
}
