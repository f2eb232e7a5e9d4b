//! Finds the instances that a request for a change names.

use std::collections::BTreeSet;

use rollcall_api_types::naming::{InstanceKey, InstanceSelector, ServiceSelector};
use rollcall_api_types::{ApiError, Conditional};
use rollcall_core::model::service_key::DEFAULT_CLUSTER;
use rollcall_core::{RowKey, ServiceKey};
use rollcall_node::Node;

use crate::naming::filters::{IpFilter, MetadataFilter, ServiceFilter};
use crate::naming::{borrowed, remote_sources, rows};
use crate::request::names;
use crate::request::sender::Sender;

/// Largest number of instances that one request changes.
pub(super) const TOUCHED_MAX: usize = 10_000;

pub(super) type Row = (ServiceKey, RowKey);

/// The checked selection of a request.
pub(super) struct Selection {
    services: ServiceFilter,
    ip: IpFilter,
    port: Option<u16>,
    cluster: Option<String>,
    metadata: MetadataFilter,
    /// The instances in the body; empty for all.
    named: BTreeSet<Row>,
}

/// The row that an item of `instances` names.
pub(super) fn row_of(key: &InstanceKey) -> Result<Row, ApiError> {
    let read = || -> Result<Row, ApiError> {
        let row = RowKey {
            ip: names::ip(&key.ip)?.into(),
            port: key.port,
            cluster: names::cluster(&key.cluster)?.into(),
        };
        Ok((names::service_key(&key.service)?, row))
    };
    read().map_err(|error| ApiError::invalid("instances", error))
}

/// The name of a row in the API.
pub(super) fn key_of((service, row): &Row) -> InstanceKey {
    InstanceKey {
        service: names::name_of(service),
        ip: row.ip.to_string(),
        port: row.port,
        cluster: row.cluster.to_string(),
    }
}

/// The row of a name that [`key_of`] has made. A stored row may break the rules for input.
pub(super) fn known_row(key: &InstanceKey) -> Row {
    let row = RowKey {
        ip: key.ip.as_str().into(),
        port: key.port,
        cluster: key.cluster.as_str().into(),
    };
    (names::known_key(&key.service), row)
}

impl Selection {
    pub(super) fn read(
        selector: &InstanceSelector,
        named: &[Conditional<InstanceKey>],
    ) -> Result<Self, ApiError> {
        let ip = IpFilter::read(selector.ip.as_deref())?;
        let metadata = MetadataFilter::read(&selector.metadata)?;
        if ip.is_any() && metadata.is_any() && named.is_empty() {
            return Err(ApiError::invalid(
                "ip",
                "it is required, unless the query has metadata, or the body instances",
            ));
        }
        if !ip.is_any() && ip.one().is_none() {
            return Err(ApiError::invalid(
                "ip",
                "want one address; to change a network, name its instances",
            ));
        }
        let named = named.iter().map(|named| row_of(&named.target));
        Ok(Selection {
            services: ServiceFilter::read(&selector.services)?,
            ip,
            port: selector.port,
            cluster: selector
                .cluster
                .as_deref()
                .map(names::cluster)
                .transpose()?
                .map(str::to_owned),
            metadata,
            named: named.collect::<Result<_, _>>()?,
        })
    }

    /// True when only instances that are registered now can match.
    pub(super) fn needs_registration(&self) -> bool {
        !self.metadata.is_any()
    }

    fn has(&self, ip: &str, port: u16, cluster: &str) -> bool {
        self.ip.has(ip)
            && self.port.is_none_or(|own| own == port)
            && self.cluster.as_ref().is_none_or(|own| own == cluster)
    }

    fn has_row(&self, sender: &Sender, key: &Row) -> bool {
        let (service, row) = key;
        self.services.has(service)
            && sender.scope.shows(service)
            && self.has(&row.ip, row.port, &row.cluster)
            && (self.named.is_empty() || self.named.contains(key))
    }

    /// The instances of remote sources, under the name that borrows them. An address alone selects none.
    pub(super) fn at_sites(&self, node: &Node, sender: &Sender) -> BTreeSet<Row> {
        let selector = ServiceSelector {
            namespace: self.services.namespace.clone(),
            group: self.services.group.clone(),
            name: self.services.name.clone(),
        };
        let mut services = borrowed::borrowers(node, &sender.scope, &selector);
        services.extend(self.named.iter().map(|(service, _)| service.clone()));
        let mut found = BTreeSet::new();
        for service in services {
            let rows = remote_sources::rows(node, &service).into_iter();
            found.extend(
                rows.map(|row| (service.clone(), row))
                    .filter(|row| self.has_row(sender, row)),
            );
        }
        found
    }

    /// The rows that have an override, also those that are gone.
    pub(super) fn overridden(&self, node: &Node, sender: &Sender) -> BTreeSet<Row> {
        let keys = node.registry().overridden_services().into_iter();
        let services = keys
            .filter(|key| self.services.has(key))
            .filter_map(|key| node.registry().service(&key));
        let rows = services.flat_map(|service| {
            let overrides = service.overrides().into_iter();
            overrides.map(move |over| (service.key.clone(), over.row))
        });
        rows.filter(|row| self.has_row(sender, row)).collect()
    }

    /// The rows in quarantine, also those that are gone or belong to another site.
    pub(super) fn quarantined(
        &self,
        node: &Node,
        sender: &Sender,
        registered: &BTreeSet<Row>,
    ) -> BTreeSet<Row> {
        let addresses = BTreeSet::from_iter(
            registered
                .iter()
                .map(|(service, row)| (service.clone(), row.ip.clone(), row.port)),
        );
        let mut quarantines = node.records.quarantines();
        // A quarantine of all clusters ends with any row at its address, and must not count twice.
        quarantines.retain(|(service, hidden, _)| {
            hidden.cluster.is_some()
                || !addresses.contains(&(service.clone(), hidden.ip.clone(), hidden.port))
        });
        let rows = quarantines.into_iter().map(|(service, hidden, _)| {
            let cluster = hidden.cluster.as_deref().or(self.cluster.as_deref());
            let row = RowKey {
                ip: hidden.ip.clone(),
                port: hidden.port,
                cluster: cluster.unwrap_or(DEFAULT_CLUSTER).into(),
            };
            (service, row)
        });
        rows.filter(|row| self.has_row(sender, row)).collect()
    }

    /// The rows that exist and that the sender may see, sorted.
    pub(super) fn registered(&self, node: &Node, sender: &Sender) -> Vec<Row> {
        let registry = node.registry();
        if !self.named.is_empty() {
            let exists = |(service, row): &&Row| {
                registry
                    .service(service)
                    .and_then(|service| service.details(row))
                    .is_some_and(|details| self.metadata.has(&details.effective.metadata))
            };
            return self
                .named
                .iter()
                .filter(|row| self.has_row(sender, row))
                .filter(exists)
                .cloned()
                .collect();
        }
        let mut found = Vec::new();
        for service in self.services.walk_at(node, &sender.scope, "", &self.ip) {
            rows::each(&service, |instance, _| {
                if found.len() <= TOUCHED_MAX
                    && self.has(&instance.ip, instance.port, &instance.cluster)
                    && self.metadata.has(&instance.metadata)
                {
                    found.push((service.key.clone(), instance.row_key()));
                }
            });
        }
        found
    }
}
