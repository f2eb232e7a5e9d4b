//! Cuts rows into batches, so that each message and each part of a file stays small.

use std::collections::VecDeque;

use rollcall_core::registry::RowOp;

use crate::message::Op;

/// Rows in one batch.
pub(crate) const MAX_ROWS: usize = 512;
/// Bytes of rows in one batch. A larger row has a batch of its own.
pub(crate) const MAX_BYTES: usize = 256 << 10;

/// Counts what a batch holds so far.
#[derive(Debug, Default)]
pub(crate) struct Batch {
    n_rows: usize,
    n_bytes: usize,
}

impl Batch {
    /// Adds a row of so many bytes. False when the row does not fit, and belongs into the next batch.
    pub(crate) fn add(&mut self, n_bytes: usize) -> bool {
        let fits = self.n_rows == 0 || (self.n_rows < MAX_ROWS && self.n_bytes + n_bytes <= MAX_BYTES);
        if fits {
            self.n_rows += 1;
            self.n_bytes += n_bytes;
        }
        fits
    }

    /// Adds a further entry of the last row, whether it fits or not: all entries of a row are applied together.
    pub(crate) fn extend(&mut self, n_bytes: usize) {
        self.n_bytes += n_bytes;
    }
}

/// Takes the next batch from the front of `rows`. It is empty only when there are no rows.
pub(crate) fn next_batch(rows: &mut VecDeque<RowOp>) -> Vec<Op> {
    let mut batch = Batch::default();
    let mut ops = Vec::new();
    while let Some(row) = rows.pop_front_if(|row| batch.add(row.size())) {
        ops.push(Op::from(&row));
        while let Some(entry) = rows.pop_front_if(|next| next.continues(&row)) {
            batch.extend(entry.size());
            ops.push(Op::from(&entry));
        }
    }
    ops
}

#[cfg(test)]
mod tests {
    use rollcall_core::registry::ClientId;
    use rollcall_core::{Instance, MemberId, ServiceKey, Stamp};

    use super::*;

    #[test]
    fn no_batch_ends_between_the_entries_of_a_row() {
        let publish = |port, weight| RowOp::Publish {
            client: ClientId::new(MemberId(1), 1),
            service: ServiceKey::new("", "", "s"),
            instance: Instance {
                weight,
                ..Instance::at("10.0.0.1", port)
            }
            .into(),
            stamp: Stamp {
                time: port.into(),
                member: MemberId(1),
            },
        };
        let last = MAX_ROWS as u16;
        let mut rows: VecDeque<_> = (1..=last).map(|port| publish(port, 1.0)).collect();
        rows.extend([publish(last, 2.0), publish(last, 3.0), publish(last + 1, 1.0)]);
        assert_eq!((next_batch(&mut rows).len(), rows.len()), (MAX_ROWS + 2, 1));
    }

    #[test]
    fn a_batch_ends_at_its_bytes_or_its_rows_and_a_large_row_is_alone() {
        let sizes = |rows: &[usize]| {
            let mut batch = Batch::default();
            rows.iter().take_while(|n| batch.add(**n)).count()
        };
        assert_eq!(sizes(&[10 * MAX_BYTES, 1]), 1);
        assert_eq!(sizes(&[1, MAX_BYTES]), 1);
        assert_eq!(sizes(&[MAX_BYTES / 4; 9]), 4);
        assert_eq!(sizes(&[1; 2 * MAX_ROWS]), MAX_ROWS);
    }
}
