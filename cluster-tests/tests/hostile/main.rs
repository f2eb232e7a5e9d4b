//! Attacks on a real node. Each case sends what a hostile or broken client can send, and checks the answer, what an
//! innocent caller notices, and the memory that the node takes.

mod browsers;
mod callers;
mod compressed_lists;
mod configurations;
mod dns;
mod filters;
mod framing;
mod keys;
mod metadata;
mod mixed;
mod monitoring;
mod names;
mod oidc;
mod operators;
mod passwords;
mod peer_port;
mod proxy_headers;
mod publishers;
mod raw_http;
mod reading;
mod replication;
mod request_sizes;
mod reviews;
mod site_polls;
mod skills;
mod sockets;
mod specifications;
mod subscriptions;
mod udp;
mod writing;

/// Bytes of a mebibyte.
const MIB: u64 = 1 << 20;
