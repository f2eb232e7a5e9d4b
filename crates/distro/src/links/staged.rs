//! What waits on a link because it was read together: frames, and rows of which frames are made when the link takes them.
//!
//! Rows wait as the registry holds them, so a queue of them needs hardly any memory of its own.

use std::collections::VecDeque;

use rollcall_core::registry::RowOp;

use crate::batches::{MAX_ROWS, next_batch};
use crate::message::{Frame, Op};

/// The frame in which rows are sent.
#[derive(Clone, Copy, Debug)]
pub(super) enum RowsIn {
    /// [`Frame::SnapshotRows`]
    Snapshot { bucket: u16, all: bool },
    /// [`Frame::SnapshotRows`] that end no bucket. Members of all versions apply them, and count no repair.
    Aside { bucket: u16 },
    /// [`Frame::Orphans`]
    Orphans { origin: u64, remaining: u64 },
    /// [`Frame::Rows`]
    Rows,
    /// [`Frame::RowsOf`]
    RowsOf { origin: u64 },
}

impl RowsIn {
    fn frame(self, rows: Vec<Op>, last: bool) -> Frame {
        match self {
            RowsIn::Snapshot { bucket, all } => Frame::SnapshotRows {
                bucket,
                all,
                rows,
                last,
            },
            RowsIn::Orphans { origin, remaining } => Frame::Orphans {
                origin,
                remaining,
                rows,
            },
            RowsIn::Aside { bucket } => Frame::SnapshotRows {
                bucket,
                all: false,
                rows,
                last: false,
            },
            RowsIn::Rows => Frame::Rows { rows },
            RowsIn::RowsOf { origin } => Frame::RowsOf { origin, rows },
        }
    }
}

#[derive(Debug)]
enum Entry {
    Frame(Frame),
    /// Never empty.
    Rows(RowsIn, VecDeque<RowOp>),
}

/// Frames that must follow each other.
#[derive(Debug, Default)]
pub(super) struct Staged(VecDeque<Entry>);

impl Staged {
    /// Adds a frame.
    pub(super) fn frame(&mut self, frame: Frame) {
        self.0.push_back(Entry::Frame(frame));
    }

    /// Adds rows, if there are any.
    pub(super) fn rows(&mut self, rows_in: RowsIn, rows: Vec<RowOp>) {
        if !rows.is_empty() {
            self.0.push_back(Entry::Rows(rows_in, rows.into()));
        }
    }

    /// The next frame.
    pub(super) fn next(&mut self) -> Option<Frame> {
        let (frame, is_done) = match self.0.front_mut()? {
            Entry::Rows(rows_in, rows) => {
                let batch = next_batch(rows);
                (rows_in.frame(batch, rows.is_empty()), rows.is_empty())
            }
            Entry::Frame(_) => {
                return match self.0.pop_front() {
                    Some(Entry::Frame(frame)) => Some(frame),
                    _ => None,
                };
            }
        };
        if is_done {
            self.0.pop_front();
        }
        Some(frame)
    }

    /// The number of frames and of queues of rows.
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The number of frames, or fewer when rows are large.
    pub(super) fn n_frames(&self) -> usize {
        let count = |entry: &Entry| match entry {
            Entry::Frame(_) => 1,
            Entry::Rows(_, rows) => rows.len().div_ceil(MAX_ROWS),
        };
        self.0.iter().map(count).sum()
    }
}
