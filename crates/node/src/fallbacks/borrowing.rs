//! Decides which instances a service borrows.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::Arc;

use foldhash::quality::FixedState;
use rollcall_core::registry::{HiddenRows, Quarantine};
use rollcall_core::{Instance, Registry, Selection, ServiceKey, ServiceView};
use smol_str::SmolStr;

use crate::fallbacks::rules::{FallbackRule, FallbackRules};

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
    /// See [`version_of`].
    pub(super) version: u64,
}

impl FallbackRules {
    /// What a service borrows now; `None` when no rule applies to it.
    pub fn borrowing(&self, registry: &Registry, service: &ServiceKey) -> Option<Borrowing> {
        let rule = self.rule_for(service)?;
        let own = shown(registry, service).unwrap_or_else(|| Arc::new(registry.empty_view(service)));
        Some(Borrowing::decide(rule, &own, registry))
    }
}

impl Borrowing {
    pub(super) fn decide(rule: &Arc<FallbackRule>, own: &ServiceView, registry: &Registry) -> Self {
        let wanted = rule.min_instances as usize;
        let quarantines = registry.hidden_rows(own.service());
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
        let mut views = Vec::new();
        let mut sources = rule.sources_of(own.service());
        while n_usable < wanted
            && let Some(source) = sources.next()
        {
            let view = shown(registry, &source);
            let offered = view.as_deref().into_iter().flat_map(usable);
            let added = without(offered, &excluded);
            excluded.extend(added.iter().map(|i| (i.ip.clone(), i.port)));
            n_usable += added.len();
            if !added.is_empty() {
                borrowed.push((source.clone(), added));
            }
            consulted.push(source);
            views.push(view);
        }
        let mut protection = None;
        if n_usable == 0 && own.called(Selection::default()).next().is_none() {
            for view in views.iter().flatten().filter(|view| view.is_protected()) {
                let added = without(view.called(Selection::default()), &excluded);
                if !added.is_empty() {
                    borrowed.push((view.service().clone(), added));
                    protection = view.protection();
                    break;
                }
            }
        }
        Borrowing {
            version: version_of(rule, own, &quarantines, views.into_iter()),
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
            self.version,
            &rows,
            self.protection,
        )))
    }
}

/// The own list of a service, also while a guard keeps it.
pub(super) fn shown(registry: &Registry, service: &ServiceKey) -> Option<Arc<ServiceView>> {
    registry.service(service).map(|found| found.shown())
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

/// A hash of all that a decision rests on. A list that is dropped and built again has the same version, and so causes no push.
pub(super) fn version_of(
    rule: &FallbackRule,
    own: &ServiceView,
    quarantines: &[(HiddenRows, Arc<Quarantine>)],
    sources: impl Iterator<Item = Option<Arc<ServiceView>>>,
) -> u64 {
    let mut hasher = FixedState::default().build_hasher();
    (rule, own.service(), own.version()).hash(&mut hasher);
    quarantines.iter().for_each(|(rows, _)| rows.hash(&mut hasher));
    sources.for_each(|view| view.map(|view| view.version()).hash(&mut hasher));
    hasher.finish() | BORROWED
}
