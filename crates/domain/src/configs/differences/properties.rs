//! The documents in a text of properties, as Spring reads them.

use std::ops::Range;

use super::document::{Document, Value};
use super::scalars::is_converted;
use super::tree::Budget;
use crate::configs::properties::{entries, split, unescaped};
use crate::configs::syntax::properties::BLANKS;

pub(super) fn documents(text: &str) -> Option<Vec<Document>> {
    let (mut documents, mut values) = (Vec::new(), Vec::<Value>::new());
    let (mut budget, mut done) = (Budget::for_text(text), 0);
    let mut close = |values: Vec<Value>| {
        let line = values.first().map(|first| first.line);
        documents.extend(line.map(|line| Document::new(values, line)));
    };
    for (entry, line, bytes) in entries(text, is_blank) {
        // As much as a key of YAML with its value, so that both formats may have equally many.
        [entry.len(), 0, 0, 0]
            .into_iter()
            .try_for_each(|bytes| budget.pay(bytes))?;
        if begins_document(text.get(done..bytes.start)?) {
            close(std::mem::take(&mut values));
        }
        done = bytes.end;
        let (key, value) = split(&entry, is_blank);
        let text = read(value)?;
        values.push(Value {
            path: read(key)?.into(),
            verbatim: u64::from(is_converted(&text)) << 63,
            text: text.into(),
            line,
        });
    }
    close(values);
    Some(documents)
}

/// True for a line that may separate two documents.
pub(super) fn is_separator(line: &str) -> bool {
    matches!(line.trim_end_matches(BLANKS), "#---" | "!---")
}

/// Whether the comments and empty lines between two entries separate them. To Spring, `#---` is an ordinary comment right
/// after another line that begins with `#`, and so is one that a comment follows.
fn begins_document(between: &str) -> bool {
    let (mut begins, mut last_sign) = (false, None);
    for line in between.lines() {
        let sign = line.trim_start_matches(BLANKS).chars().next();
        match sign {
            None => last_sign = None,
            Some(_) if is_separator(line) && sign != last_sign => begins = true,
            Some(_) => (begins, last_sign) = (false, sign),
        }
    }
    begins
}

/// Each key, with the bytes of its entry.
pub(super) fn places(text: &str) -> Option<Vec<(String, Range<usize>)>> {
    entries(text, is_blank)
        .map(|(entry, _, bytes)| Some((read(split(&entry, is_blank).0)?, bytes)))
        .collect()
}

fn is_blank(character: char) -> bool {
    BLANKS.contains(&character)
}

fn read(text: &str) -> Option<String> {
    match text.contains('\\') {
        true => String::from_utf16(&unescaped(text)).ok(),
        false => Some(text.to_owned()),
    }
}
