//! The access log.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::page::MissingMember;
use crate::scalars::Time;

/// Which requests the nodes log: the value of the switch `accessLog`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum AccessLogLevel {
    /// None.
    #[default]
    Off,
    /// Reads of configurations.
    Configurations,
    /// All but successful heartbeats.
    All,
}

impl AccessLogLevel {
    /// All levels, in the order of their declaration.
    pub const ALL: [Self; 3] = [Self::Off, Self::Configurations, Self::All];

    /// The value of the switch.
    pub fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::Configurations => "configurations",
            Self::All => "all",
        }
    }

    /// The level with this name, in any case.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|level| level.name().eq_ignore_ascii_case(name))
    }
}

/// Which lines of the access log count.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct AccessLogQuery {
    /// Only lines of this caller, such as `token ci` or `ci`.
    pub who: Option<String>,
    /// Only lines that contain this text, such as a data id or an address.
    pub text: Option<String>,
    /// Only lines from this time on.
    pub since: Option<Time>,
    /// Only lines up to this time.
    pub until: Option<Time>,
}

/// A line of the access log, without time, node and duration.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct LoggedRequest {
    /// Such as `user alice`, `token ci` or `anonymous`.
    pub who: String,
    /// The address that the request has come from.
    pub from: String,
    /// Name and version of the client; over HTTP its `User-Agent`. May be empty.
    pub sdk: String,
    /// The application that a gRPC client names; else empty.
    pub application: String,
    /// The method and the route, or the type of a gRPC request.
    pub call: String,
    /// What the request is about; may be empty.
    pub subject: String,
    /// The HTTP status, or the error code of Nacos where a failure has the status 200, as in gRPC.
    pub status: i32,
}

/// The lines of one request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct RepeatedRequest {
    /// What they have in common.
    #[serde(flatten)]
    pub request: LoggedRequest,
    /// Their number.
    pub count: u64,
    /// The time of the first one.
    pub first: Time,
    /// The time of the last one.
    pub last: Time,
}

/// How much of the requests to one member a summary covers.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct AccessLogCoverage {
    /// The member.
    pub node: String,
    /// The time of its oldest line; null if it has none.
    pub oldest: Option<Time>,
    /// Why later requests may be missing, for people.
    pub gaps: Vec<String>,
}

/// The access logs of all members, summed up.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct AccessLogSummary {
    /// What is logged now.
    pub level: AccessLogLevel,
    /// The different requests, the most recent one last.
    pub requests: Vec<RepeatedRequest>,
    /// The members that have responded.
    pub members: Vec<AccessLogCoverage>,
    /// The others.
    pub missing: Vec<MissingMember>,
}
