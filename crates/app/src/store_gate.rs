//! Keeps a starting node unready for as long as the replicated store says so.

use futures_util::future::BoxFuture;
use rollcall_consensus::{Readiness, Store};
use rollcall_node::StoreGate;
use rollcall_runtime::executor::Executor;
use tokio::time::sleep;

use crate::leader_wait::RETRY;

/// Passes on what the store says until the node serves. A node that serves never stops because of the store.
pub(crate) fn follow(exec: Executor, store: Store) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        while !exec.node().is_complete() {
            tell(&exec, store.readiness());
            sleep(RETRY).await;
        }
        tell(&exec, Readiness::Granted);
    })
}

fn tell(exec: &Executor, readiness: Readiness) {
    let gate = match readiness {
        Readiness::Withheld => StoreGate::Closed,
        Readiness::Granted => StoreGate::Open,
        Readiness::SoleMember => StoreGate::OpenAlone,
    };
    exec.with_node(|node, turn| node.persistent.set_gate(gate, turn));
}
