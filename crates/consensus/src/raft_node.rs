//! This node as a member of the Raft group: what all tasks of the store share.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use openraft::async_runtime::WatchReceiver;
use openraft::{Config, ServerState, SnapshotPolicy};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

use crate::command_levels::{self, Levels, SavedLevels};
use crate::configured_members::ConfiguredMembers;
use crate::disk_budget::{Allowance, DiskMeasurement};
use crate::error::StoreError;
use crate::heartbeat_gaps::HeartbeatGaps;
use crate::identity::Identity;
use crate::local_faults::LocalFaults;
use crate::log::RaftLog;
use crate::lost_messages::LostMessages;
use crate::messages::{Details, Hello, IdentityState, Intent, RpcRequest, RpcResponse, Standing};
use crate::policy::admission::Receiver;
use crate::policy::bootstrap::Holders;
use crate::policy::elections::is_quorum;
use crate::policy::view::View;
use crate::problem::StoreProblem;
use crate::progress::Progress;
use crate::raft_peers::{AskError, RaftPeers};
use crate::raft_types::{Metrics, NodeId, StoredMembership, address_in};
use crate::replication::{HEARTBEAT_INTERVAL, Replication};
use crate::settings::Settings;
use crate::snapshots_in::SnapshotsIn;
use crate::state::{Raft, RaftState};
use crate::verdicts::Verdicts;

/// Time without the leader after which a member may vote for another one. openraft refuses votes for this time, and the
/// leader takes writes only while a majority has answered a message of this time.
pub(crate) const LEADER_LEASE: Duration = Duration::from_millis(500);
/// Silence of the leader after which there is none. Members elect another one in less time.
const LEADER_TIMEOUT: Duration = Duration::from_secs(2);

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

/// The openraft instance of this node, and the state that all tasks of the store share.
pub(crate) struct RaftNode {
    pub(crate) address: String,
    pub(crate) identity: Arc<Identity>,
    pub(crate) raft: Raft,
    pub(crate) log: RaftLog,
    /// Number of entries in the log when this process began.
    pub(crate) n_at_start: u64,
    /// The membership in the files when this process began.
    membership_at_start: Arc<StoredMembership>,
    /// When this process has opened its files.
    pub(crate) began: Instant,
    /// See [`Settings::expected_members`].
    pub(crate) expected_members: Option<usize>,
    /// See [`Settings::list_lag`].
    pub(crate) list_lag: Duration,
    /// The nodes with a store that this one has heard of while it was empty.
    pub(crate) holders: Mutex<Holders>,
    /// A store in the data directory that no member reads.
    pub(crate) unread_store: Option<PathBuf>,
    pub(crate) state: RaftState,
    pub(crate) peers: RaftPeers,
    pub(crate) saved_levels: SavedLevels,
    pub(crate) listed: Arc<ArcSwap<ConfiguredMembers>>,
    pub(crate) snapshots_in: SnapshotsIn,
    pub(crate) faults: LocalFaults,
    /// True when openraft has begun to work for the group of this node, which then never changes. Held while the node
    /// decides to which group it belongs.
    pub(crate) has_joined: tokio::sync::Mutex<bool>,
    /// Held during a change of the members, which takes several entries.
    pub(crate) changing_members: tokio::sync::Mutex<()>,
    /// When the leader was last heard. At the leader: when a majority has last followed it.
    heard: Mutex<Instant>,
    pub(crate) heartbeat_gaps: Mutex<HeartbeatGaps>,
    /// True when this node has once asked all members who they are.
    pub(crate) has_asked: AtomicBool,
    /// True from the beginning of a graceful shutdown.
    pub(crate) is_stopping: AtomicBool,
    /// True from when this leader has chosen other voters until its attempt to set them ends.
    pub(crate) has_chosen_voters: AtomicBool,
    /// Wakes the task that changes the members, because one waits for that to stop.
    pub(crate) member_stops: Notify,
    /// Number of reasons why this node must not lead now.
    pub(crate) leaving: Arc<AtomicU32>,
    /// True while this leader takes no writes, so that its successor can get the whole log.
    pub(crate) is_draining: AtomicBool,
    /// True when the leader has told this node that it leaves, and was not heard since.
    pub(crate) is_successor: AtomicBool,
    /// When this node has last stepped down as the leader.
    pub(crate) stepped_down: Mutex<Option<Instant>>,
    /// The writes and probes in a row that the leader has not answered.
    pub(crate) lost_to_leader: LostMessages,
    /// The progress of the other members, while this node leads.
    pub(crate) progress: Progress,
    /// The largest number of committed entries that a leader has told this node.
    pub(crate) n_committed: watch::Sender<u64>,
    /// True while committed entries take too long to reach the readers of this node.
    pub(crate) is_behind: watch::Sender<bool>,
    pub(crate) verdicts: Verdicts,
    pub(crate) disk: Mutex<DiskMeasurement>,
    /// What the last measurement allows to stay, if that is less than there is.
    pub(crate) allowance: watch::Sender<Option<Allowance>>,
}

/// The settings of openraft. The store elects leaders itself (`elections.rs`), and compacts the log when it has
/// grown (`compaction.rs`).
pub(crate) fn raft_config() -> Config {
    let lease = LEADER_LEASE.as_millis() as u64;
    Config {
        cluster_name: "rollcall".into(),
        election_timeout_min: lease - 1,
        election_timeout_max: lease,
        heartbeat_interval: HEARTBEAT_INTERVAL.as_millis() as u64,
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: u64::MAX,
        enable_heartbeat: false,
        enable_elect: false,
        // A member may come back with an old copy of its disk. The leader must send its entries again, and not panic.
        allow_log_reversion: Some(true),
        ..Config::default()
    }
}

/// What a node has opened or read from its disk at the start.
pub(crate) struct StoredParts {
    pub identity: Arc<Identity>,
    pub log: RaftLog,
    pub saved_levels: SavedLevels,
    pub membership_at_start: StoredMembership,
}

impl RaftNode {
    pub(crate) fn new(
        settings: &Settings,
        listed: Arc<ArcSwap<ConfiguredMembers>>,
        unread_store: Option<PathBuf>,
        raft: Raft,
        replication: Replication,
        stored: StoredParts,
    ) -> RaftNode {
        let StoredParts {
            identity,
            log,
            saved_levels,
            membership_at_start,
        } = stored;
        RaftNode {
            address: settings.address.clone(),
            identity,
            raft,
            n_at_start: log.last().map_or(0, |last| last.index + 1),
            membership_at_start: Arc::new(membership_at_start),
            began: Instant::now(),
            expected_members: settings.expected_members,
            list_lag: settings.list_lag,
            holders: Mutex::default(),
            unread_store,
            log,
            state: replication.state,
            peers: replication.peers,
            saved_levels,
            listed,
            snapshots_in: SnapshotsIn::default(),
            faults: replication.faults,
            has_joined: tokio::sync::Mutex::new(false),
            changing_members: tokio::sync::Mutex::default(),
            heard: Mutex::new(Instant::now()),
            heartbeat_gaps: Mutex::default(),
            has_asked: AtomicBool::new(false),
            is_stopping: AtomicBool::new(false),
            has_chosen_voters: AtomicBool::new(false),
            member_stops: Notify::new(),
            leaving: replication.leaving,
            is_draining: AtomicBool::new(false),
            is_successor: AtomicBool::new(false),
            stepped_down: Mutex::new(None),
            lost_to_leader: LostMessages::default(),
            progress: replication.progress,
            n_committed: watch::Sender::new(0),
            is_behind: watch::Sender::new(false),
            verdicts: Verdicts::default(),
            disk: Mutex::default(),
            allowance: watch::Sender::default(),
        }
    }

    /// The number of this node.
    pub(crate) fn id(&self) -> NodeId {
        self.identity.id()
    }

    /// The current state of openraft.
    pub(crate) fn metrics(&self) -> Metrics {
        self.raft.metrics().borrow_watched().clone()
    }

    /// The newest membership in the log. Right after the start, openraft has not reported it yet.
    pub(crate) fn membership(&self) -> Arc<StoredMembership> {
        let reported = self.raft.metrics().borrow_watched().membership_config.clone();
        match reported.log_id() {
            Some(_) => reported,
            None => self.membership_at_start.clone(),
        }
    }

    /// Calls `judge` with what this node needs to decide who belongs.
    pub(crate) fn as_receiver(&self, judge: impl FnOnce(Receiver<'_>)) {
        let listed = self.listed.load().members.clone();
        judge(Receiver {
            id: self.id(),
            address: &self.address,
            cluster: self.peers.cluster(),
            listed: &listed,
            membership: self.membership().membership(),
            has_asked: self.has_asked.load(Ordering::Relaxed),
        });
    }

    /// What this node knows about the group and the nodes that answer.
    pub(crate) fn view(&self) -> View {
        self.view_with(self.peers.present())
    }

    /// The same if only these other nodes answer.
    pub(crate) fn view_with(&self, mut others: Vec<Hello>) -> View {
        others.retain(|other| !self.is_of_other_group(other));
        let (membership, listed) = (self.membership(), self.listed.load().as_ref().clone());
        View::new(self.hello(None), others, membership.membership().clone(), listed)
    }

    /// What this node says about itself, to the node with this id and address if these are known.
    pub(crate) fn hello(&self, to: Option<(NodeId, &str)>) -> Hello {
        let (membership, listed, leader) = (self.membership(), self.listed.load(), self.leader());
        let intent = Intent {
            expected_members: self.expected_members,
            has_binding_list: listed.is_binding,
            is_current: membership.membership().get_node(&self.id()).is_some() && !*self.is_behind.borrow(),
            is_stopping: self.is_stopping.load(Ordering::SeqCst),
            is_changing: self.is_changing_voters(),
        };
        let usable_space = self.disk.lock().budget.map(|budget| budget.disk.usable);
        let details = Details {
            cluster: self.peers.cluster().into(),
            identity_state: self.peers.identity_state(),
            leader,
            expects_at: to
                .and_then(|(id, address)| self.address_of(id).filter(|accepted| accepted != address)),
            knows_predecessor: to.is_some_and(|(id, address)| {
                membership
                    .nodes()
                    .any(|(other, member)| *other != id && member.addr == address)
            }),
            n_lost_to_leader: leader.map_or(0, |leader| self.lost_to_leader.count(leader)),
            standing: Standing { usable_space, intent },
        };
        Hello {
            id: self.id(),
            address: self.address.clone(),
            // Read in this order: the group of a node that is not new never changes.
            is_new: self.log.is_pristine(),
            group: self.identity.group(),
            members: membership.nodes().map(|(id, _)| *id).collect(),
            listed: listed.newest().iter().cloned().collect(),
            level: command_levels::KNOWN,
            details: Box::new(details),
        }
    }

    fn is_changing_voters(&self) -> bool {
        let (is_decided, metrics) = (self.has_chosen_voters.load(Ordering::SeqCst), self.raft.metrics());
        let metrics = metrics.borrow_watched();
        let [newest, committed] = [&metrics.membership_config, &metrics.committed_membership_config]
            .map(|stored| stored.membership().get_joint_config());
        is_decided || newest.len() > 1 || newest != committed
    }

    /// Why this process neither votes, leads nor writes, with the remedy. `None`: it takes part.
    pub(crate) fn why_suspended(&self) -> Option<String> {
        let own = &self.address;
        let dir = self.state.dir().display();
        match self.peers.identity_state() {
            IdentityState::Original | IdentityState::MovedFrom(_) => {
                self.log_conflict().map(|problem| problem.to_string())
            }
            IdentityState::Checking => {
                Some(format!("{own} has a new address, and checks that it is no copy"))
            }
            IdentityState::CloneOf(original) => Some(format!(
                "{own} runs on a copy of the data directory of {original}, so it neither votes nor takes writes. Stop it, move \
                 its folder {dir} away, and start it. If it is to replace {original}, stop that node for good and restart \
                 {own} instead"
            )),
            IdentityState::RivalOf(rival) => Some(format!(
                "{own} and {rival} run on copies of one data directory, so both refuse writes. Decide whose data stay. If \
                 those of {rival}: run `rollcall backup FILE` at {own}, stop it, move its folder {dir} away, and \
                 start it. Otherwise do the same at {rival}"
            )),
        }
    }

    /// Says so if this node has applied entries that a leader lacks.
    pub(crate) fn log_conflict(&self) -> Option<StoreProblem> {
        self.peers.has_log_conflict().then(|| StoreProblem::LogConflict {
            own: self.address.clone(),
        })
    }

    /// Says so if the replica of this member differs.
    pub(crate) fn difference_from(&self, id: NodeId) -> Option<StoreProblem> {
        Some(StoreProblem::ReplicasDiffer {
            parts: self.verdicts.differing_parts(id)?,
            member: self.address_of(id)?,
            own: self.address.clone(),
        })
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.raft.metrics().borrow_watched().state == ServerState::Leader
    }

    /// True while the only member has not won its election. It has then acknowledged nothing since its start.
    pub(crate) fn is_unelected_single(&self) -> bool {
        let is_single = self.membership().nodes().map(|(id, _)| *id).eq([self.id()]);
        is_single && !self.is_leader() && self.faults.stopped().is_none() && !self.peers.is_suspended()
    }

    /// The term in which this node leads, while a majority follows it.
    pub(crate) fn led_term(&self) -> Option<u64> {
        let term = self.raft.metrics().borrow_watched().current_term;
        (self.is_leader() && self.leader().is_some()).then_some(term)
    }

    /// Completes when this node leads, or openraft has ended.
    pub(crate) async fn leading(&self) {
        let mut server = self.raft.server_metrics();
        let _ = server
            .wait_until(|server| server.state == ServerState::Leader)
            .await;
    }

    /// False while another process may have the id of this one. A sole voter needs nobody's consent to a new entry, so it asks
    /// the listed nodes first.
    pub(crate) fn may_append(&self) -> bool {
        self.has_asked.load(Ordering::Relaxed) && !self.peers.is_suspended()
    }

    /// True while this node must not lead.
    pub(crate) fn is_leaving(&self) -> bool {
        self.leaving.load(Ordering::Relaxed) > 0
    }

    /// The leader, if this node hears one that a majority follows. openraft remembers a dead one for ever.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        let leader = self.raft.metrics().borrow_watched().current_leader;
        leader.filter(|_| {
            self.silence() < LEADER_TIMEOUT && self.faults.stopped().is_none() && !self.peers.is_suspended()
        })
    }

    /// Asks the leader. Stops waiting when another member leads, because the former leader may never answer.
    pub(crate) async fn ask_leader(
        &self,
        leader: NodeId,
        request: RpcRequest,
        limit: Duration,
    ) -> Result<RpcResponse, AskError> {
        let mut state = self.raft.server_metrics();
        tokio::select! {
            biased;
            response = self.peers.ask(leader, request, limit) => response,
            _ = state.wait_until(|state| state.current_leader.is_some_and(|now| now != leader)) => Ok(RpcResponse::NotLeader),
        }
    }

    /// True when a majority of the voters has answered a moment ago.
    pub(crate) fn sees_majority(&self) -> bool {
        let here = self.peers.present().into_iter().map(|hello| hello.id);
        let here: Vec<NodeId> = here.chain([self.id()]).collect();
        is_quorum(self.metrics().membership_config.membership(), &here)
    }

    /// The listed nodes that answer, but belong to another group than this node.
    pub(crate) fn members_of_other_groups(&self) -> Vec<Hello> {
        let mut present = self.peers.present();
        present.retain(|other| self.is_of_other_group(other));
        present
    }

    /// True when this node and the other one have each a store of their own.
    pub(crate) fn is_of_other_group(&self, other: &Hello) -> bool {
        !self.log.is_pristine() && !other.is_new && other.group != self.identity.group()
    }

    /// True when a node has got the address of a member, and does not list this node. Its data were never this cluster's.
    pub(crate) fn has_reused_address(&self, other: &Hello) -> bool {
        !other.lists(&self.address)
            && self
                .membership()
                .nodes()
                .any(|(_, member)| member.addr == other.address)
    }

    /// True when this node hears no leader and no majority of the members. Then waiting does not help.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.has_asked.load(Ordering::Relaxed) && self.leader().is_none() && !self.sees_majority()
    }

    /// The error for what needs a leader, with the reason why there is none.
    pub(crate) fn no_leader(&self) -> StoreError {
        let reason = self
            .why_suspended()
            .or_else(|| self.faults.all().into_iter().next());
        let reason = reason.unwrap_or_else(|| match self.sees_majority() {
            true => "the members have not elected one, or it is too slow".into(),
            false => "a majority of the members does not answer".into(),
        });
        StoreError::NoLeader(reason)
    }

    /// The accepted address of a member.
    pub(crate) fn address_of(&self, id: NodeId) -> Option<String> {
        let in_log = || address_in(self.membership().membership(), id).map(String::from);
        self.peers.address_of(id).or_else(in_log)
    }

    /// Notes a sign of life of the leader.
    pub(crate) fn hear_leader(&self) {
        *self.heard.lock() = Instant::now();
        self.is_successor.store(false, Ordering::Relaxed);
    }

    /// Notes a heartbeat or entries of the leader of `term`.
    pub(crate) fn hear_heartbeat(&self, term: u64) {
        self.hear_leader();
        self.heartbeat_gaps.lock().note(term, Instant::now());
    }

    /// Time since the last sign of life of the leader.
    pub(crate) fn silence(&self) -> Duration {
        self.heard.lock().elapsed()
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
        if level <= command_levels::OLDEST {
            return Ok(());
        }
        let (members, levels) = (self.metrics().membership_config, self.levels());
        let is_clone = matches!(
            self.peers.identity_state(),
            IdentityState::CloneOf(_) | IdentityState::RivalOf(_)
        );
        if is_clone || members.membership().get_node(&self.id()).is_none() {
            return Err(self.no_leader());
        }
        let older: Vec<_> = members
            .nodes()
            .filter(|(id, _)| **id != self.id() && levels.get(id).is_none_or(|known| *known < level))
            .map(|(_, member)| member.addr.clone())
            .collect();
        match older.is_empty() {
            true => Ok(()),
            false => Err(StoreError::OlderMembers(older)),
        }
    }
}
