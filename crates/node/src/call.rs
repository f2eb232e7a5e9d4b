//! Description of a request, for the decision whether to serve it. Every request of every protocol becomes a call.

use std::fmt;

use rollcall_core::model::configuration_key::namespace_of;
use rollcall_core::model::service_key::{DEFAULT_GROUP, GROUP_SEPARATOR};
use rollcall_core::{ConfigurationKey, ServiceKey};

use crate::rights::identity::{ANONYMOUS, Identity};

/// Kind of action that a caller asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verb {
    /// Open a connection, or log in.
    Connect,
    /// Show that a client or an instance lives, by a beat, a health check or an acknowledgement.
    Renew,
    /// Read data of the registry.
    Read,
    /// Ask to be told about changes of the data.
    Subscribe,
    /// Ask not to be told any more.
    Unsubscribe,
    /// Register or change something.
    Write,
    /// Deregister or delete something.
    Remove,
    /// Change how this node or its cluster behaves.
    Operate,
    /// Ask somebody else for a change. It is stored like a write, and needs the right to read.
    Propose,
}

impl Verb {
    /// Name in documents and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Verb::Connect => "connect",
            Verb::Renew => "renew",
            Verb::Read => "read",
            Verb::Subscribe => "subscribe",
            Verb::Unsubscribe => "unsubscribe",
            Verb::Write => "write",
            Verb::Remove => "remove",
            Verb::Operate => "operate",
            Verb::Propose => "propose",
        }
    }
}

/// Object of a call, with the names that the caller sent. The names are not checked yet, so they may be blank or
/// malformed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Subject<'a> {
    /// One service.
    Service {
        /// Namespace id; blank for the default one.
        namespace: &'a str,
        /// Group; blank for the default one, or when the name contains the group.
        group: &'a str,
        /// Plain or grouped name.
        name: &'a str,
    },
    /// One configuration.
    Configuration {
        /// Namespace id; blank for the default one.
        namespace: &'a str,
        /// Group.
        group: &'a str,
        /// Data id.
        data_id: &'a str,
    },
    /// The secrets of one configuration. To read is to get their values.
    Secrets {
        /// Namespace id; blank for the default one.
        namespace: &'a str,
        /// Group.
        group: &'a str,
        /// Data id.
        data_id: &'a str,
    },
    /// Services of a namespace, or of all. The handler leaves out those that the caller may not reach.
    Services(Option<&'a str>),
    /// The same for configurations.
    Configurations(Option<&'a str>),
    /// One MCP server or agent.
    AiResource {
        /// Namespace id; blank for the default one.
        namespace: &'a str,
        /// Name.
        name: &'a str,
    },
    /// MCP servers and agents of a namespace. The handler checks each one.
    AiResources(&'a str),
    /// A namespace itself.
    Namespace(&'a str),
    /// The list of namespaces. The handler leaves out those in which the caller may do nothing.
    Namespaces,
    /// This node, or its cluster as a whole.
    Cluster,
    /// Users with their rights and tokens, and backups.
    Users,
    /// The audit log.
    AuditLog,
    /// The password of this user.
    Password(&'a str),
    /// The first administrator.
    FirstAdministrator,
    /// Something that everybody may know, such as whether the node lives.
    Public,
}

impl<'a> Subject<'a> {
    /// The secrets of a configuration.
    pub fn secrets_of(key: &'a ConfigurationKey) -> Self {
        Subject::Secrets {
            namespace: key.namespace(),
            group: key.group(),
            data_id: key.data_id(),
        }
    }

    /// The key of a subject that is one service.
    pub fn service_key(&self) -> Option<ServiceKey> {
        let Subject::Service {
            namespace,
            group,
            name,
        } = *self
        else {
            return None;
        };
        let (group, name) = name.split_once(GROUP_SEPARATOR).unwrap_or((group, name));
        Some(ServiceKey::new(namespace, group, name))
    }

    /// True for subjects that are protected also while clients need no login.
    pub fn is_for_administrators(&self) -> bool {
        matches!(
            self,
            Subject::Users | Subject::AuditLog | Subject::Password(_) | Subject::FirstAdministrator
        )
    }
}

/// Writes services and configurations as the resources of permissions name them.
impl fmt::Display for Subject<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Subject::Service { .. } => self.service_key().map_or(Ok(()), |key| {
                write!(f, "{}:{}:naming/{}", key.namespace(), key.group(), key.name())
            }),
            Subject::Configuration {
                namespace,
                group,
                data_id,
            } => write!(f, "{}:{group}:config/{data_id}", namespace_of(namespace)),
            Subject::Secrets {
                namespace,
                group,
                data_id,
            } => write!(f, "{}:{group}:secret/{data_id}", namespace_of(namespace)),
            Subject::Services(namespace) => write!(f, "{}:*:naming/*", namespace.unwrap_or("*")),
            Subject::Configurations(namespace) => {
                write!(f, "{}:*:config/*", namespace.map_or("*", namespace_of))
            }
            Subject::AiResource { namespace, name } => {
                write!(f, "{}:{DEFAULT_GROUP}:ai/{name}", namespace_of(namespace))
            }
            Subject::AiResources(namespace) => write!(f, "{}:{DEFAULT_GROUP}:ai/*", namespace_of(namespace)),
            Subject::Namespace(id) => write!(f, "namespace {id}"),
            Subject::Namespaces => f.write_str("namespaces"),
            Subject::Cluster => f.write_str("cluster"),
            Subject::Users => f.write_str("users"),
            Subject::AuditLog => f.write_str("audit"),
            Subject::Password(user) => write!(f, "password of {user}"),
            Subject::FirstAdministrator => f.write_str("first administrator"),
            Subject::Public => f.write_str("public"),
        }
    }
}

impl<'a> From<&'a ServiceKey> for Subject<'a> {
    fn from(key: &'a ServiceKey) -> Self {
        Subject::Service {
            namespace: key.namespace(),
            group: key.group(),
            name: key.name(),
        }
    }
}

impl<'a> From<&'a ConfigurationKey> for Subject<'a> {
    fn from(key: &'a ConfigurationKey) -> Self {
        Subject::Configuration {
            namespace: key.namespace(),
            group: key.group(),
            data_id: key.data_id(),
        }
    }
}

/// The channel over which a call arrives.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CallChannel {
    /// A gRPC transport whose client has not set up a connection yet.
    Newcomer,
    /// A connection that a client has set up.
    Connection,
    /// An HTTP request.
    Request,
}

/// Part of the API that received a call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Surface<'a> {
    /// Calls about the process and its cluster. The node answers them in every state.
    Process,
    /// Calls of operators that need the data of the registry. The node answers them under overload too.
    Operators,
    /// Calls of clients.
    Clients,
    /// Calls of clients over HTTP v1, with path and query. Among HTTP calls, the switches `overriddenServerStatus` and
    /// `limitedUrlMap` apply only to these, as in Nacos.
    ClientsV1(&'a str),
}

/// One call.
#[derive(Clone, Copy, Debug)]
pub struct Call<'a> {
    /// Sender of the call.
    pub who: CallChannel,
    /// What the caller wants to do.
    pub verb: Verb,
    /// Objects of the call. A call may name several services. The list is empty when the request names no readable
    /// one.
    pub subjects: &'a [Subject<'a>],
    /// Part of the API.
    pub surface: Surface<'a>,
    /// Who the sender has proven to be.
    pub identity: &'a Identity,
    /// True when a setting asks for a login on this path, even if clients need none.
    pub needs_login: bool,
    /// True when a proxy has passed the call on. It then counts as one from another machine.
    pub is_forwarded: bool,
}

impl Call<'_> {
    /// A call of a client that names no subject.
    pub fn without_subject(who: CallChannel, verb: Verb) -> Self {
        Call {
            who,
            verb,
            subjects: &[],
            surface: Surface::Clients,
            identity: &ANONYMOUS,
            needs_login: false,
            is_forwarded: false,
        }
    }
}
