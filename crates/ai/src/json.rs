//! Reads JSON documents within limits, and their fields.

use serde_json::Value;

use crate::error::SpecError;

/// Longest document, in bytes.
const MAX_BYTES: usize = 4 << 20;
/// Deepest nesting. Responses add a few levels, and parsers of clients stop at about 128.
const MAX_DEPTH: usize = 64;
/// Most values. A parsed value takes up to a hundred times the memory of its text.
const MAX_VALUES: usize = 100_000;

/// Refuses a document above the limits, without parsing it.
pub fn check_limits(field: &str, text: &[u8]) -> Result<(), SpecError> {
    let above = |most, unit| {
        Err(SpecError::invalid(
            field,
            format_args!("want at most {most} {unit}"),
        ))
    };
    if text.len() > MAX_BYTES {
        return above(MAX_BYTES, "bytes");
    }
    let (mut bytes, mut in_string, mut depth, mut n_values) = (text.iter(), false, 0_usize, 0);
    while let Some(byte) = bytes.next() {
        match (byte, in_string) {
            (b'"', _) => in_string = !in_string,
            (b'\\', true) => _ = bytes.next(),
            (b'{' | b'[', false) if depth == MAX_DEPTH => return above(MAX_DEPTH, "levels of nesting"),
            (b'{' | b'[', false) => (depth, n_values) = (depth + 1, n_values + 1),
            (b'}' | b']', false) => depth = depth.saturating_sub(1),
            (b',', false) => n_values += 1,
            _ => {}
        }
    }
    if n_values > MAX_VALUES {
        above(MAX_VALUES, "values")
    } else {
        Ok(())
    }
}

/// Parses a document, which may begin with a byte order mark.
pub fn parse(field: &str, text: &[u8]) -> Result<Value, SpecError> {
    check_limits(field, text)?;
    let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
    serde_json::from_slice(text)
        .map_err(|error| SpecError::invalid(field, format_args!("it is no JSON: {error}")))
}

/// JSON without a dollar sign, so that nothing in it reads as a reference to a secret.
pub(crate) fn stored(value: &impl serde::Serialize) -> String {
    let text = serde_json::to_string(value).unwrap_or_default();
    text.replace('$', "\\u0024")
}

/// The text of a value; empty for any other type.
pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// `text`, unless it is blank.
pub fn or<'a>(text: &'a str, default: &'a str) -> &'a str {
    if text.trim().is_empty() { default } else { text }
}

pub(crate) fn required<'a>(field: &str, text: &'a str) -> Result<&'a str, SpecError> {
    match text.trim() {
        "" => Err(SpecError::Missing(field.into())),
        _ => Ok(text),
    }
}

pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn remove(object: &mut Value, fields: &[&str]) {
    if let Some(object) = object.as_object_mut() {
        object.retain(|field, _| !fields.contains(&field.as_str()));
    }
}

/// Nacos writes no field that is null.
pub(crate) fn without_nulls(mut object: Value) -> Value {
    if let Some(object) = object.as_object_mut() {
        object.retain(|_, value| !value.is_null());
    }
    object
}

pub(crate) fn fill(field: &mut Value, default: impl Into<Value>) {
    if field.is_null() {
        *field = default.into();
    }
}
