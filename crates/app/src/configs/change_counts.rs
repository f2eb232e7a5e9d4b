//! Finds the configurations that change most, for the dashboards of Nacos.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use parking_lot::Mutex;
use rollcall_api_types::ColdSort;
use rollcall_core::metrics::Value;
use rollcall_core::{ConfigurationKey, Metrics};
use smol_str::format_smolstr;

/// Number of configurations in the metric, as in Nacos.
const SHOWN: usize = 10;
/// Largest number of configurations that are counted. Then the half that has changed least is forgotten.
const COUNTED: usize = 1024;

/// The number of changes of each configuration since the process started.
#[derive(Debug, Default)]
pub(super) struct ChangeCounts(Mutex<BTreeMap<ConfigurationKey, u64>>);

impl ChangeCounts {
    pub(super) fn note(&self, key: &ConfigurationKey) {
        let mut counts = self.0.lock();
        if counts.len() >= COUNTED && !counts.contains_key(key) {
            *counts = busiest(&counts, COUNTED / 2).into_iter().collect();
        }
        *counts.entry(key.clone()).or_default() += 1;
    }

    pub(super) fn metrics(&self, out: &mut Metrics) {
        let shown = busiest(&self.0.lock(), SHOWN);
        out.labelled(
            "config_change_count",
            "Changes of the configurations that change most",
            "config",
            shown.into_iter().map(|(key, n)| {
                let name = format_smolstr!("{}@{}@{}", key.namespace(), key.group(), key.data_id());
                (name, Value::Gauge(n as f64))
            }),
        );
    }
}

fn busiest(counts: &BTreeMap<ConfigurationKey, u64>, most: usize) -> Vec<(ConfigurationKey, u64)> {
    let mut all: Vec<_> = counts.iter().collect();
    all.cold_sort_by_key(|(_, n)| Reverse(**n));
    all.into_iter()
        .take(most)
        .map(|(key, n)| (key.clone(), *n))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_single_changes_take_bounded_memory_and_hide_no_busy_configuration() {
        let (counts, busy) = (ChangeCounts::default(), ConfigurationKey::new("", "g", "z"));
        counts.note(&busy);
        counts.note(&busy);
        for n in 0..5 * COUNTED {
            counts.note(&ConfigurationKey::new("", "g", &n.to_string()));
        }
        let counts = counts.0.lock();
        assert!(counts.len() <= COUNTED);
        assert_eq!(busiest(&counts, 1), [(busy, 2)]);
    }
}
