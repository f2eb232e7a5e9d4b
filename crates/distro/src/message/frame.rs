//! What flows over a link: frames from the member that dials, replies from the member that accepts.

use bincode::{Decode, Encode};
use rollcall_core::Millis;

use super::provenance::WireProvenance;
use super::row::Op;
use super::service::{WireRow, WireService};

/// A number that always takes eight bytes, so that the size of a message does not depend on its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Fixed64([u8; 8]);

impl From<u64> for Fixed64 {
    fn from(n: u64) -> Self {
        Fixed64(n.to_le_bytes())
    }
}

impl From<Fixed64> for u64 {
    fn from(fixed: Fixed64) -> Self {
        u64::from_le_bytes(fixed.0)
    }
}

/// How far a member has followed the log of another one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Followed {
    /// The member whose log it is.
    pub member: u64,
    /// Random number of its process.
    pub boot: u64,
    /// Last applied sequence number.
    pub seq: u64,
}

impl Followed {
    /// True when `other` is a later position in the log of the same process.
    pub(crate) fn is_behind(&self, other: &Followed) -> bool {
        (self.member, self.boot) == (other.member, other.boot) && self.seq < other.seq
    }
}

/// What a starting member says of its disk snapshot. A member that serves says [`ColdStart::Read`] to those
/// whose data its cold start went without.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Encode, Decode)]
pub enum ColdStart {
    /// It loads from members that serve, keeps no disk snapshots, or runs for the first time.
    #[default]
    No,
    /// It does not know yet what is on its disk.
    Reading,
    /// It holds the rows of a disk snapshot that was begun at this time of the hybrid clock, in milliseconds. `None`: it has
    /// found no snapshot that can be used.
    Read(Option<u64>),
}

impl ColdStart {
    /// True when the member's data begins with a cold start.
    pub(crate) fn is_read(self) -> bool {
        matches!(self, ColdStart::Read(_))
    }

    /// The time of the disk snapshot that was read.
    pub(crate) fn snapshot_rank(self) -> Option<Millis> {
        match self {
            ColdStart::Read(begun) => begun.map(Millis),
            ColdStart::No | ColdStart::Reading => None,
        }
    }
}

/// From the member that dials.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum Frame {
    /// Never sent. It keeps the numbers of the variants that follow.
    Retired,
    /// Begins a snapshot of the dialer's own rows.
    SnapshotBegin {
        /// Log position before the first row.
        seq: u64,
    },
    /// Rows of one bucket, as they are at this point of the stream.
    SnapshotRows {
        /// The bucket.
        bucket: u16,
        /// True: versioned rows of all members, as asked for with [`Reply::WantAll`]. False: the dialer's own rows.
        all: bool,
        /// The rows.
        rows: Vec<Op>,
        /// The bucket is complete.
        last: bool,
    },
    /// Orphans: rows of connections whose member is not alive. Part of the answer to [`Reply::WantAll`], so that a
    /// member that restarts does not show less than the others do.
    Orphans {
        /// The member that held the connections.
        origin: u64,
        /// How much longer the orphans stay, in milliseconds.
        remaining: u64,
        /// The rows, publications only.
        rows: Vec<Op>,
    },
    /// The snapshot of the dialer's own rows is complete.
    SnapshotEnd,
    /// The answer to [`Reply::WantAll`] is complete.
    AllEnd {
        /// How far the dialer has followed the log of each member, its own included. The answer lacks what these logs
        /// have replaced.
        followed: Vec<Followed>,
    },
    /// The log no longer holds what the acceptor lacks. It goes on after `seq`, and digests repair the gap.
    Jump {
        /// Position from which the log goes on.
        seq: u64,
    },
    /// Digests of the dialer's rows at this point of the stream.
    Digest {
        /// The dialer's log position.
        seq: Fixed64,
        /// Root over the dialer's own rows.
        root: Fixed64,
        /// Roots over the versioned rows of members that are not alive, each with the member that wrote them.
        absent: Vec<(Fixed64, Fixed64)>,
    },
    /// Digests of the buckets of one origin, as asked for.
    Buckets {
        /// The origin.
        origin: u64,
        /// One digest for each bucket.
        digests: Vec<u64>,
    },
    /// Ids and versions of the rows in one bucket, as asked for.
    Ids {
        /// The origin.
        origin: u64,
        /// The bucket.
        bucket: u16,
        /// Row id and version.
        rows: Vec<(u64, u64)>,
    },
    /// Rows as asked for. Rows that no longer exist are left out.
    Rows {
        /// The rows.
        rows: Vec<Op>,
    },
    /// Rows of another member that the acceptor cannot reach, as asked for.
    RowsOf {
        /// The member whose rows they are.
        origin: u64,
        /// The rows.
        rows: Vec<Op>,
    },
    /// Beats that clients sent to the dialer, or that the dialer passes on.
    Beats {
        /// The member that owns the rows, when it is not the acceptor: the dialer cannot reach that member.
        owner: Option<u64>,
        /// Rows by service.
        rows: Vec<(WireService, Vec<WireRow>)>,
    },
    /// How a dialer starts that does not serve yet: its first word on a link, and told again whenever it changes.
    Starting(ColdStart),
    /// Operations of the dialer's log, in order and without a gap.
    Ops {
        /// Sequence number of the first.
        first: u64,
        /// The operations.
        ops: Vec<Op>,
        /// The provenance of each; `None` for one that a later write of another member has replaced.
        provenances: Vec<Option<WireProvenance>>,
    },
    /// The dialer is about to write a persistent instance to the replicated store.
    Announcement {
        /// Stable hash of service and row.
        row: u64,
        /// Why, when and by whom.
        provenance: WireProvenance,
    },
    /// Says nothing. Only the next format has it, which tests use to prove that two adjacent versions work together.
    #[cfg(feature = "next-format")]
    Nothing,
}

impl Frame {
    /// Its operations.
    pub(crate) fn ops(&self) -> &[Op] {
        match self {
            Frame::SnapshotRows { rows, .. }
            | Frame::Orphans { rows, .. }
            | Frame::Rows { rows }
            | Frame::RowsOf { rows, .. }
            | Frame::Ops { ops: rows, .. } => rows,
            _ => &[],
        }
    }

    /// The same, to change them.
    pub(crate) fn ops_mut(&mut self) -> &mut [Op] {
        match self {
            Frame::SnapshotRows { rows, .. }
            | Frame::Orphans { rows, .. }
            | Frame::Rows { rows }
            | Frame::RowsOf { rows, .. }
            | Frame::Ops { ops: rows, .. } => rows,
            _ => &mut [],
        }
    }
}

/// From the member that accepts.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum Reply {
    /// The log is applied up to this position, which is included.
    Ack {
        /// Last applied sequence number.
        seq: u64,
    },
    /// The root of an origin differs: send the digests of its buckets.
    WantBuckets {
        /// The origin.
        origin: u64,
    },
    /// These buckets differ: send ids and versions.
    WantIds {
        /// The origin.
        origin: u64,
        /// The buckets.
        buckets: Vec<u16>,
    },
    /// These rows differ or are missing: send them.
    WantRows {
        /// The origin.
        origin: u64,
        /// The bucket.
        bucket: u16,
        /// Row ids.
        rows: Vec<u64>,
    },
    /// Send all versioned rows and all orphans that you hold, whoever wrote them.
    WantAll {
        /// First bucket that is missing.
        bucket: u16,
    },
    /// Rows that the dialer should have and did not list.
    Offer {
        /// The rows, versioned rows only.
        rows: Vec<Op>,
    },
    /// The acceptor cannot reach another member and holds these rows of it. Send the digests of your buckets if they
    /// differ and you follow the same process.
    ///
    /// With the origin 0 this is a report instead: the acceptor owns `boot` instances with regular beats, and `root` of
    /// them are silent.
    Relay {
        /// The member.
        origin: u64,
        /// Random number of its process.
        boot: u64,
        /// Root over its rows.
        root: u64,
    },
}
