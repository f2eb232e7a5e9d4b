//! The writes that wait for the next request to one member.
//!
//! The node limits their number, and counts them in `rollcall_writes_waiting`.

use parking_lot::Mutex;
use rollcall_node::action::ForwardId;

use crate::protocol::FORWARDS_IN_REQUEST;

/// Bytes of writes in one request. A larger write has a request of its own.
const MAX_BYTES: usize = 256 << 10;

/// An encoded write.
pub(crate) struct QueuedWrite {
    pub(crate) id: ForwardId,
    pub(crate) message: Vec<u8>,
}

/// The waiting writes; `None` while no task sends them.
#[derive(Default)]
pub(crate) struct ForwardQueue(Mutex<Option<Vec<QueuedWrite>>>);

impl ForwardQueue {
    /// Adds a write. Returns true when the caller must start a task that calls [`ForwardQueue::take_batches`].
    pub(crate) fn push(&self, write: QueuedWrite) -> bool {
        let mut waiting = self.0.lock();
        let was_idle = waiting.is_none();
        waiting.get_or_insert_default().push(write);
        was_idle
    }

    /// Takes all writes, cut into requests. After `None`, the task must end.
    pub(crate) fn take_batches(&self) -> Option<Vec<Vec<QueuedWrite>>> {
        let writes = {
            let mut waiting = self.0.lock();
            waiting.take_if(|writes| writes.is_empty());
            std::mem::take(waiting.as_mut()?)
        };
        let mut batches: Vec<Vec<QueuedWrite>> = Vec::new();
        let mut n_bytes = 0;
        for write in writes {
            n_bytes += write.message.len();
            match batches.last_mut() {
                Some(batch) if batch.len() < FORWARDS_IN_REQUEST && n_bytes <= MAX_BYTES => batch.push(write),
                _ => {
                    n_bytes = write.message.len();
                    batches.push(vec![write]);
                }
            }
        }
        Some(batches)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(n_bytes: usize) -> QueuedWrite {
        QueuedWrite {
            id: ForwardId(1),
            message: vec![0; n_bytes],
        }
    }

    #[test]
    fn one_task_sends_until_it_finds_nothing() {
        let queue = ForwardQueue::default();
        assert!(queue.push(write(1)));
        assert!(queue.take_batches().is_some());
        assert!(!queue.push(write(1)));
        assert!(queue.take_batches().is_some());
        assert!(queue.take_batches().is_none());
        assert!(queue.push(write(1)));
    }

    #[test]
    fn a_request_ends_at_its_bytes_or_its_writes() {
        let queue = ForwardQueue::default();
        for n_bytes in [1, 2 * MAX_BYTES].into_iter().chain([1; FORWARDS_IN_REQUEST + 2]) {
            queue.push(write(n_bytes));
        }
        let sizes: Vec<_> = queue.take_batches().unwrap().iter().map(Vec::len).collect();
        assert_eq!(sizes, [1, 1, FORWARDS_IN_REQUEST, 2]);
    }
}
