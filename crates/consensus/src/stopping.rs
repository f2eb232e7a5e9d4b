//! The graceful shutdown of a member: it tells the others, and stays for as long as the handover of votes needs it.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{sleep, timeout};
use tracing::warn;

use crate::elections;
use crate::introductions::greet;
use crate::messages::Hello;
use crate::policy::seats::holds_up_stop;
use crate::raft_node::RaftNode;

/// Longest time for the handover of votes.
const VOTE_HANDOVER_TIMEOUT: Duration = Duration::from_secs(20);
/// Time between two checks whether it is over.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Longest time for the response of a member.
const ANNOUNCEMENT_TIMEOUT: Duration = Duration::from_millis(300);

/// Hands over the vote of this node, and then the lead.
pub(crate) async fn hand_over(node: &RaftNode) {
    // Of two members that stop together, at least one hears of the other, because each sets this before it asks.
    node.is_stopping.store(true, Ordering::SeqCst);
    let waiting = async {
        while is_needed(node).await {
            node.member_stops.notify_one();
            sleep(CHECK_INTERVAL).await;
        }
    };
    if !node.peers.is_suspended() && timeout(VOTE_HANDOVER_TIMEOUT, waiting).await.is_err() {
        warn!("stops although the votes of the store were not handed over within {VOTE_HANDOVER_TIMEOUT:?}");
    }
    elections::hand_over(node).await;
}

/// Tells all members that this node stops. True while a change of the voters needs it.
async fn is_needed(node: &RaftNode) -> bool {
    let present = node.peers.present();
    let greetings = present
        .iter()
        .map(|other| greet(node, &other.address, ANNOUNCEMENT_TIMEOUT));
    let answering: Vec<Hello> = join_all(greetings).await.into_iter().flatten().collect();
    // A member that has not responded may be dead since a moment ago, or only late.
    holds_up_stop(&node.view_with(answering)) || holds_up_stop(&node.view())
}
