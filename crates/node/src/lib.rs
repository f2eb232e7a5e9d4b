//! One node as a state machine. Its inputs are requests, frames and ticks. Its outputs are answers and actions.
//!
//! The node uses the registry (`rollcall-core`) and the replication between members (`rollcall-distro`) to serve
//! clients and operators. This crate has no I/O, no runtime and no clock: `rollcall-runtime` adds them. The simulation
//! in `tests/` runs whole clusters of nodes.
//!
//! [`Node`] is a list of components. Each component is one feature with its own state, deadlines and counters.

pub mod action;
pub mod admission;
pub mod call;
mod cleaning_schedule;
pub mod clients;
mod component;
pub mod config;
pub mod configurations;
mod context;
pub mod disk_snapshots;
pub mod error;
mod fallback_changes;
pub mod fallbacks;
mod health;
pub mod lists;
mod member_events;
pub mod memory;
pub mod mirroring;
pub mod moving;
pub mod node;
pub mod operators;
pub mod overload;
pub mod override_expiry;
pub mod override_forms;
pub mod pattern_watches;
pub mod peer_messages;
pub mod persistent;
pub mod pushes;
mod readiness;
pub mod refused_clients;
pub mod reports;
pub mod request;
pub mod rights;
mod timer;
mod turn;
mod unready_reason;
pub mod writes;

pub use action::{
    Accepted, Action, Actions, CorrelationId, ForwardId, MovingReport, Push, Silenced, UdpPush,
};
pub use call::{Call, CallChannel, Subject, Surface, Verb};
pub use clients::{ApplicationName, CloseReason};
pub use config::{Login, NodeConfig};
pub use configurations::{AskedClient, Heard, ListenerStatus, Md5};
pub use error::{MissingData, NodeError};
pub use lists::ServiceAnswer;
pub use moving::ask_to_move::MemberLoad;
pub use node::Node;
pub use operators::access::{OperatorAccess, OperatorToken};
pub use operators::services_and_namespaces::NamespaceStatus;
pub use operators::status::ServerStatus;
pub use operators::switches::EffectiveSwitches;
pub use pattern_watches::FuzzyMessage;
pub use pushes::Poll;
pub use pushes::latencies::{PushWay, RecentCosts};
pub use reports::clients::{ClientKind, ClientStatus, ConnectionStatus, ServicePublisher, ServiceSubscriber};
pub use reports::{MemberStatus, OriginDigest, PublisherStatus, RowStatus, Unconfirmed};
pub use request::{ConnectionId, ConnectionInfo, HttpWrite, RowTarget, ServiceNames, UdpTarget, WriteDone};
pub use rollcall_core::Metrics;
pub use rollcall_core::metrics::{Family, Sample, Value};
pub use rollcall_distro::{
    Death, Effect, Fault, Faults, Impairment, LinkError, LinkId, MemberState, ProbeResult, Report,
    ServingSource, StoreGate,
};
pub use turn::Turn;
pub use unready_reason::UnreadyReason;
