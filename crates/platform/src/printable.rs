//! The one place that keeps text of clients from steering a terminal or forging a line of the log.

use std::fmt::{self, Display, Write};

/// Shows a value on one line. Control characters, line separators and bidi marks appear as `\n`, `\r`, `\t` or `\u001b`. These
/// escapes are also those of JSON, so a line of JSON stays the same JSON.
#[derive(Clone, Copy, Debug)]
pub struct Printable<T>(pub T);

/// As [`Printable`], for a text of several lines, such as a content or a diff: keeps tabs, LF, and CRLF.
#[derive(Clone, Copy, Debug)]
pub struct PrintableLines<'a>(pub &'a str);

impl<T: Display> Display for Printable<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut escaped = Escaping(String::new());
        write!(escaped, "{}", self.0)?;
        out.pad(&escaped.0)
    }
}

impl Display for PrintableLines<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut characters = self.0.chars().peekable();
        while let Some(character) = characters.next() {
            match (character, characters.peek()) {
                ('\t' | '\n', _) | ('\r', Some('\n')) => out.write_char(character)?,
                _ => Escaping(&mut *out).write_char(character)?,
            }
        }
        Ok(())
    }
}

/// Shows characters that have no shape, and spaces that pass for the plain one, as `\u200b`. For comparisons, in which such a
/// character may be the whole difference. Control characters stay, for [`Printable`] or [`PrintableLines`].
#[derive(Clone, Copy, Debug)]
pub struct Revealed<'a>(pub &'a str);

impl Display for Revealed<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0
            .chars()
            .try_for_each(|character| match is_invisible(character) {
                true => write!(out, "\\u{:04x}", u32::from(character)),
                false => out.write_char(character),
            })
    }
}

/// Spaces beyond ASCII, and the characters with the Unicode property `Default_Ignorable_Code_Point`.
fn is_invisible(character: char) -> bool {
    (character.is_whitespace() && !character.is_ascii())
        || matches!(character,
            '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}' | '\u{180b}'..='\u{180f}'
            | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{3164}'
            | '\u{fe00}'..='\u{fe0f}' | '\u{feff}' | '\u{ffa0}' | '\u{fff0}'..='\u{fff8}' | '\u{1bca0}'..='\u{1bca3}'
            | '\u{1d173}'..='\u{1d17a}' | '\u{e0000}'..='\u{e0fff}')
}

/// A writer that escapes as [`Printable`] does.
#[derive(Debug)]
pub struct Escaping<W>(pub W);

impl<W: Write> Write for Escaping<W> {
    fn write_str(&mut self, mut text: &str) -> fmt::Result {
        // Each line of the audit log passes here, so runs of printable ASCII are copied whole.
        while let Some(at) = text.bytes().position(|byte| !matches!(byte, b' '..=b'~')) {
            let (run, rest) = text.split_at(at);
            self.0.write_str(run)?;
            let mut rest = rest.chars();
            rest.next()
                .map_or(Ok(()), |character| self.write_char(character))?;
            text = rest.as_str();
        }
        self.0.write_str(text)
    }

    fn write_char(&mut self, character: char) -> fmt::Result {
        match character {
            '\n' => self.0.write_str("\\n"),
            '\r' => self.0.write_str("\\r"),
            '\t' => self.0.write_str("\\t"),
            _ if steers(character) => write!(self.0, "\\u{:04x}", u32::from(character)),
            _ => self.0.write_char(character),
        }
    }
}

/// C0, DEL and C1; the separators of lines and paragraphs; and all characters with the Unicode property `Bidi_Control`.
fn steers(character: char) -> bool {
    character.is_control()
        || matches!(character, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOSTILE: &str = "x\r\nFAKE\u{1b}[31m\u{9b}\u{7f}\u{202e}\u{2066}\u{2028}\t订单 😀";

    #[test]
    fn what_steers_a_terminal_is_escaped_and_letters_stay() {
        assert_eq!(
            Printable(HOSTILE).to_string(),
            r"x\r\nFAKE\u001b[31m\u009b\u007f\u202e\u2066\u2028\t订单 😀"
        );
    }

    #[test]
    fn a_column_is_as_wide_as_the_escaped_text() {
        assert_eq!(format!("{:<6}|", Printable("a\n")), r"a\n   |");
    }

    #[test]
    fn a_line_of_json_keeps_its_value() {
        let line = Printable(serde_json::json!({ "by": HOSTILE })).to_string();
        assert!(!line.chars().any(steers));
        assert_eq!(
            serde_json::from_str::<serde_json::Value>(&line).unwrap()["by"],
            HOSTILE
        );
    }

    #[test]
    fn lines_stay_lines_but_none_overwrites_another() {
        assert_eq!(
            PrintableLines("a\r\n\tb\rc\u{1b}\n").to_string(),
            "a\r\n\tb\\rc\\u001b\n"
        );
    }
}
