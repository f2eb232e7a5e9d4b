//! What the mirrors of the members ask each other.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rollcall_app::application::Application;
use rollcall_app::request::Sender;
use rollcall_app::request::{Answers, Question, ask_all, ask_others};
use rollcall_core::{Millis, ServiceKey};
use rollcall_mirror::{ServiceReport, Side};
use rollcall_node::config::Login;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;
use tokio::time::{sleep, timeout};
use tracing::warn;

use crate::attached::Attached;
use crate::mirror::state::Running;

/// Pause between two looks at the hand-over, and at the subscriptions of clients.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Longest wait of a member that stops for its successors.
const HAND_OVER: Duration = Duration::from_secs(10);
/// Time after which the members are told again that a service is awaited.
const REMINDER_INTERVAL: Millis = Millis::secs(30);
/// Awaited services in one question, which must stay below 32 KiB.
const MAX_AWAITED: usize = 16;
/// Services of a report after which other tasks get their turn.
const SLICE: usize = 128;

/// The mirror of one member.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Report {
    /// False when the member does not know of a bridge.
    pub(crate) is_running: bool,
    /// True when it has read the names and each of its lists, and Nacos has its copies.
    pub(crate) is_complete: bool,
    /// The failure that holds it up.
    pub(crate) error: Option<String>,
    /// True when it serves clients without a login.
    pub(crate) is_open: bool,
    /// True when its replica of the store lacks committed writes.
    pub(crate) is_behind: bool,
    /// True when it has lost Nacos, which another member reaches.
    pub(crate) has_lost_nacos: bool,
    /// The services that it owns, without those that are empty on both sides.
    pub(crate) services: Vec<ServiceReport>,
}

/// The reports of all members, with the services that `sender` may see.
pub(crate) async fn reports(app: &Application, sender: &Sender) -> Answers<Report> {
    ask_all(app, sender, MirrorReport).await
}

/// Another member that has not learnt of the end of the bridge.
pub(super) async fn still_mirroring(app: &Application) -> Option<SmolStr> {
    let nobody = Sender {
        scope: Scope::Nothing,
        ..Sender::default()
    };
    let mut reports = ask_others(app, &nobody, MirrorReport).await.answers.into_iter();
    reports.find_map(|(member, report)| report.is_running.then_some(member))
}

#[derive(Serialize, Deserialize)]
pub(crate) struct MirrorReport;

impl Question for MirrorReport {
    const NAME: &'static str = "mirrorReport";
    type Answer = Report;

    async fn answer(self, app: &Application, scope: Scope) -> Report {
        let Some(running) = app.mirror().running() else {
            return Report::default();
        };
        let (registry, now) = (app.executor().node().registry(), app.executor().now().mono);
        let has_names = *running.names.lock() == Some(Ok(()));
        let totals = running.totals();
        let mut report = Report {
            is_running: true,
            is_complete: has_names && totals.has_exported && totals.has_imported,
            error: totals.error,
            is_open: app.executor().node().rights().login() != Login::On,
            is_behind: app.store().status().behind,
            has_lost_nacos: running.reach.lock().has_lost(),
            services: Vec::new(),
        };
        let owned = running.machine.lock().owned();
        for keys in owned.chunks(SLICE) {
            for key in keys.iter().filter(|key| scope.shows(*key)) {
                report
                    .services
                    .extend(running.machine.lock().report(key, registry, now));
            }
            tokio::task::yield_now().await;
        }
        report
    }
}

/// Asks whether Nacos has all that the view with this number asks of a member.
#[derive(Serialize, Deserialize)]
pub(crate) struct HasExported(u64);

impl Question for HasExported {
    const NAME: &'static str = "mirrorHasExported";
    type Answer = bool;

    async fn answer(self, app: &Application, _: Scope) -> bool {
        app.mirror()
            .running()
            .is_some_and(|running| running.machine.lock().has_exported(self.0))
    }
}

/// Asks a member about its way to Nacos.
#[derive(Serialize, Deserialize)]
pub(crate) struct ReachesNacos;

/// The answer to [`ReachesNacos`].
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct NacosReach {
    /// True when its last probe has succeeded.
    pub(super) reaches: bool,
    /// True while it leaves its services to the others.
    pub(super) has_lost: bool,
}

impl Question for ReachesNacos {
    const NAME: &'static str = "mirrorReach";
    type Answer = NacosReach;

    async fn answer(self, app: &Application, _: Scope) -> NacosReach {
        let of = |running: Arc<Running>| {
            let reach = running.reach.lock();
            NacosReach {
                reaches: reach.reaches(),
                has_lost: reach.has_lost(),
            }
        };
        app.mirror().running().map(of).unwrap_or_default()
    }
}

/// Names services whose first instance a client waits for, each by namespace, group and name.
#[derive(Serialize, Deserialize)]
pub(crate) struct Awaited(Vec<[SmolStr; 3]>);

impl Question for Awaited {
    const NAME: &'static str = "mirrorAwaited";
    type Answer = ();

    async fn answer(self, app: &Application, _: Scope) {
        let Some(running) = app.mirror().running() else {
            return;
        };
        for [namespace, group, name] in self.0 {
            let service = ServiceKey::new(&namespace, &group, &name);
            running
                .machine
                .lock()
                .await_service(service, app.executor().now().mono);
        }
    }
}

/// Tells a member the decision of an operator on the instances that wait for one.
#[derive(Serialize, Deserialize)]
pub(crate) struct Settle(Side);

impl Question for Settle {
    const NAME: &'static str = "mirrorSettle";
    /// The number of these instances.
    type Answer = usize;

    async fn answer(self, app: &Application, _: Scope) -> usize {
        app.mirror()
            .running()
            .map_or(0, |running| running.machine.lock().settle(self.0))
    }
}

/// Lets one side win wherever instances wait for an operator. Returns their number. A silent member keeps its own.
pub(crate) async fn settle(app: &Application, winner: Side) -> usize {
    let answers = ask_all(app, &this_member(), Settle(winner)).await.answers;
    answers.into_iter().map(|(_, n_settled)| n_settled).sum()
}

pub(crate) fn this_member() -> Sender {
    Sender {
        scope: Scope::Everything,
        ..Sender::default()
    }
}

/// Makes the owners subscribe to these services, without waiting for the next poll for names.
pub(super) async fn await_services(app: &Application, services: &[ServiceKey]) {
    let names = services
        .iter()
        .map(|key| [key.namespace(), key.group(), key.name()].map(SmolStr::new));
    ask_all(app, &this_member(), Awaited(names.collect())).await;
}

/// Does that for the empty services that clients of this node subscribe to.
pub(super) async fn tell_awaited(app: &Application) -> ! {
    let mut told = BTreeMap::new();
    loop {
        sleep(POLL_INTERVAL).await;
        let now = app.executor().now().mono;
        told.retain(|_, at| now.since(*at) < REMINDER_INTERVAL);
        let mut awaited = app.executor().node().pushes.awaited_services();
        awaited.retain(|service| !told.contains_key(service));
        awaited.truncate(MAX_AWAITED);
        if !awaited.is_empty() {
            await_services(app, &awaited).await;
            told.extend(awaited.into_iter().map(|service| (service, now)));
        }
    }
}

/// After each change of owners, tells the machine when the other members have exported.
pub(super) async fn confirm_views(app: &Application, running: &Running) -> ! {
    let node = app.executor().node();
    loop {
        sleep(POLL_INTERVAL).await;
        let Some(view) = running.machine.lock().unconfirmed_view() else {
            continue;
        };
        let answers = ask_others(app, &this_member(), HasExported(view)).await.answers;
        let serving = node.mirroring.serving_peers();
        let has_exporter = node.is_ready() || !serving.is_empty();
        if has_exporter
            && serving
                .into_iter()
                .all(|member| answers.contains(&(member, true)))
        {
            running
                .machine
                .lock()
                .confirm_view(view, app.executor().now().mono);
        }
    }
}

/// Waits until other members export the services of this one, which is leaving.
pub async fn hand_over(app: &Application) {
    let is_needed = || {
        let exports = app
            .mirror()
            .running()
            .is_some_and(|running| running.totals().n_copies > 0);
        exports && !app.executor().node().mirroring.serving_peers().is_empty()
    };
    let waiting = async {
        while is_needed() {
            sleep(POLL_INTERVAL).await;
        }
    };
    if timeout(HAND_OVER, waiting).await.is_err() {
        warn!("the other members have not taken over the export to Nacos in time");
    }
}
