//! The references in a content, such as `${rollcall.secret.db.1}`. They have no colon, after which Spring would read a default.

use std::fmt;
use std::ops::Range;

use memchr::memmem;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// The start of each reference.
const PREFIX: &str = "${rollcall.secret.";
/// Longest name of a secret, in bytes.
const MAX_NAME: usize = 63;
/// Longest part of a reference after the prefix: name, dot, number and brace.
const MAX_REST: usize = MAX_NAME + 12;

/// One version of one secret of a configuration.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct VersionName {
    /// The name of the secret.
    pub secret: SmolStr,
    /// The version, from 1.
    pub number: u32,
}

impl VersionName {
    /// The text by which a content names this version.
    pub fn reference(&self) -> String {
        format!("{PREFIX}{self}}}")
    }

    fn read(text: &[u8]) -> Option<Self> {
        let (secret, digits) = str::from_utf8(text).ok()?.split_once('.')?;
        let number = digits.parse().ok().filter(|_| !digits.starts_with(['0', '+']))?;
        is_name(secret).then(|| VersionName {
            secret: secret.into(),
            number,
        })
    }
}

impl fmt::Display for VersionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.secret, self.number)
    }
}

/// A text that begins as a reference does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    /// Its place in the content.
    pub bytes: Range<usize>,
    /// What it names; `None` if it is malformed.
    pub version: Option<VersionName>,
}

/// True for a name of the form `[a-z][a-z0-9-]{0,62}`.
pub fn is_name(text: &str) -> bool {
    text.len() <= MAX_NAME
        && text.starts_with(|first: char| first.is_ascii_lowercase())
        && text
            .bytes()
            .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
}

/// All references, in order.
pub fn find(content: &[u8]) -> impl Iterator<Item = Reference> {
    memmem::find_iter(content, PREFIX).map(|start| {
        let rest = content.get(start + PREFIX.len()..).unwrap_or_default();
        let length = rest.iter().take(MAX_REST).position(|byte| *byte == b'}');
        Reference {
            bytes: start..start + PREFIX.len() + length.map_or(0, |length| length + 1),
            version: length.and_then(|length| VersionName::read(rest.get(..length)?)),
        }
    })
}

/// True when a content has a reference, or a malformed one.
pub fn has_any(content: &[u8]) -> bool {
    memmem::find(content, PREFIX.as_bytes()).is_some()
}
