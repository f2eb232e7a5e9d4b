//! The history of one key, computed from the kept versions of its configuration.

use rollcall_api_types::configurations::{KeyHistoryQuery, KeyObstacle, KeyVersion, VersionChange};
use rollcall_api_types::{ApiError, Cursor, Page};
use rollcall_configs::draft::{TEXT, effective_kind, is_encrypted};
use rollcall_consensus::parts::configurations as part;
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_core::ConfigurationKey;
use rollcall_formats::differences::{KeyTrail, Keys};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::configs::api_values::key_of;
use crate::configs::history::History;
use crate::configs::history::versions::KeptVersion;
use crate::configs::reading::changed_keys::{KnownKeys, alignment_deadline, between, keys_of};
use crate::configs::request_error::RequestError;
use crate::request::scans::{PAGE_TIME, Scans};

/// Longest key path, in bytes.
const PATH: usize = 1_000;
/// Largest number of versions that one page looks at.
const VERSIONS: usize = 200;
/// Largest number of keys that are listed for one version.
const KEYS: usize = 20;

impl History {
    /// A page of the versions that have changed a key, the newest first. The last item of the last page is the oldest version.
    ///
    /// # Errors
    /// A wrong key or cursor, and as [`History::versions`].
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
        let asked = KeyTrail::new(&query.key);
        let (after, trail, known_below) = match query.paging.after::<Position>()? {
            None => (None, asked.clone(), None),
            Some(Position::Version(version)) => (Some(version), asked.clone(), None),
            Some(Position::Moved(version, trail, known)) => (Some(version), trail, known),
        };
        let versions = self.kept_versions(&configuration, after, VERSIONS + 1).await?;
        let known = match known_below {
            Some(version) => {
                self.kept_versions(&configuration, Some(version), VERSIONS)
                    .await?
            }
            None => Vec::new(),
        };
        let history = KeyHistory {
            configuration,
            asked,
            below: after.unwrap_or(u64::MAX),
            known_below,
            limit: query.paging.limit.get(),
        };
        let place = scans.comparisons().take().await;
        Ok(self
            .reads
            .store
            .read(move |rows| (history.page(rows, [&versions, &known], trail), place).0)
            .await?)
    }
}

/// What a cursor has: the last version of a page, and where the key is before that, if it has moved. After versions without
/// keys, that place is in an earlier listed version, and the number of its successor follows.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Position {
    Version(u64),
    Moved(u64, KeyTrail, Option<u64>),
}

struct KeyHistory {
    configuration: ConfigurationKey,
    asked: KeyTrail,
    /// The successor of the first version of the page, and that of the version with the last known keys.
    below: u64,
    known_below: Option<u64>,
    limit: usize,
}

impl KeyHistory {
    /// Parses each content once. `known` begins with the version that `trail` is about, if that is on an earlier page.
    fn page(
        &self,
        rows: &dyn ReadRows,
        [versions, known]: [&[KeptVersion]; 2],
        mut trail: KeyTrail,
    ) -> Result<Page<KeyVersion>, RowsError> {
        let deadline = Instant::now() + PAGE_TIME;
        let mut page = Page {
            total: None,
            ..Page::whole(Vec::new())
        };
        let mut after = self.keys(rows, versions)?;
        // While versions have no keys: the successor of the last one that has some, and those. The trail says where the key is in them.
        let mut known = self.known_below.zip(self.keys(rows, known)?.ok());
        let mut below = self.below;
        for (KeptVersion { listed, .. }, n_seen) in versions.iter().zip(1..) {
            let older = versions.get(n_seen);
            let before = self.keys(rows, versions.get(n_seen..).unwrap_or_default())?;
            let is_removed = older.is_some_and(|older| older.listed.change == VersionChange::Removed);
            let (none, aligned_by) = (Ok(Keys::default()), Some(alignment_deadline()));
            let old = if listed.change == VersionChange::Created {
                &none
            } else {
                &before
            };
            let mut changes = match (old, &after) {
                (Ok(_), Ok(_))
                    if known.is_none() && !is_removed && listed.change != VersionChange::Removed =>
                {
                    between(old, &after, &mut |old, new| trail.step_back(old, new, aligned_by))
                }
                // One side has no keys. So the key comes or goes, and the trail skips that side.
                _ => {
                    if let (Ok(old), Some((_, later))) = (old, known.take_if(|_| old.is_ok() && !is_removed))
                    {
                        trail.step_back(old, &later, aligned_by);
                    }
                    let changes = between(old, &after, &mut |old, new| trail.between(old, new));
                    let own = after.ok().filter(|_| listed.change != VersionChange::Removed);
                    known = known.or(own.map(|keys| (below, keys)));
                    changes
                }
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
                let version = listed.revision.version.0;
                page.next = Some(Cursor::of(&match trail == self.asked && known.is_none() {
                    true => Position::Version(version),
                    false => Position::Moved(version, trail, known.map(|(version, _)| version)),
                }));
                break;
            }
            (after, below) = (before, listed.revision.version.0);
        }
        Ok(page)
    }

    /// The keys of the first of these versions. The Java SDK publishes `text` by default, so then an older type counts.
    fn keys(&self, rows: &dyn ReadRows, versions: &[KeptVersion]) -> Result<KnownKeys, RowsError> {
        let Some(KeptVersion { listed, attributes }) = versions.first() else {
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
        let mut kinds = versions.iter().map(|it| effective_kind(data_id, &it.attributes));
        let kind = kinds.find(|kind| *kind != TEXT).unwrap_or(TEXT);
        Ok(text.and_then(|text| keys_of(kind, &String::from_utf8_lossy(&text))))
    }
}
