//! Whether this node vouches for its lists. It does when it has all that its cluster has, and all providers have had their
//! time to register there. Its own callers get its lists in either case.

use std::time::Duration;

use rollcall_api_types::site_polls::ListsUnready;
use rollcall_consensus::StoreProblem;
use rollcall_core::{Millis, ServiceKey};
use rollcall_node::rights::{Identity, Scope};
use rollcall_node::{Call, CallChannel, MemberState, Surface, Verb};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use crate::application::Application;
use crate::request::member_questions::{Question, ask_others};
use crate::request::sender::Sender;
use crate::store::leader_wait::RETRY_INTERVAL;

/// Time between two checks whether an import is still awaited.
const IMPORT_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// True while this node gives lists to its own callers.
pub(super) fn serves(app: &Application) -> bool {
    let node = app.executor().node();
    // Only admission control notices that the process has just stood still.
    let read = Call {
        who: CallChannel::Request,
        verb: Verb::Read,
        subjects: &[],
        surface: Surface::Operators,
        identity: &Identity::Member,
        needs_login: false,
        is_forwarded: false,
    };
    node.is_ready() && node.admission.admit(&read, app.executor().now()).is_ok()
}

/// Why the lists of this node may lack instances that live, or have dead ones.
pub(super) fn doubt(app: &Application) -> Option<ListsUnready> {
    let node = app.executor().node();
    let now = app.executor().now();
    if !serves(app) || !node.is_confirmed() {
        Some(ListsUnready::Unconfirmed)
    } else if now.mono < node.reports.start_grace_end() {
        Some(ListsUnready::Providers)
    } else if awaits_import(app) || may_have_old_store(app) {
        Some(ListsUnready::Store)
    } else {
        let grace_end = *app.site_polls().grace_end.lock();
        grace_end
            .is_none_or(|end| now.mono < end)
            .then_some(ListsUnready::Providers)
    }
}

/// Asks a member for how many more milliseconds it awaits providers.
#[derive(Serialize, Deserialize)]
pub(crate) struct GraceLeft;

impl Question for GraceLeft {
    const NAME: &'static str = "providerGrace";
    type Answer = u64;

    async fn answer(self, app: &Application, _: Scope) -> u64 {
        let exec = app.executor();
        let noted = app.site_polls().grace_end.lock().unwrap_or_default();
        let end = noted.max(exec.node().reports.start_grace_end());
        end.since(exec.now().mono).0
    }
}

/// Takes over a grace period that runs at other members, as a restart must not shorten it. Then lets one follow each import,
/// before which providers may have had no accounts. Runs until it is dropped.
pub async fn keep_grace(app: Application) {
    let app = &app;
    let (exec, grace_end) = (app.executor(), &app.site_polls().grace_end);
    while !exec.node().is_ready() {
        sleep(RETRY_INTERVAL).await;
    }
    let told = ask_others(app, &Sender::default(), GraceLeft).await;
    let left = told.answers.iter().map(|(_, left)| *left).max();
    let mut end = exec.now().mono + Millis(left.unwrap_or_default());
    loop {
        if exec.node().is_ready() && awaits_import(app) {
            end = end.max(exec.now().mono + exec.node().reports.longest_grace());
        }
        *grace_end.lock() = Some(end);
        sleep(IMPORT_CHECK_INTERVAL).await;
    }
}

fn awaits_import(app: &Application) -> bool {
    app.configurations().copies.check_imported().is_err()
}

fn may_have_old_store(app: &Application) -> bool {
    let exec = app.executor();
    let status = app.store().status();
    // While most members are down, nobody writes.
    exec.node().lists.awaits_store()
        || status.behind
        || (status.typed_problems.contains(&StoreProblem::NoLeader) && has_majority(app))
}

/// False for the last survivor, and for a node whose members only seem to be gone, because a firewall rejects its packets.
pub(super) fn has_majority(app: &Application) -> bool {
    let exec = app.executor();
    let members = exec.node().reports.members(exec.now());
    2 * members.iter().filter(|it| it.state != MemberState::Down).count() > members.len()
}

/// True while a guard keeps a list that became empty within the grace period. Its instances may come from a disk snapshot, and
/// never have returned.
pub(super) fn keeps_unproven_list(app: &Application, service: &ServiceKey) -> bool {
    let node = app.executor().node();
    let Some(until) = node.registry().services().held_until(service) else {
        return false;
    };
    let guard = node
        .registry()
        .held_lists()
        .guard_of(service)
        .map(|(_, time)| time);
    let noted = app.site_polls().grace_end.lock().unwrap_or_default();
    until.since(guard.unwrap_or_default()) < noted.max(node.reports.start_grace_end())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use rollcall_node::{Node, NodeConfig};
    use rollcall_platform::clock::Clock;
    use rollcall_runtime::executor::Executor;
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_node_comes_to_vouch_for_its_lists() {
        let (address, clock) = ("127.0.0.1:8848", Clock::start());
        let node = Node::new(NodeConfig::new(address, &[address], 1), 1, clock.now());
        let app = Application::alone(Executor::new(Arc::new(node), clock, None));
        tokio::spawn(keep_grace(app.clone()));
        let vouching = async {
            while doubt(&app).is_some() {
                app.executor().with_node(|node, turn| node.tick(turn));
                sleep(RETRY_INTERVAL).await;
            }
        };
        let waited = timeout(Duration::from_mins(10), vouching).await;
        assert!(waited.is_ok(), "it still doubts: {:?}", doubt(&app));
    }
}
