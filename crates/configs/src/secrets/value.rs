//! The value of a secret, in clear text.

use std::sync::Arc;

use rollcall_consensus::parts::secrets::{Class, Escaping};

use super::error::SecretError;

/// Longest value, in bytes.
pub const MAX_VALUE_BYTES: usize = 16 << 10;

/// A value. It has neither `Debug` nor `Serialize`, so that no log or response gets it by accident. Clones are cheap.
#[derive(Clone, Eq)]
pub struct SecretValue {
    pub(super) text: Arc<str>,
    pub(super) class: Class,
    pub(super) escaping: Escaping,
}

/// The escaping does not count, because a backup from a member of 0.4.0 lacks it.
impl PartialEq for SecretValue {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text && self.class == other.class
    }
}

impl SecretValue {
    /// Checks a value, and gives it its class.
    ///
    /// # Errors
    /// [`SecretError::Size`], [`SecretError::NeedsVerbatim`].
    pub fn new(text: &str, is_verbatim: bool) -> Result<Self, SecretError> {
        if !(1..=MAX_VALUE_BYTES).contains(&text.len()) {
            return Err(SecretError::Size(MAX_VALUE_BYTES));
        }
        let class = match is_verbatim {
            true => Class::Verbatim,
            false => class_of(text)?,
        };
        Ok(SecretValue {
            text: text.into(),
            class,
            escaping: Escaping::V1,
        })
    }

    /// The same value under these rules. A verbatim value has none.
    #[must_use]
    pub fn with_escaping(self, escaping: Escaping) -> Self {
        match self.class {
            Class::Verbatim => self,
            Class::Simple | Class::Text => SecretValue { escaping, ..self },
        }
    }

    /// Its class, which is no secret.
    pub fn class(&self) -> Class {
        self.class
    }
}

fn class_of(text: &str) -> Result<Class, SecretError> {
    if text.contains("${") {
        return Err(SecretError::NeedsVerbatim(
            "${, which applications read as a placeholder",
        ));
    }
    // XML has no escape for most of these.
    if text
        .contains(|c: char| (c.is_control() && !"\t\r\n".contains(c)) || matches!(c, '\u{fffe}' | '\u{ffff}'))
    {
        return Err(SecretError::NeedsVerbatim(
            "a control character other than a tab or a line end",
        ));
    }
    let is_simple = text
        .bytes()
        .all(|byte| byte.is_ascii_graphic() && !b"\"'`\\<&".contains(&byte))
        && text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && !text.ends_with(':');
    Ok(if is_simple { Class::Simple } else { Class::Text })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_placeholders_and_control_characters_need_the_word_of_their_author() {
        let class = |text, is_verbatim| SecretValue::new(text, is_verbatim).map(|value| value.class);
        for simple in ["a", "0k+/Z==", "p@ss#1!$%*()-_:;?"] {
            assert_eq!(class(simple, false), Ok(Class::Simple), "{simple}");
        }
        for text in [
            "a b", "a\r\n", "a\t", "aä", "a\"", "a'", "a\\", "a<", "a&", "*a", "#a", "-a", "a:",
        ] {
            assert_eq!(class(text, false), Ok(Class::Text), "{text}");
        }
        for odd in ["a${b}", "a\0", "\u{1b}", "\u{7f}", "\u{85}", "\u{ffff}"] {
            std::assert_matches!(class(odd, false), Err(SecretError::NeedsVerbatim(_)), "{odd:?}");
            assert_eq!(class(odd, true), Ok(Class::Verbatim), "{odd:?}");
        }
        let longest = "a".repeat(MAX_VALUE_BYTES);
        let fits = ["", &longest, &format!("{longest}a")].map(|text| SecretValue::new(text, true).is_ok());
        assert_eq!(fits, [false, true, false]);
    }
}
