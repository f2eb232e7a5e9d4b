//! Lists configurations page by page, and searches their contents. A cursor only names what the caller may see.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use rollcall_api_types::configurations::{
    ConfigurationFilters, ConfigurationSummary, ConfigurationsPage, ConfigurationsQuery,
};
use rollcall_api_types::{ApiError, Cursor, Limit, Page, Paging, Sort};
use rollcall_configs::table::{Releases, Table};
use rollcall_consensus::parts::configurations::{self as part, ChangeKind, Entry, ReleaseKey};
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_core::ConfigurationKey;
use rollcall_node::rights::Scope;
use tokio::time::Instant;

use crate::application::Application;
use crate::configs::api_values::{cursor_after, key_in, leading, list, namespace_id, revision_ended_by};
use crate::configs::reading::Reads;
use crate::configs::reading::filter::Filter;
use crate::configs::request_error::RequestError;
use crate::request::filter_values::FilterValues;
use crate::request::names::configuration_name;
use crate::request::scans::PAGE_TIME;
use crate::request::sender::Sender;
use crate::request::sorted_page::SortedPage;

/// Largest number of configurations whose contents one page searches.
const SEARCHED: usize = 20_000;

/// How many configurations a caller may read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ConfigurationCounts {
    /// All of them.
    pub configurations: usize,
    /// Those with a gray release.
    pub gray: usize,
}

impl Reads {
    /// Counts the configurations of one namespace or of all. Reads the whole table, so call it in a scan.
    pub fn count(&self, scope: &Scope, namespace: Option<&str>) -> ConfigurationCounts {
        let mut counts = ConfigurationCounts::default();
        self.table.scan_after(namespace, None, |key, releases| {
            if scope.shows(key) {
                counts.configurations += 1;
                counts.gray += usize::from(releases.gray().next().is_some());
            }
            ControlFlow::Continue(())
        });
        counts
    }
}

/// A page of the configurations that `sender` may read. It has a `total` only if it is sorted, or the whole list.
///
/// # Errors
/// A wrong filter or cursor, or an error of the store.
pub async fn page(
    app: &Application,
    sender: &Sender,
    query: &ConfigurationsQuery,
) -> Result<Page<ConfigurationSummary>, RequestError> {
    Ok(searched_page(app, sender, query).await?.page)
}

/// The same, with the number of contents that a search has read only by line.
///
/// # Errors
/// As [`page`].
pub async fn searched_page(
    app: &Application,
    sender: &Sender,
    query: &ConfigurationsQuery,
) -> Result<ConfigurationsPage, RequestError> {
    let (filter, paging) = (Filter::new(query, sender)?, &query.paging);
    if let Some(sort) = query.sort {
        if query.removed || filter.content.is_some() {
            return Err(ApiError::invalid("sort", "it does not go with `content` or `removed`").into());
        }
        let page = sorted(app, filter, sort, paging).await?;
        return Ok(ConfigurationsPage {
            page,
            read_by_line: 0,
        });
    }
    let (items, next, n_by_line) = match query.removed {
        true => removed(app, filter, paging).await?,
        false => present(app, filter, paging).await?,
    };
    let page = Page {
        total: (paging.cursor.is_none() && next.is_none()).then_some(items.len()),
        items,
        next,
        missing: Vec::new(),
    };
    Ok(ConfigurationsPage {
        page,
        read_by_line: n_by_line,
    })
}

/// At most `limit` configurations that have `text` in their name, or as their application or tag, and whether there may be
/// more. With `in_contents`, also those that have it in their content; that takes up to about half a second.
///
/// # Errors
/// As [`page`].
pub async fn hits(
    app: &Application,
    sender: &Sender,
    namespace: Option<&str>,
    text: &str,
    in_contents: bool,
    limit: usize,
) -> Result<(Vec<ConfigurationSummary>, bool), RequestError> {
    let mut query = ConfigurationsQuery {
        namespace: namespace.map(str::to_owned),
        text: Some(text.to_owned()),
        ..ConfigurationsQuery::default()
    };
    query.paging.limit = Limit::near(limit);
    let deadline = Instant::now() + 2 * PAGE_TIME;
    let named = page(app, sender, &query).await?;
    let (mut found, mut has_more) = (named.items, named.next.is_some());
    let whole = query.text.take();
    for (application, tag) in [(whole.clone(), None), (None, whole.clone())] {
        let labelled = ConfigurationsQuery {
            application,
            tag,
            ..query.clone()
        };
        let mut labelled = page(app, sender, &labelled).await?;
        labelled.items.retain(|item| !found.contains(item));
        found.extend(labelled.items);
        has_more |= labelled.next.is_some();
    }
    query.content = whole;
    let mut goes_on = in_contents;
    while goes_on {
        let searched = page(app, sender, &query).await?;
        for item in searched.items {
            match found.iter_mut().find(|known| known.name == item.name) {
                Some(known) => *known = item,
                None => found.push(item),
            }
        }
        query.paging.cursor = searched.next;
        goes_on = query.paging.cursor.is_some() && found.len() < limit && Instant::now() < deadline;
    }
    has_more |= query.paging.cursor.is_some() || found.len() > limit;
    found.truncate(limit);
    Ok((found, has_more))
}

/// The groups, applications and tags of the configurations that `sender` may read in a namespace.
///
/// # Errors
/// The id of the namespace is wrong.
pub async fn filters(
    app: &Application,
    sender: Sender,
    namespace: &str,
) -> Result<ConfigurationFilters, RequestError> {
    let (namespace, table) = (
        namespace_id(namespace)?.to_owned(),
        app.configurations().table.clone(),
    );
    let scan = move |_: &_| {
        let [mut groups, mut applications, mut tags] = <[FilterValues; 3]>::default();
        table.scan_after(Some(&namespace), None, |key, releases| {
            if let Some(release) = leading(releases).filter(|_| sender.scope.shows(key)) {
                let said = &release.attributes;
                groups.add(key.group());
                applications.add(said.app.as_deref().unwrap_or_default());
                list(said.tags.as_deref().unwrap_or_default()).for_each(|tag| tags.add(tag));
            }
            ControlFlow::Continue(())
        });
        ConfigurationFilters {
            groups: groups.finish(),
            applications: applications.finish(),
            tags: tags.finish(),
        }
    };
    Ok(app.scans().run(scan).await)
}

async fn sorted(
    app: &Application,
    filter: Filter,
    sort: Sort,
    paging: &Paging,
) -> Result<Page<ConfigurationSummary>, RequestError> {
    let (mut sorted, table) = (SortedPage::new(sort, paging)?, app.configurations().table.clone());
    let scan = move |_: &_, _| {
        filter.scan(&table, None, |key, releases| {
            let shown = leading(releases).filter(|_| filter.sender.scope.shows(key));
            if let Some(release) =
                shown.filter(|one| filter.picks(key, one, releases.gray().next().is_some()))
            {
                sorted.offer(
                    configuration_name(key),
                    release.modified,
                    (key.clone(), releases.clone()),
                );
            }
            ControlFlow::Continue(())
        });
        let Page {
            items,
            next,
            total,
            missing,
        } = sorted.finish();
        let items = items
            .iter()
            .filter_map(|(key, releases)| filter.summary(key, releases));
        Page {
            items: items.collect(),
            next,
            total,
            missing,
        }
    };
    Ok(app.scans().page(scan).await)
}

/// The items, the cursor after them, and the number of contents that were read only by line.
type Listed = (Vec<ConfigurationSummary>, Option<Cursor>, usize);

async fn present(app: &Application, filter: Filter, paging: &Paging) -> Result<Listed, RequestError> {
    let (after, limit) = (key_in(paging)?, paging.limit.get());
    let most = if filter.content.is_some() { SEARCHED } else { limit };
    let table = app.configurations().table.clone();
    let scan = move |_: &_, deadline| {
        (
            picked(&table, &filter, after.as_ref(), most, deadline),
            filter,
            deadline,
        )
    };
    let ((picked, last), filter, deadline) = app.scans().page(scan).await;
    if filter.content.is_none() || picked.is_empty() {
        let items = picked
            .iter()
            .filter_map(|(key, releases)| filter.summary(key, releases));
        return Ok((items.collect(), last.as_ref().map(cursor_after), 0));
    }
    let time_left = deadline
        .saturating_duration_since(Instant::now())
        .max(PAGE_TIME / 2);
    let place = app.scans().pages().take().await;
    let search = move |rows: &dyn ReadRows| {
        let (_place, deadline, mut items) = (place, Instant::now() + time_left, Vec::new());
        let (mut rest, mut n_by_line) = (picked.iter(), 0);
        while let Some((key, releases)) = rest.next() {
            if let Some(item) = filter.summary(key, releases) {
                items.extend(filter.search(rows, item, &mut n_by_line)?);
            }
            if rest.len() > 0 && (items.len() == limit || Instant::now() >= deadline) {
                return Ok((items, Some(cursor_after(key)), n_by_line));
            }
        }
        Ok((items, last.as_ref().map(cursor_after), n_by_line))
    };
    Ok(app.configurations().store.read(search).await?)
}

/// The next configurations that the filter picks, and the last one that was looked at, unless the list ends.
fn picked(
    table: &Table,
    filter: &Filter,
    after: Option<&ConfigurationKey>,
    most: usize,
    deadline: Instant,
) -> (Vec<(ConfigurationKey, Releases)>, Option<ConfigurationKey>) {
    let (mut found, mut last) = (Vec::<(ConfigurationKey, Releases)>::new(), None);
    filter.scan(table, after, |key, releases| {
        let Some(release) = leading(releases).filter(|_| filter.sender.scope.shows(key)) else {
            return ControlFlow::Continue(());
        };
        if filter.picks(key, release, releases.gray().next().is_some()) {
            if found.len() == most {
                last = found.last().map(|(key, _)| key.clone());
                return ControlFlow::Break(());
            }
            found.push((key.clone(), releases.clone()));
        }
        if Instant::now() < deadline {
            return ControlFlow::Continue(());
        }
        last = Some(key.clone());
        ControlFlow::Break(())
    });
    (found, last)
}

/// Reads the history from its end. The cursor is the number of an entry.
async fn removed(app: &Application, filter: Filter, paging: &Paging) -> Result<Listed, RequestError> {
    let (before, limit) = (paging.after::<u64>()?.unwrap_or(u64::MAX), paging.limit.get());
    let (table, place) = (
        app.configurations().table.clone(),
        app.scans().pages().take().await,
    );
    let search = move |rows: &dyn ReadRows| {
        let (_place, deadline) = (place, Instant::now() + PAGE_TIME);
        let (mut items, mut next, mut seen, mut read) = (Vec::new(), None, BTreeSet::new(), Ok(()));
        let mut n_by_line = 0;
        part::recorded_before(rows, before, |number, change| {
            let entry = change.entry;
            if (&entry.which, entry.what) == (&ReleaseKey::Formal, ChangeKind::Removed)
                && seen.insert(entry.key.clone())
            {
                read = still_removed(rows, &table, &filter, (number, &entry), &mut n_by_line)
                    .map(|item| items.extend(item));
            }
            if read.is_ok() && items.len() < limit && Instant::now() < deadline {
                return ControlFlow::Continue(());
            }
            next = Some(Cursor::of(&number));
            ControlFlow::Break(())
        })?;
        read.map(|()| (items, next, n_by_line))
    };
    Ok(app.configurations().store.read(search).await?)
}

/// The item for the removal with this number, if the filter picks it and nothing has come after it.
fn still_removed(
    rows: &dyn ReadRows,
    table: &Table,
    filter: &Filter,
    (number, removal): (u64, &Entry),
    n_by_line: &mut usize,
) -> Result<Option<ConfigurationSummary>, RowsError> {
    let key = ConfigurationKey::new(&removal.key.namespace, &removal.key.group, &removal.key.data_id);
    let is_wanted = !removal.key.is_reserved()
        && filter.sender.scope.shows(&key)
        && filter.picks(&key, &removal.release, false);
    if !is_wanted || table.releases(&key).formal().is_some() {
        return Ok(None);
    }
    for later in part::entries(rows, &removal.key)?
        .into_iter()
        .take_while(|other| *other > number)
    {
        if part::entry(rows, later)?.is_some_and(|entry| entry.which == ReleaseKey::Formal) {
            return Ok(None);
        }
    }
    let item = ConfigurationSummary {
        revision: revision_ended_by(removal),
        removed: true,
        ..filter.summary_of(&key, &removal.release)
    };
    filter.search(rows, item, n_by_line)
}
