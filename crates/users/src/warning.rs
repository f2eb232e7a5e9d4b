//! Warnings about users and permissions. They travel in headers, so the body of a response stays what programs expect.

use http::{HeaderMap, HeaderName, HeaderValue};
use percent_encoding::{AsciiSet, CONTROLS, percent_decode, utf8_percent_encode};
use smol_str::SmolStr;

/// Has one warning, with percent-encoding.
const HEADER: HeaderName = HeaderName::from_static("rollcall-warning");

const ENCODED: &AsciiSet = &CONTROLS.add(b'%');

/// What a change probably was not meant to do, or what a list of accounts leaves out.
#[derive(Debug, thiserror::Error)]
pub enum Warning {
    /// A new user has no password.
    #[error("the user {0} has no password, and can log in only with a client certificate")]
    NoPassword(SmolStr),
    /// A lock has created its user.
    #[error(
        "{0} has never logged in, and is now a locked user. A renamed person keeps the first name here: look in `rollcall users`"
    )]
    LockedInAdvance(SmolStr),
    /// Machine tokens outlast the access of their maker.
    #[error("these machine tokens that {0} has made still work: {1}. `rollcall tokens remove` revokes one")]
    MadeTokens(SmolStr, String),
    /// Fallback rules give the instances of a service to readers of other names.
    #[error("whoever may read this name under one of these fallback rules can get its instances too: {0}")]
    Lent(String),
    /// A role gives nothing.
    #[error(
        "the role {0} allows nothing yet: it has no permission, and is none of ROLE_VIEWER, ROLE_OPERATOR, ROLE_AUDITOR and ROLE_ADMIN"
    )]
    EmptyRole(SmolStr),
    /// A permission is for a role that has its rights by its name.
    #[error("the role {0} is built in: it has rights in all namespaces, and no permission narrows them")]
    BuiltInRole(SmolStr),
    /// A permission is for a namespace that does not exist.
    #[error("no namespace has the id {0:.64}")]
    NoNamespace(SmolStr),
    /// A permission has the name of a namespace in the place of its id.
    #[error("no namespace has the id {name:.64}; the namespace with this name has the id {id}")]
    NameForId {
        /// What the permission has.
        name: SmolStr,
        /// What it should have.
        id: SmolStr,
    },
}

/// Adds warnings to the headers of a response.
pub fn write(warnings: &[Warning], headers: &mut HeaderMap) {
    for warning in warnings {
        let encoded = utf8_percent_encode(&warning.to_string(), ENCODED).to_string();
        if let Ok(value) = HeaderValue::try_from(encoded) {
            headers.append(HEADER, value);
        }
    }
}

/// The warnings in the headers of a response.
pub fn read(headers: &HeaderMap) -> Vec<String> {
    let decoded = |value: &HeaderValue| percent_decode(value.as_bytes()).decode_utf8_lossy().into_owned();
    headers.get_all(HEADER).iter().map(decoded).collect()
}
