//! The addresses of 1.x clients that subscribe over UDP, and their unacknowledged pushes.

use crate::clients::application_name::ApplicationName;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use rollcall_core::sync::Mutex;
use rollcall_core::{ClusterFilter, Count, Metrics, Micros, Millis, Selection, ServiceKey, ServiceView};
use smol_str::SmolStr;

use crate::action::UdpPush;
use crate::config::NodeConfig;
use crate::pushes::subscriber_progress::Progress;
use crate::request::UdpTarget;
use crate::rights::Identity;

/// Shortest time between the last poll of a service and the end of its subscription. Nacos takes 30 to 35 s.
pub(super) const SUBSCRIPTION_TTL: Millis = Millis(30_000);
/// The same for a service without instances. The Java client polls an empty list only once a minute.
pub(super) const EMPTY_SUBSCRIPTION_TTL: Millis = Millis(75_000);
/// Shortest time between two checks of an address for subscriptions that have ended.
const EXPIRY_CHECK_INTERVAL: Millis = Millis(1_000);

/// A subscription of one address to one service.
#[derive(Debug)]
pub(super) struct UdpSubscriber {
    pub(super) clusters: ClusterFilter,
    pub(super) identity: Identity,
    pub(super) progress: Progress,
    pub(super) unacked: Option<Unacked>,
    pub(super) needs_distinct_addresses: bool,
}

impl UdpSubscriber {
    /// The list as this client can read it.
    pub(super) fn readable(&self, view: &Arc<ServiceView>) -> Arc<ServiceView> {
        let selection = Selection {
            clusters: Some(&self.clusters),
            healthy_only: false,
        };
        let distinct = self
            .needs_distinct_addresses
            .then(|| view.with_distinct_addresses(&selection));
        distinct.flatten().unwrap_or_else(|| view.clone())
    }
}

/// A push that is not acknowledged.
#[derive(Debug)]
pub(super) struct Unacked {
    /// The push, for the repetition.
    pub(super) push: UdpPush,
    /// Time of the oldest change in this push.
    pub(super) changed: Option<Micros>,
    pub(super) is_repeated: bool,
}

/// A poll that names a port for pushes.
#[derive(Debug)]
pub struct Poll<'a> {
    /// The service.
    pub service: &'a ServiceKey,
    /// The clusters.
    pub clusters: ClusterFilter,
    /// Name and version of the client.
    pub agent: SmolStr,
    /// Name of its application; may be empty.
    pub app: SmolStr,
    /// Who polls.
    pub identity: Identity,
}

/// Counters of pushes over UDP.
#[derive(Debug, Default)]
pub(super) struct UdpCounts {
    pub(super) sent: Count,
    pub(super) repeated: Count,
    pub(super) acked: Count,
    pub(super) failed: Count,
    pub(super) timed_out: Count,
    pub(super) refused: Count,
}

impl UdpCounts {
    pub(super) fn metrics(&self, out: &mut Metrics) {
        out.counter(
            "rollcall_udp_pushes_sent",
            "Lists pushed to 1.x clients over UDP",
            &self.sent,
        );
        out.counter(
            "rollcall_udp_pushes_repeated",
            "Pushes over UDP sent a second time because the acknowledgement was missing",
            &self.repeated,
        );
        out.counter(
            "rollcall_udp_pushes_acked",
            "Acknowledged pushes over UDP",
            &self.acked,
        );
        out.counter(
            "rollcall_udp_pushes_failed",
            "Pushes over UDP that could not be sent and are tried again",
            &self.failed,
        );
        out.counter(
            "rollcall_udp_pushes_timed_out",
            "Pushes over UDP given up because the acknowledgement was missing",
            &self.timed_out,
        );
        out.counter(
            "rollcall_udp_subscriptions_refused",
            "Polls that got no subscription over UDP because there were too many (udp_subscriptions)",
            &self.refused,
        );
    }
}

/// All addresses that subscribe over UDP, and their unacknowledged pushes.
#[derive(Debug)]
pub(super) struct UdpTargets {
    pub(super) targets: Mutex<Targets>,
    pub(super) waits: Mutex<Waits>,
    pub(super) rates: Mutex<Rates>,
}

/// Number of datagrams to each IP address in the current second.
#[derive(Debug)]
pub(super) struct Rates {
    second: u64,
    sent: HashMap<SmolStr, usize, FixedState>,
}

impl Rates {
    /// Counts a datagram to `ip`. Returns false when the address has got `max` in this second.
    pub(super) fn take(&mut self, ip: &SmolStr, max: usize, now: Millis) -> bool {
        let second = now.0 / 1_000;
        if self.second != second {
            self.second = second;
            self.sent.clear();
        }
        let n_sent = self.sent.entry(ip.clone()).or_default();
        let has_room = *n_sent < max;
        *n_sent += usize::from(has_room);
        has_room
    }

    /// The beginning of the next second.
    pub(super) fn next(now: Millis) -> Millis {
        Millis((now.0 / 1_000 + 1) * 1_000)
    }
}

#[derive(Debug)]
pub(super) struct Targets {
    table: HashMap<UdpTarget, Target, FixedState>,
    /// Time of the next check of each target, one entry for each.
    looks: BTreeSet<(Millis, UdpTarget)>,
    n_subscriptions: usize,
    limit: usize,
}

#[derive(Debug)]
struct Target {
    /// The services, each with the time at which its subscription ends without a further poll.
    services: BTreeMap<ServiceKey, Millis>,
    /// Time of the next check, as in `Targets::looks`.
    look: Millis,
    last_poll: Millis,
    /// Name and version of the client.
    agent: SmolStr,
    /// Name of its application in its last poll.
    app: Option<ApplicationName>,
}

/// Unacknowledged pushes, by deadline, and by address and stamp.
#[derive(Debug)]
pub(super) struct Waits {
    deadlines: BTreeSet<(Millis, UdpTarget, u64)>,
    pushes: HashMap<(UdpTarget, u64), (ServiceKey, Millis), FixedState>,
}

impl Waits {
    pub(super) fn add(&mut self, deadline: Millis, push: &UdpPush) {
        self.deadlines.insert((deadline, push.target.clone(), push.stamp));
        let key = (push.target.clone(), push.stamp);
        self.pushes.insert(key, (push.service.clone(), deadline));
    }

    pub(super) fn remove(&mut self, target: &UdpTarget, stamp: u64) -> Option<ServiceKey> {
        let key = (target.clone(), stamp);
        let (service, deadline) = self.pushes.remove(&key)?;
        self.deadlines.remove(&(deadline, key.0, stamp));
        Some(service)
    }

    pub(super) fn pop_due(&mut self, now: Millis) -> Option<(UdpTarget, u64, ServiceKey)> {
        let (deadline, target, stamp) = self.deadlines.first()?.clone();
        if deadline > now {
            return None;
        }
        let service = self.remove(&target, stamp)?;
        Some((target, stamp, service))
    }
}

impl Targets {
    /// Removes and returns all subscriptions of `target` when another kind of client polls from there now. Then the
    /// former client has ended, and another one has taken its port.
    pub(super) fn taken_over(&mut self, target: &UdpTarget, agent: &SmolStr) -> Vec<ServiceKey> {
        let Some(entry) = self.table.get_mut(target).filter(|entry| entry.agent != *agent) else {
            return Vec::new();
        };
        entry.agent = agent.clone();
        let former = std::mem::take(&mut entry.services);
        self.n_subscriptions -= former.len();
        former.into_keys().collect()
    }

    /// Notes a poll. Without a further poll, its subscription ends at `end`. Returns false when a new subscription would
    /// be above the limit.
    pub(super) fn polled(&mut self, target: &UdpTarget, poll: &Poll<'_>, end: Millis, now: Millis) -> bool {
        let is_full = self.n_subscriptions >= self.limit;
        match self.table.get_mut(target) {
            Some(entry) => {
                entry.last_poll = now;
                entry.app = ApplicationName::of(&poll.app, &poll.identity);
                let is_new = !entry.services.contains_key(poll.service);
                if is_new && is_full {
                    return false;
                }
                entry.services.insert(poll.service.clone(), end);
                self.n_subscriptions += usize::from(is_new);
                if end < entry.look {
                    self.looks.remove(&(entry.look, target.clone()));
                    self.looks.insert((end, target.clone()));
                    entry.look = end;
                }
                true
            }
            None if is_full => false,
            None => {
                let entry = Target {
                    services: BTreeMap::from([(poll.service.clone(), end)]),
                    look: end,
                    last_poll: now,
                    agent: poll.agent.clone(),
                    app: ApplicationName::of(&poll.app, &poll.identity),
                };
                self.table.insert(target.clone(), entry);
                self.looks.insert((end, target.clone()));
                self.n_subscriptions += 1;
                true
            }
        }
    }

    /// Removes and returns the subscriptions of one address that have ended.
    pub(super) fn expired(&mut self, now: Millis) -> Option<(UdpTarget, Vec<ServiceKey>)> {
        while self.looks.first().is_some_and(|look| look.0 <= now) {
            let (_, target) = self.looks.pop_first()?;
            let Some(entry) = self.table.get_mut(&target) else {
                continue;
            };
            let ended = entry.services.iter().filter(|(_, end)| **end <= now);
            let ended: Vec<_> = ended.map(|(service, _)| service.clone()).collect();
            for service in &ended {
                entry.services.remove(service);
            }
            self.n_subscriptions -= ended.len();
            match entry.services.values().min() {
                Some(next) => {
                    entry.look = (*next).max(now + EXPIRY_CHECK_INTERVAL);
                    self.looks.insert((entry.look, target.clone()));
                }
                None => {
                    self.table.remove(&target);
                }
            }
            if !ended.is_empty() {
                return Some((target, ended));
            }
        }
        None
    }
}

impl UdpTargets {
    pub(super) fn new(config: &NodeConfig) -> Self {
        let hasher = || FixedState::with_seed(config.seed);
        UdpTargets {
            targets: Mutex::new(Targets {
                table: HashMap::with_hasher(hasher()),
                looks: BTreeSet::new(),
                n_subscriptions: 0,
                limit: config.udp_subscriptions,
            }),
            waits: Mutex::new(Waits {
                deadlines: BTreeSet::new(),
                pushes: HashMap::with_hasher(hasher()),
            }),
            rates: Mutex::new(Rates {
                second: 0,
                sent: HashMap::with_hasher(hasher()),
            }),
        }
    }

    pub(super) fn next_due(&self) -> Option<Millis> {
        let wait = self.waits.lock().deadlines.first().map(|wait| wait.0);
        let look = self.targets.lock().looks.first().map(|look| look.0);
        wait.into_iter().chain(look).min()
    }

    /// All addresses, sorted.
    pub(super) fn all(&self) -> Vec<UdpTarget> {
        let mut found: Vec<_> = self.targets.lock().table.keys().cloned().collect();
        found.sort_unstable();
        found
    }

    /// The client name, the time of the last poll, and the services of an address.
    pub(super) fn get(&self, target: &UdpTarget) -> Option<(SmolStr, Millis, Vec<ServiceKey>)> {
        let targets = self.targets.lock();
        let entry = targets.table.get(target)?;
        let services = entry.services.keys().cloned().collect();
        Some((entry.agent.clone(), entry.last_poll, services))
    }

    /// The name of the application at an address.
    pub(super) fn application(&self, target: &UdpTarget) -> Option<ApplicationName> {
        self.targets.lock().table.get(target)?.app.clone()
    }

    pub(super) fn metrics(&self, out: &mut Metrics) {
        let (n_targets, n_subscriptions) = {
            let targets = self.targets.lock();
            (targets.table.len(), targets.n_subscriptions)
        };
        out.gauge(
            "rollcall_udp_subscribers",
            "Addresses of 1.x clients that get pushes over UDP",
            n_targets,
        );
        out.gauge(
            "rollcall_udp_subscriptions",
            "Subscriptions of 1.x clients over UDP",
            n_subscriptions,
        );
        out.gauge(
            "rollcall_udp_pushes_unacked",
            "Pushes over UDP that are not acknowledged yet",
            self.waits.lock().pushes.len(),
        );
    }
}
