//! Converts between configurations in the store and the types of the native API.

use rollcall_api_types::configurations::{ConfigurationAttributes, ConfigurationType, GrayRelease, Revision};
use rollcall_api_types::{ApiError, Cursor, ItemKind, Name, Paging, Time, U64};
use rollcall_configs::draft::{self, effective_kind, is_encrypted};
use rollcall_configs::refusal::Refusal;
use rollcall_configs::table::Releases;
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{Attributes, Audience, Author, Entry, Release, ReleaseKey};
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_core::{ConfigurationKey, limits};
use smol_str::{SmolStr, ToSmolStr};

use crate::request::names::configuration_name;
use crate::request::sender::Sender;
use crate::request::value_errors;

const TYPES: [(&str, ConfigurationType); 7] = [
    ("text", ConfigurationType::Text),
    ("json", ConfigurationType::Json),
    ("xml", ConfigurationType::Xml),
    ("yaml", ConfigurationType::Yaml),
    ("html", ConfigurationType::Html),
    ("properties", ConfigurationType::Properties),
    ("toml", ConfigurationType::Toml),
];

pub(super) fn type_of(kind: &str) -> ConfigurationType {
    let found = TYPES.into_iter().find(|(known, _)| *known == kind);
    found.map(|(_, found)| found).unwrap_or_default()
}

pub(super) fn kind_of(wanted: ConfigurationType) -> &'static str {
    let found = TYPES.into_iter().find(|(_, known)| *known == wanted);
    found.map_or(draft::TEXT, |(kind, _)| kind)
}

pub(crate) fn key_of(name: &Name) -> Result<ConfigurationKey, Refusal> {
    draft::key(&name.namespace, &name.group, &name.name)
}

/// The id under which the table has a namespace.
pub(crate) fn namespace_id(namespace: &str) -> Result<&str, Refusal> {
    limits::check_namespace(namespace)?;
    Ok(namespace_of(namespace))
}

pub(super) fn cursor_after(key: &ConfigurationKey) -> Cursor {
    Cursor::of(&(key.namespace(), key.group(), key.data_id()))
}

/// The key in a cursor of [`cursor_after`].
pub(super) fn key_in(paging: &Paging) -> Result<Option<ConfigurationKey>, ApiError> {
    let Some((namespace, group, data_id)) = paging.after::<(String, String, String)>()? else {
        return Ok(None);
    };
    let key = draft::key(&namespace, &group, &data_id);
    key.map(Some)
        .map_err(|_| ApiError::invalid("cursor", "it names no configuration"))
}

/// The gray release with this tag, or else the one by addresses.
pub(super) fn gray_of(tag: Option<&str>) -> Result<ReleaseKey, ApiError> {
    match tag {
        None => Ok(ReleaseKey::Beta),
        Some(tag) if tag.trim().is_empty() => Err(value_errors::blank("tag")),
        Some(tag) => Ok(ReleaseKey::Tag(tag.into())),
    }
}

/// The caller as the author of a change.
pub(crate) fn author_of(sender: &Sender) -> Writer {
    sender.writer(sender.author(sender.said_name.clone()), sender.from.to_smolstr())
}

pub(super) fn not_found(key: &ConfigurationKey, which: &ReleaseKey) -> ApiError {
    let name = configuration_name(key);
    let (message, kind) = match which {
        ReleaseKey::Formal => (
            format!("there is no configuration {name}"),
            ItemKind::Configuration,
        ),
        ReleaseKey::Beta => (
            format!("{name} has no gray release by IP addresses"),
            ItemKind::GrayRelease,
        ),
        ReleaseKey::Tag(tag) => (
            format!("{name} has no gray release for the tag {tag:?}"),
            ItemKind::GrayRelease,
        ),
    };
    ApiError::not_found(message).because(kind.missing(name))
}

pub(super) fn revision(release: &Release) -> Revision {
    Revision {
        version: U64(release.version),
        md5: release.md5_text(),
        size: usize::try_from(release.size).unwrap_or(usize::MAX),
        time: Time(release.modified),
        author: user(&release.author),
        author_ip: release.author.ip.to_string(),
    }
}

/// The release before the change of an entry, with time and author of that change.
pub(super) fn revision_ended_by(entry: &Entry) -> Revision {
    Revision {
        time: Time(entry.time),
        author: user(&entry.by),
        author_ip: entry.by.ip.to_string(),
        ..revision(&entry.release)
    }
}

/// The same with another version, and without a content.
pub(super) fn without_content(revision: Revision, version: u64) -> Revision {
    Revision {
        version: U64(version),
        md5: String::new(),
        size: 0,
        ..revision
    }
}

fn user(author: &Author) -> Option<String> {
    author
        .user
        .as_deref()
        .filter(|user| !user.is_empty())
        .map(str::to_owned)
}

/// The release that stands for a configuration in lists: the formal one, or else a gray one.
pub(super) fn leading(releases: &Releases) -> Option<&Release> {
    releases
        .formal()
        .or_else(|| releases.gray().next())
        .map(|release| &**release)
}

/// What stands for the formal release. A gray one in its place gives the version 0.
pub(super) fn formal_revision(leading: &Release) -> Revision {
    match leading.audience {
        None => revision(leading),
        Some(_) => without_content(revision(leading), 0),
    }
}

pub(super) fn attributes(key: &ConfigurationKey, release: &Release) -> ConfigurationAttributes {
    attributes_of(key.data_id(), &release.attributes)
}

pub(crate) fn attributes_of(data_id: &str, said: &Attributes) -> ConfigurationAttributes {
    let text = |text: &Option<SmolStr>| text.as_deref().unwrap_or_default().to_owned();
    ConfigurationAttributes {
        kind: type_of(effective_kind(data_id, said)),
        description: text(&said.description),
        application: text(&said.app),
        tags: list(said.tags.as_deref().unwrap_or_default())
            .map(str::to_owned)
            .collect(),
        encrypted: is_encrypted(data_id, said),
    }
}

pub(super) fn gray_release(release: &Release) -> GrayRelease {
    let (tag, ips) = match &release.audience {
        Some(Audience::Tag(tag)) => (Some(tag.to_string()), ""),
        Some(Audience::Addresses(ips)) => (None, ips.as_str()),
        None => (None, ""),
    };
    GrayRelease {
        tag,
        ips: list(ips).map(str::to_owned).collect(),
        first_version: Some(U64(release.id)),
        revision: revision(release),
    }
}

/// The items of a list with commas between them.
pub(super) fn list(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').map(str::trim).filter(|item| !item.is_empty())
}
