//! Reasons why a node refuses a request. The server maps each reason to an HTTP status, a code and a gRPC result.

use rollcall_core::model::limits::InstanceFault;
use rollcall_core::registry::{Kind, Refusal};
use rollcall_core::{AboveLimit, ServiceKey, Violation};
use smol_str::SmolStr;

use crate::operators::status::ServerStatus;
use crate::rights::identity::Denial;

/// What a node that serves still lacks for some lists.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum MissingData {
    /// The list would have borrowed instances, but the service's own may not have registered again since a cold start.
    #[error("it borrows no instances until providers have registered again, please try again later!")]
    Providers,
    /// The list is empty, but had instances before a long outage, whose providers may not have registered again.
    #[error(
        "the providers of this service have not registered again since its start, please try again later!"
    )]
    FormerProviders,
    /// The list is empty here, but the store that this node waits for may have instances or fallback rules.
    #[error("it has not joined the store of its cluster, please try another one!")]
    Store,
}

/// A refused request.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
pub enum NodeError {
    /// A rule of the parameter checker is broken.
    #[error("{0}")]
    Param(#[from] Violation),
    /// A rule of the service layer is broken.
    #[error("{0}")]
    Instance(#[from] InstanceFault),
    /// The connection is not open. The code of this error makes official clients register again.
    #[error("Connection is unregistered.")]
    UnknownConnection,
    /// The connection was set up for another module than naming.
    #[error(
        "errCode: -401, errMsg: Client [{0}] connection already disconnect, can't register ephemeral instance. "
    )]
    NotNaming(String),
    /// The service of an update does not exist.
    #[error(
        "service not found, namespace: {namespace}, service: Service{{namespace='{namespace}', group='{group}', \
         name='{name}', ephemeral=true, revision=0}}"
    )]
    ServiceNotFound {
        /// Namespace asked for.
        namespace: String,
        /// Group asked for.
        group: String,
        /// Name asked for.
        name: String,
    },
    /// The service to create exists already.
    #[error("specified service {} already exists!", .0.grouped_name())]
    ServiceExists(ServiceKey),
    /// The service to change or remove does not exist.
    #[error("service {} not found!", .0.grouped_name())]
    NoService(ServiceKey),
    /// The service to remove still has instances.
    #[error(
        "Service {} is not empty, can't be delete. Please unregister instance first",
        .0.grouped_name()
    )]
    ServiceNotEmpty(ServiceKey),
    /// The service takes only instances of the other kind.
    #[error(
        "errCode: 400, errMsg: Current service {service} is {} service, can't register {} instance. ",
        kind_name(*kind),
        kind_name(other(*kind))
    )]
    WrongKind {
        /// Grouped name of the service.
        service: String,
        /// The kind of instances that the service takes.
        kind: Kind,
    },
    /// The service has no instance in the cluster asked for.
    #[error("no ips found for cluster {cluster} in service {service}")]
    ClusterEmpty {
        /// Cluster asked for.
        cluster: String,
        /// Grouped name of the service.
        service: String,
    },
    /// The service has no such row.
    #[error("no matched ip found!")]
    InstanceNotFound,
    /// The pattern does not have the required form.
    #[error("pattern {0:?} is not of the form namespace>>group>>name")]
    BadPattern(String),
    /// The client already watches the largest number of patterns.
    #[error("fuzzy watch pattern over limit")]
    TooManyPatterns,
    /// The node, or this address, has the largest number of connections.
    #[error("connection limit reached")]
    TooManyConnections,
    /// This node is still loading data, or is not yet part of its cluster.
    #[error("server is STARTING now, please try again later!")]
    NotReady,
    /// This node has started without a disk snapshot, most members have not answered since, and it has no instance to show.
    #[error(
        "server is STARTING now, it has not reached the other members and knows no instance, please try another one!"
    )]
    Uninformed,
    /// This node cannot know the list yet.
    #[error("server is STARTING now, {0}")]
    Awaits(MissingData),
    /// This node has counted a heartbeat, but most members may not hear of it.
    #[error(
        "server is ISOLATION now, it is cut off from most members, please send the heartbeat to another one too!"
    )]
    CutOff,
    /// This node is about to end.
    #[error("server is DOWN now, please try again later!")]
    Leaving,
    /// Operators have set a status that refuses this request.
    #[error("server is {} now, please try again later!", .0.name())]
    Overridden(ServerStatus),
    /// Operators have limited this path. It answers only with this HTTP status.
    #[error("")]
    Limited(u16),
    /// No other member lists this node, so the node serves only reads.
    #[error("server is ISOLATION now, no other member lists it, please try another one!")]
    Unlisted,
    /// A ready member has newer data of the store.
    #[error("server is OUTDATED now, another member has newer data, please try another one!")]
    StoreOutdated,
    /// This node is too far behind with its work.
    #[error("server is BUSY now, please try again later, or another one!")]
    Overloaded,
    /// This member or another one has no memory for more data or clients.
    #[error(
        "server is FULL now, a member has reached its memory_limit (its log says which), please try again later!"
    )]
    Full,
    /// Clients need no login, but this call is one of operators, and its sender is none.
    #[error(
        "this call needs the token of an administrator, or the token of operators, in the file operator.token of \
         data_dir (operator_token_file); send it as 'Authorization: Bearer <token>'"
    )]
    NoOperator(Denial),
    /// The same at a node that has no token, because only this machine should reach it.
    #[error(
        "this call has come through a proxy, so it needs the token of an administrator. Call the node directly on its machine, \
         or set operator_token_file and send that token as 'Authorization: Bearer <token>'"
    )]
    ForwardedOperator,
    /// A change of operator settings is only in the memory of this node, for this reason.
    #[error(
        "the change is in effect, but not stored: {0}, and no other member runs. It is lost if the node stops before its disk \
         takes it. Check the disk of data_dir"
    )]
    OnlyInMemory(&'static str),
    /// The sender has not logged in, or has no right for this call.
    #[error("{0}")]
    Denied(#[from] Denial),
    /// A value is above a limit of the table.
    #[error("{0}")]
    AboveLimit(#[from] AboveLimit),
    /// A bounded queue is full.
    #[error("the node has more to do than it can hold: {0}")]
    OverLimit(&'static str),
    /// The row has a newer change than this write. Only members see this error: the member that got the write from its
    /// client sends the write again.
    #[error("the row has a newer version")]
    Outdated {
        /// Hybrid time of the newer change.
        newest: u64,
    },
    /// The replicated store has not accepted a write. The text comes from the store.
    #[error("{0}")]
    NotStored(String),
    /// These members may not be able to read a new kind of operator data.
    #[error("this needs a newer version at {}, or this node has not heard from there yet; finish the upgrade", .0.join(", "))]
    OlderMembers(Vec<SmolStr>),
    /// The page size is negative.
    #[error("fromIndex(0) > toIndex({0})")]
    Page(i64),
}

impl From<Refusal> for NodeError {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Limit(above) => NodeError::AboveLimit(above),
            Refusal::Rule(violation) => NodeError::Param(violation),
        }
    }
}

fn kind_name(kind: Kind) -> &'static str {
    match kind {
        Kind::Ephemeral => "ephemeral",
        Kind::Persistent => "persistent",
    }
}

fn other(kind: Kind) -> Kind {
    match kind {
        Kind::Ephemeral => Kind::Persistent,
        Kind::Persistent => Kind::Ephemeral,
    }
}

impl NodeError {
    /// The reason, if the sender is refused because of who the sender is.
    pub fn denial(&self) -> Option<Denial> {
        match self {
            NodeError::NoOperator(denial) | NodeError::Denied(denial) => Some(*denial),
            NodeError::ForwardedOperator => Some(Denial::NoUser),
            _ => None,
        }
    }

    pub(crate) fn service_not_found(service: &ServiceKey) -> Self {
        NodeError::ServiceNotFound {
            namespace: service.namespace().to_owned(),
            group: service.group().to_owned(),
            name: service.name().to_owned(),
        }
    }
}
