//! Chooses the entries that give way when the history is full: the oldest ones of the configurations with the most entries.
//! What an undo needs goes last, in the order of its age. Entries of [reserved](super::reserved) groups go first.
//!
//! One member chooses, and the log carries the numbers. So all replicas evict alike, and publications keep their level and need
//! no index. A configuration always loses its oldest entries first, because the text of a creation goes with the next entry.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::ops::ControlFlow;

use super::history::{self, ChangeKind};
use super::{Key, ReleaseKey, publish, queries};
use crate::parts::table_numbers::{CONFIGURATION_HISTORY, CONFIGURATION_HISTORY_OF};
use crate::parts::webhooks;
use crate::tables::{ReadRows, RowsError, Tables, full_key};

/// Largest number of entries in one plan, which bounds its memory.
const MAX_PLANNED: usize = 1 << 18;
/// Largest number of entries that count as the last change of a configuration.
const MAX_LAST_CHANGE: usize = 10;

/// Size of the history, in bytes.
///
/// # Errors
/// The disk does not answer, or its answer is damaged.
pub fn history_bytes(rows: &dyn ReadRows) -> Result<u64, RowsError> {
    Tables::read_only(rows, history::n_bytes)
}

/// The number from which on entries and notices must stay, because webhooks make their events from them.
///
/// # Errors
/// As [`history_bytes`].
pub fn first_awaited(rows: &dyn ReadRows) -> Result<u64, RowsError> {
    match webhooks::all(rows)?.is_empty() {
        true => Ok(u64::MAX),
        false => Ok(webhooks::checkpoint(rows)?.cursor),
    }
}

/// Size of the entries from [`first_awaited`] on, in bytes.
pub(crate) fn awaited_bytes(rows: &dyn ReadRows) -> Result<u64, RowsError> {
    let (first, mut bytes) = (row_key(first_awaited(rows)?), 0);
    rows.scan_from(&[CONFIGURATION_HISTORY.0], &first, &mut |_, row| {
        bytes += size(row);
        ControlFlow::Continue(())
    })?;
    Ok(bytes)
}

/// Size of the entries with these numbers, in bytes.
///
/// # Errors
/// As [`history_bytes`].
pub fn bytes_of(rows: &dyn ReadRows, numbers: &[u64]) -> Result<u64, RowsError> {
    let size_of = |number: &u64| Ok(rows.get(&row_key(*number))?.map_or(0, |row| size(&row)));
    numbers.iter().map(size_of).sum()
}

/// The numbers of the entries to evict from a history above `budget` bytes, in ascending order. A plan reads the whole index, so
/// it frees a tenth of the budget too. Entries from the number `spared` on stay, also above the budget.
///
/// # Errors
/// As [`history_bytes`].
pub fn plan(rows: &dyn ReadRows, budget: u64, spared: u64) -> Result<Vec<u64>, RowsError> {
    let (mut bytes, mut planned) = (history_bytes(rows)?, Vec::new());
    if bytes <= budget {
        return Ok(planned);
    }
    for Candidate { number, .. } in candidates(rows, spared)? {
        if bytes <= budget - budget / 10 {
            break;
        }
        if let Some(row) = rows.get(&row_key(number))? {
            bytes = bytes.saturating_sub(size(&row));
            planned.push(number);
        }
    }
    planned.sort_unstable();
    Ok(planned)
}

fn row_key(number: u64) -> Vec<u8> {
    full_key(CONFIGURATION_HISTORY, &number.to_be_bytes())
}

fn size(row: &[u8]) -> u64 {
    postcard::from_bytes(row).map_or(0, |entry| history::size(&entry, row))
}

/// An entry that may give way. The smallest one goes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    /// The number of entries that its configuration has from this one on; 1 for all entries of the last change.
    rank: Reverse<usize>,
    number: u64,
}

/// The entries of one configuration, as numbers in ascending order.
#[derive(Default)]
struct EntryList {
    is_reserved: bool,
    n_entries: usize,
    /// Those that may give way.
    oldest: Vec<u64>,
    /// The last [`MAX_LAST_CHANGE`] ones.
    newest: VecDeque<u64>,
}

impl EntryList {
    fn push(&mut self, number: u64, end: u64) {
        self.n_entries += 1;
        if number < end && self.oldest.len() < MAX_PLANNED {
            self.oldest.push(number);
        }
        if self.newest.len() == MAX_LAST_CHANGE {
            self.newest.pop_front();
        }
        self.newest.push_back(number);
    }

    /// The number of entries back to the last change of the formal content. Gray releases and unchanged publications may have
    /// followed it. If they are too many, only the newest entry counts.
    fn n_of_last_change(&self, rows: &dyn ReadRows) -> Result<usize, RowsError> {
        if self.n_entries > 1 {
            for (n_later, number) in self.newest.iter().rev().enumerate() {
                if replaces_content(rows, *number)? {
                    return Ok(n_later + 1);
                }
            }
        }
        Ok(1)
    }

    fn rank_into(self, found: &mut Vec<Candidate>, rows: &dyn ReadRows) -> Result<(), RowsError> {
        let n_of_last_change = self.n_of_last_change(rows)?;
        for (n_left, number) in (1..=self.n_entries).rev().zip(self.oldest) {
            let rank = if n_left > n_of_last_change { n_left } else { 1 };
            let rank = Reverse(if self.is_reserved { usize::MAX } else { rank });
            found.push(Candidate { rank, number });
        }
        if found.len() >= 2 * MAX_PLANNED {
            found.select_nth_unstable(MAX_PLANNED);
            found.truncate(MAX_PLANNED);
        }
        Ok(())
    }
}

/// True when the entry creates or removes a formal release, or has another content of it than the present one.
fn replaces_content(rows: &dyn ReadRows, number: u64) -> Result<bool, RowsError> {
    let Some(entry) = queries::entry(rows, number)?.filter(|entry| entry.which == ReleaseKey::Formal) else {
        return Ok(false);
    };
    if entry.what != ChangeKind::Changed {
        return Ok(true);
    }
    let present = Tables::read_only(rows, |tables| {
        publish::release(tables, &entry.key, &ReleaseKey::Formal)
    })?;
    Ok(present.is_none_or(|present| present.md5 != entry.release.md5))
}

/// The entries below the number `end`, in the order in which they give way.
fn candidates(rows: &dyn ReadRows, end: u64) -> Result<Vec<Candidate>, RowsError> {
    let mut found = Vec::new();
    let mut current: Vec<u8> = Vec::new();
    let mut entries = EntryList::default();
    let mut ranked: Result<(), RowsError> = Ok(());
    rows.scan(&[CONFIGURATION_HISTORY_OF.0], &mut |key, _| {
        if let Some((configuration, number)) = key.split_last_chunk() {
            if configuration != current {
                ranked = std::mem::take(&mut entries).rank_into(&mut found, rows);
                if ranked.is_err() {
                    return ControlFlow::Break(());
                }
                configuration.clone_into(&mut current);
                let key = postcard::from_bytes::<Key>(configuration.get(1..).unwrap_or_default());
                entries.is_reserved = key.is_ok_and(|key| key.is_reserved());
            }
            entries.push(u64::from_be_bytes(*number), end);
        }
        ControlFlow::Continue(())
    })?;
    ranked?;
    entries.rank_into(&mut found, rows)?;
    found.sort_unstable();
    found.truncate(MAX_PLANNED);
    Ok(found)
}
