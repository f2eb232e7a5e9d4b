//! The syntax of JSON. Comments, numbers of any size and keys that stand twice pass, as in current Spring Cloud Alibaba.

use serde::de::IgnoredAny;

use super::error::{Character, SyntaxError};
use super::json_comments;

/// Warns of the first comment.
pub(super) fn warning(text: &str) -> Option<SyntaxError> {
    let cause = "Spring Cloud Alibaba accepts comments in JSON only since 2.2.10, 2021.0.5.0 and 2022.0.0.0; \
                 older versions, 2021.1 and strict parsers cannot read this content";
    Some(SyntaxError::at(
        text,
        json_comments::find(text).next()?.start,
        cause,
    ))
}

pub(super) fn check(text: &str) -> Result<(), SyntaxError> {
    let blanked = json_comments::blanked(text);
    let Err(error) = serde_json::from_str::<IgnoredAny>(&blanked) else {
        return Ok(());
    };
    if error.is_eof() {
        let cause = "the text ends too early: a closing quote, ']' or '}' is missing";
        return Err(SyntaxError::at(text, text.len(), cause));
    }
    // The parser counts bytes, and has just read the wrong one.
    let lines_before = text.split_inclusive('\n').take(error.line().saturating_sub(1));
    let read = lines_before.map(str::len).sum::<usize>() + error.column();
    let (before, rest) = blanked.split_at(blanked.floor_char_boundary(read.saturating_sub(1)));
    Err(SyntaxError::at(
        text,
        before.len(),
        cause(&error.to_string(), before, rest),
    ))
}

/// `problem` is the message of the parser, which has no codes for its errors. `rest` begins with the wrong character.
fn cause(problem: &str, before: &str, rest: &str) -> String {
    let found = Character(rest.chars().next());
    let problem = problem.split(" at line ").next().unwrap_or_default();
    let expected = match problem {
        "invalid escape" => return "unknown escape in a string; write a backslash as \\\\".into(),
        _ if problem.starts_with("control character") => {
            return "a string has no closing quote, or has a line break, tab or control character that is not escaped".into();
        }
        _ if rest.starts_with("/*") => return "'/*' is not closed".into(),
        _ if rest.starts_with(['}', ']']) && before.trim_end().ends_with(',') => {
            return format!("a comma must not come before {found}");
        }
        "invalid number" => return "a number has a wrong form".into(),
        "expected ident" => "true, false, null or a string in double quotes",
        "key must be a string" => "a key in double quotes",
        "trailing characters" => "the end of the text",
        "expected `:`" => "':'",
        "expected `,` or `]`" => "',' or ']'",
        "expected `,` or `}`" => "',' or '}'",
        _ => "a value",
    };
    format!("expected {expected}, found {found}")
}
