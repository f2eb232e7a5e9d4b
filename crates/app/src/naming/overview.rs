//! Counts, problems and the last 24 hours of the whole cluster.
//!
//! Each open console asks again and again, so callers share the scans. The state of members is read for each request.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join;
use rollcall_api_types::configurations::ListenerState;
use rollcall_api_types::naming::{
    Overview, OverviewCounts, OverviewQuery, Problem, ProblemDetail, ProblemKind,
};
use rollcall_api_types::{ApiError, ColdSort, Name, Time};
use rollcall_consensus::Role;
use rollcall_core::registry::{RowCounts, ServiceStatus};
use rollcall_core::{ConfigurationKey, Now, Selection, ServiceKey};
use rollcall_node::rights::Scope;
use rollcall_node::{MemberState, Node};
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::bridge::{BridgeHealth, NacosBridge};
use crate::cluster::nodes;
use crate::member_questions::{Question, ask_all};
use crate::naming::clients::{ClientFilter, Clients};
use crate::naming::filters::ServiceFilter;
use crate::naming::overrides::Overrides;
use crate::naming::overview_scans::{LocalClients, SharedData};
use crate::naming::rights::shows_all;
use crate::naming::series::{self, MINUTES, Minute};
use crate::naming::{names, rows};
use crate::sender::Sender;

/// Largest number of problems of one kind in a response.
const SHOWN_MAX: usize = 100;

/// Largest number of problems of one kind that a scan keeps.
const SENT_MAX: usize = 2_000;

fn problem(kind: ProblemKind) -> Problem {
    Problem {
        kind,
        subject: None,
        node: None,
        since: None,
        count: None,
        unregistered: false,
        detail: None,
    }
}

/// The overview of what the sender may see.
///
/// # Errors
/// A parameter is wrong.
pub async fn get(app: &Application, sender: &Sender, query: &OverviewQuery) -> Result<Overview, ApiError> {
    let within = ServiceFilter::of_namespace(query.namespace.clone())?;
    let n_minutes = query.minutes.unwrap_or(MINUTES);
    if n_minutes > MINUTES {
        return Err(ApiError::invalid("minutes", format!("at most {MINUTES}")));
    }
    let n_minutes = if shows_all(&sender.scope) { n_minutes } else { 0 };
    let question = OverviewHere {
        within: within.clone(),
        n_minutes,
    };
    let (application, scanner, now) = (app.clone(), sender.clone(), app.executor().now());
    let asker = (&sender.scope, within.namespace.as_deref());
    let filter = within.clone();
    let scan = app
        .scans()
        .run(move |_| of_shared_data(&application, &scanner, &filter, now));
    let own = app.overviews().of_shared_data.get(asker, n_things(app), scan);
    let (own, parts) = join(own, ask_all(app, sender, question)).await;
    let SharedData {
        mut counts,
        mut problems,
        n_more,
    } = own;
    if shows_all(&sender.scope) {
        problems.extend(of_members(app, &mut counts, now));
        let unconfirmed = parts
            .answers
            .iter()
            .filter(|(_, part)| part.has_unconfirmed_lists);
        problems.extend(unconfirmed.map(|(member, part)| Problem {
            node: Some(member.to_string()),
            since: part.unconfirmed_since,
            ..problem(ProblemKind::UnconfirmedLists)
        }));
        problems.extend(of_bridge(parts.answers.iter().map(|(_, part)| part.bridge)));
    }
    // Each reader of configurations meets this one.
    let awaits_import = app.configurations().check_imported().is_err();
    problems.extend(awaits_import.then(|| problem(ProblemKind::AwaitsImport)));
    let stalled = app.rollouts().stalled().into_iter();
    let stalled = stalled.filter(|(key, _)| within.has_namespace(key.namespace()) && sender.scope.shows(key));
    problems.extend(stalled.map(|(key, since)| Problem {
        subject: Some(names::configuration_name(&key)),
        since: Some(since),
        ..problem(ProblemKind::RolloutPaused)
    }));
    for (_, OverviewPart { clients, .. }) in &parts.answers {
        counts.clients += clients.n_clients;
        counts.subscriptions += clients.n_subscriptions;
        let shown = clients
            .problems
            .iter()
            .filter(|problem| shows(&sender.scope, problem));
        problems.extend(shown.cloned());
    }
    let minutes = parts.answers.iter().flat_map(|(_, part)| &part.minutes);
    let (problems, n_problems) = fold(problems);
    Ok(Overview {
        counts,
        problems,
        problems_total: n_problems + n_more,
        series: (n_minutes > 0).then(|| series::merge(minutes, n_minutes, now.steady)),
        missing: parts.missing,
    })
}

/// The problems of a bridge, from its health at each member.
fn of_bridge(all: impl Iterator<Item = BridgeHealth> + Clone) -> impl Iterator<Item = Problem> {
    let is_failing = all.clone().any(|health| health.is_failing);
    let n_stuck = all.map(|health| health.n_stuck).sum();
    let incomplete = (n_stuck > 0).then(|| Problem {
        count: Some(n_stuck),
        ..problem(ProblemKind::BridgeIncomplete)
    });
    is_failing
        .then(|| problem(ProblemKind::BridgeFailing))
        .into_iter()
        .chain(incomplete)
}

/// About how many things the scans read.
fn n_things(app: &Application) -> usize {
    let node = app.executor().node();
    node.registry().catalog().len() + node.clients.n_connections() + app.configurations().table().len()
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
            ProblemKind::ListenersBehind | ProblemKind::SecretsDenied,
        ) => scope.shows(&ConfigurationKey::new(namespace, group, name)),
        (Some(service), _) => scope.shows(&names::known_key(service)),
    }
}

/// Makes one problem of those that several members report. Returns the first ones of each kind, and the number of all.
fn fold(mut reported: Vec<Problem>) -> (Vec<Problem>, usize) {
    // The first report counts. One of a loss says more than one of waiting subscribers.
    let is_loss = |problem: &Problem| problem.detail == Some(ProblemDetail::Lost);
    reported.cold_sort_by_key(|problem| !is_loss(problem));
    let acute = reported
        .iter()
        .filter(|problem| problem.kind == ProblemKind::NoHealthyInstance && !is_loss(problem));
    let acute: BTreeSet<_> = acute.map(|problem| problem.subject.clone()).collect();
    // A loss that nobody waits for must not hide what goes wrong now.
    let rank = |problem: &Problem| {
        (
            is_loss(problem) && !acute.contains(&problem.subject),
            problem.kind,
        )
    };
    let mut all: BTreeMap<_, Problem> = BTreeMap::new();
    for problem in reported {
        let key = (problem.kind, problem.subject.clone(), problem.node.clone());
        let (count, unregistered) = (problem.count, problem.unregistered);
        all.entry(key)
            .and_modify(|known| {
                // Members may disagree for a moment, and then count different things.
                if known.unregistered == unregistered {
                    known.count = known.count.into_iter().chain(count).reduce(|a, b| a + b);
                }
            })
            .or_insert(problem);
    }
    let mut all: Vec<_> = all.into_values().collect();
    // The newest first, so that old problems do not hide them.
    all.cold_sort_by_key(|problem| (rank(problem), Reverse(problem.since)));
    let shown = all
        .chunk_by(|a, b| rank(a) == rank(b))
        .flat_map(|of_kind| of_kind.iter().take(SHOWN_MAX));
    (shown.cloned().collect(), all.len())
}

/// The counts and problems that each member knows in full.
fn of_shared_data(app: &Application, sender: &Sender, within: &ServiceFilter, now: Now) -> SharedData {
    let (node, scope) = (app.executor().node(), &sender.scope);
    let is_meant = |service: &ServiceKey| within.has(service) && scope.shows(service);
    let (mut counts, mut instances, mut down) = (OverviewCounts::default(), RowCounts::default(), Vec::new());
    node.registry().each_service(|service| {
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
        }
    });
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
    let mut problems: Vec<_> = down.collect();
    let kept = node.registry().held_services().into_iter();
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
        .count(scope, within.namespace.as_deref())
        .configurations;
    SharedData {
        counts,
        problems,
        n_more,
    }
}

/// True for a service in the catalogue that is a problem even without subscribers.
fn is_down(status: &ServiceStatus) -> bool {
    let is_unused = status.rows.total() == 0 && status.has_settings;
    status.is_listed && status.rows.usable() == 0 && !is_unused
}

/// Counts the members. Returns their problems, and that of the store.
fn of_members(app: &Application, counts: &mut OverviewCounts, now: Now) -> Vec<Problem> {
    let members = app.executor().node().reports.members(now);
    counts.nodes = Some(members.len());
    counts.nodes_up = Some(members.iter().filter(|member| member.ready).count());
    let away = members
        .into_iter()
        .filter(|member| member.state != MemberState::Up);
    let away = away.map(|member| Problem {
        since: member
            .last_seen
            .filter(|_| !member.is_self)
            .map(|age| Time((now.wall - age).0)),
        node: Some(member.address.into()),
        ..problem(ProblemKind::NodeAway)
    });
    let store = app.store().status();
    let lacks_leader = store.role != Role::Off && store.leader.is_none();
    away.chain(lacks_leader.then(|| problem(ProblemKind::NoLeader)))
        .collect()
}

fn no_healthy_instance(node: &Node, service: &ServiceKey) -> Problem {
    let found = node.registry().service(service);
    let status = found.as_ref().map(|found| found.status()).unwrap_or_default();
    let is_called = found.is_some_and(|found| found.view().called(Selection::default()).next().is_some());
    Problem {
        subject: Some(names::name_of(service)),
        since: status.unusable_since.map(|time| Time(time.0)),
        detail: match is_called {
            true => Some(ProblemDetail::Protected),
            false => (status.rows.weightless > 0).then_some(ProblemDetail::Weightless),
        },
        ..problem(ProblemKind::NoHealthyInstance)
    }
}

/// Asks a member about its clients and itself.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct OverviewHere {
    within: ServiceFilter,
    n_minutes: u16,
}

/// What only one member knows.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct OverviewPart {
    #[serde(flatten)]
    clients: LocalClients,
    minutes: Vec<Minute>,
    /// Not among the problems, which members of earlier releases would pass on to consoles that lack words for it.
    #[serde(default)]
    has_unconfirmed_lists: bool,
    /// Members of 0.2.0 do not tell it.
    #[serde(default)]
    unconfirmed_since: Option<Time>,
    #[serde(default)]
    bridge: BridgeHealth,
}

impl Question for OverviewHere {
    const NAME: &'static str = "overview";
    type Answer = OverviewPart;

    async fn answer(self, app: &Application, scope: Scope) -> OverviewPart {
        let (application, scanner, within) = (app.clone(), scope.clone(), self.within.clone());
        let scan = app
            .scans()
            .page(move |_, _| of_clients(&application, &scanner, &within));
        let asker = (&scope, self.within.namespace.as_deref());
        let mut clients = app.overviews().of_clients.get(asker, n_things(app), scan).await;
        let node = app.executor().node();
        let of_node = [
            (ProblemKind::Minority, node.minority.is_here()),
            (ProblemKind::MemoryShort, node.memory.is_short()),
        ];
        let of_node = of_node.into_iter().filter(|(_, is_so)| *is_so);
        clients.problems.extend(of_node.map(|(kind, _)| Problem {
            node: Some(node.address().to_owned()),
            ..problem(kind)
        }));
        let n_undecryptable = app.configurations().vault().n_undecryptable();
        clients.problems.extend((n_undecryptable > 0).then(|| Problem {
            node: Some(node.address().to_owned()),
            count: Some(n_undecryptable),
            ..problem(ProblemKind::SecretsUndecryptable)
        }));
        let unconfirmed_since = nodes::unconfirmed(app).map(|state| state.since);
        OverviewPart {
            clients,
            minutes: app.series().newest(self.n_minutes),
            has_unconfirmed_lists: unconfirmed_since.is_some(),
            unconfirmed_since,
            bridge: app.bridge().map(NacosBridge::health).unwrap_or_default(),
        }
    }
}

fn of_clients(app: &Application, scope: &Scope, within: &ServiceFilter) -> LocalClients {
    let node = app.executor().node();
    let mut subscribed = Vec::new();
    node.pushes.count_subscriptions(|service, counts| {
        subscribed.extend((within.has(service) && scope.shows(service)).then(|| (service.clone(), counts)));
    });
    let counted = |kind, subject, count| Problem {
        subject: Some(subject),
        count: Some(count),
        ..problem(kind)
    };
    let failing = subscribed.iter().filter(|(_, counts)| counts.failing > 0);
    let failing = failing.map(|(service, counts)| {
        counted(
            ProblemKind::PushesFailing,
            names::name_of(service),
            counts.failing,
        )
    });
    // The scan of the shared data finds no fault with a service that is unused, forgotten or was never there.
    let missed = subscribed.iter().filter_map(|(service, counts)| {
        let status = node.registry().service(service).map(|found| found.status());
        let status = status.unwrap_or_default();
        (status.rows.usable() == 0 && !is_down(&status)).then(|| Problem {
            unregistered: !status.is_listed,
            count: (!status.is_listed).then_some(counts.total),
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
            ..problem(ProblemKind::NoHealthyInstance)
        });
    let problems = (failing.take(SENT_MAX))
        .chain(lost)
        .chain(missed.take(SENT_MAX))
        .chain(behind.take(SENT_MAX));
    LocalClients {
        n_clients: Clients { node, scope, within }
            .all(&ClientFilter::default())
            .len(),
        n_subscriptions: subscribed.iter().map(|(_, counts)| counts.total).sum(),
        problems: problems.collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_loss_that_nobody_waits_for_comes_last() {
        let about = |name, kind, detail| Problem {
            subject: Some(Name::new("public", "G", name)),
            detail,
            ..problem(kind)
        };
        let (down, lost) = (ProblemKind::NoHealthyInstance, Some(ProblemDetail::Lost));
        let (old, awaited) = (about("a", down, lost), about("b", down, lost));
        let kept = about("c", ProblemKind::KeptList, None);
        let reported = vec![about("b", down, None), old.clone(), awaited.clone(), kept.clone()];
        assert_eq!(fold(reported), (vec![awaited, kept, old], 3));
    }
}
