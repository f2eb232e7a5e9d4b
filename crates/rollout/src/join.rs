//! Makes a survey: sorts listeners into units, joins them with the instances that may be theirs, and groups them by application.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_api_types::MissingMember;
use rollcall_core::ServiceKey;
use rollcall_core::model::audience::{Channel, is_address};
use rollcall_core::model::host;
use serde::{Deserialize, Serialize};
use smol_str::{SmolStr, format_smolstr};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::rollout::Rollout;
use crate::survey::{Endpoint, Host, Survey, Unit};
use crate::watched_services::WatchedServices;

/// What SDKs send when no application name is set.
const PLACEHOLDERS: [&str; 3] = ["", "-", "unknown"];

/// A connection or a long poll that listens to the configuration.
#[derive(Clone, Debug)]
pub struct Listener {
    /// The address that it states, or that of a poll.
    pub ip: SmolStr,
    /// The address of its socket, if that is another one.
    pub remote_ip: Option<SmolStr>,
    /// How it reads.
    pub channel: Channel,
    /// The application name that it sends.
    pub application: Option<SmolStr>,
    /// A hash of all configurations to which it listens.
    pub configurations: u64,
    /// True when it has the content of the rollout.
    pub has_content: bool,
    /// True for a long poll that was answered. Its client may be another of the listeners by now.
    pub is_answered: bool,
}

/// A connection that registers instances. Members send this to each other as JSON.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Publisher {
    /// As in [`Listener`].
    pub ip: SmolStr,
    /// As in [`Listener`].
    pub remote_ip: Option<SmolStr>,
    /// Its application name, unless that is a placeholder.
    pub application: Option<SmolStr>,
    /// Those of its instances.
    pub endpoints: BTreeSet<Endpoint>,
}

/// An instance.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)]
pub struct Registration<'a> {
    pub service: &'a ServiceKey,
    pub ip: &'a str,
    pub port: u16,
    pub cluster: &'a str,
    pub is_healthy: bool,
    pub is_enabled: bool,
}

/// What a listener shows of its application.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Identity {
    Named(SmolStr),
    /// With the hash of its configurations.
    Unnamed(u64),
}

/// The parts of the key of a host. Containers on several machines state one address, and come from different ones.
#[derive(Clone, Copy)]
pub(crate) struct HostKey<'a> {
    pub(crate) ip: &'a str,
    remote_ip: &'a str,
    application: &'a str,
}

impl<'a> HostKey<'a> {
    fn new(ip: &'a str, remote_ip: Option<&'a str>, application: Option<&'a str>) -> Self {
        HostKey {
            ip: if is_address(ip) { ip } else { "" },
            remote_ip: remote_ip.unwrap_or_default(),
            application: application.unwrap_or_default(),
        }
    }

    pub(crate) fn read(text: &'a str) -> Self {
        let mut parts = text.splitn(3, '|');
        let [ip, remote_ip, application] = [(); 3].map(|()| parts.next().unwrap_or_default());
        HostKey {
            ip,
            remote_ip,
            application,
        }
    }

    fn text(self) -> SmolStr {
        match (self.remote_ip, self.application) {
            ("", "") => self.ip.into(),
            (remote_ip, application) => format_smolstr!("{}|{remote_ip}|{application}", self.ip),
        }
    }
}

/// A survey that still lacks its instances.
pub struct Join<'a> {
    rollout: &'a Rollout,
    services: &'a WatchedServices,
    survey: Survey,
    identities: BTreeMap<SmolStr, BTreeSet<Identity>>,
    /// The hosts by their canonical address.
    hosts_at: BTreeMap<SmolStr, Vec<SmolStr>>,
    /// The hosts from which an endpoint was registered.
    hosts_of: BTreeMap<Endpoint, Vec<SmolStr>>,
    /// The application that has registered an endpoint, if it is known.
    owners: BTreeMap<Endpoint, SmolStr>,
    /// The endpoints at each host that are left out, since they are of another application.
    foreign: BTreeMap<SmolStr, BTreeSet<Endpoint>>,
}

impl<'a> Join<'a> {
    /// Begins with the listeners at all members but the `missing` ones.
    pub fn new(
        rollout: &'a Rollout,
        services: &'a WatchedServices,
        listeners: &[Listener],
        missing: Vec<MissingMember>,
    ) -> Self {
        let mut join = Join {
            rollout,
            services,
            survey: Survey {
                stage: rollout.changed,
                n_listeners: listeners.len(),
                missing,
                ..Survey::default()
            },
            identities: BTreeMap::new(),
            hosts_at: BTreeMap::new(),
            hosts_of: BTreeMap::new(),
            owners: BTreeMap::new(),
            foreign: BTreeMap::new(),
        };
        let mut addresses = BTreeSet::new();
        for listener in listeners {
            if !addresses.insert(&listener.ip) {
                join.survey.shared.insert(listener.ip.clone());
            }
        }
        listeners.iter().for_each(|listener| join.add_listener(listener));
        let of_units = join.survey.units.values().map(|unit| &unit.host);
        for key in of_units.chain(rollout.hosts.keys()) {
            if join.survey.hosts.insert(key.clone(), Host::default()).is_none() {
                let ip = host::canonical(HostKey::read(key).ip);
                join.hosts_at.entry(ip.into()).or_default().push(key.clone());
            }
        }
        join
    }

    /// The unit of a listener. An address outlives a reconnection, but only a known single listener may stand for it: others
    /// may be on their way from a node that was lost.
    fn unit_of(&self, listener: &Listener) -> SmolStr {
        let Listener { ip, channel, .. } = listener;
        let own = channel.entry(ip);
        let is_alone = self.survey.missing.is_empty()
            && !self.survey.shared.contains(ip)
            && !self.rollout.shared.contains(ip);
        let is_by_address = is_address(ip)
            && !self.rollout.chosen.contains_key(&own)
            && (is_alone || self.rollout.watched(ip).is_some());
        if is_by_address { ip.clone() } else { own }
    }

    fn add_listener(&mut self, listener: &Listener) {
        let entry = self.unit_of(listener);
        let name = listener.application.as_ref();
        let name = name.filter(|name| !PLACEHOLDERS.contains(&name.as_str()));
        let identities = self.identities.entry(entry.clone()).or_default();
        identities.insert(
            name.cloned()
                .map_or(Identity::Unnamed(listener.configurations), Identity::Named),
        );
        let application = name.filter(|_| identities.len() == 1).map(SmolStr::as_str);
        let host = match self.rollout.watched(&entry) {
            Some(chosen) => chosen.host(&entry).clone(),
            None => HostKey::new(&listener.ip, listener.remote_ip.as_deref(), application).text(),
        };
        let unit = self.survey.units.entry(entry).or_default();
        unit.listeners += 1;
        unit.answered += usize::from(listener.is_answered);
        unit.is_behind |= !listener.has_content;
        unit.host = host;
    }

    /// Takes the connections that have a name, or register another address than they state. Call it before the instances.
    pub fn add_publishers(&mut self, publishers: &[Publisher]) {
        let mut by_ip = BTreeMap::<SmolStr, BTreeMap<&str, Vec<&Publisher>>>::new();
        for publisher in publishers {
            let key = HostKey::new(&publisher.ip, publisher.remote_ip.as_deref(), None);
            let at_ip = by_ip.entry(host::canonical(key.ip).into()).or_default();
            at_ip.entry(key.remote_ip).or_default().push(publisher);
            if let Some(name) = &publisher.application {
                let owned = publisher.endpoints.iter().map(|own| (own.clone(), name.clone()));
                self.owners.extend(owned);
            }
        }
        for (ip, by_remote) in &by_ip {
            let hosts = self.hosts_at.get(ip).map_or(&[][..], Vec::as_slice);
            let remote_ips: BTreeSet<_> = hosts.iter().map(|key| HostKey::read(key).remote_ip).collect();
            for key in hosts {
                let own: Vec<_> = match by_remote.get(HostKey::read(key).remote_ip) {
                    Some(same) => same.iter().collect(),
                    // The connections of one process may come through different proxies.
                    None if remote_ips.len() == 1 && !ip.is_empty() => by_remote.values().flatten().collect(),
                    None => Vec::new(),
                };
                for endpoint in own.into_iter().flat_map(|publisher| &publisher.endpoints) {
                    self.hosts_of
                        .entry(endpoint.clone())
                        .or_default()
                        .push(key.clone());
                }
            }
        }
    }

    /// Takes an instance of a watched service.
    pub fn add_instance(&mut self, instance: Registration<'_>) {
        let endpoint = Endpoint::new(instance.ip, instance.port);
        let is_named = self.services.named().contains(instance.service);
        let owner = self.owners.get(&endpoint).filter(|_| !is_named);
        let keys = [self.hosts_at.get(endpoint.ip()), self.hosts_of.get(&endpoint)];
        for key in keys.into_iter().flatten().flatten() {
            let application = HostKey::read(key).application;
            if !application.is_empty() && owner.is_some_and(|owner| owner != application) {
                self.foreign
                    .entry(key.clone())
                    .or_default()
                    .insert(endpoint.clone());
                continue;
            }
            let Some(host) = self.survey.hosts.get_mut(key) else {
                continue;
            };
            host.services
                .entry(instance.service.clone())
                .or_default()
                .insert(instance.port);
            if instance.cluster > host.cluster.as_str() {
                host.cluster = instance.cluster.into();
            }
            if instance.is_enabled {
                *host.endpoints.entry(endpoint.clone()).or_default() |= instance.is_healthy;
            }
        }
    }

    fn count_claimants(&mut self) {
        let mut at_host = BTreeMap::<_, usize>::new();
        let mut at_address = BTreeMap::<_, usize>::new();
        for unit in self.survey.units.values() {
            let HostKey { ip, remote_ip, .. } = HostKey::read(&unit.host);
            *at_host.entry(&unit.host).or_default() += unit.listeners;
            *at_address.entry((ip, remote_ip)).or_default() += unit.listeners;
        }
        for (key, host) in &mut self.survey.hosts {
            let HostKey { ip, remote_ip, .. } = HostKey::read(key);
            let n_all = at_address.get(&(ip, remote_ip)).copied().unwrap_or_default();
            let n_foreign = self.foreign.get(key).map_or(0, BTreeSet::len);
            let n_own = at_host.get(key).copied().unwrap_or(1);
            host.n_claimants = n_all.saturating_sub(n_foreign).max(n_own);
        }
    }

    /// The survey, without the results of probes.
    pub fn finish(mut self) -> Survey {
        self.count_claimants();
        let mut survey = self.survey;
        let plan = &self.rollout.plan;
        let mut service_hashes = BTreeMap::new();
        for (key, host) in &mut survey.hosts {
            host.n_healthy = host.endpoints.values().filter(|is_healthy| **is_healthy).count();
            let target = |own: &Endpoint| Endpoint::new(own.ip(), plan.health_port.unwrap_or(own.port()));
            if plan.health_path.is_some() {
                host.targets = host.endpoints.keys().map(target).collect();
            }
            let hash = host
                .services
                .keys()
                .fold(0, |hash, service| hash ^ service.stable_hash());
            service_hashes.insert(key.clone(), hash);
        }
        for ((entry, unit), identities) in survey.units.iter_mut().zip(self.identities.values()) {
            let services = service_hashes.get(&unit.host).copied().unwrap_or_default();
            unit.group = group_of(identities, services);
            let group = survey.groups.entry(unit.group).or_default();
            if group.units.is_empty() {
                group.name = name_of(identities);
                group.traits = traits_of(identities, survey.hosts.get(&unit.host));
            }
            group.listeners += unit.listeners;
            group.units.push(entry.clone());
            add_own_target(&mut survey.hosts, unit, plan.health_port);
        }
        survey
    }
}

/// With a health port, a listener without an instance is asked at its own address.
fn add_own_target(hosts: &mut BTreeMap<SmolStr, Host>, unit: &Unit, health_port: Option<u16>) {
    let ip = HostKey::read(&unit.host).ip;
    if let Some((host, port)) = hosts.get_mut(&unit.host).zip(health_port)
        && host.services.is_empty()
        && !ip.is_empty()
    {
        host.targets.insert(Endpoint::new(ip, port));
    }
}

/// The key of a group, which rows of the store keep. Long polls from one address may be of several applications.
fn group_of(identities: &BTreeSet<Identity>, services: u64) -> u64 {
    identities.iter().fold(1, |hash, identity| match identity {
        Identity::Named(name) => xxh3_64_with_seed(name.as_bytes(), hash),
        Identity::Unnamed(configurations) => {
            let both = [configurations.to_le_bytes(), services.to_le_bytes()];
            xxh3_64_with_seed(both.as_flattened(), hash)
        }
    })
}

fn traits_of(identities: &BTreeSet<Identity>, host: Option<&Host>) -> BTreeSet<u64> {
    let mut traits = BTreeSet::new();
    for identity in identities {
        match identity {
            Identity::Named(name) => traits.extend([xxh3_64_with_seed(name.as_bytes(), 0)]),
            Identity::Unnamed(configurations) => {
                let services = host.into_iter().flat_map(|host| host.services.keys());
                let with =
                    |service: &ServiceKey| xxh3_64_with_seed(service.as_str().as_bytes(), *configurations);
                traits.extend(services.map(with).chain([*configurations]));
            }
        }
    }
    traits
}

fn name_of(identities: &BTreeSet<Identity>) -> Option<SmolStr> {
    match identities.first() {
        Some(Identity::Named(name)) if identities.len() == 1 => Some(name.clone()),
        _ => None,
    }
}
