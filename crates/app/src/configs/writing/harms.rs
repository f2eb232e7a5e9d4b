//! Refuses a publication that would keep a secret or a whole configuration from applications, or that would undo an encryption.

use std::collections::BTreeSet;

use rollcall_api_types::configurations::CutOffListeners;
use rollcall_configs::draft::{has_key, lacks_key, table_key};
use rollcall_configs::harm::{Harm, MAX_NAMED_LISTENERS};
use rollcall_configs::refusal::Refusal;
use rollcall_configs::risk::Risk;
use rollcall_configs::secrets::{near_miss, position, references};
use rollcall_configs::table::{Reader, Tag};
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{Action, Audience, Publication, ReleaseKey};
use rollcall_core::ConfigurationKey;
use rollcall_node::Subject;
use rollcall_runtime::executor::Executor;

use crate::configs::writing::content_checks::ContentChecks;

impl ContentChecks {
    /// Refuses the first harm of a change that its writer has not allowed.
    pub(super) async fn check_harms(
        &self,
        action: &Action,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<(), Refusal> {
        if let Action::Publish(publication) = action
            && lacks_key(&publication.key.data_id, &publication.attributes)
            && !writer.standing.allows(Risk::ClearText)
        {
            Box::pin(self.check_not_encrypted(publication)).await?;
        }
        if let Action::Promote(key, which) = action {
            Box::pin(self.check_promoted_syntax(&table_key(key), which, writer)).await?;
        }
        if !self.vault.is_in_use() {
            return Ok(());
        }
        let key = table_key(action.key());
        let harms = match action {
            Action::Publish(new) => {
                Box::pin(self.harms_of_references(&key, &new.text, new.audience.as_ref(), writer, exec))
                    .await?
            }
            Action::Promote(_, which) => {
                Vec::from_iter(Box::pin(self.harm_of_promotion(&key, which, writer, exec)).await?)
            }
            Action::Remove(..) => Vec::new(),
        };
        harms.into_iter().next().map_or(Ok(()), |harm| Err(harm.into()))
    }

    async fn check_not_encrypted(&self, publication: &Publication) -> Result<(), Refusal> {
        self.store.catch_up().await?;
        let releases = self.table.releases(&table_key(&publication.key));
        let replaced = releases.get(&ReleaseKey::of(publication.audience.as_ref()));
        match replaced.or(releases.formal()) {
            Some(present) if has_key(&present.attributes) => {
                Err(Harm::ClearText(publication.key.data_id.to_string()).into())
            }
            _ => Ok(()),
        }
    }

    /// The harms of the references in a content for this audience that the writer has not allowed. A node without keys serves
    /// each reference as text, so there it finds none.
    pub(super) async fn harms_of_references(
        &self,
        key: &ConfigurationKey,
        content: &[u8],
        audience: Option<&Audience>,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<Vec<Harm>, Refusal> {
        let mut harms = Vec::new();
        if !self.vault.is_in_use() {
            return Ok(harms);
        }
        if !writer.standing.allows(Risk::MisspeltReference)
            && let Some(offset) = near_miss(content)
            && !self.has_near_miss(key).await?
        {
            harms.push(Harm::MisspeltReference(position(content, offset).0));
        }
        if self.vault.has_secrets(key) && references::has_any(content) {
            harms.extend(self.harm_to_listeners(key, audience, writer, exec).await);
        }
        Ok(harms)
    }

    /// True when the formal release has a text like a reference too. Then that text is meant.
    async fn has_near_miss(&self, key: &ConfigurationKey) -> Result<bool, Refusal> {
        self.store.catch_up().await?;
        match self.table.releases(key).formal() {
            Some(formal) => Ok(near_miss(&self.texts.text(formal.version).await?).is_some()),
            None => Ok(false),
        }
    }

    async fn harm_of_promotion(
        &self,
        key: &ConfigurationKey,
        which: &ReleaseKey,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<Option<Harm>, Refusal> {
        self.store.catch_up().await?;
        let gray = self.table.releases(key).get(which).map(|gray| gray.version);
        Ok(
            match gray.is_some_and(|gray| self.vault.has_references(key, gray)) {
                true => self.harm_to_listeners(key, None, writer, exec).await,
                false => None,
            },
        )
    }

    /// Who would lose the configuration by a content with references. A member that does not answer holds up no publication.
    async fn harm_to_listeners(
        &self,
        key: &ConfigurationKey,
        audience: Option<&Audience>,
        writer: &Writer,
        exec: &Executor,
    ) -> Option<Harm> {
        let releases = self.table.releases(key);
        let is_closed = releases
            .all()
            .all(|release| self.vault.has_references(key, release.version));
        if is_closed || writer.standing.allows(Risk::CutOffListeners) {
            return None;
        }
        let mut denied = self.census.get()?.without_secrets(key).await;
        denied.retain(|(reader, _)| self.would_lose(key, reader, audience));
        let labels = Vec::from_iter(denied.into_iter().map(|(_, label)| label));
        let mut found = cut_off(key, labels)?;
        let scope = exec.node().rights().scope(&writer.standing.identity, exec.now());
        if !scope.shows(key) {
            (found.names, found.has_more_names) = (Vec::new(), false);
        }
        Some(Harm::CutOffListeners(found))
    }

    /// Whether a reader without the permission for secrets gets a content today, and would get a new one for this audience.
    fn would_lose(&self, key: &ConfigurationKey, reader: &Reader, audience: Option<&Audience>) -> bool {
        let releases = self.table.releases(key);
        let Some(present) = releases.for_reader(reader) else {
            return false;
        };
        let is_reached = match (audience, &present.audience) {
            (None, None) => true,
            // A publication for everybody ends a rollout.
            (None, Some(_)) => self.rollouts.contains(key),
            (Some(Audience::Addresses(all)), _) => all.split(',').any(|one| one.trim() == reader.ip),
            (Some(Audience::Tag(_)), Some(Audience::Addresses(_))) => false,
            (Some(Audience::Tag(tag)), _) => reader.tag == Tag::Own(tag.clone()),
        };
        is_reached && !self.vault.has_references(key, present.version)
    }
}

/// The listeners with these labels, if there are any.
pub(super) fn cut_off(key: &ConfigurationKey, labels: Vec<String>) -> Option<CutOffListeners> {
    let (count, names) = (labels.len(), BTreeSet::from_iter(labels));
    (count > 0).then(|| CutOffListeners {
        count,
        has_more_names: names.len() > MAX_NAMED_LISTENERS,
        names: names.into_iter().take(MAX_NAMED_LISTENERS).collect(),
        resource: Subject::secrets_of(key).to_string(),
    })
}
