//! Shows the entries of the history in the native API.

use rollcall_api_types::configurations::{
    HistoryEntry, HistoryEntryQuery, HistoryEntryWithContent, VersionChange, VersionsQuery,
};
use rollcall_api_types::{ApiError, Page, U64};
use rollcall_configs::draft::store_key;
use rollcall_consensus::parts::configurations::{ChangeKind, Entry, ReleaseKey, version_of};

use super::History;
use super::versions::as_text;
use crate::configs::api_values::{key_of, revision_ended_by};
use crate::configs::request_error::RequestError;
use crate::request::names::configuration_name;

impl History {
    /// A page of the entries of a configuration, the newest first. It is empty for an unknown name.
    ///
    /// # Errors
    /// A wrong name or cursor, or an error of the store.
    pub async fn entry_page(&self, query: &VersionsQuery) -> Result<Page<HistoryEntry>, RequestError> {
        let (key, limit) = (key_of(&query.name)?, query.paging.limit);
        let below = query.paging.after::<u64>()?.unwrap_or(u64::MAX);
        let mut numbers = self.numbers(&key).await?;
        numbers.retain(|number| *number < below);
        numbers.truncate(limit.get() + 1);
        let found = self.entries(numbers).await?;
        let items = found.iter().map(|(number, entry)| listed(*number, entry));
        Ok(Page::first(items, limit, |item| item.entry.0))
    }

    /// An entry with its content. That of another configuration is never found, because the caller's right is for this one.
    ///
    /// # Errors
    /// There is no such entry, or an error of the store.
    pub async fn entry_detail(
        &self,
        query: &HistoryEntryQuery,
    ) -> Result<HistoryEntryWithContent, RequestError> {
        let key = key_of(&query.name)?;
        let found = self.entries(vec![query.entry.0]).await?.pop();
        let Some((number, entry)) = found.filter(|(_, entry)| entry.key == store_key(&key)) else {
            let message = format!(
                "the history of {} has no entry {}",
                configuration_name(&key),
                query.entry
            );
            return Err(ApiError::not_found(message).at("entry").into());
        };
        Ok(HistoryEntryWithContent {
            entry: listed(number, &entry),
            content: as_text(&key, &self.reads.texts.text(entry.release.version).await?)?,
        })
    }
}

fn listed(number: u64, entry: &Entry) -> HistoryEntry {
    let revision = revision_ended_by(entry);
    HistoryEntry {
        entry: U64(number),
        version: U64(version_of(number)),
        change: match entry.what {
            ChangeKind::Created => VersionChange::Created,
            ChangeKind::Changed => VersionChange::Changed,
            ChangeKind::Removed => VersionChange::Removed,
        },
        gray: entry.which != ReleaseKey::Formal,
        time: revision.time,
        author: revision.author,
        author_ip: revision.author_ip,
    }
}
