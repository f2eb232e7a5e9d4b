//! Registrations and heartbeats that a member has refused.

#[cfg(test)]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Name, Time};

/// The last refusal of one sender's requests about one instance. Names and address are as they were sent.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct RefusalInfo {
    /// The service.
    pub service: Name,
    /// The IP address or host name of the instance; of a batch, that of the first one. Null if the request had none.
    pub ip: Option<String>,
    /// Its port.
    pub port: Option<u16>,
    /// What was refused.
    pub request: RefusedRequest,
    /// The IP address from which the request came.
    pub from: String,
    /// The account of the sender, as `user NAME` or `token NAME`. Only for callers who may read the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<String>,
    /// True when the sender had no valid login, or no right.
    pub denied: bool,
    /// The reason, in English.
    pub reason: String,
    /// The member that has refused it.
    pub node: String,
    /// When it was refused last.
    pub time: Time,
    /// When it was refused first, since the last pause of a minute.
    pub first_time: Time,
    /// The number of refusals since `firstTime`.
    pub repetitions: u32,
}

/// A kind of request that keeps an instance from being listed when it is refused.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum RefusedRequest {
    /// A registration.
    Registration,
    /// A heartbeat.
    Heartbeat,
    /// A kind of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}
