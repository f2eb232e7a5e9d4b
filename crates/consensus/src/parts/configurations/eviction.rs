//! Chooses the entries that give way when the history is full: the oldest ones of the configurations with the most entries.
//!
//! One member chooses, and the log carries the numbers. So all replicas evict alike, and publications keep their level and need
//! no index. A configuration always loses its oldest entries first, because the text of a creation goes with the next entry.

use std::cmp::Reverse;
use std::ops::ControlFlow;

use super::history;
use crate::parts::table_numbers::{CONFIGURATION_HISTORY, CONFIGURATION_HISTORY_OF};
use crate::tables::{ReadRows, RowsError, Tables, full_key};

/// The level of [`Command::Evict`](super::Command::Evict).
pub const LEVEL: u8 = 8;
/// Largest number of entries in one plan, which bounds its memory.
const MAX_PLANNED: usize = 1 << 18;

/// Size of the history, in bytes.
///
/// # Errors
/// The disk does not answer, or its answer is damaged.
pub fn history_bytes(rows: &dyn ReadRows) -> Result<u64, RowsError> {
    Tables::read_only(rows, history::n_bytes)
}

/// The numbers of the entries to evict from a history above `budget` bytes, in ascending order. A plan reads the whole index, so
/// it frees a tenth of the budget too.
///
/// # Errors
/// As [`history_bytes`].
pub fn plan(rows: &dyn ReadRows, budget: u64) -> Result<Vec<u64>, RowsError> {
    let (mut bytes, mut planned) = (history_bytes(rows)?, Vec::new());
    if bytes <= budget {
        return Ok(planned);
    }
    // Webhooks may not have read the newest entries yet.
    let spared = first_of_newest(rows, budget / 16)?;
    for (_, number) in candidates(rows, spared)? {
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

/// The lowest number among the newest entries that have at most `bytes` together.
fn first_of_newest(rows: &dyn ReadRows, mut bytes: u64) -> Result<u64, RowsError> {
    let mut first = u64::MAX;
    rows.scan_back(&row_key(0)[..]..&row_key(u64::MAX)[..], &mut |key, row| {
        let Some((left, number)) = bytes.checked_sub(size(row)).zip(key.last_chunk()) else {
            return ControlFlow::Break(());
        };
        (bytes, first) = (left, u64::from_be_bytes(*number));
        ControlFlow::Continue(())
    })?;
    Ok(first)
}

/// The number of entries that a configuration has from one entry on, and the number of that entry.
type Candidate = (Reverse<usize>, u64);

/// The entries below the number `end`, in the order in which they give way.
fn candidates(rows: &dyn ReadRows, end: u64) -> Result<Vec<Candidate>, RowsError> {
    let mut found = Vec::new();
    let mut add = |oldest: &mut Vec<u64>, n_entries: usize| {
        found.extend((1..=n_entries).rev().map(Reverse).zip(oldest.drain(..)));
        if found.len() >= 2 * MAX_PLANNED {
            found.select_nth_unstable(MAX_PLANNED);
            found.truncate(MAX_PLANNED);
        }
    };
    let (mut current, mut oldest, mut n_entries) = (Vec::new(), Vec::new(), 0);
    rows.scan(&[CONFIGURATION_HISTORY_OF.0], &mut |key, _| {
        if let Some((configuration, number)) = key.split_last_chunk() {
            if configuration != current {
                add(&mut oldest, std::mem::take(&mut n_entries));
                configuration.clone_into(&mut current);
            }
            n_entries += 1;
            let number = u64::from_be_bytes(*number);
            if number < end && oldest.len() < MAX_PLANNED {
                oldest.push(number);
            }
        }
        ControlFlow::Continue(())
    })?;
    add(&mut oldest, n_entries);
    found.sort_unstable();
    found.truncate(MAX_PLANNED);
    Ok(found)
}
