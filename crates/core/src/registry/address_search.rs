//! Finds the services that may have an address, by their Bloom filters. Reads no row.

use std::sync::Arc;

use crate::registry::address_filter::AddressHash;
use crate::registry::client_id::ClientId;
use crate::registry::row::Publisher;
use crate::registry::service::{Rows, Service};
use crate::registry::service_table::ServiceTable;

impl ServiceTable {
    /// All services with a row at this IP address or host name, in any spelling, and a few others. Sorted.
    pub fn maybe_at(&self, address: &str) -> Vec<Arc<Service>> {
        let address = AddressHash::of(address);
        self.candidates(|rows| rows.addresses.may_have(address))
    }

    /// The same for an IP address, with all services that have it as a part of any metadata.
    pub fn maybe_mentioning(&self, ip: &str) -> Vec<Arc<Service>> {
        let address = AddressHash::of(ip);
        self.candidates(|rows| {
            rows.addresses.may_have(address)
                || rows.addresses.may_have_address_in_metadata()
                || !rows.overrides.is_empty()
        })
    }

    fn candidates(&self, may_match: impl Fn(&Rows) -> bool) -> Vec<Arc<Service>> {
        // A wait for a busy service would block its whole shard. A mask can keep a row in the list that the filter has lost.
        let is_candidate = |service: &&Arc<Service>| {
            let rows = service.rows.try_lock();
            rows.is_none_or(|rows| may_match(&rows) || !rows.masks.is_empty())
        };
        let mut found = Vec::new();
        for shard in &self.shards {
            found.extend(shard.read().values().filter(is_candidate).cloned());
        }
        found.sort_unstable_by(|a, b| a.key.cmp(&b.key));
        found
    }
}

impl Service {
    /// The connection of each publication whose address `is_meant`, in no order. Rows in quarantine count too.
    pub fn connections_at(&self, is_meant: &dyn Fn(&str) -> bool) -> Vec<ClientId> {
        let rows = self.rows.lock();
        let publications = rows.iter().flat_map(|row| &row.publications);
        publications
            .filter_map(|publication| match publication.publisher {
                Publisher::Connection(client) => is_meant(&publication.instance.ip).then_some(client),
                Publisher::Beats | Publisher::Store | Publisher::Mirror => None,
            })
            .collect()
    }
}
