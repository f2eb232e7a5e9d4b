//! The changes of a manifest, and their rules.
//!
//! The admin SDK repeats a call whose response is lost. So a change that has happened already succeeds, and changes nothing.

use std::collections::BTreeMap;

use md5::{Digest, Md5};
use rollcall_api_types::artifacts::VersionStatus::{self, Draft, Offline, Online};

use super::id::check_version;
use super::manifest::{LATEST, Manifest, Version};
use crate::error::SpecError;

const MAX_VERSIONS: usize = 1000;
const MAX_LABELS: usize = 64;
/// Largest sum of the stored contents of all versions, in bytes.
const MAX_BYTES: usize = 64 << 20;
/// Longest description, in bytes.
const MAX_DESCRIPTION: usize = 8 << 10;
/// Longest note of a version, and longest text of all tags, in bytes.
const MAX_NOTE: usize = 1 << 10;

/// Why a manifest does not take a change. Each text continues a sentence that begins with the prompt or skill.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refused {
    /// The request breaks a rule or a limit.
    #[error(transparent)]
    Spec(#[from] SpecError),
    /// The manifest has no version at all.
    #[error("does not exist")]
    Missing,
    /// There is no such version.
    #[error("has no version `{0}`")]
    NoVersion(String),
    /// A reader has named something that is neither.
    #[error("has no version and no label `{0}`")]
    NoVersionOrLabel(String),
    /// There is no such label.
    #[error("has no label `{0}`")]
    NoLabel(String),
    /// There is nothing to submit or to discard.
    #[error("has no draft")]
    NoDraft,
    /// A client asks for what is not online.
    #[error("has no online version for this query")]
    NotOnline,
    /// Only the content of a draft can change.
    #[error("has the version `{0}` already, with another content; choose a new version")]
    VersionExists(String),
    /// A second draft.
    #[error("has the draft `{0}`; publish or remove it, or upload with overwrite=true")]
    DraftExists(String),
    /// Subscribers of the label would get another version, or none.
    #[error("has the label `{0}` at this version; move or remove the label first")]
    Labelled(String),
}

/// The content of a new version, and what its author says about it.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct NewContent {
    /// The stored form.
    pub text: String,
    md5: [u8; 16],
    /// The version that the request names.
    pub version: Option<String>,
    /// The versions that the files of a skill name. The first free one counts, before [`NewContent::version`].
    pub own_versions: Vec<String>,
    /// What the author says about this version.
    pub note: String,
    /// A new description.
    pub description: Option<String>,
    /// New tags.
    pub tags: Option<String>,
}

impl NewContent {
    /// A content of which nothing else is said.
    pub fn new(text: String) -> Self {
        NewContent {
            md5: Md5::digest(&text).into(),
            text,
            ..NewContent::default()
        }
    }
}

/// One change.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Change {
    /// Adds an online version.
    Add(NewContent),
    /// Adds a draft. With `true`, it may replace the present one.
    AddDraft(NewContent, bool),
    /// Puts the draft online. A named version must be that draft, or online already.
    Submit(Option<String>),
    /// Puts a version that is no draft online, or takes it offline.
    SetOnline(String, bool),
    /// Puts a whole skill online, or takes it offline.
    SetEnabled(bool),
    /// Points a label to a version.
    SetLabel(String, String),
    /// Removes a label.
    RemoveLabel(String),
    /// Replaces all labels, and ignores [`LATEST`].
    SetLabels(BTreeMap<String, String>),
    /// Sets the description and the tags, where they are given.
    Describe(Option<String>, Option<String>),
    /// Sets the scope to `PUBLIC`, or to `PRIVATE`.
    SetPublic(bool),
    /// Removes the draft.
    RemoveDraft,
    /// Removes one version.
    RemoveVersion(String),
    /// Removes all versions.
    RemoveAll,
}

impl Change {
    /// The content that the change brings.
    pub fn content(&self) -> Option<&NewContent> {
        match self {
            Change::Add(new) | Change::AddDraft(new, _) => Some(new),
            _ => None,
        }
    }
}

impl Manifest {
    /// The manifest after a change at the time `now`, and the version that the change has added or submitted.
    pub fn after(&self, change: &Change, author: &str, now: u64) -> Result<(Manifest, String), Refused> {
        if self.versions.is_empty() && change.content().is_none() {
            return Err(Refused::Missing);
        }
        let (mut next, mut version) = (self.clone(), String::new());
        match change {
            Change::Add(new) => {
                version = self.version_to_add(new)?;
                next.put(&version, new, Online, (author, now))?;
            }
            Change::AddDraft(new, may_replace) => {
                version = self.version_of_draft(new, *may_replace)?;
                next.put(&version, new, Draft, (author, now))?;
            }
            Change::Submit(named) => {
                let last = self.versions.last().filter(|last| last.status != Offline);
                version = named
                    .clone()
                    .or(last.map(|it| it.version.clone()))
                    .ok_or(Refused::NoDraft)?;
                next.set_status(&version, (Offline, "is offline; put it online"), Online, now)?;
            }
            Change::SetOnline(version, is_online) => {
                let status = if *is_online { Online } else { Offline };
                next.set_status(version, (Draft, "is a draft; submit it first"), status, now)?;
            }
            Change::SetEnabled(is_enabled) => next.disabled = !is_enabled,
            Change::SetLabel(label, version) => next.set_label(label, version)?,
            Change::RemoveLabel(label) => {
                check_label(label)?;
                next.labels.remove(label).ok_or(Refused::NoLabel(label.clone()))?;
            }
            Change::SetLabels(labels) => {
                next.labels.clear();
                let mut own = labels.iter().filter(|(label, _)| *label != LATEST);
                own.try_for_each(|(label, version)| next.set_label(label, version))?;
            }
            Change::Describe(description, tags) => next.describe(description.as_deref(), tags.as_deref())?,
            Change::SetPublic(is_public) => next.public = *is_public,
            Change::RemoveDraft => next.remove(&self.draft().ok_or(Refused::NoDraft)?.version)?,
            Change::RemoveVersion(version) => next.remove(version)?,
            Change::RemoveAll => next.versions.clear(),
        }
        if next != *self {
            next.modified = now;
        }
        Ok((next, version))
    }

    fn next_patch(&self) -> String {
        let [major, minor, patch] = self.highest;
        format!("{major}.{minor}.{}", patch.saturating_add(1))
    }

    fn version_to_add(&self, new: &NewContent) -> Result<String, Refused> {
        let repeated = self.latest().filter(|it| it.has_content(&new.md5));
        let version = new.version.clone().or(repeated.map(|it| it.version.clone()));
        let version = version.unwrap_or_else(|| self.next_patch());
        match self.version(&version) {
            Some(other) if !other.has_content(&new.md5) => Err(Refused::VersionExists(version)),
            _ => Ok(version),
        }
    }

    fn version_of_draft(&self, new: &NewContent, may_replace: bool) -> Result<String, Refused> {
        let is_free = |name: &&String| self.version(name).is_none_or(|it| it.status == Draft);
        let draft = self.draft();
        // An edited skill often still names the version that it was downloaded as. That is no conflict.
        let version = match new.own_versions.iter().chain(&new.version).find(is_free) {
            Some(free) => free.clone(),
            None => (new.version.clone())
                .or(draft.map(|it| it.version.clone()))
                .unwrap_or_else(|| self.next_patch()),
        };
        match draft {
            _ if !is_free(&&version) => Err(Refused::VersionExists(version)),
            Some(draft) if !may_replace && (draft.version != version || !draft.has_content(&new.md5)) => {
                Err(Refused::DraftExists(draft.version.clone()))
            }
            _ => Ok(version),
        }
    }

    /// Adds a version in place of the draft, unless it is there with this content.
    fn put(
        &mut self,
        version: &str,
        new: &NewContent,
        status: VersionStatus,
        (author, now): (&str, u64),
    ) -> Result<(), SpecError> {
        check_version("version", version)?;
        check_length("commitMsg", &new.note, MAX_NOTE)?;
        self.describe(new.description.as_deref(), new.tags.as_deref())?;
        if self.version(version).is_some_and(|it| it.has_content(&new.md5)) {
            return Ok(());
        }
        let replaced = self.versions.pop_if(|last| last.status == Draft);
        self.versions.push(Version {
            version: version.into(),
            status,
            md5: Version::md5_of(version, &new.md5),
            size: new.text.len(),
            author: author.into(),
            note: new.note.clone(),
            created: replaced.map_or(now, |draft| draft.created),
            modified: now,
        });
        let numbers: Option<Vec<u32>> = version.split('.').map(|part| part.parse().ok()).collect();
        let numbers = numbers.and_then(|numbers| numbers.try_into().ok());
        self.highest = self.highest.max(numbers.unwrap_or_default());
        if self.versions.len() > MAX_VERSIONS
            || self.versions.iter().map(|it| it.size).sum::<usize>() > MAX_BYTES
        {
            let mib = MAX_BYTES >> 20;
            let rule =
                format!("want at most {MAX_VERSIONS} versions with {mib} MiB together; remove an old one");
            return Err(SpecError::invalid("version", rule));
        }
        Ok(())
    }

    /// `refused` is the present status that forbids the change, with the reason.
    fn set_status(
        &mut self,
        name: &str,
        refused: (VersionStatus, &str),
        status: VersionStatus,
        now: u64,
    ) -> Result<(), Refused> {
        let found = self.versions.iter_mut().rfind(|it| it.version == name);
        let version = found.ok_or_else(|| Refused::NoVersion(name.into()))?;
        if version.status == refused.0 {
            return Err(SpecError::invalid("version", format_args!("`{name}` {}", refused.1)).into());
        }
        if version.status != status {
            (version.status, version.modified) = (status, now);
        }
        Ok(())
    }

    fn set_label(&mut self, label: &str, version: &str) -> Result<(), Refused> {
        check_label(label)?;
        let found = self
            .version(version)
            .ok_or_else(|| Refused::NoVersion(version.into()))?;
        if found.status == Draft {
            let rule = format!("`{version}` is a draft, which no label can name; submit it first");
            return Err(SpecError::invalid("version", rule).into());
        }
        self.labels.insert(label.into(), version.into());
        match self.labels.len() > MAX_LABELS {
            true => Err(SpecError::invalid("label", format_args!("want at most {MAX_LABELS} labels")).into()),
            false => Ok(()),
        }
    }

    fn describe(&mut self, description: Option<&str>, tags: Option<&str>) -> Result<(), SpecError> {
        for (field, given, own, max) in [
            ("description", description, &mut self.description, MAX_DESCRIPTION),
            ("bizTags", tags, &mut self.tags, MAX_NOTE),
        ] {
            if let Some(given) = given {
                check_length(field, given, max)?;
                *own = given.into();
            }
        }
        Ok(())
    }

    fn remove(&mut self, version: &str) -> Result<(), Refused> {
        self.version(version)
            .ok_or_else(|| Refused::NoVersion(version.into()))?;
        if let Some((label, _)) = self.labels.iter().find(|(_, named)| *named == version) {
            return Err(Refused::Labelled(label.clone()));
        }
        self.versions.retain(|it| it.version != version);
        Ok(())
    }
}

fn check_label(label: &str) -> Result<(), SpecError> {
    if label.eq_ignore_ascii_case(LATEST) {
        let rule = "the server keeps `latest` at the online version that was published last";
        return Err(SpecError::invalid("label", rule));
    }
    check_version("label", label)
}

fn check_length(field: &str, text: &str, max: usize) -> Result<(), SpecError> {
    match text.len() > max {
        true => Err(SpecError::invalid(
            field,
            format_args!("want at most {max} bytes"),
        )),
        false => Ok(()),
    }
}
