//! Waits for the first byte of a connection. Until then, the connection needs no buffers.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};

use crate::sockets::{Dialed, Duplex};

/// Enough bytes to tell the protocols apart.
pub(super) type Prefix = [u8; 6];

/// Returns the first bytes, and a stream that still begins with them. Waits only for one; zeros stand for those that have not come.
pub(super) async fn peek(mut stream: impl Duplex) -> io::Result<(Prefix, Dialed)> {
    let mut bytes = Prefix::default();
    match stream.read(&mut bytes).await? {
        0 => Err(io::ErrorKind::UnexpectedEof.into()),
        length => Ok((bytes, rewind(bytes[..length].to_vec(), stream))),
    }
}

/// A stream that begins with bytes that were read from it before.
pub(super) fn rewind(unread: Vec<u8>, stream: impl Duplex) -> Dialed {
    Box::new(Rewound { unread, stream })
}

struct Rewound<S> {
    unread: Vec<u8>,
    stream: S,
}

impl<S: Duplex> AsyncRead for Rewound<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.unread.is_empty() {
            let length = self.unread.len().min(buffer.remaining());
            buffer.put_slice(&self.unread[..length]);
            self.unread = self.unread[length..].to_vec();
            return Poll::Ready(Ok(()));
        }
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl<S: Duplex> AsyncWrite for Rewound<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
