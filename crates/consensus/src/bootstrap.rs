//! Bootstrap: introduces this node to the others, and creates the Raft group when there is none.
//!
//! Empty nodes bootstrap a group only while a majority of the listed members responds, and none of them has heard of a group.
//! The present member with the lowest address is the *initiator*. It asks all present members for a promise to join no other
//! group, and goes on only when all have promised. Two initiators can never both have the promises of a majority.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use openraft::BasicNode;
use openraft::async_runtime::WatchReceiver;
use rollcall_os::blocking_work::run_blocking;
use tokio::time::sleep;
use tracing::{error, info, warn};

use crate::identity::GroupId;
use crate::introductions::{HELLO_TIMEOUT, Introductions, greet};
use crate::messages::{Hello, RpcRequest, RpcResponse};
use crate::policy::admission::Rejection;
use crate::policy::bootstrap::{Empty, Wait};
use crate::raft_node::RaftNode;
use crate::raft_types::NodeId;

/// Time between two introductions.
const HELLO_INTERVAL: Duration = Duration::from_millis(1_000);
/// The same while this node belongs to no group, or a member is about to move.
const FAST_HELLO_INTERVAL: Duration = Duration::from_millis(200);
/// Number of introductions in a row with the same result before a bootstrap. Members that start at the same time
/// thus begin with the same group.
const STABLE_ROUNDS: u32 = 3;
/// Subject under which this file reports its faults.
const SUBJECT: &str = "group";

/// Introduces this node again and again, as long as the store runs.
pub(crate) async fn run(node: Arc<RaftNode>, mut random: fastrand::Rng) {
    let (mut before, mut n_stable) = (Vec::new(), 0);
    let mut reported = Vec::new();
    give_up(&node).await; // An earlier process may have ended during a bootstrap.
    let mut introductions = Introductions::begin(&node).await;
    loop {
        introductions.round(&node).await;
        if !node.log.is_pristine() {
            node.faults.clear(SUBJECT);
            let others = node.members_of_other_groups().into_iter();
            let others: Vec<String> = others.map(|other| other.address).collect();
            for member in others.iter().filter(|member| !reported.contains(*member)) {
                error!(
                    member,
                    "a member has another store, with other persistent data; `rollcall store` says what to do"
                );
            }
            reported = others;
            let mut rejected = node.peers.rejected().into_values();
            let is_moving =
                rejected.any(|(seen, reason)| seen.is_present() && reason == Rejection::Unchecked);
            sleep(if is_moving {
                FAST_HELLO_INTERVAL
            } else {
                HELLO_INTERVAL
            })
            .await;
            continue;
        }
        let present = present(&node);
        n_stable = if present == before { n_stable + 1 } else { 0 };
        before = present;
        match judge(&node, |empty| empty.founders(&before)) {
            Ok(founders) if n_stable >= STABLE_ROUNDS || before.is_empty() => {
                bootstrap(&node, &before, founders, &mut random).await
            }
            Ok(_) => {}
            Err(reason) => {
                if node.faults.set(SUBJECT, reason.to_string()) {
                    info!(%reason, "this node has no store yet");
                }
            }
        }
        sleep(FAST_HELLO_INTERVAL).await;
    }
}

/// Saves the levels of commands that the members have said, whenever they change, as long as the store runs.
pub(crate) async fn save_levels(node: Arc<RaftNode>) {
    let mut server = node.raft.server_metrics();
    loop {
        tokio::select! {
            biased;
            () = node.peers.introduced() => {}
            Ok(()) = server.changed() => {}
        }
        let levels = node.levels();
        // Right after the start openraft may not have told the members yet.
        if !levels.is_empty() && levels != node.saved_levels.get() {
            let saving = node.clone();
            let saved = run_blocking(move || saving.saved_levels.save(levels)).await;
            // The log and the state report a disk that takes nothing.
            if !matches!(saved, Ok(Ok(()))) {
                sleep(HELLO_INTERVAL).await;
            }
        }
    }
}

/// Aborts a bootstrap that this node has begun. The promises of the others end when they hear of this.
async fn give_up(node: &RaftNode) {
    let is_own = node
        .identity
        .group()
        .is_some_and(|begun| begun.initiator == node.id());
    if is_own && node.log.is_pristine() {
        let _ = node.identity.set_group(None).await; // Tried again by the next attempt.
    }
}

/// The other listed members that answer, and that list this node. The others would refuse its request for a promise.
fn present(node: &RaftNode) -> Vec<Hello> {
    let (listed, mut present) = (node.listed.load(), node.peers.present());
    present.retain(|other| listed.members.contains(&other.address) && other.lists(&node.address));
    present
}

/// Applies a rule of the bootstrap to what this node knows.
fn judge<T>(node: &RaftNode, rule: impl FnOnce(Empty<'_>) -> T) -> T {
    let holders = node.holders.lock().clone();
    rule(Empty {
        address: &node.address,
        listed: &node.listed.load(),
        expected_members: node.expected_members,
        holders: &holders,
        unread_store: (node.unread_store.as_deref()).map(|unread| (unread, node.state.dir())),
        age: node.began.elapsed(),
        introductions_time: match node.list_lag {
            Duration::ZERO => Duration::ZERO,
            lag => lag + HELLO_INTERVAL + FAST_HELLO_INTERVAL,
        },
    })
}

/// True while this node is empty, and its list may lack members.
pub(crate) fn awaits_list(node: &RaftNode) -> bool {
    node.log.is_pristine() && judge(node, |empty| empty.awaits_list())
}

/// True while this node is empty, and knows of no store but one in its data directory that no member reads.
pub(crate) fn has_only_unread_store(node: &RaftNode) -> bool {
    node.unread_store.is_some() && node.log.is_pristine() && node.peers.with_store().next().is_none()
}

/// Asks all of `present` for their promises, and creates a group in which this node and `founders` vote.
async fn bootstrap(node: &RaftNode, present: &[Hello], founders: &[Hello], random: &mut fastrand::Rng) {
    let new = GroupId {
        number: random.u64(..),
        initiator: node.id(),
    };
    if !matches!(promise(node, new).await, Ok(true)) {
        let what = "waits for the member that has begun to found the store: start it, or take it off the member list";
        node.faults.set(SUBJECT, what.into());
        return;
    }
    let asked = present.iter().map(|member| async move {
        let response = node
            .peers
            .ask_at(
                &member.address,
                Some(member.id),
                RpcRequest::Bootstrap(new),
                HELLO_TIMEOUT,
            )
            .await;
        matches!(response, Ok(RpcResponse::Yes))
    });
    if !join_all(asked).await.into_iter().all(|promised| promised) {
        give_up(node).await;
        return;
    }
    let others = founders
        .iter()
        .map(|member| (member.id, BasicNode::new(&member.address)));
    let own = (node.id(), BasicNode::new(&node.address));
    let members: BTreeMap<NodeId, BasicNode> = others.chain([own]).collect();
    let mut has_joined = node.has_joined.lock().await;
    if *has_joined || node.identity.group() != Some(new) {
        return;
    }
    *has_joined = true;
    match node.raft.initialize(members).await {
        Ok(()) => info!(n_members = founders.len() + 1, "founded the group of the store"),
        Err(error) => warn!(%error, "cannot found the group of the store"),
    }
}

/// Reason why this node can promise nothing to an initiator.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PromiseError {
    #[error("this member belongs to a group already")]
    HasGroup,
    #[error("this member {0}")]
    OtherStore(Wait),
    #[error("cannot keep the promise to join a group: {0}")]
    NotStored(std::io::Error),
}

/// Promises to join no other group than the new one. False when this node has promised this to another initiator.
pub(crate) async fn promise(node: &RaftNode, new: GroupId) -> Result<bool, PromiseError> {
    let has_joined = node.has_joined.lock().await;
    if *has_joined || !node.log.is_pristine() {
        return Err(PromiseError::HasGroup);
    }
    judge(node, |empty| empty.may_promise()).map_err(PromiseError::OtherStore)?;
    let earlier = node.identity.group().filter(|earlier| *earlier != new);
    if let Some(earlier) = earlier
        && is_open(node, earlier, new).await
    {
        return Ok(false);
    }
    let kept = node.identity.set_group(Some(new)).await;
    kept.map(|()| true).map_err(PromiseError::NotStored)
}

/// True when the initiator of the `earlier` group may still count on the promise of this node.
async fn is_open(node: &RaftNode, earlier: GroupId, new: GroupId) -> bool {
    if earlier.initiator == node.id() {
        return true;
    }
    let Some(address) = node.peers.address_of(earlier.initiator) else {
        // If all members are here, the disk of the initiator was wiped, or it is off the list.
        return present(node).len() + 1 < node.listed.load().members.len();
    };
    // Its last introduction may be older than the promise, so only a new one can tell that it has given up.
    match greet(node, &address, HELLO_TIMEOUT / 2).await {
        Some(initiator) if initiator.id == earlier.initiator => initiator
            .group
            .is_some_and(|begun| begun.initiator == initiator.id && begun != new),
        // An initiator begins one group at a time.
        _ => earlier.initiator != new.initiator,
    }
}
