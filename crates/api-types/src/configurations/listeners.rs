//! The clients that listen to a configuration.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Name, Page, Paging, U64};

/// Which listeners are wanted.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ListenersQuery {
    /// The configuration. It need not exist.
    #[serde(flatten)]
    pub name: Name,
    /// Only those in this state. `counts` has all others too.
    pub state: Option<ListenerState>,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// Whether a client has fetched the content that is meant for it. No node can know whether it has applied it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ListenerState {
    /// It has the formal release.
    Current,
    /// It has another content, and was told so less than 10 s ago.
    Told,
    /// It still has another content after 10 s.
    Behind,
    /// It has the content of the gray release that is meant for it.
    Gray,
    /// The content that is meant for it has references, and it is no machine token that receives their secrets.
    SecretsDenied,
}

/// How a client listens.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ListenerProtocol {
    /// Over its connection.
    Grpc,
    /// By long polling. A poll stays listed for 60 s after its response, or until the client polls again.
    LongPolling,
}

/// A client that listens to a configuration.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ConfigurationListener {
    /// Tells it from the other listeners at its node.
    pub id: String,
    /// Its IP address.
    pub ip: String,
    /// Its application, if it says it.
    pub application: Option<String>,
    /// Name and version of its library, if it says them.
    pub sdk: Option<String>,
    /// Its tag for gray releases.
    pub tag: Option<String>,
    /// The member at which it listens.
    pub node: String,
    /// How it listens.
    pub protocol: ListenerProtocol,
    /// Its state.
    pub state: ListenerState,
    /// The MD5 of the content that it has; null if it has none. A node with encryption keys or secrets shows zeros for any but
    /// that of a present release.
    pub md5: Option<String>,
}

/// The number of listeners in each state, at the members that have responded.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ListenerCounts {
    /// Those that have the formal release.
    pub current: usize,
    /// Those that have just been told of a change.
    pub told: usize,
    /// Those that should have fetched a change by now.
    pub behind: usize,
    /// Those that have their gray release.
    pub gray: usize,
    /// Those that lack the permission for the secrets in their content; left out if there are none.
    #[serde(default, skip_serializing_if = "crate::scalars::is_zero")]
    pub secrets_denied: usize,
}

impl ListenerCounts {
    /// The number of all listeners.
    pub fn total(&self) -> usize {
        self.current + self.told + self.behind + self.gray + self.secrets_denied
    }
}

/// A page of listeners, in the order of IP address and node.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ListenersPage {
    /// The page.
    #[serde(flatten)]
    pub page: Page<ConfigurationListener>,
    /// All listeners by state.
    pub counts: ListenerCounts,
    /// The version of the configuration to which the states refer; 0 if it does not exist.
    pub version: U64,
}
