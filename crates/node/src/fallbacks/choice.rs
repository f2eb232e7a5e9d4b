//! Chooses the instances in a caller's list, among a service's own instances and those of its fallback sources.
//!
//! A service with fewer than `min_instances` usable instances borrows from its *sources*, which are services in other
//! groups, namespaces or sites. Sources are added whole and in order, until there are enough instances. Only when
//! callers would have nothing to call do they get a stale list, or unhealthy instances that a protection threshold
//! shows. A *drain* of a namespace reverses the preference, and moves its callers to another site. The difficulty is
//! that a caller may ask for one cluster of a service only, and a drain must not leave it without instances.
//!
//! For example, `orders` at the site east has one instance in the default cluster and one in the cluster `gpu`. Its
//! source at west has only the default cluster. At 10:00 an operator drains east, and callers still get both instances
//! of east, because west cannot serve `gpu`. At 10:05 west gets an instance in `gpu`, and all callers move there. If
//! that instance is then quarantined at east, they all return. The test
//! `a_service_stays_whole_until_the_other_site_serves_each_of_its_clusters` plays this.
//!
//! It would be simpler to leave out the drained instances whenever the other site has any instance. But then the
//! callers of `gpu` would get an empty list, although their provider at east still runs.
//!
//! A service is split between the sites only if each of them has a cluster that the other lacks. The choice has no
//! memory and reads no clock: the same lists always give the same result.

use std::collections::BTreeSet;
use std::sync::Arc;

use rollcall_core::registry::{HiddenRows, Quarantine};
use rollcall_core::{Freshness, Instance, Selection, ServiceKey, ServiceView};
use smol_str::SmolStr;

use crate::fallbacks::drains::DrainedNamespaces;
use crate::fallbacks::source_lists::SourceList;

type Addresses = BTreeSet<(SmolStr, u16)>;

/// A service for which instances are chosen.
pub(super) struct Borrower<'a> {
    pub(super) own: &'a ServiceView,
    pub(super) min_instances: usize,
    pub(super) quarantines: &'a [(HiddenRows, Arc<Quarantine>)],
}

/// The instances of a caller's list.
#[derive(Default)]
pub(super) struct Choice {
    /// The own instances that a drain leaves in the list; `None` for all.
    pub(super) remaining: Option<Vec<Arc<Instance>>>,
    pub(super) borrowed: Vec<(ServiceKey, Vec<Arc<Instance>>)>,
    pub(super) protection: Option<f64>,
    /// The clusters that a drain would empty, and whose callers it therefore does not move.
    pub(super) unserved: Vec<SmolStr>,
    /// True when the callers of the other clusters have moved all the same.
    pub(super) is_split: bool,
}

/// What one source lends to callers that would have nothing to call.
struct LastResort {
    source: ServiceKey,
    instances: Vec<Arc<Instance>>,
    protection: Option<f64>,
}

impl Borrower<'_> {
    /// Chooses the instances without regard to drains. Reads only as many sources as it needs.
    pub(super) fn choose(&self, sources: &mut dyn Iterator<Item = SourceList>) -> Choice {
        let mut consulted = Vec::new();
        let mut choice = self.top_up(true, &mut sources.inspect(|list| consulted.push(list.clone())));
        if choice.borrowed.is_empty()
            && self.own.called(Selection::default()).next().is_none()
            && let Some(found) = self.last_resort(&consulted)
        {
            choice.borrowed.push((found.source, found.instances));
            choice.protection = found.protection;
        }
        choice
    }

    /// Chooses the instances while namespaces are drained. Takes the first of these lists that has all clusters of the
    /// ordinary choice: the list without drained instances (but for shared persistent ones), the list without the
    /// drained instances of other sites, and the ordinary one. If the first list lacks a cluster, but also has one that
    /// the chosen list lacks, callers get the first list, and drained instances serve only the clusters that it lacks.
    pub(super) fn choose_around(&self, drained: &DrainedNamespaces, sources: &[SourceList]) -> Choice {
        let is_drained = |view: &ServiceView| drained.contains_key(view.service().namespace());
        let keeps_own = !is_drained(self.own);
        let ordinary = self.choose(&mut sources.iter().cloned());
        let needed = self.clusters(&ordinary);
        if needed.is_empty() {
            return ordinary;
        }
        let undrained = sources.iter().filter(|list| !is_drained(&list.view));
        let mut moved = self.top_up(
            keeps_own,
            &mut undrained.filter(|list| keeps_own || list.is_remote()).cloned(),
        );
        moved.remaining = (!keeps_own).then(|| self.shared(&moved, sources));
        let unserved = Vec::from_iter(needed.difference(&self.clusters(&moved)).cloned());
        if unserved.is_empty() {
            return moved;
        }
        let near = sources
            .iter()
            .filter(|list| !list.is_remote() || !is_drained(&list.view));
        let near = self.top_up(true, &mut near.cloned());
        let staying = if needed.is_subset(&self.clusters(&near)) {
            near
        } else {
            ordinary
        };
        if self.clusters(&moved).is_subset(&self.clusters(&staying)) {
            return Choice { unserved, ..staying };
        }
        self.split(moved, &staying, unserved)
    }

    /// Adds to `moved` what callers get of `staying` in the `unserved` clusters.
    fn split(&self, mut moved: Choice, staying: &Choice, unserved: Vec<SmolStr>) -> Choice {
        // A protection threshold may have shown these instances as healthy. The new list has no threshold, so they are
        // marked as healthy here.
        let kept = |instances: &mut dyn Iterator<Item = &Arc<Instance>>| {
            let kept = instances.filter(|it| unserved.contains(&it.cluster));
            Vec::from_iter(kept.map(|it| {
                Arc::new(Instance {
                    healthy: true,
                    ..Instance::clone(it)
                })
            }))
        };
        if let Some(remaining) = &mut moved.remaining {
            remaining.extend(kept(&mut self.called_own(staying).into_iter()));
        }
        for (source, instances) in &staying.borrowed {
            let added = kept(&mut instances.iter());
            moved
                .borrowed
                .extend((!added.is_empty()).then(|| (source.clone(), added)));
        }
        Choice {
            unserved,
            is_split: true,
            ..moved
        }
    }

    /// Adds whole current sources until there are enough usable instances.
    fn top_up(&self, keeps_own: bool, sources: &mut dyn Iterator<Item = SourceList>) -> Choice {
        let mut choice = Choice::default();
        let mut n_usable = usable(self.own)
            .filter(|_| keeps_own)
            .take(self.min_instances)
            .count();
        let mut listed = Addresses::new();
        if keeps_own && n_usable < self.min_instances {
            listed.extend(usable(self.own).map(address));
        }
        while n_usable < self.min_instances
            && let Some(list) = sources.next()
        {
            let offered = usable(&list.view).filter(|_| list.freshness == Freshness::Current);
            let added = self.allowed(&list, offered.filter(|it| !listed.contains(&address(it))));
            listed.extend(added.iter().map(address));
            n_usable += added.len();
            if !added.is_empty() {
                choice.borrowed.push((list.view.service().clone(), added));
            }
        }
        choice
    }

    /// Finds instances for callers that would have nothing to call. Takes the first current source that has reached its
    /// protection threshold, else the first stale source with usable instances, else a stale one that has reached its
    /// threshold.
    fn last_resort(&self, lists: &[SourceList]) -> Option<LastResort> {
        let with = |freshness: Freshness| lists.iter().filter(move |list| list.freshness == freshness);
        let protected = |freshness: Freshness| {
            with(freshness)
                .filter(|list| list.view.is_protected())
                .map(move |list| LastResort {
                    source: list.view.service().clone(),
                    instances: self.allowed(list, list.view.called(Selection::default())),
                    protection: list.view.protection(),
                })
        };
        let stale = with(Freshness::Stale).map(|list| LastResort {
            source: list.view.service().clone(),
            instances: self.allowed(list, usable(&list.view)),
            protection: None,
        });
        protected(Freshness::Current)
            .chain(stale)
            .chain(protected(Freshness::Stale))
            .find(|found| !found.instances.is_empty())
    }

    /// Leaves out the addresses that an operator has taken out of service. Another site cannot overrule a health check either.
    fn allowed<'a>(
        &self,
        source: &SourceList,
        offered: impl Iterator<Item = &'a Arc<Instance>>,
    ) -> Vec<Arc<Instance>> {
        let fails_check = |it: &Instance| it.is_persistent && !it.healthy && source.is_remote();
        let barred = self
            .own
            .instances()
            .filter(|it| !it.enabled || it.weight <= 0.0 || fails_check(it));
        let mut barred: Addresses = barred.map(address).collect();
        barred.extend(
            self.quarantines
                .iter()
                .map(|(rows, _)| (rows.ip.clone(), rows.port)),
        );
        offered
            .filter(|it| !barred.contains(&address(it)))
            .cloned()
            .collect()
    }

    /// The own persistent instances that a lending site also has, but does not lend. They belong to neither site.
    fn shared(&self, moved: &Choice, sources: &[SourceList]) -> Vec<Arc<Instance>> {
        let lent: Addresses = moved.lent().map(address).collect();
        let lenders = sources.iter().filter(|list| moved.borrows_from(list));
        let known: Addresses = lenders
            .flat_map(|list| list.view.instances())
            .map(address)
            .collect();
        usable(self.own)
            .filter(|it| it.is_persistent && known.contains(&address(it)) && !lent.contains(&address(it)))
            .cloned()
            .collect()
    }

    fn clusters(&self, choice: &Choice) -> BTreeSet<SmolStr> {
        let listed = self.called_own(choice).into_iter().chain(choice.lent());
        listed.map(|it| it.cluster.clone()).collect()
    }

    /// The own instances that some caller gets. The protection threshold applies to the own list, after the filter of a caller.
    fn called_own<'a>(&'a self, choice: &'a Choice) -> Vec<&'a Arc<Instance>> {
        let mut called = Vec::from_iter(own_part(self.own, choice.remaining.as_deref()));
        if choice.borrowed.is_empty() && choice.remaining.is_none() && self.own.protection().is_some() {
            let mut unserved = BTreeSet::from_iter(self.own.instances().map(|it| &it.cluster));
            called.iter().for_each(|it| _ = unserved.remove(&it.cluster));
            for cluster in unserved {
                let of_cluster = self.own.instances().filter(move |it| it.cluster == *cluster);
                called.extend(Selection::default().called(of_cluster, self.own.protection()));
            }
        }
        called
    }
}

impl Choice {
    pub(super) fn borrows_from(&self, list: &SourceList) -> bool {
        self.borrowed
            .iter()
            .any(|(source, _)| source == list.view.service())
    }

    fn lent(&self) -> impl Iterator<Item = &Arc<Instance>> {
        self.borrowed.iter().flat_map(|(_, instances)| instances)
    }
}

/// The own instances in a list that has borrowed ones. See [`Choice::remaining`].
pub(super) fn own_part<'a>(
    own: &'a ServiceView,
    remaining: Option<&'a [Arc<Instance>]>,
) -> impl Iterator<Item = &'a Arc<Instance>> {
    let all = usable(own).filter(move |_| remaining.is_none());
    all.chain(remaining.unwrap_or_default())
}

/// The instances that are enabled, have a weight, and are really healthy, whatever a protection threshold shows.
pub(super) fn usable(view: &ServiceView) -> impl Iterator<Item = &Arc<Instance>> {
    view.instances().filter(|instance| instance.is_usable())
}

fn address(instance: &Arc<Instance>) -> (SmolStr, u16) {
    (instance.ip.clone(), instance.port)
}
