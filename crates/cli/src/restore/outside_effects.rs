//! Keeps a copy of a cluster from calling the webhooks of the original, and says what a restore has set in motion.

use rollcall_domain::backup::item::Item;
use rollcall_domain::backup::outside_effects::OutsideEffects;
use rollcall_platform::printable::Printable;

/// Disables the webhook in a line of a backup, if it has one. The node never sees it enabled, whatever its release.
pub(super) fn disable_webhook(line: Vec<u8>) -> serde_json::Result<Vec<u8>> {
    let Item::Webhook(mut webhook) = Item::from_line(&line)? else {
        return Ok(line);
    };
    webhook.enabled = false;
    serde_json::to_vec(&Item::Webhook(webhook))
}

/// The lines for the report of a restore.
pub(super) fn report(effects: &OutsideEffects, disables_webhooks: bool) -> String {
    let names = Printable(effects.webhooks.join(", "));
    let mut report = match disables_webhooks {
        _ if effects.webhooks.is_empty() => String::new(),
        true => format!("webhooks left off: {names}. `rollcall webhooks enable NAME` switches one on\n"),
        false => format!(
            "webhooks switched on: {names}. If this cluster is a copy, run `rollcall webhooks disable NAME` now, and next time \
             restore with --disable-webhooks\n"
        ),
    };
    if disables_webhooks && effects.has_health_checks {
        report += "health checks can still reach the addresses in the backup, unless health_check_networks excludes them\n";
    }
    report
}
