//! When each persistent instance is probed, and what the results mean.
//!
//! An instance is probed every [`INTERVAL`]. After a result that contradicts its health, the next probes follow sooner,
//! until [`NEEDED`] results in a row have changed its health, or one has confirmed it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use rollcall_core::metrics::Value;
use rollcall_core::registry::ClusterSettings;
use rollcall_core::{Count, Metrics, Millis, RowKey, ServiceKey};
use smol_str::SmolStr;

/// Time between two probes of an instance, give or take a fifth.
pub const INTERVAL: Millis = Millis(5_000);
/// Time between two probes while results contradict the health of an instance.
const RECHECK_INTERVAL: Millis = Millis(1_000);
/// Number of results in a row that change the health of an instance.
const NEEDED: u8 = 3;
/// Time after which an unanswered probe is repeated.
const PROBE_TIMEOUT: Millis = Millis(30_000);
/// Largest number of probes that run at a time.
const MAX_RUNNING: usize = 2_000;
/// Largest number of probes that run at a time to one IP address.
const MAX_RUNNING_TO_ADDRESS: usize = 50;

/// A probe for the server to make.
#[derive(Clone, Debug)]
pub struct Probe {
    /// The service.
    pub service: ServiceKey,
    /// The instance.
    pub row: RowKey,
    /// Settings of its cluster, with the kind of the probe.
    pub settings: Option<Arc<ClusterSettings>>,
}

/// Result of a probe.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The instance answers.
    Healthy,
    /// The instance does not answer, or answers that it is not well.
    Failed(ProbeFailure),
    /// Nobody probes this instance: its cluster has no checks, or its address may not be probed.
    Unchecked,
    /// The lookup of the instance's host name is late. The health stays as it is.
    Skipped,
}

/// What a failed probe has seen.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ProbeFailure {
    /// The connection was refused.
    Refused,
    /// No connection or no response came in time.
    NoResponse,
    /// An HTTP response with another status than the expected one.
    Status(u16),
    /// The host name has no address.
    UnknownHost,
}

impl Verdict {
    /// The labels of the metric, by [`Verdict::number`].
    const NAMES: [&str; 5] = ["healthy", "unhealthy", "refused", "unchecked", "skipped"];

    /// True when the instance counts as unhealthy at once. With the status 302 or 503, the server may only be busy.
    pub fn is_refusal(self) -> bool {
        match self {
            Verdict::Failed(ProbeFailure::Status(status)) => !matches!(status, 302 | 503),
            verdict => verdict == Verdict::Failed(ProbeFailure::Refused),
        }
    }

    fn number(self) -> usize {
        match self {
            Verdict::Healthy => 0,
            Verdict::Failed(_) if self.is_refusal() => 2,
            Verdict::Failed(_) => 1,
            Verdict::Unchecked => 3,
            Verdict::Skipped => 4,
        }
    }
}

type Key = (ServiceKey, RowKey);

/// Schedule of the probes of all instances that this member probes.
#[derive(Debug, Default)]
pub(super) struct Probes {
    /// Number of the view of the members for which the instances were shared out.
    view: Option<u64>,
    targets: HashMap<Key, Target, FixedState>,
    schedule: BTreeSet<(Millis, Key)>,
    /// Number of running probes by IP address.
    running: BTreeMap<SmolStr, usize>,
    n_running: usize,
    results: [Count; 5],
    flips: Count,
}

#[derive(Clone, Copy, Debug)]
struct Target {
    due: Millis,
    is_running: bool,
    /// Number of results in a row that contradict the health of the instance.
    n_contradictions: u8,
    /// True after a result that was not [`Verdict::Unchecked`].
    was_checked: bool,
    /// What the last failed probe has seen.
    last_failure: Option<ProbeFailure>,
}

impl Probes {
    /// True when the instances must be shared out again, because members have come or gone.
    pub(super) fn is_outdated(&self, view: u64) -> bool {
        self.view != Some(view)
    }

    /// Probes exactly these instances from now on.
    pub(super) fn share<'a>(
        &mut self,
        view: u64,
        own: impl Iterator<Item = (&'a ServiceKey, &'a RowKey)>,
        now: Millis,
    ) {
        self.view = Some(view);
        let mut gone: BTreeSet<Key> = self.targets.keys().cloned().collect();
        for (service, row) in own {
            if !gone.remove(&(service.clone(), row.clone())) {
                self.add(service, row, now);
            }
        }
        for (service, row) in gone {
            self.remove(&service, &row);
        }
    }

    /// Begins to probe an instance.
    pub(super) fn add(&mut self, service: &ServiceKey, row: &RowKey, now: Millis) {
        let key = (service.clone(), row.clone());
        if self.targets.contains_key(&key) {
            return;
        }
        let due = now + Millis(spread(&key, now) % INTERVAL.0);
        self.schedule.insert((due, key.clone()));
        let target = Target {
            due,
            is_running: false,
            n_contradictions: 0,
            was_checked: false,
            last_failure: None,
        };
        self.targets.insert(key, target);
    }

    /// Stops probing an instance.
    pub(super) fn remove(&mut self, service: &ServiceKey, row: &RowKey) {
        let key = (service.clone(), row.clone());
        if let Some(target) = self.targets.remove(&key) {
            if target.is_running {
                self.ended(&key.1.ip);
            }
            self.schedule.remove(&(target.due, key));
        }
    }

    /// The instances to probe now. Each needs a result by [`Probes::judge`].
    pub(super) fn due(&mut self, now: Millis) -> Vec<Key> {
        let mut due = Vec::new();
        while let Some((at, _)) = self.schedule.first()
            && *at <= now
            && let Some((_, key)) = self.schedule.pop_first()
        {
            let Some(target) = self.targets.get_mut(&key) else {
                continue;
            };
            let n_to_address = self.running.get(&key.1.ip).copied().unwrap_or_default();
            let must_wait = !target.is_running
                && (self.n_running >= MAX_RUNNING || n_to_address >= MAX_RUNNING_TO_ADDRESS);
            target.due = now
                + if must_wait {
                    RECHECK_INTERVAL
                } else {
                    PROBE_TIMEOUT
                };
            self.schedule.insert((target.due, key.clone()));
            if must_wait {
                continue;
            }
            if !target.is_running {
                target.is_running = true;
                self.n_running += 1;
                *self.running.entry(key.1.ip.clone()).or_default() += 1;
            }
            due.push(key);
        }
        due
    }

    /// What the last failed probe of an instance has seen.
    pub(super) fn last_failure(&self, service: &ServiceKey, row: &RowKey) -> Option<ProbeFailure> {
        self.targets.get(&(service.clone(), row.clone()))?.last_failure
    }

    /// Time of the next probe.
    pub(super) fn next_due(&self) -> Option<Millis> {
        self.schedule.first().map(|(due, _)| *due)
    }

    /// Takes the result of a probe. Returns true when the health of the instance changes.
    pub(super) fn judge(
        &mut self,
        service: &ServiceKey,
        row: &RowKey,
        verdict: Verdict,
        is_healthy: bool,
        now: Millis,
    ) -> bool {
        let key = (service.clone(), row.clone());
        self.results[verdict.number()].add();
        let Some(target) = self.targets.get_mut(&key) else {
            return false;
        };
        if let Verdict::Failed(failure) = verdict {
            target.last_failure = Some(failure);
        }
        let flips = match verdict {
            // An instance whose checks were switched off would stay unhealthy for ever.
            Verdict::Unchecked => std::mem::take(&mut target.was_checked) && !is_healthy,
            Verdict::Skipped => false,
            verdict => {
                target.was_checked = true;
                if (verdict == Verdict::Healthy) == is_healthy {
                    target.n_contradictions = 0;
                } else {
                    target.n_contradictions += 1;
                }
                target.n_contradictions >= NEEDED || (verdict.is_refusal() && is_healthy)
            }
        };
        if flips {
            target.n_contradictions = 0;
            self.flips.add();
        }
        let wait = match target.n_contradictions {
            0 => Millis(INTERVAL.0 * 4 / 5 + spread(&key, now) % (INTERVAL.0 * 2 / 5)),
            _ => RECHECK_INTERVAL,
        };
        self.schedule.remove(&(target.due, key.clone()));
        target.due = now + wait;
        self.schedule.insert((target.due, key.clone()));
        if std::mem::take(&mut target.is_running) {
            self.ended(&key.1.ip);
        }
        flips
    }

    fn ended(&mut self, ip: &SmolStr) {
        self.n_running -= 1;
        if let Some(n) = self.running.get_mut(ip) {
            *n -= 1;
            if *n == 0 {
                self.running.remove(ip);
            }
        }
    }

    pub(super) fn metrics(&self, out: &mut Metrics) {
        out.gauge(
            "rollcall_probed_instances",
            "Persistent instances that this node probes",
            self.targets.len(),
        );
        out.gauge(
            "rollcall_probes_running",
            "Probes of persistent instances without a result yet",
            self.n_running,
        );
        let results = Verdict::NAMES
            .iter()
            .zip(&self.results)
            .map(|(name, count)| (SmolStr::new_static(name), Value::Counter(count.get())));
        out.labelled(
            "rollcall_probe_results",
            "Results of probes of persistent instances",
            "result",
            results,
        );
        out.counter(
            "rollcall_probe_flips",
            "Changes of the health of persistent instances by probes",
            &self.flips,
        );
    }
}

/// A number that spreads probes over time, since the node draws no random numbers.
fn spread((service, row): &Key, now: Millis) -> u64 {
    row.stable_hash(service).rotate_left((now.0 % 61) as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SILENT: Verdict = Verdict::Failed(ProbeFailure::NoResponse);
    const REFUSED: Verdict = Verdict::Failed(ProbeFailure::Refused);

    fn key(n: u8) -> Key {
        let row = RowKey {
            ip: format!("10.0.0.{n}").into(),
            port: 80,
            cluster: "DEFAULT".into(),
        };
        (ServiceKey::new("", "", "s"), row)
    }

    /// Lets time pass until the instance is probed, and gives the result.
    fn probe(probes: &mut Probes, now: &mut Millis, verdict: Verdict, is_healthy: bool) -> bool {
        let (service, row) = key(1);
        *now = probes.next_due().unwrap();
        assert_eq!(probes.due(*now), [key(1)]);
        probes.judge(&service, &row, verdict, is_healthy, *now)
    }

    fn with_one() -> (Probes, Millis) {
        let mut probes = Probes::default();
        let (service, row) = key(1);
        probes.add(&service, &row, Millis(0));
        assert!(probes.next_due().unwrap() < INTERVAL);
        (probes, Millis(0))
    }

    #[test]
    fn three_results_in_a_row_change_the_health_and_a_refusal_at_once() {
        let (mut probes, mut now) = with_one();
        assert!(!probe(&mut probes, &mut now, SILENT, true));
        assert_eq!(
            probes.next_due(),
            Some(now + RECHECK_INTERVAL),
            "looks again soon"
        );
        assert!(!probe(&mut probes, &mut now, SILENT, true));
        assert!(
            !probe(&mut probes, &mut now, Verdict::Healthy, true),
            "begins anew"
        );
        for flips in [false, false, true] {
            assert_eq!(probe(&mut probes, &mut now, SILENT, true), flips);
        }
        for flips in [false, false, true] {
            assert_eq!(probe(&mut probes, &mut now, Verdict::Healthy, false), flips);
        }
        assert!(probe(&mut probes, &mut now, REFUSED, true));
        assert!(!probe(&mut probes, &mut now, REFUSED, false));
        let wait = probes.next_due().unwrap().since(now);
        assert!((Millis(4_000)..Millis(6_000)).contains(&wait), "{wait:?}");
    }

    #[test]
    fn switching_checks_off_heals_only_what_checks_have_marked() {
        let (mut probes, mut now) = with_one();
        assert!(!probe(&mut probes, &mut now, Verdict::Unchecked, false));
        assert!(probe(&mut probes, &mut now, REFUSED, true));
        assert!(probe(&mut probes, &mut now, Verdict::Unchecked, false));
        assert!(
            !probe(&mut probes, &mut now, Verdict::Unchecked, false),
            "set by hand"
        );
    }

    #[test]
    fn a_busy_server_gets_three_chances_and_the_last_failure_is_kept() {
        let ((mut probes, mut now), (service, row)) = (with_one(), key(1));
        for (status, flips) in [(503, false), (404, true)] {
            let failure = ProbeFailure::Status(status);
            assert_eq!(
                probe(&mut probes, &mut now, Verdict::Failed(failure), true),
                flips
            );
            assert_eq!(probes.last_failure(&service, &row), Some(failure));
        }
    }

    #[test]
    fn skipped_probes_change_no_health() {
        let (mut probes, mut now) = with_one();
        assert!(probe(&mut probes, &mut now, REFUSED, true));
        for is_healthy in [false, true, true, true, true] {
            assert!(!probe(&mut probes, &mut now, Verdict::Skipped, is_healthy));
        }
    }

    #[test]
    fn a_lost_probe_is_repeated_and_counted_once() {
        let (mut probes, _) = with_one();
        let first = probes.next_due().unwrap();
        assert_eq!(probes.due(first), [key(1)]);
        assert_eq!(probes.due(first + Millis(29_999)), []);
        assert_eq!(probes.due(first + PROBE_TIMEOUT), [key(1)]);
        assert_eq!(probes.n_running, 1);
        let (service, row) = key(1);
        probes.remove(&service, &row);
        assert_eq!((probes.n_running, probes.next_due()), (0, None));
    }

    #[test]
    fn one_address_gets_a_few_probes_at_a_time() {
        let mut probes = Probes::default();
        let rows = (0..60).map(|port| RowKey { port, ..key(1).1 });
        let rows: Vec<_> = rows.collect();
        let service = key(1).0;
        probes.share(1, rows.iter().map(|row| (&service, row)), Millis(0));
        assert_eq!(probes.due(INTERVAL).len(), MAX_RUNNING_TO_ADDRESS);
        assert!(!probes.is_outdated(1) && probes.is_outdated(2));
        probes.share(2, std::iter::empty(), INTERVAL);
        assert_eq!(
            (probes.n_running, probes.running.len(), probes.next_due()),
            (0, 0, None)
        );
    }
}
