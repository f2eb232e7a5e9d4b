//! What users are told about one key.

/// Start of the names of all environment variables.
pub const PREFIX: &str = "ROLLCALL_";

/// One key.
#[derive(Clone, Copy)]
pub struct Key {
    /// Name in the file. The environment variable has the prefix `ROLLCALL_` and capitals; the flag has dashes.
    pub name: &'static str,
    /// Heading of its table in the manual.
    pub topic: &'static str,
    /// Unit or form of the value.
    pub unit: &'static str,
    /// Default: a value or words, as `kind` says.
    pub default: &'static str,
    /// Whether there is a default value, and whether a value may be shown.
    pub kind: KeyKind,
    /// Description in Markdown. Links start from docs/reference/settings.md.
    pub description: &'static str,
}

/// Whether a key has a default value, and whether its value may be shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum KeyKind {
    /// The default is read like a given text.
    Value,
    /// There is no value unless one is given. The default says in words what holds then.
    Optional,
    /// As `Optional`, and the value must never be shown.
    Secret,
}

impl Key {
    /// The name of its flag, without the leading dashes.
    pub fn flag(&self) -> String {
        self.name.replace('_', "-")
    }

    /// The name of its environment variable.
    pub fn variable(&self) -> String {
        format!("{}{}", PREFIX, self.name.to_uppercase())
    }

    /// The description, with the words of each link in place of the link.
    pub fn help(&self) -> String {
        let mut help = String::new();
        let mut rest = self.description;
        while let Some((head, tail)) = rest.split_once("](")
            && let Some((before, words)) = head.rsplit_once('[')
            && let Some((_, after)) = tail.split_once(')')
        {
            help.extend([before, words]);
            rest = after;
        }
        help + rest
    }
}
