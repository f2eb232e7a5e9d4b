//! Rules by which services borrow instances from other groups, namespaces and sites.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Json, Name, Nothing, Page, Paging, default_namespace};

crate::endpoints! {
    /// Lists the fallback rules of the namespaces that the caller may see, in the order of namespace, group and service.
    ListFallbacks: GET "fallbacks" (FallbacksQuery, Nothing) -> Json<Page<Fallback>>;
    /// Lists the services that borrow instances now, whether or not they are registered here, or have callers.
    ListBorrowingServices: GET "borrowing-services" (FallbacksQuery, Nothing) -> Json<Page<BorrowingService>>;
    /// Adds a fallback rule, or replaces the one with this namespace, group and service. Only for administrators.
    ///
    /// Whoever may read a service of the rule gets the instances that it borrows.
    SetFallback: PUT "fallback" (FallbackQuery, Json<FallbackBody>) -> Json<FallbackReport>;
    /// Removes a fallback rule. Only for administrators.
    RemoveFallback: DELETE "fallback" (FallbackQuery, Nothing) -> Json<FallbackReport>;
}

/// A service whose callers get instances of other services.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct BorrowingService {
    /// The name that callers ask for.
    pub service: Name,
    /// The services that lend, in order. The namespace of a remote one reads `NAMESPACE@SITE`.
    pub sources: Vec<Name>,
    /// The number of borrowed instances.
    pub instances: usize,
    /// True when a drain has moved its callers.
    pub drained: bool,
}

/// Which rules or services are wanted.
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
    /// Allows a link between a production namespace and one without that mark, or to a site whose mark is unknown.
    #[serde(default)]
    pub force: bool,
}

/// A place from which services are borrowed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(from = "SourceFields", into = "SourceFields")]
pub struct FallbackSource {
    /// The id of the namespace. That of a site has the form `prod@west`, which JSON splits into `namespace` and `site`.
    pub namespace: String,
    /// The group; null for the one that the caller asks for.
    pub group: Option<String>,
}

impl FallbackSource {
    /// A source at `site`, or else in this cluster.
    pub fn new(namespace: String, group: Option<String>, site: Option<&str>) -> Self {
        let namespace = match site {
            Some(site) => format!("{namespace}@{site}"),
            None => namespace,
        };
        FallbackSource { namespace, group }
    }

    /// The name of its site; `None` in this cluster.
    pub fn site(&self) -> Option<&str> {
        self.namespace.split_once('@').map(|(_, site)| site)
    }

    /// The id of the namespace without the site.
    pub fn unqualified_namespace(&self) -> &str {
        self.namespace.split('@').next().unwrap_or_default()
    }
}

/// `NAMESPACE[/GROUP][@SITE]`.
impl fmt::Display for FallbackSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.unqualified_namespace())?;
        self.group.iter().try_for_each(|group| write!(f, "/{group}"))?;
        self.site().iter().try_for_each(|site| write!(f, "@{site}"))
    }
}

/// A place from which services are borrowed.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(deny_unknown_fields)]
struct SourceFields {
    /// The id of the namespace.
    namespace: String,
    /// The group; null for the one that the caller asks for.
    group: Option<String>,
    /// The name of the site; absent for a source in this cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    site: Option<String>,
}

impl From<SourceFields> for FallbackSource {
    fn from(fields: SourceFields) -> Self {
        FallbackSource::new(fields.namespace, fields.group, fields.site.as_deref())
    }
}

impl From<FallbackSource> for SourceFields {
    fn from(source: FallbackSource) -> Self {
        SourceFields {
            namespace: source.unqualified_namespace().to_owned(),
            site: source.site().map(str::to_owned),
            group: source.group,
        }
    }
}

#[cfg(test)]
impl JsonSchema for FallbackSource {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "FallbackSource".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        SourceFields::json_schema(generator)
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_remote_source_has_a_site() {
        for (text, value) in [
            ("prod", json!({"namespace": "prod", "group": null})),
            (
                "prod/G@west",
                json!({"namespace": "prod", "group": "G", "site": "west"}),
            ),
        ] {
            let source: FallbackSource = serde_json::from_value(value.clone()).unwrap();
            assert_eq!(source.to_string(), text);
            assert_eq!(json!(source), value);
        }
    }
}
