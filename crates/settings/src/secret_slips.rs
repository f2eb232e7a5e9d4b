//! Keeps a slip on the command line from printing a secret: flag and value in one argument, a blank in an unquoted value, or
//! a flag without a value before the flag of a secret.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue};

use crate::keys::{KEYS, KeyKind};

/// Parts of the names of secrets, short enough to match misspelled ones.
const WORDS: [&str; 3] = ["secr", "passw", "token"];

/// The flag of a secret inside the value of a setting. Messages and the log would show what follows it.
pub(super) fn swallowed_flag(value: &str) -> Option<String> {
    secret_flags().find(|flag| value.contains(flag.as_str()))
}

/// Replaces an error that quotes an argument which may be a part of a secret.
pub fn without_secrets(error: clap::Error, arguments: &[OsString]) -> clap::Error {
    let kinds = [
        ContextKind::InvalidArg,
        ContextKind::InvalidSubcommand,
        ContextKind::InvalidValue,
    ];
    let quoted = kinds.into_iter().filter_map(|kind| match error.get(kind) {
        Some(ContextValue::String(text)) if !text.is_empty() && !is_flag_name(text) => Some(text.as_str()),
        _ => None,
    });
    let quoted: Vec<_> = quoted.collect();
    let arguments = arguments
        .iter()
        .map(|argument| argument.to_string_lossy())
        .enumerate();
    let mut suspects = arguments.skip_while(|(_, argument)| !names_secret(argument));
    match suspects.find(|(_, argument)| quoted.iter().any(|text| argument.starts_with(text))) {
        Some((number, _)) => clap::Error::raw(
            error.kind(),
            format!(
                "argument {number} is not understood. It is not shown, because it may have a part of a secret. Write a flag \
                 and its value as two arguments, and put quotes around a value with blanks\n"
            ),
        ),
        None => error,
    }
}

fn secret_flags() -> impl Iterator<Item = String> {
    let secrets = KEYS.iter().filter(|key| key.kind == KeyKind::Secret);
    secrets.map(|key| format!("--{}", key.flag()))
}

/// True for a flag or an assignment whose value is a secret.
fn names_secret(argument: &str) -> bool {
    let argument = argument.to_lowercase();
    (argument.starts_with('-') || argument.contains(['=', ' ']))
        && !argument.ends_with("-file")
        && WORDS.iter().any(|word| argument.contains(word))
}

/// True for the name of a long flag with no value attached.
fn is_flag_name(text: &str) -> bool {
    text.starts_with("--")
        && text
            .bytes()
            .all(|b| b.is_ascii_lowercase() || b == b'-' || b == b'_')
        && !secret_flags().any(|flag| text.len() > flag.len() && text.starts_with(&flag))
}
