//! Nested values, and the path of each, as Spring writes it: `servers[0].port`.

use std::collections::BTreeMap;
use std::rc::Rc;

/// Largest memory for the values of one text, in bytes. Aliases and long keys can multiply a short text.
const MEMORY: usize = 32 << 20;
/// Bytes that a value takes beside its path and its text.
const VALUE_BYTES: usize = 128;
/// Largest number of levels.
const DEPTH: usize = 64;

/// Text and line of each value, by its path.
pub(super) type Values = BTreeMap<String, (String, usize)>;

/// The memory that is left for one text.
pub(super) struct Budget(usize);

impl Budget {
    pub(super) fn new() -> Self {
        Budget(MEMORY)
    }

    /// Pays for a value with this many bytes. `None`: the text has too much.
    pub(super) fn pay(&mut self, bytes: usize) -> Option<()> {
        self.0 = self.0.checked_sub(VALUE_BYTES + bytes)?;
        Some(())
    }
}

/// A value with all values in it.
pub(super) struct Tree {
    pub(super) contents: Contents,
    line: usize,
    depth: usize,
}

pub(super) enum Contents {
    Scalar(String),
    List(Vec<Rc<Tree>>),
    Map(BTreeMap<String, Rc<Tree>>),
}

impl Tree {
    /// `None` when it has too many levels.
    pub(super) fn new(contents: Contents, line: usize) -> Option<Rc<Tree>> {
        let below = match &contents {
            Contents::Scalar(_) => None,
            Contents::List(items) => items.iter().map(|item| item.depth).max(),
            Contents::Map(entries) => entries.values().map(|value| value.depth).max(),
        };
        let depth = below.map_or(0, |below| below + 1);
        (depth <= DEPTH).then(|| {
            Rc::new(Tree {
                contents,
                line,
                depth,
            })
        })
    }

    /// Adds all values below `path`. `None`: they are too many, or two have one path.
    pub(super) fn flatten(&self, path: &str, values: &mut Values, budget: &mut Budget) -> Option<()> {
        budget.pay(path.len())?;
        let text = match &self.contents {
            Contents::Scalar(text) => text,
            Contents::List(items) if items.is_empty() => "[]",
            Contents::Map(entries) if entries.is_empty() => "{}",
            Contents::List(items) => {
                let mut items = items.iter().enumerate();
                return items.try_for_each(|(n, item)| item.flatten(&format!("{path}[{n}]"), values, budget));
            }
            Contents::Map(entries) => {
                let dot = if path.is_empty() { "" } else { "." };
                let mut entries = entries.iter();
                return entries
                    .try_for_each(|(key, value)| value.flatten(&[path, dot, key].concat(), values, budget));
            }
        };
        budget.pay(text.len())?;
        let former = values.insert(path.to_owned(), (text.to_owned(), self.line));
        former.is_none().then_some(())
    }
}

/// A string as a value: in quotes where it could be taken for something else.
pub(super) fn string(text: &str) -> String {
    let words = [
        "", "~", "null", "true", "false", "yes", "no", "on", "off", "[]", "{}",
    ];
    let is_other = words.iter().any(|word| word.eq_ignore_ascii_case(text)) || text.parse::<f64>().is_ok();
    match is_other || text.starts_with('"') {
        true => format!("\"{text}\""),
        false => text.to_owned(),
    }
}

/// A key of a format in which a dot in a key does not stand for a level.
pub(super) fn literal_key(key: &str) -> String {
    match key.contains(['.', '[', '"']) {
        true => format!("\"{key}\""),
        false => key.to_owned(),
    }
}
