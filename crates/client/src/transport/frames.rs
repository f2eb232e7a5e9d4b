//! The envelope of all gRPC messages, and its framing in an HTTP/2 body.

use std::collections::BTreeMap;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message;

use crate::error::{Error, Result};
use crate::transport::gzip;
use crate::transport::network::too_large;

/// The flag for compression, and the length.
pub(crate) const PREFIX_BYTES: usize = 5;
const MALFORMED: &str = "a gRPC message is malformed";

#[derive(Clone, PartialEq, Message)]
struct Payload {
    #[prost(message, optional, tag = "2")]
    metadata: Option<Metadata>,
    #[prost(message, optional, tag = "3")]
    body: Option<Any>,
}

#[derive(Clone, PartialEq, Message)]
struct Metadata {
    #[prost(string, tag = "3")]
    kind: String,
    #[prost(btree_map = "string, string", tag = "7")]
    headers: BTreeMap<String, String>,
    #[prost(string, tag = "8")]
    client_ip: String,
}

#[derive(Clone, PartialEq, Message)]
struct Any {
    #[prost(bytes = "bytes", tag = "2")]
    value: Bytes,
}

/// A message of a server: the name of its type, and its JSON.
#[derive(Debug, PartialEq)]
pub(crate) struct Received {
    pub(crate) kind: String,
    pub(crate) json: Bytes,
}

/// One framed message.
pub(crate) fn encode(
    kind: &str,
    json: &serde_json::Value,
    client_ip: &str,
    headers: &[(&str, &str)],
) -> Bytes {
    let headers = headers
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
        .collect();
    let payload = Payload {
        metadata: Some(Metadata {
            kind: kind.into(),
            headers,
            client_ip: client_ip.into(),
        }),
        body: Some(Any {
            value: json.to_string().into(),
        }),
    }
    .encode_to_vec();
    let mut frame = BytesMut::with_capacity(PREFIX_BYTES + payload.len());
    frame.put_u8(0);
    frame.put_u32(u32::try_from(payload.len()).unwrap_or(u32::MAX));
    frame.put_slice(&payload);
    frame.freeze()
}

/// Splits a body into messages. Skips one that is too large without keeping it, so that the stream goes on. The limit also
/// applies to the unpacked form of a compressed message.
pub(crate) struct Decoder {
    buffer: BytesMut,
    n_to_skip: usize,
    limit: usize,
}

impl Decoder {
    pub(crate) fn new(limit: usize) -> Self {
        Decoder {
            buffer: BytesMut::new(),
            n_to_skip: 0,
            limit,
        }
    }

    pub(crate) fn push(&mut self, chunk: &[u8]) {
        self.buffer.extend_from_slice(chunk);
    }

    /// The next complete message.
    pub(crate) fn pop(&mut self) -> Option<Result<Received>> {
        let n_skipped = self.n_to_skip.min(self.buffer.len());
        self.buffer.advance(n_skipped);
        self.n_to_skip -= n_skipped;
        let [is_compressed, length @ ..] = *self.buffer.first_chunk::<PREFIX_BYTES>()?;
        let length = u32::from_be_bytes(length) as usize;
        if length > self.limit {
            self.buffer.advance(PREFIX_BYTES);
            self.n_to_skip = length;
            return Some(Err(too_large(self.limit)));
        }
        if self.buffer.len() < PREFIX_BYTES + length {
            return None;
        }
        let frame = self
            .buffer
            .split_to(PREFIX_BYTES + length)
            .freeze()
            .slice(PREFIX_BYTES..);
        if self.buffer.is_empty() {
            // Releases the memory of a large message.
            self.buffer = BytesMut::new();
        }
        Some(match is_compressed {
            0 => decode(frame),
            1 => gzip::unpack(&frame, self.limit).and_then(decode),
            _ => Err(Error::bad_response(MALFORMED)),
        })
    }
}

fn decode(message: Bytes) -> Result<Received> {
    match Payload::decode(message) {
        Ok(Payload {
            metadata: Some(metadata),
            body: Some(body),
        }) => Ok(Received {
            kind: metadata.kind,
            json: body.value,
        }),
        _ => Err(Error::bad_response(MALFORMED)),
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[test]
    fn a_compressed_message_may_unpack_to_the_limit_and_the_stream_outlives_a_bad_one() {
        let plain = |n_bytes| encode("A", &"x".repeat(n_bytes).into(), "", &[]);
        let compressed = |n_bytes| {
            let (message, mut member) = (plain(n_bytes).slice(PREFIX_BYTES..), Vec::new());
            let mut encoder = flate2::read::GzEncoder::new(&message[..], flate2::Compression::best());
            encoder.read_to_end(&mut member).unwrap();
            [&[1][..], &(member.len() as u32).to_be_bytes(), &member].concat()
        };
        let limit = plain(5_000).len() - PREFIX_BYTES;
        let mut wrong_checksum = compressed(10);
        *wrong_checksum.iter_mut().nth_back(5).unwrap() ^= 1;
        let mut decoder = Decoder::new(limit);
        let mut read = |frame: &[u8]| {
            decoder.push(frame);
            decoder.pop().unwrap().map(|message| message.json.len())
        };
        assert_eq!(read(&compressed(5_000)), Ok(5_002));
        assert_eq!(read(&compressed(5_001)), Err(too_large(limit)));
        assert!(read(&wrong_checksum).is_err());
        assert_eq!(read(&plain(1)), Ok(3));
    }

    #[test]
    fn a_message_above_the_limit_is_skipped_in_chunks_of_any_size() {
        let frame = |kind, n_bytes| encode(kind, &"x".repeat(n_bytes).into(), "", &[]);
        let body = [frame("A", 1), frame("B", 500), frame("C", 1)].concat();
        for size in [1, 4, 7, 100, body.len()] {
            let (mut decoder, mut kinds) = (Decoder::new(100), Vec::new());
            for chunk in body.chunks(size) {
                decoder.push(chunk);
                while let Some(message) = decoder.pop() {
                    kinds.push(message.map(|message| message.kind));
                }
                assert!(decoder.buffer.len() <= 100 + PREFIX_BYTES);
            }
            assert_eq!(kinds, [Ok("A".into()), Err(too_large(100)), Ok("C".into())]);
        }
    }
}
