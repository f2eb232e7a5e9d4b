//! Compares the configurations of two namespaces, or two configurations.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use rollcall_api_types::configurations::{
    CompareQuery, ComparedBy, ComparedSide, Comparison, ComparisonResult, Difference, DifferenceLabel,
};
use rollcall_api_types::{ApiError, DEFAULT_GROUP, ItemKind, Page, U64};
use rollcall_configs::draft::{self, effective_kind, is_encrypted};
use rollcall_configs::table::Table;
use rollcall_consensus::parts::configurations::{Release, ReleaseKey};
use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use rollcall_core::{ConfigurationKey, NameRange};
use rollcall_formats::differences::{self as by_content, Differences, Items, Typed};
use rollcall_node::Subject;
use rollcall_node::rights::Scope;
use tokio::time::Instant;

use crate::application::Application;
use crate::configs::api_values::{cursor_after, key_in, namespace_id, not_found};
use crate::configs::reading::changed_keys::{cause, obstacle};
use crate::configs::request_error::{RequestError, check_readable};
use crate::request::names::configuration_name;
use crate::request::scans::PAGE_TIME;
use crate::request::sender::Sender;

/// Largest number of configurations of each side that one page looks at.
const LOOKED_AT: usize = 5_000;
/// Number of differences after which a page takes no further configuration.
const PAGE_DIFFERENCES: usize = 2_000;

/// A name, and its formal release if it has one.
type Side = (ConfigurationKey, Option<Arc<Release>>);

/// A namespace, or one of its groups.
#[derive(Clone)]
struct Area {
    namespace: String,
    group: Option<String>,
}

impl Area {
    /// The name in this area that stands for `key` of the other one.
    fn key(&self, key: &ConfigurationKey) -> ConfigurationKey {
        ConfigurationKey::new(
            &self.namespace,
            self.group.as_deref().unwrap_or(key.group()),
            key.data_id(),
        )
    }
}

/// A page of what differs.
///
/// # Errors
/// A wrong name or cursor, a side that does not exist or that `sender` may not read, or an error of the store.
pub async fn page(
    app: &Application,
    sender: &Sender,
    query: &CompareQuery,
) -> Result<Page<Comparison>, RequestError> {
    let (after, limit) = (key_in(&query.paging)?, query.paging.limit.get());
    let areas = areas(query)?;
    let (pairs, mut last) = match &query.name {
        Some(name) => {
            let other = query.other_name.as_ref().unwrap_or(name);
            (two(app, sender, &areas, [name, other]).await?, None)
        }
        None => {
            for area in &areas {
                check_namespace(app, sender, &area.namespace)?;
            }
            let (table, scope) = (app.configurations().table.clone(), sender.scope.clone());
            app.scans()
                .page(move |_, _| differing(&table, &scope, &areas, after.as_ref()))
                .await
        }
    };
    let (deadline, mut items, mut n_differences) = (Instant::now() + PAGE_TIME, Vec::new(), 0);
    let mut rest = pairs.into_iter();
    while let Some(pair) = rest.next() {
        let item = compared(app, sender, &pair, query.match_items).await?;
        n_differences += item.differences.len();
        items.push(item);
        if rest.len() > 0
            && (items.len() == limit || n_differences >= PAGE_DIFFERENCES || Instant::now() >= deadline)
        {
            last = Some(pair[0].0.clone());
            break;
        }
    }
    Ok(Page {
        total: (query.paging.cursor.is_none() && last.is_none()).then_some(items.len()),
        items,
        next: last.as_ref().map(cursor_after),
        missing: Vec::new(),
    })
}

fn areas(query: &CompareQuery) -> Result<[Area; 2], RequestError> {
    let default = query.name.as_ref().map(|_| DEFAULT_GROUP.to_owned());
    let group = query.group.clone().or(default);
    if query.other_name.is_some() && query.name.is_none() {
        return Err(ApiError::invalid("otherName", "it needs `name`").into());
    }
    if query.other_group.is_some() && group.is_none() {
        return Err(ApiError::invalid("otherGroup", "it needs `group` or `name`").into());
    }
    let area = |namespace: &str, group: Option<String>| {
        if let Some(group) = &group {
            draft::key(namespace, group, "any")?;
        }
        Ok::<_, RequestError>(Area {
            namespace: namespace_id(namespace)?.to_owned(),
            group,
        })
    };
    let other = query.other_namespace.as_ref().unwrap_or(&query.namespace);
    Ok([
        area(&query.namespace, group.clone())?,
        area(other, query.other_group.clone().or(group))?,
    ])
}

/// A slip in an id would look as if every configuration were missing there.
fn check_namespace(app: &Application, sender: &Sender, id: &str) -> Result<(), RequestError> {
    check_readable(sender, Subject::Configurations(Some(id)))?;
    match id == DEFAULT_NAMESPACE
        || app.configurations().table.has_namespace(id)
        || app.namespaces().exists(id)
    {
        true => Ok(()),
        false => Err(
            ApiError::not_found(format!("there is no namespace with the id {id}"))
                .because(ItemKind::Namespace.missing(id))
                .into(),
        ),
    }
}

/// Two configurations, unless their contents are the same.
async fn two(
    app: &Application,
    sender: &Sender,
    [left, right]: &[Area; 2],
    [name, other]: [&String; 2],
) -> Result<Vec<[Side; 2]>, RequestError> {
    let key =
        |area: &Area, name| draft::key(&area.namespace, area.group.as_deref().unwrap_or_default(), name);
    let (keys, configurations) = ([key(left, name)?, key(right, other)?], app.configurations());
    keys.iter().try_for_each(|key| check_readable(sender, key))?;
    let formal = |key: &ConfigurationKey| configurations.table.releases(key).formal().cloned();
    if keys.iter().any(|key| formal(key).is_none()) {
        configurations.reads.catch_up().await?;
    }
    let pair = keys.map(|key| (key.clone(), formal(&key)));
    match &pair {
        [(key, None), (_, None)] => Err(not_found(key, &ReleaseKey::Formal).into()),
        _ => Ok([pair].into_iter().filter(differs).collect()),
    }
}

fn differs([(_, left), (_, right)]: &[Side; 2]) -> bool {
    left.as_ref().map(|left| left.md5) != right.as_ref().map(|right| right.md5)
}

/// The next pairs that differ, and the last name on the left that was looked at, unless both areas end.
fn differing(
    table: &Table,
    scope: &Scope,
    areas: &[Area; 2],
    after: Option<&ConfigurationKey>,
) -> (Vec<[Side; 2]>, Option<ConfigurationKey>) {
    let (mut pairs, mut ends) = (BTreeMap::<ConfigurationKey, [Side; 2]>::new(), Vec::new());
    for (side, area) in areas.iter().enumerate() {
        let (after, mut n_seen) = (after.map(|key| area.key(key)), 0);
        let range = NameRange {
            namespace: Some(area.namespace.as_str()),
            group: area.group.as_deref(),
            prefix: "",
        };
        table.scan_range(range, after.as_ref(), |key, releases| {
            let Some(formal) = releases.formal() else {
                return ControlFlow::Continue(());
            };
            let keys = areas.each_ref().map(|area| area.key(key));
            if !keys.iter().all(|key| scope.shows(key)) {
                return ControlFlow::Continue(());
            }
            let left = keys[0].clone();
            pairs
                .entry(left.clone())
                .or_insert_with(|| keys.map(|key| (key, None)))[side]
                .1 = Some(formal.clone());
            n_seen += 1;
            if n_seen < LOOKED_AT {
                return ControlFlow::Continue(());
            }
            ends.push(left);
            ControlFlow::Break(())
        });
    }
    // Beyond the end of one side, nobody knows whether that side has a name.
    let end = ends.into_iter().min();
    let known = pairs
        .into_values()
        .take_while(|pair| end.as_ref().is_none_or(|end| pair[0].0 <= *end));
    (known.filter(differs).collect(), end)
}

async fn compared(
    app: &Application,
    sender: &Sender,
    pair: &[Side; 2],
    matches_items: bool,
) -> Result<Comparison, RequestError> {
    let [left, right] = pair.each_ref().map(|(key, release)| ComparedSide {
        name: configuration_name(key),
        version: U64(release.as_ref().map_or(0, |release| release.version)),
        may: sender.may(key),
    });
    let is_secret =
        |key: &ConfigurationKey, release: &Release| is_encrypted(key.data_id(), &release.attributes);
    let (result, by, found) = match pair {
        [(_, None), _] => (
            ComparisonResult::OnlyRight,
            ComparedBy::Nothing,
            Differences::default(),
        ),
        [_, (_, None)] => (
            ComparisonResult::OnlyLeft,
            ComparedBy::Nothing,
            Differences::default(),
        ),
        [(a, Some(left)), (b, Some(right))] if is_secret(a, left) || is_secret(b, right) => (
            ComparisonResult::Different,
            ComparedBy::Nothing,
            Differences::default(),
        ),
        [(a, Some(left)), (b, Some(right))] => {
            let found = differences(app, (a, left), (b, right), matches_items).await?;
            let by = if found.is_by_key() {
                ComparedBy::Key
            } else {
                ComparedBy::Line
            };
            match found.count {
                0 => (ComparisonResult::Equivalent, by, found),
                _ => (ComparisonResult::Different, by, found),
            }
        }
    };
    let has_labels = found.labels.iter().any(|label| *label != (None, None));
    let labels = found.labels.into_iter().filter(|_| has_labels);
    let labels = labels.map(|(label, why)| DifferenceLabel {
        label,
        cause: why.map(cause),
    });
    Ok(Comparison {
        left,
        right,
        result,
        by,
        differences: found.listed.into_iter().map(difference).collect(),
        difference_count: found.count,
        labels: labels.collect(),
        obstacle: found.obstacle.map(obstacle),
    })
}

pub(super) fn difference(one: by_content::Difference) -> Difference {
    let ((left, left_line), (right, right_line)) = (one.left.unzip(), one.right.unzip());
    Difference {
        path: one.path,
        left,
        left_line,
        right,
        right_line,
    }
}

async fn differences(
    app: &Application,
    left: (&ConfigurationKey, &Release),
    right: (&ConfigurationKey, &Release),
    matches_items: bool,
) -> Result<Differences, RequestError> {
    let kinds = [left, right].map(|(key, release)| effective_kind(key.data_id(), &release.attributes));
    let configurations = app.configurations();
    let texts = [
        configurations.texts.text(left.1.version).await?,
        configurations.texts.text(right.1.version).await?,
    ];
    let compare = move || {
        let deadline = (Instant::now() + PAGE_TIME).into_std();
        let texts = texts.each_ref().map(|text| String::from_utf8_lossy(text));
        let sides = [0, 1].map(|side| Typed {
            kind: kinds[side],
            text: &texts[side],
        });
        let items = match matches_items {
            true => Items::ByIdentity(Some(deadline)),
            false => Items::ByPosition,
        };
        Differences::with_items(items, sides, deadline)
    };
    Ok(app.scans().compare(compare).await)
}

#[cfg(test)]
mod tests {
    use rollcall_configs::draft::store_key;
    use rollcall_consensus::parts::configurations::Change;

    use super::*;

    #[test]
    fn sides_of_different_lengths_are_compared_over_several_pages() {
        let table = Table::default();
        let add = |namespace, n: usize| {
            let release = Release {
                id: 1,
                version: 1,
                md5: [0; 16],
                size: 1,
                created: 0,
                modified: 0,
                author: Default::default(),
                attributes: Default::default(),
                audience: None,
            };
            table.apply_changes(
                [Change::Release {
                    key: store_key(&ConfigurationKey::new(namespace, "g", &format!("{n:05}"))),
                    which: ReleaseKey::Formal,
                    now: Some(Box::new(release)),
                }]
                .iter(),
            );
        };
        (0..2 * LOOKED_AT).for_each(|n| add("left", n));
        (2..=2 * LOOKED_AT).for_each(|n| add("right", n));
        let areas = ["left", "right"].map(|namespace| Area {
            namespace: namespace.into(),
            group: None,
        });
        let (mut found, mut after) = (Vec::new(), None);
        loop {
            let (pairs, last) = differing(&table, &Scope::Everything, &areas, after.as_ref());
            found.extend(
                pairs
                    .iter()
                    .map(|[(key, left), _]| (key.data_id().to_owned(), left.is_some())),
            );
            after = last;
            if after.is_none() {
                break;
            }
        }
        assert_eq!(
            found,
            [
                ("00000".into(), true),
                ("00001".into(), true),
                ("10000".into(), false)
            ]
        );
    }
}
