//! Finds a phrase such as `spring.redis.host` also where its parts are nested keys.

use std::collections::BTreeSet;

use super::differences::{Keys, Typed};
use super::line_search::{FoundLine, Phrase};

impl Phrase {
    /// As [`Phrase::lines_in`], also with the lines of the values whose key path has the phrase.
    pub fn lines_and_keys_in(&self, content: Typed<'_>) -> (Vec<FoundLine>, usize) {
        let phrase = self.text();
        let is_word = |part: &&str| !part.bytes().all(|byte| byte.is_ascii_digit());
        let words = Vec::from_iter(phrase.split(['.', '[', ']']).filter(is_word));
        let is_nested = matches!(content.kind, "yaml" | "json" | "toml") && phrase.contains(['.', '[']);
        let Some(last) = words.last().filter(|_| is_nested) else {
            return self.lines_in(content.text);
        };
        // Parsing costs far more than searching.
        let lower = content.text.to_ascii_lowercase();
        let keys = words
            .iter()
            .rev()
            .all(|word| lower.contains(word))
            .then(|| Keys::of(content).ok());
        let lines = keys
            .flatten()
            .unwrap_or_default()
            .lines_where(&|path| self.is_in(path));
        self.lines_with(content.text, &BTreeSet::from_iter(lines), last)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dotted_phrase_finds_nested_keys_and_each_line_once() {
        let yaml = "\u{feff}spring:\r\n  Redis:\r\n    host: a\r\n    port: 1\r\n  db:\r\n    host: b\r\n---\r\nspring.redis.host: c";
        for (kind, text, phrase, lines) in [
            ("yaml", yaml, "spring.redis.host", &[3, 8][..]),
            ("yaml", yaml, "SPRING.redis", &[3, 4, 8]),
            ("yaml", yaml, "db.port", &[]),
            ("text", yaml, "spring.redis.host", &[8]),
            ("yaml", "a:\n  b: [\n# a.b", "a.b", &[3]),
            ("json", "{\"a\": [{\n\"b.c\": 1}]}", "a[0].b.c", &[2]),
            ("toml", "[a]\nb = 1", "a.b", &[2]),
        ] {
            let (found, _) = Phrase::new(phrase).lines_and_keys_in(Typed { kind, text });
            assert_eq!(
                Vec::from_iter(found.iter().map(|at| at.line)),
                lines,
                "{phrase} in {kind}"
            );
        }
    }
}
