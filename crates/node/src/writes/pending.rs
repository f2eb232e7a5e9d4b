//! Writes whose answers must wait: for the reply of the owner, until a second member has the change, or until this
//! node has the change. Every wait has a time limit.

use std::collections::BTreeMap;
use std::sync::Arc;

use rollcall_core::events::Author;
use rollcall_core::sync::Mutex;
use rollcall_core::{MemberId, Millis};

use crate::action::{Accepted, CorrelationId, ForwardId};
use crate::error::NodeError;
use crate::request::{HttpWrite, WriteDone};

/// Largest number of waiting writes.
const MAX_PENDING: usize = 65_536;

/// A complete answer that must wait before it is sent.
#[derive(Clone, Debug)]
pub(super) struct Answer {
    pub(super) correlation_id: CorrelationId,
    pub(super) result: Result<WriteDone, NodeError>,
    pub(super) accepted: Option<Accepted>,
    /// The write that another member has applied. This node repeats it if the change does not arrive in time.
    pub(super) forwarded: Option<Box<Job>>,
}

/// A write that no member has applied yet.
#[derive(Clone, Debug)]
pub(super) struct Job {
    pub(super) correlation_id: CorrelationId,
    pub(super) write: HttpWrite,
    /// The members that have got this write.
    pub(super) tried: Vec<MemberId>,
    pub(super) way: Way,
    pub(super) by: Option<Arc<Author>>,
}

impl Job {
    pub(super) fn new(
        correlation_id: CorrelationId,
        write: HttpWrite,
        way: Way,
        by: Option<Arc<Author>>,
    ) -> Self {
        Job {
            correlation_id,
            write,
            tried: Vec::new(),
            way,
            by,
        }
    }
}

/// A write that was sent to another member.
#[derive(Clone, Debug)]
pub(super) struct Forwarded {
    pub(super) job: Job,
    pub(super) to: MemberId,
}

/// History of a write.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Way {
    /// Number of times that the write was forwarded.
    pub(super) hops: u8,
    /// Hybrid time when a member took the write from its client. `None` when this node took the write and has not
    /// forwarded it yet.
    pub(super) received_at: Option<u64>,
    /// True when another member took the write from its client.
    pub(super) is_forwarded: bool,
    /// True when a member gave no usable reply. Then some time has passed since the client sent the write.
    pub(super) has_failed: bool,
    /// Number of times that a member had a newer version of the row.
    pub(super) n_outdated: u8,
}

#[derive(Debug, Default)]
struct Waits {
    next_id: u64,
    /// The position up to which some other member has the log of this node.
    replicated: u64,
    forwards: BTreeMap<ForwardId, Forwarded>,
    /// Answers that wait until this node has applied the log of a member up to a position. With `None`, they wait
    /// until any other member has the log of this node up to there.
    positions: BTreeMap<(Option<MemberId>, u64, u64), (Millis, Answer)>,
    deadlines: BTreeMap<(Millis, u64), (Option<MemberId>, u64)>,
}

impl Way {
    /// True when the client has just sent this write to this node. Then a newer version of the row comes from the same
    /// moment or from a faster clock, and the write may replace it. If time has passed, the newer version was made
    /// later, and stays.
    pub(super) fn is_own_and_prompt(&self) -> bool {
        !self.is_forwarded && !self.has_failed
    }

    /// Time for the version of the row when this node applies the write; `None` for the current time.
    pub(super) fn taken_before(&self) -> Option<u64> {
        if self.is_own_and_prompt() {
            None
        } else {
            self.received_at
        }
    }
}

/// All waiting writes of a node.
#[derive(Debug, Default)]
pub(super) struct Pending(Mutex<Waits>);

impl Pending {
    pub(super) fn len(&self) -> usize {
        let waits = self.0.lock();
        waits.forwards.len() + waits.positions.len()
    }

    pub(super) fn is_full(&self) -> bool {
        self.len() >= MAX_PENDING
    }

    pub(super) fn add_forward(&self, forwarded: Forwarded) -> ForwardId {
        let mut waits = self.0.lock();
        waits.next_id += 1;
        let id = ForwardId(waits.next_id);
        waits.forwards.insert(id, forwarded);
        id
    }

    pub(super) fn take_forward(&self, id: ForwardId) -> Option<Forwarded> {
        self.0.lock().forwards.remove(&id)
    }

    /// Removes and returns the forwarded writes that a member has not answered.
    pub(super) fn take_forwards_to(&self, member: MemberId) -> Vec<Forwarded> {
        let mut waits = self.0.lock();
        let to_member = waits
            .forwards
            .extract_if(.., |_, forwarded| forwarded.to == member);
        to_member.map(|(_, forwarded)| forwarded).collect()
    }

    /// Keeps an answer until this node has applied the log of `member` up to `seq`, but not longer than until
    /// `deadline`. With `None`, keeps the answer until any other member has the log of this node up to `seq`.
    /// Returns the answer if that is so already.
    pub(super) fn add_wait(
        &self,
        member: Option<MemberId>,
        seq: u64,
        deadline: Millis,
        answer: Answer,
    ) -> Option<Answer> {
        let mut waits = self.0.lock();
        if member.is_none() && waits.replicated >= seq {
            return Some(answer);
        }
        waits.next_id += 1;
        let n = waits.next_id;
        waits.positions.insert((member, seq, n), (deadline, answer));
        waits.deadlines.insert((deadline, n), (member, seq));
        None
    }

    /// Removes and returns the answers that waited for this position.
    pub(super) fn reached(&self, member: Option<MemberId>, seq: u64) -> Vec<Answer> {
        let mut waits = self.0.lock();
        if member.is_none() {
            waits.replicated = waits.replicated.max(seq);
        }
        let mut ready = Vec::new();
        while let Some((&key, _)) = waits
            .positions
            .range((member, 0, 0)..=(member, seq, u64::MAX))
            .next()
        {
            if let Some((deadline, answer)) = waits.positions.remove(&key) {
                waits.deadlines.remove(&(deadline, key.2));
                ready.push(answer);
            }
        }
        ready
    }

    /// Removes and returns the answers whose deadline is over.
    pub(super) fn overdue(&self, now: Millis) -> Vec<Answer> {
        let mut waits = self.0.lock();
        let mut ready = Vec::new();
        while let Some((&(deadline, n), &(member, seq))) = waits.deadlines.first_key_value()
            && deadline <= now
        {
            waits.deadlines.pop_first();
            if let Some((_, answer)) = waits.positions.remove(&(member, seq, n)) {
                ready.push(answer);
            }
        }
        ready
    }

    pub(super) fn next_due(&self) -> Option<Millis> {
        self.0.lock().deadlines.keys().next().map(|d| d.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(n: u64) -> Answer {
        Answer {
            correlation_id: CorrelationId(n),
            result: Ok(WriteDone::Ok),
            accepted: None,
            forwarded: None,
        }
    }

    fn correlation_ids(answers: Vec<Answer>) -> Vec<u64> {
        answers.into_iter().map(|a| a.correlation_id.0).collect()
    }

    #[test]
    fn an_answer_leaves_when_its_position_is_reached_or_its_time_is_over() {
        let pending = Pending::default();
        let member = Some(MemberId(1));
        pending.add_wait(None, 5, Millis(20), answer(1));
        pending.add_wait(None, 6, Millis(20), answer(2));
        pending.add_wait(member, 5, Millis(500), answer(3));
        assert_eq!(correlation_ids(pending.reached(None, 5)), [1]);
        assert_eq!(correlation_ids(pending.reached(member, 4)), [] as [u64; 0]);
        assert_eq!(correlation_ids(pending.overdue(Millis(20))), [2]);
        assert_eq!(correlation_ids(pending.reached(member, 9)), [3]);
        assert_eq!((pending.len(), pending.next_due()), (0, None));
    }
}
