//! Decides which instances a service borrows.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::Arc;

use foldhash::quality::FixedState;
use rollcall_core::registry::{HiddenRows, Quarantine};
use rollcall_core::{Freshness, Instance, Registry, Selection, ServiceKey, ServiceView};
use smol_str::SmolStr;

use crate::fallbacks::rules::{FallbackRule, FallbackRules};
use crate::fallbacks::source_lists::{SourceList, SourceLists};

/// Sets the versions of borrowed lists apart from those that the registry counts.
pub(super) const BORROWED: u64 = 1 << 63;

/// What a rule gives to one service at one moment.
#[derive(Clone, Debug)]
pub struct Borrowing {
    /// The rule that applies.
    pub rule: Arc<FallbackRule>,
    /// The sources that add instances, in order. Empty while callers get the own list.
    pub borrowed: Vec<(ServiceKey, Vec<Arc<Instance>>)>,
    /// The protection threshold of the source, if it lends unhealthy instances as the last resort.
    protection: Option<f64>,
    /// The sources that were needed for the decision.
    pub(super) consulted: Vec<ServiceKey>,
    /// The [`version_of`] the decision, by [`version_and_freshness`] of these sources.
    pub(super) version: u64,
    /// The version of the caller's list. It has the choice of sources in place of their freshness, so a cut link pushes
    /// nothing to callers that keep their list.
    list_version: u64,
}

/// What one source lends to callers that would have nothing to call.
struct LastResort {
    source: ServiceKey,
    instances: Vec<Arc<Instance>>,
    protection: Option<f64>,
}

impl FallbackRules {
    /// What a service would borrow from local sources alone; `None` when no rule applies to it.
    pub fn borrowing(&self, registry: &Registry, service: &ServiceKey) -> Option<Borrowing> {
        SourceLists {
            registry,
            remote: None,
        }
        .borrowing(self, service)
    }
}

impl SourceLists<'_> {
    /// What a service borrows now by `rules`; `None` when none applies to it.
    pub fn borrowing(&self, rules: &FallbackRules, service: &ServiceKey) -> Option<Borrowing> {
        let rule = rules.rule_for(service)?;
        let own = self.registry.service(service).map(|found| found.shown());
        let own = own.unwrap_or_else(|| Arc::new(self.registry.empty_view(service)));
        Some(Borrowing::decide(rule, &own, *self))
    }
}

impl Borrowing {
    pub(super) fn decide(rule: &Arc<FallbackRule>, own: &ServiceView, lookup: SourceLists<'_>) -> Self {
        let wanted = rule.min_instances as usize;
        let quarantines = lookup.registry.hidden_rows(own.service());
        let mut n_usable = usable(own).take(wanted).count();
        // Addresses that the list has already, or that an operator has taken out of service.
        let mut excluded = BTreeSet::new();
        if n_usable < wanted {
            let settled = own
                .instances()
                .filter(|i| i.healthy || !i.enabled || i.weight <= 0.0);
            excluded.extend(settled.map(|i| (i.ip.clone(), i.port)));
            excluded.extend(quarantines.iter().map(|(rows, _)| (rows.ip.clone(), rows.port)));
        }
        let mut borrowed = Vec::new();
        let mut consulted = Vec::new();
        let mut lists = Vec::new();
        let mut sources = rule.sources_of(own.service());
        while n_usable < wanted
            && let Some(source) = sources.next()
        {
            let list = lookup.list(&source);
            let current = list.iter().filter(|list| list.freshness == Freshness::Current);
            let offered = current.flat_map(|list| usable(&list.view));
            let added = without(offered, &excluded);
            excluded.extend(added.iter().map(|i| (i.ip.clone(), i.port)));
            n_usable += added.len();
            if !added.is_empty() {
                borrowed.push((source.clone(), added));
            }
            consulted.push(source);
            lists.push(list);
        }
        let mut protection = None;
        if n_usable == 0
            && own.called(Selection::default()).next().is_none()
            && let Some(found) = last_resort(&lists, &excluded)
        {
            borrowed.push((found.source, found.instances));
            protection = found.protection;
        }
        let version_and_choice = |list: &SourceList| {
            let lends = borrowed.iter().any(|(source, _)| source == list.view.service());
            (list.view.version(), lends)
        };
        let inputs = lists.iter().map(|list| list.as_ref().map(version_and_freshness));
        let choices = lists.iter().map(|list| list.as_ref().map(version_and_choice));
        Borrowing {
            version: version_of(rule, own, &quarantines, inputs),
            list_version: version_of(rule, own, &quarantines, choices),
            rule: rule.clone(),
            borrowed,
            protection,
            consulted,
        }
    }

    /// The caller's list; `None` when that is the own one.
    pub(super) fn view(&self, own: &ServiceView, registry: &Registry) -> Option<Arc<ServiceView>> {
        if self.borrowed.is_empty() {
            return None;
        }
        let instances = usable(own).chain(self.borrowed.iter().flat_map(|(_, instances)| instances));
        let rows: Vec<_> = instances.map(|i| (i.row_key(), Some(i.clone()))).collect();
        Some(Arc::new(registry.empty_view(own.service()).changed(
            self.list_version,
            &rows,
            self.protection,
        )))
    }
}

/// The first current source that is protected, else the first stale one with usable instances, else a stale protected one.
fn last_resort(lists: &[Option<SourceList>], excluded: &BTreeSet<(SmolStr, u16)>) -> Option<LastResort> {
    let views = |freshness: Freshness| {
        let meant = lists
            .iter()
            .flatten()
            .filter(move |list| list.freshness == freshness);
        meant.map(|list| &*list.view)
    };
    let protected = |freshness: Freshness| {
        views(freshness)
            .filter(|view| view.is_protected())
            .map(move |view| LastResort {
                source: view.service().clone(),
                instances: without(view.called(Selection::default()), excluded),
                protection: view.protection(),
            })
    };
    let stale = views(Freshness::Stale).map(|view| LastResort {
        source: view.service().clone(),
        instances: without(usable(view), excluded),
        protection: None,
    });
    protected(Freshness::Current)
        .chain(stale)
        .chain(protected(Freshness::Stale))
        .find(|found| !found.instances.is_empty())
}

/// By their real health, whatever a protection threshold shows.
fn usable(view: &ServiceView) -> impl Iterator<Item = &Arc<Instance>> {
    view.instances().filter(|instance| instance.is_usable())
}

fn without<'a>(
    offered: impl Iterator<Item = &'a Arc<Instance>>,
    excluded: &BTreeSet<(SmolStr, u16)>,
) -> Vec<Arc<Instance>> {
    offered
        .filter(|i| !excluded.contains(&(i.ip.clone(), i.port)))
        .cloned()
        .collect()
}

/// What a decision rests on of one source.
pub(super) fn version_and_freshness(list: &SourceList) -> (u64, Freshness) {
    (list.view.version(), list.freshness)
}

/// A hash of all that a decision rests on. A list that is dropped and built again has the same version, and so causes no push.
pub(super) fn version_of(
    rule: &FallbackRule,
    own: &ServiceView,
    quarantines: &[(HiddenRows, Arc<Quarantine>)],
    sources: impl Iterator<Item = impl Hash>,
) -> u64 {
    let mut hasher = FixedState::default().build_hasher();
    (rule, own.service(), own.version()).hash(&mut hasher);
    quarantines.iter().for_each(|(rows, _)| rows.hash(&mut hasher));
    sources.for_each(|source| source.hash(&mut hasher));
    hasher.finish() | BORROWED
}
