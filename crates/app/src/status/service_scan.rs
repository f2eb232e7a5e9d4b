//! Scans what each member knows in full: counts all of it, and finds the services without a usable instance,
//! or with many unhealthy ones.

use std::cmp::Reverse;

use rollcall_api_types::Time;
use rollcall_api_types::naming::{OverviewCounts, Problem, ProblemDetail, ProblemKind};
use rollcall_core::registry::{RowCounts, ServiceStatus};
use rollcall_core::{Now, Selection, ServiceKey};
use rollcall_node::Node;

use crate::application::Application;
use crate::naming::borrowed::borrows;
use crate::naming::filters::ServiceFilter;
use crate::naming::overrides::Overrides;
use crate::naming::rows;
use crate::request::names;
use crate::request::sender::Sender;
use crate::status::losses;
use crate::status::overview_scans::{SENT_MAX, SharedData};

/// The counts and problems that each member knows in full.
pub(super) fn of_shared_data(
    app: &Application,
    sender: &Sender,
    within: &ServiceFilter,
    now: Now,
) -> SharedData {
    let (node, scope) = (app.executor().node(), &sender.scope);
    let is_meant = |service: &ServiceKey| within.has(service) && scope.shows(service);
    let (mut counts, mut instances, mut down) = (OverviewCounts::default(), RowCounts::default(), Vec::new());
    let mut notes = Vec::new();
    node.registry().services().each(|service| {
        let Some(status) = is_meant(&service.key)
            .then(|| service.status())
            .filter(|status| status.is_listed)
        else {
            return;
        };
        counts.services += 1;
        instances += status.rows;
        if is_down(&status) {
            down.push((
                Reverse(status.unusable_since),
                service.key.clone(),
                status.rows.total(),
            ));
        } else if status.rows.unhealthy >= status.rows.healthy.max(1) && notes.len() < SENT_MAX {
            notes.push(Problem {
                subject: Some(names::name_of(&service.key)),
                count: Some(status.rows.unhealthy),
                ..Problem::new(ProblemKind::ManyUnhealthy)
            });
        }
    });
    // Deregistering is the usual way to fall back. Losses are found in the journal.
    down.retain(|(_, service, n_instances)| *n_instances > 0 || !borrows(node, service));
    let n_more = down.len().saturating_sub(SENT_MAX);
    if n_more > 0 {
        down.select_nth_unstable(SENT_MAX);
    }
    let down = down
        .into_iter()
        .take(SENT_MAX)
        .map(|(_, service, n_instances)| Problem {
            count: Some(n_instances),
            ..no_healthy_instance(node, &service)
        });
    let losses = losses::notes(node.registry(), app.events(), is_meant);
    let mut problems: Vec<_> = down
        .chain(notes)
        .chain(losses.into_iter().take(SENT_MAX))
        .collect();
    let kept = node.registry().held_lists().held_services().into_iter();
    problems.extend(
        kept.filter(|(_, service)| is_meant(service))
            .map(|(_, service)| Problem {
                kind: ProblemKind::KeptList,
                ..no_healthy_instance(node, &service)
            }),
    );
    counts.instances = rows::counts_of(instances);
    counts.overrides = Overrides { node, sender, now }.all(within, None).count();
    counts.configurations = app
        .configurations()
        .reads
        .count(scope, within.namespace.as_deref())
        .configurations;
    SharedData {
        counts,
        problems,
        n_more,
    }
}

/// True for a service in the catalogue that is a problem even without subscribers.
pub(super) fn is_down(status: &ServiceStatus) -> bool {
    let is_unused = status.rows.total() == 0 && status.has_settings;
    status.is_listed && status.rows.usable() == 0 && !is_unused
}

pub(super) fn no_healthy_instance(node: &Node, service: &ServiceKey) -> Problem {
    let found = node.registry().service(service);
    let status = found.as_ref().map(|found| found.status()).unwrap_or_default();
    let is_called = found.is_some_and(|found| found.view().called(Selection::default()).next().is_some());
    Problem {
        subject: Some(names::name_of(service)),
        since: status.unusable_since.map(|time| Time(time.0)),
        detail: match is_called && !borrows(node, service) {
            true => Some(ProblemDetail::Protected),
            false => (status.rows.weightless > 0).then_some(ProblemDetail::Weightless),
        },
        ..Problem::new(ProblemKind::NoHealthyInstance)
    }
}
