//! How several forwarded writes share one request, from format 7 on.
//!
//! The request and the response are sequences of `[index][length][message]`, with numbers of two and four bytes in network
//! order. The messages are those of a single write. A reply has the index of its write, and replies come in any order.

use bytes::{Buf, BufMut, Bytes, BytesMut};

/// Path of a single write, whose message is the whole body.
pub(crate) const SINGLE_PATH: &str = "/forward";
/// Path of several writes.
pub(crate) const BATCH_PATH: &str = "/forwards";

/// Appends a message to a body.
pub(super) fn put(body: &mut Vec<u8>, index: u16, message: &[u8]) {
    body.put_u16(index);
    body.put_u32(message.len() as u32);
    body.put_slice(message);
}

/// Takes the first message with its index, if all of it has arrived.
pub(super) fn take(body: &mut BytesMut) -> Option<(u16, Bytes)> {
    let mut rest = &body[..];
    let index = rest.try_get_u16().ok()?;
    let length = rest.try_get_u32().ok()? as usize;
    if rest.len() < length {
        return None;
    }
    let head = body.len() - rest.len();
    body.advance(head);
    Some((index, body.split_to(length).freeze()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FORMAT_7: &[u8] = b"\x00\x01\x00\x00\x00\x03one\x00\x00\x00\x00\x00\x04zero";

    #[test]
    fn messages_are_written_as_format_7_has_them() {
        let mut body = Vec::new();
        put(&mut body, 1, b"one");
        put(&mut body, 0, b"zero");
        assert_eq!(body, FORMAT_7);
    }

    #[test]
    fn messages_are_read_from_pieces_of_any_size() {
        for size in 1..=FORMAT_7.len() {
            let mut arrived = BytesMut::new();
            let mut read = Vec::new();
            for piece in FORMAT_7.chunks(size) {
                arrived.extend_from_slice(piece);
                read.extend(std::iter::from_fn(|| take(&mut arrived)));
            }
            assert_eq!(read, [(1, "one".into()), (0, "zero".into())]);
        }
    }
}
