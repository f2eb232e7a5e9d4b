//! The patterns by which consoles filter the names of services and groups.

use regex::{Regex, RegexBuilder};

use crate::status_codes::HttpFailure;

/// Largest size of a compiled pattern, in bytes.
const PATTERN_MAX: usize = 1 << 16;

/// The characters with a meaning in a regular expression, outside of a class.
const OPERATORS: &str = r"\.+*?()|[]{}^$";

/// A pattern that matches anywhere in a name.
#[derive(Debug)]
pub(super) enum NamePattern {
    /// A plain text. Compiling it would cost more than most searches.
    Part(String),
    Expression(Regex),
}

impl NamePattern {
    /// Reads the parameter `name`. Nacos accepts regular expressions, and its consoles put stars around words. So a
    /// text that is not a valid expression counts as words, and each star means any text.
    pub(super) fn read(name: &str, text: &str) -> Result<Self, HttpFailure> {
        // No valid expression begins with a star.
        let word = if text.starts_with('*') {
            text.trim_matches('*')
        } else {
            text
        };
        if !word.contains(|c: char| OPERATORS.contains(c)) {
            return Ok(NamePattern::Part(word.to_owned()));
        }
        let made = |expression: &str| RegexBuilder::new(expression).size_limit(PATTERN_MAX).build();
        made(text)
            .or_else(|error| match error {
                regex::Error::Syntax(_) => {
                    let words: Vec<_> = text.split('*').map(regex::escape).collect();
                    made(&words.join(".*"))
                }
                error => Err(error),
            })
            .map(NamePattern::Expression)
            .map_err(|error| HttpFailure::invalid(format!("Param '{name}' is illegal, {error}")))
    }

    /// True for the empty pattern, which matches all names.
    pub(super) fn is_any(&self) -> bool {
        matches!(self, NamePattern::Part(part) if part.is_empty())
    }

    /// True for a text without operators, which no name makes slow.
    pub(super) fn is_plain(&self) -> bool {
        matches!(self, NamePattern::Part(_))
    }

    pub(super) fn matches(&self, name: &str) -> bool {
        match self {
            NamePattern::Part(part) => name.contains(part.as_str()),
            NamePattern::Expression(expression) => expression.is_match(name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_may_stand_anywhere_and_be_an_expression_or_have_stars() {
        for (text, name, expected) in [
            ("", "orders", true),
            ("der", "orders", true),
            ("*der*", "orders", true),
            ("*o*s", "orders", true),
            ("*o*x", "orders", false),
            (".*o.*s", "orders", true),
            ("^o.*s$", "orders", true),
            ("^der", "orders", false),
            ("or(d|x)ers", "orders", true),
            ("Orders", "orders", false),
            ("(?i)Orders", "orders", true),
            ("a.b", "a.b", true),
            ("*a.b", "axb", false),
            ("*", "orders", true),
            ("*der*", "users", false),
            ("ders*", "order", true),
            ("r-s", "order-service", true),
            ("[", "a[b", true),
            ("说", "a说b", true),
        ] {
            assert_eq!(
                NamePattern::read("p", text).unwrap().matches(name),
                expected,
                "{text} in {name}"
            );
        }
        let large = NamePattern::read("serviceNameParam", "(a{1000}){1000}").unwrap_err();
        assert_eq!(large.status.as_u16(), 400);
        assert!(large.text.contains("serviceNameParam"), "{}", large.text);
    }
}
