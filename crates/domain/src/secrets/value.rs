//! The value of a secret, in clear text.

use std::sync::Arc;

use super::error::SecretError;

/// Longest value, in bytes.
pub const MAX_VALUE_BYTES: usize = 16 << 10;

/// A value. It has neither `Debug` nor `Serialize`, so that no log or response gets it by accident. Clones are cheap.
#[derive(Clone, PartialEq, Eq)]
pub struct SecretValue(pub(super) Arc<[u8]>);

impl SecretValue {
    /// Checks a value. Unless it `is_verbatim`, it must be valid without escaping in YAML, JSON, properties, TOML and XML: a
    /// client that cannot parse a content may log all of it.
    ///
    /// # Errors
    /// [`SecretError::Size`], [`SecretError::NeedsEscaping`].
    pub fn new(text: &str, is_verbatim: bool) -> Result<Self, SecretError> {
        if !(1..=MAX_VALUE_BYTES).contains(&text.len()) {
            return Err(SecretError::Size(MAX_VALUE_BYTES));
        }
        let is_safe = text
            .bytes()
            .all(|byte| byte.is_ascii_graphic() && !b"\"'`\\<&".contains(&byte))
            && text.starts_with(|first: char| first.is_ascii_alphanumeric())
            && !text.ends_with(':')
            && !text.contains("${");
        match is_verbatim || is_safe {
            true => Ok(SecretValue(text.as_bytes().into())),
            false => Err(SecretError::NeedsEscaping),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_that_could_break_a_syntax_needs_the_word_of_its_author() {
        for safe in ["a", "0k+/Z==", "p@ss#1!$%*()-_:;?"] {
            assert!(SecretValue::new(safe, false).is_ok(), "{safe}");
        }
        for odd in [
            "a b", "a\n", "a\t", "aä", "a\"", "a'", "a\\", "a<", "a&", "a${b}", "*a", "#a", "-a", "a:",
        ] {
            assert_eq!(
                SecretValue::new(odd, false).err(),
                Some(SecretError::NeedsEscaping),
                "{odd}"
            );
            assert!(SecretValue::new(odd, true).is_ok(), "{odd}");
        }
        let longest = "a".repeat(MAX_VALUE_BYTES);
        let fits = ["", &longest, &format!("{longest}a")].map(|text| SecretValue::new(text, true).is_ok());
        assert_eq!(fits, [false, true, false]);
    }
}
