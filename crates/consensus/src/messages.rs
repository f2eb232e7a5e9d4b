//! What members send each other about the store. `formats.txt` has the bytes of each released version: members of two
//! adjacent versions work together, so new variants and fields go to the end.

use bytes::Bytes;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, VoteRequest, VoteResponse,
};
use serde::{Deserialize, Deserializer, Serialize};

use crate::command_levels::FIRST;
use crate::identity::GroupId;
use crate::parts::{Outcome, users};
use crate::raft_types::{NodeId, Piece, Position, Types, Vote, Write};

/// Version of the messages. The first byte of each one.
const VERSION: u8 = 1;

/// A question with its sender.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Envelope {
    pub(crate) from: NodeId,
    /// The member that must answer. `None`: whoever has the address.
    pub(crate) to: Option<NodeId>,
    pub(crate) group: Option<GroupId>,
    pub(crate) question: Question,
}

/// What a member asks another one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Question {
    /// Who are you?
    Hello(Hello),
    /// Do you join the group that I found?
    Found(GroupId),
    /// Would you vote for me? Has the position of the sender's last entry.
    Canvass(Option<Position>),
    /// Do you vote for me?
    Vote(VoteRequest<NodeId>),
    /// Entries of the leader, or its sign of life.
    Append(AppendEntriesRequest<Types>),
    /// A piece of a snapshot.
    Snapshot(InstallSnapshotRequest<Types>),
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
}

/// The answer to a question.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Answer {
    Hello(Hello),
    Yes,
    No,
    Vote(VoteResponse<NodeId>),
    Append(AppendEntriesResponse<NodeId>),
    /// The current vote of the receiver of a snapshot.
    Snapshot(Vote),
    /// The number of entries up to the writes, and their outcomes.
    Written(u64, Vec<Outcome>),
    /// The question is for the leader, and this member is not the leader.
    NotLeader,
    /// The question cannot be answered, in plain words.
    Refused(String),
    /// The number of committed entries.
    Committed(u64),
    /// The version of the rows about users, and some of the rows.
    Users(u64, Vec<users::Row>),
}

impl Answer {
    /// The refusal for this reason.
    pub(crate) fn refused(reason: impl ToString) -> Answer {
        Answer::Refused(reason.to_string())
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
    /// The highest level of commands that the sender can apply. It ends the message, because the first versions neither
    /// send nor read it.
    #[serde(deserialize_with = "level_or_first", skip_serializing_if = "is_first_level")]
    pub(crate) level: u8,
}

fn level_or_first<'de, D: Deserializer<'de>>(rest: D) -> Result<u8, D::Error> {
    Ok(u8::deserialize(rest).unwrap_or(FIRST))
}

fn is_first_level(level: &u8) -> bool {
    *level == FIRST
}

/// Reason why bytes are no message.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DecodeError {
    #[error(transparent)]
    Malformed(postcard::Error),
    #[error("the message has version {0}, this member reads version {VERSION}")]
    OtherVersion(u8),
    #[error("the message is empty")]
    Empty,
}

/// The bytes of a message.
pub(crate) fn encode(message: &impl Serialize) -> Result<Bytes, postcard::Error> {
    let bytes = postcard::to_extend(message, vec![VERSION])?;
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
