//! Why instances are in their states.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::advice::Advice;
use super::event::{Cause, Event, EventAuthor};
use super::list::{Gap, SubjectFilter};
use super::refusal::RefusalInfo;
use crate::administration::UnconfirmedLists;
use crate::naming::{ClientIdentity, ServiceFallback, ServiceLending};
use crate::{Limit, MissingMember, Name, Time, U64};

/// Which instances to explain. The query must have `name` or `ip`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct WhyQuery {
    /// The instances.
    #[serde(flatten)]
    pub subject: SubjectFilter,
    /// The most instances in the response.
    #[serde(default)]
    pub limit: Limit,
}

/// Why instances are in their states.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Explanation {
    /// The instances: first those that clients cannot call, and among equals the latest change first. Empty when
    /// nothing that matches is registered or in the history.
    pub items: Vec<InstanceExplanation>,
    /// The number of instances that were found. It may be above `limit`.
    pub total: usize,
    /// The services of these instances, and those that `name` matches, also if they have only subscribers, refusals or
    /// borrowed instances; `limit` at most.
    pub services: Vec<ServiceExplanation>,
    /// When `name` finds no service, or one without a usable instance: up to five other services with instances that may be meant, in any
    /// namespace and group. The likeliest comes first.
    #[serde(default)]
    pub similar: Vec<Name>,
    /// Refused registrations and heartbeats of the last 24 hours that no success has followed, the newest first; 20 at
    /// most. An `ip` in the query may also be that of the sender.
    #[serde(default)]
    pub refusals: Vec<RefusalInfo>,
    /// Present while the lists of the node that responds are unconfirmed. Other members may then list other instances.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unconfirmed: Option<UnconfirmedLists>,
    /// The members that were asked for events or subscribers, and have not responded.
    pub missing: Vec<MissingMember>,
    /// The times of which no member that responded has all events, the newest first.
    pub gaps: Vec<Gap>,
    /// Instances that went before this time may be missing in the response, and so may other events.
    pub searched_since: Time,
    /// True when the history reaches further back than `searchedSince`. `events` has all of it.
    pub has_older: bool,
    /// Those `fetched` of the instances that only the listeners of other applications at the same address have fetched.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fetched_by_others: Vec<ForeignFetch>,
}

/// A change that the address of an instance has fetched, but not its process.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct ForeignFetch {
    /// The service of the instance.
    pub service: Name,
    /// Its IP address.
    pub ip: String,
    /// Its port.
    pub port: u16,
    /// The version of the content.
    pub version: U64,
    /// An application that has fetched it, if one says its name.
    pub application: Option<String>,
}

impl ForeignFetch {
    /// The fetch of a version at the address of an instance.
    pub fn new(instance: &InstanceExplanation, version: U64, application: Option<String>) -> Self {
        ForeignFetch {
            service: instance.service.clone(),
            ip: instance.ip.clone(),
            port: instance.port,
            version,
            application,
        }
    }
}

/// The state of a service.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ServiceExplanation {
    /// The service.
    pub service: Name,
    /// The name that providers register, if this one is only the older spelling to which Dubbo also subscribes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alias_of: Option<Name>,
    /// The number of its registered instances.
    pub registered: usize,
    /// The number of those that are healthy, enabled, not in quarantine, and have a weight above 0.
    pub usable: usize,
    /// The number of instances to which a client of all clusters sends calls. It is above `usable` with
    /// `protectThreshold`, `keptUntil` or borrowed instances.
    #[serde(default)]
    pub called: usize,
    /// The number of further instances that consumers of Dubbo call, because they ignore health and weights.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub called_by_dubbo: Option<usize>,
    /// The protection threshold, while it is reached: clients then get unhealthy instances as healthy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protect_threshold: Option<f64>,
    /// Since when it has no usable instance, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub empty_since: Option<Time>,
    /// While a guard shows readers the last list of the empty service: until when.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_until: Option<Time>,
    /// True when nobody has created the service, and neither the registry nor the history has an instance of it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unregistered: bool,
    /// The subscribers whose list has no instance to call. Known only for a query with `name` and without an address; 1,000
    /// at most in a response.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waiting: Vec<WaitingSubscriber>,
    /// With `waiting`: the clusters that have an instance to call, sorted; 20 at most.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clusters: Vec<String>,
    /// Its fallback rule and what it borrows, if a rule applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fallback: Option<ServiceFallback>,
    /// The fallback rules that have it as a source, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lending: Option<ServiceLending>,
}

impl ServiceExplanation {
    /// The number of instances that its callers get from other services.
    pub fn n_borrowed(&self) -> usize {
        let shares = self.fallback.iter().flat_map(|fallback| &fallback.borrowed);
        shares.map(|share| share.instances).sum()
    }
}

/// A subscriber whose list has no instance to call.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct WaitingSubscriber {
    /// The client.
    #[serde(flatten)]
    pub identity: ClientIdentity,
    /// The clusters that it asks for, as it has sent them; empty for all.
    #[serde(default)]
    pub clusters: String,
}

/// Why one instance is in its state.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct InstanceExplanation {
    /// Its service.
    pub service: Name,
    /// Its IP address or host name.
    pub ip: String,
    /// Its port.
    pub port: u16,
    /// Its cluster.
    pub cluster: String,
    /// Its state.
    pub state: ExplainedState,
    /// Why it has come into this state.
    pub cause: Cause,
    /// What to do about it; absent when it is up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advice: Option<Advice>,
    /// True when a client of all clusters sends it calls. A protection threshold or a guard causes that also for an
    /// instance that is unhealthy or gone.
    #[serde(default)]
    pub called: bool,
    /// Since when it is in this state; null when that is not known.
    pub since: Option<Time>,
    /// Who has brought it into this state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<EventAuthor>,
    /// The reason that the author has given, or the detail of the cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// What its last failed health check has seen, for the first 25 instances that such checks have made unhealthy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check: Option<CheckFailure>,
    /// When the override or the quarantine that hides it ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
    /// The member at which it came into this state; for `nodeLost` the lost one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// Its latest events and those of its overrides, the newest first; 20 at most.
    pub events: Vec<Event>,
    /// The changed configurations that its IP address has fetched in the five minutes before it failed, the newest first; 10 at most.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fetched: Vec<FetchedConfiguration>,
}

/// What a failed health check has seen.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(tag = "type", rename_all = "camelCase")]
pub enum CheckFailure {
    /// No connection could be made, as to a closed port.
    Refused,
    /// No connection or no response came within 2 s.
    NoResponse,
    /// An HTTP response with another status than the expected one.
    Status {
        /// That status.
        status: u16,
    },
    /// The host name has no address.
    UnknownHost,
    /// A failure of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

/// A change of a configuration that a listener has fetched.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct FetchedConfiguration {
    /// The configuration.
    #[serde(flatten)]
    pub name: Name,
    /// The version of the content.
    pub version: U64,
    /// True for a gray release, also that of a rollout.
    pub gray: bool,
    /// When it was fetched.
    pub time: Time,
}

/// The state of an instance. Of several that hold, the first one counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ExplainedState {
    /// It is not registered any more.
    Gone,
    /// A quarantine hides it from readers.
    Quarantined,
    /// Readers do not get it: an operator has disabled it, or its client has registered it so.
    Disabled,
    /// Its heartbeats have stopped, its health check fails, or its client has registered it so.
    Unhealthy,
    /// Readers get it with weight 0. Most send it nothing, but Dubbo ignores this weight.
    Weightless,
    /// Readers get it, but the member with its connection is lost. It goes soon unless its client registers again.
    Orphaned,
    /// Clients may call it.
    Up,
    /// A state of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

impl ExplainedState {
    /// The advice for an instance that has come into this state by `cause`; `None` for one that is up.
    pub fn advice(self, cause: Cause) -> Option<Advice> {
        use ExplainedState::{Disabled, Gone, Orphaned, Quarantined, Up, Weightless};
        Some(match (self, cause) {
            (Up, _) => return None,
            (Disabled, Cause::Registered) => Advice::WaitOrEnable,
            (Quarantined | Disabled, _) => Advice::Enable,
            (Orphaned, _) => Advice::CheckMembers,
            (Weightless, Cause::Operator) => Advice::ResetWeight,
            (Gone, Cause::Operator) => Advice::RegisterAgain,
            (_, Cause::Operator) => Advice::SeeOverrides,
            (_, Cause::Deregistered) => Advice::StartAgain,
            (_, Cause::Replaced) => Advice::UseBatch,
            (_, Cause::AccountLocked | Cause::AccountRemoved) => Advice::CheckAccount,
            (_, Cause::TokenExpired) => Advice::ReplaceToken,
            (_, Cause::BeatsRefused) => Advice::MendRefusal,
            (_, Cause::ConnectionClosed) => Advice::CheckCrash,
            (_, Cause::ConnectionSilent) => Advice::CheckHang,
            (_, Cause::BeatsStopped) => Advice::CheckHeartbeats,
            (_, Cause::Probe) => Advice::CheckPort,
            (_, Cause::NodeLost | Cause::MoveFailed) => Advice::CheckServerList,
            (_, Cause::CutOff) => Advice::ReadNodeLog,
            (_, Cause::Repair) => Advice::Verify,
            (_, Cause::Mirrored) => Advice::CheckNacos,
            (_, Cause::BridgeEnded) => Advice::MoveClient,
            (_, Cause::Registered | Cause::Expired | Cause::BeatsResumed | Cause::Unknown) => {
                Advice::CheckClient
            }
        })
    }
}
