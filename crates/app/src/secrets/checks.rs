//! Checks a content before it is published or proposed. Only the stored content is looked at: a check of the expanded one would
//! answer guesses at a value.

use std::collections::BTreeSet;
use std::ops::Range;

use rollcall_ai::layout::is_own_group;
use rollcall_api_types::configurations::ContentFinding;
use rollcall_configs::draft::{is_encrypted, table_key};
use rollcall_configs::refusal::Refusal;
use rollcall_configs::secrets::{
    Expansion, SecretError, escaped_kind, is_in_cdata, newest_escaping, position, references,
};
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{Action, Attributes};
use rollcall_consensus::parts::secrets::{Class, VersionName};
use rollcall_core::ConfigurationKey;
use rollcall_runtime::executor::Executor;

use crate::configs::writing::content_checks::ContentChecks;
use crate::store::vault::Secrets;

/// Refuses a configuration that cannot have secrets.
pub(super) fn check_fit(key: &ConfigurationKey, attributes: &Attributes) -> Result<(), SecretError> {
    match is_encrypted(key.data_id(), attributes) || is_own_group(key.group()) {
        true => Err(SecretError::Unfit),
        false => Ok(()),
    }
}

/// Warns of the first reference in a CDATA section that the older rules may split. Whether they do depends on the value.
fn split_cdata(secrets: &Secrets, key: &ConfigurationKey, content: &[u8]) -> Option<(usize, ContentFinding)> {
    let all = Expansion::references(content, |_| Ok(())).ok()?;
    let escaping =
        |name: &VersionName| Some(secrets.versions.get(name)?.stored.ciphertext.as_ref()?.escaping);
    if all.iter().filter_map(|(_, name)| escaping(name)).max()? >= newest_escaping(key.data_id()) {
        return None;
    }
    let (bytes, name) = all.iter().find(|(bytes, name)| {
        secrets.class(name) != Some(Class::Verbatim) && is_in_cdata(content, bytes.start)
    })?;
    let version = name.to_string();
    Some((bytes.start, ContentFinding::SplitCdata { version }))
}

impl ContentChecks {
    /// Refuses a publication with a wrong reference, and one by a recipient, who would store the values that it has read.
    pub(crate) async fn check_secrets(
        &self,
        action: &Action,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<(), Refusal> {
        let Action::Publish(publication) = action else {
            return Ok(());
        };
        if !self.vault.is_in_use() || writer.standing.is_copy {
            return Ok(());
        }
        let key = table_key(&publication.key);
        if exec
            .node()
            .rights()
            .receives_secrets(&writer.standing.identity, &key, exec.now())
        {
            // It may have read at a member that is ahead of this one.
            Box::pin(self.store.catch_up()).await?;
            if self.vault.has_secrets(&key) {
                return Err(SecretError::RecipientWrites(key.data_id().into()).into());
            }
        }
        let kind = publication.attributes.kind.as_deref();
        if !Box::pin(self.checked_references(&key, kind, &publication.text))
            .await?
            .is_empty()
        {
            check_fit(&key, &publication.attributes)?;
        }
        Ok(())
    }

    /// The references of a content of this type. A node without keys finds none in a configuration without secrets.
    pub(crate) async fn checked_references(
        &self,
        key: &ConfigurationKey,
        kind: Option<&str>,
        content: &[u8],
    ) -> Result<Vec<(Range<usize>, VersionName)>, Refusal> {
        if !self.vault.is_in_use() || !references::has_any(content) {
            return Ok(Vec::new());
        }
        // A version may just have been set at another member.
        self.store.catch_up().await?;
        let check = |secrets: &Secrets| Expansion::references(content, |name| secrets.check(key, name));
        let found = match self.vault.of(key, check) {
            Some(checked) => checked?,
            None if self.vault.keys.is_empty() => Vec::new(),
            None => check(&Secrets::default())?,
        };
        let classes = Vec::from_iter(
            found
                .iter()
                .map(|(_, name)| self.class(key, name).unwrap_or_default()),
        );
        if !classes.contains(&Class::Text) {
            return Ok(found);
        }
        let kind = escaped_kind(key.data_id(), kind).to_owned();
        let content = content.to_vec();
        let check = move || Expansion::check_places(&kind, &content, &found, &classes).map(|()| found);
        Ok(self.places.take().await.run(check).await?)
    }

    fn class(&self, key: &ConfigurationKey, name: &VersionName) -> Option<Class> {
        self.vault.of(key, |secrets| secrets.class(name))?
    }

    /// The verbatim versions that a content names, each once.
    pub(crate) fn verbatim_secrets(&self, key: &ConfigurationKey, content: &[u8]) -> Vec<String> {
        let mut names: BTreeSet<_> = references::find(content)
            .filter_map(|reference| reference.version)
            .collect();
        names.retain(|name| self.class(key, name) == Some(Class::Verbatim));
        names.iter().map(ToString::to_string).collect()
    }

    /// Warns of the first reference that a publication would accept, but that its author hardly means: one to a version that is
    /// not the newest, as in a content that is copied from elsewhere, one that may be split, or one that a node without keys would
    /// serve as it is. Returns its line and column with the finding.
    pub(crate) fn reference_warning(
        &self,
        key: &ConfigurationKey,
        content: &[u8],
    ) -> Option<((usize, usize), ContentFinding)> {
        let older = |secrets: &Secrets| {
            references::find(content).find_map(|reference| {
                let name = reference.version?;
                let newest = VersionName {
                    number: secrets.highest(&name.secret),
                    secret: name.secret.clone(),
                };
                (name < newest && secrets.check(key, &newest).is_ok()).then(|| {
                    let (version, newest) = (name.to_string(), newest.to_string());
                    (
                        reference.bytes.start,
                        ContentFinding::OlderSecret { version, newest },
                    )
                })
            })
        };
        let warning = |secrets: &Secrets| older(secrets).or_else(|| split_cdata(secrets, key, content));
        let (offset, finding) = match self.vault.of(key, warning) {
            Some(warning) => warning?,
            None if self.vault.keys.is_empty() => {
                let first = references::find(content).next()?;
                (first.bytes.start, ContentFinding::NoEncryptionKeys)
            }
            None => return None,
        };
        Some((position(content, offset), finding))
    }
}
