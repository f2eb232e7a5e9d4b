//! All services of this member by their keys. Each subject adds to it the reads that need nothing but services and their rows.

use std::sync::Arc;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use crate::model::service_key::{N_BUCKETS, ServiceKey};
use crate::registry::service::Service;
use crate::sync::RwLock;

pub(super) type Shard = RwLock<HashMap<ServiceKey, Arc<Service>, FixedState>>;

/// The services, listed or not, in one shard for each bucket.
#[derive(Debug)]
pub struct ServiceTable {
    pub(super) shards: Vec<Shard>,
}

impl ServiceTable {
    pub(super) fn new(seed: u64) -> Self {
        let shard = |_| RwLock::new(HashMap::with_hasher(FixedState::with_seed(seed)));
        ServiceTable {
            shards: (0..N_BUCKETS).map(shard).collect(),
        }
    }

    pub(super) fn get(&self, key: &ServiceKey) -> Option<Arc<Service>> {
        self.shard(key).read().get(key).cloned()
    }

    /// Calls `visit` with each service, listed or not, in no order. Much faster than a walk through the catalogue.
    pub fn each(&self, mut visit: impl FnMut(&Arc<Service>)) {
        let mut services = Vec::new();
        for shard in &self.shards {
            // `visit` may wait for a service, and must not block its whole shard meanwhile.
            services.extend(shard.read().values().cloned());
            services.drain(..).for_each(|service| visit(&service));
        }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = Arc<Service>> {
        (0..N_BUCKETS).flat_map(|bucket| self.in_bucket(bucket))
    }

    /// True when the catalogue has the service. Costs less than a search in its sorted names.
    pub fn is_listed(&self, key: &ServiceKey) -> bool {
        self.get(key)
            .is_some_and(|service| service.rows.lock().listed.is_some())
    }

    pub(super) fn shard(&self, key: &ServiceKey) -> &Shard {
        &self.shards[key.bucket()]
    }

    /// The services of a bucket, sorted.
    pub fn in_bucket(&self, bucket: usize) -> Vec<Arc<Service>> {
        let mut services = self.unsorted_in_bucket(bucket);
        services.sort_unstable_by(|a, b| a.key.cmp(&b.key));
        services
    }

    pub(super) fn unsorted_in_bucket(&self, bucket: usize) -> Vec<Arc<Service>> {
        let shard = self.shards.get(bucket);
        shard.map_or(Vec::new(), |shard| shard.read().values().cloned().collect())
    }
}
