//! A client's write on its way to the member that owns the service, and the answer.

use bincode::{Decode, Encode};

use super::provenance::WireAuthor;
use super::row::{WireInstance, WireOverride};
use super::service::WireService;
use super::text::WireText;

/// A client's write on its way to the owner.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Forward {
    /// Number of the sender's view of who is alive. For the log only, as views may differ for a moment.
    pub view: u64,
    /// How often this write has been passed on, this time included.
    pub hops: u8,
    /// Hybrid time at which a member took the write from its client. Whatever is newer stays.
    pub time: u64,
    /// The write.
    pub write: WireWrite,
}

/// A [`Forward`] with the author of the write, for members that read format 5.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct AuthoredForward {
    /// The forward.
    pub forward: Forward,
    /// The sender of the request.
    pub by: WireAuthor,
}

/// A change of an override in a forward.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum WireOverrideEdit {
    /// See `OverrideEdit::Replace`.
    Replace(WireOverride),
    /// See `OverrideEdit::Patch`.
    Patch {
        /// Weight.
        weight: Option<f64>,
        /// Enabled.
        enabled: Option<bool>,
        /// Pairs laid over the registered metadata.
        metadata: Option<Vec<(WireText, WireText)>>,
    },
    /// See `OverrideEdit::Lay`.
    Lay(Vec<(WireText, WireText)>),
    /// See `OverrideEdit::TakeAway`.
    TakeAway(Vec<String>),
}

/// A write in a forward.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum WireWrite {
    /// See `HttpWrite::Register`.
    Register {
        /// The service.
        service: WireService,
        /// The instance.
        instance: WireInstance,
    },
    /// See `HttpWrite::Deregister`.
    Deregister {
        /// The service.
        service: WireService,
        /// Address.
        ip: String,
        /// Port.
        port: u16,
        /// Cluster, if named.
        cluster: Option<String>,
    },
    /// See `HttpWrite::Update`.
    Update {
        /// The service.
        service: WireService,
        /// Address.
        ip: String,
        /// Port.
        port: u16,
        /// Cluster, if named.
        cluster: Option<String>,
        /// The change.
        edit: WireOverrideEdit,
    },
    /// See `HttpWrite::Beat`.
    Beat {
        /// The service.
        service: WireService,
        /// Address.
        ip: String,
        /// Port.
        port: u16,
        /// Cluster, if named.
        cluster: Option<String>,
        /// The described instance of a full beat.
        full: Option<WireInstance>,
    },
}

/// The answer to a forward.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct ForwardReply {
    /// The result.
    pub result: Result<WireDone, WireError>,
    /// Where the change stands: accepting member, its epoch, sequence number in its log.
    pub accepted: Option<(u64, u64, u64)>,
}

/// A write that succeeded.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub enum WireDone {
    /// Applied.
    Ok,
    /// Beat of a known row; interval in milliseconds.
    BeatKnown(u64),
    /// Light beat of an unknown row; interval in milliseconds.
    BeatUnknown(u64),
}

/// A write that the owner refused.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum WireError {
    /// The service of an update does not exist.
    ServiceNotFound(WireService),
    /// No instance in that cluster of the service.
    ClusterEmpty(String, String),
    /// No such row.
    InstanceNotFound,
    /// The member is not ready.
    NotReady,
    /// The member has more to do than it can hold.
    OverLimit,
    /// The row has a newer version than the write, of this hybrid time. A member whose client still waits sends the
    /// write anew.
    Outdated(u64),
    /// The metadata that would be laid over a row has more than this many UTF-16 units.
    MetadataTooLong(usize),
    /// The service of this grouped name is for the other kind of instances; true when it is for ephemeral ones.
    WrongKind(String, bool),
}
