//! Which providers live and which have died. Lists are judged by that, never by what a node says.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use cluster_tests::{List, Service};

use super::judge::KnownLimit;
use super::timeline::{RECOVERY, Timeline, secs};

/// Time after which a silent site no longer tops a list up, and in which its reader tries other URLs.
const STALE_AFTER: Duration = secs(15);

/// Whose list is judged.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Reader {
    Local,
    /// At the other site, which has no instance of its own.
    Remote,
    /// At the other site, beside an instance of its own. So it gets no stale instances.
    ToppedUp,
}

struct Provider {
    service: String,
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
    pub(super) fn starts(&self, host: &str, service: &Service, timeout: Duration) {
        let provider = Provider {
            service: service.name.clone(),
            timeout,
            acknowledged: None,
            is_established: false,
            died: None,
        };
        self.0.borrow_mut().insert(host.to_owned(), provider);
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

    /// Checks the hosts that a reader would have called at `now`.
    pub(super) fn check(
        &self,
        timeline: &Timeline,
        reader: Reader,
        service: &Service,
        hosts: &BTreeSet<String>,
        now: Instant,
    ) -> Result<()> {
        let is_remote = reader != Reader::Local;
        let delay = if is_remote { STALE_AFTER } else { secs(0) };
        let recovery = if is_remote { RECOVERY } else { secs(0) };
        let may_lack =
            reader == Reader::ToppedUp && timeline.limits.is_outage && timeline.is_within(RECOVERY);
        let mut result = Ok(());
        let providers = self.0.borrow();
        for (host, provider) in providers.iter().filter(|(_, one)| one.service == service.name) {
            if let Some(died) = provider.died {
                let limit = provider.timeout + timeline.limits.grace + delay;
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
                    "lacks {host}, registered at {}; has {hosts:?}",
                    timeline.show(since)
                );
            }
        }
        result
    }
}

/// The hosts that an application calls.
pub(super) fn usable(list: Option<List>) -> BTreeSet<String> {
    let hosts = list.into_iter().flat_map(|list| list.hosts);
    hosts
        .filter(|host| host.healthy && host.enabled)
        .map(|host| host.ip)
        .collect()
}
