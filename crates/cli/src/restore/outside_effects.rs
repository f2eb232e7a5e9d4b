//! Keeps a copy of a cluster from calling the webhooks of the original, and says what a restore has set in motion.

use std::collections::BTreeSet;

use rollcall_platform::printable::Printable;
use rollcall_transfer::backup::guarded_items::GuardedItems;
use rollcall_transfer::backup::item::Item;
use rollcall_transfer::backup::restore_report::RestoreReport;
use rollcall_transfer::backup::webhook_item::WebhookItem;
use smol_str::SmolStr;

/// What becomes of the enabled webhooks of a backup.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Webhooks {
    /// The node disables them, and reports that until an administrator decides.
    Held,
    Enabled,
    /// The node never sees them enabled.
    Disabled,
}

impl Webhooks {
    /// The items to send.
    pub(super) fn items(self, saved: &GuardedItems) -> Vec<Item> {
        let item = |webhook: &WebhookItem| WebhookItem {
            enabled: webhook.enabled && self != Webhooks::Disabled,
            ..webhook.clone()
        };
        saved.webhooks.iter().map(item).map(Item::Webhook).collect()
    }

    /// The lines for the report of a restore.
    pub(super) fn report(self, saved: &GuardedItems, done: &RestoreReport) -> String {
        let enabled = saved.webhooks.iter().filter(|webhook| webhook.enabled);
        let enabled = enabled.map(|webhook| SmolStr::new(&webhook.name)).collect();
        let off = |names| {
            line(
                "left off",
                names,
                "`rollcall webhooks enable NAME` switches one on",
            )
        };
        let mut report = match self {
            Webhooks::Held => {
                let advice = "The cluster has its own of these names; --enable-webhooks replaces them";
                off(&done.held_webhooks) + &line("left alone", &done.kept_webhooks, advice)
            }
            Webhooks::Enabled => line("switched on", &enabled, "They send from now on"),
            Webhooks::Disabled => off(&enabled),
        };
        if self != Webhooks::Enabled && saved.has_health_checks {
            report += "health checks reach the addresses in the backup, unless health_check_networks excludes them\n";
        }
        report
    }
}

fn line(state: &str, names: &BTreeSet<SmolStr>, advice: &str) -> String {
    if names.is_empty() {
        return String::new();
    }
    let names: Vec<&str> = names.iter().map(SmolStr::as_str).collect();
    format!("webhooks {state}: {}. {advice}\n", Printable(names.join(", ")))
}
