//! Paces what h2 reads, and tells cancelled calls from a flood of resets.
//!
//! h2 reads all that has arrived before it hands over a request, and ends the connection when too much waits in
//! it. After a pause of the node or the network, that hits honest clients. So h2 gets a few frames in each poll,
//! and the rest waits in the kernel.
//!
//! h2 also counts resets, some of them over the whole life of a connection. This file limits their rate instead:
//! each reset, of either end, takes one from an allowance that fills again while the node waits for the other end.
//!
//! To see whether a newer h2 still needs this module, leave it out and run
//! `all_requests_of_a_burst_are_answered` and
//! `calls_that_are_taken_back_at_once_end_the_connection`.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use parking_lot::Mutex;
use rollcall_core::Micros;
use rollcall_platform::clock::Clock;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Number of frames after which a poll of h2 reads no more.
const FRAMES_AT_A_TIME: usize = 256;
/// Largest number of resets in one burst.
pub(super) const RESETS: usize = 20_000;
/// Time of waiting that allows one more reset.
const WAIT_FOR_RESET: Micros = Micros(100);

/// The first bytes of a client of HTTP/2.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// Bytes before the content of a frame.
const FRAME_HEAD: usize = 9;
/// Type of the frame `RST_STREAM`.
const RESET: u8 = 3;

/// A socket whose reads are paced once it speaks HTTP/2. Clones share the socket.
pub(super) struct FramePacing<S>(Arc<Mutex<Socket<S>>>);

struct Socket<S> {
    stream: S,
    clock: Clock,
    /// The part of the preface that has not arrived; `None` for HTTP/1.
    preface: Option<&'static [u8]>,
    received: Frames,
    sent: Frames,
    /// True when a read was put off.
    is_paused: bool,
    /// True while the other end takes no data.
    is_blocked: bool,
    /// True when it has taken data since the last pause.
    has_written: bool,
    /// Number of resets that waiting has made up for.
    n_forgiven: usize,
    /// Time since which there is nothing to read. Noted only while resets are owed.
    waits_since: Option<Micros>,
}

/// Counts the frames of one direction.
#[derive(Default)]
struct Frames {
    /// Number of frames since the last pause.
    n_recent: usize,
    n_resets: usize,
    /// The start of a head that is not complete, and its length.
    head: ([u8; FRAME_HEAD], usize),
    /// Bytes until the end of the current frame.
    n_left: usize,
}

impl Frames {
    fn follow(&mut self, mut bytes: &[u8]) {
        while let Some(rest) = bytes.get(self.n_left..) {
            self.n_left = 0;
            let (head, n_known) = &mut self.head;
            let (part, content) = rest.split_at(rest.len().min(FRAME_HEAD - *n_known));
            head[*n_known..][..part.len()].copy_from_slice(part);
            *n_known = (*n_known + part.len()) % FRAME_HEAD;
            if *n_known > 0 || part.is_empty() {
                return;
            }
            self.n_left = u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize;
            self.n_recent += 1;
            self.n_resets += usize::from(head[3] == RESET);
            bytes = content;
        }
        self.n_left -= bytes.len();
    }
}

impl<S> Clone for FramePacing<S> {
    fn clone(&self) -> Self {
        FramePacing(self.0.clone())
    }
}

impl<S> FramePacing<S> {
    pub(super) fn new(stream: S, clock: Clock) -> Self {
        FramePacing(Arc::new(Mutex::new(Socket {
            stream,
            clock,
            preface: Some(PREFACE),
            received: Frames::default(),
            sent: Frames::default(),
            is_paused: false,
            is_blocked: false,
            has_written: false,
            n_forgiven: 0,
            waits_since: None,
        })))
    }

    /// Lets the next poll read on. Call this after each poll of h2.
    ///
    /// # Errors
    /// The connection must end.
    pub(super) fn end_poll(&self, context: &Context<'_>) -> Result<(), ResetFlood> {
        let mut socket = self.0.lock();
        // Frames may cause others, which would collect without limit while the other end reads none.
        if !socket.is_blocked || socket.has_written {
            (socket.received.n_recent, socket.has_written) = (0, false);
            if std::mem::take(&mut socket.is_paused) {
                context.waker().wake_by_ref();
            }
        }
        match socket.n_owed() > RESETS {
            true => Err(ResetFlood),
            false => Ok(()),
        }
    }
}

/// The allowance for resets is used up.
#[derive(Debug, thiserror::Error)]
#[error("more than {RESETS} streams were reset without a rest")]
pub(super) struct ResetFlood;

impl<S> Socket<S> {
    fn n_owed(&self) -> usize {
        self.received.n_resets + self.sent.n_resets - self.n_forgiven
    }

    fn note_received(&mut self, bytes: &[u8]) {
        let Some(preface) = self.preface else { return };
        let (start, frames) = bytes.split_at(bytes.len().min(preface.len()));
        self.preface = preface.strip_prefix(start);
        if self.preface.is_some() {
            self.received.follow(frames);
        }
        if let Some(since) = self.waits_since.take() {
            let n_earned = self.clock.fine().0.saturating_sub(since.0) / WAIT_FOR_RESET.0;
            self.n_forgiven += self.n_owed().min(usize::try_from(n_earned).unwrap_or(usize::MAX));
        }
    }

    fn note_sent(&mut self, slices: &[IoSlice<'_>], mut n_bytes: usize) {
        for slice in slices {
            let n_of_slice = n_bytes.min(slice.len());
            self.sent.follow(&slice[..n_of_slice]);
            n_bytes -= n_of_slice;
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for FramePacing<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let socket = &mut *self.0.lock();
        if socket.received.n_recent >= FRAMES_AT_A_TIME {
            socket.is_paused = true;
            return Poll::Pending;
        }
        let n_before = buffer.filled().len();
        let read = Pin::new(&mut socket.stream).poll_read(context, buffer);
        if read.is_ready() {
            socket.note_received(&buffer.filled()[n_before..]);
        } else if socket.n_owed() > 0 && socket.waits_since.is_none() {
            socket.waits_since = Some(socket.clock.fine());
        }
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for FramePacing<S> {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let socket = &mut *self.0.lock();
        let written = Pin::new(&mut socket.stream).poll_write_vectored(context, slices);
        socket.is_blocked = written.is_pending();
        if let (Poll::Ready(Ok(n_bytes)), Some([])) = (&written, socket.preface) {
            socket.has_written = true;
            socket.note_sent(slices, *n_bytes);
        }
        written
    }

    fn is_write_vectored(&self) -> bool {
        self.0.lock().stream.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.lock().stream).poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.lock().stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_counted_wherever_they_are_cut() {
        let frame = |kind, n_bytes: u16| {
            let [high, low] = n_bytes.to_be_bytes();
            [
                vec![0, high, low, kind, 0, 0, 0, 0, 1],
                vec![RESET; n_bytes.into()],
            ]
            .concat()
        };
        let bytes = [
            frame(4, 0),
            frame(RESET, 4),
            frame(0, 300),
            frame(RESET, 4),
            frame(4, 0),
        ]
        .concat();
        for size in 1..=bytes.len() {
            let mut frames = Frames::default();
            for piece in bytes.chunks(size) {
                frames.follow(piece);
                frames.follow(&[]);
            }
            assert_eq!(
                (frames.n_recent, frames.n_resets, frames.n_left),
                (5, 2, 0),
                "{size}"
            );
        }
    }
}
