//! The keys of one text, and why a text may have none.

use std::borrow::Cow;

use super::tree::Values;
use super::{Typed, properties, toml, yaml};
use crate::configs::line_search::plain;
use crate::configs::syntax;

/// Why the keys of a text are not known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum KeysError {
    /// It is no YAML, JSON, properties or TOML.
    #[error("its format has no keys")]
    Format,
    /// It does not parse.
    #[error("it has a syntax error")]
    Syntax,
    /// It parses, but is too large or has no path for each value.
    #[error("it has more than 64 levels or about 50,000 values, or a value without a key of its own")]
    Structure,
}

/// The values of a text by their paths. The default has none.
#[derive(Clone, Debug, Default)]
pub struct Keys {
    pub(super) values: Values,
    /// False where an author writes the positions into the keys, or spreads the items over the text.
    pub(super) has_movable_items: bool,
}

impl Keys {
    /// Reads a text. An empty one has no keys, also as JSON.
    ///
    /// # Errors
    /// [`KeysError`].
    pub fn of(Typed { kind, text }: Typed<'_>) -> Result<Keys, KeysError> {
        let values = match read(kind, &plain(text)) {
            Err(KeysError::Syntax) if text.is_empty() => Values::new(),
            values => values?,
        };
        Ok(Keys {
            values,
            has_movable_items: matches!(kind, "yaml" | "json"),
        })
    }

    /// Only the key at `path` and those below it. Unless it names a document, it means each.
    #[must_use]
    pub fn at(mut self, path: &str) -> Keys {
        let is_below = |own: &str| own.strip_prefix(path).is_some_and(is_at_level);
        let is_meant = |own: &str| is_below(own) || is_below(&unquoted(own));
        self.values
            .retain(|own, _| is_meant(own) || is_meant(in_any_document(own)));
        self
    }

    /// The lines of the values whose path, without its quotes, is wanted.
    pub(in crate::configs) fn lines_where(&self, is_wanted: &dyn Fn(&str) -> bool) -> Vec<usize> {
        let wanted = self.values.iter().filter(|(path, _)| is_wanted(&unquoted(path)));
        wanted.map(|(_, (_, line))| *line).collect()
    }
}

/// The values of a text that has no byte order mark.
pub(super) fn read(kind: &str, text: &str) -> Result<Values, KeysError> {
    let checked = |read: fn(&str) -> Option<Values>| syntax::check(kind, text).map(|()| read(text));
    let values = match kind {
        "yaml" => yaml::of_yaml(text),
        "json" => checked(yaml::of_json),
        "toml" => checked(toml::values),
        "properties" => checked(properties::values),
        _ => return Err(KeysError::Format),
    };
    values.map_err(|_| KeysError::Syntax)?.ok_or(KeysError::Structure)
}

/// A path as people type it. JSON and TOML have a key with a dot in quotes.
fn unquoted(path: &str) -> Cow<'_, str> {
    match path.contains('"') {
        true => path.replace('"', "").into(),
        false => path.into(),
    }
}

/// True when the rest of a path does not begin in the middle of a key.
pub(super) fn is_at_level(rest: &str) -> bool {
    rest.is_empty() || rest.starts_with(['.', '['])
}

/// A key path without the number of its document.
pub(super) fn in_any_document(path: &str) -> &str {
    let numbered = path.strip_prefix('#').and_then(|rest| rest.split_once('.'));
    numbered.map_or(path, |(_, inner)| inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_yaml(text: &str) -> Result<Values, KeysError> {
        Keys::of(Typed { kind: "yaml", text }).map(|keys| keys.values)
    }

    #[test]
    fn a_syntax_error_counts_also_after_a_value_without_a_key() {
        assert_eq!(of_yaml("alone\n---\na: 1\n"), Err(KeysError::Structure));
        assert_eq!(of_yaml("alone\n---\na: 1\na: 2\n"), Err(KeysError::Syntax));
    }

    #[test]
    fn a_text_that_the_parser_gives_up_on_has_no_keys_from_its_first_document() {
        let text = format!("a: 1\n---\nb: {}{}\n", "[".repeat(5_000), "]".repeat(5_000));
        assert_eq!(syntax::check("yaml", &text), Ok(()));
        assert_eq!(of_yaml(&text), Err(KeysError::Structure));
    }

    #[test]
    fn a_line_separator_stays_in_its_value_and_begins_no_line() {
        let values = of_yaml("a: 'x\u{2028} y'\nb: 1\n").unwrap();
        assert_eq!(values["a"], ("x\u{2028} y".to_owned(), 1));
        assert_eq!(values["b"], ("1".to_owned(), 2));
    }

    #[test]
    fn a_key_with_a_dot_is_found_with_and_without_its_quotes() {
        for (kind, text) in [
            ("json", r#"{"a.b": 1, "a.bc": 2}"#),
            ("toml", "\"a.b\" = 1\nc = 2"),
        ] {
            for path in ["a.b", "\"a.b\""] {
                let keys = Keys::of(Typed { kind, text }).unwrap().at(path);
                assert_eq!(keys.values.len(), 1, "{path} in {kind}");
            }
        }
    }
}
