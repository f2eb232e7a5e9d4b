//! Whether this node vouches for its lists. It does when it has all that its cluster has, and all providers have had their
//! time to register there. Its own callers get its lists in either case.

use rollcall_api_types::site_polls::ListsUnready;
use rollcall_consensus::StoreProblem;
use rollcall_node::rights::Identity;
use rollcall_node::{Call, CallChannel, MemberState, Surface, Verb};

use crate::application::Application;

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
    };
    node.is_ready() && node.door.admit(&read, app.executor().now()).is_ok()
}

/// Why the lists of this node may lack instances that live, or have dead ones.
pub(super) fn doubt(app: &Application) -> Option<ListsUnready> {
    let node = app.executor().node();
    let now = app.executor().now();
    if !serves(app) || !node.is_confirmed() {
        Some(ListsUnready::Unconfirmed)
    } else if node.reports.is_in_start_grace(now) {
        Some(ListsUnready::Providers)
    } else if awaits_import(app) || may_have_old_store(app) {
        Some(ListsUnready::Store)
    } else {
        (now.mono < *app.site_polls().import_grace_end.lock()).then_some(ListsUnready::Providers)
    }
}

/// Lets a grace period follow an import, before which providers may have had no accounts. Call this about twice a second while
/// the node is ready.
pub(crate) fn watch_import(app: &Application) {
    let exec = app.executor();
    if awaits_import(app) {
        *app.site_polls().import_grace_end.lock() = exec.now().mono + exec.node().reports.longest_grace();
    }
}

fn awaits_import(app: &Application) -> bool {
    app.configurations().check_imported().is_err()
}

fn may_have_old_store(app: &Application) -> bool {
    let exec = app.executor();
    let status = app.store().status();
    // While most members are down, nobody writes.
    let may_others_write = || {
        let members = exec.node().reports.members(exec.now());
        2 * members.iter().filter(|it| it.state != MemberState::Down).count() > members.len()
    };
    exec.node().lists.awaits_store()
        || status.behind
        || (status.typed_problems.contains(&StoreProblem::NoLeader) && may_others_write())
}
