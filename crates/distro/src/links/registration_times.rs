//! Of which registrations of a member's process the fate is known here.
//!
//! A member that was cut off shows orphans that their living member has withdrawn since. A closed connection leaves no
//! tombstone, so only the time of a registration tells that its absence here is no gap.

use rollcall_core::clock;
use rollcall_core::registry::ClientId;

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
    /// The epoch of the process. Its hybrid clock, which numbers its connections, begins there.
    epoch: u64,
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

    /// A snapshot of the process with this epoch begins, which may be another one than before.
    pub(super) fn begin_snapshot(&mut self, epoch: u64) {
        *self = RegistrationTimes {
            epoch,
            ..Self::default()
        };
    }

    /// The member counts as dead, so its rows may be dropped here while other members still hold them.
    pub(crate) fn note_death(&mut self) {
        self.verified = None;
    }

    /// True when the process itself has told what became of a client's registration with this hybrid time. After a clock was
    /// set back, an earlier process may have used the same times.
    pub(crate) fn covers(&self, client: ClientId, time: u64) -> bool {
        let is_within = |span: Span| (span.first..=span.last).contains(&time);
        clock::millis(client.number).0 >= self.epoch && self.verified.is_some_and(is_within)
    }
}

#[cfg(test)]
mod tests {
    use rollcall_core::MemberId;

    use super::*;

    #[test]
    fn a_verified_span_says_nothing_of_a_connection_to_an_earlier_process() {
        let mut times = RegistrationTimes::default();
        times.begin_snapshot(100);
        times.received = Some(Span {
            first: 110 << 16,
            last: 130 << 16,
        });
        times.note_agreed();
        let opened_at = |time: u64| ClientId {
            origin: MemberId(1),
            number: time << 16,
            returns_slowly: false,
        };
        assert!(times.covers(opened_at(100), 120 << 16));
        assert!(!times.covers(opened_at(99), 120 << 16));
        assert!(!times.covers(opened_at(100), 131 << 16));
    }
}
