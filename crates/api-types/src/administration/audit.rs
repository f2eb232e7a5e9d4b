//! The audit log, and backups.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::page::Paging;
use crate::scalars::Time;

/// Which entries of the audit log are wanted.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AuditQuery {
    /// Only entries about this namespace, or about its services and configurations.
    pub namespace: Option<String>,
    /// Only entries that contain this text.
    pub text: Option<String>,
    /// Only entries of this caller, such as `user alice` or `alice`.
    pub who: Option<String>,
    /// Only entries that have ended so.
    pub verdict: Option<AuditVerdict>,
    /// Only entries from this time on.
    pub since: Option<Time>,
    /// Only entries up to this time.
    pub until: Option<Time>,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// A change, a login or a refusal. It has no secret, and no text of a configuration.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct AuditEntry {
    /// When the call has ended.
    pub time: Time,
    /// The node that was asked.
    pub node: String,
    /// The caller, such as `user alice`, `token ci`, `operator.token` or `anonymous`.
    pub who: String,
    /// The address of the caller.
    pub from: Option<String>,
    /// The method and the path, or the type of a gRPC request.
    pub call: String,
    /// What the call is about.
    pub subject: String,
    /// How the call has ended.
    pub verdict: AuditVerdict,
    /// Why it has failed or was refused; else empty.
    pub reason: String,
    /// The parameters of a change.
    pub parameters: BTreeMap<String, String>,
    /// What has changed.
    pub changes: Vec<AuditChange>,
    /// Above 0 for an entry that counts how often an earlier one has happened again.
    pub repetitions: u64,
}

/// How a call has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum AuditVerdict {
    /// The caller went away before the response. The change may have taken effect.
    Unknown,
    /// With success.
    Done,
    /// With an error.
    Failed,
    /// The caller had no right.
    Refused,
    /// The caller had no right, and was served because `auth` is `warn`.
    WouldRefuse,
}

/// Something before and after a change.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct AuditChange {
    /// Before; null if it did not exist.
    pub before: Value,
    /// After; null if it is removed.
    pub after: Value,
}

/// What a backup has of users.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackupQuery {
    /// False leaves out users and permissions.
    pub with_users: Option<bool>,
    /// False leaves out passwords, machine tokens, signing keys, sites and webhooks. Then nobody can log in after a restore.
    pub with_hashes: Option<bool>,
}
