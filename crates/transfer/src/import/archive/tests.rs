//! Zip files as servers write them, and as people pack them.

use std::io::{Cursor, Write};

use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::*;

fn zip(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in files {
        writer.start_file(*name, SimpleFileOptions::default()).unwrap();
        writer.write_all(content).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

fn entries(file: &[u8]) -> Result<Vec<Entry>, Fault> {
    let bounds = Bounds {
        files: 100,
        content: 1_000,
        metadata: 1_000,
        all: 10_000,
    };
    Archive::open(Cursor::new(file), bounds)?.entries()?.collect()
}

fn shown(files: &[(&str, &[u8])]) -> String {
    let show = |entry: &Entry| match entry {
        Entry::Configuration(item) => {
            let kind = item.attributes.kind.as_deref().unwrap_or("-");
            let app = item.attributes.app.as_deref().unwrap_or("-");
            format!("{}/{}={} {kind} {app}", item.group, item.data_id, item.content)
        }
        Entry::Unknown(unknown) => unknown.to_string(),
    };
    match entries(&zip(files)) {
        Ok(entries) => entries.iter().map(show).collect::<Vec<_>>().join("; "),
        Err(fault) => fault.to_string(),
    }
}

#[test]
fn files_with_new_old_and_no_metadata_are_read() {
    let metadata = b"metadata:\n- appName: shop\n  dataId: a.yaml\n  group: g\n  type: yaml\n- dataId: gone\n  group: g\n";
    assert_eq!(
        shown(&[
            ("g/a.yaml", b"1"),
            ("g/b", b"2"),
            ("c", b"3"),
            (METADATA, metadata)
        ]),
        "g/a.yaml=1 yaml shop; not in the metadata: g/b; c; not in the file: g/gone"
    );
    assert_eq!(shown(&[("g/a", b"1"), ("b", b"2")]), "g/a=1 text -; b");
    for line in [
        "g.a.b~yml.app=shop\r\n",
        "g.a~b~yml.app=shop",
        "\u{feff}g.a.b~yml.app=shop\rx",
    ] {
        assert_eq!(
            shown(&[("g/a.b.yml", b"1"), (OLD_METADATA, line.as_bytes())]),
            "g/a.b.yml=1 yaml shop"
        );
    }
}

#[test]
fn the_folders_around_everything_are_left_out() {
    for root in ["export/", "a/b/", "./", "/", "export\\", "导出/"] {
        let [one, two] = ["g/a", "h/b"].map(|path| format!("{root}{path}"));
        assert_eq!(
            shown(&[(&one, b"1"), (&two, b"2")]),
            "g/a=1 text -; h/b=2 text -",
            "{root}"
        );
    }
    let metadata = b"metadata:\n- {dataId: a, group: g, type: json}";
    assert_eq!(
        shown(&[("x/README", b"?"), ("x/g/a", b"1"), ("x/.metadata.yml", metadata)]),
        "x/README; g/a=1 json -"
    );
    assert_eq!(
        shown(&[("x/README.txt", b"?"), ("x/g/a", b"1")]),
        "x/README.txt; g/a=1 text -"
    );
    assert_eq!(
        shown(&[("g/a", b"1"), ("g/sub/b", b"\xff")]),
        "g/a=1 text -; g/sub/b"
    );
    assert_eq!(
        shown(&[("dev/g/a", b"1"), ("prod/g/a", b"2")]),
        "dev/g/a; prod/g/a"
    );
}

#[test]
fn what_systems_add_is_no_configuration_unless_the_metadata_list_it() {
    for stray in [
        "__MACOSX/g/._a",
        "__MACOSX/._g",
        ".DS_Store",
        "g/.DS_Store",
        "g/._a",
        "g\\Thumbs.db",
    ] {
        assert_eq!(
            shown(&[("x/g/a", b"1"), (stray, b"\xff")]),
            "g/a=1 text -",
            "{stray}"
        );
    }
    let metadata = b"metadata:\n- {dataId: desktop.ini, group: g}";
    assert_eq!(
        shown(&[("g/desktop.ini", b"1"), (METADATA, metadata)]),
        "g/desktop.ini=1 - -"
    );
}

#[test]
fn an_unreadable_entry_is_named_and_the_others_are_read() {
    assert_eq!(
        shown(&[("g/a", b"\xff"), ("g/b", &[b'x'; 1_001]), ("g/c", b"\xff\xfe1\0")]),
        "g/a is no text in UTF-8; g/b is larger than 1000 bytes; g/c=1 text -"
    );
}

#[test]
fn raw_control_characters_in_the_metadata_of_earlier_exports_are_read() {
    let metadata = "metadata:\n- dataId: \"a\"\n  group: \"g\"\n  appName: \"\u{7f}\u{99}\u{fffe}\"\n";
    assert_eq!(
        shown(&[("g/a", b"1"), (METADATA, metadata.as_bytes())]),
        "g/a=1 - \u{7f}\u{99}\u{fffe}"
    );
}

#[test]
fn wrong_files_are_refused_with_the_reason() {
    std::assert_matches!(entries(b"hello"), Err(Fault::Zip(ZipFault::NoZip)));
    let wrong = shown(&[(METADATA, b"metadata:\n- dataId: a\n")]);
    assert!(wrong.contains("group") && wrong.contains("line 2"), "{wrong}");
    let wrong = shown(&[("g/a", b"1"), (KEYS, b"g/a=K")]);
    assert!(wrong.contains(".encrypted-keys: line 1"), "{wrong}");
    let names: Vec<String> = (0..11).map(|number| format!("g/{number}")).collect();
    let many: Vec<(&str, &[u8])> = names
        .iter()
        .map(|name| (name.as_str(), &[b'x'; 1_000][..]))
        .collect();
    assert_eq!(shown(&many), "all texts together are too large");
}

#[test]
fn a_dump_is_no_configuration_unless_the_metadata_list_it() {
    let dump = "INSERT INTO config_info (data_id, group_id, content) VALUES ('a', 'g', 'secret');";
    for (path, content) in [
        ("backup/nacos.sql", dump.as_bytes()),
        ("backup/nacos.bak", dump.as_bytes()),
        ("nacos.sql", dump.as_bytes()),
        ("backup/large.SQL", &[b' '; 1_001]),
        ("backup/nacos.sql.gz", b"\x1f\x8b"),
    ] {
        let found = shown(&[(path, content)]);
        assert!(found.starts_with(&format!("{path} is an SQL dump")), "{found}");
    }
    let metadata = b"metadata:\n- {dataId: a.sql, group: g}";
    assert_eq!(
        shown(&[("g/a.sql", dump.as_bytes()), (METADATA, metadata)]),
        format!("g/a.sql={dump} - -")
    );
    assert_eq!(
        shown(&[("g/a.sql", b"SELECT * FROM config_info")]),
        "g/a.sql=SELECT * FROM config_info text -"
    );
}
