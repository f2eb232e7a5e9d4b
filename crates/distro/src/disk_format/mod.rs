//! Bytes of what a member keeps on its disk: operator data, and the parts of the disk snapshot.
//!
//! They have a version of their own, apart from the messages between members: **every later build reads all earlier
//! versions**. When an [`Op`] changes, the struct that is written today moves into this file under the name of its
//! version, and stays readable for ever. After an orderly end, the files have only what the release before can read too,
//! so that a node can go back one release. `tests/formats` has the bytes of each version.
//!
//! The release before version 1 stored messages between members instead: [`first_release`] reads them.

mod first_release;

use bincode::{Decode, Encode};
use rollcall_core::registry::RowOp;
use rollcall_core::{MemberId, ServiceKey};

use crate::codec::{self, CodecError};
use crate::message::convert::row_op;
use crate::message::{Op, WireValue};

/// The version that is written.
pub const KEPT_VERSION: u8 = 1;
/// All versions that are read.
const READ: std::ops::RangeInclusive<u8> = 1..=KEPT_VERSION;

/// Kind of one row or record of operator data.
const OPERATOR_DATA: u8 = 1;
/// Kind of one part of the disk snapshot.
const DISK_SNAPSHOT_PART: u8 = 2;

/// One part of the disk snapshot.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum DiskSnapshotPart {
    /// Rows of connections.
    Connections {
        /// The member that held the connections.
        origin: u64,
        /// The rows, publications only.
        rows: Vec<Op>,
    },
    /// Rows that live by beats, and removals of such rows. While a bridge runs, also mirrored rows.
    Beats {
        /// The rows. Each names the member that wrote it.
        rows: Vec<Op>,
    },
}

impl DiskSnapshotPart {
    /// The service of each row that is no removal.
    pub fn services_with_instances(&self) -> impl Iterator<Item = ServiceKey> {
        let (DiskSnapshotPart::Connections { rows, .. } | DiskSnapshotPart::Beats { rows }) = self;
        rows.iter().filter_map(|row| match row {
            Op::Publish { service, .. }
            | Op::Versioned {
                service,
                value: WireValue::Beat(_),
                ..
            } => Some(service.into()),
            _ => None,
        })
    }

    /// Keeps the rows of the services for which `is_kept` holds. Returns false when that has left no row.
    pub fn retain(&mut self, is_kept: impl Fn(&ServiceKey) -> bool) -> bool {
        let (DiskSnapshotPart::Connections { rows, .. } | DiskSnapshotPart::Beats { rows }) = self;
        rows.retain(|row| match row {
            Op::Publish { service, .. } | Op::Withdraw { service, .. } | Op::Versioned { service, .. } => {
                is_kept(&service.into())
            }
            Op::ClientGone { .. } | Op::Record { .. } => true,
        });
        !rows.is_empty()
    }
}

/// The bytes of one row or record of operator data.
///
/// # Errors
/// [`CodecError::Body`] when it is larger than [`codec::MAX_BODY`].
pub fn encode_kept(op: &RowOp) -> Result<Vec<u8>, CodecError> {
    codec::write([KEPT_VERSION, OPERATOR_DATA], &Op::from(op), codec::DEFLATE_FROM)
}

/// Reads one row or record of operator data, of any version.
///
/// # Errors
/// [`CodecError`]; never panics.
pub fn decode_kept(bytes: &[u8]) -> Result<RowOp, CodecError> {
    let op: Op = match is_outdated(bytes) {
        true => first_release::decode_op(bytes)?,
        false => codec::version_of(bytes, READ).and_then(|_| codec::read(OPERATOR_DATA, bytes))?,
    };
    // Rows of connections alone belong to a member that is named elsewhere. None of them is operator data.
    Ok(row_op(op, MemberId(0)))
}

/// Whether these bytes of operator data are of the release before version 1. Their key may differ from today's too.
pub fn is_outdated(bytes: &[u8]) -> bool {
    bytes.starts_with(&first_release::OP)
}

/// The bytes of one part of the disk snapshot.
///
/// # Errors
/// [`CodecError::Body`] when it is larger than [`codec::MAX_BODY`].
pub fn encode_part(part: &DiskSnapshotPart) -> Result<Vec<u8>, CodecError> {
    codec::write([KEPT_VERSION, DISK_SNAPSHOT_PART], part, codec::DEFLATE_FROM)
}

/// Reads one part of the disk snapshot, of any version.
///
/// # Errors
/// [`CodecError`]; never panics.
pub fn decode_part(bytes: &[u8]) -> Result<DiskSnapshotPart, CodecError> {
    match bytes.starts_with(&first_release::FRAME) {
        true => Ok(match first_release::decode_part(bytes)? {
            (Some(origin), rows) => DiskSnapshotPart::Connections { origin, rows },
            (None, rows) => DiskSnapshotPart::Beats { rows },
        }),
        false => codec::version_of(bytes, READ).and_then(|_| codec::read(DISK_SNAPSHOT_PART, bytes)),
    }
}
