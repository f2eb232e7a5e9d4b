//! The name under which operators see a client.

use smol_str::SmolStr;

use crate::rights::Identity;

/// What SDKs send when no application name is set.
const PLACEHOLDERS: [&str; 3] = ["", "-", "unknown"];

/// The name of a client's application.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ApplicationName {
    /// The client has said it.
    Own(SmolStr),
    /// The client has none, and uses the machine token of this name. Several applications may share a token.
    Token(SmolStr),
}

impl ApplicationName {
    /// The name of a client that has said this, and has proven this identity.
    pub fn of(said: &str, identity: &Identity) -> Option<Self> {
        match (Self::said(said), identity) {
            (Some(own), _) => Some(ApplicationName::Own(own.into())),
            (None, Identity::Machine(name, _)) => Some(ApplicationName::Token(name.clone())),
            (None, _) => None,
        }
    }

    /// What a client has said, unless that is a placeholder.
    pub fn said(text: &str) -> Option<&str> {
        (!PLACEHOLDERS.contains(&text)).then_some(text)
    }

    /// The name for lists.
    pub fn shown(self) -> SmolStr {
        let (ApplicationName::Own(name) | ApplicationName::Token(name)) = self;
        name
    }

    /// The name from which one may conclude that two clients are the same application.
    pub fn own(self) -> Option<SmolStr> {
        match self {
            ApplicationName::Own(name) => Some(name),
            ApplicationName::Token(_) => None,
        }
    }
}
