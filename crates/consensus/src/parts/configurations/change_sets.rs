//! Which versions belong to one change set. The files of a set have consecutive versions, and the first one is its id.
//!
//! A set of one file has no row. Only a set of several writes this table, and removes old rows: released commands must write
//! the same bytes at members that do not know it.

use std::ops::{ControlFlow, Range};

use super::history::first_number;
use crate::parts::table_numbers::{CHANGE_SETS, CONFIGURATION_HISTORY};
use crate::tables::{ReadRows, RowChange, RowsError, Tables, full_key};

/// Largest number of rows that one set removes.
const REMOVED_AT_A_TIME: usize = 16;

/// Notes that the present version and the following ones are a set of so many files. Call it before the first edit.
pub(in crate::parts) fn record(tables: &mut Tables<'_>, n_files: usize) {
    if n_files < 2 {
        return;
    }
    remove_forgotten(tables);
    let id = tables.version().to_be_bytes();
    tables.put(CHANGE_SETS, &id, postcard::to_vec(&n_files).unwrap_or_default());
}

/// Removes the oldest rows of which the history has no entry left.
fn remove_forgotten(tables: &mut Tables<'_>) {
    let mut oldest = Vec::new();
    tables.scan(CHANGE_SETS, &[], |id, row| {
        oldest.extend(decode(id, row));
        match oldest.len() < REMOVED_AT_A_TIME {
            true => ControlFlow::Continue(()),
            false => ControlFlow::Break(()),
        }
    });
    for set in oldest {
        let mut numbers = set.clone().map(|version| first_number(version).to_be_bytes());
        if numbers.any(|number| tables.get(CONFIGURATION_HISTORY, &number).is_some()) {
            break;
        }
        tables.remove(CHANGE_SETS, &set.start.to_be_bytes());
    }
}

fn decode(key: &[u8], row: &[u8]) -> Option<Range<u64>> {
    let id = u64::from_be_bytes(*key.last_chunk()?);
    Some(id..id.checked_add(postcard::from_bytes(row).ok()?)?)
}

/// Reads a new row.
pub(super) fn read(row: &RowChange) -> Option<Range<u64>> {
    decode(&row.key, row.value.as_deref()?)
}

/// The versions of the set that has this version.
///
/// # Errors
/// The disk does not answer, or its answer is damaged.
pub fn versions(rows: &dyn ReadRows, version: u64) -> Result<Range<u64>, RowsError> {
    let alone = version..version.saturating_add(1);
    let [first, end] = [0, alone.end].map(|id| full_key(CHANGE_SETS, &id.to_be_bytes()));
    let mut last = None;
    rows.scan_back(first.as_slice()..end.as_slice(), &mut |key, row| {
        last = decode(key, row);
        ControlFlow::Break(())
    })?;
    Ok(last.filter(|set| set.contains(&version)).unwrap_or(alone))
}
