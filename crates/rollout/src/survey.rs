//! What the cluster knows of the listeners to a configuration at one moment. `join.rs` makes it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use rollcall_api_types::rollouts::RolloutSignal;
use rollcall_api_types::{MissingMember, Time};
use rollcall_core::ServiceKey;
use rollcall_core::model::audience::{self, Channel};
use rollcall_core::model::host;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// The canonical address and the port of a process. Several instances may have the same.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Endpoint(SmolStr, u16);

impl Endpoint {
    /// Takes any spelling of an address.
    pub fn new(ip: &str, port: u16) -> Self {
        Endpoint(host::canonical(ip).into(), port)
    }

    /// The IP address or host name.
    pub fn ip(&self) -> &str {
        &self.0
    }

    /// The port.
    pub fn port(&self) -> u16 {
        self.1
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.contains(':') {
            true => write!(f, "[{}]:{}", self.0, self.1),
            false => write!(f, "{}:{}", self.0, self.1),
        }
    }
}

/// The listeners to a configuration as units, with their groups and instances.
#[derive(Clone, Debug, Default)]
pub struct Survey {
    /// When it began, in milliseconds of the monotonic clock.
    pub began: u64,
    /// The members whose listeners are missing.
    pub missing: Vec<MissingMember>,
    /// Whether the check URL has passed, if it was asked.
    pub check: Option<bool>,
    /// True when the health path was also asked where the content may go next.
    pub looks_ahead: bool,
    /// `changed` of the rollout whose units it has.
    pub(crate) stage: Time,
    pub(crate) n_listeners: usize,
    /// By their entries in an audience.
    pub(crate) units: BTreeMap<SmolStr, Unit>,
    pub(crate) groups: BTreeMap<u64, SeenGroup>,
    /// Those of the units, and those that the rollout watches.
    pub(crate) hosts: BTreeMap<SmolStr, Host>,
    /// The addresses with several listeners.
    pub(crate) shared: BTreeSet<SmolStr>,
    /// Whether the health path has passed, where it was asked.
    pub(crate) probes: BTreeMap<Endpoint, bool>,
}

/// The fewest listeners that can get a content alone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Unit {
    pub(crate) listeners: usize,
    /// Those of them that are answered long polls.
    pub(crate) answered: usize,
    /// True when one of them lacks the content of the rollout.
    pub(crate) is_behind: bool,
    pub(crate) host: SmolStr,
    pub(crate) group: u64,
}

impl Unit {
    /// The number of clients that it has for certain, and so must keep.
    pub(crate) fn certain_listeners(&self) -> usize {
        (self.listeners - self.answered).max(1)
    }
}

/// The units of one application.
#[derive(Clone, Debug, Default)]
pub(crate) struct SeenGroup {
    pub(crate) name: Option<SmolStr>,
    pub(crate) listeners: usize,
    pub(crate) units: Vec<SmolStr>,
    /// Hashes of what shows an application: a name, or a set of configurations, alone and with each service.
    pub(crate) traits: BTreeSet<u64>,
}

/// The instances that may belong to the listeners at one address.
#[derive(Clone, Debug, Default)]
pub(crate) struct Host {
    /// Each with the ports of its instances.
    pub(crate) services: BTreeMap<ServiceKey, BTreeSet<u16>>,
    /// The cluster of one of them.
    pub(crate) cluster: SmolStr,
    /// Those of the enabled instances, each with true if one of them is healthy.
    pub(crate) endpoints: BTreeMap<Endpoint, bool>,
    pub(crate) n_healthy: usize,
    /// The number of listeners to which the instances may belong, at least 1.
    pub(crate) n_claimants: usize,
    /// Where to ask the health path.
    pub(crate) targets: BTreeSet<Endpoint>,
    pub(crate) passing: BTreeSet<Endpoint>,
    pub(crate) was_asked: bool,
}

impl Host {
    /// The signal of each listener. With fewer instances than listeners, the chosen one may be one without.
    pub(crate) fn signal(&self) -> RolloutSignal {
        if self.passing.len() >= self.n_claimants {
            RolloutSignal::HealthPath
        } else if self.n_healthy >= self.n_claimants {
            RolloutSignal::Instances
        } else {
            RolloutSignal::Listening
        }
    }
}

impl Survey {
    /// The number of listeners.
    pub fn n_listeners(&self) -> usize {
        self.n_listeners
    }

    /// Takes the results of the health path.
    pub fn set_probes(&mut self, results: impl IntoIterator<Item = (Endpoint, bool)>) {
        self.probes = results.into_iter().collect();
        let probes = &self.probes;
        for host in self.hosts.values_mut() {
            let passes = |target: &&Endpoint| probes.get(target) == Some(&true);
            host.passing = host.targets.iter().filter(passes).cloned().collect();
            host.was_asked = host.targets.iter().any(|target| probes.contains_key(target));
        }
    }

    /// The number of listeners at each address, without the long polls of a shared one.
    pub(crate) fn connections_at(&self) -> BTreeMap<SmolStr, usize> {
        let mut counts = BTreeMap::new();
        for (entry, unit) in &self.units {
            let (ip, channel) = audience::parts(entry);
            if channel != Some(Channel::Http) {
                *counts.entry(ip.into()).or_default() += unit.listeners;
            }
        }
        counts
    }

    pub(crate) fn host_of(&self, unit: &str) -> Option<&Host> {
        self.hosts.get(&self.units.get(unit)?.host)
    }

    /// The best signal that one of these units has.
    pub(crate) fn signal_of<'a>(&self, units: impl IntoIterator<Item = &'a SmolStr>) -> RolloutSignal {
        let hosts = units.into_iter().filter_map(|unit| self.host_of(unit));
        hosts.map(Host::signal).min().unwrap_or(RolloutSignal::Listening)
    }
}
