//! Makes one page from the parts that members have of a list.

use rollcall_api_types::{ColdSort, Cursor, Limit, Page};
use serde::{Deserialize, Serialize};

use crate::request::member_questions::Answers;

/// The items of one member that follow a cursor.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Part<T, K> {
    pub(super) items: Vec<T>,
    /// The key up to which `items` is complete; `None` when the member has no more.
    pub(super) cut: Option<K>,
    /// The number of its items on all pages, if it is known.
    pub(super) total: Option<usize>,
}

/// The first items of all parts. The page ends at the first cut, because that member may have items right after it.
pub(super) fn merge<T, K: Ord + Serialize>(
    parts: Answers<Part<T, K>>,
    limit: Limit,
    is_first: bool,
    key: impl Fn(&T) -> K,
) -> Page<T> {
    let (mut items, mut cuts, mut total) = (Vec::new(), Vec::new(), Some(0));
    for (_, part) in parts.answers {
        items.extend(part.items);
        cuts.extend(part.cut);
        total = total.zip(part.total).map(|(sum, more)| sum + more);
    }
    let cut = cuts.into_iter().min();
    items.retain(|item| cut.as_ref().is_none_or(|cut| key(item) <= *cut));
    items.cold_sort_by_key(&key);
    let page = Page::first(items, limit, key);
    let next = page.next.or_else(|| cut.as_ref().map(Cursor::of));
    Page {
        total: total.or((is_first && next.is_none()).then_some(page.items.len())),
        items: page.items,
        next,
        missing: parts.missing,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn merged(parts: [(&[u8], Option<u8>); 2], limit: usize) -> (Vec<u8>, Option<u8>) {
        let part = |(items, cut): (&[u8], _)| {
            let items = items.to_vec();
            (
                "member".into(),
                Part {
                    items,
                    cut,
                    total: None,
                },
            )
        };
        let parts = Answers {
            answers: parts.map(part).into(),
            missing: Vec::new(),
        };
        let page = merge(parts, Limit::near(limit), true, |item| *item);
        (page.items, page.next.map(|next| next.key().unwrap()))
    }

    #[test]
    fn a_page_skips_nothing_that_a_member_has_not_sent() {
        assert_eq!(
            merged([(&[1, 2], Some(3)), (&[5, 6], None)], 9),
            (vec![1, 2], Some(3))
        );
        assert_eq!(merged([(&[], Some(4)), (&[5], Some(5))], 9), (vec![], Some(4)));
        assert_eq!(
            merged([(&[1, 4], None), (&[2, 3], None)], 3),
            (vec![1, 2, 3], Some(3))
        );
        assert_eq!(
            merged([(&[1, 4], None), (&[2, 3], None)], 4),
            (vec![1, 2, 3, 4], None)
        );
    }
}
