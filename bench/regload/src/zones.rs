// SPDX-License-Identifier: Apache-2.0
//! The instances of a large service, which has a cluster in each of two zones.

use crate::load::address;
use serde_json::{Value, json};
use std::net::Ipv4Addr;

/// The names of the clusters. Filters select the first.
pub const CLUSTERS: [&str; 2] = ["eu-central-a", "eu-central-b"];

pub fn cluster_of(number: usize) -> &'static str {
    CLUSTERS[number % CLUSTERS.len()]
}

pub fn ip_of(number: usize) -> Ipv4Addr {
    address(number).into()
}

pub fn instance(number: usize, metadata: Value) -> Value {
    json!({
        "ip": ip_of(number), "port": 20880, "weight": 1.0, "healthy": true, "enabled": true, "ephemeral": true,
        "clusterName": cluster_of(number), "metadata": metadata,
    })
}

/// The 21 keys of a provider of Dubbo 3. Two differ by process, so a server cannot share the whole map.
pub fn dubbo_metadata(number: usize) -> Value {
    let interface = "com.example.shop.order.api.OrderService";
    json!({
        "anyhost": "true", "application": "order-center", "background": "false", "category": "providers",
        "deprecated": "false", "dubbo": "2.0.2", "dynamic": "true", "generic": "false",
        "interface": interface, "path": interface,
        "methods": "cancel,count,create,export,find,list,refund,ship,split,track,update",
        "pid": (1000 + number * 7 % 9000).to_string(), "prefer.serialization": "hessian2,fastjson2",
        "protocol": "dubbo", "release": "3.3.4", "revision": "1.42.0", "service-name-mapping": "true",
        "side": "provider", "timeout": "3000", "version": "1.0.0",
        "timestamp": (1_800_000_000_000 + number as u64 * 977).to_string(),
    })
}
