//! What commands print. All text is escaped here, so that no name or content can steer the terminal.

pub(crate) mod colour;
pub(crate) mod table;
pub(crate) mod times;

use std::fmt::Display;
use std::io::{self, IsTerminal, Write, stderr, stdout};

use rollcall_platform::printable::{Printable, PrintableLines};
use serde::Serialize;

use self::colour::Tone;
use self::table::Table;

/// The name of a file that stands for standard output.
pub(crate) const STANDARD_OUTPUT: &str = "-";

/// What a command prints on standard output.
#[derive(Debug)]
pub(crate) enum Output {
    /// Lines for people. Commands also escape each name in them, so that it stays on its line.
    Text(String),
    /// Lines for people, each in its colour.
    Lines(Vec<(Tone, String)>),
    Table(Table),
    /// A unified diff.
    Diff(String),
    /// The content of a configuration: to the byte for a file or a pipe, escaped for a terminal.
    Raw(String),
    /// Parts that follow each other.
    Sequence(Vec<Output>),
}

impl Output {
    /// One line for people.
    pub(crate) fn line(text: impl Display) -> Self {
        Output::Text(format!("{}\n", Printable(text)))
    }

    /// Lines without colour.
    pub(crate) fn plain_lines(lines: impl Iterator<Item = String>) -> Self {
        Output::Text(lines.map(|line| format!("{}\n", Printable(line))).collect())
    }

    /// One JSON document, indented. The escapes of [`Printable`] are those of JSON, so the values stay the same.
    pub(crate) fn json(value: &impl Serialize) -> Self {
        Output::Text(serde_json::to_string_pretty(value).unwrap_or_default() + "\n")
    }

    /// One JSON document on one line, for streams.
    pub(crate) fn json_line(value: &impl Serialize) -> Self {
        Output::line(serde_json::to_string(value).unwrap_or_default())
    }

    /// Prints it.
    ///
    /// # Errors
    /// The reader has gone, or the disk is full.
    pub(crate) fn print(self) -> io::Result<()> {
        let has_colour = colour::is_wanted(&stdout());
        let text = match self {
            Output::Sequence(parts) => return parts.into_iter().try_for_each(Output::print),
            Output::Raw(content) if !stdout().is_terminal() => content,
            Output::Diff(diff) if has_colour => {
                let tone = |line: &str| match line.chars().next() {
                    Some('+') => Tone::Good,
                    Some('-') => Tone::Bad,
                    _ => Tone::Plain,
                };
                return Output::Lines(diff.lines().map(|line| (tone(line), line.into())).collect()).print();
            }
            Output::Text(text) | Output::Raw(text) | Output::Diff(text) => PrintableLines(&text).to_string(),
            Output::Table(table) => table.render(has_colour),
            Output::Lines(lines) => {
                let painted = |(tone, line): &(Tone, String)| {
                    tone.paint(&PrintableLines(line).to_string(), has_colour) + "\n"
                };
                lines.iter().map(painted).collect()
            }
        };
        let mut out = stdout().lock();
        out.write_all(text.as_bytes()).and_then(|()| out.flush())
    }
}

/// Prints an error or a warning on standard error. If the output fails, the exit code stays the same.
pub fn complain(text: impl Display) {
    let _ = writeln!(stderr(), "rollcall: {}", PrintableLines(&text.to_string()));
}

/// As [`complain`], on exactly one line.
pub(crate) fn note(text: impl Display) {
    complain(Printable(text));
}

/// A number with its noun, such as `1 instance` and `2 instances`.
pub(crate) fn counted(n: usize, noun: &str) -> String {
    format!("{n} {noun}{}", if n == 1 { "" } else { "s" })
}
