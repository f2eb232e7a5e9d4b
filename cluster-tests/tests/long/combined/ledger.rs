//! Which providers live and which have died. Lists are judged by that, never by what a node says.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use cluster_tests::{Instance, List, Service};

use super::judge::KnownLimit;
use super::timeline::{RECOVERY, Timeline, secs};

/// Time after which a silent site no longer tops a list up, and in which its reader tries other URLs.
pub(super) const STALE_AFTER: Duration = secs(15);

/// Whose list is judged.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Reader {
    Local,
    /// At the other site, which has no instance of its own.
    Remote,
    /// At the other site, beside an instance of its own. So it gets no stale instances.
    ToppedUp,
    /// At the other side of the bridge.
    AtNacos,
}

/// The cluster of every other provider.
pub(super) const BLUE: &str = "blue";
/// Time in which the bridge finds a new service, and Nacos pushes a list.
const CROSSING: Duration = secs(7);
/// Time for which Nacos keeps what a silent node has exported, and for which a new connection removes no mirrored instance.
const LINGERING: Duration = secs(30);

/// Where a provider registers.
#[derive(Clone, Copy, PartialEq)]
enum Home {
    West,
    East,
    Nacos,
}

struct Provider {
    service: String,
    instance: Instance,
    home: Home,
    /// Time in which a calm cluster notices its death.
    timeout: Duration,
    acknowledged: Option<Instant>,
    is_established: bool,
    died: Option<Instant>,
}

/// All providers, by their hosts.
#[derive(Default)]
pub(super) struct Ledger(RefCell<BTreeMap<String, Provider>>);

impl Ledger {
    pub(super) fn starts(&self, instance: &Instance, service: &Service, timeout: Duration) {
        let provider = Provider {
            service: service.name.clone(),
            instance: instance.clone(),
            home: Home::West,
            timeout,
            acknowledged: None,
            is_established: false,
            died: None,
        };
        self.0.borrow_mut().insert(instance.ip.clone(), provider);
    }

    pub(super) fn starts_at_nacos(&self, instance: &Instance, service: &Service) {
        self.starts_at(Home::Nacos, instance, service);
    }

    /// It stays for the whole run.
    pub(super) fn starts_at_east(&self, instance: &Instance, service: &Service) {
        self.starts_at(Home::East, instance, service);
        self.acknowledge(&instance.ip);
    }

    fn starts_at(&self, home: Home, instance: &Instance, service: &Service) {
        self.starts(instance, service, secs(0));
        if let Some(provider) = self.0.borrow_mut().get_mut(&instance.ip) {
            provider.home = home;
        }
    }

    pub(super) fn acknowledge(&self, host: &str) {
        if let Some(provider) = self.0.borrow_mut().get_mut(host) {
            provider.acknowledged.get_or_insert_with(Instant::now);
        }
    }

    /// Lets all readers be judged on the present providers at once, so that no limit of a failure excuses their loss.
    pub(super) fn establish(&self) {
        for provider in self.0.borrow_mut().values_mut() {
            provider.is_established = provider.acknowledged.is_some_and(|time| time.elapsed() > secs(3));
        }
    }

    pub(super) fn dies(&self, host: &str) {
        if let Some(provider) = self.0.borrow_mut().get_mut(host) {
            provider.died = Some(Instant::now());
        }
    }

    /// Checks the whole list that a reader has at `now`. With a `cluster`, it has asked only for that.
    pub(super) fn check_list(
        &self,
        timeline: &Timeline,
        reader: Reader,
        (service, cluster): (&Service, Option<&str>),
        listed: &[Instance],
        now: Instant,
    ) -> Result<()> {
        let values = |it: &Instance| (it.port, it.cluster.clone(), it.weight);
        for instance in listed {
            let registered = self.0.borrow().get(&instance.ip).map(|it| values(&it.instance));
            ensure!(
                registered == Some(values(instance)),
                "has {instance:?}, but registered is {registered:?}"
            );
        }
        let hosts = BTreeSet::from_iter(listed.iter().map(|it| it.ip.clone()));
        // Nacos lists both copies of an exported instance while they differ.
        ensure!(
            hosts.len() == listed.len() || reader == Reader::AtNacos,
            "has an address twice"
        );
        self.check(timeline, reader, (service, cluster), &hosts, now)
    }

    /// Checks the hosts that a reader would have called at `now`.
    pub(super) fn check(
        &self,
        timeline: &Timeline,
        reader: Reader,
        (service, cluster): (&Service, Option<&str>),
        hosts: &BTreeSet<String>,
        now: Instant,
    ) -> Result<()> {
        let is_remote = matches!(reader, Reader::Remote | Reader::ToppedUp);
        let is_down = timeline.limits.is_outage && timeline.is_within(RECOVERY);
        let mut result = Ok(());
        let providers = self.0.borrow();
        let is_meant = |it: &Provider| {
            it.service == service.name
                && (it.home != Home::East || is_remote)
                && cluster.is_none_or(|name| name == it.instance.cluster)
        };
        for host in hosts {
            ensure!(
                providers.get(host).is_some_and(is_meant),
                "has {host}, which is none of its providers"
            );
        }
        for (host, provider) in providers.iter().filter(|(_, one)| is_meant(one)) {
            let crosses = (provider.home == Home::Nacos) != (reader == Reader::AtNacos);
            let (delay, recovery) = match (is_remote, crosses) {
                (true, _) => (STALE_AFTER, RECOVERY),
                (_, true) => (CROSSING + timeline.limits.bridge_delay, RECOVERY),
                _ => (secs(0), secs(0)),
            };
            let may_lack = is_down
                && provider.home == Home::West
                && (reader == Reader::ToppedUp || (reader == Reader::AtNacos && crosses));
            if let Some(died) = provider.died {
                let mut limit = provider.timeout + timeline.limits.grace + delay;
                if crosses {
                    limit = provider.timeout + LINGERING.max(delay);
                }
                let is_due = match reader {
                    Reader::ToppedUp => now > timeline.deadline(died, limit),
                    _ => timeline.is_due(died, limit, recovery, now),
                };
                if is_due && hosts.contains(host) {
                    let error = anyhow!("has {host}, dead since {}", timeline.show(died));
                    ensure!(timeline.may_revive(died, provider.timeout), error);
                    result = Err(error.context(KnownLimit));
                }
            } else if let Some(since) = provider.acknowledged {
                let is_due =
                    (provider.is_established || timeline.is_due(since, delay, recovery, now)) && !may_lack;
                ensure!(
                    !is_due || hosts.contains(host),
                    "lacks {host}, registered at {}; has {:.300}",
                    timeline.show(since),
                    format!("{hosts:?}")
                );
            }
        }
        result
    }
}

/// The instances that an application calls.
pub(super) fn called(list: Option<List>) -> Vec<Instance> {
    let hosts = list.into_iter().flat_map(|list| list.hosts);
    hosts.filter(|host| host.healthy && host.enabled).collect()
}

/// Their hosts.
pub(super) fn usable(list: Option<List>) -> BTreeSet<String> {
    called(list).into_iter().map(|host| host.ip).collect()
}
