//! Closed proposals. They stay for some days with their outcome and their text, so that authors can await and revise them.
//!
//! One member chooses which of them go for their size, and the log carries the ids.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};

use super::{Closing, Dismissal, Proposal};
use crate::parts::configurations::rules::Reach;
use crate::parts::rollouts;
use crate::parts::table_numbers::{CLOSED_PROPOSALS, PROPOSAL_TEXTS};
use crate::tables::{DeserializeError, ReadRows, RowChange, RowsError, SerializeError, Tables};

/// Largest number of closed proposals. It decides what commands do, so it is the same in all versions.
pub(crate) const MAX_CLOSED: usize = 1_000;

/// The level of [`Command::DropTexts`] and [`Command::OpenWithinShare`].
pub const SIZES_LEVEL: u8 = 13;

/// How a proposal has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ending {
    /// It was approved, and the set with this id has published or removed its files.
    Applied(u64),
    /// It was approved, and has started the rollout with this id.
    RolledOut(u64),
    /// The proposal with this id has taken its place.
    Replaced(u64),
    /// Nothing has come of it.
    Dismissed(Dismissal),
}

/// A closed proposal without its text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClosedProposal {
    /// Who has closed it, when and why.
    pub closing: Closing,
    /// How.
    pub ending: Ending,
    /// What it was.
    pub proposal: Proposal,
}

/// A change of closed proposals. Its outcome is one of [proposals](super::Outcome).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Does a command about open proposals, and keeps the one that it closes. An approval tells the rules this reach.
    Keep(super::Command, Reach),
    /// Removes those with these ids.
    Forget(Vec<u64>),
    /// Removes only the texts of those with these ids.
    DropTexts(Vec<u64>),
    /// Does a [`Command::Keep`], unless it opens a proposal with which its author has more than this number of open files.
    OpenWithinShare(super::Command, usize),
}

/// What a closed proposal takes, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Size {
    /// Its id.
    pub id: u64,
    /// All but its text. Each member has this in memory.
    pub row: u64,
    /// Its text, if it still has one.
    pub text: u64,
}

/// A closed proposal has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Its id.
    pub id: u64,
    /// `None`: removed.
    pub now: Option<Box<ClosedProposal>>,
}

impl Change {
    /// Reads a changed row.
    pub(in crate::parts) fn read(row: &RowChange) -> Option<Change> {
        Some(Change {
            id: u64::from_be_bytes(*row.key.first_chunk()?),
            now: row
                .value
                .as_deref()
                .map(ClosedProposal::from_row)
                .transpose()
                .ok()?
                .map(Box::new),
        })
    }
}

impl ClosedProposal {
    fn to_row(&self) -> Result<Vec<u8>, SerializeError> {
        Ok([
            postcard::to_vec(&(&self.closing, self.ending))?,
            self.proposal.to_row()?,
        ]
        .concat())
    }

    pub(super) fn from_row(row: &[u8]) -> Result<Self, DeserializeError> {
        let ((closing, ending), rest) = postcard::take_from_bytes(row)?;
        Ok(ClosedProposal {
            closing,
            ending,
            proposal: Proposal::from_row(rest)?,
        })
    }
}

impl Ending {
    /// Its word in events and webhooks.
    pub fn word(self) -> &'static str {
        match self {
            Ending::Applied(_) | Ending::RolledOut(_) => "approved",
            Ending::Replaced(_) => "replaced",
            Ending::Dismissed(Dismissal::Rejected) => "rejected",
            Ending::Dismissed(Dismissal::Withdrawn) => "withdrawn",
            Ending::Dismissed(Dismissal::Expired) => "expired",
        }
    }
}

/// Adds one. If there are too many, the one that was closed first goes.
pub(super) fn keep(tables: &mut Tables<'_>, closed: &ClosedProposal) {
    let mut others = Vec::new();
    tables.scan(CLOSED_PROPOSALS, &[], |_, row| {
        // A row begins with its closing.
        others.extend(postcard::from_bytes::<Closing>(row).map(|closing| (closing.time, closing.id)));
        ControlFlow::Continue(())
    });
    if let Some((_, oldest)) = others.iter().min().filter(|_| others.len() >= MAX_CLOSED) {
        forget(tables, *oldest);
    }
    if let Ok(row) = closed.to_row() {
        tables.put(CLOSED_PROPOSALS, &closed.closing.id.to_be_bytes(), row);
    }
}

pub(super) fn forget(tables: &mut Tables<'_>, id: u64) {
    if tables.get(CLOSED_PROPOSALS, &id.to_be_bytes()).is_some() {
        tables.remove(CLOSED_PROPOSALS, &id.to_be_bytes());
        tables.remove(PROPOSAL_TEXTS, &id.to_be_bytes());
    }
}

pub(super) fn drop_text(tables: &mut Tables<'_>, id: u64) {
    if tables.get(CLOSED_PROPOSALS, &id.to_be_bytes()).is_some() {
        tables.remove(PROPOSAL_TEXTS, &id.to_be_bytes());
    }
}

/// The sizes of the closed proposals that may go, the newest first. One whose rollout is open stays, because it says who may not
/// promote that.
///
/// # Errors
/// The disk does not answer, or its answer is damaged.
pub fn sizes(rows: &dyn ReadRows) -> Result<Vec<Size>, RowsError> {
    let (mut texts, mut found) = (BTreeMap::new(), BTreeMap::new());
    rows.scan(&[PROPOSAL_TEXTS.0], &mut |key, text| {
        texts.extend(
            key.last_chunk()
                .map(|id| (u64::from_be_bytes(*id), text.len() as u64)),
        );
        ControlFlow::Continue(())
    })?;
    rows.scan(&[CLOSED_PROPOSALS.0], &mut |_, row| {
        if let Ok(closed) = ClosedProposal::from_row(row) {
            let Closing { id, time, .. } = closed.closing;
            let (row, text) = (row.len() as u64, texts.get(&id).copied().unwrap_or_default());
            let is_rolled_out = matches!(closed.ending, Ending::RolledOut(_));
            let rolled_out = is_rolled_out.then(|| closed.proposal.files.first().key.clone());
            found.insert(Reverse((time, id)), (Size { id, row, text }, rolled_out));
        }
        ControlFlow::Continue(())
    })?;
    let mut sizes = Vec::new();
    // Only the newest proposal of a configuration can have started its open rollout.
    let mut checked = BTreeSet::new();
    for (size, rolled_out) in found.into_values() {
        match rolled_out {
            Some(key) if checked.insert(key.clone()) && rollouts::is_open(rows, &key)? => {}
            _ => sizes.push(size),
        }
    }
    Ok(sizes)
}

/// Those of `sizes` whose `part` no longer fits into `budget` bytes.
pub fn beyond(sizes: &[Size], budget: u64, part: fn(&Size) -> u64) -> Vec<Size> {
    let mut sum = 0;
    let is_beyond = |size: &&Size| {
        sum += part(size);
        sum > budget && part(size) > 0
    };
    sizes.iter().filter(is_beyond).copied().collect()
}
