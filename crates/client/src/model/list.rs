//! The instances of a service at one moment, and the choice among them.

use smol_str::SmolStr;

use crate::model::instance::{Instance, MAX_WEIGHT};
use crate::model::status::Origin;

/// The enabled instances of a service, sorted by IP address, port and cluster. Choosing takes no lock and allocates nothing.
///
/// ```
/// use rollcall_client::{Filter, Instance, InstanceList};
///
/// let list = InstanceList::new([
///     Instance::new("10.0.0.1", 80).with_cluster("east"),
///     Instance::new("10.0.0.2", 80).with_cluster("west"),
///     Instance::new("10.0.0.3", 80).with_cluster("west").with_healthy(false),
/// ]);
/// let west = Filter::new().cluster("west");
/// assert_eq!(list.choose_with(&west).map(Instance::ip), Some("10.0.0.2"));
/// assert_eq!(list.select(&west.include_unhealthy()).count(), 2);
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct InstanceList {
    instances: Box<[Instance]>,
    /// For each instance, the sum of the weights of the healthy ones up to and including it.
    running_weights: Box<[f64]>,
    pub(crate) origin: Origin,
}

impl InstanceList {
    /// Builds a list. Leaves out disabled instances. Of several with the same identity it keeps one, a healthy one if possible.
    pub fn new(instances: impl IntoIterator<Item = Instance>) -> Self {
        Self::with_duplicates(instances).0
    }

    /// The same list, and the instances that it leaves out for another with their identity.
    pub(crate) fn with_duplicates(instances: impl IntoIterator<Item = Instance>) -> (Self, Vec<Instance>) {
        let mut instances: Vec<_> = instances.into_iter().filter(Instance::is_enabled).collect();
        for instance in &mut instances {
            // Servers list any weight that was registered over gRPC, also a negative one or NaN.
            instance.weight = if instance.weight > 0.0 {
                instance.weight.min(MAX_WEIGHT)
            } else {
                0.0
            };
        }
        instances.sort_unstable_by(|a, b| {
            let order = (a.key(), !a.is_healthy, &a.metadata).cmp(&(b.key(), !b.is_healthy, &b.metadata));
            order.then(b.weight.total_cmp(&a.weight))
        });
        let pairs = instances.windows(2).filter(|pair| pair[0].key() == pair[1].key());
        let duplicates = pairs.map(|pair| pair[1].clone()).collect();
        instances.dedup_by(|a, b| a.key() == b.key());
        // The instances of one deployment mostly have the same metadata.
        for at in 1..instances.len() {
            if instances[at].metadata == instances[at - 1].metadata {
                instances[at].metadata = instances[at - 1].metadata.clone();
            }
        }
        let running_weights = instances.iter().scan(0.0, |sum, instance| {
            *sum += if instance.is_healthy { instance.weight } else { 0.0 };
            Some(*sum)
        });
        let list = InstanceList {
            running_weights: running_weights.collect(),
            // A new allocation of the exact size. Shrinking in place would leave a hole behind each list.
            instances: instances.drain(..).collect(),
            origin: Origin::Server,
        };
        (list, duplicates)
    }

    /// All instances, also the unhealthy ones.
    pub fn instances(&self) -> &[Instance] {
        &self.instances
    }

    /// The number of instances.
    pub fn len(&self) -> usize {
        self.instances.len()
    }

    /// Whether the list has no instance.
    pub fn is_empty(&self) -> bool {
        self.instances.is_empty()
    }

    /// Where the list comes from.
    pub fn origin(&self) -> Origin {
        self.origin
    }

    /// The instances that pass a filter.
    pub fn select<'a>(&'a self, filter: &Filter) -> impl Iterator<Item = &'a Instance> {
        self.instances.iter().filter(|instance| filter.matches(instance))
    }

    /// A healthy instance at random, by weight. `None` if no healthy instance has a weight above 0.
    pub fn choose(&self) -> Option<&Instance> {
        self.instances.get(self.draw()?)
    }

    /// An instance that passes a filter, at random by weight.
    pub fn choose_with(&self, filter: &Filter) -> Option<&Instance> {
        self.instances
            .get(self.draw_where(|instance| filter.matches(instance))?)
    }

    pub(crate) fn draw(&self) -> Option<usize> {
        let total = self
            .running_weights
            .last()
            .copied()
            .filter(|total| *total > 0.0)?;
        let point = fastrand::f64() * total;
        // The second test holds the result in range if the product was rounded up to the total.
        Some(
            self.running_weights
                .partition_point(|sum| *sum <= point && *sum < total),
        )
    }

    pub(crate) fn draw_where(&self, is_wanted: impl Fn(&Instance) -> bool) -> Option<usize> {
        let (mut total, mut chosen) = (0.0, None);
        for (at, instance) in self.instances.iter().enumerate() {
            if instance.weight > 0.0 && is_wanted(instance) {
                total += instance.weight;
                if fastrand::f64() * total <= instance.weight {
                    chosen = Some(at);
                }
            }
        }
        chosen
    }

    /// The instance with the same identity.
    pub(crate) fn find(&self, other: &Instance) -> Option<&Instance> {
        let at = self
            .instances
            .binary_search_by(|instance| instance.key().cmp(&other.key()));
        self.instances.get(at.ok()?)
    }
}

/// A condition on instances. Build it once and use it for each choice. A new filter passes all healthy instances.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    clusters: Vec<SmolStr>,
    metadata: Vec<(SmolStr, SmolStr)>,
    includes_unhealthy: bool,
}

impl Filter {
    /// A filter that passes all healthy instances.
    pub fn new() -> Self {
        Self::default()
    }

    /// Passes only instances of this cluster. With several calls, those of any of the clusters.
    #[must_use]
    pub fn cluster(mut self, cluster: &str) -> Self {
        self.clusters.push(cluster.into());
        self
    }

    /// Passes only instances with this entry in their metadata. With several calls, those with all of the entries.
    #[must_use]
    pub fn metadata(mut self, key: &str, value: &str) -> Self {
        self.metadata.push((key.into(), value.into()));
        self
    }

    /// Passes unhealthy instances too.
    #[must_use]
    pub fn include_unhealthy(mut self) -> Self {
        self.includes_unhealthy = true;
        self
    }

    /// Whether an instance passes.
    pub fn matches(&self, instance: &Instance) -> bool {
        (instance.is_healthy || self.includes_unhealthy)
            && (self.clusters.is_empty() || self.clusters.contains(&instance.cluster))
            && self
                .metadata
                .iter()
                .all(|entry| instance.metadata.contains(entry))
    }
}

/// One page of the names of the services in a group.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServicePage {
    /// The names, without the group.
    pub names: Vec<String>,
    /// The number of services on all pages.
    pub total: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instances_are_chosen_in_the_ratio_of_their_weights() {
        let at = |port, weight| Instance::new("10.0.0.1", port).with_weight(weight);
        let list = InstanceList::new([
            at(0, 0.0),
            at(1, 0.25),
            at(2, 9.0).with_healthy(false),
            at(3, 0.75),
            at(4, f64::NAN),
        ]);
        let filter = Filter::new();
        fastrand::seed(1);
        for is_filtered in [false, true] {
            let mut counts = [0; 5];
            for _ in 0..10_000 {
                let chosen = if is_filtered {
                    list.choose_with(&filter)
                } else {
                    list.choose()
                };
                counts[usize::from(chosen.unwrap().port())] += 1;
            }
            assert!((2300..2700).contains(&counts[1]), "{counts:?}");
            assert_eq!(counts[1] + counts[3], 10_000);
        }
    }

    #[test]
    fn nothing_is_chosen_without_a_healthy_weight() {
        let instance = Instance::new("10.0.0.1", 1);
        for instances in [
            vec![],
            vec![instance.clone().with_weight(-1.0)],
            vec![instance.with_healthy(false)],
        ] {
            let list = InstanceList::new(instances);
            assert_eq!((list.choose(), list.choose_with(&Filter::new())), (None, None));
        }
    }

    #[test]
    fn of_two_instances_with_one_identity_the_healthy_one_stays() {
        let healthy = Instance::new("10.0.0.1", 1);
        let list = InstanceList::new([healthy.clone().with_healthy(false), healthy.clone()]);
        assert_eq!(list.instances(), [healthy]);
    }
}
