//! Proposals for changes of configurations. An approval closes one and makes its change, in one command.

mod apply;
pub mod closed;
mod forms;
#[cfg(test)]
pub(crate) mod tests;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;
use vec1::Vec1;

pub(in crate::parts) use self::apply::all as all_open;
pub use self::closed::{Change as ClosedChange, Command as ClosedCommand};
use crate::parts::configurations::rules::{Exemption, RuleViolation};
use crate::parts::configurations::{Author, Edit, Key};
use crate::parts::rollouts::Start;
use crate::parts::table_numbers::PROPOSAL_TEXTS;
use crate::tables::{ReadRows, RowChange, RowsError, full_key};

/// Largest number of open proposals of one author. It decides what commands do, so it is the same in all versions.
pub const MAX_PER_AUTHOR: usize = 20;
/// Largest number of files in the open proposals of all authors.
pub const MAX_PROPOSALS: usize = 1_000;

/// A proposal without its text. Its id is the number of the write that has opened it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposal {
    /// Its files, which are in one namespace.
    pub files: Vec1<ProposedFile>,
    /// The proven author.
    pub author: Author,
    /// If the author is a machine token: the user who has made it. The token may be gone before the approval.
    pub maker: Option<SmolStr>,
    /// When it was opened, in milliseconds since 1970.
    pub created: u64,
    /// A hash of the author, and of all that is proposed.
    pub digest: SmolStr,
}

/// The change of one configuration in a proposal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProposedFile {
    /// The configuration.
    pub key: Key,
    /// The version of the formal release that the author has seen; 0 for none.
    pub base: u64,
    /// The MD5 of that version, by which another cluster finds it after a restore.
    pub base_md5: Option<SmolStr>,
    /// True when the configuration is removed.
    pub removes: bool,
    /// Note, attributes and plan, as the writer has encoded them.
    pub details: String,
    /// The byte at which its content begins in the text of the proposal.
    pub start: usize,
}

impl Proposal {
    /// The change of this configuration.
    pub fn file(&self, key: &Key) -> Option<&ProposedFile> {
        self.files.iter().find(|file| file.key == *key)
    }

    /// Each file with its part of the text of the proposal. That of a removal is empty.
    pub fn contents<'a>(&'a self, text: &'a [u8]) -> impl Iterator<Item = (&'a ProposedFile, &'a [u8])> {
        let ends = self
            .files
            .iter()
            .skip(1)
            .map(|next| next.start)
            .chain([text.len()]);
        let files = self.files.iter().zip(ends);
        files.map(|(file, end)| (file, text.get(file.start..end).unwrap_or_default()))
    }
}

/// Who closes a proposal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Closing {
    /// The proposal.
    pub id: u64,
    /// Who; the default if nobody.
    pub by: Author,
    /// When, in milliseconds since 1970.
    pub time: u64,
    /// Why.
    pub remark: Option<SmolStr>,
}

/// How a proposal ends without an approval or a successor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Dismissal {
    /// A reviewer does not want it.
    Rejected,
    /// Its author does not want it.
    Withdrawn,
    /// It is too old.
    Expired,
}

/// What an approval does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Publishes or removes the formal releases, as one set.
    Edits(Vec1<Edit>),
    /// Starts a rollout.
    Rollout(Box<Start>),
}

impl Effect {
    /// One edit for each file of the proposal.
    pub fn edits(&self) -> &[Edit] {
        match self {
            Effect::Edits(edits) => edits,
            Effect::Rollout(start) => &start.edits,
        }
    }
}

/// A change of proposals.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "forms::StoredCommand", into = "forms::StoredCommand")]
pub enum Command {
    /// Opens one. If an open one has the same digest, that one only takes the base version.
    Open {
        /// The proposal.
        proposal: Box<Proposal>,
        /// The contents of its files, one after the other.
        text: Vec<u8>,
        /// A proposal that must be open, and is closed.
        replaces: Option<u64>,
    },
    /// Closes one, and changes no configuration.
    Dismiss(Closing, Dismissal),
    /// Closes one, if its effect succeeds. What a proposal says never changes, so its id stands for its digest.
    Approve(Closing, Effect, Exemption),
}

/// What a command has done. After the last four, nothing has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The proposal with this id is open.
    Opened(u64),
    /// The proposal is closed, by the write with this number: the id of the published set, or that of the rollout.
    Closed(u64),
    /// The proposal is not open.
    Missing,
    /// There are too many proposals.
    TooMany,
    /// The releases are not as the effect expects.
    Conflict,
    /// A rule asks for more than an approval.
    Forbidden(Box<RuleViolation>),
}

/// A proposal has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Its id.
    pub id: u64,
    /// `None`: closed.
    pub now: Option<Box<Proposal>>,
}

impl Change {
    /// Reads a changed row.
    pub(in crate::parts) fn read(row: &RowChange) -> Option<Change> {
        Some(Change {
            id: u64::from_be_bytes(*row.key.first_chunk()?),
            now: row
                .value
                .as_deref()
                .map(Proposal::from_row)
                .transpose()
                .ok()?
                .map(Box::new),
        })
    }
}

/// The content of each file of an open or a closed proposal; empty for a removal.
///
/// # Errors
/// The disk does not answer, or its answer is damaged.
pub fn contents(rows: &dyn ReadRows, id: u64, proposal: &Proposal) -> Result<Option<Vec<String>>, RowsError> {
    let Some(text) = rows.get(&full_key(PROPOSAL_TEXTS, &id.to_be_bytes()))? else {
        return Ok(None);
    };
    let contents = proposal
        .contents(&text)
        .map(|(_, content)| String::from_utf8(content.to_vec()));
    Ok(Some(contents.collect::<Result<_, _>>()?))
}
