//! What both ends of the peer port agree on: size limits, time limits and the envelope of messages.

use std::time::Duration;

use rollcall_distro::codec;
use rollcall_wire::peer_pb::Envelope;

/// Largest message from a member, in bytes: the limit of the codec, and some room for heads and MACs.
pub(crate) const MESSAGE_LIMIT: usize = codec::MAX_BODY + (64 << 10);
/// Largest question of a probe, in bytes: enough for a full member list with long names.
pub(crate) const PROBE_LIMIT: usize = 64 << 10;
/// Longest time for which a link may be unable to write before it is closed.
pub(crate) const STALL: Duration = Duration::from_secs(10);
/// Largest number of frames or replies that wait in a stream. The number is small, so that the node can merge the
/// changes that wait longer.
pub(crate) const STREAM_DEPTH: usize = 2;
/// Largest number of open requests with forwarded writes to one member. Further ones wait, within their time limits.
pub(crate) const FORWARDS_AT_ONCE: usize = 256;
/// Largest number of forwarded writes in one request.
pub(crate) const FORWARDS_IN_REQUEST: usize = 256;
/// Longest time for which changes and forwarded writes wait for the response to those before them.
pub(crate) const LINGER: Duration = Duration::from_millis(5);
/// The refusal of clear text. Dialers know the refusal by this text.
pub(crate) const ONLY_TLS: &str = "this member takes only TLS (peer_tls)";
/// The beginning of the refusal of an address that is not listed. Dialers know the refusal by this text.
pub(crate) const NO_SECRET: &str = "no cluster secret is set";

pub(crate) fn envelope(body: Vec<u8>) -> Envelope {
    Envelope { body: body.into() }
}
