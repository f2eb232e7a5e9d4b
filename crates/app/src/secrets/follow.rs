//! Keeps the vault in step with the store. Each release is prepared before the table shows it, so no client ever meets a content
//! without its secrets, or a listener an unknown MD5.

use std::collections::BTreeSet;

use rollcall_consensus::parts::configurations::Change as ConfigurationChange;
use rollcall_consensus::{Change, Update};
use rollcall_core::ConfigurationKey;
use rollcall_domain::configs::draft::table_key;
use rollcall_node::{Node, Turn};
use tracing::warn;

use crate::configs::Configurations;

/// What is left to do when the table has taken the update.
#[derive(Default)]
pub(crate) struct Aftermath {
    touched: BTreeSet<ConfigurationKey>,
    /// A release of these has not changed, and can be served now.
    completed: BTreeSet<ConfigurationKey>,
}

/// Call this before the table takes an update.
pub(crate) async fn prepare(configurations: &Configurations, update: &Update) -> Aftermath {
    let vault = configurations.vault();
    let mut after = Aftermath::default();
    let mut new_releases = Vec::new();
    match update {
        Update::Anew => vault.begin_anew(),
        Update::Changes(changes) => {
            for change in changes {
                if let Change::Secret(change) = change {
                    after.touched.insert(vault.take(change));
                }
            }
            if !vault.has_any() || vault.is_reloading() {
                return Aftermath::default();
            }
            for change in changes {
                if let Change::Configuration(ConfigurationChange::Release { key, now, .. }) = change
                    && let key = table_key(key)
                    && vault.has_secrets(&key)
                {
                    new_releases.extend(now.as_ref().map(|release| (key.clone(), release.version)));
                    after.touched.insert(key);
                }
            }
        }
        Update::Complete => after.touched.extend(vault.carry_over()),
    }
    for key in &after.touched {
        let releases = configurations.table().coming_releases(key);
        for version in Vec::from_iter(releases.all().map(|release| release.version)) {
            if prepare_release(configurations, key, version).await {
                after.completed.insert(key.clone());
            }
        }
    }
    for (key, version) in new_releases {
        prepare_release(configurations, &key, version).await;
    }
    if *update == Update::Complete {
        vault.complete();
    }
    after
}

/// Returns true when the release has got its values now.
async fn prepare_release(configurations: &Configurations, key: &ConfigurationKey, version: u64) -> bool {
    let vault = configurations.vault();
    if !vault.awaits(key, version) {
        return false;
    }
    match configurations.texts().read(version).await {
        Ok(content) => content.is_some_and(|content| vault.prepare(key, version, &content)),
        Err(error) => {
            warn!(configuration = %key, %error, "a content with secrets cannot be read; the next query tries again");
            false
        }
    }
}

impl Aftermath {
    pub(crate) fn finish(self, configurations: &Configurations, node: &Node, turn: &mut Turn<'_>) {
        for key in self.touched {
            configurations
                .vault()
                .retain(&key, &configurations.table().releases(&key));
        }
        for key in self.completed {
            node.configurations.changed(&key, turn);
        }
    }
}
