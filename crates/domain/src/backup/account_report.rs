//! What a restore does to users and machine tokens. The node works it out, and the command line prints it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// The effect of some lines of a backup on the accounts of a cluster.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AccountReport {
    /// The users who are added, are unlocked, gain a role, or get another password.
    pub users: BTreeSet<SmolStr>,
    /// The machine tokens that are added or replaced.
    pub machine_tokens: BTreeSet<SmolStr>,
    /// The users whose earlier tokens are refused afterwards.
    pub logged_out: BTreeSet<SmolStr>,
    /// True when added accounts get their saved times.
    pub keeps_times: bool,
}

impl AccountReport {
    /// Adds the report about further lines.
    pub fn merge(&mut self, other: AccountReport) {
        self.users.extend(other.users);
        self.machine_tokens.extend(other.machine_tokens);
        self.logged_out.extend(other.logged_out);
        self.keeps_times |= other.keeps_times;
    }
}
