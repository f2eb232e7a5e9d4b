//! What goes into the state machine and what comes out of it.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::error::Result;
use crate::model::config::{Config, Publication};
use crate::model::instance::Instance;
use crate::model::list::{InstanceList, ServicePage};
use crate::model::names::{ConfigName, ServiceName};
use crate::model::server::Server;
use crate::model::status::{EmptyProtection, Origin, Transport};

/// Time for which a server holds a long poll.
pub const LONG_POLL: Duration = Duration::from_secs(30);

/// Names a call of the application until it is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CallId(pub u64);

/// Names the instances of one guard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RegistrationId(pub u64);

/// Names one gRPC connection, or one period of work with a server over HTTP.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LinkId(pub u64);

/// Names a request until its response arrives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);

/// The settings that the decisions depend on.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The protocol.
    pub transport: Transport,
    /// The servers. If empty, [`Action::Resolve`] asks for them.
    pub servers: Vec<Server>,
    /// Time for one request.
    pub request_timeout: Duration,
    /// Time for one call with all its retries.
    pub call_timeout: Duration,
    /// What happens to empty lists.
    pub empty_protection: EmptyProtection,
    /// Whether there is a failover folder to scan.
    pub has_failover: bool,
    /// Seed for the first server and for jitter.
    pub seed: u64,
}

/// Something that can be read and watched.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Topic {
    /// The instances of a service.
    Service(ServiceName),
    /// A configuration.
    Config(ConfigName),
}

impl fmt::Display for Topic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Topic::Service(name) => name.fmt(f),
            Topic::Config(name) => name.fmt(f),
        }
    }
}

/// The state of a topic.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// The instances of a service.
    List(Arc<InstanceList>),
    /// A configuration, or `None` if it does not exist.
    Content(Option<Config>),
}

impl Value {
    pub(crate) fn with_origin(self, origin: Origin) -> Self {
        match self {
            Value::List(mut list) => {
                Arc::make_mut(&mut list).origin = origin;
                Value::List(list)
            }
            Value::Content(config) => Value::Content(config.map(|config| config.with_origin(origin))),
        }
    }
}

/// What the disk has for a topic.
#[derive(Clone, Debug, Default)]
pub struct LocalCopies {
    /// The file of an operator. It wins over the server.
    pub failover: Option<Value>,
    /// The last value of a server. It stands in when no server responds.
    pub snapshot: Option<Value>,
}

/// A request to a server, in either transport.
#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    /// Asks whether the server serves. Gets [`Response::Alive`].
    HealthCheck,
    /// Registers an instance. Over gRPC an ephemeral one replaces all that the connection has in the service.
    Register(ServiceName, Instance),
    /// Replaces all that a gRPC connection has in the service.
    RegisterBatch(ServiceName, Vec<Instance>),
    /// Removes an instance.
    Deregister(ServiceName, Instance),
    /// Keeps an instance alive over HTTP. Gets [`Response::Heartbeat`].
    Heartbeat {
        /// The service.
        service: ServiceName,
        /// The instance.
        instance: Instance,
        /// Whether the request only names the instance. A full heartbeat also registers an unknown one.
        is_light: bool,
    },
    /// Reads a topic. Gets [`Response::Value`].
    Query(Topic),
    /// Reads a list, and asks for pushes of it. Gets [`Response::Listing`].
    Subscribe(ServiceName),
    /// Ends the pushes of a topic over gRPC.
    Unsubscribe(Topic),
    /// Reads a page of service names. Gets [`Response::Services`].
    ListServices {
        /// The group.
        group: String,
        /// The page, from 1.
        page: u32,
        /// Names on a page.
        page_size: u32,
    },
    /// Asks which configurations no longer have these MD5s, empty for a missing one. Gets [`Response::Changed`].
    /// Over gRPC it also asks for pushes. Over HTTP it is a long poll.
    Listen(Vec<(ConfigName, String)>),
    /// Writes a configuration.
    Publish(ConfigName, Publication),
    /// Removes a configuration.
    Remove(ConfigName),
}

/// The response to a request that has succeeded, or the result of a call.
#[derive(Clone, Debug, PartialEq)]
pub enum Response {
    /// A write was applied.
    Done,
    /// The server serves. Has the address of this end of the connection.
    Alive(IpAddr),
    /// The response to a heartbeat.
    Heartbeat {
        /// False for the code 20404.
        is_known: bool,
        /// The interval that the server asks for.
        interval: Option<Duration>,
        /// Whether the server accepts light heartbeats.
        accepts_light: bool,
    },
    /// The state of a topic.
    Value(Value),
    /// The list of a subscribed service.
    Listing(Listing),
    /// The configurations that differ.
    Changed(Vec<ConfigName>),
    /// A page of service names.
    Services(ServicePage),
}

/// A list as a subscriber gets it.
#[derive(Clone, Debug, PartialEq)]
pub struct Listing {
    /// The instances.
    pub list: InstanceList,
    /// Further instances at addresses of the list. Nacos lists one for each publisher whose values differ.
    pub duplicates: Vec<Instance>,
    /// Whether the server calls all instances healthy, because too few are.
    pub is_protected: bool,
    /// The time of the message by the clock of the server.
    pub stamp: u64,
    /// The time for which the server allows the list to be cached.
    pub cache_time: Option<Duration>,
}

/// A message that a server sends by itself.
#[derive(Clone, Debug, PartialEq)]
pub enum Push {
    /// The new list of a service.
    List(ServiceName, Listing),
    /// A topic may have changed. The message has no value, or none that can be trusted.
    Changed(Topic),
    /// The client should move, if possible to this host and port.
    Redirect(Option<(String, u16)>),
}

/// A wish of the application.
#[derive(Clone, Debug)]
pub enum Command {
    /// Creates a registration or replaces its instances.
    Register {
        /// Done when the server has the instances. If the call fails, the former instances are restored.
        call: CallId,
        /// The registration.
        id: RegistrationId,
        /// Its service, which never changes.
        service: ServiceName,
        /// Its instances.
        instances: Vec<Instance>,
        /// Whether the call has no deadline, and fails only if the server rejects the instances.
        is_patient: bool,
    },
    /// Ends a registration. The removal goes on after the call has failed.
    Deregister(Option<CallId>, RegistrationId),
    /// Leaves the persistent instances of a registration at the server for good.
    Detach(RegistrationId),
    /// Adds a watcher. The call is done after the first [`Action::Show`].
    Watch(CallId, Topic, LocalCopies),
    /// Removes a watcher. Follows each [`Command::Watch`], also one that has failed.
    Unwatch(Topic),
    /// Sends one request, with retries. A [`Request::Query`] falls back on copies.
    Call(CallId, Request, LocalCopies),
    /// Ends all registrations, and then the machine.
    Shutdown(Option<CallId>),
}

/// An event for the machine.
#[derive(Clone, Debug)]
pub enum Input {
    /// The application wants something.
    Command(Command),
    /// The result of [`Action::Resolve`].
    Resolved(Result<Vec<Server>>),
    /// [`Action::Connect`] has succeeded.
    Connected(LinkId),
    /// [`Action::Connect`] has failed, or the link has ended.
    Disconnected(LinkId, crate::error::Error),
    /// The result of [`Action::Send`].
    Response(RequestId, Result<Response>),
    /// A server has sent something.
    Push(LinkId, Push),
    /// The result of [`Action::ScanFailover`]: the file of each topic, or `None`. Damaged files are left out.
    Scanned(Vec<(Topic, Option<Value>)>),
    /// The time of [`Machine::next_timeout`](crate::machine::Machine::next_timeout) has come.
    Timeout,
}

/// Something that the machine wants done.
#[derive(Clone, Debug)]
pub enum Action {
    /// Look up the servers, within a bounded time.
    Resolve,
    /// Open a link.
    Connect(LinkId, Server),
    /// Close a link, or give up opening it.
    Close(LinkId),
    /// Send a request.
    Send(LinkId, RequestId, Request),
    /// Stop waiting for a response.
    Cancel(RequestId),
    /// Give a result to the application.
    Done(CallId, Result<Response>),
    /// Give a new value to the watchers of a topic.
    Show(Topic, Value),
    /// Drop the value of a topic that nobody watches any more.
    Forget(Topic),
    /// Write a snapshot.
    Save(Topic, Value),
    /// Read the failover files of these topics.
    ScanFailover(Vec<Topic>),
    /// Release everything. No action follows.
    Stop,
}
