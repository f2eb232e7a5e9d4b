//! Counts clients and instances when an operator asks.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use foldhash::fast::FixedState;
use hashbrown::HashSet;

use crate::model::service_key::ServiceKey;
use crate::registry::publisher_counts::PublisherCounts;
use crate::registry::state::Registry;

/// Numbers of clients and instances. A client is an open connection, or an address (IP address and port) that beats in
/// one or more services.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Census {
    /// Connections of all members.
    pub connections: usize,
    /// Addresses that beat in any service.
    pub beating: usize,
    /// Connections of this member, and addresses that beat in a service that this member owns.
    pub own_clients: usize,
    /// Instances of connections of this member, and instances with beats in services that this member owns.
    pub own_instances: usize,
    /// Sum over all connections of the number of services that each publishes.
    pub connection_publications: usize,
    /// Sum over all addresses of the number of services in which each beats.
    pub beat_publications: usize,
    /// The [`N_BUSIEST`] services whose lists have changed most often on this member, with their numbers of changes.
    pub busiest: Vec<(ServiceKey, u64)>,
}

/// Number of services in [`Census::busiest`].
pub const N_BUSIEST: usize = 10;

impl Registry {
    /// Counts clients and instances. `owns` is true for services that this member owns. Locks one service after
    /// another, and reads the rows of those that have changed since the last census.
    pub fn census(&self, owns: &dyn Fn(&ServiceKey) -> bool) -> Census {
        let set = || HashSet::<u64, _>::with_hasher(FixedState::with_seed(self.seed));
        let (mut beating, mut own_beating) = (set(), set());
        let mut own_instances = 0;
        let (mut connection_publications, mut beat_publications) = (0, 0);
        let mut busiest: BinaryHeap<Reverse<(u64, ServiceKey)>> = BinaryHeap::new();
        let mut addresses: Vec<u64> = Vec::new();
        self.services.each(|service| {
            let mut rows = service.rows.lock();
            if rows.counted.change != rows.last_change {
                let counted = PublisherCounts::of(rows.iter(), rows.last_change, self.me);
                rows.counted = counted;
            }
            connection_publications += rows.counted.n_connections as usize;
            own_instances += rows.counted.n_rows_connected_here as usize;
            addresses.clear();
            addresses.extend_from_slice(&rows.counted.beating);
            let (n_rows_of_owner, n_changes) = (rows.counted.n_rows_of_owner as usize, rows.n_changes);
            drop(rows);
            beat_publications += addresses.len();
            beating.extend(addresses.iter().copied());
            if (n_rows_of_owner > 0 || !addresses.is_empty()) && owns(&service.key) {
                own_instances += n_rows_of_owner;
                own_beating.extend(addresses.iter().copied());
            }
            // Most services have few changes, so a comparison of names on each tie would cost as much as the counting.
            if busiest.len() < N_BUSIEST || busiest.peek().is_some_and(|Reverse((n, _))| n_changes > *n) {
                busiest.push(Reverse((n_changes, service.key.clone())));
            }
            if busiest.len() > N_BUSIEST {
                busiest.pop();
            }
        });
        let busiest = busiest.into_sorted_vec().into_iter();
        let busiest = busiest
            .map(|Reverse((n_changes, service))| (service, n_changes))
            .collect();
        Census {
            connections: self.clients.len(),
            beating: beating.len(),
            own_clients: self.clients.n_of(self.me) + own_beating.len(),
            own_instances,
            connection_publications,
            beat_publications,
            busiest,
        }
    }
}
