//! One page of a list in another order than that of its table. It takes a whole scan, but only the memory of a page.

use std::collections::BTreeMap;

use rollcall_api_types::{ApiError, Name, Page, Paging, Sort};

/// The time if it counts, the name in lower case, and then name, group and namespace.
type Rank = (u64, String, [String; 3]);

/// Keeps the items that belong on the page, of all that it is offered.
pub(crate) struct SortedPage<T> {
    sort: Sort,
    paging: Paging,
    after: Option<Rank>,
    /// One more than the page has, which shows that the list goes on.
    first: BTreeMap<Rank, T>,
    total: usize,
}

impl<T> SortedPage<T> {
    pub(crate) fn new(sort: Sort, paging: &Paging) -> Result<Self, ApiError> {
        Ok(SortedPage {
            sort,
            paging: paging.clone(),
            after: paging.after()?,
            first: BTreeMap::new(),
            total: 0,
        })
    }

    /// `changed` is the time of the item's last change, in milliseconds.
    pub(crate) fn offer(&mut self, name: Name, changed: u64, item: T) {
        let time = match self.sort {
            Sort::Name | Sort::NameDescending => 0,
            Sort::Changed => changed,
            Sort::ChangedDescending => u64::MAX - changed,
        };
        let rank = (
            time,
            name.name.to_lowercase(),
            [name.name, name.group, name.namespace],
        );
        let is_reversed = self.sort == Sort::NameDescending;
        self.total += 1;
        let follows = |after: &Rank| if is_reversed { rank < *after } else { rank > *after };
        if self.after.as_ref().is_none_or(follows) {
            self.first.insert(rank, item);
        }
        if self.first.len() > self.paging.limit.get() + 1 {
            match is_reversed {
                true => self.first.pop_first(),
                false => self.first.pop_last(),
            };
        }
    }

    pub(crate) fn finish(self) -> Page<T> {
        let mut ranked: Vec<_> = self.first.into_iter().collect();
        if self.sort == Sort::NameDescending {
            ranked.reverse();
        }
        let page = Page::first(ranked, self.paging.limit, |(rank, _)| rank.clone());
        Page {
            total: Some(self.total),
            ..page.map(|(_, item)| item)
        }
    }
}
