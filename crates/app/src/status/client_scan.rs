//! Scans the clients of this member: counts them, and finds failing pushes, waiting subscribers and listeners that are behind.

use rollcall_api_types::configurations::ListenerState;
use rollcall_api_types::naming::{Problem, ProblemDetail, ProblemKind};
use rollcall_node::rights::Scope;

use crate::application::Application;
use crate::naming::borrowed::borrows;
use crate::naming::clients::{ClientFilter, Clients};
use crate::naming::dubbo;
use crate::naming::filters::ServiceFilter;
use crate::request::names;
use crate::status::overview_scans::{LocalClients, SENT_MAX};
use crate::status::service_scan::{is_down, no_healthy_instance};
use crate::status::{fallback_notes, pollers};

pub(super) fn of_clients(app: &Application, scope: &Scope, within: &ServiceFilter) -> LocalClients {
    let node = app.executor().node();
    let mut subscribed = Vec::new();
    node.pushes.each_subscribed(|service, all| {
        if within.has(service) && scope.shows(service) {
            subscribed.push((service.clone(), all.total(), all.failing()));
        }
    });
    let counted = |kind, subject, count| Problem {
        subject: Some(subject),
        count: Some(count),
        ..Problem::new(kind)
    };
    let failing = subscribed.iter().filter(|(.., n_failing)| *n_failing > 0);
    let failing = failing.map(|(service, _, n_failing)| {
        counted(ProblemKind::PushesFailing, names::name_of(service), *n_failing)
    });
    // The scan of the shared data finds no fault with a service that is unused, forgotten or was never there.
    let missed = subscribed.iter().filter_map(|(service, total, _)| {
        let status = node.registry().service(service).map(|found| found.status());
        let status = status.unwrap_or_default();
        let is_missed = status.rows.usable() == 0 && !is_down(&status) && !borrows(node, service);
        // Also here, so that these names take no places from others.
        (is_missed && dubbo::registered_name(node, service).is_none()).then(|| Problem {
            unregistered: !status.is_listed,
            count: (!status.is_listed).then_some(*total),
            ..no_healthy_instance(node, service)
        })
    });
    let behind = app
        .configurations()
        .listeners_in_trouble(node, scope, app.executor().now())
        .into_iter();
    let behind = behind
        .filter(|(key, ..)| within.has_namespace(key.namespace()))
        .map(|(key, state, count)| {
            let kind = match state {
                ListenerState::SecretsDenied => ProblemKind::SecretsDenied,
                _ => ProblemKind::ListenersBehind,
            };
            counted(kind, names::configuration_name(&key), count)
        });
    // Each member reports these, because one that was down at the time lacks the loss in its journal.
    let lost = app.lost_services().into_iter();
    let lost = lost
        .filter(|(service, _)| within.has(service) && scope.shows(service))
        .map(|(service, time)| Problem {
            subject: Some(names::name_of(&service)),
            since: Some(time),
            detail: Some(ProblemDetail::Lost),
            ..Problem::new(ProblemKind::NoHealthyInstance)
        });
    let problems = (failing.take(SENT_MAX))
        .chain(lost)
        .chain(missed.take(SENT_MAX))
        .chain(behind.take(SENT_MAX));
    let problems: Vec<_> = problems.collect();
    LocalClients {
        n_clients: Clients { node, scope, within }
            .all(&ClientFilter::default())
            .len(),
        n_subscriptions: subscribed.iter().map(|(_, total, _)| total).sum(),
        notes: fallback_notes::borrowers(app.executor(), scope, within)
            .take(SENT_MAX)
            .collect(),
        pollers: pollers::of(node, &problems, app.executor().now()),
        problems,
    }
}
