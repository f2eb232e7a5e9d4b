//! The arguments of `rollcall restore`.

use clap::{Args, ValueHint};

use super::outside_effects::Webhooks;

/// Brings the data of a backup back to an empty cluster
#[derive(Args)]
pub(crate) struct Restore {
    /// the backup, also packed with gzip; - for standard input
    #[arg(value_hint = ValueHint::FilePath)]
    pub(super) file: String,
    /// into a cluster with data: replace what the backup has, except credentials
    #[arg(long)]
    pub(super) merge: bool,
    /// also replace accounts, keys and sites; revoked rights and secrets return
    #[arg(long)]
    pub(super) with_credentials: bool,
    /// for a cluster that replaces the saved one: let its webhooks send at once
    #[arg(long)]
    enable_webhooks: bool,
    /// for a copy: disable all webhooks, without a problem in `status`
    #[arg(long, conflicts_with = "enable_webhooks")]
    disable_webhooks: bool,
}

impl Restore {
    pub(super) fn webhooks(&self) -> Webhooks {
        match (self.enable_webhooks, self.disable_webhooks) {
            (true, _) => Webhooks::Enabled,
            (_, true) => Webhooks::Disabled,
            _ => Webhooks::Held,
        }
    }
}
