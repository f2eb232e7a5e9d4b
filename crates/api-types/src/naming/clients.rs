//! Clients and their subscriptions.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::naming::instances::InstanceKey;
use crate::naming::selector::ServiceSelector;
use crate::{Name, Paging, Time};

/// Filters of the list of subscriptions.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct SubscribersQuery {
    /// The services.
    #[serde(flatten)]
    pub services: ServiceSelector,
    /// Only clients at this IP address or in this network: their own, that of their socket, or that of an instance of theirs.
    pub ip: Option<String>,
    /// Only clients of the application with this name.
    pub application: Option<String>,
    /// Only subscriptions whose last push is in one of these states.
    #[serde(default)]
    pub state: Vec<PushState>,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// Who a client is, as it says itself.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct ClientIdentity {
    /// The id of the client at its node.
    pub client: String,
    /// How the node reaches it.
    pub transport: ClientTransport,
    /// Its IP address.
    pub ip: String,
    /// The name of its application.
    pub application: Option<String>,
    /// Name and version of its SDK.
    pub sdk: Option<String>,
    /// The member that serves it.
    pub node: String,
}

/// How a node tells a client of changes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ClientTransport {
    /// Over its gRPC connection.
    Grpc,
    /// By UDP datagrams.
    Udp,
    /// By responding to its long polls. All long polls from one address count as one client.
    LongPoll,
}

/// A subscription of a client to a service.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct SubscriberInfo {
    /// The client.
    #[serde(flatten)]
    pub identity: ClientIdentity,
    /// The service.
    pub service: Name,
    /// The clusters, separated by commas; empty for all.
    pub clusters: String,
    /// The last push.
    pub push: LastPush,
}

/// The last push to a subscriber.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct LastPush {
    /// Whether the subscriber has the current list.
    pub state: PushState,
    /// When it was sent. Null before the first push.
    pub sent_at: Option<Time>,
    /// Milliseconds until the client acknowledged it.
    pub ack_ms: Option<f64>,
    /// The number of failed pushes since the last acknowledged one.
    pub failures: u32,
}

/// Whether a subscriber has the current list of its node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum PushState {
    /// It has.
    Current,
    /// The list has changed, and is not sent yet.
    Waiting,
    /// The list is sent, and not acknowledged yet.
    Sent,
    /// It refuses pushes, or does not acknowledge them in time.
    Failing,
}

/// Who has last asked for the list of a service. Readers without a subscription show only here.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct ServiceReads {
    /// The service.
    pub service: Name,
    /// All members know its reads since this time: their last start, or the last time that the service was new.
    pub since: Time,
    /// The last read over each protocol that has had one.
    pub reads: Vec<LastRead>,
}

/// The last read of a list over one protocol.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct LastRead {
    /// The protocol.
    pub protocol: ReadProtocol,
    /// Its time, to the second.
    pub time: Time,
    /// The address of the reader. With DNS, that is often a resolver.
    pub ip: String,
}

/// How a list is read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ReadProtocol {
    /// The HTTP APIs of Nacos for clients.
    Http,
    /// A query over gRPC, or the begin or end of a subscription.
    Grpc,
    /// The DNS port.
    Dns,
}

/// Filters of the list of clients.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ClientsQuery {
    /// Only clients that use something in this namespace, and only what they use there.
    pub namespace: Option<String>,
    /// Only clients at this IP address or in this network: their own, that of their socket, or that of an instance of theirs.
    pub ip: Option<String>,
    /// Only clients of the application with this name.
    pub application: Option<String>,
    /// Only clients of this member.
    pub node: Option<String>,
    /// Only clients whose id, address, application or SDK contains this text, in any case.
    pub text: Option<String>,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// A client with what it uses. Each list has at most 1,000 items.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ClientInfo {
    /// The client.
    #[serde(flatten)]
    pub identity: ClientIdentity,
    /// The address of its socket.
    pub remote_ip: Option<String>,
    /// When it opened its connection.
    pub connected_at: Option<Time>,
    /// Its last message.
    pub active_at: Option<Time>,
    /// The instances that it registers.
    pub registers: Vec<InstanceKey>,
    /// The services to which it subscribes.
    pub subscribes: Vec<Name>,
    /// The configurations to which it listens.
    pub listens: Vec<Name>,
    /// True when one of the lists is cut short.
    pub truncated: bool,
}
