//! Tells this process what the replicated store holds: persistent instances, configurations and users.
//!
//! The store answers a write only after this file has passed the change on. So the next read of a client shows the write.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use rollcall_consensus::parts::Part;
use rollcall_consensus::parts::configurations::Change as ConfigurationChange;
use rollcall_consensus::{Change, Changes, Readiness, Update};
use rollcall_node::{Node, Turn};
use rollcall_platform::supervision::SUPERVISOR;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};
use tracing::warn;

use crate::application::Application;
use crate::configs::copies::listeners::confirm_copies;
use crate::configs::copies::missing::save_marks;
use crate::configs::initial::{self, InitialError};
use crate::naming::persistent_instances;
use crate::sites::polls;
use crate::startup::{newer_members, store_gate};
use crate::store::fallback_values;
use crate::store::leader_wait::{LEADER, RETRY_INTERVAL};
use crate::{events, review, rules, secrets};

/// Passes on all changes of the store, beginning with everything that the store holds. Ends with the store.
///
/// If the initial configurations cannot be published, `failure` gets the reason, and the process must end.
#[inline(never)]
pub fn follow_store(
    app: Application,
    mut changes: Changes,
    failure: oneshot::Sender<InitialError>,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let (exec, configurations, users) = (app.executor(), app.configurations(), app.users());
        configurations
            .writes
            .rules
            .set_census(Arc::new(rules::census::Census(app.clone())));
        let (mut until_caught_up, mut last_update) = (Some(failure), 0);
        while let Some(update) = changes.next().await {
            let if_first = until_caught_up.take_if(|_| update == Update::Complete);
            if until_caught_up.is_none() && update == Update::Reload {
                // A snapshot has the newest configurations, but not the changes that have led to them.
                app.events().note_missed(last_update);
            }
            last_update = app.events().now();
            let of_secrets = secrets::follow::prepare(configurations, &update).await;
            exec.with_node(|node, turn| {
                match update {
                    Update::Reload => begin_reload(&app, node),
                    Update::Changes(changes) => {
                        apply_changes(&app, changes, until_caught_up.is_none(), node, turn)
                    }
                    Update::Complete => complete(&app, node, turn),
                }
                of_secrets.finish(configurations, node, turn);
            });
            users.publish();
            if let Some(failure) = if_first {
                start_tasks(&app, failure);
            }
        }
    })
}

/// `has_copy` is false until the first complete copy of the store.
fn apply_changes(app: &Application, changes: Vec<Change>, has_copy: bool, node: &Node, turn: &mut Turn<'_>) {
    // All files of a set can be read before anybody hears of one.
    let of_configurations = changes.iter().filter_map(|change| match change {
        Change::Configuration(change) => Some(change),
        _ => None,
    });
    let mut replaced = app
        .configurations()
        .table()
        .apply_changes(of_configurations)
        .into_iter();
    let has_fallbacks = changes.iter().any(|it| matches!(it, Change::Fallback(_)));
    let mut set = 0..0;
    for change in changes {
        match change {
            Change::Bridge(state) => {
                if let Some(bridge) = app.bridge() {
                    bridge.apply_change(*state);
                }
            }
            Change::Instance(change) => persistent_instances::apply_change(node, change, turn),
            Change::Configuration(change) => {
                app.configurations()
                    .announce(&change, replaced.next().flatten(), node, turn);
                match change {
                    ConfigurationChange::Set(versions) => set = versions,
                    ConfigurationChange::Recorded(entry) => {
                        events::configurations::record(node, &entry, &set)
                    }
                    _ => {}
                }
            }
            Change::Proposal(change) => app.proposals().apply_change(change),
            Change::ClosedProposal(change) => app.proposals().apply_closed_change(change),
            Change::Secret(_) => {} // The vault has it already.
            Change::Users(change) => app.users().apply_change(*change),
            Change::Fallback(change) => app.fallback_rows().set(change.key, change.now),
            Change::Site(change) => {
                app.site_rows().set(change.name, change.now);
                // Before the first complete copy, saved lists would seem to be of removed sites.
                if has_copy {
                    polls::follow_rows(app);
                }
            }
            Change::Rollout(change) => {
                app.rollouts().apply_change(change);
                app.rollouts().trace_at(node, turn.now);
            }
            Change::Notice(number, notice) => events::configurations::record_notice(node, number, *notice),
        }
    }
    if has_fallbacks {
        apply_fallbacks(app, node, turn);
    }
}

/// Prepares each copy in memory for all rows of its part.
fn begin_reload(app: &Application, node: &Node) {
    for part in Part::all() {
        match part {
            Part::Instances => node.persistent.begin_reload(),
            Part::Configurations => app.configurations().begin_reload(),
            Part::Users => app.users().begin_reload(),
            Part::Fallbacks => app.fallback_rows().begin_reload(),
            Part::Sites => app.site_rows().begin_reload(),
            Part::Rollouts => app.rollouts().rows.begin_reload(),
            Part::Proposals => app.proposals().begin_reload(),
            Part::ClosedProposals => {} // Together with the open ones.
            Part::Secrets => {}         // `secrets::follow` reloads the vault.
            Part::Bridge => {}          // Its one row is replaced, and never removed.
            Part::History | Part::Notices | Part::Webhooks | Part::Baselines | Part::Restores => {} // Not in memory.
        }
    }
}

/// Lets each copy drop the rows that have not come since [`begin_reload`].
fn complete(app: &Application, node: &Node, turn: &mut Turn<'_>) {
    for part in Part::all() {
        match part {
            Part::Instances => node.persistent.complete(turn),
            Part::Configurations => app.configurations().complete(node, turn),
            Part::Users => app.users().complete(),
            Part::Fallbacks => {
                app.fallback_rows().complete();
                apply_fallbacks(app, node, turn);
            }
            Part::Sites => {
                app.site_rows().complete();
                polls::follow_rows(app);
            }
            Part::Rollouts => {
                app.rollouts().rows.complete();
                app.rollouts().trace_at(node, turn.now);
            }
            Part::Proposals => app.proposals().complete(),
            Part::ClosedProposals => {} // Together with the open ones.
            Part::Secrets => {}         // `secrets::follow` reloads the vault.
            Part::Bridge => {}          // Its one row is replaced, and never removed.
            Part::History | Part::Notices | Part::Webhooks | Part::Baselines | Part::Restores => {} // Not in memory.
        }
    }
}

fn apply_fallbacks(app: &Application, node: &Node, turn: &mut Turn<'_>) {
    node.set_fallbacks(fallback_values::all_applied(&app.fallback_rows().all()), turn);
}

/// Starts the tasks that need a first complete copy of the store.
fn start_tasks(app: &Application, failure: oneshot::Sender<InitialError>) {
    tokio::spawn(SUPERVISOR.service(
        "catching up with the store",
        Box::pin(keep_up(app.clone(), failure)),
    ));
    tokio::spawn(SUPERVISOR.service("expiry of proposals", Box::pin(review::expiry::run(app.clone()))));
    tokio::spawn(SUPERVISOR.service("lag of the store", Box::pin(report_lag(app.clone()))));
    tokio::spawn(SUPERVISOR.service("newer members", Box::pin(newer_members::watch(app.clone()))));
    tokio::spawn(SUPERVISOR.service("copies of listeners", confirm_copies(app.clone())));
    tokio::spawn(SUPERVISOR.service("missing configurations", save_marks(app.clone())));
    // Without a store, this task has nothing to follow.
    let app = app.clone();
    tokio::spawn(SUPERVISOR.job("users", async move { app.users().keep_up(app.audit()).await }));
}

/// Tells the node whenever its copy of the store is old, and when it has caught up. The node begins to serve only
/// then, so the initial configurations come before that.
async fn keep_up(app: Application, failure: oneshot::Sender<InitialError>) {
    let gate = store_gate::follow(app.clone());
    tokio::spawn(SUPERVISOR.job("the gate of the store", gate));
    catch_up(&app).await;
    if let Err(error) = initial::publish(&app).await {
        let _ = failure.send(error); // The process may be ending already.
        return std::future::pending().await;
    }
    store_gate::update(&app);
    tokio::spawn(SUPERVISOR.job("the wait for a store", Box::pin(watch_for_store(app.clone()))));
    loop {
        app.executor()
            .with_node(|node, turn| node.persistent.caught_up(turn));
        app.store().wait_until_behind(true).await;
        app.executor().node().persistent.fell_behind();
        app.store().wait_until_behind(false).await;
        catch_up(&app).await;
    }
}

/// Tells the node whether the store knows that it is behind, also if it has never caught up since the start.
async fn report_lag(app: Application) {
    for is_behind in [true, false].into_iter().cycle() {
        app.store().wait_until_behind(is_behind).await;
        app.executor()
            .node()
            .store_lag
            .changed(is_behind, app.executor().now());
    }
}

/// Returns when this member's copy of the store has all that was acknowledged before now. After [`LEADER`] without a
/// leader, the node serves what it has, and this function goes on to wait.
async fn catch_up(app: &Application) {
    let (exec, store) = (app.executor(), app.store());
    let (mut heard, mut serves_old) = (Instant::now(), false);
    while store.may_lack_data() {
        if store.awaits_first_data() {
            exec.node().lists.set_awaits_store(true);
        }
        if store.status().leader.is_some() {
            if store.catch_up().await.is_ok() {
                break;
            }
            heard = Instant::now();
        } else if store.readiness() == Readiness::Withheld {
            heard = Instant::now();
        } else if !serves_old && heard.elapsed() > LEADER {
            warn!("the replicated store has no leader, so this node may serve old persistent data");
            restore_mirrored(app).await;
            store_gate::update(app);
            exec.with_node(|node, turn| node.persistent.serve_old(turn));
            serves_old = true;
        }
        sleep(RETRY_INTERVAL).await;
    }
    restore_mirrored(app).await;
    exec.node().lists.set_awaits_store(false);
}

async fn restore_mirrored(app: &Application) {
    if let Some(bridge) = app.bridge() {
        bridge.restore_instances().await;
    }
}

/// An empty node that has found no store at its start serves as a part of a new cluster. A member with a store may still appear.
async fn watch_for_store(app: Application) {
    let store = app.store();
    while store.status().applied == 0 && store.check().is_ok() {
        // A store that is being founded reaches this node within that time.
        let was_waiting = store.awaits_first_data();
        sleep(LEADER).await;
        if was_waiting && store.awaits_first_data() {
            catch_up(&app).await;
        }
    }
}
