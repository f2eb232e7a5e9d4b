//! Changes several configurations atomically.

use rollcall_configs::draft::{Draft, store_key};
use rollcall_configs::refusal::Refusal;
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{Action, Attributes, Condition, Edit, Outcome, ReleaseKey};
use rollcall_consensus::parts::instances;
use rollcall_core::{ConfigurationKey, Limit};
use rollcall_runtime::executor::Executor;

use crate::configs::writing::Writes;
use crate::configs::writing::submit::Grouping;

/// A change of one formal release in a batch.
#[derive(Clone, Debug)]
pub struct BatchEdit {
    /// The configuration.
    pub key: ConfigurationKey,
    /// The version that it must have; 0 if it must not exist.
    pub base: Option<u64>,
    /// What to publish, without a check of the syntax. `None` removes the configuration, if it exists.
    pub content: Option<(String, Attributes)>,
    /// A further condition for publishing.
    pub condition: Condition,
}

impl Writes {
    /// Applies all changes of `instances` and then all edits in their order, or nothing. No two edits may have the same key.
    ///
    /// # Errors
    /// As [`Writes::publish`]. After [`Refusal::Conflict`] the table has the versions that differ.
    pub async fn write_batch(
        &self,
        batch: Vec<BatchEdit>,
        instances: Vec<instances::Command>,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<(), Refusal> {
        let (origin, limits) = (self.history.authorship(writer, exec), exec.node().limits());
        let (mut edits, mut n_configurations) = (Vec::with_capacity(batch.len()), self.table.n_stored());
        for BatchEdit {
            key,
            base,
            content,
            condition,
        } in batch
        {
            let action = match content {
                Some((text, attributes)) => {
                    if self.table.releases(&key).formal().is_none() {
                        n_configurations += 1;
                        limits.check(Limit::Configurations, n_configurations)?;
                    }
                    let draft = Draft {
                        condition,
                        ..Draft::formal(&key, text, attributes, writer.clone())
                    };
                    Action::Publish(Box::new(draft.check_stored(&self.table, limits)?))
                }
                None => Action::Remove(store_key(&key), ReleaseKey::Formal),
            };
            let edit = Edit {
                base: base
                    .map(|version| (ReleaseKey::Formal, version))
                    .into_iter()
                    .collect(),
                ..Edit::plain(action, origin.clone())
            };
            edits.push(self.checked(edit, writer, exec).await?);
        }
        match self
            .submit(edits, Grouping::Batch(instances), writer, exec)
            .await?
        {
            Outcome::Refused => Err(Refusal::Conflict),
            _ => Ok(()),
        }
    }
}
