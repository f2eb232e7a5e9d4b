//! Answers queries for lists of instances and names, from the data of this node.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use rollcall_core::registry::ReadOver;
use rollcall_core::sync::Mutex;
use rollcall_core::{Instance, Millis, NameRange, Now, Registry, ServiceKey, ServiceView};

use crate::context::NodeContext;
use crate::error::{MissingData, NodeError};
use crate::fallbacks::{self, Fallbacks};
use crate::operators::switches::Switches;
use crate::pattern_watches::Names;
use crate::request::ServiceNames;
use crate::rights::Scope;

/// The list of a service, with the times for the message to the client.
#[derive(Clone, Debug)]
pub struct ServiceAnswer {
    /// The list.
    pub view: Arc<ServiceView>,
    /// `lastRefTime` of the message, in milliseconds since the Unix epoch.
    pub last_ref_time: Millis,
    /// How long clients may use the list before they ask again.
    pub cache: Millis,
}

/// Answers queries of clients. Check each call with `Admission::admit` first, because a node that is still loading has
/// incomplete lists.
pub struct Lists {
    context: Arc<NodeContext>,
    switches: Arc<Switches>,
    fallbacks: Arc<Fallbacks>,
    /// See [`Lists::expect_providers`].
    expected: Mutex<BTreeSet<ServiceKey>>,
}

impl Lists {
    pub(crate) fn new(
        context: &Arc<NodeContext>,
        switches: &Arc<Switches>,
        fallbacks: &Arc<Fallbacks>,
    ) -> Self {
        Lists {
            context: context.clone(),
            switches: switches.clone(),
            fallbacks: fallbacks.clone(),
            expected: Mutex::default(),
        }
    }

    /// Notes whether the cluster has a store whose persistent instances and fallback rules this node has never got.
    pub fn set_awaits_store(&self, awaits_store: bool) {
        self.context.awaits_store.store(awaits_store, Ordering::Release);
    }

    /// See [`Lists::set_awaits_store`].
    pub fn awaits_store(&self) -> bool {
        self.context.awaits_store()
    }

    /// The list of [`Lists::query`], for a response or a push. It is refused if it may differ from the right one only because
    /// this node does not know an instance yet. Clients then keep their caches.
    ///
    /// # Errors
    /// [`NodeError::Awaits`].
    pub fn serve(&self, service: &ServiceKey, now: Now) -> Result<ServiceAnswer, NodeError> {
        // The store may arrive after the list is read.
        let awaits_store = self.awaits_store();
        let answer = self.query(service, now);
        if awaits_store && answer.view.is_empty() {
            Err(NodeError::Awaits(MissingData::Store))
        } else if answer.view.is_empty() && self.awaits_providers(Some(service), now) {
            Err(NodeError::Awaits(MissingData::FormerProviders))
        } else if fallbacks::is_borrowed(answer.view.version())
            && self.fallbacks.is_paused(now)
            && !self.fallbacks.is_namespace_drained(service.namespace())
        {
            Err(NodeError::Awaits(MissingData::Providers))
        } else {
            Ok(answer)
        }
    }

    /// The list of [`Lists::serve`], for a query from this address.
    ///
    /// # Errors
    /// [`NodeError::Awaits`].
    pub fn serve_query(
        &self,
        service: &ServiceKey,
        over: ReadOver,
        from: IpAddr,
        now: Now,
    ) -> Result<ServiceAnswer, NodeError> {
        self.context.registry.note_read(service, over, from, now);
        self.serve(service, now)
    }

    /// Notes the services that had instances in a disk snapshot that is too old to be used.
    pub fn expect_providers(&self, services: impl Iterator<Item = ServiceKey>) {
        self.expected.lock().extend(services);
    }

    /// True while the providers of such a snapshot may not have registered again; for `Some`, those of this service.
    pub fn awaits_providers(&self, service: Option<&ServiceKey>, now: Now) -> bool {
        let NodeContext { engine, registry, .. } = &*self.context;
        let has_returned = |service| {
            registry
                .service(service)
                .is_some_and(|found| found.status().changed_at.is_some())
        };
        engine.awaits_providers(now)
            && match service {
                Some(service) => !has_returned(service) && self.expected.lock().contains(service),
                None => !self.expected.lock().is_empty(),
            }
    }

    /// The list of a service, with the instances that it borrows. Clients get it through [`Lists::serve`].
    pub fn query(&self, service: &ServiceKey, now: Now) -> ServiceAnswer {
        self.answer(self.fallbacks.read(service, now))
    }

    /// The own list of a service, for writers and operators.
    pub fn registered(&self, service: &ServiceKey, now: Now) -> ServiceAnswer {
        self.answer(self.context.registry.read(service, now))
    }

    fn answer(&self, (view, last_ref_time): (Arc<ServiceView>, Millis)) -> ServiceAnswer {
        ServiceAnswer {
            view,
            last_ref_time,
            cache: self.switches.push_cache(),
        }
    }

    /// A page of the service names of a group that `scope` shows, borrowed ones included, sorted.
    ///
    /// # Errors
    /// [`NodeError::Page`] for a negative page size.
    pub fn service_names(
        &self,
        namespace: &str,
        group: &str,
        page_no: i64,
        page_size: i64,
        scope: &Scope,
    ) -> Result<ServiceNames, NodeError> {
        if page_size < 0 {
            return Err(NodeError::Page(page_size));
        }
        let start = page_no.saturating_sub(1).saturating_mul(page_size).max(0) as usize;
        let catalog = self.context.registry.catalog();
        let mut all =
            self.fallbacks
                .sources()
                .borrowed_names(&self.fallbacks.rules(), namespace, Some(group));
        if all.is_empty() {
            let is_shown: &dyn Fn(&ServiceKey) -> bool = &|key| scope.shows(key);
            let is_shown = (!matches!(scope, Scope::Everything)).then_some(is_shown);
            let (count, names) = catalog.page(namespace, group, (start, page_size as usize), is_shown);
            return Ok(ServiceNames { count, names });
        }
        all.extend(catalog.entries(namespace, Some(group)));
        all.retain(|key, _| scope.shows(key));
        let page = all.keys().skip(start).take(page_size as usize);
        Ok(ServiceNames {
            count: all.len(),
            names: page.map(|key| key.name().into()).collect(),
        })
    }

    /// One instance, enabled or disabled.
    ///
    /// # Errors
    /// [`NodeError::ClusterEmpty`], [`NodeError::InstanceNotFound`].
    pub fn instance(
        &self,
        service: &ServiceKey,
        ip: &str,
        port: u16,
        cluster: &str,
    ) -> Result<Arc<Instance>, NodeError> {
        instance(&self.context.registry, service, ip, port, cluster)
    }
}

impl Names<ServiceKey> for Lists {
    fn version(&self) -> u64 {
        self.context.registry.catalog().version()
    }

    fn changed_since(&self, version: u64) -> Option<Vec<ServiceKey>> {
        self.context.registry.catalog().changed_since(version)
    }

    fn matching(
        &self,
        range: NameRange<'_>,
        limit: usize,
        is_meant: &dyn Fn(&ServiceKey) -> bool,
    ) -> Vec<ServiceKey> {
        self.context
            .registry
            .catalog()
            .matching_in(range, limit, is_meant)
    }

    fn borrowed_version(&self) -> u64 {
        self.fallbacks.names_version()
    }

    fn borrows(&self, namespace: &str) -> bool {
        !self.fallbacks.rules().in_namespace(namespace).is_empty()
    }

    fn borrowed(&self, namespace: &str, group: Option<&str>) -> Vec<ServiceKey> {
        let names = self
            .fallbacks
            .sources()
            .borrowed_names(&self.fallbacks.rules(), namespace, group);
        names
            .into_iter()
            .filter_map(|(key, has_instance)| has_instance.then_some(key))
            .collect()
    }
}

/// One instance of a registry.
pub(crate) fn instance(
    registry: &Registry,
    service: &ServiceKey,
    ip: &str,
    port: u16,
    cluster: &str,
) -> Result<Arc<Instance>, NodeError> {
    let view = registry.service(service).map(|s| s.view());
    let view = view
        .filter(|v| !v.is_empty())
        .ok_or_else(|| NodeError::ClusterEmpty {
            cluster: cluster.to_owned(),
            service: service.grouped_name().to_owned(),
        })?;
    let found = view.get(ip, port, cluster).cloned();
    found.ok_or(NodeError::InstanceNotFound)
}
