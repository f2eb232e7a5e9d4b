//! Tells operators about instances whose address nobody can call, such as `http://host` or `10.0.0.1:80`.
//!
//! Nacos registers them, and some applications use the field for other things, so they are not refused.

use std::collections::HashSet;
use std::sync::Arc;

use parking_lot::Mutex;
use rollcall_core::{Instance, ServiceKey, limits};
use rollcall_platform::metrics::{Sources, counters};
use tracing::warn;

/// Largest number of services with a warning. Further ones are only counted.
const WARNED: usize = 10_000;

counters! {
    struct Counts {
        /// Registrations and full heartbeats with an address that is neither an IP address nor a host name. The log names each service once
        unusable = "rollcall_unusable_addresses",
    }
}

/// The services about which this process has warned.
#[derive(Debug, Default)]
pub struct UnusableAddresses {
    warned: Mutex<HashSet<ServiceKey>>,
    counts: Counts,
}

impl UnusableAddresses {
    /// Begins with no service, and adds the counter to `sources`.
    pub fn start(sources: &Sources) -> Arc<Self> {
        let addresses = Arc::new(UnusableAddresses::default());
        let counted = addresses.clone();
        sources.add(move |_, out| counted.counts.metrics(out));
        addresses
    }

    /// Looks at an instance that a client registers, and warns once for each service.
    pub fn note(&self, service: &ServiceKey, instance: &Instance) {
        if limits::check_address(&instance.ip).is_ok() {
            return;
        }
        self.counts.unusable.add();
        let mut warned = self.warned.lock();
        if warned.len() < WARNED && warned.insert(service.clone()) {
            warn!(
                %service,
                ip = ?instance.ip,
                "a client registers an address that is neither an IP address nor a host name: callers may not reach \
                 the instance, health checks fail, and it is no target for Prometheus"
            );
        }
    }
}
