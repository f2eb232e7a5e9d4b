//! Of which registrations of a member's process the fate is known here.
//!
//! A member that was cut off shows orphans that their living member has withdrawn since. A closed connection leaves no
//! tombstone, so only the time of a registration tells that its absence here is no gap.

use crate::message::Op;

/// The earliest and the latest of some hybrid times.
#[derive(Clone, Copy, Debug)]
struct Span {
    first: u64,
    last: u64,
}

/// The times of the registrations that the followed process of a member has sent itself.
#[derive(Debug, Default)]
pub(crate) struct RegistrationTimes {
    received: Option<Span>,
    /// `received`, when a digest last agreed. A registration in this span that is not held here has ended.
    verified: Option<Span>,
}

impl RegistrationTimes {
    /// Notes operations of the process's log or snapshot.
    pub(super) fn note(&mut self, ops: &[Op]) {
        for op in ops {
            if let Op::Publish { time, .. } = *op {
                let span = self.received.get_or_insert(Span {
                    first: time,
                    last: time,
                });
                span.first = span.first.min(time);
                span.last = span.last.max(time);
            }
        }
    }

    /// Notes that a digest of the process agrees with what is held here.
    pub(super) fn note_agreed(&mut self) {
        self.verified = self.received;
    }

    /// A snapshot begins, which may be that of another process.
    pub(super) fn begin_snapshot(&mut self) {
        *self = Self::default();
    }

    /// The member counts as dead, so its rows may be dropped here while other members still hold them.
    pub(crate) fn note_death(&mut self) {
        self.verified = None;
    }

    /// True when the process itself has told what became of a registration with this hybrid time.
    pub(crate) fn covers(&self, time: u64) -> bool {
        self.verified
            .is_some_and(|span| (span.first..=span.last).contains(&time))
    }
}
