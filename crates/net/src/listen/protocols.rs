//! The limits of hyper, and the reasons for which it ends a connection.
//!
//! | limit of HTTP/2 in hyper and h2 | here |
//! |---|---|
//! | 20 streams that are reset before their request is handed over | `frame_pacing.rs` limits the rate of resets |
//! | 1,024 streams in the life of a connection that it refuses, or resets for late frames | the same |
//! | small data frames that wait: half of the connection's window, at 256 bytes each | see [`CONNECTION_WINDOW`] |
//! | 100 empty data frames that end no stream | stays: gRPC libraries send none |
//! | headers: 431 above 16 KiB, the end of the connection above 64 KiB | stays: clients send their tokens in messages |
//! | pings | no limit, because SDKs ping far more often than the specification of gRPC allows |

use std::error::Error;
use std::io;
use std::time::Duration;

use hyper_util::rt::TokioTimer;
use hyper_util::server::conn::auto::Builder;
use rollcall_node::CloseReason;

use super::frame_pacing::{RESETS, ResetFlood};
use super::head_timer::HeadTimer;
use super::inline_streams::InlineStreams;

/// Largest number of requests in progress, and so of unread answers, on one HTTP/2 connection.
const MAX_STREAMS: u32 = 256;
/// Largest head of an HTTP/1 request, in bytes. The start of a query is part of the head. On HTTP/2 hyper allows 16 KiB.
const MAX_HEAD: usize = 128 << 10;
/// Largest number of bytes of one HTTP/2 answer in the send buffer.
const SEND_BUFFER: usize = 64 << 10;
/// Bytes that the other end may send on one stream before they are read.
const STREAM_WINDOW: u32 = 1 << 20;
/// The same for all streams together. So large that a stream's whole window may wait in frames of one acknowledgement each.
const CONNECTION_WINDOW: u32 = 4 * STREAM_WINDOW;

/// The HTTP/1 and HTTP/2 server, with the limits for all connections.
pub(super) fn server(header_limit: Duration, streams: InlineStreams) -> Builder<InlineStreams> {
    let mut builder = Builder::new(streams);
    // The default of hyper is that of `Limit::HttpHeaders`. With `max_headers` it would fill an array for each request.
    builder
        .http1()
        .timer(HeadTimer::default())
        .header_read_timeout(header_limit)
        .max_buf_size(MAX_HEAD);
    builder
        .http2()
        .timer(TokioTimer::new())
        .max_concurrent_streams(MAX_STREAMS)
        .max_pending_accept_reset_streams(RESETS)
        .max_local_error_reset_streams(None)
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_send_buf_size(SEND_BUFFER);
    builder
}

/// Why this end has ended a connection with this error. `None` when the other end has, and for HTTP/1 requests that are
/// refused with a response.
pub(super) fn close_reason(error: &(dyn Error + 'static)) -> Option<CloseReason> {
    if let Some(error) = error.downcast_ref::<h2::Error>() {
        return error.is_library().then(|| match error.reason() {
            Some(h2::Reason::ENHANCE_YOUR_CALM) => CloseReason::Flood,
            _ => CloseReason::Protocol,
        });
    }
    if let Some(error) = error.downcast_ref::<io::Error>() {
        return (error.kind() == io::ErrorKind::TimedOut).then_some(CloseReason::Unread);
    }
    match error.is::<ResetFlood>() {
        true => Some(CloseReason::Flood),
        false => close_reason(error.source()?),
    }
}

/// True when hyper has refused an HTTP/1 request because its head is too large.
pub(super) fn is_head_too_large(error: &(dyn Error + 'static)) -> bool {
    error.downcast_ref().is_some_and(hyper::Error::is_parse_too_large)
}
