//! Keeps the vault in step with the store. Each release is prepared before the table shows it, so no client ever meets a content
//! without its secrets, or a listener an unknown MD5.

use std::collections::BTreeSet;

use rollcall_configs::draft::table_key;
use rollcall_configs::secrets::escaped_kind;
use rollcall_consensus::parts::configurations::{Change as ConfigurationChange, Release};
use rollcall_consensus::{Change, Update};
use rollcall_core::ConfigurationKey;
use rollcall_node::{Node, Turn};
use tracing::warn;

use crate::configs::Configurations;

/// What is left to do when the table has taken the update.
#[derive(Default)]
pub(crate) struct Aftermath {
    touched: BTreeSet<ConfigurationKey>,
    /// A release of these has the same stored content, and can be served now, or is escaped in another way.
    completed: BTreeSet<ConfigurationKey>,
}

/// Call this before the table takes an update.
pub(crate) async fn prepare(configurations: &Configurations, update: &Update) -> Aftermath {
    let vault = configurations.vault();
    let mut after = Aftermath::default();
    let mut new_releases = Vec::new();
    match update {
        Update::Reload => vault.begin_reload(),
        Update::Changes(changes) => {
            for change in changes {
                if let Change::Secret(change) = change {
                    after.touched.insert(vault.apply_change(change));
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
                    new_releases.extend(now.as_ref().map(|release| (key.clone(), release)));
                    after.touched.insert(key);
                }
            }
        }
        Update::Complete => after.touched.extend(vault.carry_over()),
    }
    for key in &after.touched {
        let releases = configurations.table().coming_releases(key);
        for release in Vec::from_iter(releases.all()) {
            if prepare_release(configurations, key, release).await {
                after.completed.insert(key.clone());
            }
        }
    }
    for (key, release) in new_releases {
        if prepare_release(configurations, &key, release).await && is_retyped(configurations, &key, release) {
            after.completed.insert(key);
        }
    }
    if *update == Update::Complete {
        vault.complete();
    }
    after
}

/// True when a present release has the content of this one, with the escapes of another type. The table sees no change in that.
fn is_retyped(configurations: &Configurations, key: &ConfigurationKey, release: &Release) -> bool {
    let kind = escaped_kind(key.data_id(), release.attributes.kind.as_deref());
    let releases = configurations.table().releases(key);
    releases.all().any(|present| {
        present.md5 == release.md5 && escaped_kind(key.data_id(), present.attributes.kind.as_deref()) != kind
    })
}

/// Returns true when the release has got its values now.
async fn prepare_release(configurations: &Configurations, key: &ConfigurationKey, release: &Release) -> bool {
    let vault = configurations.vault();
    if !vault.awaits(key, release.version) {
        return false;
    }
    match configurations.texts.read(release.version).await {
        Ok(content) => content.is_some_and(|content| vault.prepare(key, release, &content)),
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
