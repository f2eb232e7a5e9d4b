//! Finds the names that exist only through fallback rules.
//!
//! Nothing is stored for them. A query reads the rules, and looks its first label up in the sources of those that match.

use std::collections::BTreeSet;
use std::sync::Arc;

use rollcall_core::registry::Service;
use rollcall_core::{Freshness, RemoteNamespace, ServiceKey};
use rollcall_node::fallbacks::{FallbackRule, FallbackRules, SourceLists};

use crate::label;
use crate::name_index::{NameIndex, ServiceLabels, closeness_with_default};

/// The names that some rules add to those of the index.
pub(crate) struct BorrowedNames<'a> {
    pub(crate) index: &'a NameIndex<Arc<Service>>,
    /// The services of sites. It is searched only with the namespace of a rule's source, never with that of a query.
    pub(crate) remote_index: &'a NameIndex<ServiceKey>,
    pub(crate) sources: SourceLists<'a>,
    pub(crate) rules: Arc<FallbackRules>,
}

/// A service that a name may stand for.
#[derive(PartialEq)]
struct Candidate {
    key: ServiceKey,
    /// False when a rule lends to every group, and only the label of the query spells this one.
    has_known_group: bool,
}

impl BorrowedNames<'_> {
    /// The service that these labels below the zone stand for.
    pub(crate) fn find(&self, labels: &[&[u8]]) -> Option<ServiceKey> {
        self.best(labels).map(|found| found.key)
    }

    /// The shortest host name that stands for a service now.
    pub(crate) fn name_of(&self, key: &ServiceKey) -> Option<String> {
        let is_meant = |found: Candidate| {
            found.key.namespace() == key.namespace()
                && found.key.name() == key.name()
                && (found.key.group() == key.group() || !found.has_known_group)
        };
        self.index
            .short_name(key, |labels| self.best(labels).is_some_and(is_meant))
    }

    /// True when borrowed names may end with these labels, in a namespace that `is_shown` accepts.
    pub(crate) fn is_parent(&self, labels: &[&[u8]], is_shown: impl Fn(&str) -> bool) -> bool {
        let is_lending = |rule: &&FallbackRule| !rule.sources.is_empty() && is_shown(&rule.namespace);
        let has_group = |group: &[u8], namespace: Option<&[u8]>| {
            let mut seen = BTreeSet::new();
            self.rules_in(namespace)
                .filter(is_lending)
                .any(|rule| match &rule.group {
                    Some(name) => label::closeness(name, group).is_some(),
                    None => rule
                        .sources
                        .iter()
                        .filter(|source| seen.insert(*source))
                        .any(|source| {
                            source.group.is_some() || self.source_has_group(&source.namespace, group)
                        }),
                })
        };
        match *labels {
            [only] => self.rules_in(Some(only)).any(|rule| is_lending(&rule)) || has_group(only, None),
            [group, namespace] => has_group(group, Some(namespace)),
            _ => false,
        }
    }

    fn best(&self, labels: &[&[u8]]) -> Option<Candidate> {
        let asked = ServiceLabels::read(labels)?;
        let ranked = |found: Candidate| {
            let (namespace, group, name) = self.index.rank(&found.key, asked)?;
            Some(((namespace, found.has_known_group, group, name), found))
        };
        // Listed services keep their label, also in a tie.
        let listed = self
            .index
            .competitors(self.index.with_defaults(asked))
            .into_iter();
        let listed = listed.map(|key| Candidate {
            key,
            has_known_group: true,
        });
        let mut listed = listed.filter_map(ranked).peekable();
        match listed.peek() {
            Some(_) => label::only_best(listed),
            None => label::only_best(self.candidates(asked).into_iter().filter_map(ranked)),
        }
    }

    /// The services that borrow from a listed one, and whose names fold like these labels.
    fn candidates(&self, asked: ServiceLabels<'_>) -> Vec<Candidate> {
        let [name, group, _] = self.index.with_defaults(asked);
        let is_asked =
            |spelled: &str| closeness_with_default(spelled, asked.group, &self.index.group).is_some();
        let rules: Vec<_> = self
            .rules_in(asked.namespace)
            .filter(|rule| rule.group.as_deref().is_none_or(is_asked) && may_cover(rule, name))
            .collect();
        let named_group = Some(self.index.group.as_str())
            .filter(|default| is_asked(default))
            .or_else(|| rules.iter().find_map(|rule| rule.group.as_deref()));
        let folded_group = label::folded(&String::from_utf8_lossy(group));
        let mut candidates = Vec::new();
        for rule in &rules {
            for source in &rule.sources {
                let source_group = source.group.as_deref().map_or(group, str::as_bytes);
                for lender in self.lenders(&source.namespace, source_group, name) {
                    let same_group = Some(lender.group()).filter(|same| is_asked(same));
                    let known = rule.group.as_deref().or(same_group).or(named_group);
                    let key = ServiceKey::new(&rule.namespace, known.unwrap_or(&folded_group), lender.name());
                    if self.rules.lends(&lender, &key) {
                        candidates.push(Candidate {
                            key,
                            has_known_group: known.is_some(),
                        });
                    }
                }
            }
        }
        candidates
    }

    /// The services of a source that compete for these labels.
    fn lenders(&self, namespace: &str, group: &[u8], name: &[u8]) -> Vec<ServiceKey> {
        let labels = [name, group, namespace.as_bytes()];
        if !RemoteNamespace::is_qualified(namespace) {
            return self.index.competitors(labels);
        }
        let mut lenders = self.remote_index.competitors(labels);
        lenders.retain(|lender| self.sources.contains(lender));
        lenders
    }

    /// True when a source has a service in a group with this label.
    fn source_has_group(&self, namespace: &str, group: &[u8]) -> bool {
        let parent = [group, namespace.as_bytes()];
        if !RemoteNamespace::is_qualified(namespace) {
            return self.index.is_parent(&parent, |id| id == namespace);
        }
        self.sources.freshness(namespace) != Freshness::Missing
            && self.remote_index.is_parent(&parent, |id| id == namespace)
    }

    /// The rules of the namespaces that a label may stand for.
    fn rules_in(&self, label: Option<&[u8]>) -> impl Iterator<Item = &FallbackRule> {
        let all = self.rules.iter().map(|rule| &**rule);
        all.filter(move |rule| {
            closeness_with_default(&rule.namespace, label, &self.index.namespace).is_some()
        })
    }
}

/// False when no service of the rule can have this label.
fn may_cover(rule: &FallbackRule, label: &[u8]) -> bool {
    let start = rule.service.as_deref().unwrap_or_default().trim_end_matches('*');
    label
        .get(..start.len())
        .is_some_and(|head| label::closeness(start, head).is_some())
}
