//! An event as the journal keeps it. Files have these types in the encoding of postcard, so their fields never change, and
//! a later release adds variants only at the end.

use std::fmt;
use std::net::IpAddr;

use rollcall_api_types::events::EventKind;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// Names an event, and puts events in order. Members give one event the same id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct EventId {
    /// Its time.
    pub time: u64,
    /// Hash of the subject.
    pub subject: u32,
}

impl EventId {
    /// The id before all events of this time.
    pub fn first_at(time: u64) -> Self {
        EventId { time, subject: 0 }
    }

    /// Reads an id as it is displayed.
    pub fn parse(text: &str) -> Option<Self> {
        let is_id = text.len() == 24 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let (time, subject) = is_id.then(|| text.split_at(16))?;
        Some(EventId {
            time: u64::from_str_radix(time, 16).ok()?,
            subject: u32::from_str_radix(subject, 16).ok()?,
        })
    }
}

/// The texts sort like the ids.
impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}{:08x}", self.time, self.subject)
    }
}

/// One event.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Record {
    /// Its id. The head before the record has it.
    #[serde(skip, default = "no_id")]
    pub id: EventId,
    /// What has happened.
    pub kind: EventKind,
    /// To what it has happened.
    pub subject: Subject,
    /// The number of its [`Cause`](rollcall_core::events::Cause).
    pub cause: u8,
    /// Its author.
    pub by: Option<Author>,
    /// Address of the member at which it has happened.
    pub node: Option<SmolStr>,
    /// The values before.
    pub before: Option<Values>,
    /// The values afterwards.
    pub after: Option<Values>,
    /// The number of changes that it stands for; it is the last of them.
    pub repetitions: u32,
    /// Time of the first of them, if there are several.
    pub first_time: Option<u64>,
    /// Of a proposal or a rollout: its values, as the writer has encoded them. They follow the record, where 0.2.0 does not
    /// look.
    #[serde(skip)]
    pub codes: Option<Box<str>>,
    /// Of a configuration: the id of its set, if that has several files. It follows the codes, where 0.8.0 does not look.
    #[serde(skip)]
    pub set: Option<u64>,
}

fn no_id() -> EventId {
    EventId::first_at(0)
}

/// The name of a service or of a configuration.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Name {
    /// Namespace id.
    pub namespace: SmolStr,
    /// Group.
    pub group: SmolStr,
    /// Name or data id.
    pub name: SmolStr,
}

/// What an event is about.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Subject {
    /// An instance.
    Instance {
        /// Its service.
        service: Name,
        /// IP address or host name.
        ip: SmolStr,
        /// Port.
        port: u16,
        /// Cluster; `None` for a quarantine in all clusters.
        cluster: Option<SmolStr>,
    },
    /// A service.
    Service(Name),
    /// All services of a namespace.
    Namespace(SmolStr),
    /// A configuration, with the name of its gray release.
    Configuration(Name, Option<SmolStr>),
    /// A member, by its address.
    Member(SmolStr),
}

impl Subject {
    /// The name of the service or of the configuration.
    pub fn name(&self) -> Option<&Name> {
        match self {
            Subject::Instance { service: name, .. }
            | Subject::Service(name)
            | Subject::Configuration(name, _) => Some(name),
            Subject::Namespace(_) | Subject::Member(_) => None,
        }
    }

    /// The namespace.
    pub fn namespace(&self) -> Option<&str> {
        match self {
            Subject::Namespace(namespace) => Some(namespace),
            _ => self.name().map(|name| name.namespace.as_str()),
        }
    }

    /// IP address and port of an instance.
    pub fn address(&self) -> Option<(&str, u16)> {
        match self {
            Subject::Instance { ip, port, .. } => Some((ip, *port)),
            _ => None,
        }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(Name {
            namespace,
            group,
            name,
        }) = self.name()
        {
            write!(f, "{namespace}/{group}/{name}")?;
        }
        match self {
            Subject::Instance { ip, port, .. } => write!(f, " {ip}:{port}"),
            Subject::Namespace(text) | Subject::Member(text) => f.write_str(text),
            Subject::Service(_) | Subject::Configuration(..) => Ok(()),
        }
    }
}

/// The sender of the request that has caused an event.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Author {
    /// User or token.
    pub user: Option<SmolStr>,
    /// Address.
    pub ip: Option<IpAddr>,
    /// What the author has said about the change.
    pub reason: Option<SmolStr>,
}

/// The values of a subject before or after an event.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Values {
    /// Of an instance, with its override.
    Instance {
        /// Weight.
        weight: f64,
        /// Healthy.
        healthy: bool,
        /// Enabled.
        enabled: bool,
        /// In quarantine.
        quarantined: bool,
        /// In the replicated store.
        persistent: bool,
        /// The pairs that have changed.
        metadata: Vec<(SmolStr, SmolStr)>,
    },
    /// Of an override with all parts.
    Override {
        /// Weight.
        weight: f64,
        /// Enabled.
        enabled: bool,
        /// The pairs that have changed.
        metadata: Vec<(SmolStr, SmolStr)>,
    },
    /// Of a quarantine, or of the drain of a namespace: its end, in milliseconds since 1970.
    Quarantine(Option<u64>),
    /// Of a guard: its time, in milliseconds.
    Guard(u64),
    /// Of a configuration: its version, and the MD5 of its content.
    Configuration(u64, Option<[u8; 16]>),
    /// Of an override with an unset part. Earlier releases cannot read its event.
    PartialOverride {
        /// Weight.
        weight: Option<f64>,
        /// Enabled.
        enabled: Option<bool>,
        /// The pairs that have changed.
        metadata: Vec<(SmolStr, SmolStr)>,
    },
}
