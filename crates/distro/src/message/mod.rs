//! What members say to each other: plain texts and numbers, converted to and from what the registry holds.
//!
//! A *link* is one stream from the member that dials to the member that accepts. The dialer sends [`Frame`]s about its
//! own rows, the acceptor sends [`Reply`]s. Two members have two links, one in each direction. [`Probe`]s and
//! [`Forward`]s travel beside the links.
//!
//! `codec.rs` turns messages into bytes, and says what to do when one of them changes.

pub(crate) mod convert;
mod forward;
mod frame;
mod handshake;
mod probe;
mod provenance;
mod record;
mod row;
mod service;
mod text;

pub use forward::{AuthoredForward, Forward, ForwardReply, WireDone, WireError, WireOverrideEdit, WireWrite};
pub use frame::{ColdStart, Fixed64, Followed, Frame, Reply};
pub(crate) use handshake::check_names;
pub use handshake::{
    Challenge, LinkHello, LinkRefusal, Proof, Resume, Seal, Sealed, Verdict, Welcome, check_clocks,
};
pub(crate) use probe::hash_of;
pub use probe::{Found, Liveness, News, Probe, State};
pub use provenance::{WireAuthor, WireProvenance};
pub use record::{WireGuarded, WireRecord, WireRecordKey};
pub use row::{Op, WireClient, WireInstance, WireOverride, WirePartialOverride, WireValue};
pub use service::{WireRow, WireService};
pub use text::WireText;

/// The first format version with overrides of which a part is unset.
pub const PARTIAL_OVERRIDES: u8 = 9;
