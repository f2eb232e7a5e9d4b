//! What can be wrong with the store. Code decides by the kind and the member of a problem, and only people read its text.

use std::collections::BTreeSet;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::error::{DiskShortage, OldRelease};
use crate::parts::Part;

/// The line of the log for each problem of the kind [`StoreProblemKind::Diverged`].
pub(crate) const DIVERGED: &str = "the replicas of the store have diverged";

/// A problem of the store, as one node sees it. `own` is the address of that node, `dir` its folder of the store, and
/// `member` the address of the node that the problem is about.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the message of each variant describes it")]
pub enum StoreProblem {
    /// A fault of this node that concerns no other member, such as an error of its disk.
    #[error("{0}")]
    Local(String),
    #[error("this node is behind the leader, so its persistent data are old")]
    Behind,
    #[error("this node is no member of the group any more")]
    Removed,
    #[error("this node hears no leader, so it cannot change persistent data")]
    NoLeader,
    #[error("this node hears no majority of the members. Persistent data can change only if the leader does")]
    NoQuorum,
    #[error(
        "too many members have lost their data, so this store can never change again. Begin a new one with the data of this \
         node: run `rollcall backup FILE` here, restart all nodes with awaits_import = true, stop this node, move \
         its directory {dir} away, start it, and run `rollcall restore --merge --with-credentials --enable-webhooks FILE` and `rollcall config complete`"
    )]
    QuorumLostAtVoter { dir: PathBuf },
    #[error(
        "too many members have lost their data, so this store can never change again. This node has no vote, and may lack \
         data. When the data of a member that votes are saved, stop this node, move its directory {dir} away, and start it"
    )]
    QuorumLostAtLearner { dir: PathBuf },
    #[error("{member} does not answer")]
    Silent { member: String },
    #[error("{member} has come back without its data")]
    Wiped { member: String },
    #[error(
        "{member} answers, but cannot reach this node. Check the way from there to the peer port of {own}"
    )]
    OneWayLink { member: String, own: String },
    #[error(
        "{member} answers, but makes no progress: {reason}. See `rollcall store` and the log there, and check the link to it"
    )]
    Stalled { member: String, reason: String },
    #[error(
        "this node hears the leader {member}, but large messages to it are lost, so writes fail here. Check the MTU and the \
         bandwidth of the link"
    )]
    LeaderUnreachable { member: String },
    #[error(
        "{member} is a member's address, but the node there has a store and a member list of its own. If another cluster has \
         got the address, take it off the member lists of this one. Otherwise correct the list there"
    )]
    ReusedAddress { member: String },
    #[error(
        "{member} belongs to another group, and has other persistent data. Decide which group stays. At each node of the \
         other one, run `rollcall backup FILE`, stop the node, move its directory of the store away, and start it"
    )]
    OtherGroup { member: String },
    #[error("{member} {reason}, and takes no part in the store. {remedy}")]
    Rejected {
        member: String,
        reason: String,
        remedy: &'static str,
    },
    #[error(
        "{member} expects the id of {own} at {expected}, and refuses its messages. If the node has moved, correct the member \
         list of {member}. If another one runs at {expected}, stop {own}, move its folder {dir} away, and start it"
    )]
    ExpectedElsewhere {
        member: String,
        own: String,
        expected: String,
        dir: PathBuf,
    },
    #[error(
        "{member} does not list {own}, so they share no store. Give all nodes of a cluster the same member list"
    )]
    NotListed { member: String, own: String },
    #[error(
        "the member list of {} lacks {voter}, which still votes: its removal waits for {}. Give all nodes the same list",
        .dropping.join(" and "),
        awaited(.keeping)
    )]
    RemovalPending {
        voter: String,
        dropping: Vec<String>,
        keeping: Vec<String>,
    },
    #[error(
        "{member} has other data than {own} in these parts of the store: {}. Save a backup at both, and follow \"The replicas \
         differ\" in docs/operate/recovery.md",
        .parts.iter().map(|part| part.name()).collect::<Vec<_>>().join(", ")
    )]
    ReplicasDiffer {
        member: String,
        own: String,
        parts: BTreeSet<Part>,
    },
    #[error(
        "{own} has writes that the leader lacks, as after a restore of old volumes, so it keeps its data and takes no part in the \
         store. Save a backup there, and follow \"The replicas differ\" in docs/operate/recovery.md"
    )]
    LogConflict { own: String },
    #[error(
        "{own} has a slow disk: its last fsyncs took 200 ms or more, so writes are slow, and an election may fail"
    )]
    SlowDisk { own: String },
    #[error(transparent)]
    NoSpace(DiskShortage),
    #[error(transparent)]
    OldRelease(OldRelease),
}

/// What a diagnosis needs to know of a [`StoreProblem`]. Members send each other the names of the variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum StoreProblemKind {
    /// Messages between the node and the member do not arrive.
    Unreachable,
    /// The node hears no leader.
    NoLeader,
    /// The replicas have different data.
    Diverged,
    /// The fsyncs of the node take long.
    SlowDisk,
    /// Anything else, and the kinds of later releases.
    #[serde(other)]
    Other,
}

impl StoreProblem {
    /// The kind, and the address of the member that the problem is about.
    pub fn classify(&self) -> (StoreProblemKind, Option<&str>) {
        use StoreProblemKind as Kind;
        match self {
            Self::NoLeader => (Kind::NoLeader, None),
            Self::ReplicasDiffer { member, .. } => (Kind::Diverged, Some(member)),
            Self::LogConflict { .. } => (Kind::Diverged, None),
            Self::SlowDisk { .. } => (Kind::SlowDisk, None),
            Self::Local(_)
            | Self::NoSpace(_)
            | Self::Behind
            | Self::Removed
            | Self::NoQuorum
            | Self::QuorumLostAtVoter { .. }
            | Self::QuorumLostAtLearner { .. } => (Kind::Other, None),
            Self::Silent { member }
            | Self::OneWayLink { member, .. }
            | Self::Stalled { member, .. }
            | Self::LeaderUnreachable { member } => (Kind::Unreachable, Some(member)),
            Self::Wiped { member }
            | Self::OldRelease(OldRelease(member))
            | Self::ReusedAddress { member }
            | Self::OtherGroup { member }
            | Self::Rejected { member, .. }
            | Self::ExpectedElsewhere { member, .. }
            | Self::NotListed { member, .. } => (Kind::Other, Some(member)),
            Self::RemovalPending { dropping, .. } => (Kind::Other, dropping.first().map(String::as_str)),
        }
    }
}

fn awaited(keeping: &[String]) -> String {
    match keeping {
        [] => "a leader that the others list, and until each member of its list answers and votes".into(),
        _ => format!("the list of {}", keeping.join(" and ")),
    }
}
