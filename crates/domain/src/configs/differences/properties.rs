//! The values in a text of properties, as `java.util.Properties` reads them. The last of two equal keys counts.

use super::tree::{Budget, Values};
use crate::configs::syntax::properties::BLANKS;

pub(super) fn values(text: &str) -> Option<Values> {
    let (mut values, mut budget) = (Values::new(), Budget::new());
    let mut lines = text.lines().map(|line| line.trim_start_matches(BLANKS)).zip(1..);
    while let Some((mut line, number)) = lines.next() {
        if line.is_empty() || line.starts_with(['#', '!']) {
            continue;
        }
        let mut entry = line.to_owned();
        while line.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1 {
            entry.pop();
            line = lines.next().map_or("", |(next, _)| next);
            entry.push_str(line);
        }
        budget.pay(entry.len())?;
        let (key, value) = split(&entry);
        values.insert(unescaped(key)?, (unescaped(value)?, number));
    }
    Some(values)
}

/// A key ends at the first blank, `=` or `:` without a backslash.
fn split(entry: &str) -> (&str, &str) {
    let mut is_escaped = false;
    let end = entry.find(|c| {
        let ends = !is_escaped && (c == '=' || c == ':' || BLANKS.contains(&c));
        is_escaped = !is_escaped && c == '\\';
        ends
    });
    let (key, rest) = entry.split_at(end.unwrap_or(entry.len()));
    let rest = rest.trim_start_matches(BLANKS);
    let value = rest.strip_prefix(['=', ':']).unwrap_or(rest);
    (key, value.trim_start_matches(BLANKS))
}

fn unescaped(text: &str) -> Option<String> {
    let (mut units, mut rest) = (Vec::new(), text.chars());
    while let Some(mut next) = rest.next() {
        if next == '\\' {
            next = match rest.next()? {
                'u' => {
                    let digits: String = rest.by_ref().take(4).collect();
                    units.push(u16::from_str_radix(&digits, 16).ok()?);
                    continue;
                }
                't' => '\t',
                'n' => '\n',
                'r' => '\r',
                'f' => '\u{c}',
                other => other,
            };
        }
        units.extend_from_slice(next.encode_utf16(&mut [0; 2]));
    }
    String::from_utf16(&units).ok()
}
