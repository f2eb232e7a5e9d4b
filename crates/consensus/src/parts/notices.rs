//! What has become of proposals and rollouts. A command adds a notice together with its change. Each member makes an event
//! of it, and the sender of webhooks reads notices beside the history of configurations, whose numbering they share.

use std::ops::{ControlFlow, Range};

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;
use vec1::Vec1;

use crate::parts::configurations::{Author, Key, first_number};
use crate::parts::table_numbers::NOTICES;
use crate::tables::{ReadRows, RowChange, RowsError, SerializeError, Tables, full_key};

/// Number of notices that are kept. It decides what commands do, so it is the same in all versions.
pub(crate) const MAX_NOTICES: u64 = 10_000;

/// The level of [`Command`].
pub const LEVEL: u8 = 13;

/// Key of the row with the number of notices. It follows all of them.
const COUNT: [u8; 9] = [u8::MAX; 9];

/// What has happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoticeKind {
    /// A proposal waits for a review.
    ProposalOpened,
    /// A proposal has ended, in whatever way.
    ProposalClosed,
    /// A rollout has started, begun another step, or was resumed.
    RolloutAdvanced,
    /// A rollout waits for a person.
    RolloutPaused,
    /// A rollout has published its content for everybody.
    RolloutPromoted,
    /// A rollout has ended without that.
    RolloutStopped,
    /// A bad sign has come after the promotion.
    RolloutAlarm,
}

/// Something that has happened to a proposal or a rollout. Never has a content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// The configurations.
    pub keys: Vec1<Key>,
    /// What has happened.
    pub kind: NoticeKind,
    /// The proposal or the rollout.
    pub id: u64,
    /// Who has done it; the default if nobody has.
    pub by: Author,
    /// When, in milliseconds since 1970.
    pub time: u64,
    /// One line for people.
    pub reason: Option<SmolStr>,
    /// Further fields for webhooks, as a JSON object; or empty.
    pub details: String,
}

/// A change of the notices.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Removes those with a lower number, which [`first_kept`] has chosen.
    RemoveBefore(u64),
}

/// What a command has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// They are gone.
    Removed,
}

impl Command {
    /// Does what the command says.
    pub(super) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        let Command::RemoveBefore(end) = self;
        let mut old = Vec::new();
        tables.scan_queue(NOTICES, &[], |key, _| {
            match number_in(key).filter(|number| *number < end) {
                Some(number) => {
                    old.push(number);
                    ControlFlow::Continue(())
                }
                None => ControlFlow::Break(()),
            }
        });
        let left = count(tables).saturating_sub(old.len() as u64);
        tables.put(NOTICES, &COUNT, left.to_be_bytes().to_vec());
        old.into_iter()
            .for_each(|number| tables.remove(NOTICES, &number.to_be_bytes()));
        Outcome::Removed
    }
}

impl Notice {
    /// Further files follow the row of one, where 0.8.0 does not look.
    fn to_row(&self) -> Result<Vec<u8>, SerializeError> {
        let (first, further) = self.keys.clone().split_off_first();
        let head = (
            first,
            self.kind,
            self.id,
            &self.by,
            self.time,
            &self.reason,
            &self.details,
        );
        match further.is_empty() {
            true => postcard::to_vec(&head),
            false => postcard::to_vec(&(head, further)),
        }
    }

    fn from_row(row: &[u8]) -> Option<Self> {
        let ((first, kind, id, by, time, reason, details), rest) = postcard::take_from_bytes(row).ok()?;
        let mut keys = Vec1::new(first);
        keys.extend(postcard::from_bytes::<Vec<Key>>(rest).unwrap_or_default());
        Some(Notice {
            keys,
            kind,
            id,
            by,
            time,
            reason,
            details,
        })
    }
}

/// Adds a notice of the present command, and removes the oldest one if there are too many.
pub(super) fn add(tables: &mut Tables<'_>, notice: &Notice) {
    let Ok(row) = notice.to_row() else {
        return;
    };
    let mut number = first_number(tables.version());
    while tables.get(NOTICES, &number.to_be_bytes()).is_some() {
        number += 1;
    }
    tables.put(NOTICES, &number.to_be_bytes(), row);
    let count = count(tables);
    if count < MAX_NOTICES {
        return tables.put(NOTICES, &COUNT, (count + 1).to_be_bytes().to_vec());
    }
    let mut oldest = Vec::new();
    tables.scan_queue(NOTICES, &[], |key, _| {
        oldest = key.to_vec();
        ControlFlow::Break(())
    });
    tables.remove(NOTICES, &oldest);
}

fn count(tables: &mut Tables<'_>) -> u64 {
    let row = tables.get(NOTICES, &COUNT);
    row.and_then(|row| number_in(&row)).unwrap_or(0)
}

/// If the notices have more than `budget` bytes: the number from which on they fit into nine tenths of it. Those from the number
/// `spared` on stay, also above the budget.
///
/// # Errors
/// The disk does not answer, or its answer is damaged.
pub fn first_kept(rows: &dyn ReadRows, budget: u64, spared: u64) -> Result<Option<u64>, RowsError> {
    let [first, end] = [0, u64::MAX].map(|number| full_key(NOTICES, &number.to_be_bytes()));
    let (mut bytes, mut first_kept) = (0, None);
    rows.scan_back(first.as_slice()..end.as_slice(), &mut |key, row| {
        bytes += row.len() as u64;
        if bytes > budget - budget / 10 && first_kept.is_none() {
            let number = key.get(1..).and_then(number_in);
            first_kept = number.filter(|number| *number < spared).map(|number| number + 1);
        }
        ControlFlow::Continue(())
    })?;
    Ok(first_kept.filter(|_| bytes > budget))
}

fn number_in(bytes: &[u8]) -> Option<u64> {
    bytes.try_into().ok().map(u64::from_be_bytes)
}

/// Reads a new notice, with its number.
pub(super) fn read(row: &RowChange) -> Option<(u64, Box<Notice>)> {
    Some((
        number_in(&row.key)?,
        Box::new(Notice::from_row(row.value.as_deref()?)?),
    ))
}

/// The last `limit` notices with these numbers, the oldest first.
///
/// # Errors
/// The disk does not answer, or its answer is damaged.
pub fn last_in(
    rows: &dyn ReadRows,
    numbers: Range<u64>,
    limit: usize,
) -> Result<Vec<(u64, Notice)>, RowsError> {
    let [first, end] = [numbers.start, numbers.end].map(|number| full_key(NOTICES, &number.to_be_bytes()));
    let mut found = Vec::new();
    rows.scan_back(first.as_slice()..end.as_slice(), &mut |key, row| {
        found.extend(key.get(1..).and_then(number_in).zip(Notice::from_row(row)));
        match found.len() < limit {
            true => ControlFlow::Continue(()),
            false => ControlFlow::Break(()),
        }
    })?;
    found.reverse();
    Ok(found)
}
