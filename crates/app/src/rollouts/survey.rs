//! Finds the listeners to the files of a rollout at all members, joins them with instances, and asks their health paths.

use rollcall_node::ApplicationName;
use std::collections::BTreeSet;

use futures_util::future::{OptionFuture, join};
use futures_util::{StreamExt, stream};
use rollcall_consensus::parts::configurations::hex;
use rollcall_core::ConfigurationKey;
use rollcall_core::model::host;
use rollcall_node::Node;
use rollcall_node::reports::local_clients::LocalClient;
use rollcall_node::rights::Scope;
use rollcall_rollout::{Endpoint, Join, Listener, Publisher, Registration, Rollout, Survey, WatchedServices};
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::application::Application;
use crate::configs::reading::listeners::{self, Listening};
use crate::request::member_questions::{Question, ask_all};
use crate::request::sender::Sender;
use crate::rollouts::state::MAX_PROBES;

/// Largest number of addresses in a question. With more, members tell of all their publishers.
const MAX_ASKED: usize = 300;

/// The cluster itself, as the sender of questions.
pub(super) fn cluster() -> Sender {
    Sender {
        scope: Scope::Everything,
        ..Sender::default()
    }
}

/// How much a survey asks of applications.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Probing {
    Nothing,
    /// The health path at those who would come first.
    Preview,
    /// The health path at the chosen units, and the check URL.
    Chosen,
    /// The health path at both the current and the next canaries, and the check URL.
    Ahead,
}

/// Asks a member for the connections from these addresses that say more about their instances than the registry does.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct PublishersHere(Option<BTreeSet<SmolStr>>);

impl Question for PublishersHere {
    const NAME: &'static str = "rolloutPublishers";
    type Answer = Vec<Publisher>;

    async fn answer(self, app: &Application, scope: Scope) -> Vec<Publisher> {
        if !matches!(scope, Scope::Everything) {
            return Vec::new();
        }
        let scan = move |node: &Node, _| {
            let is_asked = |client: &&LocalClient| {
                let ips = self.0.as_ref();
                ips.is_none_or(|ips| ips.contains(&*host::canonical(client.ip())))
            };
            let clients = node.reports.local_clients();
            let asked = clients.iter().filter(is_asked);
            asked.filter_map(|client| publisher(node, client)).collect()
        };
        app.scans().page(scan).await
    }
}

fn publisher(node: &Node, client: &LocalClient) -> Option<Publisher> {
    let published = node.registry().iter_publications_of(client.connection()?.1)?;
    let endpoints: BTreeSet<_> = published
        .map(|(_, own)| Endpoint::new(&own.ip, own.port))
        .collect();
    let application = client.application().and_then(ApplicationName::own);
    let says_more = |own: &Endpoint| application.is_some() || !host::is_same(own.ip(), client.ip());
    endpoints.iter().any(says_more).then(|| Publisher {
        ip: client.ip().into(),
        remote_ip: client.remote_ip().filter(|ip| *ip != client.ip()).map(Into::into),
        application,
        endpoints,
    })
}

/// The services that a rollout in this namespace watches.
pub(super) fn services(namespace: &str, rollout: &Rollout) -> WatchedServices {
    WatchedServices::new(namespace, &rollout.plan.services)
}

/// Surveys the listeners to any of these files, which have the MD5 of their content in the rollout.
pub(super) async fn take(
    app: &Application,
    contents: &[(ConfigurationKey, [u8; 16])],
    rollout: &Rollout,
    probing: Probing,
) -> Survey {
    let began = app.executor().now().mono.0;
    let (keys, md5s): (Vec<_>, Vec<_>) = contents.iter().map(|(key, md5)| (key.clone(), hex(md5))).unzip();
    let (found, mut missing) = listeners::present(app, &cluster(), &keys).await;
    let ips = found.iter().map(|one| SmolStr::from(host::canonical(&one.ip)));
    let ips = (found.len() <= MAX_ASKED).then(|| ips.filter(|ip| host::ip_of(ip).is_some()).collect());
    let publishers = ask_all(app, &cluster(), PublishersHere(ips)).await;
    for member in publishers.missing {
        if missing.iter().all(|known| known.node != member.node) {
            missing.push(member);
        }
    }
    let services = services(keys.first().map_or("", ConfigurationKey::namespace), rollout);
    let own = rollout.clone();
    let joining = app.scans().run(move |node| {
        let listeners: Vec<_> = found.into_iter().map(|one| listener(one, &md5s)).collect();
        let mut join = Join::new(&own, &services, &listeners, missing);
        let answers = publishers.answers.into_iter();
        join.add_publishers(&answers.flat_map(|(_, found)| found).collect::<Vec<_>>());
        add_instances(node, &services, &mut join);
        let mut survey = join.finish();
        survey.began = began;
        survey.looks_ahead = matches!(probing, Probing::Preview | Probing::Ahead);
        let targets = own.probes(&survey);
        (survey, targets)
    });
    let (mut survey, targets) = joining.await;
    if probing != Probing::Nothing {
        let path = rollout.plan.health_path.as_deref().unwrap_or_default();
        let url = rollout
            .plan
            .check_url
            .as_deref()
            .filter(|_| probing != Probing::Preview);
        let checker = app.rollouts().checker.as_ref();
        let checking = checker
            .zip(url)
            .map(|(checker, url)| checker.responds_with_ok(url));
        let (results, check) = join(probe(app, targets, path), OptionFuture::from(checking)).await;
        survey.set_probes(results);
        survey.check = check;
    }
    survey
}

fn listener(one: Listening, md5s: &[String]) -> Listener {
    Listener {
        channel: one.channel(),
        is_answered: one.answered().is_some(),
        has_content: one.has_all(md5s),
        ip: one.ip,
        remote_ip: one.remote,
        application: one.app,
        configurations: one.keys,
    }
}

fn add_instances(node: &Node, services: &WatchedServices, join: &mut Join<'_>) {
    node.registry().services().each(|service| {
        if !services.has(&service.key) {
            return;
        }
        for instance in service.view().instances() {
            join.add_instance(Registration {
                service: &service.key,
                ip: &instance.ip,
                port: instance.port,
                cluster: &instance.cluster,
                is_healthy: instance.healthy,
                is_enabled: instance.enabled,
            });
        }
    });
}

/// Whether the path passes at each target. It fails at one that this node may not ask.
async fn probe(app: &Application, targets: BTreeSet<Endpoint>, path: &str) -> Vec<(Endpoint, bool)> {
    let Some(prober) = app.executor().prober() else {
        return Vec::new();
    };
    let ask = |target: Endpoint| async move {
        let _place = app.rollouts().probes.take().await;
        let passes = prober.passes(target.ip(), target.port(), path).await;
        (target, passes == Some(true))
    };
    // One rollout leaves places for the others.
    let asking = stream::iter(targets)
        .map(ask)
        .buffer_unordered(MAX_PROBES as usize / 2);
    asking.collect().await
}
