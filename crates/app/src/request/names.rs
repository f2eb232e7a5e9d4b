//! Checks names and values of requests, and converts them between the API and the registry.

use std::collections::BTreeMap;

use rollcall_api_types::naming::InstanceKey;
use rollcall_api_types::{ApiError, Name, Time};
use rollcall_core::model::service_key::DEFAULT_CLUSTER;
use rollcall_core::{ConfigurationKey, Instance, Metadata, Millis, Now, ServiceKey, Violation, limits};
use smol_str::SmolStr;

type Rule = fn(&str) -> Result<(), Violation>;

/// Checks a text that must not be blank. `allowed` says in words what `rule` takes.
fn checked<'a>(field: &str, text: &'a str, rule: Rule, allowed: &str) -> Result<&'a str, ApiError> {
    match rule(text) {
        Ok(()) if text.trim().is_empty() => Err(ApiError::invalid(field, "it must not be blank")),
        Ok(()) => Ok(text),
        Err(Violation::TooLong { max, .. }) => {
            Err(ApiError::invalid(field, format!("at most {max} characters")))
        }
        Err(_) => Err(ApiError::invalid(field, allowed)),
    }
}

pub(crate) fn namespace(text: &str) -> Result<&str, ApiError> {
    checked(
        "namespace",
        text.trim(),
        limits::check_namespace,
        "only A-Z a-z 0-9 - _",
    )
}

pub(crate) fn group(text: &str) -> Result<&str, ApiError> {
    checked("group", text, limits::check_group, "only A-Z a-z 0-9 - _ . :")
}

pub(crate) fn name(text: &str) -> Result<&str, ApiError> {
    name_in("name", text)
}

/// The name of a service in this field.
pub(crate) fn name_in<'a>(field: &str, text: &'a str) -> Result<&'a str, ApiError> {
    let allowed = "no leading @, no @@, no blanks, no control characters and no Chinese characters";
    checked(field, text, limits::check_service_name, allowed)
}

pub(crate) fn ip(text: &str) -> Result<&str, ApiError> {
    checked("ip", text, limits::check_ip, "want an IP address or a host name")
}

pub(crate) fn cluster(text: &str) -> Result<&str, ApiError> {
    checked("cluster", text, limits::check_cluster, "only A-Z a-z 0-9 - _")
}

pub(crate) fn cluster_or_default(text: Option<&str>) -> Result<SmolStr, ApiError> {
    cluster(text.unwrap_or(DEFAULT_CLUSTER)).map(SmolStr::new)
}

pub(crate) fn service_key(service: &Name) -> Result<ServiceKey, ApiError> {
    key_of(&service.namespace, Some(&service.group), &service.name)
}

/// The service with these parts. Without a group, it is in the default one.
pub(crate) fn key_of(
    in_namespace: &str,
    in_group: Option<&str>,
    named: &str,
) -> Result<ServiceKey, ApiError> {
    let in_group = in_group.map(group).transpose()?.unwrap_or_default();
    Ok(ServiceKey::new(namespace(in_namespace)?, in_group, name(named)?))
}

pub(crate) fn name_of(service: &ServiceKey) -> Name {
    Name::new(service.namespace(), service.group(), service.name())
}

pub(crate) fn configuration_name(key: &ConfigurationKey) -> Name {
    Name::new(key.namespace(), key.group(), key.data_id())
}

/// The key of a service whose name comes from this node or from another member.
pub(crate) fn known_key(service: &Name) -> ServiceKey {
    ServiceKey::new(&service.namespace, &service.group, &service.name)
}

pub(crate) fn instance_key(service: &ServiceKey, instance: &Instance) -> InstanceKey {
    InstanceKey {
        service: name_of(service),
        ip: instance.ip.to_string(),
        port: instance.port,
        cluster: instance.cluster.to_string(),
    }
}

pub(crate) fn weight(weight: f64) -> Result<f64, ApiError> {
    let rule = |_| {
        ApiError::invalid(
            "weight",
            format!("want a number from 0 to {}", limits::MAX_WEIGHT),
        )
    };
    limits::check_weight(weight).map(|()| weight).map_err(rule)
}

/// Metadata of at most `most` UTF-16 units.
pub(crate) fn metadata(pairs: &BTreeMap<String, String>, most: usize) -> Result<Metadata, ApiError> {
    let metadata = Metadata::from_pairs(pairs.iter().map(|(key, value)| (key.into(), value.into())));
    let rule = |_| {
        ApiError::invalid(
            "metadata",
            format!("at most {most} characters in all keys and values"),
        )
    };
    limits::check_metadata(&metadata, most).map_err(rule)?;
    Ok(metadata)
}

pub(crate) fn pairs_of(metadata: &Metadata) -> BTreeMap<String, String> {
    let pairs = metadata.iter();
    pairs
        .map(|(key, value)| (key.to_string(), value.to_string()))
        .collect()
}

/// The wall time of a moment on the monotonic clock that is still to come.
pub(crate) fn wall_time(mono: Millis, now: Now) -> Time {
    Time((now.wall + mono.since(now.mono)).0)
}
