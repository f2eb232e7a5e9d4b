//! Takes a record of every kind through messages, the disk and a backup. The records are those whose bytes `distro` has pinned.

use rollcall_core::registry::{Record, RecordKey, RecordKind, RowOp};
use rollcall_distro::codec::{self, CodecError, FORMAT, record_since};
use rollcall_distro::disk_format::{decode_kept, encode_kept};
use rollcall_distro::message::{Frame, Op, Reply};
use rollcall_runtime::disk::operator_data::OperatorDataFile;
use rollcall_transfer::backup::item::{Item, Known};

const PINNED: &str = include_str!("../../../distro/tests/formats/kept_v1.txt");

/// A released format version that has exactly the [`FIRST_KINDS`].
const FORMAT_OF_FIRST_KINDS: u8 = 8;
/// The kinds of that version. This list never grows.
const FIRST_KINDS: [RecordKind; 7] = [
    RecordKind::Namespace,
    RecordKind::Service,
    RecordKind::Cluster,
    RecordKind::Quarantine,
    RecordKind::Health,
    RecordKind::ListGuard,
    RecordKind::Switch,
];

/// Calls `check` for the pinned records of each kind, with their operation. Fails for a kind that has none.
fn for_every_kind(check: impl Fn(&RowOp, &RecordKey, &Record)) {
    let lines = PINNED.lines().map(|line| line.split_once(' ').unwrap().1);
    let bytes = lines.map(|hex| data_encoding::HEXLOWER.decode(hex.as_bytes()).unwrap());
    let mut missing = RecordKind::ALL.to_vec();
    // The file also has parts of the disk snapshot.
    for op in bytes.filter_map(|bytes| decode_kept(&bytes).ok()) {
        if let RowOp::Record {
            key,
            record: Some(record),
            ..
        } = &op
        {
            assert!(key.fits(record), "{op:?}");
            missing.retain(|kind| *kind != key.kind());
            check(&op, key, record);
        }
    }
    assert!(
        missing.is_empty(),
        "no sample in distro/tests/formats.rs: {missing:?}"
    );
}

#[test]
fn every_kind_comes_back_from_a_message_and_is_in_no_message_of_an_earlier_format() {
    for_every_kind(|op, key, _| {
        let since = record_since(key);
        assert!(since <= FORMAT, "{key:?}");
        assert_eq!(
            since <= FORMAT_OF_FIRST_KINDS,
            FIRST_KINDS.contains(&key.kind()),
            "{key:?}"
        );
        let rows = vec![Op::from(op)];
        let (frame, offer) = (Frame::Rows { rows: rows.clone() }, Reply::Offer { rows });
        let refusal = Err(CodecError::Version(since - 1));
        assert_eq!(codec::encode_as(since - 1, &frame), refusal);
        assert_eq!(codec::encode_as(since - 1, &offer), refusal);
        assert_eq!(
            codec::decode(&codec::encode_as(since, &frame).unwrap()),
            Ok(frame)
        );
    });
}

#[test]
fn every_kind_comes_back_from_the_disk_and_is_known_by_its_key_there() {
    for_every_kind(|op, key, _| {
        let dir = tempfile::tempdir().unwrap();
        let open = || OperatorDataFile::open(dir.path().join("operator-8848.redb")).unwrap();
        let (file, _) = open();
        file.keep(std::slice::from_ref(op));
        file.close();
        let (file, kept) = open();
        file.close();
        assert_eq!(kept, std::slice::from_ref(op));
        let letter = key.text().bytes().next().map(char::from);
        assert_eq!(letter.and_then(RecordKind::of_letter), Some(key.kind()));
    });
}

#[test]
fn every_kind_takes_no_more_bytes_than_its_size() {
    for_every_kind(|op, _, _| assert!(encode_kept(op).unwrap().len() <= op.size(), "{op:?}"));
}

#[test]
fn every_setting_comes_back_from_a_backup_and_no_other_record_is_in_one() {
    for_every_kind(|op, key, record| {
        let line = Item::of_operator_data(op.clone()).map(|item| serde_json::to_vec(&item).unwrap());
        let restored = line.map(|line| Item::from_line(&line).unwrap().known().unwrap());
        let expected = Known::Record(key.clone(), record.clone());
        assert_eq!(restored, key.kind().row().is_setting.then_some(expected));
    });
}
