//! What the cluster knows of the listeners at one moment, and the order in which they get a content.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_api_types::ColdSort;
use smol_str::SmolStr;

use crate::plan::Plan;

/// Largest number of ports of one address at which the health path is asked.
const MAX_PORTS: usize = 8;

/// The listeners to a configuration, joined with instances by IP address.
#[derive(Clone, Debug, Default)]
pub struct Survey {
    /// When it began, in milliseconds of the monotonic clock.
    pub began: u64,
    /// The addresses that listen or were chosen.
    pub addresses: BTreeMap<SmolStr, Address>,
    /// A member whose listeners are missing.
    pub silent_member: Option<String>,
    /// True while a bridge runs, during which nothing can be promoted.
    pub has_bridge: bool,
    /// Whether the check URL has passed, if there is one.
    pub check: Option<bool>,
}

/// All at one IP address.
#[derive(Clone, Debug, Default)]
pub struct Address {
    /// True when a client there listens.
    pub listens: bool,
    /// True when one of them lacks the content of the rollout.
    pub is_behind: bool,
    /// The application of a listener.
    pub application: Option<SmolStr>,
    /// Service and cluster of an instance.
    pub cluster: Option<(SmolStr, SmolStr)>,
    /// The ports of its enabled instances.
    pub ports: BTreeSet<u16>,
    /// True when one of them is healthy.
    pub has_healthy_instance: bool,
    /// Whether the health path has passed, for each port at which it was asked.
    pub probes: BTreeMap<u16, bool>,
}

impl Address {
    /// The ports at which to ask the health path.
    pub(crate) fn health_ports(&self, plan: &Plan) -> Vec<u16> {
        match (&plan.health_path, plan.health_port) {
            (None, _) => Vec::new(),
            (_, Some(port)) if self.listens || !self.ports.is_empty() => vec![port],
            _ => self.ports.iter().copied().take(MAX_PORTS).collect(),
        }
    }

    pub(crate) fn passing(&self) -> impl Iterator<Item = u16> {
        self.probes
            .iter()
            .filter(|(_, passes)| **passes)
            .map(|(port, _)| *port)
    }

    pub(crate) fn has_content(&self) -> bool {
        self.listens && !self.is_behind
    }

    /// True when a failure here would show. An author who names a health path relies on it, so then only it counts.
    pub fn has_signal(&self, plan: &Plan) -> bool {
        match plan.health_path {
            Some(_) => self.passing().next().is_some(),
            None => self.has_healthy_instance,
        }
    }
}

impl Survey {
    /// The addresses that listen.
    pub fn listeners(&self) -> impl Iterator<Item = (&SmolStr, &Address)> {
        self.addresses.iter().filter(|(_, address)| address.listens)
    }

    /// The listeners that are not chosen, the next one first. Those whose failure would show come first. Among them, the
    /// next one is in the application and cluster that then has the smallest share, so that none loses all its instances early.
    pub(crate) fn candidates(&self, is_chosen: impl Fn(&str) -> bool) -> Vec<(&SmolStr, &Address)> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (ip, address) in self.listeners() {
            groups
                .entry((&address.application, &address.cluster))
                .or_default()
                .push((ip, address));
        }
        let mut ranked = Vec::new();
        for mut group in groups.into_values() {
            let size = group.len();
            group.retain(|(ip, _)| !is_chosen(ip));
            for (place, (ip, address)) in (size - group.len()..).zip(group) {
                let blindness = (
                    address.passing().next().is_none(),
                    address.probes.is_empty(),
                    !address.has_healthy_instance,
                );
                ranked.push((
                    (blindness, (place as u64 + 1) * 1_000_000 / size as u64),
                    (ip, address),
                ));
            }
        }
        ranked.cold_sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, candidate)| candidate).collect()
    }
}
