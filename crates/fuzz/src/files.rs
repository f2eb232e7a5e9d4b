//! Entries for decoders that need no node: files that callers upload, and the bytes of the replicated store.

use bytes::Bytes;
use rollcall_ai::skill::{Skill, dated};
use rollcall_api::http::request::multipart;
use rollcall_app::configs::transfer::import_zip;
use rollcall_formats::syntax;
use rollcall_transfer::backup::whole_file::Check;
use rollcall_transfer::import::dump::Survey;

pub(crate) const ZIP_FILES: &[&[u8]] = &[
    include_bytes!("samples/new-form.zip"),
    include_bytes!("samples/old-form.zip"),
];

/// A zip file with configurations.
pub(crate) fn zip_file(input: &[u8]) {
    let read = import_zip::read(&Bytes::copy_from_slice(input), 1_000, 10_000);
    assert!(read.is_ok() || !ZIP_FILES.contains(&input));
}

pub(crate) const SKILLS: &[&[u8]] = &[include_bytes!("samples/skill.zip")];

/// The upload of a skill.
pub(crate) fn skill_file(input: &[u8]) {
    let packed = Skill::read(input).and_then(|skill| skill.pack());
    assert!(packed.is_ok() || !SKILLS.contains(&input));
    if let Ok(packed) = packed {
        assert!(dated(&packed).is_ok());
    }
}

pub(crate) const DUMPS: &[&[u8]] = &[
    b"-- MySQL dump\nUSE `n`;\nCREATE TABLE `config_info` (`data_id` char(9), group_id text, content text, KEY k (a));\n\
      INSERT INTO config_info VALUES ('a','g','1\\'\\n'),(\"b\",_utf8 0x67,('2')); /*!1 x */\n\
      INSERT users SET username='u', password=NOW(), enabled=TRUE, password='h';\nDELIMITER //\nSELECT 1//\n",
    b"\\connect n\nCOPY public.config_info (data_id, group_id, content) FROM stdin;\na\tg\t\\061\\x32\\n\n\\.\n\
      INSERT INTO \"roles\" VALUES (E'u\\'', $t$r$t$::text || 'x') ON CONFLICT DO NOTHING;\n",
];

/// An SQL dump. Both passes over it must find the same rows.
pub(crate) fn sql_dump(input: &[u8]) {
    let Ok(survey) = Survey::read(|| Ok(input)) else {
        unreachable!("bytes in memory can be read");
    };
    let rows: Vec<_> = survey.configurations(input).flatten().collect();
    assert_eq!(rows.len() as u64, survey.n_configurations);
    let is_whole = survey.problems.is_empty() && !rows.is_empty() && rows.iter().all(Result::is_ok);
    assert!(is_whole || !DUMPS.contains(&input), "{survey:?} {rows:?}");
}

pub(crate) const FORMS: &[&[u8]] = &[
    b"multipart/form-data; boundary=\"b\"\n--b\r\nContent-Disposition: form-data; name=\"policy\"\r\n\r\nSKIP\r\n\
      --b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.zip\"\r\nContent-Type: application/zip\r\n\r\nPK\r\n--b--\r\n",
];

/// A form with a file: the content type in the first line, then the body.
pub(crate) fn multipart_form(input: &[u8]) {
    let mut lines = input.splitn(2, |byte| *byte == b'\n');
    let content_type = String::from_utf8_lossy(lines.next().unwrap_or_default());
    let body = Bytes::copy_from_slice(lines.next().unwrap_or_default());
    let parts = multipart::boundary(&content_type).and_then(|boundary| multipart::parts(&body, boundary, 16));
    assert!(parts.is_some() || !FORMS.contains(&input));
}

pub(crate) const BACKUPS: &[&[u8]] = &[
    include_bytes!("../../transfer/src/backup/form-1.jsonl"),
    br#"{"format":"rollcall-backup","version":1,"time":"","cluster":"rollcall"}
{"configuration":{"namespace":"public","group":"g","dataId":"a","content":"a: 1","tag":"t","type":"yaml"}}
"#,
];

/// A backup, which arrives in two pieces.
pub(crate) fn backup_file(input: &[u8]) {
    let (mut check, (first, second)) = (Check::default(), input.split_at(input.len() / 2));
    match check.take(first).and_then(|()| check.take(second)) {
        Ok(()) => drop(check.finish()),
        Err(fault) => assert!(!BACKUPS.contains(&input), "{fault}"),
    }
}

pub(crate) const TEXTS: &[&[u8]] = &[
    br#"0{"a":[1,2.5e3,"\u00e4",null],"b":{}}"#,
    b"1a: &x [1, {b: 'c'}]\nd: *x\n---\n- |\n  text\n",
    "2a = \"ä\"\n[b.c]\nd = [1, { e = 1979-05-27 }]\n".as_bytes(),
    b"3<?xml version=\"1.0\"?><a b=\"&amp;\"><!-- c --><d/><![CDATA[e]]></a>",
    "4# a\nb=\\u00e4ä\\\n  c\nd : e\n".as_bytes(),
];

/// The text of a configuration. The first byte selects its type.
pub(crate) fn configuration_text(input: &[u8]) {
    const KINDS: [&str; 5] = ["json", "yaml", "toml", "xml", "properties"];
    if let Some((chooser, text)) = input.split_first() {
        let kind = KINDS[usize::from(chooser.wrapping_sub(b'0')) % KINDS.len()];
        let checked = syntax::check(kind, &String::from_utf8_lossy(text));
        assert!(checked.is_ok() || !TEXTS.contains(&input), "{checked:?}");
    }
}

/// A record, questions, an answer and commands.
pub(crate) const STORE_BYTES: &[&[u8]] = &[
    b"\x01\x04\x03\x07\xac\x02\x00\x03\x07\xac\x02\x01\x00\x01\x01\x02\x02\x01\x02\x03\x07\xac\x02\x01\x01\x01\x02\x01\x02\x01\x02\x01\x03\x03\x07\xac\x02\x02\x02\x01\x07\x02\x07\x08\x02\x07\x03\x61\x3a\x31\x08\x03\x62\x3a\x31",
    b"\x01\x07\x01\x08\x01\x01\x07\x00\x07\x03\x61\x3a\x31\x01\x01\x07\x01\x02\x07\x08\x01\x03\x61\x3a\x31",
    b"\x01\x07\x01\x08\x01\x01\x07\x04\x03\x07\x01\x00\x04\x03\x07\xac\x02\x00\x03\x07\xac\x02\x01\x00\x01\x01\x02\x02\x01\x02\x03\x07\xac\x02\x01\x01\x01\x02\x01\x02\x01\x02\x01\x03\x03\x07\xac\x02\x02\x02\x01\x07\x02\x07\x08\x02\x07\x03\x61\x3a\x31\x08\x03\x62\x3a\x31\x01\x03\x07\xac\x02",
    b"\x01\x07\x01\x08\x01\x01\x07\x05\x03\x07\x01\x01\x03\x07\xac\x02\x01\x03\x07\xac\x02\x02\x01\x07\x02\x07\x08\x02\x07\x03\x61\x3a\x31\x08\x03\x62\x3a\x31\x01\x73\x05\x01\x01\x01",
    b"\x01\x06\xad\x02\x04\x00\x00\x05\x00\x01\x00\x02\x00\x03\x01\x05",
    b"\x00\x01\x01\x6e\x01\x67\x01\x73\x08\x31\x30\x2e\x30\x2e\x30\x2e\x31\x50\x01\x01\x01\x05",
    b"\x01\x00\x01\x6e\x01\x67\x01\x64\x01\x01\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x01\x04\x6a\x73\x6f\x6e\x01\x01\x61\x01\x01\x74\x01\x01\x64\x01\x01\x70\x01\x01\x65\x01\x01\x73\x01\x01\x6b\x00\x00\x01\x01\x75\x08\x31\x30\x2e\x30\x2e\x30\x2e\x31\xac\x02\x01\xa0\x1f",
    b"\x01\x02\x01\x6e\x01\x67\x01\x64\x01\x01\x01\x75\x08\x31\x30\x2e\x30\x2e\x30\x2e\x31\xac\x02\x01\xa0\x1f",
];

/// A message of the replicated store, or a part of its log.
pub(crate) fn store_bytes(input: &[u8]) {
    assert!(rollcall_consensus::read_any_bytes(input) || !STORE_BYTES.contains(&input));
}
