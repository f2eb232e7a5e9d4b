//! What members send each other about the store. `formats.txt` has the bytes of each released version: members of two
//! adjacent versions work together, so new variants and fields go to the end.

use bytes::Bytes;
use openraft::raft::{AppendEntriesRequest, VoteResponse};
use serde::{Deserialize, Deserializer, Serialize};

use crate::appendix::is_default;
use crate::digests::Digests;
use crate::identity::GroupId;
use crate::parts::{Outcome, users};
use crate::raft_types::{NodeId, Piece, Position, StoredMembership, Types, Vote, Write};
use crate::tables::{DeserializeError, SerializeError};

/// Version of the messages. The first byte of each one.
const VERSION: u8 = 1;

/// A request with its sender.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Envelope {
    pub(crate) from: NodeId,
    /// The member that must answer. `None`: whoever has the address.
    pub(crate) to: Option<NodeId>,
    pub(crate) group: Option<GroupId>,
    pub(crate) request: RpcRequest,
    /// The name of the sender's cluster.
    #[serde(with = "crate::appendix", skip_serializing_if = "is_default")]
    pub(crate) cluster: String,
}

/// A request from one member to another.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum RpcRequest {
    /// Who are you?
    Hello(Hello),
    /// Do you promise to join the group that I am bootstrapping?
    Bootstrap(GroupId),
    /// A pre-vote: would you vote for me? Has the position of the sender's last entry.
    PreVote(Option<Position>),
    /// Do you vote for me? Has the position of the sender's last entry.
    Vote(Vote, Option<Position>),
    /// Entries of the leader, or its heartbeat.
    Append(AppendEntriesRequest<Types>),
    /// A piece of a snapshot.
    Snapshot(SnapshotPiece),
    /// Writes for the leader.
    Writes(Vec<Write>),
    /// A piece of a large write for the leader.
    Piece(Piece),
    /// The leader leaves: elect another one.
    Leaving,
    /// Remove this member from the group.
    Remove(NodeId),
    /// How many entries are committed?
    Committed,
    /// Which rows about users follow the first `skip`, if your version is above `known`?
    Users { known: u64, skip: u64 },
    /// What are your newest digests?
    Replica,
}

/// A piece of the file of a snapshot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SnapshotPiece {
    pub(crate) vote: Vote,
    /// The last entry that the snapshot has.
    pub(crate) position: Option<Position>,
    pub(crate) membership: StoredMembership,
    /// Tells the pieces of one snapshot from those of another.
    pub(crate) snapshot_id: String,
    pub(crate) offset: u64,
    #[serde(with = "crate::as_bytes")]
    pub(crate) data: Bytes,
    /// True for the last piece.
    pub(crate) done: bool,
}

/// What a member has done with entries or a heartbeat.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Appended {
    /// It has all that was sent.
    All,
    /// It has the entries up to this one.
    UpTo(Option<Position>),
    /// It lacks the entry before them.
    Conflict,
    /// It follows a later leader.
    HigherVote(Vote),
}

/// The response to a request.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum RpcResponse {
    Hello(Hello),
    Yes,
    No,
    Vote(VoteResponse<Types>),
    Append(Appended),
    /// The current vote of the receiver of a snapshot.
    Snapshot(Vote),
    /// The number of entries up to the writes, and their outcomes.
    Written(u64, Vec<Outcome>),
    /// The request is for the leader, and this member is not the leader.
    NotLeader,
    /// The request is refused, with the reason in plain words.
    Refused(String),
    /// The number of committed entries.
    Committed(u64),
    /// The version of the rows about users, and some of the rows.
    Users(u64, Vec<users::Row>),
    Replica(Replica),
}

/// What a member says about its replica.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Replica {
    /// `None` until its process has applied a checkpoint.
    pub(crate) digests: Option<Digests>,
    /// Its vote, if it is the leader.
    pub(crate) leads_with: Option<Vote>,
    /// The length of its log, with the entries that were compacted.
    pub(crate) n_entries: u64,
}

impl RpcResponse {
    /// The refusal for this reason.
    pub(crate) fn refused(reason: impl ToString) -> RpcResponse {
        RpcResponse::Refused(reason.to_string())
    }
}

/// What a member says about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Hello {
    pub(crate) id: NodeId,
    /// The address at which members reach the sender.
    pub(crate) address: String,
    pub(crate) group: Option<GroupId>,
    /// True when the sender has never taken part in a group.
    pub(crate) is_new: bool,
    /// The members of the sender's group, as far as the sender knows.
    pub(crate) members: Vec<NodeId>,
    /// The addresses in the sender's list of members.
    pub(crate) listed: Vec<String>,
    /// The highest level of commands that the sender can apply. Old releases end their introduction before this field or the
    /// next. It is still read, so that they can be refused by name.
    #[serde(deserialize_with = "level_or_zero", skip_serializing_if = "is_default")]
    pub(crate) level: u8,
    #[serde(with = "crate::appendix", skip_serializing_if = "is_default")]
    pub(crate) details: Box<Details>,
}

impl Hello {
    /// True when the sender's list has this address.
    pub(crate) fn lists(&self, address: &str) -> bool {
        self.listed.iter().any(|listed| listed == address)
    }

    pub(crate) fn intent(&self) -> &Intent {
        &self.details.standing.intent
    }
}

/// What a member says about its identity, its leader and the receiver.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Details {
    /// The name of the sender's cluster.
    pub(crate) cluster: String,
    pub(crate) identity_state: IdentityState,
    /// The leader that the sender hears.
    pub(crate) leader: Option<NodeId>,
    /// The address at which the sender accepts the receiver's id, if that is not the receiver's.
    pub(crate) expects_at: Option<String>,
    /// True when the sender's membership has another id at the receiver's address.
    pub(crate) knows_predecessor: bool,
    /// Number of the sender's writes and probes in a row that its leader has not answered.
    pub(crate) n_lost_to_leader: u8,
    #[serde(with = "crate::appendix", skip_serializing_if = "is_default")]
    pub(crate) standing: Standing,
}

/// What a member can do for the group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Standing {
    /// The bytes that the sender's store can use on its disk. `None` if its system does not say.
    pub(crate) usable_space: Option<u64>,
    /// The default from members below [`seats::LEVEL`](crate::policy::seats::LEVEL).
    #[serde(with = "crate::appendix", skip_serializing_if = "is_default")]
    pub(crate) intent: Intent,
}

/// What decides who votes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Intent {
    /// See [`Settings::expected_members`](crate::Settings::expected_members).
    pub(crate) expected_members: Option<usize>,
    /// See [`ConfiguredMembers::is_binding`](crate::ConfiguredMembers::is_binding).
    pub(crate) has_binding_list: bool,
    /// True when the sender has the log up to its own joining, and does not lag.
    pub(crate) is_current: bool,
    /// True from the beginning of the sender's graceful shutdown.
    pub(crate) is_stopping: bool,
    /// True from when the sender knows of a change of the voters until it knows that the last entry for it is committed.
    pub(crate) is_changing: bool,
}

/// Whether a process is the member that its data directory names. The texts are addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum IdentityState {
    /// It has a new address, and looks for an original at the old one.
    #[default]
    Checking,
    /// Its membership has no other address for it.
    Original,
    /// It has found no original at its old address.
    MovedFrom(String),
    /// It runs on a copy of a data directory, and has found the original running.
    CloneOf(String),
    /// It lists another process that claims its id, and that one lists it.
    RivalOf(String),
}

impl IdentityState {
    /// True when the process must neither vote, lead nor write.
    pub(crate) fn is_suspended(&self) -> bool {
        !matches!(self, IdentityState::Original | IdentityState::MovedFrom(_))
    }
}

fn level_or_zero<'de, D: Deserializer<'de>>(rest: D) -> Result<u8, D::Error> {
    Ok(u8::deserialize(rest).unwrap_or(0))
}

/// Reason why bytes are no message.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DecodeError {
    #[error(transparent)]
    Malformed(DeserializeError),
    #[error("the message has version {0}, this member reads version {VERSION}")]
    OtherVersion(u8),
    #[error("the message is empty")]
    Empty,
}

/// The bytes of a message.
pub(crate) fn encode(message: &impl Serialize) -> Result<Bytes, SerializeError> {
    let mut bytes = vec![VERSION];
    postcard::to_extend(message, &mut bytes)?;
    Ok(bytes.into())
}

/// Reads a message.
pub(crate) fn decode<T: for<'a> Deserialize<'a>>(bytes: &[u8]) -> Result<T, DecodeError> {
    match bytes.split_first() {
        Some((&VERSION, body)) => postcard::from_bytes(body).map_err(DecodeError::Malformed),
        Some((version, _)) => Err(DecodeError::OtherVersion(*version)),
        None => Err(DecodeError::Empty),
    }
}
