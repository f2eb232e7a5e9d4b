//! The DNS port of real nodes, with a client in Rust and with the programs of Debian. `crates/dns` tests the content of responses.

#[cfg(feature = "full")]
mod behind;
mod fallbacks;
#[cfg(feature = "all")]
mod instance_names;
#[cfg(feature = "all")]
pub(crate) mod member_names;
#[cfg(feature = "all")]
mod port;
#[cfg(feature = "all")]
pub(crate) mod programs;
#[cfg(feature = "all")]
mod proxies;
pub(crate) mod queries;
#[cfg(feature = "all")]
mod resolvers;

use std::net::SocketAddr;

use cluster_tests::{Cluster, ClusterBuilder, Node};

/// The DNS port of each node.
const PORT: u16 = 8600;

/// Nodes whose answers end soon.
pub(crate) fn with_dns(n_nodes: usize) -> ClusterBuilder {
    let port = PORT.to_string();
    Cluster::builder(n_nodes)
        .flag("--dns-port", &port)
        .flag("--dns-ttl", "1s")
}

pub(crate) fn dns_address(node: &Node) -> SocketAddr {
    SocketAddr::new(node.http_address().ip(), PORT)
}
