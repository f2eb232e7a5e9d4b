//! Reads a configuration, its gray releases and its versions for the native API.
//!
//! A version is the state after a change. The history has the state before each change, so each entry about a change or a
//! removal gives the version before it, and the table gives the newest one.

use std::sync::Arc;

use rollcall_api_types::configurations::{
    Configuration, ConfigurationQuery, ConfigurationVersion, GrayReleaseQuery, GrayReleaseWithContent,
    VersionChange, VersionsQuery,
};
use rollcall_api_types::{ApiError, ItemKind, Page, Time, U64};
use rollcall_configs::draft::store_key;
use rollcall_configs::table::{Reader, Releases};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::{
    self as part, Attributes, ChangeKind, Key, Release, ReleaseKey, first_number,
};
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_core::ConfigurationKey;

use crate::configs::api_values::{
    attributes, formal_revision, gray_of, gray_release, key_of, leading, not_found, revision,
    revision_ended_by, without_content,
};
use crate::configs::history::History;
use crate::configs::request_error::RequestError;
use crate::request::names::configuration_name;
use crate::request::sender::Sender;

/// A version, with the attributes that say how to read its content.
pub(super) struct KeptVersion {
    pub(crate) listed: ConfigurationVersion,
    pub(crate) attributes: Attributes,
}

impl History {
    /// A configuration with its content.
    ///
    /// # Errors
    /// There is no such configuration or version, or this member cannot know. So for all methods here.
    pub async fn detail(
        &self,
        query: &ConfigurationQuery,
        sender: &Sender,
    ) -> Result<Configuration, RequestError> {
        let key = key_of(&query.name)?;
        let (release, content) = match query.version {
            Some(version) => self.version(&key, version).await?,
            None => match self.reads.find(&key, &Reader::default()).await? {
                Some(found) => (Release::clone(&found.release), as_text(&key, &found.text)?),
                None => {
                    let releases = self.reads.table.releases(&key);
                    let gray = releases
                        .gray()
                        .next()
                        .ok_or_else(|| not_found(&key, &ReleaseKey::Formal))?;
                    (Release::clone(gray), String::new())
                }
            },
        };
        let revision = formal_revision(&release);
        Ok(Configuration {
            name: configuration_name(&key),
            attributes: attributes(&key, &release),
            content,
            note: self.note(revision.version.0).await?,
            revision,
            created: Time(release.created),
            gray: self
                .reads
                .table
                .releases(&key)
                .gray()
                .map(|gray| gray_release(gray))
                .collect(),
            may: sender.may(&key),
        })
    }

    /// A gray release with its content.
    ///
    /// # Errors
    /// As [`History::detail`].
    pub async fn gray_detail(
        &self,
        query: &GrayReleaseQuery,
    ) -> Result<GrayReleaseWithContent, RequestError> {
        let (key, which) = (key_of(&query.name)?, gray_of(query.tag.as_deref())?);
        if self.reads.table.releases(&key).get(&which).is_none() {
            self.reads.catch_up().await?;
        }
        let release = self.reads.table.releases(&key).get(&which).cloned();
        let release = release.ok_or_else(|| not_found(&key, &which))?;
        let mut promoted = Release::clone(&release);
        if let Some(formal) = self.reads.table.releases(&key).formal() {
            let (own, formal) = (release.attributes.clone(), formal.attributes.clone());
            promoted.attributes = Attributes {
                kind: own.kind.or(formal.kind),
                description: own.description.or(formal.description),
                app: own.app.or(formal.app),
                tags: own.tags.or(formal.tags),
                ..own
            };
        }
        Ok(GrayReleaseWithContent {
            release: gray_release(&release),
            content: as_text(&key, &self.reads.texts.text(release.version).await?)?,
            note: self.note(release.version).await?,
            promoted_attributes: Some(attributes(&key, &promoted)),
        })
    }

    /// A page of the versions of a configuration, the newest first.
    ///
    /// # Errors
    /// As [`History::detail`].
    pub async fn versions(&self, query: &VersionsQuery) -> Result<Page<ConfigurationVersion>, RequestError> {
        let (key, limit) = (key_of(&query.name)?, query.paging.limit);
        let found = self
            .kept_versions(&key, query.paging.after::<u64>()?, limit.get() + 1)
            .await?;
        Ok(Page::first(
            found.into_iter().map(|kept| kept.listed),
            limit,
            |item| item.revision.version.0,
        ))
    }

    /// At most about `most` versions below `before`, the newest first.
    pub(super) async fn kept_versions(
        &self,
        key: &ConfigurationKey,
        before: Option<u64>,
        most: usize,
    ) -> Result<Vec<KeptVersion>, RequestError> {
        if leading(&self.reads.table.releases(key)).is_none() {
            self.reads.catch_up().await?;
        }
        let (stored, releases) = (store_key(key), self.reads.table.releases(key));
        let (is_unknown, present) = (releases == Releases::default(), releases.formal().cloned());
        let read = move |rows: &dyn ReadRows| versions(rows, &stored, present, before, most);
        let found = self.rows.read(read).await?;
        if found.is_empty() && before.is_none() && is_unknown {
            return Err(not_found(key, &ReleaseKey::Formal).into());
        }
        Ok(found)
    }

    /// The formal release of a configuration with this version, and its content. A version of another configuration is
    /// never found, because the caller's right is for this one.
    pub(crate) async fn version(
        &self,
        key: &ConfigurationKey,
        version: U64,
    ) -> Result<(Release, String), RequestError> {
        let mut found = self.release_with(key, version.0).await?;
        if found.is_none() {
            self.reads.catch_up().await?;
            found = self.release_with(key, version.0).await?;
        }
        let missing = || {
            ApiError::not_found(format!(
                "{} has no content with the version {version}",
                configuration_name(key)
            ))
            .because(ItemKind::Version.missing(version))
        };
        let release = found.ok_or_else(|| missing().at("version"))?;
        Ok((release, as_text(key, &self.reads.texts.text(version.0).await?)?))
    }

    async fn release_with(
        &self,
        key: &ConfigurationKey,
        version: u64,
    ) -> Result<Option<Release>, StoreError> {
        if let Some(present) = self
            .reads
            .table
            .releases(key)
            .formal()
            .filter(|present| present.version == version)
        {
            return Ok(Some(Release::clone(present)));
        }
        let key = store_key(key);
        let read = move |rows: &dyn ReadRows| {
            let later = part::entries(rows, &key)?.into_iter().rev();
            for number in later.filter(|number| *number >= first_number(version.saturating_add(1))) {
                if let Some(next) =
                    part::entry(rows, number)?.filter(|entry| entry.which == ReleaseKey::Formal)
                {
                    return Ok(Some(next.release).filter(|release| release.version == version));
                }
            }
            Ok(None)
        };
        self.rows.read(read).await
    }

    async fn note(&self, version: u64) -> Result<Option<String>, StoreError> {
        self.rows.read(move |rows| note(rows, version)).await
    }
}

/// At most about `most` versions below `before`.
fn versions(
    rows: &dyn ReadRows,
    key: &Key,
    present: Option<Arc<Release>>,
    before: Option<u64>,
    most: usize,
) -> Result<Vec<KeptVersion>, RowsError> {
    let published = |release: &Release, current| {
        let listed = ConfigurationVersion {
            revision: revision(release),
            change: match release.id == release.version {
                true => VersionChange::Created,
                false => VersionChange::Changed,
            },
            note: note(rows, release.version)?,
            current,
        };
        Ok::<_, RowsError>(KeptVersion {
            listed,
            attributes: release.attributes.clone(),
        })
    };
    // The rows may be newer than `present`. So each version must be below the one before it.
    let (mut found, mut below) = (Vec::new(), before.unwrap_or(u64::MAX));
    if let Some(present) = present.filter(|present| present.version < below) {
        found.push(published(&present, true)?);
        below = present.version;
    }
    for number in part::entries(rows, key)? {
        if found.len() >= most {
            break;
        }
        if number >= first_number(below.saturating_add(1)) {
            continue;
        }
        let Some(change) =
            part::recorded(rows, number)?.filter(|change| change.entry.which == ReleaseKey::Formal)
        else {
            continue;
        };
        if change.entry.what == ChangeKind::Removed && change.version < below {
            let listed = ConfigurationVersion {
                revision: without_content(revision_ended_by(&change.entry), change.version),
                change: VersionChange::Removed,
                note: change.note.map(String::from),
                current: false,
            };
            found.push(KeptVersion {
                listed,
                attributes: Attributes::default(),
            });
        }
        if change.entry.what != ChangeKind::Created {
            found.push(published(&change.entry.release, false)?);
            below = change.entry.release.version;
        }
    }
    Ok(found)
}

/// The note of the write with this number.
fn note(rows: &dyn ReadRows, version: u64) -> Result<Option<String>, RowsError> {
    let change = part::recorded(rows, first_number(version))?;
    Ok(change.and_then(|change| change.note).map(String::from))
}

pub(super) fn as_text(key: &ConfigurationKey, text: &[u8]) -> Result<String, StoreError> {
    String::from_utf8(text.to_vec())
        .map_err(|_| StoreError::Unreadable(format!("the content of {key} is not UTF-8")))
}
