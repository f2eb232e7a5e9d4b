//! The lists that this node has of sites, by qualified namespace. They are no rows of the registry, so only rules lead to them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use rollcall_core::registry::FurtherByRow;
use rollcall_core::sync::{Mutex, RwLock};
use rollcall_core::{Entries, Freshness, Registry, RemoteList, RemoteNamespace, ServiceKey, ServiceView};
use smol_str::{SmolStr, ToSmolStr};

/// Hears of each remote service that comes or goes, whatever the freshness of its source. It must not call the node.
pub trait RemoteListingObserver: Send + Sync {
    /// The node has a list of this service.
    fn listed(&self, key: &ServiceKey);

    /// The node has dropped that list.
    fn unlisted(&self, key: &ServiceKey);
}

/// The lists of all sites.
#[derive(Default)]
pub(super) struct RemoteViews {
    /// Orders the updates, which build their views while queries go on. Taken before `sources`.
    writer: Mutex<Writer>,
    sources: RwLock<BTreeMap<SmolStr, RemoteSource>>,
    /// Rises when services appear or disappear.
    names_version: AtomicU64,
}

#[derive(Default)]
struct Writer {
    /// Shared by all sources, so that one that is removed and added again repeats no version.
    last_version: u64,
    observer: Option<Arc<dyn RemoteListingObserver>>,
}

/// One namespace of a site.
pub(super) struct RemoteSource {
    pub(super) freshness: Freshness,
    /// No view is empty.
    pub(super) views: BTreeMap<ServiceKey, Arc<ServiceView>>,
}

/// A list that differs from the one that the node has.
struct ChangedView {
    /// An empty one removes the service.
    view: Arc<ServiceView>,
    /// Kept so that its memory is freed outside the lock.
    former: Option<Arc<ServiceView>>,
}

impl RemoteViews {
    /// Reads a source; `None` if it is unknown or missing.
    pub(super) fn read<R>(&self, namespace: &str, read: impl FnOnce(&RemoteSource) -> R) -> Option<R> {
        let sources = self.sources.read();
        let source = sources.get(namespace)?;
        (source.freshness != Freshness::Missing).then(|| read(source))
    }

    /// The qualified namespaces of all sources, sorted.
    pub(super) fn namespaces(&self) -> Vec<SmolStr> {
        self.sources.read().keys().cloned().collect()
    }

    pub(super) fn names_version(&self) -> u64 {
        self.names_version.load(Ordering::Acquire)
    }

    pub(super) fn observe_listing(&self, observer: Arc<dyn RemoteListingObserver>) {
        let mut writer = self.writer.lock();
        for source in self.sources.read().values() {
            source.views.keys().for_each(|key| observer.listed(key));
        }
        writer.observer = Some(observer);
    }

    /// Sets lists and freshness in one step. Returns the services whose borrowers may get another list.
    pub(super) fn update(
        &self,
        source: &RemoteNamespace,
        lists: Vec<RemoteList>,
        freshness: Freshness,
        registry: &Registry,
    ) -> Vec<ServiceKey> {
        let namespace = source.to_smolstr();
        let key_of = |list: &RemoteList| ServiceKey::new(&namespace, &list.group, &list.name);
        let lists: BTreeMap<_, _> = lists.into_iter().map(|list| (key_of(&list), list)).collect();
        let mut writer = self.writer.lock();
        let mut changes = Vec::new();
        for (key, list) in lists {
            writer.last_version += 1;
            changes.extend(self.changed_view(&key, list, writer.last_version, registry));
        }
        let former_freshness = self.read(&namespace, |source| source.freshness);
        let has_other_freshness = former_freshness.unwrap_or(Freshness::Missing) != freshness;
        if changes.is_empty() && !has_other_freshness {
            return Vec::new();
        }
        self.store(&namespace, &changes, freshness);

        let mut has_other_names = has_other_freshness;
        for change in changes
            .iter()
            .filter(|it| it.former.is_none() || it.view.is_empty())
        {
            has_other_names = true;
            match &writer.observer {
                Some(observer) if change.view.is_empty() => observer.unlisted(change.view.service()),
                Some(observer) => observer.listed(change.view.service()),
                None => {}
            }
        }
        self.names_version
            .fetch_add(has_other_names.into(), Ordering::Release);

        let mut services: Vec<_> = changes.iter().map(|it| it.view.service().clone()).collect();
        if has_other_freshness && let Some(source) = self.sources.read().get(&namespace) {
            services.retain(|key| !source.views.contains_key(key));
            services.extend(source.views.keys().cloned());
        }
        services
    }

    /// Forgets a source, and returns its services.
    pub(super) fn remove(&self, source: &RemoteNamespace) -> Vec<ServiceKey> {
        let writer = self.writer.lock();
        let Some(removed) = self.sources.write().remove(&source.to_smolstr()) else {
            return Vec::new();
        };
        if let Some(observer) = &writer.observer {
            removed.views.keys().for_each(|key| observer.unlisted(key));
        }
        self.names_version.fetch_add(1, Ordering::Release);
        removed.views.into_keys().collect()
    }

    /// `None` when the node has an equal list.
    fn changed_view(
        &self,
        key: &ServiceKey,
        list: RemoteList,
        version: u64,
        registry: &Registry,
    ) -> Option<ChangedView> {
        let former = self
            .sources
            .read()
            .get(key.namespace())
            .and_then(|source| source.views.get(key).cloned());
        let (mut rows, mut further) = (Vec::new(), FurtherByRow::new());
        for entries in Entries::by_row(list.instances) {
            let row = entries.first.row_key();
            further.extend((!entries.further.is_empty()).then(|| (row.clone(), entries.further)));
            rows.push((row, Some(entries.first)));
        }
        let view = registry
            .empty_view(key)
            .changed_with_entries(version, &rows, list.protection, &|row| {
                further.get(row).cloned().unwrap_or_default()
            });
        let is_equal = former.as_ref().map_or(view.is_empty(), |former| {
            former.protection() == view.protection() && former.entries().eq(view.entries())
        });
        (!is_equal).then(|| ChangedView {
            view: Arc::new(view),
            former,
        })
    }

    fn store(&self, namespace: &SmolStr, changes: &[ChangedView], freshness: Freshness) {
        let mut sources = self.sources.write();
        let source = sources.entry(namespace.clone()).or_insert(RemoteSource {
            freshness,
            views: BTreeMap::new(),
        });
        source.freshness = freshness;
        for ChangedView { view, .. } in changes {
            if view.is_empty() {
                source.views.remove(view.service());
            } else {
                source.views.insert(view.service().clone(), view.clone());
            }
        }
    }
}
