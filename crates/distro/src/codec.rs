//! Bytes of messages between members, and their format versions.
//!
//! A message is `[format version][kind][flags][body]`. The body is bincode's standard configuration, deflated when
//! its flag is set. Decoding checks every length before it allocates, and refuses bytes after the body.
//!
//! **Changing a message.** Members of two adjacent versions must work together, since a cluster is updated one member
//! after the other. So a released message never changes. What a later version needs is a new variant, or a new kind of
//! message, whose [`Message::since`] names that version; [`FORMAT`] rises by one. Each link, forward and probe is
//! written in the newest version that both sides speak, and whoever sends leaves out what that version does not have.
//! `tests/formats` keeps the bytes of every released version. `tests/replication/versions.rs` proves with a version
//! that only tests have that all this works.

use std::io::{Read, Write};
use std::ops::RangeInclusive;

use bincode::{Decode, Encode};
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use rollcall_core::events::Author;
use rollcall_core::registry::RecordKey;

use crate::message::{
    AuthoredForward, Challenge, Forward, ForwardReply, Frame, LinkHello, LinkRefusal, Op, Probe, Proof,
    Reply, Seal, Sealed, Verdict, Welcome, WireRecordKey,
};

/// The newest format version that this code speaks.
pub const FORMAT: u8 = if cfg!(feature = "next-format") { 10 } else { 9 };
/// Versions that the release before version 1 has used for other messages. They are never spoken again.
const RETIRED: RangeInclusive<u8> = 2..=4;
/// The oldest format version in which members work together: that of the previous release. Older members are refused.
pub const OLDEST_FORMAT: u8 = 8;
/// The lowest format version that the previous release offers. It tells that release from an older one with the same newest version.
const OLDEST_OFFER: u8 = 8;
/// The version in the head of a message as long as neither side knows what the other one speaks. All releases read it.
pub const FIRST_FORMAT: u8 = 1;
/// Largest body, before compression, in bytes. Senders keep theirs far below. Only a row that an earlier build has kept
/// on its disk may be large: it took rows of up to 16 MiB, and such a row still fits into a message.
pub const MAX_BODY: usize = (16 << 20) + (64 << 10);
/// Bodies from this size on are deflated, in bytes.
pub(crate) const DEFLATE_FROM: usize = 4 << 10;
/// The same for frames of the log. Clients wait for the smaller ones; a larger one is a backlog, as on a slow link.
const DEFLATE_LOG_FROM: usize = 64 << 10;
/// First size of the buffer of a message, in bytes. Most messages fit.
const FIRST_CAPACITY: usize = 256;
/// Largest message from a sender that has not proven the cluster secret yet, in bytes. It is not deflated.
pub const MAX_UNPROVEN: usize = DEFLATE_FROM;
/// The body is deflated.
const FLAG_DEFLATED: u8 = 1;

/// Bytes that cannot be read.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CodecError {
    /// Shorter than the head.
    #[error("message of {0} bytes is shorter than its head")]
    Short(usize),
    /// A format version that this code does not speak, or that does not have the message.
    #[error("format version {0} is not spoken here")]
    Version(u8),
    /// Another kind of message than expected.
    #[error("message kind {found}, expected {expected}")]
    Kind {
        /// Kind in the head.
        found: u8,
        /// Kind asked for.
        expected: u8,
    },
    /// Unknown flags.
    #[error("unknown flags {0:#04x}")]
    Flags(u8),
    /// The body is larger than [`MAX_BODY`].
    #[error("body is larger than {MAX_BODY} bytes")]
    TooLarge,
    /// More bytes than a sender may send before it has proven the cluster secret.
    #[error("message of {0} bytes before a proof of the cluster secret, and the limit is {MAX_UNPROVEN}")]
    Unproven(usize),
    /// The body does not decode.
    #[error("body does not decode: {0}")]
    Body(String),
    /// Bytes follow the body.
    #[error("{0} bytes follow the body")]
    Trailing(usize),
}

/// A message with a kind of its own.
pub trait Message: Encode + Decode<()> {
    /// Number of the kind in the head.
    const KIND: u8;

    /// The first format version that has this message. It matters only above [`OLDEST_FORMAT`].
    fn since(&self) -> u8 {
        FIRST_FORMAT
    }

    /// Size from which the body is deflated, in bytes. Readers take both forms at any size.
    fn deflate_from(&self) -> usize {
        DEFLATE_FROM
    }
}

macro_rules! kinds {
    ($($kind:literal $name:ty),* $(,)?) => {
        $(impl Message for $name { const KIND: u8 = $kind; })*
    };
}

kinds! {
    1 LinkHello, 2 Challenge, 3 Proof, 4 Result<Welcome, LinkRefusal>,
    8 Forward, 9 ForwardReply,
    10 Verdict, 11 Sealed, 12 Seal, 13 AuthoredForward,
}

impl Message for Frame {
    const KIND: u8 = 5;

    fn since(&self) -> u8 {
        match self {
            #[cfg(feature = "next-format")]
            Frame::Nothing => FORMAT,
            frame => ops_since(frame.ops()),
        }
    }

    fn deflate_from(&self) -> usize {
        match self {
            Frame::Ops { .. } => DEFLATE_LOG_FROM,
            _ => DEFLATE_FROM,
        }
    }
}

impl Message for Reply {
    const KIND: u8 = 6;

    fn since(&self) -> u8 {
        match self {
            Reply::Offer { rows } => ops_since(rows),
            _ => FIRST_FORMAT,
        }
    }
}

fn ops_since(ops: &[Op]) -> u8 {
    ops.iter().filter_map(Op::since).max().unwrap_or(FIRST_FORMAT)
}

impl Message for Probe {
    const KIND: u8 = 7;

    fn since(&self) -> u8 {
        self.format
    }
}

/// True when a member with this lowest and highest format version is older than the previous release, and so is refused.
pub(crate) fn is_old_release((lowest, highest): (u8, u8)) -> bool {
    lowest < OLDEST_OFFER || highest < OLDEST_FORMAT
}

/// The first format version that has records and tombstones with this key. It matters only above [`OLDEST_FORMAT`].
pub fn record_since(key: &RecordKey) -> u8 {
    WireRecordKey::from(key).since().unwrap_or(FIRST_FORMAT)
}

fn config() -> bincode::config::Configuration<
    bincode::config::LittleEndian,
    bincode::config::Varint,
    bincode::config::Limit<MAX_BODY>,
> {
    bincode::config::standard().with_limit::<MAX_BODY>()
}

/// The bytes of `message` in the newest format.
///
/// # Errors
/// [`CodecError::Body`] when the message is larger than [`MAX_BODY`]; senders keep theirs far below.
pub fn encode<M: Message>(message: &M) -> Result<Vec<u8>, CodecError> {
    encode_as(FORMAT, message)
}

/// The bytes of `message` for a member that speaks `format`.
///
/// # Errors
/// [`CodecError::Version`] when that format does not have the message, and those of [`encode`].
pub fn encode_as<M: Message>(format: u8, message: &M) -> Result<Vec<u8>, CodecError> {
    if !(message.since()..=FORMAT).contains(&format) {
        return Err(CodecError::Version(format));
    }
    write([format, M::KIND], message, message.deflate_from())
}

/// The format version that encoded bytes name in their head.
///
/// # Errors
/// [`CodecError`] when they have no head, or a version that is not spoken here.
pub fn format_of(bytes: &[u8]) -> Result<u8, CodecError> {
    match version_of(bytes, FIRST_FORMAT..=FORMAT)? {
        retired if RETIRED.contains(&retired) => Err(CodecError::Version(retired)),
        format => Ok(format),
    }
}

/// Reads one message of kind `M`.
///
/// # Errors
/// [`CodecError`]; never panics, never allocates more than [`MAX_BODY`] for a hostile length.
pub fn decode<M: Message>(bytes: &[u8]) -> Result<M, CodecError> {
    let format = format_of(bytes)?;
    let message: M = read(M::KIND, bytes)?;
    match message.since() <= format {
        true => Ok(message),
        false => Err(CodecError::Version(format)),
    }
}

/// The bytes of a forward for a member that speaks `format`.
///
/// # Errors
/// As [`encode_as`].
pub fn encode_forward(format: u8, forward: Forward, by: Option<&Author>) -> Result<Vec<u8>, CodecError> {
    match by.map(Into::into) {
        Some(by) => encode_as(format, &AuthoredForward { forward, by }),
        None => encode_as(format, &forward),
    }
}

/// Reads what [`encode_forward`] has written.
///
/// # Errors
/// As [`decode`].
pub fn decode_forward(bytes: &[u8]) -> Result<(Forward, Option<Author>), CodecError> {
    match bytes {
        [_, AuthoredForward::KIND, ..] => {
            decode(bytes).map(|AuthoredForward { forward, by }| (forward, Some(by.into())))
        }
        _ => Ok((decode(bytes)?, None)),
    }
}

/// Reads one message of a sender that has not proven the cluster secret yet. Inflates nothing.
///
/// # Errors
/// [`CodecError::Unproven`] for a message above [`MAX_UNPROVEN`], and those of [`decode`].
pub fn decode_unproven<M: Message>(bytes: &[u8]) -> Result<M, CodecError> {
    if bytes.len() > MAX_UNPROVEN {
        return Err(CodecError::Unproven(bytes.len()));
    }
    match bytes {
        [_, _, flags, ..] if *flags != 0 => Err(CodecError::Flags(*flags)),
        _ => decode(bytes),
    }
}

/// The version in the head, if it is one of `known`.
pub(crate) fn version_of(bytes: &[u8], known: RangeInclusive<u8>) -> Result<u8, CodecError> {
    match bytes.first() {
        None => Err(CodecError::Short(0)),
        Some(version) if known.contains(version) => Ok(*version),
        Some(version) => Err(CodecError::Version(*version)),
    }
}

/// The bytes of a value after a head of version and kind.
pub(crate) fn write(head: [u8; 2], value: &impl Encode, deflate_from: usize) -> Result<Vec<u8>, CodecError> {
    let [version, kind] = head;
    let mut plain = Vec::with_capacity(FIRST_CAPACITY);
    plain.extend([version, kind, 0]);
    let body_start = plain.len();
    bincode::encode_into_std_write(value, &mut plain, config())
        .map_err(|e| CodecError::Body(e.to_string()))?;
    let body = &plain[body_start..];
    if body.len() < deflate_from {
        return Ok(plain);
    }
    let mut encoder = DeflateEncoder::new(vec![version, kind, FLAG_DEFLATED], Compression::fast());
    let written = encoder.write_all(body).and_then(|()| encoder.finish());
    written.map_err(|e| CodecError::Body(e.to_string()))
}

/// Reads what [`write()`] has written, whatever its version.
pub(crate) fn read<T: Decode<()>>(expected: u8, bytes: &[u8]) -> Result<T, CodecError> {
    let [_, kind, flags, body @ ..] = bytes else {
        return Err(CodecError::Short(bytes.len()));
    };
    if *kind != expected {
        return Err(CodecError::Kind {
            found: *kind,
            expected,
        });
    }
    match *flags {
        0 => read_body(body),
        FLAG_DEFLATED => {
            let mut plain = Vec::new();
            let limit = MAX_BODY as u64 + 1;
            DeflateDecoder::new(body)
                .take(limit)
                .read_to_end(&mut plain)
                .map_err(|e| CodecError::Body(e.to_string()))?;
            if plain.len() > MAX_BODY {
                return Err(CodecError::TooLarge);
            }
            read_body(&plain)
        }
        other => Err(CodecError::Flags(other)),
    }
}

fn read_body<T: Decode<()>>(body: &[u8]) -> Result<T, CodecError> {
    let (value, used) =
        bincode::decode_from_slice(body, config()).map_err(|e| CodecError::Body(e.to_string()))?;
    match body.len() - used {
        0 => Ok(value),
        rest => Err(CodecError::Trailing(rest)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::WireClient;

    #[test]
    fn a_message_comes_back() {
        for frame in [
            Frame::Jump { seq: 7 },
            Frame::Buckets {
                origin: 1,
                digests: vec![3; 4096],
            },
        ] {
            assert_eq!(decode::<Frame>(&encode(&frame).unwrap()).unwrap(), frame);
        }
    }

    #[test]
    fn only_a_backlog_of_the_log_is_deflated() {
        let flags = |frame: Frame| {
            let bytes = encode(&frame).unwrap();
            assert_eq!(decode(&bytes), Ok(frame));
            bytes[2]
        };
        let client = WireClient {
            number: 1,
            returns_slowly: false,
        };
        let gone = |n_ops| vec![Op::ClientGone { client }; n_ops];
        let log = |ops| Frame::Ops {
            first: 1,
            ops,
            provenances: Vec::new(),
        };
        assert_eq!(flags(log(gone(2_000))), 0);
        assert_eq!(flags(log(gone(40_000))), FLAG_DEFLATED);
        assert_eq!(flags(Frame::Rows { rows: gone(2_000) }), FLAG_DEFLATED);
    }

    #[test]
    fn damage_is_told_apart() {
        let bytes = encode(&Frame::Jump { seq: 7 }).unwrap();
        assert_eq!(decode::<Frame>(&bytes[..2]), Err(CodecError::Short(2)));
        assert_eq!(decode::<Frame>(&[99, 5, 0]), Err(CodecError::Version(99)));
        assert_eq!(decode::<Frame>(&[3, 5, 0]), Err(CodecError::Version(3)));
        assert_eq!(
            decode::<Reply>(&bytes),
            Err(CodecError::Kind {
                found: 5,
                expected: 6
            })
        );
        assert_eq!(
            decode::<Frame>(&[&bytes[..], &[0]].concat()),
            Err(CodecError::Trailing(1))
        );
        assert_eq!(decode::<Frame>(&[FORMAT, 5, 8]), Err(CodecError::Flags(8)));
        std::assert_matches!(decode::<Frame>(&bytes[..3]), Err(CodecError::Body(_)));
    }

    #[test]
    fn a_hostile_length_is_refused_before_it_allocates() {
        // Variant 8 (Buckets), origin 0, then a length of 2^62.
        let bytes = [FORMAT, 5, 0, 8, 0, 253, 0, 0, 0, 0, 0, 0, 0, 64];
        std::assert_matches!(decode::<Frame>(&bytes), Err(CodecError::Body(_)));
    }

    #[test]
    fn a_sender_that_has_proven_nothing_is_read_only_up_to_a_small_size_and_nothing_is_inflated() {
        let hello = |cluster: String| LinkHello {
            cluster,
            mapper: "modulo".into(),
            formats: (1, 1),
            member: "a:1".into(),
            epoch: 1,
            boot: 1,
        };
        let small = hello("a".into());
        assert_eq!(decode_unproven(&encode(&small).unwrap()), Ok(small));
        let deflated = encode(&hello("a".repeat(1 << 18))).unwrap();
        assert!(deflated.len() < MAX_UNPROVEN);
        assert_eq!(
            decode_unproven::<LinkHello>(&deflated),
            Err(CodecError::Flags(FLAG_DEFLATED))
        );
        let large = [0; MAX_UNPROVEN + 1];
        assert_eq!(
            decode_unproven::<LinkHello>(&large),
            Err(CodecError::Unproven(large.len()))
        );
    }

    #[test]
    fn a_deflate_bomb_is_refused() {
        let mut encoder = DeflateEncoder::new(vec![FORMAT, 5, FLAG_DEFLATED], Compression::best());
        encoder.write_all(&vec![0; MAX_BODY + 2]).unwrap();
        assert_eq!(
            decode::<Frame>(&encoder.finish().unwrap()),
            Err(CodecError::TooLarge)
        );
    }
}
