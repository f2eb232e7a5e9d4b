//! Looks after the operator data on disk: decides about them after a long absence, records for how long this member has held
//! them, has expired tombstones deleted, and notices when the file is gone.
//!
//! A member that was away for longer than tombstones live may have settings whose removal nobody remembers. It may also have the
//! only copy. So it sets its data aside only for a *witness*: a ready member of the same store that has held its data since
//! before this one left. A member that has started without a quorum may have missed changes, so it counts as away until its store
//! has a leader.

use std::time::Duration;

use futures_util::future::{BoxFuture, join3};
use rollcall_api_types::MissingReason;
use rollcall_core::Millis;
use rollcall_core::registry::RowOp;
use rollcall_node::MemberState;
use rollcall_node::rights::Scope;
use rollcall_os::blocking_work::on_another_thread;
use rollcall_runtime::disk::operator_data::OperatorDataFile;
use rollcall_runtime::disk::tenure::Tenure;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::warn;

use crate::application::Application;
use crate::request::member_questions::{Question, ask_others};
use crate::request::sender::Sender;
use crate::store::leader_wait::RETRY_INTERVAL;

/// Time between two renewals of the tenure in memory. Each lasts until the next.
const ROUND: Millis = Millis::secs(1);
/// Time between two purges of the file.
const PURGE_INTERVAL: Millis = Millis::secs(3_600);
/// Time between two checks that the file is still there.
const PATH_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Longest time between two questions for the tenures of the others.
const MAX_ASK_INTERVAL: Duration = Duration::from_hours(1);
/// Longest wait for a running member that may become a witness.
const WITNESS_TIMEOUT: Millis = Millis::secs(60);
/// Time for which a member reports that it has kept old data.
const REPORT_TIME: Millis = Millis::secs(86_400);

/// Asks a member since when it has held its operator data.
#[derive(Serialize, Deserialize)]
pub(crate) struct HeldSince;

/// What a member with a store and a running tenure answers.
#[derive(Serialize, Deserialize)]
pub(crate) struct Holder {
    store: u64,
    since: u64,
    ready: bool,
}

impl Question for HeldSince {
    const NAME: &'static str = "tenure";
    type Answer = Option<Holder>;

    async fn answer(self, app: &Application, _: Scope) -> Option<Holder> {
        Some(Holder {
            store: app.store().group_number()?,
            since: app.executor().store()?.tenure()?.since.0,
            ready: app.executor().node().is_ready(),
        })
    }
}

/// Runs until it is dropped. `withheld` has the rows of a file whose tenure has lapsed; the start of the node is held then.
#[inline(never)]
pub fn retain_operator_data(
    app: Application,
    withheld: Option<(Tenure, Vec<RowOp>)>,
) -> BoxFuture<'static, ()> {
    let (report, reported_until) = watch::channel(Millis(0));
    app.executor().sources().add(move |now, out| {
        out.flag(
            "rollcall_old_settings_kept",
            "1 for a day after this node has returned with operator settings that may have been removed meanwhile",
            now.mono < *reported_until.borrow(),
        );
    });
    Box::pin(async move {
        let exec = app.executor();
        let Some(file) = exec.store() else {
            return std::future::pending().await;
        };
        if let Some((tenure, rows)) = withheld {
            if decide(&app, file, tenure, rows).await {
                report.send_replace(exec.now().mono + REPORT_TIME);
            }
            exec.with_node(|node, turn| node.peers.hold_start(false, turn));
        }
        while !exec.node().is_ready() {
            sleep(RETRY_INTERVAL).await;
        }
        join3(
            renew_and_purge(&app, file),
            inherit_tenure(&app, file),
            watch_path(&app),
        )
        .await;
    })
}

/// Sets the file aside, or loads its rows. Returns true if that may bring removed settings back.
async fn decide(app: &Application, file: &OperatorDataFile, tenure: Tenure, rows: Vec<RowOp>) -> bool {
    let exec = app.executor();
    // The readiness gate knows for how long members are worth waiting for.
    while !exec.node().peers.has_reached_hold() {
        sleep(RETRY_INTERVAL).await;
    }
    let now = exec.now().earliest();
    let (has_lapsed, days) = (tenure.has_lapsed(now), now.since(tenure.until).0 / 86_400_000);
    if !has_lapsed {
        file.set_tenure(tenure); // The clock was ahead at the start.
    } else if let Some(witness) = find_witness(app, tenure.until).await {
        let aside = file.set_aside(now);
        warn!(
            days, %witness, file = %aside.display(),
            "this node was away for longer than removals are remembered, so it sets its operator settings aside, and takes \
             those of the other members"
        );
        return false;
    }
    let is_doubtful = has_lapsed && !rows.is_empty() && !exec.node().peers.all().is_empty();
    if is_doubtful {
        warn!(
            days,
            "this node was away for longer than removals are remembered, and keeps its operator settings, because no ready \
             member is known to have held them meanwhile. Removed settings may be back"
        );
    }
    exec.with_node(|node, turn| node.records.merge(rows, turn));
    file.resume();
    is_doubtful
}

/// The address of a witness for the time since `left`.
async fn find_witness(app: &Application, left: Millis) -> Option<SmolStr> {
    let exec = app.executor();
    let deadline = exec.now().mono + WITNESS_TIMEOUT;
    loop {
        let (mut holders, is_any_silent) = holders(app).await;
        holders.retain(|(_, holder)| holder.since <= left.0);
        let in_sync = exec.node().peers.in_sync(exec.now());
        if let Some((address, _)) = holders
            .iter()
            .find(|(address, holder)| holder.ready && in_sync.contains(address))
        {
            return Some(address.clone());
        }
        if (holders.is_empty() && !is_any_silent) || exec.now().mono >= deadline {
            return None;
        }
        sleep(RETRY_INTERVAL).await;
    }
}

/// The other members of this store that have a tenure, and whether a member that is up has not answered.
async fn holders(app: &Application) -> (Vec<(SmolStr, Holder)>, bool) {
    let mut told = ask_others(app, &Sender::default(), HeldSince).await;
    told.missing
        .retain(|missing| missing.reason == MissingReason::Silent);
    let members = app.executor().node().reports.members(app.executor().now());
    let is_any_silent = members.iter().any(|member| {
        member.state == MemberState::Up && told.missing.iter().any(|missing| missing.node == member.address)
    });
    let store = app.store().group_number();
    let holders = told.answers.into_iter().filter_map(|(address, holder)| {
        Some((address, holder.filter(|holder| Some(holder.store) == store)?))
    });
    (holders.collect(), is_any_silent)
}

async fn renew_and_purge(app: &Application, file: &OperatorDataFile) {
    let (node, mut next_purge) = (app.executor().node(), Millis(0));
    while app.store().status().leader.is_none() {
        file.expire_tenure(app.executor().now().earliest());
        sleep(RETRY_INTERVAL).await;
    }
    loop {
        let now = app.executor().now();
        if node.is_ready() && node.is_confirmed() {
            let until = now.steady + ROUND;
            let since = file.tenure().map_or(now.steady, |tenure| tenure.since);
            file.set_tenure(Tenure { since, until });
        }
        if now.mono >= next_purge
            && let Some(expiry) = node.registry().tombstone_expiry(now)
        {
            file.purge(expiry);
            next_purge = now.mono + PURGE_INTERVAL;
        }
        sleep(Duration::from_millis(ROUND.0)).await;
    }
}

/// Takes over the tenure of the members whose data this one has. So it survives when all disks are replaced, one at a time.
async fn inherit_tenure(app: &Application, file: &OperatorDataFile) {
    let (exec, mut pause) = (app.executor(), RETRY_INTERVAL);
    loop {
        let (mut holders, _) = holders(app).await;
        let in_sync = exec.node().peers.in_sync(exec.now());
        holders.retain(|(address, _)| in_sync.contains(address));
        if let Some(own) = file.tenure() {
            let since = holders
                .iter()
                .map(|(_, holder)| Millis(holder.since))
                .fold(own.since, Millis::min);
            file.set_tenure(Tenure { since, ..own });
        }
        sleep(pause).await;
        pause = MAX_ASK_INTERVAL.min(2 * pause);
    }
}

async fn watch_path(app: &Application) {
    loop {
        sleep(PATH_CHECK_INTERVAL).await;
        let exec = app.executor().clone();
        on_another_thread(move || {
            if let Some(file) = exec.store() {
                file.check_path();
            }
        })
        .await;
    }
}
