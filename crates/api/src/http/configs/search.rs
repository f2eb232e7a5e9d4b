//! Lists of configurations.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use rollcall_configs::table::{Found, Table};
use rollcall_consensus::parts::configurations::{Attributes, Release, reserved};
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_core::model::glob;
use rollcall_core::{ConfigurationKey, Limit, NameRange, limits};
use rollcall_node::Subject;
use rollcall_node::rights::Scope;
use rollcall_wire::api_version::Api;
use rollcall_wire::document::Document;

use super::{GRAY_NAME, GRAY_TAG, Shown, names, namespace, required};
use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::paging;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    V2: waits v2 -> Json, "Lists configurations with their texts, in pages",
        required "dataId group config_detail pageNo pageSize",
        optional "tenant search appName configTags config_tags types";
    V3: waits v3 -> Data, "Lists configurations, in pages",
        optional "namespaceId dataId groupName group search appName configTags config_tags type configDetail pageNo pageSize",
        unsupported [GRAY_NAME, GRAY_TAG];
}

/// Number of configurations on a page, unless the request says otherwise.
const PAGE: usize = 10;
/// Largest number of items on a page.
const PAGE_MAX: usize = 500;

/// The positions of all items of a list.
pub(super) const ALL: Range<usize> = 0..usize::MAX;

/// What a search or an export looks for. Blank parts match everything.
pub(super) struct Wanted {
    scope: Scope,
    data_id: Pattern,
    group: Pattern,
    app: Pattern,
    tags: Vec<String>,
    kinds: Vec<String>,
    text: Pattern,
}

/// A text in which `*` may stand for any characters.
#[derive(Clone, Debug)]
struct Pattern {
    text: String,
    has_stars: bool,
}

impl Pattern {
    fn new(text: &str, has_stars: bool) -> Self {
        Pattern {
            text: text.to_owned(),
            has_stars,
        }
    }

    /// True when all texts match.
    fn is_any(&self) -> bool {
        self.text.bytes().all(|byte| self.has_stars && byte == b'*')
    }

    /// True when only one text matches.
    fn is_exact(&self) -> bool {
        !self.text.is_empty() && !self.text.contains('*')
    }

    fn matches(&self, text: &str) -> bool {
        if self.text.is_empty() {
            return true;
        }
        if !self.has_stars {
            return self.text == text;
        }
        glob::matches(&self.text, text)
    }
}

/// The names, separated by commas.
fn list(text: Option<&str>) -> Vec<String> {
    let names = text.unwrap_or_default().split(',').map(str::trim);
    names.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

impl Wanted {
    /// Reads a search. Without `search=blur`, names must not have a `*`.
    fn read_search(
        app: &HttpApp,
        params: &Params,
        text: Option<&str>,
        is_blur: bool,
    ) -> Result<Self, HttpFailure> {
        let wanted = Wanted::read(app, params, text, is_blur)?;
        if params.get("search") != Some("blur") {
            limits::check_data_id(&wanted.data_id.text)?;
            limits::check_group(&wanted.group.text)?;
        }
        Ok(wanted)
    }

    /// Reads the filters. `text` names the parameter with the text to look for, if there is one.
    pub(super) fn read(
        app: &HttpApp,
        params: &Params,
        text: Option<&str>,
        is_blur: bool,
    ) -> Result<Self, HttpFailure> {
        let names = names(params.api());
        let data_id = params.get("dataId").unwrap_or_default();
        let group = params.first(&[names.group, "group"]).unwrap_or_default();
        let patterns = [
            "dataId",
            names.group,
            "group",
            "appName",
            names.tags,
            "config_tags",
            names.kinds,
        ];
        for pattern in patterns
            .into_iter()
            .chain(text)
            .filter_map(|name| params.get(name))
        {
            app.exec()
                .node()
                .limits()
                .check(Limit::PatternBytes, pattern.len())?;
        }
        let pattern = |text| Pattern::new(text, is_blur);
        Ok(Wanted {
            scope: params.sender().scope.clone(),
            data_id: pattern(data_id),
            group: pattern(group),
            app: pattern(params.get("appName").unwrap_or_default()),
            tags: list(params.get(names.tags).or_else(|| params.get("config_tags"))),
            kinds: list(params.get(names.kinds)),
            text: pattern(text.and_then(|name| params.get(name)).unwrap_or_default()),
        })
    }

    pub(super) fn matches(&self, key: &ConfigurationKey, release: &Release) -> bool {
        let attributes = &release.attributes;
        let has_tag = |wanted: &String| {
            let mut tags = attributes.tags.as_deref().unwrap_or_default().split(',');
            tags.any(|tag| tag.trim() == wanted.as_str())
        };
        self.data_id.matches(key.data_id())
            && self.scope.shows(key)
            && self.group.matches(key.group())
            && self.app.matches(attributes.app.as_deref().unwrap_or_default())
            && (self.tags.is_empty() || self.tags.iter().any(has_tag))
            && (self.kinds.is_empty()
                || self
                    .kinds
                    .iter()
                    .any(|kind| attributes.kind.as_deref() == Some(kind)))
    }

    /// True when all configurations of a namespace match, apart from their texts.
    fn is_everything(&self, namespace: &str) -> bool {
        // Only a permission for all names covers the name `*`.
        let all = Subject::Configuration {
            namespace,
            group: "*",
            data_id: "*",
        };
        [&self.data_id, &self.group, &self.app]
            .into_iter()
            .all(Pattern::is_any)
            && self.tags.is_empty()
            && self.kinds.is_empty()
            && self.scope.shows(all)
    }

    /// The matches at these positions, if they can be found without a scan. Does not look at texts.
    fn look_up(&self, table: &Table, namespace: &str, positions: Range<usize>) -> Option<Found> {
        if self.group.is_exact() && self.data_id.is_exact() {
            let key = ConfigurationKey::new(namespace, &self.group.text, &self.data_id.text);
            let formal = table.releases(&key).formal().cloned();
            // The table has prompts and skills too, which no search shows.
            let is_reserved = key.group().starts_with(reserved::PREFIX);
            let found = formal.filter(|release| !is_reserved && self.matches(&key, release));
            return Some(cut(
                Vec::from_iter(found.map(|release| (key, release))),
                positions,
            ));
        }
        (positions.len() <= PAGE_MAX && self.is_everything(namespace))
            .then(|| table.page(namespace, positions))
    }

    /// The matches at these positions. Does not look at texts.
    async fn find_in_table(self, app: &HttpApp, namespace: &str, positions: Range<usize>) -> Found {
        let (table, namespace) = (app.configurations().table(), namespace_of(namespace));
        if let Some(found) = self.look_up(table, namespace, positions.clone()) {
            return found;
        }
        let (table, namespace) = (table.clone(), namespace.to_owned());
        let scans = app.application().scans();
        scans
            .run(move |_| {
                let range = NameRange::around(Some(namespace.as_str()), &self.group.text, &self.data_id.text);
                table.find_page(range, positions, |key, release| self.matches(key, release))
            })
            .await
    }

    /// The matches at these positions.
    pub(super) async fn find(
        self,
        app: &HttpApp,
        namespace: &str,
        positions: Range<usize>,
    ) -> Result<Found, HttpFailure> {
        let text = self.text.clone();
        if text.text.is_empty() {
            return Ok(self.find_in_table(app, namespace, positions).await);
        }
        // Wait before the list is made, so that a waiting search takes no memory.
        let place = app.configurations().reads.may_search().await;
        let found = self.find_in_table(app, namespace, ALL).await;
        let matches = move |of: &str| {
            // The search goes on when its caller has gone, so the search owns the place.
            let _place = &place;
            text.matches(of)
        };
        let all = app.configurations().reads.with_text(found.items, matches).await?;
        Ok(cut(all, positions))
    }
}

/// The positions of the items of page `no`, counted from 1.
fn positions_of(no: usize, size: usize) -> Range<usize> {
    let start = no.saturating_sub(1).saturating_mul(size);
    start..start.saturating_add(size)
}

fn cut(all: Vec<(ConfigurationKey, Arc<Release>)>, positions: Range<usize>) -> Found {
    Found {
        n_all: all.len(),
        items: all
            .into_iter()
            .skip(positions.start)
            .take(positions.len())
            .collect(),
    }
}

/// Finds the configurations of a namespace that `matches` picks, on a thread for blocking work.
pub(super) async fn find(
    app: &HttpApp,
    namespace: &str,
    matches: impl Fn(&ConfigurationKey, &Release) -> bool + Send + 'static,
) -> Vec<(ConfigurationKey, Arc<Release>)> {
    let (table, namespace) = (
        app.configurations().table().clone(),
        namespace_of(namespace).to_owned(),
    );
    app.application()
        .scans()
        .run(move |_| table.find(&namespace, matches))
        .await
}

/// GET of v1 with `search`: a page of configurations with their texts.
///
/// # Errors
/// 400 for a wrong parameter, and for a page with too much text.
pub async fn v1(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    for name in ["dataId", "group"] {
        required(params, name)?;
    }
    let (no, size) = page(params, PAGE)?;
    let is_blur = params.get("search") == Some("blur");
    let wanted = Wanted::read_search(app, params, None, is_blur)?;
    let found = wanted
        .find(app, namespace(params), positions_of(no, size))
        .await?;
    reply_with_texts(app, &found, no, size).await
}

/// GET of v2 with a text to look for: a page of configurations with their texts.
///
/// # Errors
/// As [`v1`].
async fn v2(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    for name in ["dataId", "group", "config_detail"] {
        if !params.has(name) {
            return Err(HttpFailure::missing(params.missing_text(), name, "String"));
        }
    }
    let (no, size) = page(params, PAGE)?;
    let is_blur = params.get("search") != Some("accurate");
    let wanted = Wanted::read_search(app, params, Some("config_detail"), is_blur)?;
    // This path has the name of v1 for the namespace.
    let namespace = params.get("tenant").unwrap_or_default();
    let found = wanted.find(app, namespace, positions_of(no, size)).await?;
    reply_with_texts(app, &found, no, size).await
}

/// GET of v3: a page of configurations without their texts.
///
/// # Errors
/// 400 for a wrong parameter.
async fn v3(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let page = paging::Page::read(params)?;
    let is_blur = params.get("search") != Some("accurate");
    let wanted = Wanted::read_search(app, params, Some("configDetail"), is_blur)?;
    let positions = positions_of(page.no(), page.size());
    let found = wanted.find(app, namespace(params), positions).await?;
    Ok(Reply::data(Api::V3, |out| {
        write_page(
            out,
            found.n_all,
            page.no(),
            page.size(),
            &found.items,
            |out, (key, release)| {
                let shown = Shown {
                    key,
                    release,
                    text: None,
                    has_md5: true,
                };
                shown.write(out, Api::V3);
                // Nacos 3.0.3 does not have these fields, so they are left out where they have no value.
                let Attributes {
                    description, tags, ..
                } = &release.attributes;
                for (name, value) in [("desc", description), ("configTags", tags)] {
                    if let Some(value) = value.as_deref().filter(|value| !value.is_empty()) {
                        super::texts(out, &[(name, Some(value))]);
                    }
                }
                out.push(b'}');
            },
        );
    }))
}

/// Reads number and size of a page. No page has more than [`PAGE_MAX`] items.
///
/// # Errors
/// 400 for a number below 1.
pub(super) fn page(params: &Params, default_size: usize) -> Result<(usize, usize), HttpFailure> {
    let number = |name, default| {
        let number = params.integer(name)?;
        let positive = number.map_or(Some(default), |number| usize::try_from(number).ok());
        positive.filter(|number| *number > 0).ok_or_else(|| {
            let text = format!(
                "{name} must be greater than zero, not {}",
                number.unwrap_or_default()
            );
            HttpFailure::invalid(text)
        })
    };
    Ok((
        number("pageNo", 1)?,
        number("pageSize", default_size)?.min(PAGE_MAX),
    ))
}

async fn reply_with_texts(
    app: &HttpApp,
    found: &Found,
    no: usize,
    size: usize,
) -> Result<Reply, HttpFailure> {
    let page = &found.items;
    let n_bytes: u64 = page.iter().map(|(_, release)| release.size).sum();
    let limits = app.exec().node().limits();
    limits.check(Limit::Message, usize::try_from(n_bytes).unwrap_or(usize::MAX))?;
    let mut shown: Vec<(&ConfigurationKey, &Arc<Release>, Bytes)> = Vec::with_capacity(page.len());
    for (key, release) in page {
        let text = app.configurations().texts.text(release.version).await?;
        shown.push((key, release, text));
    }
    let mut out = Document::default();
    write_page(
        &mut out,
        found.n_all,
        no,
        size,
        &shown,
        |out, (key, release, text)| {
            let shown = Shown {
                key,
                release,
                text: Some(text.clone()),
                has_md5: false,
            };
            shown.write(out, Api::V1);
            out.push(b'}');
        },
    );
    Ok(Reply::json(out))
}

/// Writes a page of a list: the number of all items, the number of the page, the number of pages, and the items.
pub(in crate::http) fn write_page<T>(
    out: &mut Document,
    n_all: usize,
    no: usize,
    size: usize,
    items: &[T],
    write: impl Fn(&mut Document, &T),
) {
    paging::write_envelope(out, n_all, no, n_all.div_ceil(size), |out| {
        out.push(b'[');
        for (at, item) in items.iter().enumerate() {
            if at > 0 {
                out.push(b',');
            }
            write(out, item);
        }
        out.push(b']');
    });
}

#[cfg(test)]
mod tests {
    use rollcall_configs::draft::store_key;
    use rollcall_consensus::parts::configurations::{Author, Change, ReleaseKey};

    use super::*;

    #[test]
    fn a_look_up_shows_no_reserved_group_and_nothing_without_the_right() {
        let table = Table::default();
        for (id, group) in [(1, "g"), (2, "~prompts")] {
            let release = Release {
                id,
                version: id,
                md5: [0; 16],
                size: 1,
                created: 0,
                modified: 0,
                author: Author::default(),
                attributes: Attributes::default(),
                audience: None,
            };
            table.apply_changes(
                [Change::Release {
                    key: store_key(&ConfigurationKey::new("n", group, "a")),
                    which: ReleaseKey::Formal,
                    now: Some(Box::new(release)),
                }]
                .iter(),
            );
        }
        let count = |scope: Scope, group: &str, data_id: &str| {
            let wanted = Wanted {
                scope,
                data_id: Pattern::new(data_id, true),
                group: Pattern::new(group, true),
                app: Pattern::new("", true),
                tags: Vec::new(),
                kinds: Vec::new(),
                text: Pattern::new("", true),
            };
            wanted.look_up(&table, "n", 0..10).map(|found| found.n_all)
        };
        assert_eq!(count(Scope::Everything, "g", "a"), Some(1));
        assert_eq!(count(Scope::Everything, "", "*"), Some(1));
        assert_eq!(count(Scope::Everything, "~prompts", "a"), Some(0));
        assert_eq!(count(Scope::Nothing, "g", "a"), Some(0));
        assert_eq!(count(Scope::Nothing, "", "*"), None);
    }

    #[test]
    fn stars_stand_for_any_characters() {
        for (pattern, text, matches) in [
            ("", "x", true),
            ("pay", "pay", true),
            ("pay", "pay.yaml", false),
            ("pay*", "pay.yaml", true),
            ("*.yaml", "pay.yaml", true),
            ("*de*", "order", true),
            ("*", "", true),
            ("a*a", "a", false),
            ("a*b*c", "axxbyyc", true),
            ("a*b*c", "axxcyyb", false),
            ("a%", "ab", false),
            ("PAY*", "pay", false),
        ] {
            assert_eq!(
                Pattern::new(pattern, true).matches(text),
                matches,
                "{pattern:?} {text:?}"
            );
        }
        assert!(!Pattern::new("a*", false).matches("ab"));
    }

    #[test]
    fn only_an_empty_pattern_and_stars_match_everything() {
        for text in ["", "*", "**", "a", "a*", "*a*"] {
            for has_stars in [false, true] {
                let pattern = Pattern::new(text, has_stars);
                let matches_all = ["", "a", "b", "*"].iter().all(|other| pattern.matches(other));
                assert_eq!(pattern.is_any(), matches_all, "{pattern:?}");
            }
        }
    }
}
