//! Counts, problems and the last 24 hours of the whole cluster.

use std::collections::BTreeMap;

use futures_util::future::join;
use rollcall_api_types::naming::{Overview, OverviewCounts, OverviewQuery, Problem, ProblemKind};
use rollcall_api_types::{ApiError, Name, Time};
use rollcall_consensus::Role;
use rollcall_core::registry::RowCounts;
use rollcall_core::{ConfigurationKey, Now, ServiceKey};
use rollcall_node::rights::Scope;
use rollcall_node::{MemberState, Node};
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::member_questions::{Question, ask_all};
use crate::naming::clients::{ClientFilter, Clients};
use crate::naming::filters::ServiceFilter;
use crate::naming::overrides::Overrides;
use crate::naming::rights::shows_all;
use crate::naming::series::{self, MINUTES, Minute};
use crate::naming::{names, rows};
use crate::sender::Sender;

/// Largest number of problems of one kind in a response.
const SHOWN_MAX: usize = 100;

/// Largest number of problems of one kind that a member sends.
const SENT_MAX: usize = 2_000;

fn problem(kind: ProblemKind) -> Problem {
    Problem {
        kind,
        subject: None,
        node: None,
        since: None,
        count: None,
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
    let own = app
        .scans()
        .run(move |_| of_shared_data(&application, &scanner, &within, now));
    let ((mut counts, mut problems), parts) = join(own, ask_all(app, sender, question)).await;
    for (_, part) in &parts.answers {
        counts.clients += part.n_clients;
        counts.subscriptions += part.n_subscriptions;
        problems.extend(
            part.problems
                .iter()
                .filter(|problem| shows(&sender.scope, problem))
                .cloned(),
        );
    }
    let minutes = parts.answers.iter().flat_map(|(_, part)| &part.minutes);
    let (problems, problems_total) = fold(problems);
    Ok(Overview {
        counts,
        problems,
        problems_total,
        series: (n_minutes > 0).then(|| series::merge(minutes, n_minutes, now.wall)),
        missing: parts.missing,
    })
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
            ProblemKind::ListenersBehind,
        ) => scope.shows(&ConfigurationKey::new(namespace, group, name)),
        (Some(service), _) => scope.shows(&names::known_key(service)),
    }
}

/// Makes one problem of those that several members report. Returns the first ones of each kind, and the number of all.
fn fold(reported: Vec<Problem>) -> (Vec<Problem>, usize) {
    let mut all: BTreeMap<_, Problem> = BTreeMap::new();
    for problem in reported {
        let key = (problem.kind, problem.subject.clone(), problem.node.clone());
        let count = problem.count;
        all.entry(key)
            .and_modify(|known| known.count = known.count.into_iter().chain(count).reduce(|a, b| a + b))
            .or_insert(problem);
    }
    let mut all: Vec<_> = all.into_values().collect();
    // The newest first, so that old problems do not hide them.
    all.sort_by_key(|problem| (problem.kind, std::cmp::Reverse(problem.since)));
    let shown = all
        .chunk_by(|a, b| a.kind == b.kind)
        .flat_map(|of_kind| of_kind.iter().take(SHOWN_MAX));
    (shown.cloned().collect(), all.len())
}

/// The counts and problems that each member knows in full.
fn of_shared_data(
    app: &Application,
    sender: &Sender,
    within: &ServiceFilter,
    now: Now,
) -> (OverviewCounts, Vec<Problem>) {
    let (node, scope) = (app.executor().node(), &sender.scope);
    let is_meant = |service: &ServiceKey| within.has(service) && scope.shows(service);
    let (mut counts, mut instances, mut problems) =
        (OverviewCounts::default(), RowCounts::default(), Vec::new());
    node.registry().each_service(|service| {
        let Some(status) = is_meant(&service.key)
            .then(|| service.status())
            .filter(|status| status.is_listed)
        else {
            return;
        };
        counts.services += 1;
        instances += status.rows;
        let is_unused = status.rows.total() == 0 && status.has_settings;
        if status.rows.healthy == 0 && !is_unused {
            problems.push(Problem {
                count: Some(status.rows.total()),
                ..no_healthy_instance(node, &service.key)
            });
        }
    });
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
    if shows_all(scope) {
        let members = node.reports.members(now);
        counts.nodes = Some(members.len());
        counts.nodes_up = Some(members.iter().filter(|member| member.ready).count());
        let away = members
            .into_iter()
            .filter(|member| member.state != MemberState::Up);
        problems.extend(away.map(|member| {
            Problem {
                since: member
                    .last_seen
                    .filter(|_| !member.is_self)
                    .map(|age| Time((now.wall - age).0)),
                node: Some(member.address.into()),
                ..problem(ProblemKind::NodeAway)
            }
        }));
        let store = app.executor().persistent_store().status();
        problems.extend(
            (store.role != Role::Off && store.leader.is_none()).then(|| problem(ProblemKind::NoLeader)),
        );
    }
    (counts, problems)
}

fn no_healthy_instance(node: &Node, service: &ServiceKey) -> Problem {
    let since = node
        .registry()
        .service(service)
        .and_then(|service| service.status().unusable_since);
    Problem {
        subject: Some(names::name_of(service)),
        since: since.map(|time| Time(time.0)),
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
    n_clients: usize,
    n_subscriptions: usize,
    problems: Vec<Problem>,
    minutes: Vec<Minute>,
}

impl Question for OverviewHere {
    const NAME: &'static str = "overview";
    type Answer = OverviewPart;

    async fn answer(self, app: &Application, scope: Scope) -> OverviewPart {
        let application = app.clone();
        app.scans()
            .page(move |_, _| self.part(&application, &scope))
            .await
    }
}

impl OverviewHere {
    fn part(&self, app: &Application, scope: &Scope) -> OverviewPart {
        let (node, within) = (app.executor().node(), &self.within);
        let mut subscribed = Vec::new();
        node.pushes.count_subscriptions(|service, counts| {
            subscribed
                .extend((within.has(service) && scope.shows(service)).then(|| (service.clone(), counts)));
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
        // A service is forgotten soon after its last instance. Its subscribers still miss it.
        let serves = |service: &ServiceKey| {
            node.registry()
                .service(service)
                .is_some_and(|s| s.status().rows.healthy > 0)
        };
        let missed = subscribed.iter().filter(|(service, _)| !serves(service));
        let missed = missed.map(|(service, _)| no_healthy_instance(node, service));
        let behind = app
            .configurations()
            .listeners_behind(node, scope, app.executor().now())
            .into_iter();
        let behind = behind
            .filter(|(key, _)| within.has_namespace(key.namespace()))
            .map(|(key, count)| {
                counted(
                    ProblemKind::ListenersBehind,
                    names::configuration_name(&key),
                    count,
                )
            });
        let of_node = [
            (ProblemKind::Minority, node.minority.is_here()),
            (ProblemKind::MemoryShort, node.memory.is_short()),
        ];
        let of_node = of_node
            .into_iter()
            .filter(|(_, is_so)| *is_so)
            .map(|(kind, _)| Problem {
                node: Some(node.address().to_owned()),
                ..problem(kind)
            });
        let problems = of_node
            .chain(failing.take(SENT_MAX))
            .chain(missed.take(SENT_MAX))
            .chain(behind.take(SENT_MAX));
        OverviewPart {
            n_clients: Clients { node, scope, within }
                .all(&ClientFilter::default())
                .len(),
            n_subscriptions: subscribed.iter().map(|(_, counts)| counts.total).sum(),
            problems: problems.collect(),
            minutes: app.series().newest(self.n_minutes),
        }
    }
}
