//! The versions and labels of one prompt or skill, and which version a query gets.

use std::collections::BTreeMap;

use md5::{Digest, Md5};
use rollcall_api_types::artifacts::VersionStatus;
use serde::{Deserialize, Serialize};

use crate::error::SpecError;
use crate::json::stored;

/// The label that the server keeps.
pub const LATEST: &str = "latest";

/// All but the contents. Without versions, it is not stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Manifest {
    /// What it is for. For a skill, what the files of [`Manifest::shown`] say.
    pub description: String,
    /// The tags as their author has sent them.
    pub tags: String,
    /// True for a skill that is offline as a whole.
    pub disabled: bool,
    /// Unused. Members of 0.9.0 cannot read a manifest without it.
    public: bool,
    /// In the order of their creation. Only the last can be a draft, so that is also the order of their publication.
    pub versions: Vec<Version>,
    /// Time of the last change, in milliseconds since 1970.
    pub modified: u64,
    /// Without [`LATEST`].
    pub(super) labels: BTreeMap<String, String>,
    /// The highest number of a version so far, also if it is removed.
    pub(super) highest: [u32; 3],
}

/// A version in a manifest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Version {
    /// Its name.
    pub version: String,
    /// Whether clients get it.
    pub status: VersionStatus,
    /// What clients compare. It covers the content and the name of the version.
    pub md5: String,
    /// Size of the stored content, in bytes.
    pub size: usize,
    /// Who has written it.
    pub author: String,
    /// What the author has said about it.
    pub note: String,
    /// Time of its creation, in milliseconds since 1970.
    pub created: u64,
    /// Time of its last change, in milliseconds since 1970.
    pub modified: u64,
}

impl Version {
    pub(super) fn md5_of(version: &str, content_md5: &[u8; 16]) -> String {
        let digest = Md5::new().chain_update(content_md5).chain_update(version);
        format!("{:032x}", u128::from_be_bytes(digest.finalize().into()))
    }

    /// True when the stored content with this MD5 is that of this version.
    pub fn has_content(&self, content_md5: &[u8; 16]) -> bool {
        self.md5 == Version::md5_of(&self.version, content_md5)
    }

    /// True when clients get it.
    pub fn is_online(&self) -> bool {
        self.status == VersionStatus::Online
    }
}

impl Manifest {
    /// Reads the stored form.
    pub fn parse(text: &[u8]) -> Result<Self, SpecError> {
        serde_json::from_slice(text).map_err(|error| SpecError::invalid("manifest", error))
    }

    /// The stored form.
    pub fn stored(&self) -> String {
        stored(self)
    }

    /// The version with this name, in any status.
    pub fn version(&self, name: &str) -> Option<&Version> {
        self.versions.iter().rfind(|it| it.version == name)
    }

    /// The online version that was published last.
    pub fn latest(&self) -> Option<&Version> {
        self.versions.iter().rfind(|it| it.is_online())
    }

    /// The version that stands for all where nobody names one: the latest, or else the last.
    pub fn shown(&self) -> Option<&Version> {
        self.latest().or(self.versions.last())
    }

    /// The version that is not published yet.
    pub fn draft(&self) -> Option<&Version> {
        self.versions
            .last()
            .filter(|it| it.status == VersionStatus::Draft)
    }

    /// The version to which a label points, in any status.
    pub fn labelled(&self, label: &str) -> Option<&Version> {
        match label {
            LATEST => self.latest(),
            _ => self.version(self.labels.get(label)?),
        }
    }

    /// The version of each label, with [`LATEST`].
    pub fn labels(&self) -> BTreeMap<String, String> {
        let latest = self.latest().map(|it| (LATEST.into(), it.version.clone()));
        self.labels.clone().into_iter().chain(latest).collect()
    }

    /// What a client gets that names a version, or else a label, or else nothing. Empty texts name nothing.
    pub fn served(&self, version: &str, label: &str) -> Option<&Version> {
        let found = match (version, label) {
            ("", "") => self.latest(),
            ("", label) => self.labelled(label),
            (version, _) => self.version(version),
        };
        found.filter(|it| it.is_online() && !self.disabled)
    }
}

/// The tags one by one. Clients send a JSON array, or a text with commas.
pub fn tag_list(tags: &str) -> Vec<String> {
    serde_json::from_str(tags).unwrap_or_else(|_| {
        let tags = tags.split(',').map(str::trim);
        tags.filter(|tag| !tag.is_empty()).map(String::from).collect()
    })
}
