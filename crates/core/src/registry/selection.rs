//! Selects the instances for a reader, and applies the protection threshold. When too few instances are healthy,
//! readers see all as healthy, so that the healthy ones are not overloaded.

use std::sync::Arc;

use smol_str::SmolStr;

use crate::limit_table::{AboveLimit, Limit, Limits};
use crate::model::instance::Instance;

/// The clusters that a reader asks for, from a text such as `a,b`. The text is split only once.
#[derive(Clone, Debug, Default)]
pub struct ClusterFilter {
    text: SmolStr,
    /// The names, sorted; `None` for all clusters.
    names: Option<Arc<[SmolStr]>>,
}

impl ClusterFilter {
    /// Reads the clusters in a request. A text without a name, such as `,`, means all clusters.
    ///
    /// # Errors
    /// [`AboveLimit`] for a text that is too long or has too many names.
    pub fn read(text: &str, limits: &Limits) -> Result<Self, AboveLimit> {
        limits.check(Limit::ClustersBytes, text.len())?;
        limits.check(Limit::Clusters, names(text).count())?;
        Ok(Self::from(text))
    }

    /// The text as sent.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    fn takes(&self, cluster: &str) -> bool {
        let is_named =
            |names: &Arc<[SmolStr]>| names.binary_search_by(|name| name.as_str().cmp(cluster)).is_ok();
        self.names.as_ref().is_none_or(is_named)
    }
}

/// Reads the clusters without a check of their number, for callers that are no clients.
impl From<&str> for ClusterFilter {
    fn from(text: &str) -> Self {
        let mut names: Vec<_> = names(text).map(SmolStr::new).collect();
        names.sort_unstable();
        ClusterFilter {
            text: text.into(),
            names: (!names.is_empty()).then(|| names.into()),
        }
    }
}

/// Two subscriptions are the same only if their texts are, because a push repeats the text.
impl PartialEq for ClusterFilter {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for ClusterFilter {}

fn names(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').filter(|name| !name.trim().is_empty())
}

/// Filter of a reader. Disabled instances are always left out.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Selection<'a> {
    /// The clusters; `None` for all.
    pub clusters: Option<&'a ClusterFilter>,
    /// True to leave out unhealthy instances.
    pub healthy_only: bool,
}

impl Selection<'_> {
    /// The names of the clusters that the filter takes, sorted; `None` for all clusters.
    pub(crate) fn cluster_names(&self) -> Option<&Arc<[SmolStr]>> {
        self.clusters?.names.as_ref()
    }

    /// True when the filter takes `instance`.
    pub fn takes(&self, instance: &Instance) -> bool {
        instance.enabled
            && (!self.healthy_only || instance.healthy)
            && self.clusters.is_none_or(|filter| filter.takes(&instance.cluster))
    }

    /// True when so few of the instances that the filter takes are healthy that the reader sees all as healthy.
    pub fn reaches_protection<'a>(
        &self,
        instances: impl Iterator<Item = &'a Arc<Instance>>,
        protection: Option<f64>,
    ) -> bool {
        protection.is_some_and(|threshold| {
            let taken = instances.filter(|i| self.takes(i));
            let (n_healthy, n_taken) = taken.fold((0_u32, 0_u32), |(n_healthy, n), i| {
                (n_healthy + u32::from(i.healthy), n + 1)
            });
            // Without instances the share is not a number, and there is no protection.
            f64::from(n_healthy) / f64::from(n_taken) <= threshold
        })
    }

    /// The instances to which a reader sends calls: the usable ones of [`Selection::select`], without their copies.
    pub fn called<'a>(
        self,
        instances: impl Iterator<Item = &'a Arc<Instance>> + Clone,
        protection: Option<f64>,
    ) -> impl Iterator<Item = &'a Arc<Instance>> {
        let is_protected = self.reaches_protection(instances.clone(), protection);
        instances.filter(move |i| self.takes(i) && (i.is_usable() || (is_protected && i.weight > 0.0)))
    }

    /// Selects the instances for a reader from all instances of a service. If the share of healthy instances is not
    /// above `protection`, readers see all as healthy.
    pub fn select<'a>(
        &self,
        instances: impl Iterator<Item = &'a Arc<Instance>>,
        protection: Option<f64>,
    ) -> Selected {
        let mut instances: Vec<_> = instances.filter(|i| self.takes(i)).cloned().collect();
        // The filter has run already.
        let reach_protection = Selection::default().reaches_protection(instances.iter(), protection);
        if reach_protection {
            show_as_healthy(&mut instances);
        }
        Selected {
            instances,
            reach_protection,
        }
    }
}

/// Replaces each unhealthy instance by a healthy copy.
pub(super) fn show_as_healthy(instances: &mut [Arc<Instance>]) {
    for instance in instances.iter_mut().filter(|i| !i.healthy) {
        *instance = Arc::new(Instance {
            healthy: true,
            ..(**instance).clone()
        });
    }
}

/// Instances for a reader.
#[derive(Clone, Debug, Default)]
pub struct Selected {
    /// The instances, sorted by address and cluster.
    pub instances: Vec<Arc<Instance>>,
    /// True when readers see all instances as healthy because too few are. Only services with settings have this
    /// protection.
    pub reach_protection: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clusters_are_not_trimmed_and_blank_means_all() {
        let mut instance = Instance::at("1.1.1.1", 1);
        instance.cluster = "B".into();
        let takes = |clusters: &str| {
            Selection {
                clusters: Some(&clusters.into()),
                healthy_only: false,
            }
            .takes(&instance)
        };
        assert!(takes("") && takes(" ") && takes("A,B") && takes("B,A") && takes("B,,B"));
        assert!(!takes("A, B") && !takes("b") && !takes("A,"));
        assert!(takes(",") && takes(" , "), "a filter without a name is no filter");
    }

    proptest::proptest! {
        #[test]
        fn the_called_instances_are_the_usable_ones_of_the_list(
            flags in proptest::collection::vec(proptest::prelude::any::<[bool; 4]>(), 0..6),
            protection in proptest::option::of(proptest::sample::select(&[0.0, 0.5, 1.0][..])),
            clusters in "|A",
            healthy_only: bool,
        ) {
            let instance = |(port, [enabled, healthy, has_weight, is_in_a]): (u16, [bool; 4])| Arc::new(Instance {
                enabled,
                healthy,
                weight: f64::from(u8::from(has_weight)),
                cluster: if is_in_a { "A" } else { "B" }.into(),
                ..Instance::at("10.0.0.1", port)
            });
            let all: Vec<_> = (0..).zip(flags).map(instance).collect();
            let selection = Selection { clusters: Some(&clusters.as_str().into()), healthy_only };
            let listed = selection.select(all.iter(), protection).instances;
            let usable = listed.iter().filter(|i| i.healthy && i.weight > 0.0).map(|i| i.port);
            proptest::prop_assert!(selection.called(all.iter(), protection).map(|i| i.port).eq(usable));
        }
    }

    #[test]
    fn a_filter_has_a_length_and_a_number_of_names() {
        let limits = Limits::default();
        let read = |text: &str| ClusterFilter::read(text, &limits).map(|_| ());
        assert_eq!(read(&"a,".repeat(64)), Ok(()));
        assert_eq!(read(&"a,".repeat(65)).map_err(|e| e.limit), Err(Limit::Clusters));
        assert_eq!(
            read(&",".repeat(4097)).map_err(|e| e.limit),
            Err(Limit::ClustersBytes)
        );
    }
}
