//! Colour, only for a terminal. It always comes with a word that says the same.

use std::io::IsTerminal;

use rollcall_os::terminal::enable_escape_sequences;

/// What a colour says.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Tone {
    #[default]
    Plain,
    Heading,
    Good,
    Warning,
    Bad,
}

impl Tone {
    /// The text in this colour. It must be escaped already.
    pub(super) fn paint(self, text: &str, has_colour: bool) -> String {
        let code = match self {
            Tone::Heading if has_colour => 1,
            Tone::Good if has_colour => 32,
            Tone::Warning if has_colour => 33,
            Tone::Bad if has_colour => 31,
            _ => return text.to_owned(),
        };
        format!("\x1b[{code}m{text}\x1b[0m")
    }
}

/// True for a terminal that understands escape sequences.
pub(crate) fn is_smart_terminal(stream: &impl IsTerminal) -> bool {
    stream.is_terminal() && enable_escape_sequences()
}

/// True for such a terminal, unless `NO_COLOR` is set.
pub fn is_wanted(stream: &impl IsTerminal) -> bool {
    is_smart_terminal(stream) && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}
