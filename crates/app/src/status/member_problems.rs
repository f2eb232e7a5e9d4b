//! The problems that members have found by themselves, as far as the caller may see them.

use rollcall_api_types::Name;
use rollcall_api_types::naming::{Problem, ProblemKind};
use rollcall_core::ConfigurationKey;
use rollcall_node::rights::Scope;

use crate::naming::rights::shows_all;
use crate::request::names;
use crate::status::pollers;
use crate::status::reports::Reports;

pub(super) fn of_all_members(reports: &Reports<'_>) -> Vec<Problem> {
    let mut counted = pollers::Counted::default();
    let mut all = Vec::new();
    for part in reports.of_members() {
        all.extend(counted.without_repeats(&part.clients.problems, &part.clients.pollers));
        // A kind of a later release may be only a note.
        let further = part.further_problems.iter();
        all.extend(further.filter(|it| it.kind != ProblemKind::Other).cloned());
    }
    all.retain(|problem| shows(reports.asked.scope, problem));
    all
}

fn shows(scope: &Scope, problem: &Problem) -> bool {
    match (&problem.subject, problem.kind) {
        (None, _) => shows_all(scope),
        (
            Some(Name {
                namespace,
                group,
                name,
            }),
            ProblemKind::ListenersBehind | ProblemKind::SecretsDenied | ProblemKind::SecretsRefused,
        ) => scope.shows(&ConfigurationKey::new(namespace, group, name)),
        (Some(service), _) => scope.shows(&names::known_key(service)),
    }
}
