//! Tells the other nodes who this one is, notes who they are, and finds other processes with the id of this one.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::{join, join_all};
use tokio::time::{Instant, sleep, timeout_at};
use tracing::{error, info};

use crate::command_levels;
use crate::error::OldRelease;
use crate::identity_problems;
use crate::messages::{Hello, IdentityState, RpcRequest, RpcResponse};
use crate::policy::admission::Rejection;
use crate::policy::bootstrap::greeted;
use crate::policy::clones::{self, Findings};
use crate::problem::StoreProblem;
use crate::raft_node::RaftNode;
use crate::raft_types::address_in;

/// Longest time for a response.
pub(crate) const HELLO_TIMEOUT: Duration = Duration::from_millis(800);
/// Times after its start at which a node with a new address asks at the old one, in milliseconds. One lost message must not
/// let a clone pass for moved.
const FIRST_CHECKS: [u64; 3] = [0, 150, 300];

/// The rounds of introductions of one process.
pub(crate) struct Introductions {
    /// The address of this node in the membership, until that has the present one.
    former: Option<String>,
    /// The problems that the log has already.
    logged: Vec<StoreProblem>,
}

impl Introductions {
    /// Looks for the original, if this node has a new address. That comes before any introduction.
    pub(crate) async fn begin(node: &RaftNode) -> Introductions {
        let membership = node.membership();
        let former = address_in(membership.membership(), node.id()).filter(|former| *former != node.address);
        let rounds = Introductions {
            former: former.map(String::from),
            logged: Vec::new(),
        };
        let mut is_found = false;
        if former.is_some() {
            let checks = FIRST_CHECKS.map(|delay| async move {
                sleep(Duration::from_millis(delay)).await;
                original_answers(node, former).await
            });
            is_found = join_all(checks).await.contains(&true);
        }
        rounds.update_identity_state(node, is_found);
        rounds
    }

    /// Tells all listed nodes, and all members of the group, who this node is. A clone tells nobody.
    pub(crate) async fn round(&mut self, node: &RaftNode) {
        if !matches!(node.peers.identity_state(), IdentityState::CloneOf(_)) {
            let membership = node.membership();
            if address_in(membership.membership(), node.id()) == Some(&node.address) {
                self.former = None;
            }
            let listed = node.listed.load_full();
            let mut addresses = greeted(node.id(), &listed, membership.membership());
            if node.log.is_pristine() {
                addresses.extend(node.holders.lock().retain(&listed));
            }
            addresses.remove(&node.address);
            node.as_receiver(|receiver| node.peers.forget_unknown(receiver));
            let greetings = join_all(addresses.iter().map(|address| look_at(node, address)));
            let (is_found, _) = join(original_answers(node, self.former.as_deref()), greetings).await;
            self.update_identity_state(node, is_found);
        }
        node.has_asked.store(true, Ordering::Relaxed);
        let problems = identity_problems::all(node);
        for problem in problems.iter().filter(|problem| !self.logged.contains(problem)) {
            error!("{problem}");
        }
        self.logged = problems;
    }

    fn update_identity_state(&self, node: &RaftNode, original_answers: bool) {
        let rejected = node.peers.rejected().into_values();
        let same_id = rejected
            .filter(|(seen, reason)| seen.hello.id == node.id() && matches!(reason, Rejection::SameId(_)));
        let namesakes: Vec<Hello> = same_id.map(|(seen, _)| seen.hello).collect();
        let found = Findings {
            address: &node.address,
            former: self.former.as_deref(),
            original_answers,
            namesakes: &namesakes,
        };
        let before = node.peers.identity_state();
        let now = clones::identity_state(&before, found);
        if let (IdentityState::Checking, IdentityState::MovedFrom(former)) = (&before, &now) {
            info!(
                former,
                "no original answers at the former address, so this node counts as moved"
            );
        }
        node.peers.set_identity_state(now);
    }
}

/// True when a process with the id of this node answers at its former address, and is no clone itself.
async fn original_answers(node: &RaftNode, former: Option<&str>) -> bool {
    let Some(former) = former else {
        return false;
    };
    // A pre-vote changes nothing, and all versions refuse one that is meant for another id.
    match node
        .peers
        .ask_at(former, Some(node.id()), RpcRequest::PreVote(None), HELLO_TIMEOUT)
        .await
    {
        Ok(RpcResponse::Hello(hello)) => !matches!(hello.details.identity_state, IdentityState::CloneOf(_)),
        response => response.is_ok(),
    }
}

/// Introduces this node at one address. If nobody answers, an empty node also looks for a single node there.
async fn look_at(node: &RaftNode, address: &str) {
    let deadline = Instant::now() + HELLO_TIMEOUT;
    let is_unknown = || node.log.is_pristine() && !node.holders.lock().has(address);
    if greet(node, address, HELLO_TIMEOUT).await.is_none()
        && is_unknown()
        && timeout_at(deadline, node.peers.serves_alone(address)).await == Ok(true)
    {
        node.holders.lock().note_alone(address);
    }
}

/// Introduces this node at one address. Returns the response, and notes it.
pub(crate) async fn greet(node: &RaftNode, address: &str, limit: Duration) -> Option<Hello> {
    let request = RpcRequest::Hello(node.hello(node.peers.id_at(address).map(|id| (id, address))));
    let Ok(RpcResponse::Hello(hello)) = node.peers.ask_at(address, None, request, limit).await else {
        return None;
    };
    let hello = Hello {
        address: address.to_owned(),
        ..hello
    };
    node.as_receiver(|receiver| node.peers.note_response(hello.clone(), receiver));
    note_news(node, &hello);
    Some(hello)
}

/// Notes an introduction, and answers it. A rejected node gets the response too, and can tell from it why it is rejected. One of an
/// old release could not, and gets the reason in words.
pub(crate) fn respond(node: &RaftNode, other: Hello) -> RpcResponse {
    node.as_receiver(|receiver| node.peers.note_request(other.clone(), receiver));
    note_news(node, &other);
    match other.level < command_levels::OLDEST {
        true => RpcResponse::refused(OldRelease(other.address)),
        false => RpcResponse::Hello(node.hello(Some((other.id, &other.address)))),
    }
}

/// Notes what an introduction says beside who its sender is. That counts also if the sender is not accepted.
fn note_news(node: &RaftNode, other: &Hello) {
    if node.log.is_pristine() {
        let mut holders = node.holders.lock();
        holders.note(other, &node.address, node.peers.cluster());
    }
    if other.intent().is_stopping {
        node.member_stops.notify_one();
    }
}
