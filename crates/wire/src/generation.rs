//! Which form of lists a client reads.

use rollcall_core::registry::needs_distinct_addresses;
use rollcall_core::sdk::Sdk;

/// The form of lists that a client reads.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Generation {
    /// Field names of 2.x, such as `allIPs`.
    #[default]
    Two,
    /// Field names of 3.x, such as `allIps`.
    Three,
    /// Field names of 2.x, and no `ip:port` twice.
    TwoDistinct,
}

impl Generation {
    /// The form for a gRPC client by its version text, such as `Nacos-Java-Client:v3.0.3`.
    pub fn of_client(version: &str) -> Self {
        if Sdk::of(version).reads_v3_names {
            Generation::Three
        } else {
            Self::of_http_client(version)
        }
    }

    /// The form for a caller of the HTTP APIs v1 and v2, whose field names are the same for all.
    pub fn of_http_client(agent: &str) -> Self {
        if needs_distinct_addresses(agent) {
            Generation::TwoDistinct
        } else {
            Generation::Two
        }
    }
}
