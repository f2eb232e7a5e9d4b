//! Lists the changes of a namespace with their changed keys, as one caller may see them.

use std::ops::ControlFlow;

use rollcall_api_types::changes::{Change, ChangeQuery, ChangedFile, ChangesPage, ChangesQuery};
use rollcall_api_types::configurations::VersionChange;
use rollcall_api_types::{Cursor, Page, Time, U64};
use rollcall_configs::draft::{effective_kind, is_encrypted, table_key};
use rollcall_consensus::parts::configurations::{self as part, ChangeKind, Recorded, first_number};
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_formats::differences::KeyChanges;
use tokio::time::Instant;

use super::recorded::{RecordedSet, contents, is_listed};
use crate::application::Application;
use crate::configs::api_values::namespace_id;
use crate::configs::reading::changed_keys::{alignment_deadline, keys_of};
use crate::configs::request_error::RequestError;
use crate::request::scans::PAGE_TIME;
use crate::request::sender::Sender;

/// Largest number of keys that are listed for one file.
const KEYS: usize = 20;
/// Milliseconds by which the clocks of members may disagree, so that entries are not in the order of their times.
pub(super) const CLOCK_SKEW: u64 = 60_000;

/// A page of the changes of a namespace. It ends early when the search takes long.
///
/// # Errors
/// A wrong namespace or cursor, or an error of the store.
pub async fn page(
    app: &Application,
    sender: &Sender,
    query: &ChangesQuery,
) -> Result<ChangesPage, RequestError> {
    let listing = Listing {
        namespace: namespace_id(&query.namespace)?.to_owned(),
        group: query.group.clone(),
        times: query.since.map_or(0, |time| time.0)..query.until.map_or(u64::MAX, |time| time.0),
        limit: query.paging.limit.get(),
        sender: sender.clone(),
    };
    let below = query.paging.after::<u64>()?.unwrap_or(u64::MAX);
    let place = app.scans().comparisons().take().await;
    let read = move |rows: &dyn ReadRows| {
        let (page, _place) = (listing.page(rows, below)?, place);
        let begins = part::oldest_entry(rows)?.map(|entry| Time(entry.time));
        Ok(ChangesPage { page, begins })
    };
    Ok(app.store().read(read).await?)
}

/// One change.
///
/// # Errors
/// The history has none with this id of which the sender may read a file.
pub async fn get(app: &Application, sender: &Sender, query: &ChangeQuery) -> Result<Change, RequestError> {
    let set = app
        .configurations()
        .history
        .recorded_set(query, &sender.scope)
        .await?;
    let (sender, place) = (sender.clone(), app.scans().comparisons().take().await);
    let found = app
        .store()
        .read(move |rows| (shown(rows, &set, &sender), place).0)
        .await?;
    Ok(found.ok_or(rollcall_consensus::StoreError::JustRemoved)?)
}

struct Listing {
    namespace: String,
    group: Option<String>,
    times: std::ops::Range<u64>,
    limit: usize,
    sender: Sender,
}

/// Where the search for the next change has ended.
enum Found {
    /// At a file of a wanted change, with this version.
    Change(u64),
    /// At this version, because the time of the page is over.
    Pause(u64),
    End,
}

impl Listing {
    /// The changes whose versions are below `below`.
    fn page(&self, rows: &dyn ReadRows, mut below: u64) -> Result<Page<Change>, RowsError> {
        let deadline = Instant::now() + PAGE_TIME;
        let mut page = Page {
            total: None,
            ..Page::whole(Vec::new())
        };
        loop {
            let version = match self.next(rows, below, deadline)? {
                Found::End => return Ok(page),
                Found::Pause(version) => {
                    below = version;
                    break;
                }
                Found::Change(_) if page.items.len() == self.limit => break,
                Found::Change(_) if !page.items.is_empty() && Instant::now() >= deadline => break,
                Found::Change(version) => version,
            };
            let set = RecordedSet::read(rows, version)?;
            page.items.extend(shown(rows, &set, &self.sender)?);
            below = set.versions.start;
        }
        page.next = Some(Cursor::of(&below));
        Ok(page)
    }

    fn next(&self, rows: &dyn ReadRows, below: u64, deadline: Instant) -> Result<Found, RowsError> {
        let mut found = Found::End;
        part::recorded_before(rows, first_number(below), |number, change| {
            let entry = &change.entry;
            let is_wanted = entry.key.namespace == self.namespace
                && self.group.as_ref().is_none_or(|group| entry.key.group == *group)
                && is_listed(&change)
                && self.times.contains(&entry.time)
                && self.sender.scope.shows(&table_key(&entry.key));
            found = if is_wanted {
                Found::Change(change.version)
            } else if entry.time < self.times.start.saturating_sub(CLOCK_SKEW) {
                Found::End
            } else if number == first_number(change.version) && Instant::now() >= deadline {
                Found::Pause(change.version)
            } else {
                return ControlFlow::Continue(());
            };
            ControlFlow::Break(())
        })?;
        Ok(found)
    }
}

/// `None` if the sender may read none of its files.
fn shown(rows: &dyn ReadRows, set: &RecordedSet, sender: &Sender) -> Result<Option<Change>, RowsError> {
    let may = |file: &Recorded| sender.may(&table_key(&file.entry.key));
    let readable = Vec::from_iter(set.files.iter().filter(|file| may(file).read));
    // The notes differ only by the rules that an edit has passed.
    let Some(Recorded { entry, note, .. }) = readable
        .iter()
        .max_by_key(|it| it.note.as_ref().map(|note| note.len()))
    else {
        return Ok(None);
    };
    let (author, hidden_files) = (entry.by.name(), set.n_files() - readable.len());
    let files = readable.iter().map(|file| changed_file(rows, file));
    Ok(Some(Change {
        id: U64(set.versions.start),
        namespace: entry.key.namespace.to_string(),
        time: Time(entry.time),
        author: Some(author.proposer)
            .filter(|name| !name.is_empty())
            .map(Into::into),
        approver: author.approver.map(Into::into),
        note: note.as_deref().map(Into::into),
        files: files.collect::<Result<_, _>>()?,
        hidden_files,
        may_undo: hidden_files == 0 && readable.iter().all(|file| may(file).write),
    }))
}

fn changed_file(rows: &dyn ReadRows, change: &Recorded) -> Result<ChangedFile, RowsError> {
    let (key, release) = (&change.entry.key, &change.entry.release);
    let kind = effective_kind(&key.data_id, &release.attributes);
    let texts = contents(rows, change)?.filter(|_| !is_encrypted(&key.data_id, &release.attributes));
    let keys = match texts.map(|texts| texts.map(|text| keys_of(kind, &text.unwrap_or_default()))) {
        Some([Ok(before), Ok(after)]) => {
            Some(KeyChanges::between(&before, &after, Some(alignment_deadline())))
        }
        _ => None,
    };
    let (what, base) = match change.entry.what {
        ChangeKind::Created => (VersionChange::Created, 0),
        ChangeKind::Changed => (VersionChange::Changed, release.version),
        ChangeKind::Removed => (VersionChange::Removed, release.version),
    };
    Ok(ChangedFile {
        group: key.group.to_string(),
        name: key.data_id.to_string(),
        change: what,
        base_version: U64(base),
        version: U64(change.version),
        key_count: keys.as_ref().map(|keys| keys.count),
        keys: keys
            .into_iter()
            .flat_map(|keys| keys.listed)
            .take(KEYS)
            .map(|key| key.path)
            .collect(),
    })
}
