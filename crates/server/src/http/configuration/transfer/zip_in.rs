//! Reads a zip file with configurations.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{Cursor, Read};

use bytes::Bytes;
use rollcall_consensus::parts::configurations::Attributes;
use serde::Deserialize;
use smol_str::SmolStr;
use zip::ZipArchive;

use crate::configurations::draft::kind_of;

/// Name of the file with all attributes.
pub(super) const METADATA: &str = ".metadata.yml";
/// Name of the older file with applications only.
pub(super) const OLD_METADATA: &str = ".meta.yml";
/// Name of the file with the keys of encrypted texts, by the names of the texts. The metadata of Nacos have no field for them.
pub(super) const KEYS: &str = ".encrypted-keys";
/// Stands for a dot in a path that would otherwise leave its folder. No name of a configuration has a percent sign.
pub(super) const DOT: &str = "%2E";
/// Largest number of files.
const FILES: usize = 10_000;

/// A configuration in the file.
pub struct Item {
    pub(super) group: String,
    pub(super) data_id: String,
    pub(super) text: String,
    pub(super) attributes: Attributes,
}

/// A name for which the other part is missing.
pub enum Unknown {
    /// The metadata do not have this text.
    NotInMetadata(String),
    /// The file does not have the text of this entry in the metadata.
    NoText(String),
    /// The name has no group.
    NoGroup(String),
}

impl fmt::Display for Unknown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unknown::NotInMetadata(name) => write!(f, "not in the metadata: {name}"),
            Unknown::NoText(name) => write!(f, "not in the file: {name}"),
            Unknown::NoGroup(name) => f.write_str(name),
        }
    }
}

/// Reason why a file cannot be read.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the cases")]
pub enum Fault {
    #[error("the file is no zip file")]
    NoZip,
    #[error("the metadata in the file are wrong")]
    Metadata,
    #[error("the file has more than {FILES} entries")]
    TooMany,
    #[error("{0} is larger than {1} bytes")]
    TooLarge(String, usize),
    #[error("all texts together are too large")]
    AllTooLarge,
    #[error("{0} is no text in UTF-8")]
    NoText(String),
    #[error("{0} cannot be read: {1}")]
    Damaged(String, std::io::Error),
}

#[derive(Deserialize)]
struct Metadata {
    metadata: Vec<Entry>,
}

#[derive(Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Entry {
    data_id: String,
    group: String,
    r#type: Option<SmolStr>,
    desc: Option<SmolStr>,
    app_name: Option<SmolStr>,
}

/// The configurations in `file`, and names without a counterpart. No text may be larger than `limit`, and
/// their sum not larger than `all`.
///
/// # Errors
/// [`Fault`].
pub fn read(file: &Bytes, limit: usize, all: usize) -> Result<(Vec<Item>, Vec<Unknown>), Fault> {
    let mut archive = ZipArchive::new(Cursor::new(file)).map_err(|_| Fault::NoZip)?;
    if archive.len() > FILES {
        return Err(Fault::TooMany);
    }
    let (mut texts, mut names, mut rest) = (BTreeMap::new(), Vec::new(), all);
    for at in 0..archive.len() {
        let file = archive.by_index(at).map_err(|_| Fault::NoZip)?;
        if file.is_dir() {
            continue;
        }
        let name = file.name().map_err(|_| Fault::NoZip)?.replace(DOT, ".");
        let mut text = Vec::new();
        // The sizes in the file may be wrong, so count what comes out.
        let read = file.take(limit as u64 + 1).read_to_end(&mut text);
        read.map_err(|error| Fault::Damaged(name.clone(), error))?;
        if text.len() > limit {
            return Err(Fault::TooLarge(name, limit));
        }
        rest = rest.checked_sub(text.len()).ok_or(Fault::AllTooLarge)?;
        let text = String::from_utf8(text).map_err(|_| Fault::NoText(name.clone()))?;
        names.push(name.clone());
        texts.insert(name, text);
    }
    let metadata = texts.remove(METADATA);
    let applications = texts
        .remove(OLD_METADATA)
        .map(|text| applications(&text))
        .unwrap_or_default();
    let keys = texts.remove(KEYS);
    names.retain(|name| ![METADATA, OLD_METADATA, KEYS].contains(&name.as_str()));
    let (mut items, unknown) = match metadata {
        Some(metadata) => with_metadata(&metadata, names, texts)?,
        None => without_metadata(names, texts, &applications),
    };
    add_keys(&mut items, keys.as_deref().unwrap_or_default());
    Ok((items, unknown))
}

/// Reads lines such as `group/name="key"`. The key is a JSON string.
fn add_keys(items: &mut [Item], lines: &str) {
    let keys: BTreeMap<_, _> = lines
        .lines()
        .filter_map(|line| line.split_once('='))
        .take(FILES)
        .collect();
    for item in items {
        let key = keys.get(format!("{}/{}", item.group, item.data_id).as_str());
        item.attributes.encrypted_key = key.and_then(|key| serde_json::from_str(key).ok());
    }
}

type Found = (Vec<Item>, Vec<Unknown>);

fn with_metadata(
    metadata: &str,
    names: Vec<String>,
    mut texts: BTreeMap<String, String>,
) -> Result<Found, Fault> {
    let Metadata { metadata } = serde_saphyr::from_str(metadata).map_err(|_| Fault::Metadata)?;
    let (mut items, mut unknown) = (Vec::new(), Vec::new());
    for entry in metadata {
        let name = format!("{}/{}", entry.group, entry.data_id);
        match texts.remove(&name) {
            Some(text) => items.push(Item {
                group: entry.group,
                data_id: entry.data_id,
                text,
                attributes: Attributes {
                    kind: entry.r#type,
                    description: entry.desc,
                    app: entry.app_name,
                    ..Attributes::default()
                },
            }),
            None => unknown.push(Unknown::NoText(name)),
        }
    }
    for name in names.into_iter().filter(|name| texts.contains_key(name)) {
        unknown.push(match name.contains('/') {
            true => Unknown::NotInMetadata(name),
            false => Unknown::NoGroup(name),
        });
    }
    Ok((items, unknown))
}

fn without_metadata(
    names: Vec<String>,
    mut texts: BTreeMap<String, String>,
    applications: &BTreeMap<String, SmolStr>,
) -> Found {
    let (mut items, mut unknown) = (Vec::new(), Vec::new());
    for name in names {
        let text = texts.remove(&name).unwrap_or_default();
        let Some((group, data_id)) = name.split_once('/') else {
            unknown.push(Unknown::NoGroup(name));
            continue;
        };
        items.push(Item {
            group: group.to_owned(),
            data_id: data_id.to_owned(),
            text,
            attributes: Attributes {
                kind: Some(kind_of(data_id).into()),
                app: applications
                    .get(&format!("{group}.{}", data_id.replace('.', "~")))
                    .cloned(),
                ..Attributes::default()
            },
        });
    }
    (items, unknown)
}

/// Reads lines such as `group.name~yaml.app=shop`.
fn applications(text: &str) -> BTreeMap<String, SmolStr> {
    let lines = text.lines().filter_map(|line| line.trim().split_once('='));
    let named = lines.filter_map(|(name, app)| Some((name.strip_suffix(".app")?.to_owned(), app.into())));
    named.take(FILES).collect()
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use zip::ZipWriter;
    use zip::write::SimpleFileOptions;

    use super::*;

    fn zip(files: &[(&str, &[u8])]) -> Bytes {
        let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
        for (name, text) in files {
            writer.start_file(*name, SimpleFileOptions::default()).unwrap();
            writer.write_all(text).unwrap();
        }
        writer.finish().unwrap().into_inner().into()
    }

    fn shown(files: &[(&str, &[u8])]) -> String {
        match read(&zip(files), 1_000, 10_000) {
            Ok((items, unknown)) => {
                let items = items.iter().map(|item| {
                    let kind = item.attributes.kind.as_deref().unwrap_or("-");
                    let app = item.attributes.app.as_deref().unwrap_or("-");
                    format!("{}/{}={} {kind} {app}", item.group, item.data_id, item.text)
                });
                let unknown = unknown.iter().map(Unknown::to_string);
                items.chain(unknown).collect::<Vec<_>>().join("; ")
            }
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
            "g/a.yaml=1 yaml shop; not in the file: g/gone; not in the metadata: g/b; c"
        );
        assert_eq!(
            shown(&[("g/a.yml", b"1"), (OLD_METADATA, b"g.a~yml.app=shop\r\n")]),
            "g/a.yml=1 yaml shop"
        );
        assert_eq!(shown(&[("g/a", b"1"), ("b", b"2")]), "g/a=1 text -; b");
    }

    #[test]
    fn wrong_files_are_refused_with_the_reason() {
        assert_eq!(
            read(&Bytes::from("hello"), 9, 90).err().unwrap().to_string(),
            "the file is no zip file"
        );
        assert_eq!(
            shown(&[(METADATA, b"metadata:\n- dataId: a\n")]),
            "the metadata in the file are wrong"
        );
        assert_eq!(shown(&[("g/a", b"\xff")]), "g/a is no text in UTF-8");
        // This file is small, and its text is not.
        assert_eq!(shown(&[("g/a", &[b'x'; 1_001])]), "g/a is larger than 1000 bytes");
        let names: Vec<String> = (0..11).map(|number| format!("g/{number}")).collect();
        let many: Vec<(&str, &[u8])> = names
            .iter()
            .map(|name| (name.as_str(), &[b'x'; 1_000][..]))
            .collect();
        assert_eq!(shown(&many), "all texts together are too large");
    }
}
