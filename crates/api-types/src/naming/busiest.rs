//! The callers that send the most requests.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Paging, Time};

/// Order and filters of the list of the busiest callers.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct BusiestQuery {
    /// The order; by default by requests.
    pub by: Option<CallerOrder>,
    /// Only callers whose `ip` or `clientIp` is this address, or in this network.
    pub ip: Option<String>,
    /// Only callers of the application with this name.
    pub application: Option<String>,
    /// Only the requests to this member.
    pub node: Option<String>,
    /// Only callers whose address, user, application, SDK, or usual subject or client contains this text, in any case.
    pub text: Option<String>,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// Which callers come first.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum CallerOrder {
    /// Those with the most requests.
    Requests,
    /// Those with the most errors. Callers without any are left out.
    Errors,
}

/// What tells callers apart.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct CallerIdentity {
    /// The address that the requests come from.
    pub ip: String,
    /// The address that a gRPC client gives for itself, if that is another. Nothing proves it.
    pub client_ip: Option<String>,
    /// Such as `user alice`, `token ci` or `anonymous`. With logins, only for callers who may read the audit log.
    pub who: Option<String>,
    /// The application that a gRPC client names.
    pub application: Option<String>,
    /// Name and version of the client; over HTTP its `User-Agent`.
    pub sdk: Option<String>,
}

/// A caller with its requests of the last five minutes. Among thousands of callers, low counts may be too low.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct BusyCaller {
    /// The caller.
    #[serde(flatten)]
    pub identity: CallerIdentity,
    /// The number of its requests.
    pub requests: u64,
    /// The number of those that have failed or were refused.
    pub errors: u64,
    /// The HTTP status or the code of Nacos of its last error, at the first of `nodes` that has one.
    pub last_error: Option<i32>,
    /// Its last request.
    pub active_at: Time,
    /// What it asks.
    pub usual: UsualRequest,
    /// The members that it calls, the most used one first.
    pub nodes: Vec<String>,
}

/// The request that has lately made up most of a caller's, or else a recent one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct UsualRequest {
    /// The method and the route, or the type of a gRPC request.
    pub call: String,
    /// What it is about; may be empty.
    pub subject: String,
    /// The id of the gRPC connection that sends it, as in `clients`.
    pub client: Option<String>,
}
