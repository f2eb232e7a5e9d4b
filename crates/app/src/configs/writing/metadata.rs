//! Changes what is said about a configuration, and keeps its content.

use rollcall_configs::draft::Draft;
use rollcall_configs::refusal::Refusal;
use rollcall_configs::table::Reader;
use rollcall_configs::writer::Writer;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::{Attributes, Condition};
use rollcall_core::ConfigurationKey;
use rollcall_runtime::executor::Executor;
use smol_str::SmolStr;

use crate::configs::writing::Writes;

/// New metadata of a configuration. `None` keeps a value.
#[derive(Clone, Debug)]
pub struct MetadataChange {
    /// Description.
    pub description: Option<SmolStr>,
    /// Tags for searches, with commas between them.
    pub tags: Option<SmolStr>,
    /// Who makes the change.
    pub author: Writer,
}

impl Writes {
    /// Publishes the present content again with other metadata, unless the content changes meanwhile. Listeners hear
    /// nothing, and the syntax is not checked again. Returns false when there is no such configuration.
    ///
    /// # Errors
    /// As [`Writes::publish`].
    pub async fn change_metadata(
        &self,
        key: &ConfigurationKey,
        change: MetadataChange,
        exec: &Executor,
    ) -> Result<bool, Refusal> {
        self.reads.catch_up().await?;
        let Some(found) = self.reads.find(key, &Reader::default()).await? else {
            return Ok(false);
        };
        let text = String::from_utf8(found.text.to_vec())
            .map_err(|_| StoreError::Unreadable(format!("the content of {key} is not UTF-8")))?;
        let former = found.release.attributes.clone();
        let attributes = Attributes {
            description: change.description.or(former.description.clone()),
            tags: change.tags.or(former.tags.clone()),
            ..former
        };
        let draft = Draft {
            condition: Condition::Md5(found.release.md5_text()),
            ..Draft::formal(key, text, attributes, change.author)
        };
        self.publish_unchecked(draft, exec).await.map(|()| true)
    }
}
