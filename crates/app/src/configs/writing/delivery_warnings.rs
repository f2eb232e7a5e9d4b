//! Says who would not get a valid content, or not its values, where `harms.rs` refuses nothing. No warning depends on a value.

use rollcall_api_types::configurations::{ContentFinding, ContentWarning};
use rollcall_configs::secrets::{near_miss, position, references};
use rollcall_core::ConfigurationKey;

use crate::application::Application;
use crate::configs::reading::listeners::{self, Listening};
use crate::configs::writing::harms::cut_off;
use crate::request::sender::Sender;
use crate::store::vault::KnownVersion;

/// All warnings. Asks the other members only if the content has references.
pub(crate) async fn of(
    app: &Application,
    sender: &Sender,
    key: &ConfigurationKey,
    content: &[u8],
) -> Vec<ContentWarning> {
    let vault = app.configurations().vault();
    let slip = (!vault.is_in_use()).then(|| of_near_miss(content));
    let mut warnings = Vec::from_iter(slip.flatten());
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
    let mut findings = Vec::from_iter(undecryptable.flatten().map(|name| {
        let version = name.to_string();
        ContentFinding::UndecryptableSecret { version }
    }));
    let (mut denied, missing) = listeners::present(app, sender, std::slice::from_ref(key)).await;
    let releases = app.configurations().table().releases(key);
    denied.retain(|listener| {
        let present = releases.for_reader(&listener.reader());
        !listener.receives_secrets && present.is_none_or(|present| vault.has_references(key, present.version))
    });
    let denied = cut_off(key, denied.iter().map(Listening::label).collect());
    findings.extend(denied.map(ContentFinding::CutOffListeners));
    findings.extend(missing.iter().map(|member| ContentFinding::SilentMember {
        member: member.node.clone(),
    }));
    warnings.extend(
        findings
            .into_iter()
            .map(|detail| ContentWarning { line: None, detail }),
    );
    warnings
}

pub(crate) fn of_near_miss(content: &[u8]) -> Option<ContentWarning> {
    let (line, _) = position(content, near_miss(content)?);
    Some(ContentWarning {
        line: Some(line),
        detail: ContentFinding::MisspeltReference,
    })
}
