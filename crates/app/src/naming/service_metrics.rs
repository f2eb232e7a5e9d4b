//! The usable instances of each service, as metrics.

use rollcall_core::metrics::{Family, Sample};
use rollcall_node::rights::Scope;
use rollcall_node::{Node, Value};

use crate::naming::filters::ServiceFilter;

/// Largest number of services that have a series. The first ones by name do.
const SERIES_MAX: usize = 5_000;

/// Reads each of these services, so call it in a scan.
pub fn usable_instances(node: &Node) -> [Family; 2] {
    let (all, registry) = (ServiceFilter::default(), node.registry());
    let services = all.walk(node, &Scope::Everything, "").take(SERIES_MAX);
    let samples = services.filter_map(|key| {
        Some(Sample {
            value: Value::Gauge(registry.service(&key)?.status().rows.usable() as f64),
            labels: vec![
                ("namespace_id", key.namespace().into()),
                ("group", key.group().into()),
                ("name", key.name().into()),
            ],
        })
    });
    [
        Family {
            name: "rollcall_service_usable_instances",
            help: "Instances of a service that are healthy, are not hidden, and have a weight above 0; for the first 5,000 services",
            samples: samples.collect(),
        },
        Family::single(
            "rollcall_services_without_series",
            "Services beyond those of rollcall_service_usable_instances",
            Value::Gauge(registry.catalog().len().saturating_sub(SERIES_MAX) as f64),
        ),
    ]
}
