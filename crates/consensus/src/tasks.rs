//! Starts the tasks that run as long as the store does.

use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::task::JoinSet;

use crate::catching_up::CatchingUp;
use crate::raft_node::RaftNode;
use crate::supervision::{supervise, watch_raft};
use crate::{
    bootstrap, compaction, comparison, disk_guard, elections, leader_reach, lost_directory, membership,
    monitor, snapshot_handover,
};

/// Spawns `writing` and all other tasks on the current runtime. The store fails when one of them ends.
pub(crate) fn spawn(
    node: &Arc<RaftNode>,
    writing: BoxFuture<'static, ()>,
    catching_up: Arc<CatchingUp>,
    log_growth: u64,
    mut random: fastrand::Rng,
) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    let check_texts = node.state.clone().check_texts();
    for (name, task) in [
        ("writes", writing),
        ("catching up", catching_up.serve(node.clone()).boxed()),
        ("elections", elections::run(node.clone(), random.fork()).boxed()),
        (
            "the reach of the leader",
            leader_reach::watch(node.clone()).boxed(),
        ),
        ("the way to the leader", leader_reach::probe(node.clone()).boxed()),
        (
            "introductions",
            bootstrap::run(node.clone(), random.fork()).boxed(),
        ),
        ("failed snapshots", snapshot_handover::run(node.clone()).boxed()),
        ("command levels", bootstrap::save_levels(node.clone()).boxed()),
        ("its directory", lost_directory::watch(node.clone()).boxed()),
        ("membership", membership::run(node.clone()).boxed()),
        ("compaction", compaction::run(node.clone(), log_growth).boxed()),
        ("measuring the disk", disk_guard::watch(node.clone()).boxed()),
        ("shrinking files", disk_guard::reclaim(node.clone()).boxed()),
        ("comparing replicas", comparison::run(node.clone()).boxed()),
        ("digests", node.state.checkpoints().clone().run().boxed()),
        ("its own progress", monitor::watch_self(node.clone()).boxed()),
        (
            "the progress of members",
            monitor::watch_members(node.clone()).boxed(),
        ),
        ("syncing the state", node.state.clone().sync_backlog().boxed()),
        ("moving texts", node.state.clone().move_texts().boxed()),
        (
            "checking texts",
            check_texts.then(|()| std::future::pending()).boxed(),
        ),
    ] {
        tasks.spawn(supervise(name, task, node.faults.clone()));
    }
    tasks.spawn(watch_raft(node.raft.clone(), node.faults.clone()));
    tasks
}
