//! Writes many changes to a table of redb.
//!
//! Most keys end with a counter, so new rows come in runs, and old ones go in runs. redb searches the tree and rewrites a
//! page for each single row, but only once for each page of a run.

use std::ops::Bound;

use redb::{CursorError, Table, Value};

use crate::tables::RowsError;

/// Shorter runs are written row by row.
const SHORTEST_RUN: usize = 8;

/// A key, and its new value. `None`: the row is removed.
pub(super) type KeyChange<'a, V> = (&'a [u8], Option<<V as Value>::SelfType<'a>>);

/// Makes the changes, which are sorted by their keys. No key may come twice.
pub(super) fn write<'a, V: Value + 'static>(
    table: &mut Table<'_, &'static [u8], V>,
    changes: impl IntoIterator<Item = KeyChange<'a, V>>,
) -> Result<(), RowsError> {
    let changes = Vec::from_iter(changes);
    for run in changes.chunk_by(|a, b| a.1.is_some() == b.1.is_some() && is_successor(a.0, b.0)) {
        let n_written = match run.len() < SHORTEST_RUN {
            true => 0,
            false => write_run(table, run)?,
        };
        for (key, value) in run.iter().skip(n_written) {
            match value {
                Some(value) => drop(table.insert(key, value)?),
                None => drop(table.remove(key)?),
            }
        }
    }
    Ok(())
}

/// True when the counter at the end of `next` is one step further. That of the history takes steps of 256.
fn is_successor(key: &[u8], next: &[u8]) -> bool {
    let pair = key.split_last_chunk().zip(next.split_last_chunk());
    pair.is_some_and(|((head, counter), (next_head, next_counter))| {
        let step = u64::from_be_bytes(*next_counter).wrapping_sub(u64::from_be_bytes(*counter));
        matches!(step, 1 | 256) && head == next_head
    })
}

/// Returns the number of changes that are made. New rows end where the table has a row already.
fn write_run<V: Value + 'static>(
    table: &mut Table<'_, &'static [u8], V>,
    run: &[KeyChange<'_, V>],
) -> Result<usize, RowsError> {
    match run {
        [(first, None), .., (last, _)] => {
            let stays = |key: &[u8]| run.binary_search_by(|(gone, _)| (*gone).cmp(key)).is_err();
            table.retain_in(*first..=*last, |key, _| stays(key))?;
            Ok(run.len())
        }
        [(first, _), ..] => {
            let (mut cursor, mut n_written) = (table.lower_bound_mut(Bound::Included(first))?, 0);
            while let Some((key, Some(value))) = run.get(n_written) {
                match cursor.insert_before(key, value) {
                    Ok(()) => n_written += 1,
                    // Only as this type is an error of the disk recognised.
                    Err(CursorError::Storage(error)) => return Err(error.into()),
                    Err(_) => break,
                }
            }
            cursor.close()?;
            Ok(n_written)
        }
        [] => Ok(0),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::collection::vec;
    use proptest::prelude::*;
    use redb::ReadableTable;
    use redb::backends::InMemoryBackend;

    use super::*;
    use crate::state::ROWS;
    use crate::tables::{MemoryRows, Rows};

    /// The first counter, the step, the length, and the size of the new values.
    fn run() -> impl Strategy<Value = (u64, u64, u64, Option<usize>)> {
        let step = prop::sample::select(vec![1, 1, 2, 256]);
        (0..300_u64, step, 1..120_u64, proptest::option::of(0..1_500_usize))
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]
        #[test]
        fn runs_give_the_same_rows_as_single_changes(rounds in vec(vec(run(), 1..4), 1..6)) {
            let database = redb::Builder::new().create_with_backend(InMemoryBackend::new()).unwrap();
            let mut expected = MemoryRows::new();
            for (runs, round) in rounds.into_iter().zip(0..) {
                let mut changes = BTreeMap::new();
                for (first, step, length, size) in runs {
                    let keys = (0..length).map(|at| (first + at * step).to_be_bytes());
                    changes.extend(keys.map(|key| (key, size.map(|size| vec![round; size]))));
                }
                let changes = changes.iter().map(|(key, value)| (&key[..], value.as_deref()));
                changes.clone().for_each(|(key, value)| expected.set(key, value).unwrap());
                let transaction = database.begin_write().unwrap();
                let mut table = transaction.open_table(ROWS).unwrap();
                write(&mut table, changes).unwrap();
                let rows = table.iter().unwrap().map(Result::unwrap);
                let rows: MemoryRows = rows.map(|(key, value)| (key.value().into(), value.value().into())).collect();
                prop_assert!(rows == expected);
                drop(table);
                transaction.commit().unwrap();
            }
        }
    }
}
