//! The filters of lists: by the names of services, and by address.

use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;

use rollcall_api_types::naming::ServiceSelector;
use rollcall_api_types::{ApiError, ErrorDetail};
use rollcall_core::model::host::without_brackets;
use rollcall_core::model::service_key::GROUP_SEPARATOR;
use rollcall_core::model::{glob, host};
use rollcall_core::registry::Service;
use rollcall_core::{Metadata, ServiceKey};
use rollcall_node::Node;
use rollcall_node::rights::Scope;
use rollcall_platform::ip_network::Network;
use serde::{Deserialize, Serialize};

use crate::request::names;
use crate::request::text_filter::bounded;

/// Number of names that a walk copies while it locks the catalogue.
const BATCH: usize = 256;

/// Selects services by the parts of their names, which are checked.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ServiceFilter {
    pub(crate) namespace: Option<String>,
    pub(super) group: Option<String>,
    pub(super) name: Option<String>,
    /// True when `*` in the group and the name stands for any characters.
    #[serde(default)]
    is_pattern: bool,
}

impl ServiceFilter {
    pub(super) fn read(selector: &ServiceSelector) -> Result<Self, ApiError> {
        let part = |text: &Option<String>, check: fn(&str) -> Result<&str, ApiError>| {
            text.as_deref()
                .map(|text| check(text).map(str::to_owned))
                .transpose()
        };
        Ok(ServiceFilter {
            namespace: part(&selector.namespace, names::namespace)?,
            group: part(&selector.group, names::group)?,
            name: part(&selector.name, names::name)?,
            is_pattern: false,
        })
    }

    /// As [`ServiceFilter::read`], with stars. Only for lists: the name of a service may have a star itself, so a change
    /// takes it as a letter, and so does a list that names such a service in full.
    pub(super) fn read_pattern(selector: &ServiceSelector, node: &Node) -> Result<Self, ApiError> {
        let ServiceSelector { group, name, .. } = selector.clone();
        let checked = ServiceFilter::read(&ServiceSelector {
            group: group.as_ref().map(|group| group.replace('*', "_")),
            ..selector.clone()
        })?;
        let has_star = [&group, &name]
            .into_iter()
            .flatten()
            .any(|text| text.contains('*'));
        let literal = ServiceFilter { group, ..checked };
        let is_pattern = has_star
            && literal
                .one()
                .is_none_or(|one| node.registry().service(&one).is_none());
        Ok(ServiceFilter {
            is_pattern,
            ..literal
        })
    }

    /// All services of a namespace, or of all.
    pub(crate) fn of_namespace(namespace: Option<String>) -> Result<Self, ApiError> {
        ServiceFilter::read(&ServiceSelector {
            namespace,
            ..ServiceSelector::default()
        })
    }

    pub(crate) fn has(&self, service: &ServiceKey) -> bool {
        let fits = |wanted: &Option<String>, text: &str| match wanted {
            Some(wanted) if self.is_pattern => glob::matches(wanted, text),
            wanted => wanted.as_ref().is_none_or(|wanted| wanted == text),
        };
        self.has_namespace(service.namespace())
            && fits(&self.group, service.group())
            && fits(&self.name, service.name())
    }

    pub(crate) fn has_namespace(&self, namespace: &str) -> bool {
        self.namespace.as_ref().is_none_or(|own| own == namespace)
    }

    /// True when only the namespace counts.
    pub(super) fn takes_whole_namespaces(&self) -> bool {
        self.group.is_none() && self.name.is_none()
    }

    /// The service, if the filter has all parts of its name.
    pub(super) fn one(&self) -> Option<ServiceKey> {
        let (namespace, group, name) = (
            self.namespace.as_ref()?,
            self.group.as_ref()?,
            self.name.as_ref()?,
        );
        (!self.is_pattern).then(|| ServiceKey::new(namespace, group, name))
    }

    /// The listed services that the filter and the scope have, in order, beginning at the text `from` of a key.
    pub(super) fn walk<'a>(
        &'a self,
        node: &'a Node,
        scope: &'a Scope,
        from: &str,
    ) -> impl Iterator<Item = ServiceKey> + use<'a> {
        let group = self.group.as_ref().filter(|group| !group.contains('*'));
        let (prefix, batch_size) = match (&self.namespace, group, self.one()) {
            (_, _, Some(one)) => (one.as_str().to_owned(), 1),
            (Some(namespace), Some(group), _) => (format!("{namespace}##{group}{GROUP_SEPARATOR}"), BATCH),
            (Some(namespace), None, _) => (format!("{namespace}##"), BATCH),
            (None, ..) => (String::new(), BATCH),
        };
        let mut from = Some(from.to_owned());
        let batches = std::iter::from_fn(move || {
            let batch = node
                .registry()
                .catalog()
                .range(&prefix, &from.take()?, batch_size);
            from = batch.get(BATCH - 1).map(|last| just_after(last.as_str()));
            Some(batch)
        });
        batches
            .flatten()
            .filter(|service| self.has(service) && scope.shows(service))
    }

    /// The services of [`ServiceFilter::walk`] that may have a row at an address of `ip`.
    pub(super) fn walk_at<'a>(
        &'a self,
        node: &'a Node,
        scope: &'a Scope,
        from: &str,
        ip: &IpFilter,
    ) -> Box<dyn Iterator<Item = Arc<Service>> + 'a> {
        let registry = node.registry();
        match ip.one().filter(|_| self.one().is_none()) {
            Some(address) => {
                let mut found = registry.services().maybe_at(address);
                found.retain(|one| one.key.as_str() >= from && self.has(&one.key) && scope.shows(&one.key));
                Box::new(found.into_iter())
            }
            None => Box::new(
                self.walk(node, scope, from)
                    .filter_map(|key| registry.service(&key)),
            ),
        }
    }
}

/// The first text after `key`.
pub(super) fn just_after(key: &str) -> String {
    format!("{key}\0")
}

/// Selects addresses. Instances may have any text as their address, such as a host name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(try_from = "Option<String>", into = "Option<String>")]
pub(super) enum IpFilter {
    #[default]
    Any,
    Text(String),
    Network(Network, String),
}

impl TryFrom<Option<String>> for IpFilter {
    type Error = ApiError;

    fn try_from(text: Option<String>) -> Result<Self, ApiError> {
        IpFilter::read(text.as_deref())
    }
}

impl From<IpFilter> for Option<String> {
    fn from(filter: IpFilter) -> Self {
        match filter {
            IpFilter::Any => None,
            IpFilter::Text(text) | IpFilter::Network(_, text) => Some(text),
        }
    }
}

impl IpFilter {
    pub(super) fn read(text: Option<&str>) -> Result<Self, ApiError> {
        let Some(text) = text.map(names::ip).transpose()? else {
            return Ok(IpFilter::Any);
        };
        let address = without_brackets(text);
        let is_network = text
            .split_once('/')
            .is_some_and(|(first, _)| first.parse::<IpAddr>().is_ok());
        // An IPv6 address has many spellings.
        if is_network || address.parse::<Ipv6Addr>().is_ok() {
            let network = Network::read(address).map_err(|error| {
                ApiError::invalid("ip", error).because(ErrorDetail::form("10.0.0.1, 10.0.0.0/24"))
            })?;
            return Ok(IpFilter::Network(network, text.to_owned()));
        }
        Ok(IpFilter::Text(text.to_owned()))
    }

    pub(super) fn is_any(&self) -> bool {
        matches!(self, IpFilter::Any)
    }

    /// The address, unless the filter takes a network or all addresses.
    pub(super) fn one(&self) -> Option<&str> {
        match self {
            IpFilter::Any => None,
            IpFilter::Text(text) => Some(text),
            IpFilter::Network(_, text) => (!text.contains('/')).then_some(text),
        }
    }

    pub(crate) fn has(&self, ip: &str) -> bool {
        match self {
            IpFilter::Any => true,
            IpFilter::Text(text) => host::is_same(text, ip),
            IpFilter::Network(network, _) => host::ip_of(ip).is_some_and(|ip| network.has(ip)),
        }
    }
}

/// True when a list of wanted values is empty, or has `value`.
pub(super) fn is_among<T: PartialEq>(wanted: &[T], value: &T) -> bool {
    wanted.is_empty() || wanted.contains(value)
}

/// Largest number of conditions on metadata in one request.
const CONDITIONS_MAX: usize = 16;

/// Keys that the metadata of an instance must have, each perhaps with its value.
pub(super) struct MetadataFilter(Vec<(String, Option<String>)>);

impl MetadataFilter {
    pub(super) fn read(conditions: &[String]) -> Result<Self, ApiError> {
        if conditions.len() > CONDITIONS_MAX {
            return Err(
                ApiError::invalid("metadata", format!("at most {CONDITIONS_MAX} conditions"))
                    .because(ErrorDetail::TooMany { max: CONDITIONS_MAX }),
            );
        }
        let condition = |text: &String| {
            bounded("metadata", Some(text))?;
            let (key, value) = text
                .split_once('=')
                .map_or((text.as_str(), None), |(key, value)| (key, Some(value)));
            match key.is_empty() {
                true => Err(ApiError::invalid("metadata", "want key=value, or key")
                    .because(ErrorDetail::form("key=value, key"))),
                false => Ok((key.to_owned(), value.map(str::to_owned))),
            }
        };
        conditions
            .iter()
            .map(condition)
            .collect::<Result<_, _>>()
            .map(MetadataFilter)
    }

    pub(super) fn is_any(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn has(&self, metadata: &Metadata) -> bool {
        self.0.iter().all(|(key, wanted)| {
            let value = metadata.get(key);
            value.is_some_and(|value| wanted.as_ref().is_none_or(|wanted| wanted == value))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_matches_whole_and_a_network_matches_its_addresses() {
        for (filter, inside, outside) in [
            ("10.0.0.7", "10.0.0.7", "10.0.0.70"),
            ("10.0.0.0/29", "10.0.0.7", "10.0.0.8"),
            ("10.0.0.0/8", "10.1.2.3", "host"),
            ("fd00::1", "[FD00:0::1]", "fd00::2"),
            ("http://host", "http://host", "host"),
        ] {
            let filter = IpFilter::read(Some(filter)).unwrap();
            assert!(filter.has(inside) && !filter.has(outside), "{filter:?}");
        }
        for wrong in ["10.0.0.0/33", "10.0.0.0/x", "", "a b"] {
            assert_eq!(
                IpFilter::read(Some(wrong)).unwrap_err().field.as_deref(),
                Some("ip")
            );
        }
    }
}
