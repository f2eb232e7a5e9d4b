//! Finds keys by the beginning of their data id, in a range of the table.

use std::ops::ControlFlow;

use rollcall_core::{ConfigurationKey, NameRange};

use super::Table;

impl Table {
    /// The keys with a formal release in the namespace and group of `prefix`, whose data id begins with that of `prefix`. The
    /// group may be a reserved one.
    pub fn keys_with_prefix(&self, prefix: &ConfigurationKey) -> Vec<ConfigurationKey> {
        let range = NameRange {
            namespace: Some(prefix.namespace()),
            group: Some(prefix.group()),
            prefix: prefix.data_id(),
        };
        let mut found = Vec::new();
        self.scan_in(
            &|all| all.of_group(prefix.group()),
            range,
            None,
            &mut |key, releases| {
                found.extend(releases.formal().map(|_| key.clone()));
                ControlFlow::Continue(())
            },
        );
        found
    }
}

#[cfg(test)]
mod tests {
    use rollcall_consensus::parts::configurations::{Attributes, Author, Change, Release, ReleaseKey};

    use super::*;
    use crate::draft::store_key;

    #[test]
    fn the_range_of_each_prefix_has_what_a_scan_finds() {
        let (table, mut keys) = (Table::default(), Vec::<ConfigurationKey>::new());
        for namespace in ["a", "a-b", "b"] {
            for group in ["g", "g1", "~prompts", "~prompts-1"] {
                let names = ["a", "a-b:1", "a1:1", "a:", "a:1", "a:1.1", "a:2", "ab:1", "b:1"];
                keys.extend(names.map(|name| ConfigurationKey::new(namespace, group, name)));
            }
        }
        for (key, id) in keys.iter().zip(1_u64..).filter(|(_, id)| !id.is_multiple_of(5)) {
            table.apply_changes(
                [Change::Release {
                    key: store_key(key),
                    which: ReleaseKey::Formal,
                    now: Some(Box::new(Release {
                        id,
                        version: id,
                        md5: [0; 16],
                        size: 1,
                        created: 0,
                        modified: 0,
                        author: Author::default(),
                        attributes: Attributes::default(),
                        audience: None,
                    })),
                }]
                .iter(),
            );
        }
        for prefix in &keys {
            let all = table.in_group(Some(prefix.namespace()), prefix.group());
            let mut scanned = Vec::from_iter(all.into_iter().map(|(key, _)| key));
            scanned.retain(|key| key.data_id().starts_with(prefix.data_id()));
            assert_eq!(table.keys_with_prefix(prefix), scanned, "{prefix}");
        }
    }
}
