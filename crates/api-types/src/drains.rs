//! Drains: the calls of a namespace go to another site for a time.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::fallbacks::Fallback;
use crate::sites::SiteReader;
use crate::{Conditional, Etag, Json, MissingMember, Name, NoQuery, Nothing, Span, Time};

crate::endpoints! {
    /// Lists the drained namespaces that the caller may see, and the drained sources of their rules.
    ListSiteDrains: GET "drains" (NoQuery, Nothing) -> Json<Drains>;
    /// Says which calls still reach the instances of a namespace during its drain, or would. Asks all members.
    GetDrainedCalls: GET "drain/calls" (DrainedCallsQuery, Nothing) -> Json<DrainedCalls>;
    /// Moves the callers of a namespace to other sites, or gives its drain a new end. Only for operators. Needs no quorum.
    SetSiteDrain: PUT "drain" (Conditional<DrainQuery>, Json<DrainBody>) -> Json<DrainReport>;
    /// Ends the drain of a namespace, if it has one. Only for operators. Needs no quorum.
    EndSiteDrain: DELETE "drain" (Conditional<DrainQuery>, Nothing) -> Json<EndedDrain>;
}

/// The drain that is changed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DrainQuery {
    /// The id of its namespace.
    pub namespace: String,
    /// Only reports what would happen.
    #[serde(default)]
    pub dry_run: bool,
}

/// How long a drain lasts.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DrainBody {
    /// From now on: 1s to 365d.
    pub duration: Span,
}

/// A drained namespace of this cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Drain {
    /// Its id.
    pub namespace: String,
    /// When the drain ends.
    pub until: Time,
    /// In the list of drains: stands for its end, as `ifMatch` of a write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub etag: Option<Etag>,
}

/// All drains that a node knows.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Drains {
    /// Those of this cluster.
    pub drains: Vec<Drain>,
    /// The namespaces that other sites had drained when their lists were last current, as `NAMESPACE@SITE`.
    pub drained_sources: Vec<String>,
}

/// What a drain does to the services that have usable instances now.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct DrainReport {
    /// True when nothing was changed.
    pub dry_run: bool,
    /// The drain.
    pub drain: Drain,
    /// The drain that it replaces.
    pub replaced: Option<Drain>,
    /// The number of services whose callers move.
    pub moving_count: usize,
    /// The first 1,000 services whose callers stay.
    pub staying: Vec<StayingService>,
    /// The number of all those.
    pub staying_count: usize,
    /// The nodes that poll the namespace through a proxy which drops the headers `Rollcall-*`. Their callers do not move.
    pub older_readers: Vec<SiteReader>,
    /// The members that have not reported their readers. They get the drain when they are back.
    pub missing: Vec<MissingMember>,
}

/// A service that a drain does not move.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct StayingService {
    /// Its name.
    pub service: Name,
    /// Why it stays.
    pub reason: StayReason,
    /// The first ten clusters that would have no instance.
    pub clusters: Vec<String>,
}

/// The namespace whose calls are asked for.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DrainedCallsQuery {
    /// Its id.
    pub namespace: String,
}

impl DrainedCallsQuery {
    /// For the namespace with this id.
    pub fn new(namespace: &str) -> Self {
        DrainedCallsQuery {
            namespace: namespace.to_owned(),
        }
    }
}

/// Where the calls of a namespace go while it is drained, by the lists that the members have now.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct DrainedCalls {
    /// The id of the namespace.
    pub namespace: String,
    /// True when it is drained at all members, and no list has one of its instances, here or at a reader. Then these may be stopped.
    pub may_stop: bool,
    /// The number of services whose callers have moved.
    pub moving_count: usize,
    /// The usable instances that these services have here.
    pub instances_here: usize,
    /// The instances of other sites that their callers get instead.
    pub instances_there: usize,
    /// The names of these sites.
    pub sites: Vec<String>,
    /// The first 1,000 services whose callers stay.
    pub staying: Vec<StayingService>,
    /// The number of all those.
    pub staying_count: usize,
    /// The rules that lend instances of the namespace to other groups or namespaces all the same.
    pub rules: Vec<LendingRule>,
    /// The number of those, with the ones that the caller may not see.
    pub rule_count: usize,
    /// The nodes that poll the namespace through a proxy which drops the headers `Rollcall-*`. Their callers do not move.
    pub older_readers: Vec<SiteReader>,
    /// The other nodes that poll it, and have callers of its instances, or have not said yet where their callers go.
    #[serde(default)]
    pub readers: Vec<CallingReader>,
    /// The members that have not said where their callers go.
    pub missing: Vec<MissingMember>,
}

/// The nodes of another site at one address, whose callers may still get instances of a drained namespace.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct CallingReader {
    /// The address from which they poll.
    pub address: String,
    /// Their rules that lend the instances, as far as a poll has room for them.
    pub rules: Vec<LendingRule>,
    /// The number of all such rules. 0 for nodes that have not said it, because they have only just heard of the drain.
    pub rule_count: usize,
}

/// A fallback rule whose callers a drain does not move.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct LendingRule {
    /// The rule.
    pub rule: Fallback,
    /// The first ten drained services that it lends.
    pub services: Vec<Name>,
    /// The number of all those.
    pub service_count: usize,
}

impl LendingRule {
    /// A rule without services.
    pub fn new(rule: Fallback) -> Self {
        LendingRule {
            rule,
            services: Vec::new(),
            service_count: 0,
        }
    }
}

/// Why a drain does not move a service.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum StayReason {
    /// No fallback rule gives it a source at another site.
    NoRemoteRule,
    /// The lists of its remote sources are stale or missing.
    SiteNotCurrent,
    /// Its current remote sources are drained too.
    SiteDrained,
    /// The other site has no usable instance for one of its clusters. Also stands for the reasons of later releases.
    #[serde(other)]
    NoUsableInstance,
}

/// What has ended.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct EndedDrain {
    /// True when nothing was changed.
    pub dry_run: bool,
    /// The drain; null if there was none.
    pub ended: Option<Drain>,
}
