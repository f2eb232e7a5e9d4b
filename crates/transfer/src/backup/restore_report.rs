//! What a restore does to credentials and webhooks. The node works it out, and the command line prints it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// The effect of some lines of a backup on a cluster.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RestoreReport {
    /// The users who are added, are unlocked, gain a role, or get another password.
    pub users: BTreeSet<SmolStr>,
    /// The machine tokens that are added or replaced.
    pub machine_tokens: BTreeSet<SmolStr>,
    /// The users whose earlier tokens are refused afterwards.
    pub logged_out: BTreeSet<SmolStr>,
    /// True when the cluster is being rebuilt, so that accounts get their saved times.
    pub keeps_times: bool,
    /// True when the cluster has an account or a signing key of the lines. Then it may lack the others because somebody has
    /// revoked them.
    pub shares_credentials: bool,
    /// The enabled webhooks that send nothing until an administrator enables them.
    pub held_webhooks: BTreeSet<SmolStr>,
    /// The enabled webhooks that are not written, because the cluster has its own of these names.
    pub kept_webhooks: BTreeSet<SmolStr>,
    /// The instances that are not written, because they have no address.
    pub skipped_instances: BTreeSet<SmolStr>,
    /// The versions of secrets that the lines have or name, and that are destroyed in the cluster.
    pub destroyed_secrets: BTreeSet<SmolStr>,
    /// The places of those lines in their request, from 0. A merged report has none.
    pub lines_of_destroyed_secrets: Vec<u64>,
    /// True when the store has noted the end of the restore, so that its backups may replace the file.
    pub is_noted: bool,
}

impl RestoreReport {
    /// Adds the report about further lines.
    pub fn merge(&mut self, other: RestoreReport) {
        self.users.extend(other.users);
        self.machine_tokens.extend(other.machine_tokens);
        self.logged_out.extend(other.logged_out);
        self.keeps_times |= other.keeps_times;
        self.shares_credentials |= other.shares_credentials;
        self.held_webhooks.extend(other.held_webhooks);
        self.kept_webhooks.extend(other.kept_webhooks);
        self.skipped_instances.extend(other.skipped_instances);
        self.destroyed_secrets.extend(other.destroyed_secrets);
        self.is_noted |= other.is_noted;
    }
}
