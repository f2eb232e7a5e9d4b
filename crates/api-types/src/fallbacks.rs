//! Rules by which services borrow instances from other groups and namespaces.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Json, Name, Nothing, Page, Paging, default_namespace};

crate::endpoints! {
    /// Lists the fallback rules of the namespaces that the caller may see, in the order of namespace, group and service.
    ListFallbacks: GET "fallbacks" (FallbacksQuery, Nothing) -> Json<Page<Fallback>>;
    /// Adds a fallback rule, or replaces the one with this namespace, group and service. Only for administrators.
    ///
    /// Whoever may read a service of the rule gets the instances that it borrows.
    SetFallback: PUT "fallback" (FallbackQuery, Json<FallbackBody>) -> Json<FallbackReport>;
    /// Removes a fallback rule. Only for administrators.
    RemoveFallback: DELETE "fallback" (FallbackQuery, Nothing) -> Json<FallbackReport>;
}

/// Which rules are wanted.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct FallbacksQuery {
    /// Only those of this namespace.
    pub namespace: Option<String>,
    /// The page.
    #[serde(flatten)]
    pub paging: Paging,
}

/// The rule that is changed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FallbackQuery {
    /// The id of the namespace that callers ask.
    #[serde(default = "default_namespace")]
    pub namespace: String,
    /// Their group. Without it, the rule is for all groups.
    pub group: Option<String>,
    /// The name of a service, or a prefix that ends with `*`. Without it, the rule is for all services.
    pub service: Option<String>,
    /// Only reports what would happen.
    #[serde(default)]
    pub dry_run: bool,
}

/// What a rule says.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct FallbackBody {
    /// Up to 16 sources, in order. An empty list exempts the services from wider rules.
    pub sources: Vec<FallbackSource>,
    /// A service borrows while it has fewer usable instances: 1 to 100,000, by default 1.
    pub min_instances: Option<u32>,
    /// Allows a link between a production namespace and one without that mark.
    #[serde(default)]
    pub force: bool,
}

/// A place from which services are borrowed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FallbackSource {
    /// The id of the namespace.
    pub namespace: String,
    /// The group; null for the one that the caller asks for.
    pub group: Option<String>,
}

impl fmt::Display for FallbackSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.namespace)?;
        self.group.iter().try_for_each(|group| write!(f, "/{group}"))
    }
}

/// A fallback rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Fallback {
    /// The id of the namespace that callers ask.
    pub namespace: String,
    /// Their group; null for all.
    pub group: Option<String>,
    /// The name of a service, or a prefix that ends with `*`; null for all.
    pub service: Option<String>,
    /// The sources, in order. Without one, the rule exempts its services from wider rules.
    pub sources: Vec<FallbackSource>,
    /// A service borrows while it has fewer usable instances.
    pub min_instances: u32,
}

/// The services of the rule, such as `feature-1/*/seata*`.
impl fmt::Display for Fallback {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let group = self.group.as_deref().unwrap_or("*");
        let service = self.service.as_deref().unwrap_or("*");
        write!(f, "{}/{group}/{service}", self.namespace)
    }
}

/// What the change of a rule does to the lists that the responding node has now.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct FallbackReport {
    /// True when nothing was written.
    pub dry_run: bool,
    /// The rule that is set or removed.
    pub rule: Fallback,
    /// The rule that it replaces.
    pub replaced: Option<Fallback>,
    /// The first 1,000 services whose callers get another list.
    pub changes: Vec<BorrowedListChange>,
    /// The number of all such services.
    pub change_count: usize,
    /// The first 1,000 services of a new rule that exist in several of its places, each as the list of these.
    pub duplicates: Vec<Vec<Name>>,
    /// The number of all such services.
    pub duplicate_count: usize,
    /// The sources of a new rule that have no instance for it.
    pub empty_sources: Vec<FallbackSource>,
}

/// A service whose callers get another list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct BorrowedListChange {
    /// The name that callers ask for.
    pub service: Name,
    /// The services from which it borrows before the change.
    pub before: Vec<Name>,
    /// The same after the change.
    pub after: Vec<Name>,
    /// The number of instances that it borrows after the change.
    pub instances: usize,
}
