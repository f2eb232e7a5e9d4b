//! Adds a text to the answer for an HTTP/1 request that hyper refuses: malformed ones, and those whose head is
//! too large.
//!
//! hyper answers such a request itself, with an empty body, and closes the connection. This module finds that
//! answer by its first bytes and replaces it. No other answer begins with these bytes. It also counts the refusals that
//! have a limit.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes};
use rollcall_core::Limit;
use rollcall_node::Node;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::long_queries::LongQueries;
use super::one_length::OneLength;

/// What follows the status in each answer of hyper.
const EMPTY: &[u8] = b"\r\nconnection: close\r\ncontent-length: 0\r\n";
const MALFORMED: &str = "the request cannot be read: this port speaks HTTP without TLS; quotes, braces, blanks and the \
    like must be percent-escaped in an address or query";
const TWO_LENGTHS: &str = "a request must not have both of the headers Content-Length and Transfer-Encoding";
const LARGE_HEAD: &str = "above the limit http_headers: at most 100 headers, and 131072 bytes together with the path; at most 524288 \
    bytes in a query";
const LONG_ADDRESS: &str = "above the limit query_bytes: at most 524288 bytes in a query about configurations, form_bytes in most \
    others, and 32000 in a path; send more in the body";

/// An answer of hyper: its status, our text, and the limit that the request was above.
type Refusal = (&'static str, &'static str, Option<Limit>);

/// Longest request line that hyper takes, in bytes, without method and version.
const MAX_LINE: usize = u16::MAX as usize - 1;

const LONG_LINE: Refusal = ("HTTP/1.1 414 URI Too Long", LONG_ADDRESS, Some(Limit::QueryBytes));
const REFUSALS: [Refusal; 3] = [
    ("HTTP/1.1 400 Bad Request", MALFORMED, None),
    (
        "HTTP/1.1 431 Request Header Fields Too Large",
        LARGE_HEAD,
        Some(Limit::HttpHeaders),
    ),
    LONG_LINE,
];

/// A connection that adds the text.
pub(super) struct Explain<S> {
    stream: S,
    lengths: OneLength,
    has_two_lengths: bool,
    queries: Option<LongQueries>,
    /// Bytes of the latest request line that hyper has got.
    n_in_line: usize,
    /// True when the last of these bytes has ended that line.
    is_line_whole: bool,
    /// The part of the new answer that is not written yet.
    rest: Bytes,
    /// Counts refusals.
    node: Option<Arc<Node>>,
}

/// The refusal that an answer of hyper begins with.
fn refusal(bytes: &[u8]) -> Option<&'static Refusal> {
    let is_meant = |(status, ..): &&Refusal| {
        let rest = bytes.strip_prefix(status.as_bytes());
        rest.is_some_and(|rest| rest.starts_with(EMPTY))
    };
    REFUSALS.iter().find(is_meant)
}

fn answer(status: &str, text: &str) -> Bytes {
    let length = text.len();
    let head = "connection: close\r\ncontent-type: text/plain;charset=UTF-8\r\ncontent-length";
    format!("{status}\r\n{head}: {length}\r\n\r\n{text}").into()
}

impl<S> Explain<S> {
    /// Wraps a connection. `node` counts refusals.
    pub(super) fn new(stream: S, node: Option<Arc<Node>>) -> Self {
        Explain {
            stream,
            lengths: OneLength::default(),
            has_two_lengths: false,
            queries: None,
            n_in_line: 0,
            is_line_whole: false,
            rest: Bytes::new(),
            node,
        }
    }

    /// The same connection, with the tails of long queries taken out of what hyper reads.
    pub(super) fn with_long_queries(self, queries: LongQueries) -> Self {
        let queries = Some(queries);
        Explain { queries, ..self }
    }

    /// Follows received bytes. Moves those for hyper to the front, and returns their number.
    fn follow(&mut self, bytes: &mut [u8]) -> usize {
        let (mut n_seen, mut n_kept) = (0, 0);
        while let Some(rest) = bytes.get_mut(n_seen..).filter(|rest| !rest.is_empty()) {
            let length = match &mut self.queries {
                Some(queries) if self.lengths.is_in_request_line() => match queries.pass(rest) {
                    0 => match queries.take(rest) {
                        0 => 1,
                        n_taken => {
                            n_seen += n_taken;
                            continue;
                        }
                    },
                    n_passed => n_passed,
                },
                _ => self.lengths.n_bytes_alike(rest),
            };
            let is_in_line = self.lengths.is_in_request_line();
            self.has_two_lengths |= self.lengths.check(rest.get_mut(..length).unwrap_or_default());
            if is_in_line {
                self.n_in_line = length + if self.is_line_whole { 0 } else { self.n_in_line };
                self.is_line_whole = !self.lengths.is_in_request_line();
            }
            if n_kept < n_seen {
                bytes.copy_within(n_seen..n_seen + length, n_kept);
            }
            n_seen += length;
            n_kept += length;
        }
        n_kept
    }
}

impl<S: AsyncWrite + Unpin> Explain<S> {
    /// Writes the new answer, and reports the `length` bytes of the old one as written.
    fn poll_explain(
        &mut self,
        context: &mut Context<'_>,
        refusal: &Refusal,
        length: usize,
    ) -> Poll<io::Result<usize>> {
        if self.rest.is_empty() {
            // hyper blames the headers whenever its buffer is full.
            let is_line_too_long = refusal.2.is_some() && self.n_in_line > MAX_LINE;
            let (status, text, limit) = if is_line_too_long { &LONG_LINE } else { refusal };
            if let (Some(limit), Some(node)) = (limit, &self.node) {
                node.limits().refuse(*limit);
            }
            self.rest = answer(status, if self.has_two_lengths { TWO_LENGTHS } else { text });
        }
        while !self.rest.is_empty() {
            let written = ready!(Pin::new(&mut self.stream).poll_write(context, &self.rest))?;
            if written == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.rest.advance(written);
        }
        Poll::Ready(Ok(length))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Explain<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let n_before = buffer.filled().len();
        ready!(Pin::new(&mut this.stream).poll_read(context, buffer))?;
        let new = buffer.filled_mut().get_mut(n_before..).unwrap_or_default();
        let (n_new, n_kept) = (new.len(), this.follow(new));
        buffer.set_filled(n_before + n_kept);
        if n_new > 0 && n_kept == 0 {
            // No bytes would mean the end of the connection.
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Explain<S> {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        if let Some(refusal) = refusal(bytes) {
            return this.poll_explain(context, refusal, bytes.len());
        }
        Pin::new(&mut this.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        if let Some(refusal) = slices.first().and_then(|first| refusal(first)) {
            return this.poll_explain(context, refusal, slices.iter().map(|slice| slice.len()).sum());
        }
        Pin::new(&mut this.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;

    #[tokio::test]
    async fn refusals_of_the_library_get_a_text_and_nothing_else_is_touched() {
        for (status, text, _) in REFUSALS {
            let mut explain = Explain::new(Vec::new(), None);
            explain.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
            let refusal = [status.as_bytes(), EMPTY, b"date: x\r\n\r\n"].concat();
            explain.write_all(&refusal).await.unwrap();
            let written = String::from_utf8(explain.stream).unwrap();
            let new = written.strip_prefix("HTTP/1.1 200 OK\r\n\r\n").unwrap();
            let (head, body) = new.split_once("\r\n\r\n").unwrap();
            assert!(head.starts_with(status), "{head}");
            assert!(
                head.ends_with(&format!("content-length: {}", text.len())),
                "{head}"
            );
            assert_eq!(body, text);
        }
    }
}
