//! What a command is about: a service, an address, or both.

use std::fmt;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use rollcall_api_types::events::SubjectFilter;
use rollcall_api_types::naming::{ListServices, ServiceSelector, ServicesQuery};
use rollcall_api_types::{DEFAULT_GROUP, Name};
use rollcall_core::model::host::{ip_of, without_brackets};
use rollcall_core::model::host_port::{join, split};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::common_flags::Scope;
use crate::error::CommandError;
use crate::invocation::{Invocation, api_name};
use crate::typed_name::TypedName;

/// An IP address, a host name or a network, perhaps with a port.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Address {
    pub host: String,
    pub port: Option<u16>,
}

impl From<&str> for Address {
    fn from(text: &str) -> Self {
        let with_port = split(text).filter(|_| ip_of(text).is_none() || text.contains("]:"));
        let (host, port) = match with_port.and_then(|(host, port)| Some((host, port.parse().ok()?))) {
            Some((host, port)) => (host, Some(port)),
            None => (without_brackets(text), None),
        };
        Address {
            host: host.into(),
            port,
        }
    }
}

impl Address {
    /// Host and port, for a command that needs both.
    pub(crate) fn with_port(self) -> Result<(String, u16), CommandError> {
        match self.port {
            Some(port) => Ok((self.host, port)),
            None => Err(CommandError::Usage(format!(
                "{:?} has no port from 0 to 65535, want ip:port",
                self.host
            ))),
        }
    }

    /// True for an IP address or a network. Any other word may be the name of a service.
    pub(super) fn is_numeric(&self) -> bool {
        let ip = self.host.split('/').next().unwrap_or_default();
        ip_of(ip).is_some()
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.port {
            Some(port) => f.write_str(&join(&self.host, port)),
            None => f.write_str(&self.host),
        }
    }
}

/// The services and the address that a command names.
#[derive(Clone, Debug)]
pub(crate) struct Selection {
    pub services: ServiceSelector,
    pub address: Option<Address>,
}

/// The arguments that [`Selection::of`] reads.
#[derive(Args)]
pub(crate) struct Subject {
    /// a service, or an IP address, which is looked for in all namespaces
    #[arg(value_name = "service or ip")]
    subject: Option<String>,
    /// only this IP address, host name or network
    #[arg(long, value_name = "address")]
    ip: Option<String>,
    #[command(flatten)]
    pub scope: Scope,
}

/// Reads one of these values, by its name in the API.
pub(crate) fn choice<T>(values: &[T]) -> impl TypedValueParser<Value = T> + use<T>
where
    T: Serialize + DeserializeOwned + Clone + Send + Sync + 'static,
{
    PossibleValuesParser::new(values.iter().map(api_name)).try_map(|name| serde_json::from_value(name.into()))
}

impl Selection {
    pub(crate) async fn of(call: &Invocation, arguments: &Subject) -> Result<Self, CommandError> {
        let (service, address) = match (arguments.subject.as_deref(), arguments.ip.as_deref()) {
            (Some(word), None) if Address::from(word).is_numeric() => (None, Some(word)),
            both => both,
        };
        Selection::new(call, &arguments.scope, service, address).await
    }

    /// An address alone is looked for in all namespaces, unless the flag names one.
    pub(crate) async fn new(
        call: &Invocation,
        scope: &Scope,
        service: Option<&str>,
        address: Option<&str>,
    ) -> Result<Self, CommandError> {
        let typed = TypedName::of_service(service.unwrap_or_default());
        let (place, name) = call.split(typed, &scope.within, scope.group.as_deref()).await?;
        let is_everywhere = scope.all_namespaces || service.is_none() && address.is_some();
        let namespace = match is_everywhere && place.within.namespace.is_none() {
            true => None,
            false => Some(call.namespace(&place.within).await?),
        };
        let (group, name) = (place.group, service.map(|_| name.into()));
        Ok(Selection {
            services: ServiceSelector {
                namespace,
                group,
                name,
            },
            address: address.map(Address::from),
        })
    }

    pub(crate) fn host(&self) -> Option<String> {
        self.address.as_ref().map(|address| address.host.clone())
    }

    pub(crate) fn port(&self) -> Option<u16> {
        self.address.as_ref()?.port
    }

    /// The selection for events and `why`.
    pub(crate) fn subject_filter(&self) -> SubjectFilter {
        let ServiceSelector {
            namespace,
            group,
            name,
        } = self.services.clone();
        SubjectFilter {
            namespace,
            group,
            name,
            ip: self.host(),
            port: self.port(),
        }
    }

    /// True when a table needs a column for the namespace.
    pub(crate) fn has_all_namespaces(&self) -> bool {
        self.services.namespace.is_none()
    }

    /// Fails if it names a service that does not exist. Call it when a list is empty.
    pub(crate) async fn check_service(&self, call: &Invocation) -> Result<(), CommandError> {
        let query = ServicesQuery {
            services: self.services.clone(),
            ..ServicesQuery::default()
        };
        let Some(name) = &self.services.name else {
            return Ok(());
        };
        if !call
            .connection
            .list::<ListServices, _>(&query, 1)
            .await?
            .items
            .is_empty()
        {
            return Ok(());
        }
        let mut place = self.clone();
        (place.services.name, place.address) = (None, None);
        let elsewhere = self.elsewhere(call).await;
        Err(CommandError::Failed(format!(
            "there is no service {name}{place}{elsewhere}. `rollcall why` tells whether there was one"
        )))
    }

    /// Where else a service of this name is, as the end of a message. Empty if nowhere.
    pub(crate) async fn elsewhere(&self, call: &Invocation) -> String {
        let Some(name) = self.services.name.clone() else {
            return String::new();
        };
        let mut query = ServicesQuery::default();
        query.services.name = Some(name);
        let found = call
            .connection
            .list::<ListServices, _>(&query, 5)
            .await
            .map(|page| page.items);
        let is_other = |name: &Name| {
            self.services
                .namespace
                .as_ref()
                .is_some_and(|id| *id != name.namespace)
                || self
                    .services
                    .group
                    .as_ref()
                    .is_some_and(|group| *group != name.group)
        };
        let others = found
            .iter()
            .flatten()
            .map(|summary| &summary.service)
            .filter(|name| is_other(name));
        suggestion(others)
    }
}

/// The end of a message that suggests these services. Empty without any.
pub(crate) fn suggestion<'a>(names: impl IntoIterator<Item = &'a Name>) -> String {
    let places: Vec<_> = names.into_iter().map(arguments_for).collect();
    match places.is_empty() {
        true => String::new(),
        false => format!(". Try {}", places.join(", or ")),
    }
}

/// Such as ` of orders at 10.0.0.7 in namespace public`, to follow a noun.
impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ServiceSelector {
            namespace,
            group,
            name,
        } = &self.services;
        let address = self.address.as_ref().map(Address::to_string);
        let parts = [
            ("of", name),
            ("at", &address),
            ("in group", group),
            ("in namespace", namespace),
        ];
        parts
            .iter()
            .try_for_each(|(before, part)| part.iter().try_for_each(|part| write!(f, " {before} {part}")))
    }
}

/// The end of the note for an empty list, if that is of one namespace.
pub(crate) fn within(namespace: Option<&str>) -> String {
    namespace.map_or(String::new(), |id| format!(" in namespace {id}; -A searches all"))
}

/// The name as commands take it: with `group@@` unless the group is the default one.
pub(crate) fn short_name(name: &Name) -> String {
    match name.group.as_str() {
        DEFAULT_GROUP => name.name.clone(),
        group => format!("{group}@@{}", name.name),
    }
}

/// The arguments that name a service or a configuration, whatever the default namespace of the reader is.
pub(crate) fn arguments_for(name: &Name) -> String {
    format!("-n {} {}", quoted(&name.namespace), quoted(&short_name(name)))
}

/// A word for a shell. Clients choose names, and people paste the commands that have them.
pub(crate) fn quoted(word: &str) -> String {
    match word.chars().all(|c| c.is_alphanumeric() || "_-.:@".contains(c)) {
        true => word.into(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_may_have_a_port() {
        for (text, host, port, is_numeric) in [
            ("10.0.0.7:80", "10.0.0.7", Some(80), true),
            ("10.0.0.0/24", "10.0.0.0/24", None, true),
            ("fd00::7", "fd00::7", None, true),
            ("[fd00::7]:80", "fd00::7", Some(80), true),
            (":80", "", Some(80), false),
            ("providers:shop.Orders:1", "providers:shop.Orders", Some(1), false),
            ("10.0.0.7:70000", "10.0.0.7:70000", None, false),
        ] {
            let address = Address::from(text);
            assert_eq!(
                (address.host.as_str(), address.port, address.is_numeric()),
                (host, port, is_numeric)
            );
        }
    }
}
