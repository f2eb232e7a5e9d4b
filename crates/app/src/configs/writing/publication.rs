//! Publishes a draft without a base version, as the APIs of Nacos and imports do.

use rollcall_configs::draft::{self, Draft, lacks_key};
use rollcall_configs::refusal::Refusal;
use rollcall_consensus::parts::configurations::{Action, Outcome, ReleaseKey};
use rollcall_core::{ConfigurationKey, Limits};
use rollcall_formats::syntax::Mode;
use rollcall_runtime::executor::Executor;
use tracing::warn;

use crate::configs::writing::Writes;
use crate::configs::writing::rule_checks::exemption;
use crate::configs::writing::submit::Grouping;

impl Writes {
    /// Publishes a text. All later reads at this member see the text.
    ///
    /// # Errors
    /// The rule that the draft breaks, [`Refusal::Conflict`], and [`Refusal::Store`]. After the last one, the text may
    /// still be published.
    ///
    /// # Cancellation
    /// The text may be published all the same.
    pub async fn publish(&self, draft: Draft, exec: &Executor) -> Result<(), Refusal> {
        let key = draft::key(&draft.namespace, &draft.group, &draft.data_id)?;
        let draft = self.with_kind(&key, self.contents.check_syntax(draft).await?);
        let is_keyless = lacks_key(&draft.data_id, &draft.attributes);
        self.publish_unchecked(draft, exec).await?;
        if is_keyless {
            self.contents.counts.without_key.add();
            warn!(
                configuration = %key,
                "a cipher- configuration is published without a key. This server encrypts nothing: unless the client has, the \
                 content is stored as clear text"
            );
        }
        Ok(())
    }

    /// Publishes a text without the check of its syntax. A restore calls this, because it must bring back all that was once published.
    ///
    /// # Errors
    /// As [`Writes::publish`].
    pub async fn publish_unchecked(&self, draft: Draft, exec: &Executor) -> Result<(), Refusal> {
        self.publish_within(draft, exec.node().limits(), exec).await
    }

    /// The same with other limits than those of the node.
    pub(crate) async fn publish_within(
        &self,
        draft: Draft,
        limits: &Limits,
        exec: &Executor,
    ) -> Result<(), Refusal> {
        let author = draft.author.clone();
        let publication = draft.check(&self.table, limits)?;
        let edit = self
            .checked_action(Action::Publish(Box::new(publication)), &author, exec)
            .await?;
        match self.submit(vec![edit], Grouping::Set, &author, exec).await? {
            Outcome::Refused => Err(Refusal::Conflict),
            _ => Ok(()),
        }
    }

    /// Checks a draft of an import without publishing it.
    ///
    /// # Errors
    /// The rule that the draft breaks.
    pub async fn check(&self, draft: &Draft, exec: &Executor) -> Result<(), Refusal> {
        let key = draft::key(&draft.namespace, &draft.group, &draft.data_id)?;
        let typed = self.with_kind(&key, draft.clone());
        let publication = typed.check(&self.table, exec.node().limits())?;
        let edit = self
            .checked_action(Action::Publish(Box::new(publication)), &draft.author, exec)
            .await?;
        self.rules
            .check_rules(edit.into(), exemption(&draft.author, exec))
            .await?;
        if self.contents.settings.syntax.of(key.namespace()) == Mode::Refuse {
            self.contents.accepted_syntax(&key, draft.clone()).await?;
        }
        Ok(())
    }

    /// A script that names no type must not end the check of the syntax for all later publications.
    pub(super) fn with_kind(&self, key: &ConfigurationKey, mut draft: Draft) -> Draft {
        if draft.named_kind().is_none() && draft.which() == Some(ReleaseKey::Formal) {
            let releases = self.table.releases(key);
            draft.attributes.kind = releases
                .formal()
                .and_then(|formal| formal.attributes.kind.clone());
        }
        draft
    }
}
