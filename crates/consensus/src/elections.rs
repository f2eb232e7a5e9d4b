//! Decides when this node asks to be elected and when it gives up the lead, and sends the leader's signs of life.
//!
//! A node first asks all voters whether they would vote for it, and stands for election only if a majority would. So a node
//! that was cut off disturbs nobody when it comes back, and a node that is alone does not count up its elections.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt};
use openraft::ServerState;
use tokio::time::{Instant, sleep};
use tracing::{debug, info};

use crate::group::{Group, LEASE, is_quorum};
use crate::messages::{Answer, Question};
use crate::raft_types::{Membership, NodeId};
use crate::replication::HEARTBEAT;

/// Time between two looks at a leader whose lease is over.
const PULSE: Duration = Duration::from_millis(100);
/// Shortest silence of the leader after which this node wants to replace it.
const PATIENCE: Duration = Duration::from_millis(700);
/// Random time on top, so that two nodes do not stand at the same moment.
const SPREAD_MS: u64 = 300;
/// Time for which a member waits longer when others should lead.
const COURTESY: Duration = Duration::from_secs(2);
/// Longest time for the answer of a voter.
const CANVASS_LIMIT: Duration = Duration::from_millis(300);
/// Longest time in which a leader that leaves waits for the next one.
pub(crate) const HANDOVER: Duration = Duration::from_secs(2);
/// Time after it has stepped aside for which a member lets the others stand first.
const RESTRAINT: Duration = Duration::from_secs(60);
/// Number of pre-votes after a start that any voter can veto. So the longest log wins if all members start together. After a restore
/// of volumes from slightly different moments, it may have the only copy of acknowledged writes.
const N_VETOES: u8 = 20;

/// Watches the leader as long as the store runs.
pub(crate) async fn run(group: Arc<Group>, mut random: fastrand::Rng) {
    let (mut patience, mut leader, mut pause) = (PATIENCE, None, PULSE);
    let mut n_vetoes_left = N_VETOES;
    loop {
        sleep(std::mem::replace(&mut pause, PULSE)).await;
        let metrics = group.metrics();
        if group.leader() != leader {
            leader = group.leader();
            let address = leader.and_then(|id| group.address_of(id));
            info!(
                leader = address.as_deref().unwrap_or("none"),
                election = metrics.current_term,
                "the leader of the store has changed"
            );
        }
        if group.trouble.is_stuck() || group.peers.is_suspended() {
            continue; // A node that cannot write must not lead. Without signs of life, the others elect another one.
        }
        let membership = metrics.membership_config.membership();
        if metrics.state == ServerState::Leader || *group.n_committed.borrow() > 0 {
            n_vetoes_left = 0;
        }
        match metrics.state {
            ServerState::Leader => {
                let silence = metrics.millis_since_quorum_ack.map(Duration::from_millis);
                if silence.is_some_and(|silence| silence < PATIENCE) {
                    group.hear_leader();
                }
                if !group.is_leaving() {
                    let _ = group.raft.trigger().heartbeat().await; // Fails only when the store ends.
                }
                pause = HEARTBEAT;
                continue;
            }
            _ if !membership.voter_ids().any(|id| id == group.id()) || group.is_leaving() => continue,
            _ => {}
        }
        let is_alone = membership.voter_ids().count() == 1;
        // The successor that a leader has named waits only for the end of the lease, and so stands before all others.
        let wait = match group.is_successor.load(Ordering::Relaxed) {
            true => LEASE,
            false => patience,
        };
        if !is_alone && group.silence() <= wait {
            if leader.is_some() {
                pause = LEASE.saturating_sub(group.silence()).max(PULSE);
            }
            continue;
        }
        if group.silence() < patience + COURTESY && !is_alone && should_stand_last(&group) {
            continue;
        }
        if is_alone || has_majority(&group, membership, &mut n_vetoes_left).await {
            debug!("stands for election");
            let _ = group.raft.trigger().elect().await;
            // The voters wait for the new leader now, and so does this node.
            group.hear_leader();
        }
        patience = PATIENCE + Duration::from_millis(random.u64(0..SPREAD_MS));
    }
}

/// True when a majority of the voters would vote for this node, and none has a veto.
async fn has_majority(group: &Group, membership: &Membership, n_vetoes_left: &mut u8) -> bool {
    let position = group.log.last();
    let others = membership.voter_ids().filter(|id| *id != group.id());
    let asked = others.map(|id| async move {
        let answer = group
            .peers
            .ask(id, Question::Canvass(position), CANVASS_LIMIT)
            .await;
        (id, answer)
    });
    let (mut asked, mut willing) = (FuturesUnordered::from_iter(asked), vec![group.id()]);
    let mut is_opposed = false;
    // Without vetoes, do not wait for all answers, because the former leader may be silent.
    while (*n_vetoes_left > 0 || !is_quorum(membership, &willing))
        && let Some((id, answer)) = asked.next().await
    {
        match answer {
            Ok(Answer::Yes) => willing.push(id),
            Ok(_) => is_opposed = true,
            Err(_) => {}
        }
    }
    debug!(?willing, "asked for votes");
    let has_quorum = is_quorum(membership, &willing);
    if has_quorum && is_opposed && *n_vetoes_left > 0 {
        *n_vetoes_left -= 1;
        return false;
    }
    has_quorum
}

/// True when the lists have dropped this node, or it has just stepped aside. It may have the longest log, and would win.
fn should_stand_last(group: &Group) -> bool {
    let stepped_aside = *group.stepped_aside.lock();
    stepped_aside.is_some_and(|at| at.elapsed() < RESTRAINT)
        || group.voter_lists().successors_of(group.id()).next().is_some()
}

/// Lets another member take the lead. If none does, this node goes on.
pub(crate) async fn step_aside(group: &Group) {
    *group.stepped_aside.lock() = Some(Instant::now());
    group.leaving.fetch_add(1, Ordering::Relaxed);
    pass_on(group).await;
    group.leaving.fetch_sub(1, Ordering::Relaxed);
}

/// Gives up the lead for good, and waits until another member has it. A single member keeps it.
pub(crate) async fn hand_over(group: &Group) {
    if !other_voters(group).is_empty() {
        group.leaving.fetch_add(1, Ordering::Relaxed);
        pass_on(group).await;
    }
}

fn other_voters(group: &Group) -> Vec<NodeId> {
    let metrics = group.metrics();
    let voters = metrics.membership_config.membership().voter_ids();
    voters.filter(|id| *id != group.id()).collect()
}

/// Waits until another member leads, while [`Group::leaving`] keeps this one from it. Does nothing at a node that does not
/// lead.
async fn pass_on(group: &Group) {
    if !group.is_leader() {
        return;
    }
    // Only one member is told, because two that stand at the same moment can cost a second election.
    let (positions, seen) = (
        group.metrics().replication.unwrap_or_default(),
        group.peers.seen(),
    );
    let is_present = |id: &NodeId| {
        seen.values()
            .any(|seen| seen.hello.id == *id && seen.is_present())
    };
    let present = other_voters(group).into_iter().filter(is_present);
    let lists = group.voter_lists();
    if let Some(successor) = present.max_by_key(|id| (!lists.is_dropped(*id), positions.get(id))) {
        // Without the message, the members elect a leader as after a crash.
        let _ = group.peers.ask(successor, Question::Leaving, CANVASS_LIMIT).await;
    }
    let deadline = Instant::now() + HANDOVER;
    while group.is_leader() && Instant::now() < deadline {
        sleep(PULSE).await;
    }
}
