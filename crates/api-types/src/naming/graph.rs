//! Who subscribes to whom.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{MissingMember, Name};

/// Which part of the graph is wanted.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct GraphQuery {
    /// Without `name`: only subscriptions to services of this namespace. With it: the namespace of that service, by
    /// default `public`.
    pub namespace: Option<String>,
    /// The group of that service; by default `DEFAULT_GROUP`.
    pub group: Option<String>,
    /// Only the callers of this service, and what it calls.
    pub name: Option<String>,
    /// How far to follow callers and called services from there; by default 2.
    #[schemars(range(min = 1, max = 5))]
    pub hops: Option<u8>,
}

/// Who subscribes to whom.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct Graph {
    /// At most 5,000 edges. Those nearest to the named service come first.
    pub edges: Vec<GraphEdge>,
    /// True when edges are left out.
    pub truncated: bool,
    /// The members whose subscriptions are missing.
    pub missing: Vec<MissingMember>,
}

/// The subscriptions of one caller to one service.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct GraphEdge {
    /// Who subscribes.
    pub from: GraphCaller,
    /// The service.
    pub to: Name,
    /// The number of clients.
    pub count: usize,
    /// How the caller is known.
    pub basis: GraphBasis,
}

/// Who subscribes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(tag = "kind", rename_all = "camelCase")]
pub enum GraphCaller {
    /// A service.
    Service {
        /// Its name.
        service: Name,
    },
    /// An application that registers nothing, or more than five services.
    Application {
        /// Its name.
        application: String,
    },
    /// An address of which nothing else is known.
    Ip {
        /// The address.
        ip: String,
    },
}

/// How a caller is known. The first that fits counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum GraphBasis {
    /// The subscribing connection registers this service.
    Connection,
    /// The client names this application.
    Application,
    /// This service has an instance at the address of the client.
    SameIp,
    /// Only the address of the client.
    Ip,
}
