//! The bytes of each released version, recorded when it was new, are read and written as they were then.
//!
//! `formats/messages_v<n>.txt` has the messages between members: two adjacent versions work together only as long as
//! this holds. `formats/kept_v<n>.txt` has what members keep on their disks, which every later build reads. One line is
//! one message: its name, and its bytes in hexadecimal. Never change a recorded line; add one for what a version
//! brings.

#![allow(clippy::expect_used)]

use std::collections::BTreeMap;

use std::sync::Arc;

use rollcall_core::registry::{
    ClusterSettings, Guarded, HiddenRows, NamespaceSettings, Override, Quarantine, Record, RecordKey, RowOp,
    ServiceSettings, VersionedValue,
};
use rollcall_core::{MemberId, Metadata, Millis, RowKey, ServiceKey, Stamp};
use rollcall_distro::codec::{self, Message};
use rollcall_distro::disk_format::{self, DiskSnapshotPart};
use rollcall_distro::message::{
    AuthoredForward, Challenge, ColdStart, Followed, Forward, ForwardReply, Found, Frame, LinkHello,
    LinkRefusal, Liveness, News, Op, Probe, Proof, Reply, Resume, Seal, Sealed, State, Verdict, Welcome,
    WireAuthor, WireClient, WireDone, WireError, WireGuarded, WireInstance, WireOverride, WireOverrideEdit,
    WirePartialOverride, WireProvenance, WireRecord, WireRecordKey, WireRow, WireService, WireText,
    WireValue, WireWrite,
};

type Reads = Box<dyn Fn(&[u8]) -> bool>;

/// One message: its name, how it is written now, and whether bytes are read as it.
struct Sample {
    name: &'static str,
    bytes: Vec<u8>,
    is_read_from: Reads,
}

/// A message between members, in format 1.
fn sample<M: Message + PartialEq + 'static>(name: &'static str, message: M) -> Sample {
    sample_of(1, name, message)
}

/// A message between members, in this format.
fn sample_of<M: Message + PartialEq + 'static>(format: u8, name: &'static str, message: M) -> Sample {
    Sample {
        name,
        bytes: codec::encode_as(format, &message).expect("a message of this format"),
        is_read_from: Box::new(move |bytes| codec::decode::<M>(bytes).as_ref() == Ok(&message)),
    }
}

fn service() -> WireService {
    WireService {
        namespace: "dev".into(),
        group: "DEFAULT_GROUP".into(),
        name: "orders".into(),
    }
}

fn row() -> WireRow {
    WireRow {
        ip: "10.0.0.7".into(),
        port: 8_080,
        cluster: "DEFAULT".into(),
    }
}

fn instance() -> WireInstance {
    WireInstance {
        row: row(),
        weight: 1.5,
        enabled: true,
        healthy: false,
        metadata: vec![("version".into(), "2".into()), ("zone".into(), "b".into())],
        instance_id: Some("10.0.0.7#8080".into()),
    }
}

fn over() -> WireOverride {
    WireOverride {
        weight: 0.0,
        enabled: false,
        metadata: vec![("canary".into(), "true".into())],
    }
}

fn pairs() -> Vec<(WireText, WireText)> {
    vec![("owner".into(), "shop".into())]
}

fn client(number: u64) -> WireClient {
    WireClient {
        number,
        returns_slowly: number % 2 == 1,
    }
}

fn publish(number: u64) -> Op {
    Op::Publish {
        client: client(number),
        service: service(),
        instance: instance(),
        time: 111_411_200_000_000,
    }
}

fn versioned(value: WireValue) -> Op {
    Op::Versioned {
        service: service(),
        row: row(),
        time: 111_411_200_000_001,
        member: 0x1122_3344_5566_7788,
        value,
    }
}

fn record(key: WireRecordKey, record: Option<WireRecord>) -> Op {
    Op::Record {
        key,
        time: 7,
        member: 9,
        record,
    }
}

fn ops() -> Vec<Op> {
    vec![
        publish(1),
        Op::Withdraw {
            client: client(1),
            service: service(),
            row: row(),
        },
        Op::ClientGone { client: client(1) },
        versioned(WireValue::Beat(instance())),
        versioned(WireValue::Override(over())),
        versioned(WireValue::NoBeat { expired: true }),
        versioned(WireValue::NoOverride),
        record(
            WireRecordKey::Namespace("dev".into()),
            Some(WireRecord::Namespace {
                name: "Development".into(),
                description: "for tests".into(),
            }),
        ),
        record(
            WireRecordKey::Service(service()),
            Some(WireRecord::Service {
                protect_threshold: 0.5,
                metadata: pairs(),
                selector: "{}".into(),
                is_ephemeral: true,
            }),
        ),
        record(
            WireRecordKey::Cluster(service(), "DEFAULT".into()),
            Some(WireRecord::Cluster {
                health_checker: "{\"type\":\"TCP\"}".into(),
                check_port: 80,
                uses_instance_port: true,
                metadata: pairs(),
            }),
        ),
        record(
            WireRecordKey::Quarantine {
                service: service(),
                ip: "10.0.0.7".into(),
                port: 8_080,
                cluster: None,
            },
            Some(WireRecord::Quarantine {
                until: Some(1_700_000_000_000),
                reason: "disk".into(),
            }),
        ),
        record(
            WireRecordKey::ListGuard(WireGuarded::Namespace("dev".into())),
            Some(WireRecord::ListGuard(5_000)),
        ),
        record(WireRecordKey::ListGuard(WireGuarded::Service(service())), None),
        record(
            WireRecordKey::Switch("push".into()),
            Some(WireRecord::Switch("true".into())),
        ),
        record(WireRecordKey::Switch("push".into()), None),
    ]
}

fn frames() -> Vec<Sample> {
    vec![
        sample("frame_rows_of_each_kind", Frame::Rows { rows: ops() }),
        sample("frame_snapshot_begin", Frame::SnapshotBegin { seq: 70_000 }),
        sample(
            "frame_snapshot_rows",
            Frame::SnapshotRows {
                bucket: 255,
                all: true,
                rows: vec![publish(2)],
                last: true,
            },
        ),
        sample(
            "frame_orphans",
            Frame::Orphans {
                origin: u64::MAX,
                remaining: 15_000,
                rows: vec![publish(3)],
            },
        ),
        sample("frame_snapshot_end", Frame::SnapshotEnd),
        sample(
            "frame_all_end",
            Frame::AllEnd {
                followed: vec![Followed {
                    member: 1,
                    boot: 2,
                    seq: 3,
                }],
            },
        ),
        sample("frame_jump", Frame::Jump { seq: 12 }),
        sample(
            "frame_digest",
            Frame::Digest {
                seq: 12.into(),
                root: 13.into(),
                absent: vec![(14.into(), 15.into())],
            },
        ),
        sample(
            "frame_buckets",
            Frame::Buckets {
                origin: 1,
                digests: vec![0, 1, u64::MAX],
            },
        ),
        sample(
            "frame_buckets_deflated",
            Frame::Buckets {
                origin: 1,
                digests: vec![u64::MAX; 1_024],
            },
        ),
        sample(
            "frame_ids",
            Frame::Ids {
                origin: 1,
                bucket: 2,
                rows: vec![(3, 4)],
            },
        ),
        sample(
            "frame_rows",
            Frame::Rows {
                rows: vec![publish(4)],
            },
        ),
        sample(
            "frame_beats",
            Frame::Beats {
                owner: None,
                rows: vec![(service(), vec![row()])],
            },
        ),
        sample(
            "frame_beats_for",
            Frame::Beats {
                owner: Some(9),
                rows: vec![(service(), vec![row()])],
            },
        ),
        sample(
            "frame_rows_of",
            Frame::RowsOf {
                origin: 9,
                rows: vec![publish(5)],
            },
        ),
        starting("starting", ColdStart::No),
        starting("starting_reading", ColdStart::Reading),
        starting("starting_without_copy", ColdStart::Read(None)),
        starting("starting_with_copy", ColdStart::Read(Some(1_700_000_000_500))),
    ]
}

fn starting(name: &'static str, cold: ColdStart) -> Sample {
    sample(name, Frame::Starting(cold))
}

fn replies() -> Vec<Sample> {
    vec![
        sample("reply_ack", Reply::Ack { seq: 251 }),
        sample("reply_want_buckets", Reply::WantBuckets { origin: 1 }),
        sample(
            "reply_want_ids",
            Reply::WantIds {
                origin: 1,
                buckets: vec![0, 255],
            },
        ),
        sample(
            "reply_want_rows",
            Reply::WantRows {
                origin: 1,
                bucket: 2,
                rows: vec![3, 4],
            },
        ),
        sample("reply_want_all", Reply::WantAll { bucket: 9 }),
        sample(
            "reply_offer",
            Reply::Offer {
                rows: vec![versioned(WireValue::Beat(instance()))],
            },
        ),
        sample(
            "reply_relay",
            Reply::Relay {
                origin: 9,
                boot: 10,
                root: 11,
            },
        ),
    ]
}

fn handshake() -> Vec<Sample> {
    let refused = |refusal| Err::<Welcome, LinkRefusal>(refusal);
    let welcome = |resume| {
        Ok::<_, LinkRefusal>(Welcome {
            resume,
            epoch: 1_700_000_000_000,
            boot: 77,
        })
    };
    let names = || ("theirs".to_owned(), "ours".to_owned());
    let hello = LinkHello {
        cluster: "rollcall".into(),
        mapper: "modulo".into(),
        formats: (1, 1),
        member: "10.0.0.1:8848".into(),
        epoch: 1_700_000_000_000,
        boot: u64::MAX,
    };
    vec![
        sample("hello", hello),
        sample(
            "challenge",
            Challenge {
                nonce: [7; 32],
                member: "10.0.0.2:8848".into(),
            },
        ),
        sample(
            "proof",
            Proof {
                nonce: [8; 32],
                time: 10,
                mac: [9; 32],
            },
        ),
        sample("welcome_fresh", welcome(Resume::Fresh)),
        sample("welcome_at", welcome(Resume::At { seq: 65_536 })),
        sample(
            "welcome_loading",
            welcome(Resume::Loading { seq: 5, bucket: 200 }),
        ),
        sample(
            "refusal_cluster",
            refused({
                let (theirs, ours) = names();
                LinkRefusal::Cluster { theirs, ours }
            }),
        ),
        sample(
            "refusal_mapper",
            refused({
                let (theirs, ours) = names();
                LinkRefusal::Mapper { theirs, ours }
            }),
        ),
        sample(
            "refusal_format",
            refused(LinkRefusal::Format {
                theirs: (3, 4),
                ours: (1, 1),
            }),
        ),
        sample(
            "refusal_not_a_member",
            refused(LinkRefusal::NotAMember {
                member: "10.0.0.1:8848".into(),
            }),
        ),
        sample("refusal_secret", refused(LinkRefusal::Secret)),
        sample(
            "refusal_epoch_used",
            refused(LinkRefusal::EpochUsed { at_least: 12 }),
        ),
        sample(
            "sealed",
            Sealed {
                mac: [2; 32],
                body: vec![3, 4, 5],
            },
        ),
        sample(
            "seal",
            Seal {
                from: 1,
                to: 2,
                number: 3,
                digest: [4; 32],
                mac: [5; 32],
            },
        ),
        sample(
            "refusal_clock",
            refused(LinkRefusal::Clock { theirs: 9, ours: 8 }),
        ),
        sample(
            "verdict",
            Verdict {
                body: vec![6, 7],
                mac: [4; 32],
            },
        ),
    ]
}

fn forwards() -> Vec<Sample> {
    let forward = |write| Forward {
        view: 11,
        hops: 1,
        time: 111_411_200_000_002,
        write,
    };
    let update = |edit| {
        forward(WireWrite::Update {
            service: service(),
            ip: "10.0.0.7".into(),
            port: 8_080,
            cluster: Some("DEFAULT".into()),
            edit,
        })
    };
    let reply = |result| ForwardReply {
        result,
        accepted: Some((1, 2, 3)),
    };
    let refused = |error| ForwardReply {
        result: Err(error),
        accepted: None,
    };
    vec![
        sample(
            "forward_register",
            forward(WireWrite::Register {
                service: service(),
                instance: instance(),
            }),
        ),
        sample(
            "forward_deregister",
            forward(WireWrite::Deregister {
                service: service(),
                ip: "10.0.0.7".into(),
                port: 8_080,
                cluster: None,
            }),
        ),
        sample(
            "forward_update_replace",
            update(WireOverrideEdit::Replace(over())),
        ),
        sample(
            "forward_update_patch",
            update(WireOverrideEdit::Patch {
                weight: Some(2.0),
                enabled: None,
                metadata: Some(pairs()),
            }),
        ),
        sample("forward_update_lay", update(WireOverrideEdit::Lay(pairs()))),
        sample(
            "forward_update_take_away",
            update(WireOverrideEdit::TakeAway(vec!["owner".into()])),
        ),
        sample(
            "forward_beat",
            forward(WireWrite::Beat {
                service: service(),
                ip: "10.0.0.7".into(),
                port: 8_080,
                cluster: None,
                full: Some(instance()),
            }),
        ),
        sample("forwarded_ok", reply(Ok(WireDone::Ok))),
        sample("forwarded_beat_known", reply(Ok(WireDone::BeatKnown(5_000)))),
        sample("forwarded_beat_unknown", reply(Ok(WireDone::BeatUnknown(5_000)))),
        sample(
            "forwarded_service_not_found",
            refused(WireError::ServiceNotFound(service())),
        ),
        sample(
            "forwarded_cluster_empty",
            refused(WireError::ClusterEmpty("orders".into(), "DEFAULT".into())),
        ),
        sample(
            "forwarded_instance_not_found",
            refused(WireError::InstanceNotFound),
        ),
        sample("forwarded_not_ready", refused(WireError::NotReady)),
        sample("forwarded_over_limit", refused(WireError::OverLimit)),
        sample("forwarded_outdated", refused(WireError::Outdated(12))),
        sample(
            "forwarded_metadata_too_long",
            refused(WireError::MetadataTooLong(1_024)),
        ),
        sample(
            "forwarded_wrong_kind",
            refused(WireError::WrongKind("g@@s".into(), false)),
        ),
    ]
}

fn state(number: u64) -> State {
    State {
        epoch: 1_700_000_000_000,
        boot: number,
        incarnation: 2,
        ready: true,
        leaving: false,
        impaired: true,
        rows: 100_000,
        connections: 2_000,
        sdk_connections: 1_500,
        memory: 40,
        count: 60,
        list: u64::MAX,
    }
}

fn probes() -> Vec<Sample> {
    let probe = |members: Option<Vec<String>>| Probe {
        format: 1,
        formats: (1, 3),
        cluster: "rollcall".into(),
        mapper: "modulo".into(),
        member: "10.0.0.1:8848".into(),
        state: state(5),
        time: 1_700_000_001_000,
        knows: 12,
        members,
        ask: vec![1, u64::MAX],
        found: vec![
            Found {
                member: 3,
                state: Some(state(6)),
            },
            Found {
                member: 4,
                state: None,
            },
        ],
        news: [
            Liveness::Alive,
            Liveness::Suspect,
            Liveness::Gone,
            Liveness::Unreachable,
        ]
        .into_iter()
        .map(|liveness| News {
            member: 9,
            liveness,
            state: state(7),
        })
        .collect(),
    };
    vec![
        sample("probe", probe(None)),
        sample(
            "probe_with_list",
            probe(Some(vec!["10.0.0.1:8848".into(), "10.0.0.2:8848".into()])),
        ),
    ]
}

/// A row or record of operator data, as it is kept on a disk.
fn kept_op(name: &'static str, op: RowOp) -> Sample {
    Sample {
        name,
        bytes: disk_format::encode_kept(&op).expect("a small record"),
        is_read_from: Box::new(move |bytes| disk_format::decode_kept(bytes).as_ref() == Ok(&op)),
    }
}

/// A part of the snapshot, as it is kept on a disk.
fn kept_part(name: &'static str, part: DiskSnapshotPart) -> Sample {
    Sample {
        name,
        bytes: disk_format::encode_part(&part).expect("a small part"),
        is_read_from: Box::new(move |bytes| disk_format::decode_part(bytes).as_ref() == Ok(&part)),
    }
}

fn operator_data() -> Vec<Sample> {
    let orders = || ServiceKey::new("dev", "DEFAULT_GROUP", "orders");
    let metadata = || Metadata::from_pairs([("owner".into(), "shop".into())]);
    let stamp = Stamp {
        time: 111_411_200_000_001,
        member: MemberId(9),
    };
    let over = |value| RowOp::Versioned {
        service: orders(),
        row: RowKey {
            ip: "10.0.0.7".into(),
            port: 8_080,
            cluster: "DEFAULT".into(),
        },
        stamp,
        value,
    };
    let record = |key, record| RowOp::Record { key, stamp, record };
    let hidden = HiddenRows {
        ip: "10.0.0.7".into(),
        port: 8_080,
        cluster: Some("DEFAULT".into()),
    };
    let set = Override {
        weight: Some(0.5),
        enabled: Some(false),
        metadata: metadata(),
    };
    let partial = Override {
        enabled: None,
        ..set.clone()
    };
    let namespace = NamespaceSettings {
        name: "Development".into(),
        description: "for tests".into(),
    };
    let service = ServiceSettings {
        protect_threshold: 0.5,
        metadata: metadata(),
        selector: "{}".into(),
        is_ephemeral: true,
    };
    let cluster = ClusterSettings {
        health_checker: "{\"type\":\"TCP\"}".into(),
        check_port: 80,
        uses_instance_port: true,
        metadata: metadata(),
    };
    let quarantine = Quarantine {
        until: Some(Millis(1_700_000_000_000)),
        reason: "disk".into(),
    };
    let guard = |guarded| {
        record(
            RecordKey::ListGuard(guarded),
            Some(Record::ListGuard(Millis(5_000))),
        )
    };
    let switch = || RecordKey::Switch("push".into());
    let health = RecordKey::Health(orders(), row().into());
    vec![
        kept_op("override", over(VersionedValue::Override(Arc::new(set)))),
        kept_op(
            "partial_override",
            over(VersionedValue::Override(Arc::new(partial))),
        ),
        kept_op("no_override", over(VersionedValue::NoOverride)),
        kept_op(
            "namespace",
            record(
                RecordKey::Namespace("dev".into()),
                Some(Record::Namespace(Arc::new(namespace))),
            ),
        ),
        kept_op(
            "service",
            record(
                RecordKey::Service(orders()),
                Some(Record::Service(Arc::new(service))),
            ),
        ),
        kept_op(
            "cluster",
            record(
                RecordKey::Cluster(orders(), "DEFAULT".into()),
                Some(Record::Cluster(Arc::new(cluster))),
            ),
        ),
        kept_op(
            "quarantine",
            record(
                RecordKey::Quarantine(orders(), hidden),
                Some(Record::Quarantine(Arc::new(quarantine))),
            ),
        ),
        kept_op("guard_of_namespace", guard(Guarded::Namespace("dev".into()))),
        kept_op("guard_of_service", guard(Guarded::Service(orders()))),
        kept_op("switch", record(switch(), Some(Record::Switch("true".into())))),
        kept_op("no_switch", record(switch(), None)),
        kept_op("health", record(health, Some(Record::Health(false)))),
    ]
}

fn disk_snapshot_parts() -> Vec<Sample> {
    vec![
        kept_part(
            "copy_connections",
            DiskSnapshotPart::Connections {
                origin: u64::MAX,
                rows: vec![publish(3)],
            },
        ),
        kept_part(
            "copy_beats",
            DiskSnapshotPart::Beats {
                rows: vec![
                    versioned(WireValue::Beat(instance())),
                    versioned(WireValue::NoBeat { expired: true }),
                ],
            },
        ),
    ]
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn recorded(text: &str) -> BTreeMap<&str, Vec<u8>> {
    let bytes = |hex: &str| {
        let digits = hex.as_bytes().chunks(2);
        let byte = |pair| u8::from_str_radix(std::str::from_utf8(pair).expect("ASCII"), 16);
        digits.map(|pair| byte(pair).expect("hexadecimal")).collect()
    };
    let lines = text
        .lines()
        .map(|line| line.split_once(' ').expect("name, bytes"));
    lines.map(|(name, hex)| (name, bytes(hex))).collect()
}

/// What was recorded is read as the same message, and the message is written as it was then.
fn check(samples: Vec<Vec<Sample>>, text: &str) {
    let mut recorded = recorded(text);
    let mut wrong = Vec::new();
    for sample in samples.into_iter().flatten() {
        let known = recorded.remove(sample.name);
        let is_read = known.as_ref().is_some_and(|bytes| (sample.is_read_from)(bytes));
        if known.as_ref() != Some(&sample.bytes) || !is_read {
            wrong.push(format!("{} {}", sample.name, hex(&sample.bytes)));
        }
    }
    assert!(
        wrong.is_empty(),
        "not as recorded, or not recorded:\n{}",
        wrong.join("\n")
    );
    assert!(
        recorded.is_empty(),
        "recorded messages without a sample: {recorded:?}"
    );
}

#[test]
fn messages_of_format_1_are_read_and_written_as_recorded() {
    let samples = vec![frames(), replies(), handshake(), forwards(), probes()];
    check(samples, include_str!("formats/messages_v1.txt"));
}

#[test]
fn messages_that_format_5_adds_are_read_and_written_as_recorded() {
    let by = WireAuthor {
        user: Some("ann".into()),
        ip: Some([10, 0, 0, 9].into()),
        reason: Some("disk".into()),
    };
    let provenance = WireProvenance {
        cause: 4,
        time: 7,
        by: Some(by.clone()),
    };
    let traced = Frame::Ops {
        first: 3,
        ops: vec![Op::ClientGone { client: client(1) }; 2],
        provenances: vec![Some(provenance.clone()), None],
    };
    let forward = Forward {
        view: 1,
        hops: 1,
        time: 7,
        write: WireWrite::Deregister {
            service: service(),
            ip: "10.0.0.7".into(),
            port: 80,
            cluster: None,
        },
    };
    let samples = vec![
        sample_of(5, "traced_ops", traced),
        sample_of(5, "announcement", Frame::Announcement { row: 9, provenance }),
        sample_of(5, "authored_forward", AuthoredForward { forward, by }),
    ];
    check(vec![samples], include_str!("formats/messages_v5.txt"));
}

#[test]
fn mirrored_rows_of_format_6_are_read_and_written_as_recorded() {
    let mirror = |instance, is_persistent| {
        versioned(WireValue::Mirror {
            source: 0,
            instance,
            is_persistent,
        })
    };
    let rows = vec![
        mirror(Some(instance()), true),
        mirror(None, false),
        versioned(WireValue::NoMirror { source: 0 }),
    ];
    let (frame, offer) = (
        Frame::Rows { rows: rows.clone() },
        Reply::Offer { rows: rows.clone() },
    );
    let samples = vec![
        sample_of(6, "mirrored_rows", frame),
        sample_of(6, "mirrored_offer", offer),
        kept_part("mirrored_copy", DiskSnapshotPart::Beats { rows }),
    ];
    check(vec![samples], include_str!("formats/messages_v6.txt"));
}

#[test]
fn what_is_kept_in_version_1_is_read_and_written_as_recorded() {
    let samples = vec![operator_data(), disk_snapshot_parts()];
    check(samples, include_str!("formats/kept_v1.txt"));
}

#[test]
fn messages_that_format_9_adds_are_read_and_written_as_recorded_and_in_no_earlier_format() {
    let rows = vec![versioned(WireValue::PartialOverride(WirePartialOverride {
        weight: Some(0.5),
        enabled: None,
        metadata: pairs(),
    }))];
    let (frame, reply) = (Frame::Rows { rows: rows.clone() }, Reply::Offer { rows });
    assert!(codec::encode_as(8, &frame).is_err() && codec::encode_as(8, &reply).is_err());
    let samples = vec![
        sample_of(9, "partial_override", frame),
        sample_of(9, "offered_partial_override", reply),
    ];
    check(vec![samples], include_str!("formats/messages_v9.txt"));
}
