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
pub(super) struct WriteBuffer(BTreeMap<Vec<u8>, Option<Vec<u8>>>);

impl WriteBuffer {
    /// True when the row is changed or removed.
    pub(super) fn has(&self, key: &[u8]) -> bool {
        self.0.contains_key(key)
    }

    /// Takes later changes.
    pub(super) fn extend(&mut self, later: WriteBuffer) {
        self.0.extend(later.0);
    }

    /// Makes all changes in `rows`.
    pub(super) fn write_to(&self, rows: &mut dyn Rows) -> Result<(), RowsError> {
        self.0
            .iter()
            .try_for_each(|(key, value)| rows.set(key, value.as_deref()))
    }

    /// Calls `visit` with the rows of a range until it breaks, and returns whether it did. `stored` visits the same range of
    /// the rows behind this buffer.
    pub(super) fn visit_range(
        &self,
        range: (Bound<&[u8]>, Bound<&[u8]>),
        stored: impl FnOnce(Visit<'_>) -> Result<(), RowsError>,
        visit: Visit<'_>,
    ) -> Result<ControlFlow<()>, RowsError> {
        merge(self.0.range::<[u8], _>(range), <[u8]>::le, stored, visit)
    }
}

/// Rows as they are with the changes of a buffer. `B` is the buffer, or a reference to it.
pub(super) struct BufferedRows<B, S> {
    pub(super) buffer: B,
    pub(super) stored: S,
}

impl<B: Borrow<WriteBuffer>, S: ReadRows> ReadRows for BufferedRows<B, S> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, RowsError> {
        match self.buffer.borrow().0.get(key) {
            Some(value) => Ok(value.clone()),
            None => self.stored.get(key),
        }
    }

    fn scan(&self, prefix: &[u8], visit: Visit<'_>) -> Result<(), RowsError> {
        let changed = self
            .buffer
            .borrow()
            .0
            .range::<[u8], _>((Bound::Included(prefix), Bound::Unbounded));
        let changed = changed.take_while(|(key, _)| key.starts_with(prefix));
        merge(
            changed,
            <[u8]>::le,
            |visit| self.stored.scan(prefix, visit),
            visit,
        )
        .map(drop)
    }

    fn scan_back(&self, keys: Range<&[u8]>, visit: Visit<'_>) -> Result<(), RowsError> {
        let changed = self
            .buffer
            .borrow()
            .0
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
        self.buffer.0.insert(key.to_vec(), value.map(<[u8]>::to_vec));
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

    proptest! {
        #[test]
        fn buffered_rows_read_like_written_ones(
            stored in btree_map(bytes(), bytes(), 0..30),
            changes in vec((bytes(), proptest::option::of(bytes())), 0..30),
            (from, to, limit) in (bytes(), bytes(), 1..30_usize),
        ) {
            let mut written: MemoryRows = stored.clone();
            let mut buffered = BufferedRows { buffer: WriteBuffer::default(), stored };
            for (key, value) in &changes {
                written.set(key, value.as_deref()).unwrap();
                buffered.set(key, value.as_deref()).unwrap();
            }
            let read = |rows: &dyn ReadRows| (
                rows.get(&from).unwrap(),
                shown(limit, |visit| rows.scan(&from, visit)),
                shown(limit, |visit| rows.scan_back(&from[..]..&to[..], visit)),
            );
            prop_assert_eq!(read(&buffered), read(&written));
            buffered.buffer.write_to(&mut buffered.stored).unwrap();
            prop_assert_eq!(buffered.stored, written);
        }
    }
}
