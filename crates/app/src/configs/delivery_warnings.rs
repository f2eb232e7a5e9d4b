//! Says who would not get a valid content, or not its values. No warning depends on a value.

use std::collections::BTreeSet;

use rollcall_core::ConfigurationKey;
use rollcall_domain::secrets::{near_miss, position, references};
use rollcall_node::Subject;

use super::listeners::{self, Listening};
use crate::application::Application;
use crate::request::sender::Sender;
use crate::store::vault::KnownVersion;

/// Largest number of listeners that a response names.
pub(crate) const MAX_NAMED_LISTENERS: usize = 20;

/// All warnings, as sentences. Asks the other members only if the content has references.
pub(super) async fn of(
    app: &Application,
    sender: &Sender,
    key: &ConfigurationKey,
    content: &[u8],
) -> Vec<String> {
    let mut warnings = Vec::from_iter(of_near_miss(content));
    let vault = app.configurations().vault();
    if !vault.has_secrets(key) || !references::has_any(content) {
        return warnings;
    }
    let undecryptable = vault.of(key, |secrets| {
        let mut names = references::find(content).filter_map(|reference| reference.version);
        names.find(|name| {
            secrets
                .versions
                .get(name)
                .is_some_and(KnownVersion::is_undecryptable)
        })
    });
    warnings.extend(undecryptable.flatten().map(|name| {
        format!("this node lacks the encryption key of {name}, so it refuses this content to all clients")
    }));
    let (mut denied, missing) = listeners::present(app, sender, key).await;
    denied.retain(|listener| !listener.receives_secrets);
    if !denied.is_empty() {
        let names = BTreeSet::from_iter(denied.iter().map(Listening::label));
        let more = if names.len() > MAX_NAMED_LISTENERS {
            ", ..."
        } else {
            ""
        };
        warnings.push(format!(
            "this content cuts off {} listener{}: {}{more}. Without a machine token with r on {}, a client gets no change, and \
             no content at its next start",
            denied.len(),
            if denied.len() == 1 { "" } else { "s" },
            Vec::from_iter(names.into_iter().take(MAX_NAMED_LISTENERS)).join(", "),
            Subject::secrets_of(key)
        ));
    }
    warnings.extend(missing.iter().map(|member| {
        format!(
            "{} does not answer, so this content may cut off listeners there",
            member.node
        )
    }));
    warnings
}

pub(super) fn of_near_miss(content: &[u8]) -> Option<String> {
    let (line, _) = position(content, near_miss(content)?);
    Some(format!(
        "line {line}: clients get this as text, because a reference has the form ${{rollcall.secret.NAME.VERSION}}"
    ))
}
