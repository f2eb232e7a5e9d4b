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
use crate::tables::{ReadRows, RowChange, RowsError, full_key};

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

/// A change of secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds a version, if its number follows the highest one of its secret.
    Add(VersionId, Box<Version>),
    /// Removes the ciphertext of a version that nothing names.
    Destroy(VersionId),
    /// Replaces each ciphertext that still has the given nonce.
    Reencrypt(Vec<(VersionId, [u8; 12], Ciphertext)>),
    /// Writes a version of a backup, unless it has a ciphertext here.
    Restore(VersionId, Box<Version>),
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
            now: row.value.as_deref().map(postcard::from_bytes).transpose().ok()?,
        })
    }
}

impl VersionId {
    /// The start of the row keys of all versions of this secret.
    fn prefix(&self) -> Vec<u8> {
        postcard::to_stdvec(&(&self.key, &self.name.secret)).unwrap_or_default()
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
        found.extend(id.map(|id| postcard::from_bytes(row).map(|version| (id, version))));
        match found.len() < limit {
            true => ControlFlow::Continue(()),
            false => ControlFlow::Break(()),
        }
    })?;
    Ok(found.into_iter().collect::<Result<_, _>>()?)
}
