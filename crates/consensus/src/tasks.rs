//! Starts the tasks that run as long as the store does.

use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::task::JoinSet;

use crate::group::Group;
use crate::supervision::{supervise, watch_raft};
use crate::{compaction, comparison, elections, founding, leader_reach, lost_directory, membership, monitor};

/// Spawns `writing` and all other tasks on the current runtime. The store fails when one of them ends.
pub(crate) fn spawn(
    group: &Arc<Group>,
    writing: BoxFuture<'static, ()>,
    log_growth: u64,
    mut random: fastrand::Rng,
) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    let check_texts = group.state.clone().check_texts();
    for (name, task) in [
        ("writes", writing),
        ("elections", elections::run(group.clone(), random.fork()).boxed()),
        (
            "the reach of the leader",
            leader_reach::watch(group.clone()).boxed(),
        ),
        (
            "the way to the leader",
            leader_reach::probe(group.clone()).boxed(),
        ),
        (
            "introductions",
            founding::run(group.clone(), random.fork()).boxed(),
        ),
        ("command levels", founding::save_levels(group.clone()).boxed()),
        ("its directory", lost_directory::watch(group.clone()).boxed()),
        ("membership", membership::run(group.clone()).boxed()),
        ("compaction", compaction::run(group.clone(), log_growth).boxed()),
        ("comparing replicas", comparison::run(group.clone()).boxed()),
        ("digests", group.state.checkpoints().clone().run().boxed()),
        ("its own progress", monitor::watch_self(group.clone()).boxed()),
        (
            "the progress of members",
            monitor::watch_members(group.clone()).boxed(),
        ),
        ("syncing the state", group.state.clone().sync_backlog().boxed()),
        ("moving texts", group.state.clone().move_texts().boxed()),
        (
            "checking texts",
            check_texts.then(|()| std::future::pending()).boxed(),
        ),
    ] {
        tasks.spawn(supervise(name, task, group.trouble.clone()));
    }
    tasks.spawn(watch_raft(group.raft.clone(), group.trouble.clone()));
    tasks
}
