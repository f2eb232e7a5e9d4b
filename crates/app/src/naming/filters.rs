//! The filters of lists: by the names of services, by address, and by text.

use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;

use rollcall_api_types::ApiError;
use rollcall_api_types::naming::ServiceSelector;
use rollcall_core::ServiceKey;
use rollcall_core::model::service_key::GROUP_SEPARATOR;
use rollcall_core::model::{glob, host};
use rollcall_core::registry::Service;
use rollcall_node::Node;
use rollcall_node::rights::Scope;
use rollcall_platform::ip_network::Network;
use rollcall_settings::address::without_brackets;
use serde::{Deserialize, Serialize};

use crate::naming::names;

/// Number of names that a walk copies while it locks the catalogue.
const BATCH: usize = 256;

/// Longest text to search for, in bytes.
const TEXT_MAX: usize = 1024;

/// Selects services by the parts of their names, which are checked.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct ServiceFilter {
    pub(super) namespace: Option<String>,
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
    pub(super) fn of_namespace(namespace: Option<String>) -> Result<Self, ApiError> {
        ServiceFilter::read(&ServiceSelector {
            namespace,
            ..ServiceSelector::default()
        })
    }

    pub(super) fn has(&self, service: &ServiceKey) -> bool {
        let fits = |wanted: &Option<String>, text: &str| match wanted {
            Some(wanted) if self.is_pattern => glob::matches(wanted, text),
            wanted => wanted.as_ref().is_none_or(|wanted| wanted == text),
        };
        self.has_namespace(service.namespace())
            && fits(&self.group, service.group())
            && fits(&self.name, service.name())
    }

    pub(super) fn has_namespace(&self, namespace: &str) -> bool {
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
                let mut found = registry.services_maybe_at(address);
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
            let network = Network::read(address).map_err(|error| ApiError::invalid("ip", error))?;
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

    pub(super) fn has(&self, ip: &str) -> bool {
        match self {
            IpFilter::Any => true,
            IpFilter::Text(text) => host::is_same(text, ip),
            IpFilter::Network(network, _) => host::ip_of(ip).is_some_and(|ip| network.has(ip)),
        }
    }
}

/// Finds a text in others, in any case. The empty text is in all. A text with `*` is a pattern for a whole text.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct TextFilter(String);

impl TextFilter {
    pub(crate) fn read(field: &str, text: Option<&str>) -> Result<Self, ApiError> {
        let text = bounded(field, text)?.unwrap_or_default();
        Ok(TextFilter(text.trim().to_lowercase()))
    }

    pub(super) fn is_any(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn is_in(&self, text: &str) -> bool {
        let wanted = self.0.as_bytes();
        match self.0.is_ascii() {
            _ if wanted.contains(&b'*') => glob::matches(&self.0, &text.to_lowercase()),
            true => {
                self.is_any()
                    || text
                        .as_bytes()
                        .windows(wanted.len())
                        .any(|part| part.eq_ignore_ascii_case(wanted))
            }
            false => text.to_lowercase().contains(&self.0),
        }
    }

    /// True when the text is in the name or the group, or in both as clients write them: `group@@name`.
    pub(crate) fn is_in_name(&self, group: &str, name: &str) -> bool {
        match self.0.contains(GROUP_SEPARATOR) {
            true => self.is_in(&format!("{group}{GROUP_SEPARATOR}{name}")),
            false => self.is_in(name) || self.is_in(group),
        }
    }

    /// As [`TextFilter::is_in_name`], but a hit in the group alone does not count.
    pub(super) fn finds(&self, service: &ServiceKey) -> bool {
        self.is_in(service.name())
            || self.0.contains(GROUP_SEPARATOR) && self.is_in_name(service.group(), service.name())
    }

    /// True when the text is in the two parts with a separator between them. Joins them only if it must.
    pub(super) fn is_in_pair(&self, first: &str, separator: char, second: &str) -> bool {
        match self.0.contains(separator) {
            true => self.is_in(&format!("{first}{separator}{second}")),
            false => self.is_in(first) || self.is_in(second),
        }
    }

    /// True when the text is in `ip:port`.
    pub(super) fn is_in_address(&self, ip: &str, port: u16) -> bool {
        let may_reach_port = self.0.ends_with(|c: char| c.is_ascii_digit() || ":*".contains(c));
        self.is_in(ip) || (may_reach_port && self.is_in_pair(ip, ':', &smol_str::format_smolstr!("{port}")))
    }
}

/// Refuses a long text in a filter.
pub(super) fn bounded<'a>(field: &str, text: Option<&'a str>) -> Result<Option<&'a str>, ApiError> {
    match text.is_some_and(|text| text.len() > TEXT_MAX) {
        true => Err(ApiError::invalid(field, format!("at most {TEXT_MAX} bytes"))),
        false => Ok(text),
    }
}

/// True when a list of wanted values is empty, or has `value`.
pub(super) fn is_among<T: PartialEq>(wanted: &[T], value: &T) -> bool {
    wanted.is_empty() || wanted.contains(value)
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

    #[test]
    fn a_text_is_found_in_any_case_and_across_a_separator() {
        let text = |text| TextFilter::read("text", Some(text)).unwrap();
        assert!(
            text("ORD").is_in("my-orders") && text("Ü").is_in("grün") && !text("orders!").is_in("orders")
        );
        assert!(
            text("n=2").is_in_pair("version", '=', "2.1") && !text("n=1").is_in_pair("version", '=', "2.1")
        );
        assert!(text(".7:80").is_in_address("10.0.0.7", 8080) && text("808").is_in_address("host", 8080));
        assert!(!text("7:81").is_in_address("10.0.0.7", 8080));
    }
}
