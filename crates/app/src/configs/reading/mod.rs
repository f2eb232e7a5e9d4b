//! Reads configurations, for clients and for operators.
//!
//! | files | contents |
//! |---|---|
//! | this file | what a client gets |
//! | [`list`], `filter.rs` | pages, filters, the search in contents, removed configurations |
//! | [`listeners`], `poll_succession.rs`, [`fetches`] | the listeners at all members, and what they have fetched |
//! | [`compare`], [`changed_keys`], [`merge`], [`take_over`] | what differs between contents, and how they combine |

pub mod changed_keys;
pub mod compare;
pub mod fetches;
pub(crate) mod filter;
pub mod list;
pub mod listeners;
pub mod merge;
mod poll_succession;
pub mod take_over;

use std::sync::Arc;

use bytes::Bytes;
use rollcall_configs::refusal::Refusal;
use rollcall_configs::table::{Reader, Table};
use rollcall_consensus::parts::configurations::{self as part, Release};
use rollcall_consensus::tables::ReadRows;
use rollcall_consensus::{Store, StoreError};
use rollcall_core::ConfigurationKey;
use rollcall_platform::work_limit::{WorkLimit, WorkPermit};
use smol_str::SmolStr;

use super::copies::ClientCopies;
use super::texts::Texts;
use super::upstream::UpstreamSlot;

/// Largest number of searches in the texts at a time. Further ones wait.
const SEARCHES: u32 = 2;

/// A release with its text.
#[derive(Clone, Debug)]
pub struct ReleaseContent {
    /// The release.
    pub release: Arc<Release>,
    /// The text.
    pub text: Bytes,
    /// Form of the text. A gray release without one has that of the formal release.
    pub kind: SmolStr,
}

/// The present configurations.
#[derive(Debug)]
pub struct Reads {
    pub(super) store: Store,
    pub(super) table: Arc<Table>,
    pub(super) texts: Arc<Texts>,
    copies: Arc<ClientCopies>,
    upstream: UpstreamSlot,
    pub(crate) searches: WorkLimit,
}

impl Reads {
    pub(super) fn new(
        store: &Store,
        table: &Arc<Table>,
        texts: &Arc<Texts>,
        copies: &Arc<ClientCopies>,
        upstream: &UpstreamSlot,
    ) -> Self {
        Reads {
            store: store.clone(),
            table: table.clone(),
            texts: texts.clone(),
            copies: copies.clone(),
            upstream: upstream.clone(),
            searches: WorkLimit::new(SEARCHES),
        }
    }

    /// What `reader` gets, if the text is in memory. Otherwise ask [`Reads::find`].
    pub fn find_now(&self, key: &ConfigurationKey, reader: &Reader) -> Option<ReleaseContent> {
        let release = self.table.release(key, reader)?;
        let text = self.texts.cached(release.version)?;
        Some(self.content(key, release, text))
    }

    /// What `reader` gets. `None`: there is no such configuration, as a majority of the members knows. Clients delete the
    /// copies on their disks when they hear this.
    ///
    /// # Errors
    /// [`Refusal::NotImported`], [`Refusal::Missing`]; [`Refusal::Store`] when this member cannot know whether the configuration exists.
    pub async fn find(
        &self,
        key: &ConfigurationKey,
        reader: &Reader,
    ) -> Result<Option<ReleaseContent>, Refusal> {
        let (mut is_newest, mut missing) = (false, None);
        loop {
            let release = self.table.release(key, reader);
            if let Some(release) = release {
                // The text is gone if the configuration has changed in this moment. Then there is another one.
                if let Some(text) = self.texts.read(release.version).await? {
                    return Ok(Some(self.content(key, release, text)));
                }
                if is_newest && missing == Some(release.version) {
                    let text = format!("the text of {key} is missing on the disk of this node");
                    return Err(StoreError::Unreadable(text).into());
                }
                missing = Some(release.version);
            } else if is_newest {
                // Operators must see that it does not exist, to publish it.
                return reader
                    .channel
                    .map_or(Ok(()), |_| self.copies.check_not_awaited(key))
                    .map(|()| None);
            }
            self.catch_up().await?;
            if let Some(upstream) = self.upstream.get()
                && self.table.releases(key).formal().is_none()
            {
                upstream.fetch(key).await?;
            }
            is_newest = true;
        }
    }

    fn content(&self, key: &ConfigurationKey, release: Arc<Release>, text: Bytes) -> ReleaseContent {
        let own = release.attributes.kind.clone();
        let formal = || self.table.releases(key).formal()?.attributes.kind.clone();
        let kind = own.or_else(formal);
        ReleaseContent {
            release,
            text,
            kind: kind.unwrap_or(SmolStr::new_static(rollcall_configs::draft::TEXT)),
        }
    }

    /// Waits until the table has everything that was acknowledged before this call.
    ///
    /// # Errors
    /// As [`Reads::find`].
    pub async fn catch_up(&self) -> Result<(), Refusal> {
        self.copies.check_imported()?;
        if let Some(member) = self.store.member_of_other_group() {
            return Err(StoreError::OtherStore(member.to_string()).into());
        }
        Ok(self.store.catch_up().await?)
    }

    /// Waits for a place to search in the texts. Keep the place until they are read.
    pub async fn may_search(&self) -> WorkPermit {
        self.searches.take().await
    }

    /// Finds the releases whose text has what `matches` looks for.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    pub async fn with_text(
        &self,
        releases: Vec<(ConfigurationKey, Arc<Release>)>,
        matches: impl Fn(&str) -> bool + Send + 'static,
    ) -> Result<Vec<(ConfigurationKey, Arc<Release>)>, Refusal> {
        let read = move |rows: &dyn ReadRows| {
            let mut found = Vec::new();
            for (key, release) in releases {
                let text = part::text(rows, release.version)?.unwrap_or_default();
                if matches(&String::from_utf8_lossy(&text)) {
                    found.push((key, release));
                }
            }
            Ok(found)
        };
        Ok(self.store.read(read).await?)
    }
}
