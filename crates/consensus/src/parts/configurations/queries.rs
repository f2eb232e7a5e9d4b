//! What the rest of the program reads: texts and history. Everything else comes to readers as changes.

use std::ops::{ControlFlow, Range};

use super::history::{BYTES, Entry, Recorded, key_of};
use super::publish::row_key;
use super::{Key, Release, text_key};
use crate::parts::table_numbers::{
    CONFIGURATION_HISTORY, CONFIGURATION_HISTORY_OF, CONFIGURATION_STATE, CONFIGURATION_TEXTS, CONFIGURATIONS,
};
use crate::tables::{ReadRows, RowsError, full_key};

/// The text of a release.
pub type Text = Vec<u8>;

/// The text of a version. `None` when neither a release nor the history has it any more.
///
/// # Errors
/// The disk does not answer, or its answer is damaged. So for all functions here.
pub fn text(rows: &dyn ReadRows, version: u64) -> Result<Option<Text>, RowsError> {
    rows.get(&full_key(CONFIGURATION_TEXTS, &text_key(version)))
}

/// Calls `visit` with the size of the text of each release, in bytes.
pub(crate) fn visit_sizes(rows: &dyn ReadRows, visit: &mut dyn FnMut(u64)) -> Result<(), RowsError> {
    rows.scan(&[CONFIGURATIONS.0], &mut |_, row| {
        visit(postcard::from_bytes::<Release>(row).map_or(0, |release| release.size));
        ControlFlow::Continue(())
    })
}

/// True once a configuration has been published, also if it is gone and the history has dropped it.
///
/// # Errors
/// As [`text`].
pub fn has_had_any(rows: &dyn ReadRows) -> Result<bool, RowsError> {
    Ok(rows.get(&full_key(CONFIGURATION_STATE, BYTES))?.is_some())
}

/// An entry of the history, with its number.
///
/// # Errors
/// As [`text`].
pub fn entry(rows: &dyn ReadRows, number: u64) -> Result<Option<Entry>, RowsError> {
    Ok(recorded(rows, number)?.map(|recorded| recorded.entry))
}

/// The same with the version and the note of its change.
///
/// # Errors
/// As [`text`].
pub fn recorded(rows: &dyn ReadRows, number: u64) -> Result<Option<Recorded>, RowsError> {
    match rows.get(&full_key(CONFIGURATION_HISTORY, &number.to_be_bytes()))? {
        Some(row) => Ok(Some(Recorded::read(number, &row)?)),
        None => Ok(None),
    }
}

/// The first entry of the history.
///
/// # Errors
/// As [`text`].
pub fn oldest_entry(rows: &dyn ReadRows) -> Result<Option<Entry>, RowsError> {
    let mut oldest = None;
    rows.scan(&[CONFIGURATION_HISTORY.0], &mut |_, row| {
        oldest = Some(postcard::from_bytes(row));
        ControlFlow::Break(())
    })?;
    Ok(oldest.transpose()?)
}

/// The number after that of the newest entry; 0 for an empty history.
///
/// # Errors
/// As [`text`].
pub fn history_end(rows: &dyn ReadRows) -> Result<u64, RowsError> {
    let mut end = 0;
    recorded_before(rows, u64::MAX, |number, _| {
        end = number + 1;
        ControlFlow::Break(())
    })?;
    Ok(end)
}

/// Calls `visit` with the entries about all configurations whose numbers are below `before`, the newest first, until it
/// breaks.
///
/// # Errors
/// As [`text`].
pub fn recorded_before(
    rows: &dyn ReadRows,
    before: u64,
    mut visit: impl FnMut(u64, Recorded) -> ControlFlow<()>,
) -> Result<(), RowsError> {
    let [first, end] = [0, before].map(|number| full_key(CONFIGURATION_HISTORY, &number.to_be_bytes()));
    let mut damage = None;
    rows.scan_back(first.as_slice()..end.as_slice(), &mut |key, row| {
        let number = key.last_chunk().copied().map_or(0, u64::from_be_bytes);
        match Recorded::read(number, row) {
            Ok(recorded) => visit(number, recorded),
            Err(error) => {
                damage = Some(error);
                ControlFlow::Break(())
            }
        }
    })?;
    damage.map_or(Ok(()), |error| Err(error.into()))
}

/// The first `limit` entries with these numbers, the oldest first. Its time grows with the range, so end that at an entry.
///
/// # Errors
/// As [`text`].
pub fn recorded_in(
    rows: &dyn ReadRows,
    numbers: Range<u64>,
    limit: usize,
) -> Result<Vec<(u64, Recorded)>, RowsError> {
    let mut found = Vec::new();
    // Rows are read forward only by a prefix. This one covers the entries of 256 writes.
    for prefix in numbers.start >> 16..=numbers.end >> 16 {
        let prefix = full_key(CONFIGURATION_HISTORY, &prefix.to_be_bytes()[2..]);
        rows.scan(&prefix, &mut |key, row| {
            let number = key.last_chunk().copied().map_or(0, u64::from_be_bytes);
            if numbers.contains(&number) && found.len() < limit {
                found.push(Recorded::read(number, row).map(|recorded| (number, recorded)));
            }
            ControlFlow::Continue(())
        })?;
        if found.len() == limit {
            break;
        }
    }
    Ok(found.into_iter().collect::<Result<_, _>>()?)
}

/// The MD5 of the text that the write of the entry with this number has published.
///
/// # Errors
/// As [`text`].
pub fn md5_after(rows: &dyn ReadRows, number: u64, of: &Recorded) -> Result<Option<[u8; 16]>, RowsError> {
    let present = rows.get(&full_key(
        CONFIGURATIONS,
        &row_key(&of.entry.key, &of.entry.which),
    ))?;
    let present: Option<Release> = present.map(|row| postcard::from_bytes(&row)).transpose()?;
    if let Some(present) = present.filter(|present| present.version == of.version) {
        return Ok(Some(present.md5));
    }
    for later in entries(rows, &of.entry.key)?
        .into_iter()
        .rev()
        .filter(|later| *later > number)
    {
        if let Some(later) = entry(rows, later)?.filter(|later| later.release.version == of.version) {
            return Ok(Some(later.release.md5));
        }
    }
    Ok(None)
}

/// True when the history has an entry of this namespace.
///
/// # Errors
/// As [`text`].
pub fn has_history_in(rows: &dyn ReadRows, namespace: &str) -> Result<bool, RowsError> {
    let (prefix, mut is_found) = (postcard::to_vec(&namespace)?, false);
    rows.scan(&full_key(CONFIGURATION_HISTORY_OF, &prefix), &mut |_, _| {
        is_found = true;
        ControlFlow::Break(())
    })?;
    Ok(is_found)
}

/// The numbers of all entries about a configuration, the newest first.
///
/// # Errors
/// As [`text`].
pub fn entries(rows: &dyn ReadRows, key: &Key) -> Result<Vec<u64>, RowsError> {
    let mut numbers = Vec::new();
    let prefix = postcard::to_vec(key)?;
    rows.scan(&full_key(CONFIGURATION_HISTORY_OF, &prefix), &mut |row, _| {
        let number = row.last_chunk().copied().map(u64::from_be_bytes);
        // Other keys may begin with the same bytes only if they are equal.
        numbers.extend(number.filter(|number| row.get(1..) == Some(&key_of(key, *number))));
        ControlFlow::Continue(())
    })?;
    numbers.reverse();
    Ok(numbers)
}
