//! A bucket as the reader holds it, and its conversion from and to the JSON of polls.

use std::collections::HashSet;
use std::sync::Arc;

use rollcall_api_types::site_polls::{ListsBucket, ListsUnready, N_BUCKETS, PolledInstance, PolledService};
use rollcall_core::registry::WriteChecks;
use rollcall_core::{Entries, Instance, Limits, Metadata, RemoteList, limits};
use xxhash_rust::xxh3::xxh3_64;

use crate::error::PollError;

/// Largest number of skipped services and instances that are named.
pub const MAX_NAMED: usize = 10;
/// Memory of a service's view and its entries in maps, in bytes.
const SERVICE_BYTES: usize = 512;
/// Memory of a pair of metadata beside its text, in bytes.
const PAIR_BYTES: usize = 48;

/// The bucket of the service `GROUP@@NAME`. All releases must agree on it.
pub fn index_of(grouped_name: &str) -> usize {
    (xxh3_64(grouped_name.as_bytes()) % N_BUCKETS as u64) as usize
}

/// The valid services of a bucket. The node's views share their instances.
#[derive(Clone, Default, PartialEq, Debug)]
pub struct Bucket {
    pub(crate) index: usize,
    pub(crate) digest: u64,
    /// Sorted by group and name, and their instances by row key, the first entry of a row first. None is empty.
    pub(crate) lists: Vec<RemoteList>,
    pub(crate) skipped: Vec<String>,
    pub(crate) n_skipped: usize,
    pub(crate) n_instances: usize,
    /// Estimated memory.
    pub(crate) n_bytes: usize,
}

impl Bucket {
    /// Checks a bucket, and skips what no client could have registered here.
    pub(crate) fn decode(mut polled: ListsBucket) -> Result<Self, PollError> {
        if polled.index >= N_BUCKETS {
            return Err(PollError::Malformed("the index of a bucket is above 1023"));
        }
        let mut bucket = Bucket {
            index: polled.index,
            digest: u64::from_str_radix(&polled.digest, 16)
                .map_err(|_| PollError::Malformed("a digest is not hexadecimal"))?,
            ..Bucket::default()
        };
        polled
            .services
            .sort_by(|a, b| (&a.group, &a.name).cmp(&(&b.group, &b.name)));
        polled
            .services
            .dedup_by(|a, b| a.group == b.group && a.name == b.name);
        let limits = Limits::default();
        for service in polled.services {
            let name = format!("{}@@{}", service.group, service.name);
            match check_service(&service) {
                Err(reason) => bucket.skip(limits::clipped(&name), &reason),
                Ok(()) if index_of(&name) != bucket.index => {
                    return Err(PollError::Malformed("a service is in the wrong bucket"));
                }
                Ok(()) => bucket.add(&name, &service, &limits),
            }
        }
        Ok(bucket)
    }

    fn add(&mut self, name: &str, service: &PolledService, limits: &Limits) {
        let mut instances = Vec::with_capacity(service.instances.len());
        let mut pool = HashSet::<Metadata>::new();
        for polled in &service.instances {
            match decode_instance(polled, limits) {
                Ok(mut instance) => {
                    pool.insert(instance.metadata.clone());
                    instance.metadata = pool.get(&instance.metadata).cloned().unwrap_or_default();
                    self.n_bytes += bytes_of(&instance);
                    instances.push(Arc::new(instance));
                }
                Err(reason) => self.skip(
                    &format!("{}:{} of {name}", limits::clipped(&polled.ip), polled.port),
                    &reason,
                ),
            }
        }
        let rows = Entries::by_row(instances);
        let instances: Vec<_> = rows.iter().flat_map(Entries::iter).cloned().collect();
        if !instances.is_empty() {
            self.n_instances += rows.len();
            self.n_bytes += SERVICE_BYTES + 2 * name.len();
            self.lists.push(RemoteList {
                group: service.group.as_str().into(),
                name: service.name.as_str().into(),
                instances,
                protection: service.protection,
            });
        }
    }

    fn skip(&mut self, item: &str, reason: &str) {
        self.n_skipped += 1;
        if self.skipped.len() < MAX_NAMED {
            let text = format!("{item}: {}", limits::clipped(reason));
            self.n_bytes += text.len();
            self.skipped.push(text);
        }
    }

    /// This bucket's list of the same service.
    pub(crate) fn find(&self, list: &RemoteList) -> Option<&RemoteList> {
        self.lists.get(self.position(list).ok()?)
    }

    fn position(&self, list: &RemoteList) -> Result<usize, usize> {
        self.lists
            .binary_search_by(|it| (&it.group, &it.name).cmp(&(&list.group, &list.name)))
    }

    /// Adds the usable instances of `former` that a sender with this doubt cannot remove: all that it lacks while providers
    /// return, and otherwise those of each cluster that would be left without one.
    pub(crate) fn keep_from(&mut self, former: &Bucket, doubt: ListsUnready) {
        let polled_digest = self.digest;
        for known in &former.lists {
            let polled = self.find(known).map_or(&[][..], |list| &list.instances);
            let usable = polled.iter().filter(|it| it.is_usable());
            let served: HashSet<_> = usable.map(|it| &it.cluster).collect();
            let is_awaited = |it: &Instance| {
                doubt == ListsUnready::Providers
                    && polled
                        .binary_search_by_key(&it.row_key(), |other| other.row_key())
                        .is_err()
            };
            let mut kept = known.instances.clone();
            kept.retain(|it| it.is_usable() && (!served.contains(&it.cluster) || is_awaited(it)));
            if !kept.is_empty() {
                self.put(known, kept);
                // No sender has this content, so each poll fetches the bucket again.
                self.digest = !polled_digest;
            }
        }
    }

    /// Adds instances to the list of a service, in place of those with the same row keys.
    fn put(&mut self, service: &RemoteList, mut instances: Vec<Arc<Instance>>) {
        let at = self.position(service).unwrap_or_else(|at| {
            let empty = RemoteList {
                instances: Vec::new(),
                ..service.clone()
            };
            self.n_bytes += SERVICE_BYTES;
            self.lists.insert(at, empty);
            at
        });
        let listed = &mut self.lists[at].instances;
        self.n_bytes += instances.iter().map(|it| bytes_of(it)).sum::<usize>();
        let replaced: HashSet<_> = instances.iter().map(|it| it.row_key()).collect();
        let known: HashSet<_> = listed.iter().map(|it| it.row_key()).collect();
        self.n_instances += replaced.difference(&known).count();
        instances.extend(listed.drain(..).filter(|it| !replaced.contains(&it.row_key())));
        instances.sort_by_key(|instance| instance.row_key());
        *listed = instances;
    }

    /// Takes unchanged instances from `former`, since the node keeps those.
    pub(crate) fn share_with(&mut self, former: &Bucket) {
        for list in &mut self.lists {
            let Some(known) = former.find(list) else { continue };
            for instance in &mut list.instances {
                let row = instance.row_key();
                let start = known.instances.partition_point(|it| it.row_key() < row);
                let mut entries = known
                    .instances
                    .iter()
                    .skip(start)
                    .take_while(|it| it.row_key() == row);
                if let Some(equal) = entries.find(|it| *it == instance) {
                    *instance = equal.clone();
                }
            }
        }
    }
}

fn bytes_of(instance: &Instance) -> usize {
    instance.size() + PAIR_BYTES * instance.metadata.len()
}

fn check_service(service: &PolledService) -> Result<(), String> {
    if service.too_large {
        return Err("the service is above 8 MiB".into());
    }
    if service.group.trim().is_empty() || service.name.trim().is_empty() {
        return Err("its group or name is blank".into());
    }
    limits::check_group(&service.group)
        .and(limits::check_service_name(&service.name))
        .map_err(reason)
}

fn decode_instance(polled: &PolledInstance, limits: &Limits) -> Result<Instance, String> {
    limits::check_ip(&polled.ip)
        .and(limits::check_address(&polled.ip))
        .map_err(reason)?;
    limits::check_weight(polled.weight).map_err(reason)?;
    let pairs = polled
        .metadata
        .iter()
        .map(|(key, value)| (key.as_str().into(), value.as_str().into()));
    let instance = Instance {
        ip: polled.ip.as_str().into(),
        port: limits::check_port(polled.port).map_err(reason)?,
        cluster: polled.cluster.as_str().into(),
        weight: polled.weight,
        enabled: polled.enabled,
        healthy: polled.healthy,
        metadata: Metadata::from_pairs(pairs),
        instance_id: polled.id.as_deref().map(Into::into),
        is_persistent: polled.persistent,
    };
    // The sender's `metadata_limit` counts, not the reader's.
    let checks = WriteChecks {
        limits,
        metadata_limit: usize::MAX,
    };
    checks.check_instance(&instance).map_err(reason)?;
    Ok(instance)
}

fn reason(error: impl ToString) -> String {
    error.to_string()
}

pub(crate) fn encode_instance(instance: &Arc<Instance>) -> PolledInstance {
    PolledInstance {
        ip: instance.ip.to_string(),
        port: instance.port.into(),
        cluster: instance.cluster.to_string(),
        weight: limits::bounded_weight(instance.weight),
        enabled: instance.enabled,
        healthy: instance.healthy,
        metadata: instance
            .metadata
            .iter()
            .map(|(key, value)| (key.to_string(), value.to_string()))
            .collect(),
        id: instance.instance_id.as_deref().map(str::to_owned),
        persistent: instance.is_persistent,
    }
}
