//! Changed rows in memory, in front of the rows of the file. Pure.
//!
//! A transaction of redb copies and hashes each page that it touches, and most writes touch the same pages. So the changes of
//! many entries go to the file together.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::ops::{Bound, ControlFlow, Range};

use crate::tables::{ReadRows, Rows, RowsError, Visit};

/// A key, and its new value. `None`: the row is removed.
type Changed<'a> = (&'a Vec<u8>, &'a Option<Vec<u8>>);

/// The newest value of each changed row.
#[derive(Debug, Default)]
pub(super) struct WriteBuffer {
    rows: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    /// For the prefix of each queue, a key before which it has no row, with these changes. A full history loses its first
    /// row with each write, and each scan would otherwise step over all those tombstones.
    first_keys: BTreeMap<Vec<u8>, Vec<u8>>,
}

impl WriteBuffer {
    /// True when the row is changed or removed.
    pub(super) fn has(&self, key: &[u8]) -> bool {
        self.rows.contains_key(key)
    }

    /// Takes later changes.
    pub(super) fn extend(&mut self, later: WriteBuffer) {
        for (key, value) in later.rows {
            self.set(key, value);
        }
        self.first_keys.extend(later.first_keys);
    }

    fn set(&mut self, key: Vec<u8>, value: Option<Vec<u8>>) {
        for (prefix, first) in &mut self.first_keys {
            if value.is_some() && key.starts_with(prefix) && key < *first {
                first.clone_from(&key);
            }
        }
        self.rows.insert(key, value);
    }

    /// All changes, in the order of their keys.
    pub(super) fn changes(&self) -> impl Iterator<Item = (&[u8], Option<&[u8]>)> + Clone {
        self.rows
            .iter()
            .map(|(key, value)| (key.as_slice(), value.as_deref()))
    }

    /// Calls `visit` with the rows of a range until it breaks, and returns whether it did. `stored` visits the same range of
    /// the rows behind this buffer.
    pub(super) fn visit_range(
        &self,
        range: (Bound<&[u8]>, Bound<&[u8]>),
        stored: impl FnOnce(Visit<'_>) -> Result<(), RowsError>,
        visit: Visit<'_>,
    ) -> Result<ControlFlow<()>, RowsError> {
        merge(self.rows.range::<[u8], _>(range), <[u8]>::le, stored, visit)
    }
}

/// Rows as they are with the changes of a buffer. `B` is the buffer, or a reference to it.
pub(super) struct BufferedRows<B, S> {
    pub(super) buffer: B,
    pub(super) stored: S,
}

impl<B: Borrow<WriteBuffer>, S: ReadRows> ReadRows for BufferedRows<B, S> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, RowsError> {
        match self.buffer.borrow().rows.get(key) {
            Some(value) => Ok(value.clone()),
            None => self.stored.get(key),
        }
    }

    fn scan_from(&self, prefix: &[u8], start: &[u8], visit: Visit<'_>) -> Result<(), RowsError> {
        let buffer = self.buffer.borrow();
        let start = buffer
            .first_keys
            .get(prefix)
            .map_or(start, |first| start.max(first));
        let changed = buffer
            .rows
            .range::<[u8], _>((Bound::Included(start), Bound::Unbounded));
        let changed = changed.take_while(|(key, _)| key.starts_with(prefix));
        merge(
            changed,
            <[u8]>::le,
            |visit| self.stored.scan_from(prefix, start, visit),
            visit,
        )
        .map(drop)
    }

    fn scan_back(&self, keys: Range<&[u8]>, visit: Visit<'_>) -> Result<(), RowsError> {
        let changed = self
            .buffer
            .borrow()
            .rows
            .range::<[u8], _>((Bound::Unbounded, Bound::Excluded(keys.end)));
        let changed = changed.rev().take_while(|(key, _)| key.as_slice() >= keys.start);
        merge(
            changed,
            <[u8]>::ge,
            |visit| self.stored.scan_back(keys.clone(), visit),
            visit,
        )
        .map(drop)
    }
}

impl<S: ReadRows> Rows for BufferedRows<WriteBuffer, S> {
    fn set(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), RowsError> {
        self.buffer.set(key.to_vec(), value.map(<[u8]>::to_vec));
        Ok(())
    }

    fn scan_queue(&mut self, prefix: &[u8], visit: Visit<'_>) -> Result<(), RowsError> {
        let mut first = None;
        self.scan(prefix, &mut |key, value| {
            first.get_or_insert_with(|| key.to_vec());
            visit(key, value)
        })?;
        self.buffer
            .first_keys
            .extend(first.map(|key| (prefix.to_vec(), key)));
        Ok(())
    }
}

/// Visits changed and stored rows in their common order. `is_due` says whether a key comes no later than another one.
fn merge<'a>(
    changed: impl Iterator<Item = Changed<'a>>,
    is_due: fn(&[u8], &[u8]) -> bool,
    stored: impl FnOnce(Visit<'_>) -> Result<(), RowsError>,
    visit: Visit<'_>,
) -> Result<ControlFlow<()>, RowsError> {
    let (mut changed, mut flow) = (changed.peekable(), ControlFlow::Continue(()));
    let mut show =
        |key: &[u8], value: Option<&[u8]>| value.map_or(ControlFlow::Continue(()), |value| visit(key, value));
    let mut show_up_to = |key: &[u8], value: &[u8]| {
        while let Some((changed_key, now)) = changed.next_if(|(changed_key, _)| is_due(changed_key, key)) {
            show(changed_key, now.as_deref())?;
            if changed_key == key {
                return ControlFlow::Continue(());
            }
        }
        show(key, Some(value))
    };
    stored(&mut |key, value| {
        flow = show_up_to(key, value);
        flow
    })?;
    if flow.is_continue() {
        flow = changed.try_for_each(|(key, now)| show(key, now.as_deref()));
    }
    Ok(flow)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;

    use super::*;
    use crate::tables::MemoryRows;

    fn bytes() -> impl Strategy<Value = Vec<u8>> {
        vec(0..3_u8, 0..4)
    }

    /// What a scan shows to a visitor that breaks after `limit` rows.
    fn shown(limit: usize, scan: impl FnOnce(Visit<'_>) -> Result<(), RowsError>) -> Vec<[Vec<u8>; 2]> {
        let mut rows = Vec::new();
        scan(&mut |key, value| {
            rows.push([key.to_vec(), value.to_vec()]);
            match rows.len() < limit {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            }
        })
        .unwrap();
        rows
    }

    /// Rows that count how many of them a scan has visited.
    struct Counted(MemoryRows, Cell<usize>);

    impl ReadRows for &Counted {
        fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, RowsError> {
            ReadRows::get(&self.0, key)
        }

        fn scan_from(&self, prefix: &[u8], start: &[u8], visit: Visit<'_>) -> Result<(), RowsError> {
            self.0.scan_from(prefix, start, &mut |key, value| {
                self.1.set(self.1.get() + 1);
                visit(key, value)
            })
        }

        fn scan_back(&self, keys: Range<&[u8]>, visit: Visit<'_>) -> Result<(), RowsError> {
            self.0.scan_back(keys, visit)
        }
    }

    fn in_front_of<S>(stored: S) -> BufferedRows<WriteBuffer, S> {
        let buffer = WriteBuffer::default();
        BufferedRows { buffer, stored }
    }

    #[test]
    fn the_first_row_of_a_queue_is_found_without_visiting_all_removed_ones() {
        let rows = (0..200).map(|number| (vec![5, number], Vec::new()));
        let (stored, mut buffer) = (Counted(rows.collect(), Cell::new(0)), WriteBuffer::default());
        for number in 0..200 {
            let mut entry = in_front_of(BufferedRows {
                buffer: &buffer,
                stored: &stored,
            });
            let first = shown(1, |visit| entry.scan_queue(&[5], visit));
            assert_eq!(first, [[vec![5, number], Vec::new()]]);
            entry.set(&[5, number], None).unwrap();
            buffer.extend(entry.buffer);
        }
        assert!(stored.1.get() <= 2 * 200, "{}", stored.1.get());
    }

    proptest! {
        #[test]
        fn buffered_rows_read_like_written_ones(
            stored in btree_map(bytes(), bytes(), 0..30),
            entries in vec(vec((bytes(), proptest::option::of(bytes()), vec(0..3_u8, 0..3)), 0..10), 1..8),
            (from, to, limit) in (bytes(), bytes(), 1..30_usize),
        ) {
            let read = |rows: &dyn ReadRows| (
                rows.get(&from).unwrap(),
                shown(limit, |visit| rows.scan(&from, visit)),
                shown(limit, |visit| rows.scan_back(&from[..]..&to[..], visit)),
            );
            let (mut written, mut buffer): (MemoryRows, _) = (stored.clone(), WriteBuffer::default());
            for changes in entries {
                let mut entry = in_front_of(BufferedRows { buffer: &buffer, stored: stored.clone() });
                for (key, value, prefix) in changes {
                    written.set(&key, value.as_deref()).unwrap();
                    entry.set(&key, value.as_deref()).unwrap();
                    let scan = |rows: &mut dyn Rows| shown(limit, |visit| rows.scan_queue(&prefix, visit));
                    prop_assert_eq!(scan(&mut entry), scan(&mut written));
                    prop_assert_eq!(read(&entry), read(&written));
                }
                buffer.extend(entry.buffer);
            }
            let mut flushed = stored;
            buffer.changes().for_each(|(key, value)| flushed.set(key, value).unwrap());
            prop_assert_eq!(flushed, written);
        }
    }
}
