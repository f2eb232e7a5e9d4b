//! Counts, problems and the last 24 hours of the whole cluster.
//!
//! Each open console asks again and again, so callers share the scans. The state of members is read for each request.

use std::cmp::Reverse;

use futures_util::future::{OptionFuture, join3};
use rollcall_api_types::configurations::ListenerState;
use rollcall_api_types::naming::{
    Overview, OverviewCounts, OverviewQuery, Problem, ProblemDetail, ProblemKind,
};
use rollcall_api_types::sites::SiteReader;
use rollcall_api_types::{ApiError, Name, Time};
use rollcall_consensus::Role;
use rollcall_core::registry::{Record, RecordKey, RowCounts, ServiceStatus};
use rollcall_core::{ConfigurationKey, Now, Selection, ServiceKey};
use rollcall_node::Node;
use rollcall_node::operators::switches::PUSH_ENABLED;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::bridge::{BridgeHealth, NacosBridge};
use crate::cluster::nodes;
use crate::naming::borrowed::borrows;
use crate::naming::clients::{ClientFilter, Clients};
use crate::naming::filters::ServiceFilter;
use crate::naming::overrides::Overrides;
use crate::naming::rights::shows_all;
use crate::naming::series::{self, MINUTES, Minute};
use crate::naming::{dismissal, dubbo, rows};
use crate::request::member_questions::{Question, ask_all};
use crate::request::names;
use crate::request::sender::Sender;
use crate::status::health;
use crate::status::lockouts::{self, Lockout};
use crate::status::overview_scans::{LocalClients, SharedData};
use crate::status::ranking::fold;
use crate::status::{fallback_notes, pollers, site_problems};

/// Largest number of problems of one kind that a scan keeps.
const SENT_MAX: usize = 2_000;

/// The overview of what the sender may see.
///
/// # Errors
/// A parameter is wrong.
pub async fn overview(
    app: &Application,
    sender: &Sender,
    query: &OverviewQuery,
) -> Result<Overview, ApiError> {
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
    let filter = within.clone();
    let scan = app
        .scans()
        .run(move |_| of_shared_data(&application, &scanner, &filter, now));
    let results = &app.overviews().of_shared_data;
    let own = results.get(&sender.scope, within.namespace.as_deref(), n_things(app), scan);
    let survey = OptionFuture::from(shows_all(&sender.scope).then(|| health::survey(app, sender)));
    let (own, parts, survey) = join3(own, ask_all(app, sender, question), survey).await;
    let SharedData {
        mut counts,
        mut problems,
        n_more,
    } = own;
    if let Some(survey) = survey {
        counts.nodes = Some(survey.nodes.len());
        counts.nodes_up = Some(survey.nodes.iter().filter(|member| member.ready).count());
        problems.extend(survey.findings);
        problems.extend(of_cluster(app));
        if problems
            .iter()
            .any(|problem| problem.kind == ProblemKind::NoLeader)
        {
            problems.retain(|problem| !survey.leaderless.contains(problem));
        }
        let unconfirmed = parts
            .answers
            .iter()
            .filter(|(_, part)| part.has_unconfirmed_lists);
        problems.extend(unconfirmed.map(|(member, part)| Problem {
            node: Some(member.to_string()),
            since: part.unconfirmed_since,
            ..Problem::new(ProblemKind::UnconfirmedLists)
        }));
        let refused = parts.answers.iter().flat_map(|(_, part)| &part.lockouts);
        problems.extend(lockouts::problems(refused));
        problems.extend(of_bridge(parts.answers.iter().map(|(_, part)| part.bridge)));
        let readers = parts.answers.iter().flat_map(|(_, part)| &part.site_readers);
        problems.extend(site_problems::readers(readers, &within));
    }
    // Each reader of configurations meets this one.
    let awaits_import = app.configurations().check_imported().is_err();
    problems.extend(awaits_import.then(|| Problem::new(ProblemKind::AwaitsImport)));
    problems.extend(paused_rollouts(app, &sender.scope, &within));
    problems.extend(fallback_notes::links(app, &sender.scope, &within));
    problems.extend(site_problems::unknown(app, &sender.scope, &within));
    let mut counted = pollers::Counted::default();
    for (_, part) in &parts.answers {
        counts.clients += part.clients.n_clients;
        counts.subscriptions += part.clients.n_subscriptions;
        problems.extend(part.shown_problems(&sender.scope, &mut counted));
    }
    dubbo::excuse(app, &sender.scope, &mut problems).await;
    problems.retain(|problem| !dismissal::covers(app.executor().node(), problem));
    site_problems::note_drains(app.executor().node(), &sender.scope, &within, &mut problems);
    let (notes, problems) = problems.into_iter().partition(|problem| problem.kind.is_note());
    let minutes = parts.answers.iter().flat_map(|(_, part)| &part.minutes);
    let (problems, n_problems) = fold(problems);
    Ok(Overview {
        counts,
        problems,
        problems_total: n_problems + n_more,
        notes: fold(notes).0,
        series: (n_minutes > 0).then(|| series::merge(minutes, n_minutes, now.steady)),
        missing: parts.missing,
    })
}

fn paused_rollouts(
    app: &Application,
    scope: &Scope,
    within: &ServiceFilter,
) -> impl Iterator<Item = Problem> {
    let stalled = app.rollouts().stalled().into_iter();
    let shown = stalled.filter(|(key, _)| within.has_namespace(key.namespace()) && scope.shows(key));
    shown.map(|(key, since)| Problem {
        subject: Some(names::configuration_name(&key)),
        since: Some(since),
        ..Problem::new(ProblemKind::RolloutPaused)
    })
}

/// The problems of a bridge, from its health at each member.
fn of_bridge(all: impl Iterator<Item = BridgeHealth> + Clone) -> impl Iterator<Item = Problem> {
    let is_failing = all.clone().any(|health| health.is_failing);
    let n_stuck = all.map(|health| health.n_stuck).sum();
    let incomplete = (n_stuck > 0).then(|| Problem {
        count: Some(n_stuck),
        ..Problem::new(ProblemKind::BridgeIncomplete)
    });
    is_failing
        .then(|| Problem::new(ProblemKind::BridgeFailing))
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
            ProblemKind::ListenersBehind | ProblemKind::SecretsDenied | ProblemKind::SecretsRefused,
        ) => scope.shows(&ConfigurationKey::new(namespace, group, name)),
        (Some(service), _) => scope.shows(&names::known_key(service)),
    }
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

/// What belongs to no single member.
fn of_cluster(app: &Application) -> impl Iterator<Item = Problem> {
    let store = app.store().status();
    let pushes = app
        .executor()
        .node()
        .registry()
        .record(&RecordKey::Switch(PUSH_ENABLED.into()));
    let checks = [
        (
            ProblemKind::NoLeader,
            store.role != Role::Off && store.leader.is_none(),
        ),
        (
            ProblemKind::PushesOff,
            matches!(pushes, Some(Record::Switch(value)) if &*value == "false"),
        ),
    ];
    checks
        .into_iter()
        .filter(|(_, is_so)| *is_so)
        .map(|(kind, _)| Problem::new(kind))
}

fn no_healthy_instance(node: &Node, service: &ServiceKey) -> Problem {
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
    /// Problems and notes that members before 0.4.0 have no words for.
    #[serde(default)]
    further_problems: Vec<Problem>,
    /// Members before 0.6.0 neither send nor read them.
    #[serde(default)]
    lockouts: Vec<Lockout>,
    /// The nodes of other sites that poll this member.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    site_readers: Vec<SiteReader>,
}

impl OverviewPart {
    fn shown_problems(&self, scope: &Scope, counted: &mut pollers::Counted) -> Vec<Problem> {
        let mut all = counted.without_repeats(&self.clients.problems, &self.clients.pollers);
        // A kind of a later release may be only a note.
        let further = self.further_problems.iter();
        all.extend(further.filter(|it| it.kind != ProblemKind::Other).cloned());
        all.retain(|problem| shows(scope, problem));
        all
    }
}

impl Question for OverviewHere {
    const NAME: &'static str = "overview";
    type Answer = OverviewPart;

    async fn answer(self, app: &Application, scope: Scope) -> OverviewPart {
        let (application, scanner, within) = (app.clone(), scope.clone(), self.within.clone());
        let scan = app
            .scans()
            .page(move |_, _| of_clients(&application, &scanner, &within));
        let asked_namespace = self.within.namespace.as_deref();
        let mut clients = app
            .overviews()
            .of_clients
            .get(&scope, asked_namespace, n_things(app), scan)
            .await;
        // Members before 0.4.0 look for them here.
        clients.problems.extend(health::released_problems(app));
        let unconfirmed_since = nodes::unconfirmed(app).map(|state| state.since);
        let is_wanted =
            |key: &ConfigurationKey| self.within.has_namespace(key.namespace()) && scope.shows(key);
        let mut further_problems = app.refused_queries().problems(is_wanted, app.executor().now());
        further_problems.extend(app.users().expiring_tokens.notes(app.executor()));
        further_problems.extend(site_problems::unreachable(app));
        further_problems.append(&mut clients.notes);
        OverviewPart {
            clients,
            further_problems,
            lockouts: if shows_all(&scope) {
                lockouts::of_node(app.executor().node(), app.executor().now())
            } else {
                Vec::new()
            },
            site_readers: app.site_polls().readers(),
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
        ..Problem::new(kind)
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
        let is_missed = status.rows.usable() == 0 && !is_down(&status) && !borrows(node, service);
        // Also here, so that these names take no places from others.
        (is_missed && dubbo::registered_name(node, service).is_none()).then(|| Problem {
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
        n_subscriptions: subscribed.iter().map(|(_, counts)| counts.total).sum(),
        notes: fallback_notes::borrowers(app.executor(), scope, within)
            .take(SENT_MAX)
            .collect(),
        pollers: pollers::of(node, &problems, app.executor().now()),
        problems,
    }
}
