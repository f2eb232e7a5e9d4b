//! Copies configurations to another namespace or name.

use rollcall_consensus::parts::configurations::Condition;
use rollcall_core::{ConfigurationKey, Limit};
use rollcall_node::NodeError;
use rollcall_node::rights::Denial;
use rollcall_transfer::import::Item;

use crate::configs::transfer::import::{Import, ImportFailure, ImportSummary, draft_of};

/// A configuration to copy.
#[derive(Debug)]
pub struct CloneItem {
    /// Id of the original.
    pub id: u64,
    /// Data id of the copy, if it differs.
    pub data_id: Option<String>,
    /// Group of the copy, if it differs.
    pub group: Option<String>,
}

impl Import<'_> {
    /// Copies configurations to the namespace `to`, without their tags. Skips unknown ids. All copies are checked before the
    /// first one is written.
    ///
    /// # Errors
    /// The first [`ImportFailure`] in the order of `chosen`, which includes those of items that the caller could not decode.
    pub async fn publish_clones(
        &self,
        to: &str,
        chosen: Vec<Result<CloneItem, ImportFailure>>,
    ) -> Result<ImportSummary, ImportFailure> {
        self.check_namespace(to)?;
        self.exec
            .node()
            .limits()
            .check(Limit::Batch, chosen.len())
            .map_err(NodeError::AboveLimit)?;
        let configurations = self.configurations;
        let _alone = configurations.transfers.may_transfer().await;
        let (mut items, mut rest) = (Vec::new(), self.largest());
        for copied in chosen {
            let copied = copied?;
            let Some(key) = configurations.table().with_id(copied.id) else {
                continue;
            };
            if !self.sender.scope.shows(&key) {
                return Err(NodeError::Denied(Denial::NoRight).into());
            }
            let copy = self
                .copy_of(&key, to, copied.group, copied.data_id, &mut rest)
                .await?;
            items.extend(copy.map(|mut copy| {
                copy.attributes.tags = None;
                copy
            }));
        }
        if items.is_empty() {
            return Err(ImportFailure::Empty);
        }
        for item in &items {
            self.sender
                .check(&ConfigurationKey::new(to, &item.group, &item.data_id))?;
            let draft = draft_of(item.clone(), Condition::None, self.author.clone());
            configurations.writes.check(&draft, self.exec).await?;
        }
        let (done, _) = self.write_all(items).await?;
        Ok(done)
    }

    /// The copy of a configuration in the namespace `to`, with another group and data id where one is given. `None`: there is
    /// no such configuration. `room` is the number of bytes that further copies may have.
    pub(super) async fn copy_of(
        &self,
        key: &ConfigurationKey,
        to: &str,
        group: Option<String>,
        data_id: Option<String>,
        room: &mut usize,
    ) -> Result<Option<Item>, ImportFailure> {
        let Some(release) = self.configurations.table().releases(key).formal().cloned() else {
            return Ok(None);
        };
        let text = self.configurations.texts.text(release.version).await?;
        let schema = release.attributes.schema.as_deref().unwrap_or_default();
        *room = room
            .checked_sub(text.len() + schema.len())
            .ok_or_else(|| self.too_large())?;
        Ok(Some(Item {
            namespace: to.to_owned(),
            data_id: data_id.unwrap_or_else(|| key.data_id().to_owned()),
            group: group.unwrap_or_else(|| key.group().to_owned()),
            content: String::from_utf8_lossy(&text).into_owned(),
            attributes: release.attributes.clone(),
        }))
    }
}
