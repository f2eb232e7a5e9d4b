//! The history of one key, computed from the kept versions of its configuration.

use rollcall_api_types::configurations::{KeyHistoryQuery, KeyObstacle, KeyVersion, VersionChange};
use rollcall_api_types::{ApiError, Cursor, Page};
use rollcall_consensus::parts::configurations as part;
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_core::ConfigurationKey;
use rollcall_domain::configs::differences::Keys;
use rollcall_domain::configs::draft::{effective_kind, is_encrypted};
use tokio::time::Instant;

use super::Configurations;
use super::api_values::key_of;
use super::changed_keys::{KnownKeys, between, keys_of};
use super::request_error::RequestError;
use super::versions::KeptVersion;
use crate::request::scans::{PAGE_TIME, Scans};

/// Longest key path, in bytes.
const PATH: usize = 1_000;
/// Largest number of versions that one page looks at.
const VERSIONS: usize = 200;
/// Largest number of keys that are listed for one version.
const KEYS: usize = 20;

impl Configurations {
    /// A page of the versions that have changed a key, the newest first. The last item of the last page is the oldest version.
    ///
    /// # Errors
    /// A wrong key or cursor, and as [`Configurations::versions`].
    pub async fn key_history(
        &self,
        scans: &Scans,
        query: KeyHistoryQuery,
    ) -> Result<Page<KeyVersion>, RequestError> {
        if !(1..=PATH).contains(&query.key.len()) {
            return Err(
                ApiError::invalid("key", format_args!("want a key path of 1 to {PATH} bytes")).into(),
            );
        }
        let configuration = key_of(&query.name)?;
        let versions = self
            .kept_versions(&configuration, query.paging.after::<u64>()?, VERSIONS + 1)
            .await?;
        let history = KeyHistory {
            configuration,
            path: query.key,
            limit: query.paging.limit.get(),
        };
        let place = scans.pages().take().await;
        Ok(self
            .store
            .read(move |rows| (history.page(rows, &versions), place).0)
            .await?)
    }
}

struct KeyHistory {
    configuration: ConfigurationKey,
    path: String,
    limit: usize,
}

impl KeyHistory {
    /// Parses each content once.
    fn page(&self, rows: &dyn ReadRows, versions: &[KeptVersion]) -> Result<Page<KeyVersion>, RowsError> {
        let deadline = Instant::now() + PAGE_TIME;
        let mut page = Page {
            total: None,
            ..Page::whole(Vec::new())
        };
        let mut after = self.keys(rows, versions.first())?;
        for (KeptVersion { listed, .. }, n_seen) in versions.iter().zip(1..) {
            let older = versions.get(n_seen);
            let before = self.keys(rows, older)?;
            let mut changes = match listed.change {
                VersionChange::Created => between(&Ok(Keys::default()), &after),
                _ => between(&before, &after),
            };
            changes.keys.truncate(KEYS);
            let is_certain = changes.obstacle_before.or(changes.obstacle_after).is_none();
            if changes.key_count > 0 || !is_certain || older.is_none() {
                page.items
                    .push(KeyVersion::new(listed.clone(), changes, older.is_none()));
            }
            if older.is_some()
                && (n_seen == VERSIONS || page.items.len() == self.limit || Instant::now() >= deadline)
            {
                page.next = Some(Cursor::of(&listed.revision.version.0));
                break;
            }
            after = before;
        }
        Ok(page)
    }

    fn keys(&self, rows: &dyn ReadRows, version: Option<&KeptVersion>) -> Result<KnownKeys, RowsError> {
        let Some(KeptVersion { listed, attributes }) = version else {
            return Ok(Err(KeyObstacle::NotKept));
        };
        let data_id = self.configuration.data_id();
        if listed.change == VersionChange::Removed {
            return Ok(Ok(Keys::default()));
        }
        if is_encrypted(data_id, attributes) {
            return Ok(Err(KeyObstacle::Encrypted));
        }
        let text = part::text(rows, listed.revision.version.0)?.ok_or(KeyObstacle::NotKept);
        let keys = text.and_then(|text| {
            keys_of(
                effective_kind(data_id, attributes),
                &String::from_utf8_lossy(&text),
            )
        });
        Ok(keys.map(|keys| keys.at(&self.path)))
    }
}
