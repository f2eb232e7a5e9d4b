//! The rows of all areas, by path.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::row::Row;
use crate::{
    administration, ai, bridge, configurations, events, fallbacks, naming, review, rollouts, secrets,
    site_polls, sites, webhooks,
};

static TABLE: LazyLock<BTreeMap<&'static str, Vec<Row>>> = LazyLock::new(|| {
    let areas = [
        naming::rows(),
        fallbacks::rows(),
        sites::rows(),
        site_polls::rows(),
        ai::rows(),
        super::artifacts::rows(),
        events::rows(),
        configurations::rows(),
        super::changes::rows(),
        review::rows(),
        administration::rows(),
        bridge::rows(),
        rollouts::rows(),
        secrets::rows(),
        webhooks::rows(),
    ];
    let mut table: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for row in areas.into_iter().flatten() {
        table.entry(row.declaration.path).or_default().push(row);
    }
    table
});

/// The rows of a path, one for each method.
pub(super) fn rows_of(path: &str) -> &'static [Row] {
    TABLE.get(path).map_or(&[], Vec::as_slice)
}

/// All rows.
#[cfg(test)]
pub(crate) fn all() -> impl Iterator<Item = &'static Row> {
    TABLE.values().flatten()
}
