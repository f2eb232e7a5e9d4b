//! Reports the end of a connection one poll late.
//!
//! hyper drops a request at that end. If both arrive together, it would never poll the handler, and lose the
//! deregistration of a provider that has exited. So a handler runs until it first waits. A write to the store waits before it begins.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, ReadBuf};

/// The reading half of a connection.
pub(super) struct DeferredEof<R> {
    reader: R,
    has_ended: bool,
}

impl<R> DeferredEof<R> {
    pub(super) fn new(reader: R) -> Self {
        DeferredEof {
            reader,
            has_ended: false,
        }
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for DeferredEof<R> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let room = buffer.remaining();
        let result = ready!(Pin::new(&mut self.reader).poll_read(context, buffer));
        let is_end = match &result {
            Ok(()) => room > 0 && buffer.remaining() == room,
            // TLS without its closing message, or a socket that was closed with unread data. The next read fails or ends too.
            Err(error) => matches!(
                error.kind(),
                io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset
            ),
        };
        if is_end && !std::mem::replace(&mut self.has_ended, true) {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        Poll::Ready(result)
    }
}
