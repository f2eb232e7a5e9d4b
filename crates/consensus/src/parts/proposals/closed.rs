//! Closed proposals. They stay for some days with their outcome and their text, so that authors can await and revise them.

use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};

use super::{Closing, Dismissal, Proposal};
use crate::parts::configurations::rules::Reach;
use crate::parts::table_numbers::{CLOSED_PROPOSALS, PROPOSAL_TEXTS};
use crate::tables::{DeserializeError, RowChange, SerializeError, Tables};

/// Largest number of closed proposals. It decides what commands do, so it is the same in all versions.
pub(crate) const MAX_CLOSED: usize = 1_000;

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
