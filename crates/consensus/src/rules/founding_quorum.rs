//! A list that may be incomplete is no base for founding at once: how many empty nodes may found a store.

use std::time::Duration;

use crate::listed::Listed;

/// Time after its start for which an empty node counts on more members than its list has. Name servers commonly keep an
/// answer for 30 s.
pub(crate) const LIST_WAIT: Duration = Duration::from_secs(30);

/// The number of members of which a majority must be here to found a store. `age` is the time since the start of the node.
pub(crate) fn n_members(listed: &Listed, expected: Option<usize>, age: Duration) -> usize {
    let assumed = if !listed.is_binding && age < LIST_WAIT {
        2
    } else {
        1
    };
    listed.members.len().max(expected.unwrap_or(assumed))
}

/// True while the list is too short for that majority, and may still grow in time.
pub(crate) fn awaits_list(listed: &Listed, expected: Option<usize>, age: Duration) -> bool {
    age < LIST_WAIT && listed.members.len() * 2 <= n_members(listed, expected, age)
}
