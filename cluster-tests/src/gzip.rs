//! Reads compressed lists as strictly as the strictest SDK, and counts them.

use std::io::Read;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

use anyhow::{Result, ensure};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use flate2::bufread::GzDecoder;
use futures_util::StreamExt;
use http::{HeaderValue, Request, Response};
use http_body_util::{BodyStream, StreamBody};
use hyper::body::{Frame, Incoming};
use tonic::Status;
use tonic::body::Body;

/// Bytes before each message of gRPC: the flag for compression, and the length.
const PREFIX: usize = 5;

/// The text of exactly one gzip member.
///
/// # Errors
/// The member is broken, its CRC or its length is wrong, or something follows it.
pub fn unpack(mut member: &[u8]) -> Result<Vec<u8>> {
    let mut text = Vec::new();
    GzDecoder::new(&mut member).read_to_end(&mut text)?;
    ensure!(member.is_empty(), "{} bytes follow the member", member.len());
    Ok(text)
}

/// Whether the calls of one connection announce gzip, and what they have got. Other calls fail at any sign of it, as in the
/// SDK for Rust.
#[derive(Debug, Default)]
pub struct Gzip {
    is_announced: AtomicBool,
    n_messages: AtomicUsize,
    n_saved: AtomicUsize,
}

impl Gzip {
    /// Applies to the calls and streams that begin from now on.
    pub fn announce(&self, is_announced: bool) {
        self.is_announced.store(is_announced, Relaxed);
    }

    /// The number of compressed messages that have been read.
    pub fn n_messages(&self) -> usize {
        self.n_messages.load(Relaxed)
    }

    /// The bytes by which they were shorter than their plain forms.
    pub fn n_saved(&self) -> usize {
        self.n_saved.load(Relaxed)
    }

    /// Adds the header to a call, if gzip is announced. Then its response must pass [`Gzip::unpacked`].
    pub(crate) fn announce_in(self: &Arc<Self>, request: &mut Request<Body>) -> Option<Arc<Self>> {
        self.is_announced.load(Relaxed).then(|| {
            let gzip = HeaderValue::from_static("gzip");
            request.headers_mut().insert("grpc-accept-encoding", gzip);
            self.clone()
        })
    }

    /// The same response with plain messages. They are unpacked when they are read.
    pub(crate) fn unpacked(self: Arc<Self>, mut response: Response<Incoming>) -> Response<Body> {
        let coding = response.headers_mut().remove("grpc-encoding");
        let (is_gzip, mut unread) = (coding.is_some_and(|name| name == "gzip"), BytesMut::new());
        let plain = move |frame: hyper::Result<Frame<Bytes>>| {
            let frame = frame.map_err(|error| Status::from_error(error.into()))?;
            let Some(data) = frame.data_ref() else {
                return Ok(frame);
            };
            unread.extend_from_slice(data);
            let messages = self.take_messages(&mut unread, is_gzip);
            messages
                .map(Frame::data)
                .map_err(|error| Status::internal(format!("{error:#}")))
        };
        response.map(|body| Body::new(StreamBody::new(BodyStream::new(body).map(plain))))
    }

    fn take_messages(&self, unread: &mut BytesMut, is_gzip: bool) -> Result<Bytes> {
        let mut plain = BytesMut::new();
        while let Some(length) = unread.get(1..PREFIX).map(|mut length| length.get_u32() as usize)
            && unread.len() >= PREFIX + length
        {
            let frame = unread.split_to(PREFIX + length);
            if frame[0] != 1 {
                plain.put(frame);
                continue;
            }
            ensure!(is_gzip, "a compressed message without `grpc-encoding: gzip`");
            let message = unpack(&frame[PREFIX..])?;
            self.n_messages.fetch_add(1, Relaxed);
            self.n_saved
                .fetch_add(message.len().saturating_sub(length), Relaxed);
            plain.put_u8(0);
            plain.put_u32(message.len().try_into()?);
            plain.put_slice(&message);
        }
        Ok(plain.freeze())
    }
}
