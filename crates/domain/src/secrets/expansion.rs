//! Puts values in place of the references of a content: in one pass, without escaping and without recursion.

use std::ops::Range;

use md5::{Digest, Md5};
use rollcall_consensus::parts::secrets::{VersionName, references};

use super::error::{ReferenceFault, SecretError};
use super::value::SecretValue;

/// Largest number of references in a content.
const MAX_REFERENCES: usize = 100;
/// Largest content with references, in bytes.
const MAX_CONTENT_BYTES: usize = 1 << 20;

/// How one content is expanded. It does not hold the content, which may be on disk.
pub struct Expansion {
    insertions: Vec<(Range<usize>, SecretValue)>,
    /// The MD5 of the expanded content. It allows guesses at the values, so only recipients may learn it.
    pub md5: [u8; 16],
}

impl Expansion {
    /// The references of a content, each with its place.
    ///
    /// # Errors
    /// The first one that is malformed or above a limit, or of which `check` says so.
    pub fn references(
        content: &[u8],
        check: impl Fn(&VersionName) -> Result<(), ReferenceFault>,
    ) -> Result<Vec<(Range<usize>, VersionName)>, SecretError> {
        let mut all = Vec::new();
        for reference in references::find(content) {
            let checked = match reference.version {
                _ if content.len() > MAX_CONTENT_BYTES => Err(ReferenceFault::TooLarge(MAX_CONTENT_BYTES)),
                _ if all.len() == MAX_REFERENCES => Err(ReferenceFault::TooMany(MAX_REFERENCES)),
                Some(version) => check(&version).map(|()| version),
                None => Err(ReferenceFault::Malformed),
            };
            let version = checked.map_err(|fault| {
                let (line, column) = position(content, reference.bytes.start);
                SecretError::Reference { line, column, fault }
            })?;
            all.push((reference.bytes, version));
        }
        Ok(all)
    }

    /// The expansion of `content`. The places are those of [`Expansion::references`].
    pub fn new(content: &[u8], insertions: Vec<(Range<usize>, SecretValue)>) -> Self {
        let mut expansion = Expansion {
            insertions,
            md5: [0; 16],
        };
        expansion.md5 = Md5::digest(expansion.apply(content)).into();
        expansion
    }

    /// Expands the content that [`Expansion::new`] has got.
    pub fn apply(&self, content: &[u8]) -> Vec<u8> {
        let n_inserted: usize = self.insertions.iter().map(|(_, value)| value.0.len()).sum();
        let mut expanded = Vec::with_capacity(content.len() + n_inserted);
        let mut copied = 0;
        for (place, value) in &self.insertions {
            expanded.extend_from_slice(content.get(copied..place.start).unwrap_or_default());
            expanded.extend_from_slice(&value.0);
            copied = place.end;
        }
        expanded.extend_from_slice(content.get(copied..).unwrap_or_default());
        expanded
    }
}

/// The line and the column of a byte, each from 1.
pub fn position(content: &[u8], offset: usize) -> (usize, usize) {
    let before = String::from_utf8_lossy(content.get(..offset).unwrap_or_default());
    let last_line = before.rsplit('\n').next().unwrap_or_default();
    (before.matches('\n').count() + 1, last_line.chars().count() + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    const REFERENCE: &str = "${rollcall.secret.a.1}";

    #[test]
    fn a_value_is_inserted_once_and_as_it_is() {
        let content = format!("{REFERENCE}é\r\n{REFERENCE}");
        let value = format!("\"{REFERENCE}\\");
        let places = Expansion::references(content.as_bytes(), |_| Ok(()))
            .unwrap()
            .into_iter();
        let insertions = places.map(|(place, _)| (place, SecretValue::new(&value, true).unwrap()));
        let expansion = Expansion::new(content.as_bytes(), insertions.collect());
        let wanted = format!("{value}é\r\n{value}");
        assert_eq!(expansion.apply(content.as_bytes()), wanted.as_bytes());
        assert_eq!(expansion.md5[..], Md5::digest(wanted)[..]);
    }

    #[test]
    fn a_refusal_names_the_line_and_the_rule() {
        let refusal = |content: String| {
            Expansion::references(content.as_bytes(), |_| Ok(()))
                .err()
                .map(|it| it.to_string())
        };
        let lines = |n_lines| format!("{REFERENCE}\n").repeat(n_lines);
        assert_eq!(refusal(lines(100)), None);
        assert_eq!(
            refusal(lines(101)).unwrap(),
            "line 101: a content has at most 100 references"
        );
        assert!(
            refusal(lines(1) + "${rollcall.secret.a}")
                .unwrap()
                .starts_with("line 2: malformed reference")
        );
        let filler = " ".repeat(MAX_CONTENT_BYTES + 1);
        assert!(
            refusal(lines(1) + &filler)
                .unwrap()
                .contains("at most 1048576 bytes")
        );
        assert_eq!(refusal(filler), None);
    }
}
