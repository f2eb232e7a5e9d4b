//! The state of the store, for operators.

use std::collections::BTreeMap;

use openraft::ServerState;
use serde::Serialize;

use crate::messages::IdentityState;
use crate::policy::elections::is_quorum;
use crate::policy::readiness::Starting;
use crate::policy::seats::is_spare;
use crate::problem::StoreProblem;
use crate::raft_node::RaftNode;
use crate::raft_peers::Seen;
use crate::raft_types::{Membership, Metrics, NodeId};
use crate::{bootstrap, disk_guard, identity_problems, leader_reach};

/// The state of the store, as this node sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Status {
    /// Random number of this node in its data directory, in hexadecimal digits. An address is no identity.
    pub id: String,
    /// What this node does in the group.
    pub role: Role,
    /// Address of the leader.
    pub leader: Option<String>,
    /// Number of the current election.
    pub term: u64,
    /// Position of the last entry in the log of this node.
    pub last: u64,
    /// Position of the last entry that this node has applied.
    pub applied: u64,
    /// True while this node lacks writes that it knows to be committed for some seconds, or its store has stopped.
    pub behind: bool,
    /// Entries, heartbeats and pieces of snapshots that this node has sent as the leader and a member has not taken.
    pub failed_messages: u64,
    /// Messages whose sender this node has not accepted: an unlisted node, one of another cluster, or a clone.
    pub rejected_messages: u64,
    /// All members of the group.
    pub members: Vec<MemberStatus>,
    /// Size of the log on disk, in bytes.
    pub log_bytes: u64,
    /// Writes of clients at this node.
    pub writes: Figures,
    /// What is wrong, in plain words. Empty when all is well.
    pub problems: Vec<String>,
    /// The same for code that acts on them.
    #[serde(skip)]
    pub typed_problems: Vec<StoreProblem>,
}

/// Writes of clients at this node, since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Figures {
    /// Writes that wait now.
    pub waiting: u64,
    /// Writes that were acknowledged.
    pub done: u64,
    /// Writes that were refused, or had no response in time.
    pub failed: u64,
}

impl Status {
    /// The status before the files are open.
    pub(crate) fn unopened(reason: String) -> Status {
        let mut status = Status {
            role: Role::Waiting,
            ..Status::default()
        };
        status.add_problem(StoreProblem::Local(reason));
        status
    }

    /// Adds a problem, and its text.
    pub fn add_problem(&mut self, problem: StoreProblem) {
        self.problems.push(problem.to_string());
        self.typed_problems.push(problem);
    }
}

/// What a node does in the group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// This node has no store.
    #[default]
    Off,
    /// Belongs to no group yet, or is a clone of a member.
    Waiting,
    /// Receives all data, but has no vote.
    Learner,
    /// Votes, and follows a leader.
    Follower,
    /// Wants to lead, but no majority follows.
    Candidate,
    /// Orders all writes.
    Leader,
}

/// A member of the group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberStatus {
    /// Random number in the data directory of the member, in hexadecimal digits.
    pub id: String,
    /// The last known address.
    pub address: String,
    /// True when the member votes.
    pub votes: bool,
    /// For a member that has all data and no vote because all seats are taken: what would give it one.
    #[serde(skip)]
    pub needs: Option<SeatSetting>,
    /// Position up to which the member holds the log. Only the leader knows this.
    pub position: Option<u64>,
    /// True when the member has answered this node a moment ago.
    pub answers: bool,
    /// True when the member answers, but has made no progress for 10 s. Only the leader knows this.
    pub stalled: bool,
    /// Whether its replica has the same digests as that of this node. `None` for this node itself, and while they are not compared.
    pub equal: Option<bool>,
}

/// The setting that says how many members vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SeatSetting {
    /// The length of the member list of most voters.
    MemberList,
    /// The largest `expected_members` among the voters.
    ExpectedMembers,
}

/// The state of the store at this node.
pub(crate) fn of(node: &RaftNode, writes: Figures) -> Status {
    let metrics = node.metrics();
    let membership = metrics.membership_config.membership();
    let voters: Vec<NodeId> = membership.voter_ids().collect();
    let (seen, view) = (node.peers.seen(), node.view());
    let setting = match view.listed.is_binding {
        true => SeatSetting::MemberList,
        false => SeatSetting::ExpectedMembers,
    };
    let members = membership.nodes().map(|(id, member)| {
        let found = seen.values().find(|seen| seen.hello.id == *id);
        let position = metrics
            .replication
            .as_ref()
            .and_then(|all| all.get(id).copied().flatten());
        MemberStatus {
            id: as_text(*id),
            address: found.map_or(&member.addr, |seen| &seen.hello.address).clone(),
            votes: voters.contains(id),
            needs: is_spare(&view, *id).then_some(setting),
            position: position.map(|position| position.index),
            answers: *id == node.id() || found.is_some_and(Seen::is_present),
            stalled: node.progress.stall(*id).is_some(),
            equal: node.verdicts.is_equal(*id),
        }
    });
    let members: Vec<MemberStatus> = members.collect();
    let leader = node.leader().map(as_text);
    let leader = members.iter().find(|member| Some(&member.id) == leader.as_ref());
    let leader = leader.map(|leader| leader.address.clone());
    let role = role(node, &metrics);
    let mut problems = identity_problems::all(node);
    problems.extend(problems_of_replica(node, membership));
    if !node.peers.is_suspended() {
        problems.extend(problems_of_members(node, membership, &members, &seen));
        problems.extend(identity_problems::of_lists(node, &view));
    }
    problems.extend(leader_reach::problem(node));
    problems.extend(membership.nodes().filter_map(|(id, _)| {
        let (member, reason) = (node.address_of(*id)?, node.progress.stall(*id)?);
        Some(StoreProblem::Stalled { member, reason })
    }));
    let is_behind = *node.is_behind.borrow();
    if is_behind && !node.peers.has_log_conflict() {
        problems.push(StoreProblem::Behind);
    }
    let is_known = membership.get_node(&node.id()).is_some();
    if !node.log.is_pristine() && !is_known && metrics.last_applied.is_some() {
        problems.push(StoreProblem::Removed);
    }
    if leader.is_none() && !node.log.is_pristine() {
        problems.push(StoreProblem::NoLeader);
    } else if leader.is_some() && !node.sees_majority() {
        problems.push(StoreProblem::NoQuorum);
    }
    Status {
        id: as_text(node.id()),
        role,
        leader,
        term: metrics.current_term,
        last: metrics.last_log_index.unwrap_or(0),
        applied: metrics.last_applied.map_or(0, |last| last.index),
        behind: is_behind || node.faults.stopped().is_some(),
        failed_messages: node.progress.n_failed(),
        rejected_messages: node.peers.n_rejected(),
        members,
        log_bytes: node.log.size(),
        writes,
        problems: problems.iter().map(StoreProblem::to_string).collect(),
        typed_problems: problems,
    }
}

/// Applies a rule of readiness to what this node knows.
pub(crate) fn judge_start<T>(node: &RaftNode, rule: fn(Starting<'_>) -> T) -> T {
    rule(Starting {
        view: &node.view(),
        awaits_list: bootstrap::awaits_list(node),
        has_unread_store: bootstrap::has_only_unread_store(node),
    })
}

/// What is wrong with the data and the disk of this node.
fn problems_of_replica(node: &RaftNode, membership: &Membership) -> Vec<StoreProblem> {
    let mut problems = Vec::from_iter(node.log_conflict());
    problems.extend(node.faults.all().into_iter().map(StoreProblem::Local));
    problems.extend(membership.nodes().filter_map(|(id, _)| node.difference_from(*id)));
    problems.extend(disk_guard::shortage(node).map(StoreProblem::NoSpace));
    // A single voter needs no vote in time.
    if node.log.is_slow() && membership.voter_ids().count() > 1 {
        problems.push(StoreProblem::SlowDisk {
            own: node.address.clone(),
        });
    }
    problems
}

/// What is wrong with the other members.
fn problems_of_members(
    node: &RaftNode,
    membership: &Membership,
    members: &[MemberStatus],
    seen: &BTreeMap<String, Seen>,
) -> Vec<StoreProblem> {
    let mut problems = Vec::new();
    // Another node without a vote is at the address. A voter there has only got a new address.
    let is_wiped = |member: &MemberStatus| {
        let here = match member.address == node.address {
            true => Some(node.id()),
            false => { seen.get(&member.address) }
                .filter(|seen| seen.is_present() && !node.has_reused_address(&seen.hello))
                .map(|seen| seen.hello.id),
        };
        !member.answers && here.is_some_and(|here| membership.voter_ids().all(|id| id != here))
    };
    for member in members.iter().filter(|member| !member.answers) {
        let address = member.address.clone();
        problems.push(match is_wiped(member) {
            true => StoreProblem::Wiped { member: address },
            false => StoreProblem::Silent { member: address },
        });
    }
    for (address, seen) in seen {
        if seen.cannot_reach_this_node() && membership.get_node(&seen.hello.id).is_some() {
            problems.push(StoreProblem::OneWayLink {
                member: address.clone(),
                own: node.address.clone(),
            });
        }
    }
    let is_left = |id: &NodeId| {
        let member = members.iter().find(|member| member.id == as_text(*id));
        member.is_some_and(|member| !is_wiped(member))
    };
    let left: Vec<NodeId> = membership.voter_ids().filter(is_left).collect();
    if !is_quorum(membership, &left) {
        let dir = node.state.dir().to_owned();
        problems.push(match left.contains(&node.id()) {
            true => StoreProblem::QuorumLostAtVoter { dir },
            false => StoreProblem::QuorumLostAtLearner { dir },
        });
    }
    for other in node.members_of_other_groups() {
        let member = other.address.clone();
        problems.push(match node.has_reused_address(&other) {
            true => StoreProblem::ReusedAddress { member },
            false => StoreProblem::OtherGroup { member },
        });
    }
    problems
}

pub(crate) fn role(node: &RaftNode, metrics: &Metrics) -> Role {
    match metrics.state {
        _ if node.log.is_pristine() || matches!(node.peers.identity_state(), IdentityState::CloneOf(_)) => {
            Role::Waiting
        }
        ServerState::Leader if node.leader().is_some() => Role::Leader,
        ServerState::Leader | ServerState::Candidate => Role::Candidate,
        _ if metrics.membership_config.voter_ids().any(|id| id == node.id()) => Role::Follower,
        _ => Role::Learner,
    }
}

/// The number of a node, as operators see it.
fn as_text(id: NodeId) -> String {
    format!("{id:016x}")
}
