//! The secrets of configurations. The store has only their ciphertexts, and never a key.
//!
//! While a configuration has a secret, each of its releases and open proposals names only versions that have a ciphertext.
//! Of destroyed versions, only the highest one of a secret keeps its row, so that no number is used again.

mod apply;
mod guard;
pub mod references;
#[cfg(test)]
mod tests;

use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};

pub(super) use self::guard::refusal;
pub use self::references::VersionName;
use crate::parts::configurations::{Author, Key};
use crate::parts::table_numbers::SECRETS;
use crate::tables::{DeserializeError, ReadRows, RowChange, RowsError, SerializeError, full_key};

/// Largest number of rows.
pub const MAX_VERSIONS: u64 = 50_000;
/// Key of the row with the number of all other rows. It comes before them: no namespace is empty.
const COUNT: [u8; 1] = [0];

/// Names a version in the cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct VersionId {
    /// The configuration.
    pub key: Key,
    /// The secret and the number.
    pub name: VersionName,
}

/// How a value is inserted, and where it may stand. It never changes, and is no secret.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Class {
    /// Byte for byte, anywhere. All versions of level 6 have this class.
    #[default]
    Verbatim,
    /// Anywhere, and escaped where nodes know how. It has few special characters.
    Simple,
    /// Only where nodes can escape every text.
    Text,
}

/// The rules by which nodes escape a value. A version keeps its rules, so that an upgrade changes no served byte.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Escaping {
    /// Splits a CDATA section at a character that it cannot hold, and takes JSON with comments for invalid.
    #[default]
    V1,
    /// Turns such a section into one escaped text, and knows comments in JSON.
    V2,
}

/// An encrypted value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ciphertext {
    /// The start of the SHA-256 of its key.
    pub key_id: [u8; 8],
    /// Random, and so different for each ciphertext.
    pub nonce: [u8; 12],
    /// The value and its tag, by AES-256-GCM.
    #[serde(with = "crate::as_bytes")]
    pub bytes: Vec<u8>,
    /// The forms of level 6 lack it, so commands and rows have it after the version.
    #[serde(skip)]
    pub class: Class,
    /// The forms of level 7 lack it, so commands and rows have it after the class.
    #[serde(skip)]
    pub escaping: Escaping,
}

/// A version of a secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    /// Who has set it.
    pub author: Author,
    /// When, in milliseconds since 1970.
    pub created: u64,
    /// `None` once it is destroyed.
    pub ciphertext: Option<Ciphertext>,
}

impl Version {
    /// `None` once it is destroyed.
    pub fn class(&self) -> Option<Class> {
        self.ciphertext.as_ref().map(|ciphertext| ciphertext.class)
    }

    /// Its class and its escaping; those of level 6 once it is destroyed.
    fn insertion(&self) -> (Class, Escaping) {
        let ciphertext = self.ciphertext.as_ref();
        ciphertext.map(|it| (it.class, it.escaping)).unwrap_or_default()
    }

    fn with_escaping(mut self, escaping: Escaping) -> Self {
        if let Some(ciphertext) = &mut self.ciphertext {
            ciphertext.escaping = escaping;
        }
        self
    }

    fn with_class(mut self, class: Class) -> Self {
        if let Some(ciphertext) = &mut self.ciphertext {
            ciphertext.class = class;
        }
        self
    }

    fn row(&self) -> Result<Vec<u8>, SerializeError> {
        match self.insertion() {
            (Class::Verbatim, Escaping::V1) => postcard::to_vec(self),
            (class, Escaping::V1) => postcard::to_vec(&(self, class)),
            (class, escaping) => postcard::to_vec(&(self, class, escaping)),
        }
    }

    fn read(row: &[u8]) -> Result<Self, DeserializeError> {
        let (version, rest) = postcard::take_from_bytes::<Version>(row)?;
        if rest.is_empty() {
            return Ok(version);
        }
        match postcard::take_from_bytes(rest)? {
            (class, []) => Ok(version.with_class(class)),
            (class, escaping) => Ok(version
                .with_class(class)
                .with_escaping(postcard::from_bytes(escaping)?)),
        }
    }
}

/// A change of secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds a version, if its number follows the highest one of its secret.
    Add(VersionId, Box<Version>),
    /// Removes the ciphertext of a version that nothing names.
    Destroy(VersionId),
    /// Replaces each ciphertext that still has the given nonce. Its class and its escaping stay.
    Reencrypt(Vec<(VersionId, [u8; 12], Ciphertext)>),
    /// Writes a version of a backup, unless it has a ciphertext here.
    Restore(VersionId, Box<Version>),
    /// As `Add`, but any higher number will do: a copy leaves out what is destroyed.
    AddWithClass(VersionId, Box<Version>, Class),
    /// As `Restore`.
    RestoreWithClass(VersionId, Box<Version>, Class),
    /// As `AddWithClass`.
    AddWithEscaping(VersionId, Box<Version>, Class, Escaping),
    /// As `Restore`.
    RestoreWithEscaping(VersionId, Box<Version>, Class, Escaping),
}

impl Command {
    /// The command of the lowest level that adds this version as the next one.
    pub fn adding(id: VersionId, version: Version) -> Self {
        match version.insertion() {
            (Class::Verbatim, Escaping::V1) => Command::Add(id, Box::new(version)),
            _ => Command::copying(id, version),
        }
    }

    /// The same for a copy, which may skip numbers.
    pub fn copying(id: VersionId, version: Version) -> Self {
        match version.insertion() {
            (class, Escaping::V1) => Command::AddWithClass(id, Box::new(version), class),
            (class, escaping) => Command::AddWithEscaping(id, Box::new(version), class, escaping),
        }
    }

    /// The same for a version of a backup.
    pub fn restoring(id: VersionId, version: Version) -> Self {
        match version.insertion() {
            (Class::Verbatim, Escaping::V1) => Command::Restore(id, Box::new(version)),
            (class, Escaping::V1) => Command::RestoreWithClass(id, Box::new(version), class),
            (class, escaping) => Command::RestoreWithEscaping(id, Box::new(version), class, escaping),
        }
    }
}

/// What a command has done. Only after the first two, something may have changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The command is done.
    Done,
    /// This number of ciphertexts is replaced.
    Reencrypted(u64),
    /// The number is not the next one, or the version has another ciphertext.
    Conflict,
    /// There has never been such a version.
    Missing,
    /// There are [`MAX_VERSIONS`].
    TooMany,
    /// The configuration has no secret yet, and a release or a proposal has a reference.
    HasReference,
    /// The release with this version names it.
    UsedByRelease(u64),
    /// The proposal with this id names it.
    UsedByProposal(u64),
    /// Secrets and a bridge exclude each other. Also the outcome of the start of a bridge.
    BesideBridge,
    /// The content in a command of another part names a version without a ciphertext.
    BrokenReference,
}

/// A version has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The version.
    pub id: VersionId,
    /// Its new state; `None`: it is destroyed, and a higher one exists.
    pub now: Option<Version>,
}

impl Change {
    /// Reads a changed row.
    pub(super) fn read(row: &RowChange) -> Option<Change> {
        Some(Change {
            id: VersionId::read(&row.key)?,
            now: row.value.as_deref().map(Version::read).transpose().ok()?,
        })
    }
}

impl VersionId {
    /// The start of the row keys of all versions of this secret.
    fn prefix(&self) -> Vec<u8> {
        postcard::to_vec(&(&self.key, &self.name.secret)).unwrap_or_default()
    }

    /// The versions of a secret are in order.
    fn row_key(&self) -> Vec<u8> {
        [&self.prefix(), &self.name.number.to_be_bytes()[..]].concat()
    }

    fn read(row_key: &[u8]) -> Option<Self> {
        let ((key, secret), number) = postcard::take_from_bytes(row_key).ok()?;
        let number = u32::from_be_bytes(number.try_into().ok()?);
        Some(VersionId {
            key,
            name: VersionName { secret, number },
        })
    }
}

/// At most `limit` versions, in the descending order of their rows. Begins below the version `below`.
///
/// # Errors
/// The disk does not answer, or its answer is damaged.
pub fn page(
    rows: &dyn ReadRows,
    below: Option<&VersionId>,
    limit: usize,
) -> Result<Vec<(VersionId, Version)>, RowsError> {
    let end = below.map_or(vec![SECRETS.0 + 1], |id| full_key(SECRETS, &id.row_key()));
    let mut found = Vec::new();
    rows.scan_back(&[SECRETS.0][..]..end.as_slice(), &mut |key, row| {
        let id = key.get(1..).and_then(VersionId::read);
        found.extend(id.map(|id| Version::read(row).map(|version| (id, version))));
        match found.len() < limit {
            true => ControlFlow::Continue(()),
            false => ControlFlow::Break(()),
        }
    })?;
    Ok(found.into_iter().collect::<Result<_, _>>()?)
}
