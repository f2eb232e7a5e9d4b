//! The log of what this member itself writes. It is bounded, and each peer reads it from its own position.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};

use rollcall_core::events::Provenance;
use rollcall_core::registry::{Digests, OpWithEntries, ReplicationLog, RowOp};
use rollcall_core::sync::Mutex;
use rollcall_core::{Count, MemberId, Metrics};

/// The operation log of this member. Bounded by number and by bytes. Sequence numbers start at 1.
#[derive(Debug)]
pub struct Log {
    me: MemberId,
    ring: Mutex<Ring>,
    is_dirty: AtomicBool,
    gaps: Count,
}

#[derive(Debug, Default)]
struct Ring {
    /// Sequence number of the newest operation; 0 before the first.
    head: u64,
    ops: VecDeque<(RowOp, Provenance)>,
    /// Number of operations that are kept; 0 while nobody asks for them.
    capacity: usize,
    /// Size of all operations that are kept.
    n_bytes: usize,
    /// Largest size of all operations together.
    max_bytes: usize,
}

impl Ring {
    fn push(&mut self, op: RowOp, provenance: Provenance) {
        self.head += 1;
        if self.capacity > 0 {
            self.n_bytes += op.size() + provenance.size();
            self.ops.push_back((op, provenance));
            self.trim();
        }
    }

    /// Drops the oldest operations until the rest is within the limits.
    fn trim(&mut self) {
        while (self.ops.len() > self.capacity || self.n_bytes > self.max_bytes)
            && let Some((op, provenance)) = self.ops.pop_front()
        {
            self.n_bytes -= op.size() + provenance.size();
        }
    }
}

/// What a peer that has everything up to some position gets next.
#[derive(Debug)]
pub(crate) enum Next {
    /// It has everything.
    Nothing,
    /// Operations from this sequence number on.
    Ops(u64, Vec<(RowOp, Provenance)>),
    /// The ring no longer holds what it lacks; the log stands at this position.
    Gap(u64),
}

impl Log {
    /// An empty log of member `me` that keeps `capacity` operations of `max_bytes` bytes in all. The capacity is 0 for a
    /// member without peers.
    pub fn new(me: MemberId, capacity: usize, max_bytes: usize) -> Self {
        let ring = Ring {
            capacity,
            max_bytes,
            ..Ring::default()
        };
        Log {
            me,
            ring: Mutex::new(ring),
            is_dirty: AtomicBool::new(false),
            gaps: Count::default(),
        }
    }

    /// Keeps this many operations from now on.
    pub(crate) fn set_capacity(&self, capacity: usize) {
        let mut ring = self.ring.lock();
        ring.capacity = capacity;
        ring.trim();
    }

    /// Sequence number of the newest operation.
    pub fn head(&self) -> u64 {
        self.ring.lock().head
    }

    /// True once after something was recorded.
    pub(crate) fn take_dirty(&self) -> bool {
        self.is_dirty.load(Ordering::Relaxed) && self.is_dirty.swap(false, Ordering::Relaxed)
    }

    /// What a peer gets next that has everything up to `position`, at most `limit` operations and the further
    /// entries of the last one.
    pub(crate) fn after(&self, position: u64, limit: usize) -> Next {
        let ring = self.ring.lock();
        if position >= ring.head {
            return Next::Nothing;
        }
        let oldest = ring.head + 1 - ring.ops.len() as u64;
        if position + 1 < oldest {
            self.gaps.add();
            return Next::Gap(ring.head);
        }
        let skip = (position + 1 - oldest) as usize;
        let mut ops: Vec<_> = ring.ops.iter().skip(skip).take(limit).cloned().collect();
        let last = ops
            .last()
            .map(|(op, _)| op)
            .filter(|_| ops.len() == limit)
            .cloned();
        let rest = ring.ops.iter().skip(skip + ops.len());
        ops.extend(
            rest.take_while(|(op, _)| last.as_ref().is_some_and(|last| op.continues(last)))
                .cloned(),
        );
        Next::Ops(position + 1, ops)
    }

    /// The root over this member's rows, if the log stands at `position`. A digest belongs to one position.
    pub(crate) fn root_at(&self, position: u64, digests: &Digests) -> Option<u64> {
        let ring = self.ring.lock();
        (ring.head == position).then(|| digests.logged_root(self.me))?
    }

    pub(crate) fn metrics(&self, out: &mut Metrics) {
        out.gauge(
            "rollcall_log_bytes",
            "Bytes of the changes that this node keeps for members that are behind",
            self.ring.lock().n_bytes,
        );
        out.counter(
            "rollcall_log_gaps",
            "Times a member was so far behind that the log of changes no longer had its next change \
             (log_capacity)",
            &self.gaps,
        );
    }
}

impl ReplicationLog for Log {
    fn record(&self, op: RowOp, provenance: Provenance, digests: &Digests, bucket: usize, delta: u64) {
        self.record_run(op.into(), provenance, digests, bucket, delta);
    }

    fn record_run(
        &self,
        run: OpWithEntries,
        provenance: Provenance,
        digests: &Digests,
        bucket: usize,
        delta: u64,
    ) {
        let mut ring = self.ring.lock();
        digests.add(self.me, bucket, delta);
        if run.further.is_empty() {
            ring.push(run.op, provenance);
        } else {
            run.into_run().for_each(|op| ring.push(op, provenance.clone()));
        }
        drop(ring);
        self.is_dirty.store(true, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use rollcall_core::registry::{ClientId, Record, RecordKey};
    use rollcall_core::{Millis, Registry, Stamp};

    use super::*;

    fn unknown() -> Provenance {
        Provenance::at(MemberId(1), rollcall_core::events::Cause::Unknown)
    }

    #[test]
    fn a_reader_gets_what_it_lacks_or_learns_of_the_gap() {
        let me = MemberId(1);
        let registry = Registry::new(me, 1, 0, Millis(0));
        let log = Log::new(me, 3, usize::MAX);
        std::assert_matches!(log.after(0, 10), Next::Nothing);
        for number in 1..=5 {
            let op = RowOp::ClientGone {
                client: ClientId::new(me, number),
            };
            log.record(op, unknown(), registry.digests(), 0, number);
        }
        std::assert_matches!(log.after(5, 10), Next::Nothing);
        std::assert_matches!(log.after(1, 10), Next::Gap(5));
        let Next::Ops(first, ops) = log.after(2, 2) else {
            panic!("expected operations")
        };
        assert_eq!((first, ops.len()), (3, 2));
        assert!(log.root_at(4, registry.digests()).is_none());
        assert!(log.root_at(5, registry.digests()).is_some());
        assert!(log.take_dirty() && !log.take_dirty());
        log.set_capacity(1);
        std::assert_matches!(log.after(3, 10), Next::Gap(5));
        std::assert_matches!(log.after(4, 10), Next::Ops(5, _));
        log.set_capacity(0);
        std::assert_matches!(log.after(4, 10), Next::Gap(5));
    }

    #[test]
    fn large_operations_push_the_oldest_out() {
        let me = MemberId(1);
        let registry = Registry::new(me, 1, 0, Millis(0));
        let switch = |length: usize| RowOp::Record {
            key: RecordKey::Switch("s".into()),
            stamp: Stamp::default(),
            record: Some(Record::Switch("x".repeat(length).into())),
        };
        let log = Log::new(me, 100, 10_000);
        for length in [4_000, 4_000, 4_000] {
            log.record(switch(length), unknown(), registry.digests(), 0, 1);
        }
        std::assert_matches!(log.after(0, 10), Next::Gap(3));
        std::assert_matches!(log.after(1, 10), Next::Ops(2, _));
        // Nobody gets an operation from the log that is larger than the whole log. Digests bring its row.
        log.record(switch(20_000), unknown(), registry.digests(), 0, 1);
        std::assert_matches!(log.after(3, 10), Next::Gap(4));
        assert_eq!(log.ring.lock().n_bytes, 0);
    }
}
