//! The gRPC streams of clients. Each has a queue of messages. Clients that do not read are cut off.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use dashmap::DashMap;
use rollcall_core::Millis;
use rollcall_net::client_connection::Transport;
use rollcall_node::request::ConnectionId;
use rollcall_platform::metrics::{Sources, counters};
use tokio::sync::{Semaphore, mpsc};

use crate::outgoing::Outgoing;

/// The streams of all connections that are set up, by the id of the connection at the node.
#[derive(Default)]
pub struct ClientStreams {
    table: DashMap<ConnectionId, Handle, foldhash::fast::RandomState>,
    counts: Counts,
}

counters! {
    /// Counters of client streams.
    struct Counts {
        /// Connections closed because their client did not read: its queue was full (queue_length) or its stream accepted nothing for 60 s
        cut_off = "rollcall_queue_overflows",
    }
}

/// One stream, and the transport below it.
#[derive(Clone)]
pub struct Handle {
    /// The transport.
    pub transport: Arc<Transport>,
    /// The queue of messages for the stream.
    queue: mpsc::Sender<Outgoing>,
    /// Number of messages that may wait, beside one for each subscription.
    queue_length: usize,
    /// Time when the stream last took a message.
    pub progress: Progress,
}

/// Time when a stream last took a message from its queue, or when its queue was last empty.
#[derive(Clone, Debug, Default)]
pub struct Progress(Arc<AtomicU64>);

impl Progress {
    /// Notes that the stream takes a message, or that its queue was empty.
    pub fn note(&self, now: Millis) {
        self.0.store(now.0, Ordering::Relaxed);
    }

    fn at(&self) -> Millis {
        Millis(self.0.load(Ordering::Relaxed))
    }
}

/// Longest time that messages may wait while the stream takes none. Such a client keeps its connection alive but reads
/// nothing, and each waiting message keeps another version of a list in memory.
const STUCK_AFTER: Millis = Millis(60_000);
/// Result of sending a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Delivery {
    /// The message is in the queue.
    Queued,
    /// The connection is gone, or its client has closed the stream.
    NoStream,
    /// The queue is full.
    Full,
    /// The stream has taken no message for too long.
    Stuck,
}

impl ClientStreams {
    /// Adds the metrics of the streams to those of the process.
    pub fn add_metrics(self: &Arc<Self>, sources: &Sources) {
        let streams = self.clone();
        sources.add(move |_, out| {
            let (n_waiting, n_most) = streams.n_waiting();
            streams.counts.metrics(out);
            out.gauge("rollcall_streams", "Open streams to clients", streams.len());
            out.gauge(
                "rollcall_messages_waiting",
                "Messages that wait for the streams of all connections",
                n_waiting,
            );
            out.gauge(
                "rollcall_messages_waiting_most",
                "Messages that wait for the connection with the longest queue",
                n_most,
            );
        });
    }

    /// Adds the stream of a connection. A newer stream replaces the older one.
    pub fn insert(&self, id: ConnectionId, handle: Handle) {
        self.table.insert(id, handle);
    }

    /// The transports of all streams.
    pub fn transports(&self) -> Vec<Arc<Transport>> {
        self.table.iter().map(|handle| handle.transport.clone()).collect()
    }

    /// Removes the stream of a connection.
    pub fn remove(&self, id: ConnectionId) -> Option<Handle> {
        self.table.remove(&id).map(|(_, handle)| handle)
    }

    /// Puts a message into the queue of a stream. Never waits. All services of a client may change at once, so the queue
    /// has one more place for each subscription.
    pub fn send(
        &self,
        id: ConnectionId,
        message: Outgoing,
        n_subscriptions: impl FnOnce() -> usize,
        now: Millis,
    ) -> Delivery {
        let Some(handle) = self.table.get(&id) else {
            return Delivery::NoStream;
        };
        let n_waiting = handle.n_waiting();
        if n_waiting == 0 {
            handle.progress.note(now);
        } else if now.since(handle.progress.at()) > STUCK_AFTER {
            return Delivery::Stuck;
        } else if n_waiting >= handle.queue_length && n_waiting - handle.queue_length >= n_subscriptions() {
            return Delivery::Full;
        }
        match handle.queue.try_send(message) {
            Ok(()) => Delivery::Queued,
            Err(_) => Delivery::NoStream,
        }
    }

    /// True when the stream of the connection is open.
    pub fn has_stream(&self, id: ConnectionId) -> bool {
        self.table
            .get(&id)
            .is_some_and(|handle| !handle.queue.is_closed())
    }

    /// The number of streams.
    pub fn len(&self) -> usize {
        self.table.len()
    }

    /// The number of messages in all queues, and in the longest one.
    pub fn n_waiting(&self) -> (usize, usize) {
        let queues = self.table.iter().map(|handle| handle.n_waiting());
        queues.fold((0, 0), |(sum, most), n| (sum + n, most.max(n)))
    }

    /// Counts a connection that is closed because its client does not read.
    pub(crate) fn note_overflow(&self) {
        self.counts.cut_off.add();
    }

    /// True when there is no stream.
    pub fn is_empty(&self) -> bool {
        self.table.is_empty()
    }
}

impl Handle {
    /// A new stream over `transport`, and the end of its queue from which messages are sent.
    pub fn new(transport: Arc<Transport>, queue_length: usize) -> (Self, mpsc::Receiver<Outgoing>) {
        // The bound changes with the subscriptions, so each sender checks it.
        let (queue, messages) = mpsc::channel(Semaphore::MAX_PERMITS);
        let handle = Handle {
            transport,
            queue,
            queue_length: queue_length.max(1),
            progress: Progress::default(),
        };
        (handle, messages)
    }

    fn n_waiting(&self) -> usize {
        self.queue.max_capacity() - self.queue.capacity()
    }

    /// Queues the answer to a message of the client, unless the queue is full.
    pub fn answer(&self, message: Outgoing) {
        if self.n_waiting() < self.queue_length {
            let _ = self.queue.try_send(message);
        }
    }

    /// Queues the last message of the stream.
    pub fn end_with(&self, last: Outgoing) {
        let _ = self.queue.try_send(last); // The stream may have ended.
    }

    /// Closes the stream and the transport.
    pub fn close(&self) {
        self.end_with(Outgoing::End);
        self.transport.close();
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;

    fn stream(queue_length: usize) -> (Handle, mpsc::Receiver<Outgoing>) {
        let remote = SocketAddr::from(([127, 0, 0, 1], 4000));
        Handle::new(Arc::new(Transport::new(remote, remote, Millis(17))), queue_length)
    }

    #[test]
    fn a_queue_has_its_length_and_a_place_for_each_subscription() {
        let (streams, id) = (ClientStreams::default(), ConnectionId(1));
        let (handle, _unread) = stream(8);
        streams.insert(id, handle.clone());
        (0..20).for_each(|_| handle.answer(Outgoing::SetupAck));
        assert_eq!(handle.n_waiting(), 8);
        let sent = [(); 3].map(|()| streams.send(id, Outgoing::SetupAck, || 2, Millis(0)));
        assert_eq!(sent, [Delivery::Queued, Delivery::Queued, Delivery::Full]);
    }

    #[tokio::test]
    async fn a_stream_that_takes_nothing_for_a_minute_is_stuck_and_a_slow_one_is_not() {
        let (streams, id) = (ClientStreams::default(), ConnectionId(1));
        let (handle, mut stream) = stream(8);
        let progress = handle.progress.clone();
        streams.insert(id, handle);
        let send = |at| streams.send(id, Outgoing::SetupAck, || 0, Millis(at));
        assert_eq!(send(500_000), Delivery::Queued, "the first after a rest");
        assert_eq!(send(560_000), Delivery::Queued);
        stream.recv().await.unwrap();
        progress.note(Millis(560_000));
        assert_eq!(send(620_000), Delivery::Queued, "it is slow");
        assert_eq!(send(620_001), Delivery::Stuck);
    }
}
