//! Reads what the first release with a `data_dir` (commit `3f39ca0`) has stored. Nothing here is written any more.
//!
//! That release stored its messages to other members. The types below are theirs, as far as they differ from today's. The
//! order of variants and fields is the format.

use bincode::Decode;

use crate::codec::{self, CodecError};
use crate::message::{
    Op, WireClient, WireGuarded, WireInstance, WireRecord, WireRecordKey, WireRow, WireService, WireText,
    WireValue,
};

/// Version and kind of one row or record of operator data.
pub(super) const OP: [u8; 2] = [2, 12];
/// Version and kind of one part of the disk snapshot.
pub(super) const FRAME: [u8; 2] = [4, 5];

/// Guards against empty lists were switches: this prefix, then `namespace` or `namespace##group@@name`.
const GUARD_SWITCH: &str = "emptyPushGuard:";

#[derive(Decode)]
enum FirstOp {
    Publish(u64, WireService, WireInstance, u64),
    Withdraw(u64, WireService, WireRow),
    ClientGone(u64),
    Versioned(WireService, WireRow, u64, u64, WireValue),
    Record(FirstKey, u64, u64, Option<FirstRecord>),
}

#[derive(Decode)]
enum FirstKey {
    Namespace(String),
    Service(WireService),
    Cluster(WireService, String),
    Quarantine(WireService, String, u16, Option<String>),
    Switch(String),
}

#[derive(Decode)]
enum FirstRecord {
    Namespace(String, String),
    Service(f64, Vec<(WireText, WireText)>, String, bool),
    Cluster(String, u16, bool, Vec<(WireText, WireText)>),
    Quarantine(Option<u64>, String),
    Switch(String),
}

/// The first four frames. Only the last two of them were stored.
#[derive(Decode)]
enum FirstFrame {
    Ops,
    SnapshotBegin,
    SnapshotRows {
        _bucket: u16,
        _all: bool,
        rows: Vec<FirstOp>,
        _last: bool,
    },
    Orphans {
        origin: u64,
        _remaining: u64,
        rows: Vec<FirstOp>,
    },
}

pub(super) fn decode_op(bytes: &[u8]) -> Result<Op, CodecError> {
    codec::read(OP[1], bytes).and_then(op)
}

/// Returns the member that held the connections, or `None` for rows with heartbeats, and the rows.
pub(super) fn decode_part(bytes: &[u8]) -> Result<(Option<u64>, Vec<Op>), CodecError> {
    let (origin, rows) = match codec::read(FRAME[1], bytes)? {
        FirstFrame::SnapshotRows { rows, .. } => (None, rows),
        FirstFrame::Orphans { origin, rows, .. } => (Some(origin), rows),
        FirstFrame::Ops | FirstFrame::SnapshotBegin => {
            return Err(CodecError::Body("no part of a copy".into()));
        }
    };
    Ok((origin, rows.into_iter().map(op).collect::<Result<_, _>>()?))
}

fn op(first: FirstOp) -> Result<Op, CodecError> {
    // That release did not note which clients return slowly. Its rows get the longer grace, so that no list is short.
    let client = |number| WireClient {
        number,
        returns_slowly: true,
    };
    Ok(match first {
        FirstOp::Publish(number, service, instance, time) => Op::Publish {
            client: client(number),
            service,
            instance,
            time,
        },
        FirstOp::Withdraw(number, service, row) => Op::Withdraw {
            client: client(number),
            service,
            row,
        },
        FirstOp::ClientGone(number) => Op::ClientGone {
            client: client(number),
        },
        FirstOp::Versioned(service, row, time, member, value) => Op::Versioned {
            service,
            row,
            time,
            member,
            value,
        },
        FirstOp::Record(first_key, time, member, value) => {
            let key = key(first_key)?;
            let record = value.map(|value| record(&key, value)).transpose()?;
            Op::Record {
                key,
                time,
                member,
                record,
            }
        }
    })
}

fn key(first: FirstKey) -> Result<WireRecordKey, CodecError> {
    Ok(match first {
        FirstKey::Namespace(id) => WireRecordKey::Namespace(id),
        FirstKey::Service(service) => WireRecordKey::Service(service),
        FirstKey::Cluster(service, cluster) => WireRecordKey::Cluster(service, cluster),
        FirstKey::Quarantine(service, ip, port, cluster) => WireRecordKey::Quarantine {
            service,
            ip,
            port,
            cluster,
        },
        FirstKey::Switch(name) => match name.strip_prefix(GUARD_SWITCH) {
            Some(subject) => WireRecordKey::ListGuard(guarded(subject)?),
            None => WireRecordKey::Switch(name),
        },
    })
}

fn guarded(subject: &str) -> Result<WireGuarded, CodecError> {
    let Some((namespace, grouped)) = subject.split_once("##") else {
        return Ok(WireGuarded::Namespace(subject.into()));
    };
    let (group, name) = grouped
        .split_once("@@")
        .ok_or_else(|| CodecError::Body(format!("the guard {subject:?} names no service")))?;
    Ok(WireGuarded::Service(WireService {
        namespace: namespace.into(),
        group: group.into(),
        name: name.into(),
    }))
}

fn record(key: &WireRecordKey, first: FirstRecord) -> Result<WireRecord, CodecError> {
    Ok(match first {
        FirstRecord::Namespace(name, description) => WireRecord::Namespace { name, description },
        FirstRecord::Service(protect_threshold, metadata, selector, is_ephemeral) => WireRecord::Service {
            protect_threshold,
            metadata,
            selector,
            is_ephemeral,
        },
        FirstRecord::Cluster(health_checker, check_port, uses_instance_port, metadata) => {
            WireRecord::Cluster {
                health_checker,
                check_port,
                uses_instance_port,
                metadata,
            }
        }
        FirstRecord::Quarantine(until, reason) => WireRecord::Quarantine { until, reason },
        FirstRecord::Switch(time) if matches!(key, WireRecordKey::ListGuard(_)) => {
            let wrong = |_| CodecError::Body(format!("the time {time:?} of a guard is no number"));
            WireRecord::ListGuard(time.parse().map_err(wrong)?)
        }
        FirstRecord::Switch(value) => WireRecord::Switch(value),
    })
}
