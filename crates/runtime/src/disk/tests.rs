//! Tests that this version reads the files of earlier versions.

use std::fs::{Permissions, metadata, set_permissions};
use std::io::{Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use rollcall_core::registry::{
    ClusterSettings, Guarded, HiddenRows, NamespaceSettings, Override, Quarantine, Record, RecordKey, RowOp,
    ServiceSettings, VersionedValue,
};
use rollcall_core::{Instance, MemberId, Metadata, Millis, ServiceKey, Stamp};
use rollcall_distro::DiskSnapshotTime;
use rollcall_distro::disk_format::{DiskSnapshotPart, KEPT_VERSION};
use rollcall_distro::message::Op;

use super::operator_data::OperatorDataFile;
use super::snapshot_files::{DiskSnapshotFiles, write_file};

const OPERATOR_FILE: &str = "operator-8848.redb";

/// The sample file of a version. If the file of the current version is missing, writes it, and the test fails once.
fn sample(version: u8, kind: &str, write: impl FnOnce(&Path)) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let name = format!("src/disk/samples/{kind}.{version}.gz");
    let committed = Path::new(env!("CARGO_MANIFEST_DIR")).join(&name);
    let file = dir
        .path()
        .join(if kind == "operator" { OPERATOR_FILE } else { "copy" });
    if version == KEPT_VERSION && !committed.exists() {
        write(dir.path());
        let mut out = GzEncoder::new(std::fs::File::create(&committed).unwrap(), Compression::best());
        out.write_all(&std::fs::read(&file).unwrap()).unwrap();
        out.finish().unwrap();
        panic!("{name} is new: commit the file and run the test again");
    }
    let mut bytes = Vec::new();
    let packed = std::fs::File::open(&committed).unwrap_or_else(|error| panic!("{name}: {error}"));
    GzDecoder::new(packed).read_to_end(&mut bytes).unwrap();
    std::fs::write(&file, bytes).unwrap();
    dir
}

fn service() -> ServiceKey {
    ServiceKey::new("prod", "g", "orders")
}

/// A write of each kind of operator data.
fn operator_data() -> Vec<RowOp> {
    let (service, pairs) = (service(), Metadata::from_pairs([("team".into(), "shop".into())]));
    let rows = |port| HiddenRows {
        ip: "10.0.0.7".into(),
        port,
        cluster: None,
    };
    let records = [
        (
            RecordKey::Namespace("prod".into()),
            Some(Record::Namespace(Arc::new(NamespaceSettings {
                name: "Production".into(),
                description: "what customers use".into(),
            }))),
        ),
        (
            RecordKey::Service(service.clone()),
            Some(Record::Service(Arc::new(ServiceSettings {
                protect_threshold: 0.5,
                metadata: pairs.clone(),
                selector: "".into(),
                is_ephemeral: true,
            }))),
        ),
        (
            RecordKey::Cluster(service.clone(), "EU".into()),
            Some(Record::Cluster(Arc::new(ClusterSettings {
                health_checker: r#"{"type":"TCP"}"#.into(),
                check_port: 80,
                uses_instance_port: true,
                metadata: pairs.clone(),
            }))),
        ),
        (
            RecordKey::Quarantine(service.clone(), rows(8080)),
            Some(Record::Quarantine(Arc::new(Quarantine {
                until: Some(Millis(1_800_000_000_000)),
                reason: "disk".into(),
            }))),
        ),
        (RecordKey::Quarantine(service.clone(), rows(8081)), None),
        (
            RecordKey::ListGuard(Guarded::Namespace("prod".into())),
            Some(Record::ListGuard(Millis(5_000))),
        ),
        (
            RecordKey::Switch("pushEnabled".into()),
            Some(Record::Switch("false".into())),
        ),
    ];
    let stamp = |n: usize| Stamp {
        time: (1_790_000_000_000 << 16) + n as u64,
        member: MemberId(7),
    };
    let mut ops: Vec<_> = records
        .into_iter()
        .enumerate()
        .map(|(n, (key, record))| RowOp::Record {
            key,
            stamp: stamp(n),
            record,
        })
        .collect();
    ops.push(RowOp::Versioned {
        row: Instance::at("10.0.0.7", 8080).row_key(),
        service,
        stamp: stamp(100),
        value: VersionedValue::Override(Arc::new(Override {
            weight: Some(2.0),
            enabled: Some(false),
            metadata: pairs,
        })),
    });
    ops
}

#[test]
fn operator_data_of_all_versions_is_read() {
    for version in 1..=KEPT_VERSION {
        let dir = sample(version, "operator", |dir| {
            let (store, _) = OperatorDataFile::open(dir.join(OPERATOR_FILE)).unwrap();
            store.keep(&operator_data());
            store.close();
        });
        let (store, mut kept) = OperatorDataFile::open(dir.path().join(OPERATOR_FILE)).unwrap();
        store.close();
        let mut expected = operator_data();
        let by_text = |op: &RowOp| format!("{op:?}");
        kept.sort_by_key(by_text);
        expected.sort_by_key(by_text);
        assert_eq!(kept, expected, "version {version}");
    }
}

#[test]
fn snapshots_of_ephemeral_instances_of_all_versions_are_read() {
    let begun = DiskSnapshotTime {
        wall: Millis(1_790_000_000_000),
        hybrid: Millis(1_790_000_000_005),
    };
    let instance = Arc::new(Instance {
        metadata: Metadata::from_pairs([("version".into(), "2".into())]),
        ..Instance::at("10.0.0.7", 8080)
    });
    let row = RowOp::Versioned {
        service: service(),
        row: instance.row_key(),
        stamp: Stamp {
            time: begun.hybrid.0 << 16,
            member: MemberId(7),
        },
        value: VersionedValue::Beat(instance),
    };
    let parts = vec![
        DiskSnapshotPart::Connections {
            origin: 7,
            rows: Vec::new(),
        },
        DiskSnapshotPart::Beats {
            rows: vec![Op::from(&row)],
        },
    ];
    for version in 1..=KEPT_VERSION {
        let dir = sample(version, "copy", |dir| {
            write_file(&dir.join("copy"), begun, parts.clone().into_iter()).unwrap();
        });
        let mut read: Vec<DiskSnapshotPart> = Vec::new();
        let path: PathBuf = dir.path().join("copy");
        let files = DiskSnapshotFiles::new(path);
        assert_eq!(files.read(|part| read.push(part)).unwrap(), (begun, 2));
        assert_eq!(read, parts, "version {version}");
    }
}

#[test]
fn other_users_can_read_neither_a_new_directory_nor_any_file() {
    let above = tempfile::tempdir().unwrap();
    let dir = above.path().join("data");
    let rights = |path: &Path| metadata(path).unwrap().permissions().mode() & 0o777;
    let file = dir.join("operator.redb");
    OperatorDataFile::open(file.clone()).unwrap().0.close();
    assert_eq!((rights(&dir), rights(&file)), (0o700, 0o600));
    // As an earlier version has made it.
    set_permissions(&file, Permissions::from_mode(0o644)).unwrap();
    OperatorDataFile::open(file.clone()).unwrap().0.close();
    assert_eq!(rights(&file), 0o600);
}
