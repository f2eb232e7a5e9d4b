//! `/prometheus`: all instances as targets for Prometheus, in the form of its HTTP service discovery (`http_sd`).
//!
//! The targets include unhealthy instances, so that Prometheus still observes them. A label marks them. Disabled instances
//! are no targets. Paths and the label of the cluster are the same as in Nacos 2.5.1.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use rollcall_core::model::service_key::GROUP_SEPARATOR;
use rollcall_core::{Instance, ServiceKey, ServiceView, limits};
use rollcall_node::Node;
use rollcall_wire::document::Document;
use rollcall_wire::json;
use serde::Serialize;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    TARGETS: waits targets -> Json, "Lists instances as targets for Prometheus",
        optional "namespaceId groupName serviceName";
}

/// GET: the instances of all services, of a namespace, or of a service. Without `groupName`, a plain name means the
/// services with that name in all groups.
///
/// # Errors
/// 400 for illegal names.
async fn targets(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let service = app.check(params)?.service;
    let namespace = params.get("namespaceId").map(str::to_owned);
    let is_grouped = params
        .get("serviceName")
        .is_some_and(|name| name.contains(GROUP_SEPARATOR));
    let group = match &service {
        Some(service) if is_grouped => Some(service.group().to_owned()),
        _ => params.get("groupName").map(str::to_owned),
    };
    let scope = params.sender().scope.clone();
    let is_meant = move |key: &ServiceKey| {
        let is_in_group = group.as_ref().is_none_or(|group| key.group() == group);
        is_in_group
            && scope.shows(key)
            && service
                .as_ref()
                .is_none_or(|service| key.name() == service.name())
    };
    let views = app
        .application()
        .scans()
        .run(move |node| views(node, namespace.as_deref(), is_meant))
        .await;
    let targets = views.into_iter().flat_map(|view| {
        let rows: Vec<_> = view.instances().filter(|row| is_target(row)).cloned().collect();
        rows.into_iter().map(move |row| (view.service().clone(), row))
    });
    let mut out = Document::default();
    out.list(targets, |out, (service, row)| {
        json::value(out, &Target::of(&service, &row))
    });
    Ok(Reply::json(out))
}

/// False for a disabled instance, and for an address that Prometheus cannot call.
fn is_target(instance: &Instance) -> bool {
    instance.enabled && limits::check_address(&instance.ip).is_ok()
}

fn views(
    node: &Node,
    namespace: Option<&str>,
    is_meant: impl Fn(&ServiceKey) -> bool,
) -> Vec<Arc<ServiceView>> {
    let registry = node.registry();
    let services = match namespace {
        Some(namespace) => {
            let mut services = registry.catalog().in_namespace(namespace);
            services.retain(is_meant);
            services
        }
        None => registry.catalog().matching(usize::MAX, is_meant),
    };
    let views = services.iter().filter_map(|key| registry.service(key));
    views.map(|service| service.view()).collect()
}

/// One target.
#[derive(Serialize)]
struct Target<'a> {
    targets: [String; 1],
    labels: BTreeMap<String, &'a str>,
}

impl<'a> Target<'a> {
    fn of(service: &'a ServiceKey, instance: &'a Instance) -> Self {
        let word = |is: bool| if is { "true" } else { "false" };
        let own = [
            ("__meta_clusterName", instance.cluster.as_str()),
            ("__meta_namespaceId", service.namespace()),
            ("__meta_groupName", service.group()),
            ("__meta_serviceName", service.name()),
            ("__meta_healthy", word(instance.healthy)),
        ];
        let mut labels: BTreeMap<_, _> = own.map(|(name, value)| (name.to_owned(), value)).into();
        let pairs = instance.metadata.iter();
        let mut named: Vec<_> = pairs
            .map(|(key, value)| (!is_label(key), key, label(key), value.as_str()))
            .filter(|(_, _, name, _)| !is_reserved(name))
            .collect();
        // Handle keys that are legal names first, so that `a.b` cannot take the label `a_b`. So the result does not
        // depend on the order of the metadata.
        named.sort_unstable();
        // The last number of each label that several keys need. Counting from the start each time would take a time with
        // the square of their number.
        let mut numbers = HashMap::new();
        for (is_renamed, _, name, value) in &named {
            if !is_renamed {
                labels.entry(name.clone()).or_insert(*value);
                continue;
            }
            let mut free = name.clone();
            let number = numbers.entry(name).or_insert(1);
            while labels.contains_key(&free) {
                *number += 1;
                free = format!("{name}_{number}");
            }
            labels.insert(free, *value);
        }
        let Instance { ip, port, .. } = instance;
        let is_bare_v6 = ip.contains(':') && !ip.starts_with('[');
        let address = if is_bare_v6 {
            format!("[{ip}]:{port}")
        } else {
            format!("{ip}:{port}")
        };
        Target {
            targets: [address],
            labels,
        }
    }
}

/// True for the labels that steer a scrape, such as `__address__` and `__scheme__`. Metadata cannot set them. A label of
/// underscores alone, which a key in Chinese gets, steers nothing.
fn is_reserved(label: &str) -> bool {
    label.starts_with("__") && label.contains(|c| c != '_')
}

/// True for a legal name of a label.
fn is_label(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// The label for a key. Characters that a name cannot have become underscores.
fn label(key: &str) -> String {
    let underscored = |c: char| if c.is_ascii_alphanumeric() { c } else { '_' };
    let mut name: String = key.chars().map(underscored).collect();
    if !is_label(&name) {
        name.insert(0, '_');
    }
    name
}

#[cfg(test)]
mod tests {
    use rollcall_core::{Metadata, Millis};

    use super::*;

    fn target(ip: &str, metadata: &[(&str, &str)]) -> (String, BTreeMap<String, String>) {
        let service = ServiceKey::new("dev", "g", "s");
        let instance = Instance {
            metadata: Metadata::from_pairs(metadata.iter().map(|(k, v)| ((*k).into(), (*v).into()))),
            ..Instance::at(ip, 80)
        };
        let Target { targets, labels } = Target::of(&service, &instance);
        let labels = labels.into_iter().map(|(name, value)| (name, value.to_owned()));
        let [address] = targets;
        (address, labels.collect())
    }

    #[test]
    fn addresses_of_ipv6_are_bracketed() {
        assert_eq!(target("10.0.0.1", &[]).0, "10.0.0.1:80");
        assert_eq!(target("fd00::1", &[]).0, "[fd00::1]:80");
        assert_eq!(target("[fd00::1]", &[]).0, "[fd00::1]:80");
        assert_eq!(target("app.example", &[]).0, "app.example:80");
    }

    #[test]
    fn labels_tell_where_a_row_belongs_and_how_it_is() {
        let (_, labels) = target("10.0.0.1", &[]);
        for (name, value) in [
            ("__meta_namespaceId", "dev"),
            ("__meta_groupName", "g"),
            ("__meta_serviceName", "s"),
            ("__meta_clusterName", "DEFAULT"),
            ("__meta_healthy", "true"),
        ] {
            assert_eq!(labels[name], value, "{name}");
        }
        assert_eq!(labels.len(), 5);
    }

    #[test]
    fn every_key_becomes_a_legal_label_of_its_own() {
        let (_, labels) = target(
            "10.0.0.1",
            &[
                ("a.b", "dot"),
                ("a-b", "dash"),
                ("a_b", "exact"),
                ("9", "digit"),
                ("区域", "two"),
                ("", "empty"),
                ("__meta_clusterName", "forged"),
                ("__address__", "10.9.9.9:1"),
                ("__metrics_path__", "/m"),
            ],
        );
        assert!(labels.keys().all(|name| is_label(name)), "{labels:?}");
        assert_eq!(labels["a_b"], "exact");
        assert_eq!((&*labels["a_b_2"], &*labels["a_b_3"]), ("dash", "dot"));
        assert_eq!(
            (&*labels["_9"], &*labels["__"], &*labels["_"]),
            ("digit", "two", "empty")
        );
        assert_eq!(labels["__meta_clusterName"], "DEFAULT");
        assert_eq!(labels.len(), 5 + 6, "metadata set no reserved label");
    }

    #[test]
    fn keys_that_all_need_one_label_are_numbered() {
        let key = |n: u32| {
            (0..12)
                .map(|bit| if n >> bit & 1 == 0 { '.' } else { '-' })
                .collect::<String>()
        };
        let pairs = (0..4_000).map(|n| (format!("a{}", key(n)).into(), "x".into()));
        let instance = Instance {
            metadata: Metadata::from_pairs(pairs),
            ..Instance::at("10.0.0.1", 80)
        };
        let service = ServiceKey::new("dev", "g", "s");
        assert_eq!(Target::of(&service, &instance).labels.len(), 5 + 4_000);
    }

    /// The time must not grow with the square of the number of keys.
    #[test]
    #[ignore = "run by scripts/test.sh performance"]
    fn keys_that_all_need_one_label_are_numbered_at_once() {
        let clock = rollcall_platform::clock::Clock::start();
        let began = clock.now().mono;
        keys_that_all_need_one_label_are_numbered();
        let took = clock.now().mono.since(began);
        assert!(took < Millis::secs(1), "{took:?}");
    }
}
