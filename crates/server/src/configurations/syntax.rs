//! Checks whether a text is what its type says: JSON, YAML, TOML, XML or properties.

use std::collections::BTreeMap;
use std::str::FromStr;

use quick_xml::events::Event;
use serde::de::IgnoredAny;
use smol_str::SmolStr;

use crate::config::file;

/// The types that have a syntax.
pub const KINDS: [&str; 5] = ["json", "yaml", "toml", "xml", "properties"];
/// Largest memory for the check of a TOML text, in bytes.
const TOML_MEMORY: usize = 16 << 20;
/// Largest number of open elements in an XML text that is checked. The parser keeps their names.
const XML_DEPTH: u64 = 10_000;

/// What happens to a text with a wrong syntax.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Nobody looks.
    Off,
    /// The text is published, and the log has a warning.
    Warn,
    /// The text is refused.
    Refuse,
}

impl FromStr for Mode {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "off" => Ok(Mode::Off),
            "warn" => Ok(Mode::Warn),
            "refuse" => Ok(Mode::Refuse),
            _ => Err(format!("{text:?} is none of off, warn and refuse")),
        }
    }
}

/// The mode of each namespace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Modes {
    usual: Mode,
    by_namespace: BTreeMap<SmolStr, Mode>,
}

impl Default for Modes {
    fn default() -> Self {
        Modes {
            usual: Mode::Warn,
            by_namespace: BTreeMap::new(),
        }
    }
}

impl FromStr for Modes {
    type Err = String;

    /// Reads a list such as `warn, production=refuse, tests=off`. Without a mode for all, `warn` is meant.
    fn from_str(text: &str) -> Result<Self, String> {
        let mut modes = Modes::default();
        for part in text.split(',').map(str::trim) {
            match part.split_once('=') {
                Some((namespace, mode)) => {
                    let namespace = SmolStr::new(namespace.trim());
                    modes.by_namespace.insert(namespace, mode.trim().parse()?);
                }
                None => modes.usual = part.parse()?,
            }
        }
        Ok(modes)
    }
}

impl Modes {
    /// The mode of a namespace.
    pub fn of(&self, namespace: &str) -> Mode {
        self.by_namespace.get(namespace).copied().unwrap_or(self.usual)
    }
}

/// Checks the syntax of a text. Texts of other types always pass, and so do texts with too many parts to check.
///
/// # Errors
/// What is wrong, and where.
pub fn check(kind: &str, text: &str) -> Result<(), String> {
    match kind {
        "json" => match serde_json::from_str::<IgnoredAny>(text) {
            Ok(_) => Ok(()),
            Err(error) => Err(error.to_string()),
        },
        "yaml" => match serde_saphyr::from_multiple::<IgnoredAny>(text) {
            Err(error) if error.budget_breach().is_none() => Err(error.without_snippet().to_string()),
            _ => Ok(()),
        },
        "toml" if toml_memory(text) > TOML_MEMORY => Ok(()),
        "toml" => match text.parse::<toml::Table>() {
            Ok(_) => Ok(()),
            Err(error) => Err(file::syntax_error(text, &error)),
        },
        "xml" => xml(text),
        "properties" => properties(text),
        _ => Ok(()),
    }
}

/// Estimates the memory of the TOML parser from above. The parser has no limit, and two bytes of text can make a whole table.
fn toml_memory(text: &str) -> usize {
    let cost = |byte: u8| match byte {
        b'.' | b'{' | b'[' => 2_000,
        b',' | b'=' => 400,
        _ if byte.is_ascii_alphanumeric() || !byte.is_ascii() => 4,
        _ => 100,
    };
    text.bytes().map(cost).fold(0, usize::saturating_add)
}

fn xml(text: &str) -> Result<(), String> {
    let mut reader = quick_xml::Reader::from_str(text);
    let (mut depth, mut n_roots) = (0_u64, 0);
    loop {
        let event = reader.read_event();
        let line = || line_of(text, reader.buffer_position());
        match event.map_err(|error| format!("{error} in line {}", line()))? {
            Event::Start(_) if depth >= XML_DEPTH => return Ok(()),
            Event::Start(_) => {
                n_roots += u64::from(depth == 0);
                depth += 1;
            }
            Event::End(_) => depth = depth.saturating_sub(1),
            Event::Empty(_) => n_roots += u64::from(depth == 0),
            Event::Eof if depth > 0 => return Err("an element has no end".into()),
            Event::Eof if n_roots != 1 => {
                return Err(format!("there must be one outermost element, not {n_roots}"));
            }
            Event::Eof => return Ok(()),
            _ => {}
        }
    }
}

/// The only thing that readers of properties refuse is a wrong `\u`.
fn properties(text: &str) -> Result<(), String> {
    for (line, number) in text.lines().zip(1_usize..) {
        if line.trim_start().starts_with(['#', '!']) {
            continue;
        }
        let mut rest = line;
        while let Some((_, after)) = rest.split_once('\\') {
            let is_good = match after.strip_prefix('u') {
                Some(digits) => digits
                    .get(..4)
                    .is_some_and(|four| four.bytes().all(|byte| byte.is_ascii_hexdigit())),
                None => true,
            };
            if !is_good {
                return Err(format!("\\u needs four hexadecimal digits in line {number}"));
            }
            let mut chars = after.chars();
            chars.next();
            rest = chars.as_str();
        }
    }
    Ok(())
}

fn line_of(text: &str, position: u64) -> usize {
    let position = usize::try_from(position).unwrap_or(usize::MAX).min(text.len());
    let before = text.as_bytes().get(..position).unwrap_or_default();
    before.iter().filter(|byte| **byte == b'\n').count() + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_namespace_has_its_mode() {
        let modes: Modes = "off, production=refuse,tests = warn".parse().unwrap();
        assert_eq!(
            ["production", "tests", "public"].map(|namespace| modes.of(namespace)),
            [Mode::Refuse, Mode::Warn, Mode::Off]
        );
        assert_eq!("a=off".parse::<Modes>().unwrap().of("b"), Mode::Warn);
        for wrong in ["", "on", "a=", "warn,,"] {
            assert!(wrong.parse::<Modes>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn good_texts_pass() {
        for (kind, text) in [
            ("json", r#"{"a": [1, 2.5, null], "b": "\u00e4"}"#),
            (
                "yaml",
                "a: 1\nb:\n  - ${HOST:x}\n  - 'two'\n---\nspring:\n  profiles: x\n",
            ),
            ("yaml", "# only a comment\n"),
            ("toml", "a = 1\n[b]\nc = 'x'\n"),
            (
                "xml",
                "<?xml version=\"1.0\"?>\n<!DOCTYPE a>\n<a b='1'><!-- x --><c/>&lt;</a>\n",
            ),
            ("properties", "# \\u\na=\\u00e4\\\\user\npath=C\\:\\\\u\n"),
            ("text", "{"),
            ("html", "<br>"),
        ] {
            assert_eq!(check(kind, text), Ok(()), "{kind}: {text}");
        }
    }

    #[test]
    fn a_wrong_text_is_refused_with_the_place() {
        for (kind, text, place) in [
            ("json", "{\n  \"a\": 1,\n}", "line 3"),
            ("json", "a", "line 1"),
            ("yaml", "a: 1\n b: 2\n", "line 2"),
            ("yaml", "a: [1, 2\n", "line"),
            ("toml", "a = 1\nb =\n", "line 2"),
            ("xml", "<a>\n<b></a>", "line 2"),
            ("xml", "<a>", "no end"),
            ("xml", "text", "not 0"),
            ("xml", "<a/><a/>", "not 2"),
            ("properties", "a=1\nb=\\u12x4\n", "line 2"),
        ] {
            let wrong = check(kind, text).unwrap_err();
            assert!(wrong.contains(place), "{kind}: {text}: {wrong}");
            assert!(!wrong.contains('\n'), "{wrong}");
        }
    }
}
