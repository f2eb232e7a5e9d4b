//! Rows of services in messages, and the operations that change them.

use bincode::{Decode, Encode};

use super::PARTIAL_OVERRIDES;
use super::record::{WireRecord, WireRecordKey};
use super::service::{WireRow, WireService};
use super::text::WireText;

/// An instance.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct WireInstance {
    /// The row.
    pub row: WireRow,
    /// Weight.
    pub weight: f64,
    /// Enabled.
    pub enabled: bool,
    /// Healthy.
    pub healthy: bool,
    /// Metadata pairs in order.
    pub metadata: Vec<(WireText, WireText)>,
    /// Given instance id.
    pub instance_id: Option<WireText>,
}

/// What an operator has set beside a row, if that has all parts.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct WireOverride {
    /// Weight.
    pub weight: f64,
    /// Enabled.
    pub enabled: bool,
    /// Pairs laid over the registered metadata.
    pub metadata: Vec<(WireText, WireText)>,
}

/// An override of which a part follows the registration.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct WirePartialOverride {
    /// Weight.
    pub weight: Option<f64>,
    /// Enabled.
    pub enabled: Option<bool>,
    /// Pairs laid over the registered metadata.
    pub metadata: Vec<(WireText, WireText)>,
}

/// Content of a versioned row.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum WireValue {
    /// An instance kept alive by beats.
    Beat(WireInstance),
    /// What an operator has set beside a row.
    Override(WireOverride),
    /// The beat row is removed.
    NoBeat {
        /// Removed for silence, and not by its client or an operator.
        expired: bool,
    },
    /// The override is removed.
    NoOverride,
    /// An instance of another registry. From format 6 on.
    Mirror {
        /// Number of that registry. A bridge has 0.
        source: u8,
        /// `None` when a native registration has superseded it.
        instance: Option<WireInstance>,
        /// It is persistent there.
        is_persistent: bool,
    },
    /// The mirrored row is removed. From format 6 on.
    NoMirror {
        /// Number of the registry.
        source: u8,
    },
    /// An override with an unset part. From format 9 on.
    PartialOverride(WirePartialOverride),
}

/// A connection that publishes rows. The message says elsewhere which member holds or held the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct WireClient {
    /// Number of the connection at its member.
    pub number: u64,
    /// When its member dies, the client registers again much later than others do.
    pub returns_slowly: bool,
}

/// One change of one row, or the end of a connection. Connections are those of the *origin*, the member that the
/// message is about.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum Op {
    /// A connection publishes a row, or changes it.
    Publish {
        /// The connection.
        client: WireClient,
        /// The service.
        service: WireService,
        /// The row's content.
        instance: WireInstance,
        /// Hybrid time of the registration, which the origin has written.
        time: u64,
    },
    /// A connection no longer publishes a row.
    Withdraw {
        /// The connection.
        client: WireClient,
        /// The service.
        service: WireService,
        /// The row.
        row: WireRow,
    },
    /// A connection is gone with all that it published.
    ClientGone {
        /// The connection.
        client: WireClient,
    },
    /// A versioned row changes. The newest write wins on every member.
    Versioned {
        /// The service.
        service: WireService,
        /// The row.
        row: WireRow,
        /// Hybrid time of the write.
        time: u64,
        /// Member that wrote it.
        member: u64,
        /// New content.
        value: WireValue,
    },
    /// A record of operator data changes. The newest write wins on every member.
    Record {
        /// What the record is about.
        key: WireRecordKey,
        /// Hybrid time of the write.
        time: u64,
        /// Member that wrote it.
        member: u64,
        /// New content; `None`: removed.
        record: Option<WireRecord>,
    },
}

impl Op {
    /// The end of a connection that nobody knows. It takes a sequence number and changes nothing.
    pub(crate) const NOTHING: Op = Op::ClientGone {
        client: WireClient {
            number: u64::MAX,
            returns_slowly: false,
        },
    };

    /// The first format version that has it; `None` when the previous release has it.
    pub(crate) fn since(&self) -> Option<u8> {
        match self {
            Op::Versioned {
                value: WireValue::PartialOverride(_),
                ..
            } => Some(PARTIAL_OVERRIDES),
            Op::Record { key, .. } => key.since(),
            Op::Publish { .. } | Op::Withdraw { .. } | Op::ClientGone { .. } | Op::Versioned { .. } => None,
        }
    }
}
