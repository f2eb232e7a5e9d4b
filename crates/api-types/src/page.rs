//! Lists come in pages. A cursor has the last key of a page, so it works at any node and costs the same on every page.

use std::borrow::Cow;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::cold_sort::ColdSort;
use crate::error::ApiError;
use crate::scalars::ValueError;

/// One page of a list.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[cfg_attr(test, schemars(rename = "{T}Page"))]
pub struct Page<T> {
    /// The items. A page may be short, or even empty, although more follow.
    pub items: Vec<T>,
    /// The `cursor` for the next page; null at the end of the list.
    pub next: Option<Cursor>,
    /// The number of items on all pages, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total: Option<usize>,
    /// The members whose part of the list is missing.
    pub missing: Vec<MissingMember>,
}

impl<T> Page<T> {
    /// A list that has only this page.
    pub fn whole(items: Vec<T>) -> Self {
        Page {
            total: Some(items.len()),
            items,
            next: None,
            missing: Vec::new(),
        }
    }

    /// The page of `all` that `paging` asks for, in the order of `key`. For lists that are at hand as a whole.
    ///
    /// # Errors
    /// As [`Cursor::key`].
    pub fn of<K: Ord + Serialize + DeserializeOwned>(
        mut all: Vec<T>,
        paging: &Paging,
        key: impl Fn(&T) -> K,
    ) -> Result<Self, ApiError> {
        let total = Some(all.len());
        if let Some(after) = paging.after::<K>()? {
            all.retain(|item| key(item) > after);
        }
        all.cold_sort_by_key(&key);
        let page = Page::first(all, paging.limit, key);
        Ok(Page { total, ..page })
    }

    /// The first items of `rest`, which is in the order of `key` and begins after the cursor.
    pub fn first<K: Serialize>(
        rest: impl IntoIterator<Item = T>,
        limit: Limit,
        key: impl Fn(&T) -> K,
    ) -> Self {
        let mut rest = rest.into_iter();
        let items: Vec<_> = rest.by_ref().take(limit.get()).collect();
        let last = items.last().filter(|_| rest.next().is_some());
        Page {
            next: last.map(|last| Cursor::of(&key(last))),
            items,
            total: None,
            missing: Vec::new(),
        }
    }

    /// Adds the page that follows this one. Returns the cursor after it.
    pub fn append(&mut self, following: Page<T>) -> Option<Cursor> {
        self.items.extend(following.items);
        for member in following.missing {
            if !self.missing.contains(&member) {
                self.missing.push(member);
            }
        }
        (self.next, self.total) = (following.next, following.total);
        self.next.clone()
    }

    /// The same page with other items.
    pub fn map<U>(self, change: impl FnMut(T) -> U) -> Page<U> {
        Page {
            items: self.items.into_iter().map(change).collect(),
            next: self.next,
            total: self.total,
            missing: self.missing,
        }
    }
}

/// A member that has not given its part of a response.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct MissingMember {
    /// Its address, as `host:port`.
    pub node: String,
    /// Why its part is missing.
    pub reason: MissingReason,
}

/// Why the part of a member is missing.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum MissingReason {
    /// It is down, does not serve, or has not responded in time.
    Silent,
    /// Its version does not know the question.
    Older,
}

/// Which page of a list is wanted.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Paging {
    /// The `next` of the page before. Without it, the list begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cursor: Option<Cursor>,
    /// The most items on the page.
    #[serde(default)]
    pub limit: Limit,
}

impl Paging {
    /// The key after which the page begins; `None` for the first page.
    ///
    /// # Errors
    /// As [`Cursor::key`].
    pub fn after<K: DeserializeOwned>(&self) -> Result<Option<K>, ApiError> {
        self.cursor.as_ref().map(Cursor::key).transpose()
    }
}

/// A place in a list. Its content is no part of the API.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Cursor(pub String);

impl Cursor {
    /// The place after the item with this key.
    pub fn of(key: &impl Serialize) -> Self {
        Cursor(URL_SAFE_NO_PAD.encode(serde_json::to_vec(key).unwrap_or_default()))
    }

    /// The key in the cursor. A caller can forge it, so it proves no right.
    ///
    /// # Errors
    /// 400 when the cursor has no such key.
    pub fn key<K: DeserializeOwned>(&self) -> Result<K, ApiError> {
        let bytes = URL_SAFE_NO_PAD.decode(&self.0).ok();
        let key = bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok());
        key.ok_or_else(|| ApiError::invalid("cursor", "it is not the `next` of a page of this list"))
    }
}

/// The most items on a page: 1 to 1,000, by default 100.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(try_from = "i64")]
pub struct Limit(u16);

impl Limit {
    /// The largest limit.
    pub const MAX: Limit = Limit(1000);

    /// The limit that is nearest to `wanted`.
    pub fn near(wanted: usize) -> Self {
        Limit(u16::try_from(wanted).unwrap_or(u16::MAX).clamp(1, Limit::MAX.0))
    }

    /// The number.
    pub fn get(self) -> usize {
        self.0.into()
    }
}

impl Default for Limit {
    fn default() -> Self {
        Limit(100)
    }
}

impl TryFrom<i64> for Limit {
    type Error = ValueError;

    fn try_from(number: i64) -> Result<Self, ValueError> {
        let fitting = u16::try_from(number)
            .ok()
            .filter(|n| (1..=Limit::MAX.0).contains(n));
        fitting.map(Limit).ok_or(ValueError::Limit)
    }
}

impl JsonSchema for Limit {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Limit".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"type": "integer", "minimum": 1, "maximum": Limit::MAX.0})
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_have_each_item_once_and_in_order() {
        let mut paging = Paging {
            cursor: None,
            limit: Limit::near(2),
        };
        let mut pages = Vec::new();
        loop {
            let page = Page::of(vec![4, 1, 3, 2], &paging, |n| *n).unwrap();
            assert_eq!(page.total, Some(4));
            pages.push(page.items);
            paging.cursor = page.next;
            if paging.cursor.is_none() {
                break;
            }
        }
        assert_eq!(pages, [[1, 2], [3, 4]]);
    }

    #[test]
    fn a_cursor_of_another_list_is_refused() {
        for cursor in [Cursor::of(&"text"), Cursor("%".into()), Cursor(String::new())] {
            assert_eq!(cursor.key::<u32>().unwrap_err().field.as_deref(), Some("cursor"));
        }
    }
}
