//! Finds the services that somebody may mean by a name that finds nothing.

use std::time::Duration;

use rollcall_api_types::Name;
use rollcall_node::Node;
use rollcall_node::rights::Scope;
use tokio::time::Instant;

use crate::naming::filters::ServiceFilter;
use crate::request::names;

/// Largest number of services that are named.
const MOST: usize = 5;

/// Time after which the search ends with what it has. It is only for a hint.
const SEARCH_TIME: Duration = Duration::from_millis(100);

/// Number of letters below which a name is part of too many others, or one slip away from them.
const SHORTEST: usize = 4;

/// Number of letters from which a name may have two slips.
const LONG: usize = 8;

/// The services with instances that `scope` shows and whose names are like `name`, the likeliest first. Leaves out
/// those in `except`.
pub(crate) fn find(node: &Node, scope: &Scope, name: &str, except: &[Name]) -> Vec<Name> {
    let (wanted, all, deadline) = (
        letters(name),
        ServiceFilter::default(),
        Instant::now() + SEARCH_TIME,
    );
    let mut found = Vec::new();
    for key in all
        .walk(node, scope, "")
        .take_while(|_| Instant::now() < deadline)
    {
        let has_instance = || {
            let service = node.registry().service(&key);
            service.is_some_and(|service| service.status().rows.total() > 0)
        };
        if let Some(distance) = distance(&wanted, &letters(key.name())).filter(|_| has_instance()) {
            found.push((key.name() != name, distance, key));
        }
    }
    found.sort_unstable();
    found
        .iter()
        .map(|(.., key)| names::name_of(key))
        .filter(|name| !except.contains(name))
        .take(MOST)
        .collect()
}

/// A name without case and punctuation.
fn letters(name: &str) -> String {
    let letters = name.chars().filter(|c| c.is_alphanumeric());
    letters.flat_map(char::to_lowercase).collect()
}

/// The number of slips between two names, or one more than the most if one is part of the other. `None` for unlike names.
fn distance(wanted: &str, other: &str) -> Option<usize> {
    let n_slips = match wanted.len().min(other.len()) {
        ..SHORTEST => return (wanted == other).then_some(0),
        SHORTEST..LONG => 1,
        LONG.. => 2,
    };
    let slips = (wanted.len().abs_diff(other.len()) <= n_slips).then(|| strsim::osa_distance(wanted, other));
    let is_part = || wanted.contains(other) || other.contains(wanted);
    slips
        .filter(|slips| *slips <= n_slips)
        .or_else(|| is_part().then_some(3))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn case_punctuation_slips_and_parts_make_names_alike() {
        for (wanted, other, expected) in [
            ("Order_Service", "order-service", Some(0)),
            ("ordres", "orders", Some(1)),
            ("inventroyy", "inventory", Some(2)),
            ("order", "order-service", Some(3)),
            ("orders", "others", None),
            ("db", "dc", None),
            ("api", "api-gateway", None),
        ] {
            assert_eq!(distance(&letters(wanted), &letters(other)), expected, "{wanted}");
        }
    }
}
