//! The rules, and which of them applies to a service.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rollcall_core::registry::Catalog;
use rollcall_core::{RemoteNamespace, ServiceKey};
use smol_str::SmolStr;

/// A place from which services are borrowed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct FallbackSource {
    /// Id of the namespace, or a [qualified one](rollcall_core::RemoteNamespace) such as `prod@west`.
    pub namespace: SmolStr,
    /// The group; `None` for the one that the caller asks for.
    pub group: Option<SmolStr>,
}

/// Where some services borrow instances.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct FallbackRule {
    /// Id of their namespace.
    pub namespace: SmolStr,
    /// Their group; `None` for all.
    pub group: Option<SmolStr>,
    /// Their name, or a prefix that ends with `*`; `None` for all.
    pub service: Option<SmolStr>,
    /// The sources, in order. Without one, the rule exempts its services from wider rules.
    pub sources: Vec<FallbackSource>,
    /// Number of usable instances from which on nothing more is borrowed.
    pub min_instances: u32,
}

impl FallbackRule {
    /// The services that stand in for `service`, in order.
    pub fn sources_of(&self, service: &ServiceKey) -> impl Iterator<Item = ServiceKey> {
        let keys = self.sources.iter().map(move |source| {
            let group = source.group.as_deref().unwrap_or(service.group());
            ServiceKey::new(&source.namespace, group, service.name())
        });
        keys.filter(move |key| key != service)
    }

    /// True when a source is at another site.
    pub fn has_remote_source(&self) -> bool {
        self.sources
            .iter()
            .any(|source| RemoteNamespace::is_qualified(&source.namespace))
    }

    fn covers(&self, service: &ServiceKey) -> bool {
        let has_name = |name: &str| match name.strip_suffix('*') {
            Some(prefix) => service.name().starts_with(prefix),
            None => service.name() == name,
        };
        self.group.as_deref().is_none_or(|group| group == service.group())
            && self.service.as_deref().is_none_or(has_name)
    }

    /// An exact name wins, then the longest prefix, then a group.
    fn precedence(&self) -> (bool, usize, bool) {
        let name = self.service.as_deref().unwrap_or("*");
        (!name.ends_with('*'), name.len(), self.group.is_some())
    }
}

/// All rules of a cluster at one moment.
#[derive(PartialEq, Eq, Debug, Default)]
pub struct FallbackRules {
    /// In each namespace, the rule with the highest precedence comes first.
    by_namespace: BTreeMap<SmolStr, Vec<Arc<FallbackRule>>>,
    lending_namespaces: BTreeSet<SmolStr>,
}

impl FallbackRules {
    /// Takes rules in any order.
    pub fn new(rules: impl IntoIterator<Item = FallbackRule>) -> Self {
        let mut all = FallbackRules::default();
        rules.into_iter().for_each(|rule| all.add(rule));
        all
    }

    fn add(&mut self, rule: FallbackRule) {
        self.lending_namespaces
            .extend(rule.sources.iter().map(|source| source.namespace.clone()));
        let rules = self.by_namespace.entry(rule.namespace.clone()).or_default();
        let place = |rule: &FallbackRule| {
            (
                Reverse(rule.precedence()),
                rule.service.clone(),
                rule.group.clone(),
            )
        };
        let at = rules.partition_point(|other| place(other) < place(&rule));
        rules.insert(at, Arc::new(rule));
    }

    /// True without any rule.
    pub fn is_empty(&self) -> bool {
        self.by_namespace.is_empty()
    }

    /// All rules, by namespace and precedence.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<FallbackRule>> {
        self.by_namespace.values().flatten()
    }

    /// The rules of a namespace, by precedence.
    pub fn in_namespace(&self, namespace: &str) -> &[Arc<FallbackRule>] {
        self.by_namespace.get(namespace).map_or(&[], Vec::as_slice)
    }

    /// The one rule that applies to a service.
    pub fn rule_for(&self, service: &ServiceKey) -> Option<&Arc<FallbackRule>> {
        self.in_namespace(service.namespace())
            .iter()
            .find(|rule| rule.covers(service))
    }

    /// True when some rule has a source in this namespace.
    pub(crate) fn has_source_in(&self, namespace: &str) -> bool {
        self.lending_namespaces.contains(namespace)
    }

    /// True when `service` may borrow from `source`.
    pub fn lends(&self, source: &ServiceKey, service: &ServiceKey) -> bool {
        self.rule_for(service)
            .is_some_and(|rule| rule.sources_of(service).any(|key| key == *source))
    }

    /// The names in a namespace for which a local source lists a service, each with whether a source has an instance.
    ///
    /// A rule without a group lends the services of a source's group to every group. If `group` is `None`, they appear only
    /// in the group of their source.
    pub fn borrowed_names(
        &self,
        catalog: &Catalog,
        namespace: &str,
        group: Option<&str>,
    ) -> BTreeMap<ServiceKey, bool> {
        self.borrowed_among(namespace, group, |id, group| catalog.entries(id, group))
    }

    /// The same for the sources that `entries` lists, as [`Catalog::entries`] does.
    pub(super) fn borrowed_among(
        &self,
        namespace: &str,
        group: Option<&str>,
        entries: impl Fn(&str, Option<&str>) -> Vec<(ServiceKey, bool)>,
    ) -> BTreeMap<ServiceKey, bool> {
        let mut places = BTreeSet::new();
        for rule in self.in_namespace(namespace) {
            let asked = rule.group.as_deref().or(group);
            if group.is_none() || asked == group {
                places.extend(rule.sources.iter().map(|source| (asked, source)));
            }
        }
        let mut names = BTreeMap::new();
        for (asked, place) in places {
            for (source, has_instance) in entries(&place.namespace, place.group.as_deref().or(asked)) {
                let service = ServiceKey::new(namespace, asked.unwrap_or(source.group()), source.name());
                if self.lends(&source, &service) {
                    *names.entry(service).or_insert(false) |= has_instance;
                }
            }
        }
        names
    }
}
