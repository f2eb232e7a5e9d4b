//! This node as a member of the group: what all tasks of the store share.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use openraft::{Config, ServerState, SnapshotPolicy};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::command_levels::{self, Levels, SavedLevels};
use crate::error::StoreError;
use crate::identity::Identity;
use crate::log::RaftLog;
use crate::messages::{Answer, Hello, Question};
use crate::peers::{AskError, Peers, Seen};
use crate::progress::Progress;
use crate::raft_types::{Membership, Metrics, NodeId, Raft};
use crate::replication::Replication;
use crate::snapshots_in::SnapshotsIn;
use crate::state::RaftState;
use crate::trouble::Trouble;

/// Time without the leader after which a member may vote for another one. The library refuses votes for this time.
pub(crate) const LEASE: Duration = Duration::from_millis(500);
/// Silence of the leader after which there is none. Members elect another one in less time.
const LOST: Duration = Duration::from_secs(2);
/// Longest time for a heartbeat, in milliseconds. Entries get more, by their size (`replication.rs`).
const MESSAGE_LIMIT: u64 = 600;
/// Longest time to take in the last piece of a snapshot, in milliseconds.
const INSTALL_LIMIT: u64 = 120_000;
/// Size of the pieces of a snapshot, in bytes.
const SNAPSHOT_PIECE: u64 = 256 << 10;
/// Entries that stay in the log although a snapshot has them, for members that are a little behind.
const KEPT_ENTRIES: u64 = 200;

/// The members that the settings name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Listed {
    /// Advertised addresses, with the one of this node.
    pub members: BTreeSet<String>,
    /// True when a file or a setting has this list. A member that is not in such a list is removed from the group; a name
    /// server that forgets a member never removes it.
    pub is_binding: bool,
}

/// Reason why one request to the leader has failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LeaderError {
    #[error("no leader is known")]
    Unknown,
    #[error("the leader has changed")]
    Changed,
    #[error("the leader leaves")]
    Leaving,
    #[error("no majority has answered in time")]
    NoQuorum,
    #[error(transparent)]
    Unanswered(AskError),
    #[error("{0}")]
    Raft(Box<dyn std::error::Error + Send + Sync>),
}

/// What all tasks of the store share.
pub(crate) struct Group {
    pub(crate) address: String,
    pub(crate) identity: Arc<Identity>,
    pub(crate) raft: Raft,
    pub(crate) log: RaftLog,
    /// Number of entries in the log when this process began.
    pub(crate) n_at_start: u64,
    pub(crate) state: RaftState,
    pub(crate) peers: Peers,
    pub(crate) saved_levels: SavedLevels,
    pub(crate) listed: Arc<watch::Sender<Listed>>,
    pub(crate) snapshots_in: SnapshotsIn,
    pub(crate) trouble: Trouble,
    /// True when the Raft library has begun to work for the group of this node, which then never changes. Held while the node
    /// decides to which group it belongs.
    pub(crate) has_joined: tokio::sync::Mutex<bool>,
    /// When the leader was last heard. At the leader: when a majority has last followed it.
    heard: Mutex<Instant>,
    /// True when this node has once asked all members who they are.
    pub(crate) has_asked: AtomicBool,
    /// Number of reasons why this node must not lead now.
    pub(crate) leaving: Arc<AtomicU32>,
    /// True when the leader has told this node that it leaves, and was not heard since.
    pub(crate) is_successor: AtomicBool,
    /// The progress of the other members, while this node leads.
    pub(crate) progress: Progress,
    /// The largest number of committed entries that a leader has told this node.
    pub(crate) n_committed: watch::Sender<u64>,
    /// True while committed entries take too long to reach the readers of this node.
    pub(crate) is_behind: watch::Sender<bool>,
}

/// The settings of the Raft library. The store elects leaders itself (`elections.rs`), and writes snapshots when the log has
/// grown (`compaction.rs`).
pub(crate) fn raft_config() -> Config {
    let lease = LEASE.as_millis() as u64;
    Config {
        cluster_name: "rollcall".into(),
        election_timeout_min: lease - 1,
        election_timeout_max: lease,
        heartbeat_interval: MESSAGE_LIMIT,
        install_snapshot_timeout: INSTALL_LIMIT,
        snapshot_max_chunk_size: SNAPSHOT_PIECE,
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: KEPT_ENTRIES,
        enable_heartbeat: false,
        enable_elect: false,
        ..Config::default()
    }
}

impl Group {
    pub(crate) fn new(
        (address, listed): (String, Arc<watch::Sender<Listed>>),
        (identity, raft, log): (Arc<Identity>, Raft, RaftLog),
        replication: Replication,
        saved_levels: SavedLevels,
    ) -> Group {
        Group {
            address,
            identity,
            raft,
            n_at_start: log.last().map_or(0, |last| last.index + 1),
            log,
            state: replication.state,
            peers: replication.peers,
            saved_levels,
            listed,
            snapshots_in: SnapshotsIn::default(),
            trouble: replication.trouble,
            has_joined: tokio::sync::Mutex::new(false),
            heard: Mutex::new(Instant::now()),
            has_asked: AtomicBool::new(false),
            leaving: replication.leaving,
            is_successor: AtomicBool::new(false),
            progress: replication.progress,
            n_committed: watch::Sender::new(0),
            is_behind: watch::Sender::new(false),
        }
    }

    /// The number of this node.
    pub(crate) fn id(&self) -> NodeId {
        self.identity.id()
    }

    /// The current state of the library.
    pub(crate) fn metrics(&self) -> Metrics {
        self.raft.metrics().borrow().clone()
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.raft.metrics().borrow().state == ServerState::Leader
    }

    /// The term in which this node leads, while a majority follows it.
    pub(crate) fn led_term(&self) -> Option<u64> {
        let term = self.raft.metrics().borrow().current_term;
        (self.is_leader() && self.leader().is_some()).then_some(term)
    }

    /// Completes when this node leads, or the Raft library has ended.
    pub(crate) async fn leading(&self) {
        let mut server = self.raft.server_metrics();
        let _ = server
            .wait_for(|server| server.state == ServerState::Leader)
            .await;
    }

    /// True while this node must not lead.
    pub(crate) fn is_leaving(&self) -> bool {
        self.leaving.load(Ordering::Relaxed) > 0
    }

    /// The leader, if this node hears one that a majority follows. The library remembers a dead one for ever.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        let leader = self.raft.metrics().borrow().current_leader;
        leader.filter(|_| self.silence() < LOST && self.trouble.stopped().is_none())
    }

    /// Asks the leader. Stops waiting when another member leads, because the former leader may never answer.
    pub(crate) async fn ask_leader(
        &self,
        leader: NodeId,
        question: Question,
        limit: Duration,
    ) -> Result<Answer, AskError> {
        let mut state = self.raft.server_metrics();
        tokio::select! {
            biased;
            answer = self.peers.ask(leader, question, limit) => answer,
            _ = state.wait_for(|state| state.current_leader.is_some_and(|now| now != leader)) => Ok(Answer::NotLeader),
        }
    }

    /// True when a majority of the voters has answered a moment ago.
    pub(crate) fn sees_majority(&self) -> bool {
        let seen = self.peers.seen().into_values();
        let here = seen.filter(Seen::is_present).map(|seen| seen.hello.id);
        let here: Vec<NodeId> = here.chain([self.id()]).collect();
        is_quorum(self.metrics().membership_config.membership(), &here)
    }

    /// The addresses of the members that answer, but belong to another group than this node.
    pub(crate) fn members_of_other_groups(&self) -> Vec<String> {
        if self.log.is_pristine() {
            return Vec::new();
        }
        let mut seen = self.peers.seen();
        seen.retain(|_, seen| {
            seen.is_present() && !seen.hello.is_new && seen.hello.group != self.identity.group()
        });
        seen.into_keys().collect()
    }

    /// True when this node hears no leader and no majority of the members. Then waiting does not help.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.leader().is_none() && !self.sees_majority()
    }

    /// The error for what needs a leader, with the reason why there is none.
    pub(crate) fn no_leader(&self) -> StoreError {
        let reason = self.trouble.all().into_iter().next();
        let reason = reason.unwrap_or_else(|| match self.sees_majority() {
            true => "the members have not elected one, or it is too slow".into(),
            false => "a majority of the members does not answer".into(),
        });
        StoreError::NoLeader(reason)
    }

    /// The last known address of a member.
    pub(crate) fn address_of(&self, id: NodeId) -> Option<String> {
        let in_log = || {
            let metrics = self.metrics();
            let node = metrics.membership_config.membership().get_node(&id).cloned();
            node.map(|node| node.addr)
        };
        self.peers.address_of(id).or_else(in_log)
    }

    /// Notes a sign of life of the leader.
    pub(crate) fn hear_leader(&self) {
        *self.heard.lock() = Instant::now();
        self.is_successor.store(false, Ordering::Relaxed);
    }

    /// Time since the last sign of life of the leader.
    pub(crate) fn silence(&self) -> Duration {
        self.heard.lock().elapsed()
    }

    /// What this node says about itself.
    pub(crate) fn hello(&self) -> Hello {
        let metrics = self.raft.metrics();
        let members = metrics
            .borrow()
            .membership_config
            .nodes()
            .map(|(id, _)| *id)
            .collect();
        Hello {
            id: self.id(),
            address: self.address.clone(),
            // Read in this order: the group of a node that is not new never changes.
            is_new: self.log.is_pristine(),
            group: self.identity.group(),
            members,
            listed: self.listed.borrow().members.iter().cloned().collect(),
            level: command_levels::KNOWN,
        }
    }

    /// The level of commands that each other member of the group has said last. Lacks members that were never heard.
    pub(crate) fn levels(&self) -> Levels {
        let mut levels = self.saved_levels.get();
        let seen = self.peers.seen().into_values();
        levels.extend(seen.map(|seen| (seen.hello.id, seen.hello.level)));
        let members = self.metrics().membership_config;
        levels.retain(|id, _| *id != self.id() && members.membership().get_node(id).is_some());
        levels
    }

    /// Refuses commands of a level that a member of the group may not know.
    pub(crate) fn check_level(&self, level: u8) -> Result<(), StoreError> {
        if level <= command_levels::FIRST {
            return Ok(());
        }
        let (members, levels) = (self.metrics().membership_config, self.levels());
        if members.membership().get_node(&self.id()).is_none() {
            return Err(self.no_leader());
        }
        let older: Vec<_> = members
            .nodes()
            .filter(|(id, _)| **id != self.id() && levels.get(id).is_none_or(|known| *known < level))
            .map(|(_, node)| node.addr.clone())
            .collect();
        match older.is_empty() {
            true => Ok(()),
            false => Err(StoreError::OlderMembers(older)),
        }
    }
}

/// True when these members are a majority of the voters. During a change of the voters, of the old and of the new ones.
pub(crate) fn is_quorum(membership: &Membership, members: &[NodeId]) -> bool {
    let mut configs = membership.get_joint_config().iter();
    configs.all(|voters| voters.iter().filter(|id| members.contains(id)).count() > voters.len() / 2)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn a_change_of_the_voters_needs_a_majority_of_the_old_and_of_the_new_ones() {
        let voters = |ids: &[NodeId]| ids.iter().copied().collect::<BTreeSet<_>>();
        let joint = Membership::new(vec![voters(&[1, 2, 3]), voters(&[3, 4])], BTreeMap::new());
        for (members, expected) in [
            (&[1, 2, 3][..], false),
            (&[1, 3, 4], true),
            (&[3, 4], false),
            (&[1, 2, 3, 4], true),
        ] {
            assert_eq!(is_quorum(&joint, members), expected, "{members:?}");
        }
        let two = Membership::new(vec![voters(&[1, 2])], BTreeMap::new());
        assert!(!is_quorum(&two, &[1]), "half is no majority");
    }
}
