//! Placeholders in recorded texts: `<x * 2000>` is a text of 2000 letters x, and `<id NAME>` is a value that an earlier
//! case has captured from its answer.

use std::collections::BTreeMap;

use serde_json::Value;

/// From this length on, a text of one letter is shown as `<x * 2000>`.
const LONG: usize = 1000;

/// Captured values by name.
pub(crate) type Ids = BTreeMap<String, String>;

/// Applies a change to all texts of a value.
pub(crate) fn map_texts(value: &Value, change: &impl Fn(&str) -> String) -> Value {
    match value {
        Value::String(text) => Value::String(change(text)),
        Value::Array(items) => items.iter().map(|item| map_texts(item, change)).collect(),
        Value::Object(fields) => {
            let fields = fields
                .iter()
                .map(|(key, field)| (key.clone(), map_texts(field, change)));
            Value::Object(fields.collect())
        }
        other => other.clone(),
    }
}

/// The value with texts instead of placeholders. The name of a value that was not captured stays.
pub(crate) fn filled(value: &Value, ids: &Ids) -> Value {
    map_texts(value, &|text| fill(text, ids))
}

fn fill(text: &str, ids: &Ids) -> String {
    let (mut out, mut rest) = (String::new(), text);
    while let Some((before, from_mark)) = rest.split_once('<') {
        out.push_str(before);
        let mark = from_mark.split_once('>');
        match mark.and_then(|(mark, behind)| Some((meaning(mark, ids)?, behind))) {
            Some((meaning, behind)) => {
                out.push_str(&meaning);
                rest = behind;
            }
            None => {
                out.push('<');
                rest = from_mark;
            }
        }
    }
    out + rest
}

fn meaning(mark: &str, ids: &Ids) -> Option<String> {
    if let Some(name) = mark
        .strip_prefix("id ")
        .or(mark.starts_with("token ").then_some(mark))
    {
        return ids.get(name).cloned();
    }
    let (letter, number) = mark.split_once(" * ")?;
    (letter.chars().count() == 1).then_some(letter.repeat(number.parse().ok()?))
}

/// The text with `<x * 2000>` for each long part of one letter.
pub(crate) fn shortened(text: &str) -> String {
    let (mut out, mut rest) = (String::new(), text);
    while let Some(letter) = rest.chars().next() {
        let behind = rest.trim_start_matches(letter);
        let (same, next) = rest.split_at(rest.len() - behind.len());
        match same.len() / letter.len_utf8() {
            n if n >= LONG => out.push_str(&format!("<{letter} * {n}>")),
            _ => out.push_str(same),
        }
        rest = next;
    }
    out
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn placeholders_stand_anywhere_in_a_request() {
        let ids = Ids::from([("A".to_owned(), "17".to_owned())]);
        let request = json!({"query": {"ids": "<id A>,<id B>"}, "body": ["a <x * 3>b", "<a>1 < 2</a>", 5]});
        assert_eq!(
            filled(&request, &ids),
            json!({"query": {"ids": "17,<id B>"}, "body": ["a xxxb", "<a>1 < 2</a>", 5]})
        );
    }

    #[test]
    fn only_long_texts_of_one_letter_are_shortened() {
        let long = format!("a{}b{}", "é".repeat(1000), "c".repeat(999));
        assert_eq!(shortened(&long), format!("a<é * 1000>b{}", "c".repeat(999)));
        assert_eq!(fill(&shortened(&long), &Ids::new()), long);
        assert_eq!(shortened(""), "");
    }
}
