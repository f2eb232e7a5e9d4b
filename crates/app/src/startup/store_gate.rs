//! Keeps a starting node unready for as long as the replicated store says so, or it lacks data or keys that another member has.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::{BoxFuture, join};
use rollcall_consensus::{Objection, Readiness};
use rollcall_node::{MemberState, StoreGate, UnreadyReason};
use smol_str::SmolStr;
use tokio::time::{Instant, sleep};
use tracing::warn;

use crate::application::Application;
use crate::request::member_questions::ask_others;
use crate::request::sender::Sender;
use crate::secrets::administration::KeyIds;
use crate::startup::key_gate::{KeyHolder, KeyNeeds, KeySet, KeyVerdict};
use crate::store::leader_wait::RETRY_INTERVAL;

/// Time between two questions for the keys of the other members.
const KEY_POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Shortest time between two attempts to give up the lead. Each delays writes.
const STEP_DOWN_INTERVAL: Duration = Duration::from_mins(1);

/// Sets the gate until the node serves. A node that serves never stops because of the store.
pub(crate) fn follow(app: Application) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let updating = async {
            while !app.executor().node().is_complete() {
                update(&app);
                sleep(RETRY_INTERVAL).await;
            }
            app.key_gate().set(KeyVerdict::Started);
            update(&app);
        };
        join(updating, compare_keys(&app)).await;
    })
}

/// Sets the gate now. Call this before the node hears that it has caught up, which may have brought new secrets.
pub(crate) fn update(app: &Application) {
    // The lock also keeps an older result from replacing a newer one.
    let verdict = app.key_gate().0.lock();
    let holders = match *verdict {
        KeyVerdict::Started => Vec::new(),
        _ => app.store().holders_of_first_data(),
    };
    app.executor().node().persistent.set_store_holders(&holders);
    let (gate, reasons) = match *verdict {
        KeyVerdict::Started => (StoreGate::Open, Vec::new()),
        _ => judge(app, &verdict),
    };
    app.executor().with_node(|node, turn| match reasons.is_empty() {
        true => node.persistent.set_gate(gate, turn),
        false => node.persistent.close_gate(reasons, turn),
    });
}

/// What the store says of a starting node, and all reasons to keep the gate closed.
fn judge(app: &Application, keys: &KeyVerdict) -> (StoreGate, Vec<UnreadyReason>) {
    let (gate, objection) = match app.store().readiness() {
        Readiness::Withheld => (StoreGate::Closed, app.store().objection()),
        Readiness::Granted => (StoreGate::Open, None),
        Readiness::SoleMember => (StoreGate::OpenAlone, None),
    };
    let mut reasons = Vec::from_iter(objection.map(|objection| match objection {
        Objection::ClonedDirectory => UnreadyReason::ClonedDirectory,
        Objection::UnreadStore => UnreadyReason::UnreadStore,
        Objection::AwaitsVote => UnreadyReason::AwaitsVote,
        Objection::AwaitsMemberList => UnreadyReason::AwaitsMemberList,
    }));
    if !keys.admits(app.configurations().vault()) {
        reasons.push(UnreadyReason::MissingKey);
    }
    // The lists of sites count as a part of what the store brings.
    if app.site_polls().awaits_first_polls() {
        reasons.push(UnreadyReason::LoadingStore);
    }
    (gate, reasons)
}

/// Renews the verdict on missing keys until the node has started.
async fn compare_keys(app: &Application) {
    let vault = app.configurations().vault();
    let mut told = BTreeMap::new();
    let mut began = None;
    let mut logged = None;
    let mut may_step_down = Instant::now();
    while !matches!(*app.key_gate().0.lock(), KeyVerdict::Started) {
        if let Some(needs) = KeyNeeds::if_unmet(vault) {
            let waited = began.get_or_insert_with(Instant::now).elapsed();
            let others = key_holders(app, &mut told).await;
            let better = others
                .iter()
                .filter(|other| needs.yields_to(other, waited))
                .max_by_key(|other| other.is_ready);
            app.key_gate().set(match better {
                Some(other) => KeyVerdict::Yields(other.address.clone()),
                None => KeyVerdict::Serves(needs),
            });
            if logged.replace(better.is_some()) != Some(better.is_some())
                && let Some(problem) = app.key_gate().problem(app.executor().node().address(), vault)
            {
                warn!("{problem}");
            }
            // An unready leader runs neither rollouts nor webhooks.
            if better.is_some_and(|other| other.is_ready)
                && app.store().led_term().is_some()
                && Instant::now() >= may_step_down
            {
                app.store().step_down().await;
                may_step_down = Instant::now() + STEP_DOWN_INTERVAL;
            }
        }
        sleep(KEY_POLL_INTERVAL).await;
    }
}

/// Asks the other members for their keys. `told` keeps the answers, so that one lost message does not open the gate.
async fn key_holders(app: &Application, told: &mut BTreeMap<SmolStr, KeySet>) -> Vec<KeyHolder> {
    let answers = ask_others(app, &Sender::default(), KeyIds).await.answers;
    let mut others = app.executor().node().reports.members(app.executor().now());
    others.retain(|member| !member.is_self);
    for member in others.iter().filter(|member| member.state == MemberState::Down) {
        told.remove(&member.address);
    }
    told.extend(
        answers
            .into_iter()
            .map(|(address, ids)| (address, KeySet::from_iter(ids))),
    );
    others
        .into_iter()
        .map(|member| KeyHolder {
            keys: told.get(&member.address).cloned(),
            is_ready: member.ready,
            address: member.address,
        })
        .collect()
}
