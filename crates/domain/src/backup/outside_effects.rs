//! The items of a backup that make a cluster send requests to other systems, once they are restored.

use crate::backup::item::Item;

/// What the lines of a backup set in motion.
#[derive(Debug, Default)]
pub struct OutsideEffects {
    /// The names of the enabled webhooks.
    pub webhooks: Vec<String>,
    /// True when there are items whose addresses a node may probe.
    pub has_health_checks: bool,
}

impl OutsideEffects {
    pub(super) fn take(&mut self, item: &Item) {
        match item {
            Item::Webhook(webhook) => self
                .webhooks
                .extend(webhook.enabled.then(|| webhook.name.clone())),
            Item::Instance(_) | Item::Rollout(_) => self.has_health_checks = true,
            // No wildcard: a new kind must be placed.
            Item::Configuration(_)
            | Item::Namespace(_)
            | Item::Service(_)
            | Item::Cluster(_)
            | Item::Override(_)
            | Item::Quarantine(_)
            | Item::NamespaceGuard(_)
            | Item::ServiceGuard(_)
            | Item::Switch(_)
            | Item::Access(_)
            | Item::Rule(_)
            | Item::Proposal(_)
            | Item::Baseline(_)
            | Item::Fallback(_)
            | Item::Secret(_) => {}
        }
    }
}
