//! The state of the store, for operators.

use std::collections::BTreeMap;

use openraft::ServerState;
use serde::Serialize;

use crate::group::{Group, is_quorum};
use crate::messages::Standing;
use crate::peers::Seen;
use crate::problem::StoreProblem;
use crate::raft_types::{Membership, NodeId};
use crate::rules::readiness::Starting;
use crate::{founding, identity_problems, leader_reach};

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
    /// Messages whose sender this node has not accepted: an unlisted node, one of another cluster, or a copy.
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
    /// Writes that were refused, or had no answer in time.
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
    /// Belongs to no group yet, or is a copy of a member.
    Waiting,
    /// Receives all data, but has no vote yet.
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
    /// True when the member votes; else it is still receiving data.
    pub votes: bool,
    /// Position up to which the member holds the log. Only the leader knows this.
    pub position: Option<u64>,
    /// True when the member has answered this node a moment ago.
    pub answers: bool,
    /// True when the member answers, but has made no progress for 10 s. Only the leader knows this.
    pub stalled: bool,
    /// Whether its replica has the same digests as that of this node. `None` for this node itself, and while they are not compared.
    pub equal: Option<bool>,
}

/// The state of the store at this node.
pub(crate) fn of(group: &Group, writes: Figures) -> Status {
    let metrics = group.metrics();
    let membership = metrics.membership_config.membership();
    let voters: Vec<NodeId> = membership.voter_ids().collect();
    let seen = group.peers.seen();
    let members = membership.nodes().map(|(id, node)| {
        let found = seen.values().find(|seen| seen.hello.id == *id);
        let position = metrics
            .replication
            .as_ref()
            .and_then(|all| all.get(id).copied().flatten());
        MemberStatus {
            id: as_text(*id),
            address: found.map_or(&node.addr, |seen| &seen.hello.address).clone(),
            votes: voters.contains(id),
            position: position.map(|position| position.index),
            answers: *id == group.id() || found.is_some_and(Seen::is_present),
            stalled: group.progress.stall(*id).is_some(),
            equal: group.verdicts.is_equal(*id),
        }
    });
    let members: Vec<MemberStatus> = members.collect();
    let leader = group.leader().map(as_text);
    let leader = members.iter().find(|member| Some(&member.id) == leader.as_ref());
    let leader = leader.map(|leader| leader.address.clone());
    let role = role(group, metrics.state, &voters);
    let mut problems = identity_problems::all(group);
    problems.extend(problems_of_replica(group, membership));
    if !group.peers.is_suspended() {
        problems.extend(problems_of_members(group, membership, &members, &seen));
        problems.extend(identity_problems::of_lists(group));
    }
    problems.extend(leader_reach::problem(group));
    problems.extend(membership.nodes().filter_map(|(id, _)| {
        let (member, reason) = (group.address_of(*id)?, group.progress.stall(*id)?);
        Some(StoreProblem::Stalled { member, reason })
    }));
    let is_behind = *group.is_behind.borrow();
    if is_behind && !group.peers.has_log_conflict() {
        problems.push(StoreProblem::Behind);
    }
    let is_known = membership.get_node(&group.id()).is_some();
    if !group.log.is_pristine() && !is_known && metrics.last_applied.is_some() {
        problems.push(StoreProblem::Removed);
    }
    if leader.is_none() && !group.log.is_pristine() {
        problems.push(StoreProblem::NoLeader);
    } else if leader.is_some() && !group.sees_majority() {
        problems.push(StoreProblem::NoQuorum);
    }
    Status {
        id: as_text(group.id()),
        role,
        leader,
        term: metrics.current_term,
        last: metrics.last_log_index.unwrap_or(0),
        applied: metrics.last_applied.map_or(0, |last| last.index),
        behind: is_behind || group.trouble.stopped().is_some(),
        failed_messages: group.progress.n_failed(),
        rejected_messages: group.peers.n_rejected(),
        members,
        log_bytes: group.log.size(),
        writes,
        problems: problems.iter().map(StoreProblem::to_string).collect(),
        typed_problems: problems,
    }
}

/// Applies a rule of readiness to what this node knows.
pub(crate) fn judge_start<T>(group: &Group, rule: fn(Starting<'_>) -> T) -> T {
    let mut present = group.peers.present();
    present.retain(|other| !group.is_of_other_group(other));
    rule(Starting {
        id: group.id(),
        address: &group.address,
        standing: &group.peers.standing(),
        membership: group.membership().membership(),
        hears_leader: group.leader().is_some(),
        awaits_list: founding::awaits_list(group),
        has_unread_store: founding::has_only_unread_store(group),
        present: &present,
    })
}

/// What is wrong with the data and the disk of this node.
fn problems_of_replica(group: &Group, membership: &Membership) -> Vec<StoreProblem> {
    let mut problems = Vec::from_iter(group.log_conflict());
    problems.extend(group.trouble.all().into_iter().map(StoreProblem::Local));
    problems.extend(
        membership
            .nodes()
            .filter_map(|(id, _)| group.difference_from(*id)),
    );
    // A single voter needs no vote in time.
    if group.log.is_slow() && membership.voter_ids().count() > 1 {
        problems.push(StoreProblem::SlowDisk {
            own: group.address.clone(),
        });
    }
    problems
}

/// What is wrong with the other members.
fn problems_of_members(
    group: &Group,
    membership: &Membership,
    members: &[MemberStatus],
    seen: &BTreeMap<String, Seen>,
) -> Vec<StoreProblem> {
    let mut problems = Vec::new();
    // Another node without a vote is at the address. A voter there has only got a new address.
    let is_wiped = |member: &MemberStatus| {
        let here = match member.address == group.address {
            true => Some(group.id()),
            false => { seen.get(&member.address) }
                .filter(|seen| seen.is_present() && !group.has_reused_address(&seen.hello))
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
                own: group.address.clone(),
            });
        }
    }
    let is_left = |id: &NodeId| {
        let member = members.iter().find(|member| member.id == as_text(*id));
        member.is_some_and(|member| !is_wiped(member))
    };
    let left: Vec<NodeId> = membership.voter_ids().filter(is_left).collect();
    if !is_quorum(membership, &left) {
        let dir = group.state.dir().to_owned();
        problems.push(match left.contains(&group.id()) {
            true => StoreProblem::QuorumLostAtVoter { dir },
            false => StoreProblem::QuorumLostAtLearner { dir },
        });
    }
    for other in group.members_of_other_groups() {
        let member = other.address.clone();
        problems.push(match group.has_reused_address(&other) {
            true => StoreProblem::ReusedAddress { member },
            false => StoreProblem::OtherGroup { member },
        });
    }
    problems
}

fn role(group: &Group, state: ServerState, voters: &[NodeId]) -> Role {
    match state {
        _ if group.log.is_pristine() || matches!(group.peers.standing(), Standing::CopyOf(_)) => {
            Role::Waiting
        }
        ServerState::Leader if group.leader().is_some() => Role::Leader,
        ServerState::Leader | ServerState::Candidate => Role::Candidate,
        _ if voters.contains(&group.id()) => Role::Follower,
        _ => Role::Learner,
    }
}

/// The number of a node, as operators see it.
fn as_text(id: NodeId) -> String {
    format!("{id:016x}")
}
