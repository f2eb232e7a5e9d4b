//! Questions to the person who runs a command.

use std::io::{self, IsTerminal};

/// True when a person sees the questions of the command, and can answer them.
pub(crate) fn has_terminal() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks a question. Only "y" and "yes" agree.
pub(crate) fn agrees(question: &str) -> bool {
    eprint!("{question} [y/N] ");
    let answer = io::stdin()
        .lines()
        .next()
        .and_then(Result::ok)
        .unwrap_or_default();
    matches!(answer.trim().to_ascii_lowercase().as_str(), "y" | "yes")
}
