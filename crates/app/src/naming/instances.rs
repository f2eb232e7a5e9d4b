//! Lists instances, and shows one.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use rollcall_api_types::naming::{
    InstanceAttributes, InstanceInfo, InstancePublisher, InstanceQuery, InstanceStatus, InstancesQuery,
    PublisherKind,
};
use rollcall_api_types::{ApiError, Cursor, ItemKind, Page, Time};
use rollcall_core::model::host;
use rollcall_core::registry::{Publication, Publisher, Record, RecordKey, RowDetails, RowOp, Service};
use rollcall_core::{Instance, Now, RowAddress, RowKey, ServiceKey};
use rollcall_node::Node;
use tokio::time::Instant;

use crate::application::Application;
use crate::naming::filters::{IpFilter, MetadataFilter, ServiceFilter, is_among, just_after};
use crate::naming::overrides::{Overrides, instance_etag};
use crate::naming::rows;
use crate::request::names;
use crate::request::sender::Sender;
use crate::request::text_filter::TextFilter;

/// The place after a row of a service, or without one after all its rows.
type Place = (String, Option<(String, u16, String)>);

/// The checked filters of a list.
pub(super) struct InstanceFilter {
    services: ServiceFilter,
    ip: IpFilter,
    port: Option<u16>,
    cluster: Option<String>,
    states: Vec<InstanceStatus>,
    metadata: MetadataFilter,
    text: TextFilter,
}

impl InstanceFilter {
    pub(super) fn read(query: &InstancesQuery, services: ServiceFilter) -> Result<Self, ApiError> {
        Ok(InstanceFilter {
            services,
            ip: IpFilter::read(query.ip.as_deref())?,
            port: query.port,
            cluster: query
                .cluster
                .as_deref()
                .map(names::cluster)
                .transpose()?
                .map(str::to_owned),
            states: query.state.clone(),
            metadata: MetadataFilter::read(&query.metadata)?,
            text: TextFilter::read("text", query.text.as_deref())?,
        })
    }

    /// True when only the service counts.
    fn takes_all_rows(&self) -> bool {
        self.ip.is_any()
            && self.port.is_none()
            && self.cluster.is_none()
            && self.states.is_empty()
            && self.metadata.is_any()
            && self.text.is_any()
    }

    pub(super) fn has(&self, instance: &Instance, state: InstanceStatus) -> bool {
        self.ip.has(&instance.ip)
            && self.port.is_none_or(|port| port == instance.port)
            && self
                .cluster
                .as_ref()
                .is_none_or(|cluster| *cluster == instance.cluster)
            && is_among(&self.states, &state)
            && self.metadata.has(&instance.metadata)
            && (self.text.is_in_address(&instance.ip, instance.port)
                || self.text.is_in(&instance.cluster)
                || instance
                    .metadata
                    .iter()
                    .any(|(key, value)| self.text.is_in_pair(key, '=', value)))
    }

    /// At most `limit` instances after a place, and the place for the next page. Past `deadline`, the page ends after a
    /// service. The caller may see that service, so the cursor gives no name away.
    fn page(
        &self,
        reader: &Overrides<'_>,
        after: Option<&Place>,
        limit: usize,
        deadline: Instant,
    ) -> (Vec<InstanceInfo>, Option<Place>) {
        let from = match after {
            Some((service, Some(_))) => service.clone(),
            Some((service, None)) => just_after(service),
            None => String::new(),
        };
        let (mut items, mut last) = (Vec::new(), None);
        let mut services = self
            .services
            .walk_at(reader.node, &reader.sender.scope, &from, &self.ip)
            .peekable();
        while let Some(service) = services.next() {
            let key = &service.key;
            let seen = after
                .filter(|(service, _)| service == key.as_str())
                .and_then(|(_, row)| row.as_ref());
            let seen = seen.map(|(ip, port, cluster)| (ip.as_str(), *port, cluster.as_str()));
            let flow = rows::try_each(&service, |instance, state| {
                if seen.is_some_and(|seen| rows::order(instance) <= seen) || !self.has(instance, state) {
                    return ControlFlow::Continue(());
                }
                if items.len() == limit {
                    return ControlFlow::Break(());
                }
                items.extend(info(reader, &service, &instance.row_key()));
                last = Some((key.clone(), instance.row_key()));
                ControlFlow::Continue(())
            });
            if flow.is_break() {
                let place = |(key, row): (ServiceKey, RowKey)| {
                    (
                        key.as_str().to_owned(),
                        Some((row.ip.into(), row.port, row.cluster.into())),
                    )
                };
                return (items, last.map(place));
            }
            if Instant::now() >= deadline && services.peek().is_some() {
                return (items, Some((key.as_str().to_owned(), None)));
            }
        }
        (items, None)
    }

    /// The number of all matching instances, if the filter has only one service.
    fn total(&self, reader: &Overrides<'_>) -> Option<usize> {
        let key = self.services.one().filter(|key| reader.sender.scope.shows(key))?;
        let (service, mut total) = (reader.node.registry().service(&key)?, 0);
        if self.takes_all_rows() {
            return Some(rows::count(&service));
        }
        rows::each(&service, |instance, state| {
            total += usize::from(self.has(instance, state))
        });
        Some(total)
    }
}

/// One page of the instances that the caller may see.
///
/// # Errors
/// A filter or the cursor is wrong.
pub async fn list(
    app: &Application,
    sender: Sender,
    query: InstancesQuery,
) -> Result<Page<InstanceInfo>, ApiError> {
    let services = ServiceFilter::read_pattern(&query.services, app.executor().node())?;
    let (filter, after) = (
        InstanceFilter::read(&query, services)?,
        query.paging.after::<Place>()?,
    );
    let (limit, now) = (query.paging.limit.get(), app.executor().now());
    let page = app.scans().page(move |node, deadline| {
        let reader = Overrides {
            node,
            sender: &sender,
            now,
        };
        let (items, next) = filter.page(&reader, after.as_ref(), limit, deadline);
        let is_whole = after.is_none() && next.is_none();
        Page {
            total: is_whole.then_some(items.len()).or_else(|| filter.total(&reader)),
            next: next.as_ref().map(Cursor::of),
            items,
            missing: Vec::new(),
        }
    });
    Ok(page.await)
}

/// The `most` instances of a query with the least `rank`, the least first, and the number of all. Ignores the paging of the query,
/// and reads all its rows, so call this in a scan.
///
/// # Errors
/// A filter is wrong.
pub(crate) fn least_by<R: Ord + Copy>(
    node: &Node,
    sender: &Sender,
    query: &InstancesQuery,
    most: usize,
    now: Now,
    rank: impl Fn(&RowDetails) -> R,
) -> Result<(Vec<(InstanceInfo, RowDetails)>, usize), ApiError> {
    let filter = InstanceFilter::read(query, ServiceFilter::read(&query.services)?)?;
    let (mut least, mut total) = (BTreeMap::new(), 0);
    for service in filter.services.walk_at(node, &sender.scope, "", &filter.ip) {
        rows::each(&service, |instance, state| {
            let details = filter
                .has(instance, state)
                .then(|| service.details(&instance.row_key()));
            let Some(details) = details.flatten() else {
                return;
            };
            total += 1;
            let place = (rank(&details), total);
            if least.len() < most || least.last_key_value().is_some_and(|(last, _)| place < *last) {
                least.insert(place, (service.key.clone(), details));
            }
            if least.len() > most {
                least.pop_last();
            }
        });
    }
    let reader = Overrides { node, sender, now };
    let described = least
        .into_values()
        .map(|(service, details)| (described(&reader, &service, &details), details));
    Ok((described.collect(), total))
}

/// One instance.
///
/// # Errors
/// A name is wrong, or there is no such instance.
pub fn get(app: &Application, sender: &Sender, query: &InstanceQuery) -> Result<InstanceInfo, ApiError> {
    let (node, now) = (app.executor().node(), app.executor().now());
    let (key, row) = find(node, query)?;
    let service = node.registry().service(&key);
    let found = service.and_then(|service| info(&Overrides { node, sender, now }, &service, &row));
    found.ok_or_else(|| not_found(query))
}

/// The row that a request names.
pub(super) fn find(node: &Node, query: &InstanceQuery) -> Result<(ServiceKey, RowKey), ApiError> {
    let service = names::service_key(&query.service)?;
    // An instance that was stored without an address must be removable.
    let is_blank = query.ip.trim().is_empty();
    let address = RowAddress {
        ip: if is_blank { "" } else { names::ip(&query.ip)? },
        port: query.port,
        cluster: query.cluster.as_deref().map(names::cluster).transpose()?,
    };
    let registry = node.registry();
    let spelled_otherwise = || {
        let found = rows::try_each(&*registry.service(&service)?, |instance, _| {
            let has_ip = (is_blank && !instance.has_address()) || host::is_same(&instance.ip, address.ip);
            let is_meant = instance.port == address.port && has_ip;
            let address = RowAddress {
                ip: &instance.ip,
                ..address
            };
            let row = is_meant
                .then(|| registry.services().target(&service, address))
                .flatten();
            row.map_or(ControlFlow::Continue(()), ControlFlow::Break)
        });
        found.break_value()
    };
    let row = registry
        .services()
        .target(&service, address)
        .or_else(spelled_otherwise);
    Ok((service, row.ok_or_else(|| not_found(query))?))
}

fn not_found(query: &InstanceQuery) -> ApiError {
    let InstanceQuery {
        service,
        ip,
        port,
        cluster,
    } = query;
    ApiError::not_found(match cluster {
        Some(cluster) => format!("service {service} has no instance {ip}:{port} in cluster {cluster}"),
        None => format!("service {service} has no instance {ip}:{port}, or has it in several clusters"),
    })
    .because(ItemKind::Instance.missing(format_args!("{ip}:{port}")))
}

fn info(reader: &Overrides<'_>, service: &Service, row: &RowKey) -> Option<InstanceInfo> {
    Some(described(reader, &service.key, &service.details(row)?))
}

fn described(reader: &Overrides<'_>, service: &ServiceKey, details: &RowDetails) -> InstanceInfo {
    let overrides = reader.of_row(service, &details.effective.row_key(), details.is_hidden);
    let state = rows::state_of(&details.effective, details.is_hidden);
    // This node has not seen the changes from before its start. Then the newest write that explains the state counts.
    let written = match state {
        InstanceStatus::Disabled | InstanceStatus::Quarantined => {
            overrides.iter().filter_map(|o| o.since).max()
        }
        InstanceStatus::Healthy | InstanceStatus::Unhealthy => health_written(reader, service, details),
    };
    let since = details.since.map(|(time, _)| Time(time.0)).or(written);
    let publications = std::iter::once(&details.shown).chain(&details.others);
    InstanceInfo {
        key: names::instance_key(service, &details.effective),
        state,
        healthy: details.effective.healthy,
        since: since.unwrap_or(reader.date_of(details.shown.stamp)),
        since_is_unknown: since.is_none(),
        persistent: details.shown.instance.is_persistent,
        mirrored: details.shown.publisher == Publisher::Mirror,
        registered: attributes(&details.shown.instance),
        effective: attributes(&details.effective),
        publishers: publications.map(|one| publisher(reader, one)).collect(),
        etag: Some(instance_etag(Some(&details.shown.instance), &overrides)),
        overrides,
        may: reader.sender.may(service),
    }
}

/// When the health of a row was last written. All members have that stamp.
fn health_written(reader: &Overrides<'_>, service: &ServiceKey, details: &RowDetails) -> Option<Time> {
    let stamp = match details.shown.publisher {
        Publisher::Beats if !details.effective.healthy => details.shown.stamp,
        Publisher::Store => {
            let key = RecordKey::Health(service.clone(), details.effective.row_key());
            let RowOp::Record { stamp, record, .. } = reader.node.registry().records().op(&key)? else {
                return None;
            };
            (record == Some(Record::Health(details.effective.healthy))).then_some(stamp)?
        }
        _ => return None,
    };
    Some(reader.date_of(stamp))
}

fn attributes(instance: &Instance) -> InstanceAttributes {
    InstanceAttributes {
        weight: instance.weight,
        enabled: instance.enabled,
        metadata: names::pairs_of(&instance.metadata),
    }
}

fn publisher(reader: &Overrides<'_>, publication: &Publication) -> InstancePublisher {
    let (kind, member) = match publication.publisher {
        Publisher::Connection(client) => (PublisherKind::Connection, Some(client.origin)),
        Publisher::Beats => (PublisherKind::Heartbeat, Some(publication.stamp.member)),
        Publisher::Store => (PublisherKind::Store, None),
        Publisher::Mirror => (PublisherKind::Mirror, Some(publication.stamp.member)),
    };
    InstancePublisher {
        kind,
        node: member
            .and_then(|member| reader.node.reports.address_of(member))
            .map(Into::into),
        orphan: publication.is_orphan,
        registered_at: reader.date_of(publication.stamp),
    }
}
