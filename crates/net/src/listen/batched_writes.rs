//! Joins the writes of an HTTP/2 connection.
//!
//! h2 writes the data and the trailers of each response on their own, and long data frame by frame. A system call
//! costs far more than a copy of these bytes. So they are collected, and sent when h2 has nothing more to do.
//! The buffer exists only until then.
//!
//! This module is for speed: `scripts/bench.sh` shows whether it still pays after an upgrade of hyper or h2.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::bytes_in_flight::{Held, Hold};

/// Largest batch, in bytes.
const BATCH: usize = 128 << 10;
/// First size of the buffer, in bytes. The allocator keeps pieces of this size at hand for each thread.
const SMALL_BATCH: usize = 14 << 10;

/// A socket whose writes may wait for [`BatchedWrites::poll_send`]. Clones share the socket.
pub(super) struct BatchedWrites<S>(Arc<Mutex<Socket<S>>>);

struct Socket<S> {
    stream: S,
    is_batching: bool,
    /// True from a write until the stream is flushed.
    is_dirty: bool,
    batch: Vec<u8>,
    n_sent: usize,
    held: Arc<Held>,
    /// Counts the batch in the budget while the socket does not take it.
    blocked: Option<Hold>,
}

impl<S> Clone for BatchedWrites<S> {
    fn clone(&self) -> Self {
        BatchedWrites(self.0.clone())
    }
}

impl<S: AsyncWrite + Unpin> BatchedWrites<S> {
    /// Passes all writes on until [`BatchedWrites::begin`]. Bytes that must wait count in `held`.
    pub(super) fn new(stream: S, held: Arc<Held>) -> Self {
        BatchedWrites(Arc::new(Mutex::new(Socket {
            stream,
            is_batching: false,
            is_dirty: false,
            batch: Vec::new(),
            n_sent: 0,
            held,
            blocked: None,
        })))
    }

    /// Collects writes from now on.
    pub(super) fn begin(&self) {
        let mut socket = self.0.lock();
        socket.is_batching = true;
        socket.is_dirty = true; // A flush of h2 may be under way.
    }

    /// Sends what is collected. Call this after each poll of h2.
    pub(super) fn poll_send(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut socket = self.0.lock();
        if socket.is_dirty {
            ready!(socket.poll_write_batch(context))?;
            ready!(Pin::new(&mut socket.stream).poll_flush(context))?;
            (socket.batch, socket.is_dirty) = (Vec::new(), false);
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> Socket<S> {
    fn poll_write_batch(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while let Some(rest @ [_, ..]) = self.batch.get(self.n_sent..) {
            match Pin::new(&mut self.stream).poll_write(context, rest)? {
                Poll::Ready(0) => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                Poll::Ready(n_bytes) => self.n_sent += n_bytes,
                Poll::Pending => {
                    let count = || Hold::new(&self.held, self.batch.len());
                    self.blocked.get_or_insert_with(count);
                    return Poll::Pending;
                }
            }
        }
        self.batch.clear();
        self.n_sent = 0;
        if self.blocked.take().is_some() {
            context.waker().wake_by_ref(); // h2 may wait for room in the batch.
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for BatchedWrites<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.lock().stream).poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for BatchedWrites<S> {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let socket = &mut *self.0.lock();
        let n_bytes: usize = slices.iter().map(|slice| slice.len()).sum();
        if socket.blocked.is_some() || socket.batch.len() + n_bytes > BATCH {
            ready!(socket.poll_write_batch(context))?;
        }
        socket.is_dirty = socket.is_batching;
        if !socket.is_batching || n_bytes > BATCH {
            return Pin::new(&mut socket.stream).poll_write_vectored(context, slices);
        }
        let batch = &mut socket.batch;
        let size = if batch.len() + n_bytes <= SMALL_BATCH {
            SMALL_BATCH
        } else {
            BATCH
        };
        batch.reserve_exact(size - batch.len());
        slices.iter().for_each(|slice| batch.extend_from_slice(slice));
        Poll::Ready(Ok(n_bytes))
    }

    fn is_write_vectored(&self) -> bool {
        self.0.lock().stream.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut socket = self.0.lock();
        match socket.is_batching {
            true => Poll::Ready(Ok(())),
            false => Pin::new(&mut socket.stream).poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_send(context))?;
        Pin::new(&mut self.0.lock().stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use futures_util::FutureExt;
    use rollcall_platform::clock::Clock;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

    use super::*;
    use crate::listen::bytes_in_flight::InFlight;

    /// The end of the server, and that of the client.
    fn connected(n_buffered: usize) -> (BatchedWrites<DuplexStream>, DuplexStream) {
        let (server, client) = tokio::io::duplex(n_buffered);
        let held = InFlight::new(None, Clock::start()).connection();
        (BatchedWrites::new(server, held), client)
    }

    #[tokio::test]
    async fn writes_leave_together_and_the_buffer_is_given_back() {
        let (mut server, mut client) = connected(100);
        let mut received = || {
            let mut text = Vec::new();
            client.read_buf(&mut text).now_or_never();
            text
        };
        server.write_all(b"a").await.unwrap();
        assert_eq!(received(), b"a");
        server.begin();
        for text in [b"b", b"c"] {
            server.write_all(text).await.unwrap();
            server.flush().await.unwrap();
        }
        assert_eq!(received(), b"");
        poll_fn(|context| server.poll_send(context)).await.unwrap();
        assert_eq!(received(), b"bc");
        assert_eq!(server.0.lock().batch.capacity(), 0);
    }

    #[tokio::test]
    async fn a_slow_reader_gets_all_bytes_in_order_and_the_batch_stays_bounded() {
        let (mut server, mut client) = connected(5_000);
        server.begin();
        let sizes = [1, SMALL_BATCH, BATCH - 1, 2, BATCH + 1, 3 * BATCH, 7];
        let texts: Vec<_> = (0u8..).zip(sizes).map(|(byte, n)| vec![byte; n]).collect();
        let write = async {
            for text in &texts {
                server.write_all(text).await.unwrap();
                assert!(server.0.lock().batch.capacity() <= BATCH);
            }
            server.shutdown().await.unwrap();
        };
        let mut received = Vec::new();
        tokio::join!(write, client.read_to_end(&mut received)).1.unwrap();
        assert!(received == texts.concat());
    }
}
