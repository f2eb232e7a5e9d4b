//! The problems and notes that a node reads in its own metrics, which the alert rules read too.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use rollcall_api_types::Time;
use rollcall_api_types::naming::ProblemCode::Kind;
use rollcall_api_types::naming::{Problem, ProblemCode, ProblemKind};
use rollcall_core::{Metrics, Millis, Now};
use rollcall_node::Value;
use rollcall_runtime::executor::Executor;
use smol_str::SmolStr;

/// Time for which callers share one reading.
const FRESH: Millis = Millis::secs(1);
/// Time for which a rise of a counter counts.
const RECENT: Millis = Millis::secs(60);
/// Time before the end of a certificate from which on it is a note.
const CERTIFICATE_WARNING: Millis = Millis::secs(14 * 86_400);
/// Share of `memory_limit` above which there is a note, in percent.
const MEMORY_WARNING: u64 = 70;
/// Share of a limit above which there is a note: 80 % are enough.
const NEARLY_FULL: f64 = 0.8_f64.next_down();

/// A gauge is above a value, or a counter has lately risen, and that has lasted for some seconds.
const CHECKS: [(&str, f64, u64, ProblemCode); 24] = [
    ("rollcall_overloaded", 0.0, 0, Kind(ProblemKind::Overloaded)),
    ("rollcall_impaired", 0.0, 0, Kind(ProblemKind::DiskFailing)),
    ("rollcall_copy_failing", 0.0, 0, Kind(ProblemKind::DiskFailing)),
    ("rollcall_store_failures", 0.0, 0, Kind(ProblemKind::DiskFailing)),
    (
        "rollcall_peer_log_behind",
        1_000.0,
        60,
        Kind(ProblemKind::LinkFailing),
    ),
    // A renewal writes two files.
    (
        "rollcall_tls_files_broken",
        0.0,
        10,
        Kind(ProblemKind::TlsFilesBroken),
    ),
    // A new member may start before the others list it.
    ("rollcall_strangers", 0.0, 30, Kind(ProblemKind::UnlistedNodes)),
    ("rollcall_verdicts_held", 0.0, 0, Kind(ProblemKind::MassExpiry)),
    // Longer than `RECENT`, so that one burst is no problem.
    (
        "rollcall_busy_refused",
        0.0,
        90,
        Kind(ProblemKind::RefusesClients),
    ),
    (
        "rollcall_memory_refused",
        0.0,
        90,
        Kind(ProblemKind::RefusesClients),
    ),
    (
        "rollcall_member_lists_differ",
        0.0,
        0,
        Kind(ProblemKind::MemberListsDiffer),
    ),
    (
        "rollcall_member_list_stale",
        0.0,
        0,
        Kind(ProblemKind::MemberListsDiffer),
    ),
    (
        "rollcall_peer_port_without_secret",
        0.0,
        0,
        Kind(ProblemKind::PeerPortOpen),
    ),
    (
        "rollcall_cluster_secret_well_known",
        0.0,
        0,
        ProblemCode::ClusterSecretWellKnown,
    ),
    ("rollcall_above_limit", 0.0, 0, Kind(ProblemKind::LimitReached)),
    (
        "rollcall_limit_used_ratio",
        NEARLY_FULL,
        0,
        Kind(ProblemKind::LimitNear),
    ),
    (
        "rollcall_history_used_ratio",
        NEARLY_FULL,
        0,
        Kind(ProblemKind::HistoryFull),
    ),
    (
        "rollcall_disk_lacking_bytes",
        0.0,
        0,
        Kind(ProblemKind::DiskSpaceLow),
    ),
    ("rollcall_events_dropped", 0.0, 0, Kind(ProblemKind::EventsLost)),
    (
        "rollcall_events_write_failures",
        0.0,
        0,
        Kind(ProblemKind::EventsLost),
    ),
    (
        "rollcall_audit_diverted",
        0.0,
        0,
        Kind(ProblemKind::AuditLogFailing),
    ),
    (
        "rollcall_old_settings_kept",
        0.0,
        0,
        Kind(ProblemKind::OldSettingsKept),
    ),
    (
        "rollcall_webhooks_failing",
        0.0,
        0,
        Kind(ProblemKind::WebhookFailing),
    ),
    (
        "rollcall_webhook_events_dropped",
        0.0,
        0,
        Kind(ProblemKind::WebhookFailing),
    ),
];

/// What the metrics of this node have shown.
#[derive(Default)]
pub(crate) struct SelfChecks(Mutex<Readings>);

#[derive(Default)]
struct Readings {
    /// By the name and the label of a metric.
    signals: BTreeMap<(&'static str, Option<SmolStr>), Signal>,
    found: Vec<Problem>,
    fresh_until: Millis,
}

#[derive(Default)]
struct Signal {
    count: u64,
    risen: Option<Millis>,
    bad_since: Option<Millis>,
}

impl SelfChecks {
    /// The present findings, with the label of their metric as the message. Call this also when nobody asks, so that it knows
    /// what lasts.
    pub(crate) fn run(&self, exec: &Executor) -> Vec<Problem> {
        let mut readings = self.0.lock();
        let now = exec.now();
        if now.mono >= readings.fresh_until {
            let mut metrics = exec.node().metrics(now);
            exec.sources().add_to(&mut metrics, now);
            readings.found = readings.take(&metrics, now);
            readings.fresh_until = now.mono + FRESH;
        }
        readings.found.clone()
    }
}

impl Readings {
    fn take(&mut self, metrics: &Metrics, now: Now) -> Vec<Problem> {
        let mut former = std::mem::take(&mut self.signals);
        let mut found: Vec<_> = of_certificates(metrics, now.wall)
            .chain(of_dropped_data(metrics))
            .collect();
        for (name, bound, seconds, code) in CHECKS {
            for (label, value) in samples(metrics, name) {
                let key = (name, label.cloned());
                let mut signal = former.remove(&key).unwrap_or_default();
                let lasted = signal.note(value, bound, now.mono);
                if lasted.is_some_and(|lasted| lasted >= Millis::secs(seconds)) {
                    found.push(labelled(code, label));
                }
                self.signals.insert(key, signal);
            }
        }
        let used = metrics.get("rollcall_memory_bytes").unwrap_or_default();
        let limit = metrics.get("rollcall_memory_limit_bytes").unwrap_or_default();
        if limit > 0 && used > limit / 100 * MEMORY_WARNING {
            found.push(Problem::new(ProblemKind::MemoryHigh));
        }
        found
    }
}

impl Signal {
    /// Returns for how long the values have been bad.
    fn note(&mut self, value: Value, bound: f64, now: Millis) -> Option<Millis> {
        let is_bad = match value {
            Value::Gauge(value) => value > bound,
            Value::Counter(count) => {
                if std::mem::replace(&mut self.count, count) < count {
                    self.risen = Some(now);
                }
                self.risen.is_some_and(|risen| now.since(risen) < RECENT)
            }
            Value::Histogram(_) | Value::Summary { .. } => false,
        };
        self.bad_since = is_bad.then(|| self.bad_since.unwrap_or(now));
        self.bad_since.map(|since| now.since(since))
    }
}

fn of_certificates(metrics: &Metrics, wall: Millis) -> impl Iterator<Item = Problem> {
    samples(metrics, "rollcall_tls_certificate_expiry_timestamp_seconds").filter_map(move |(side, value)| {
        let Value::Gauge(seconds) = value else {
            return None;
        };
        let end = Millis::secs(seconds as u64);
        match end <= wall {
            true => Some(Problem {
                since: Some(Time(end.0)),
                ..labelled(ProblemKind::CertificateExpired, side)
            }),
            false => (end < wall + CERTIFICATE_WARNING).then(|| Problem {
                until: Some(Time(end.0)),
                ..labelled(ProblemKind::CertificateExpires, side)
            }),
        }
    })
}

fn of_dropped_data(metrics: &Metrics) -> impl Iterator<Item = Problem> {
    samples(metrics, "rollcall_dropped_for_space_bytes").filter_map(|(data, value)| match value {
        Value::Gauge(bytes) if bytes > 0.0 => Some(Problem {
            count: Some((bytes as usize).div_ceil(1 << 20)),
            ..labelled(ProblemCode::DroppedForSpace, data)
        }),
        _ => None,
    })
}

fn samples<'a>(metrics: &'a Metrics, name: &str) -> impl Iterator<Item = (Option<&'a SmolStr>, Value)> {
    let family = metrics.families().iter().find(|family| family.name == name);
    let samples = family.into_iter().flat_map(|family| &family.samples);
    samples.map(|sample| (sample.labels.first().map(|(_, label)| label), sample.value))
}

fn labelled(code: impl Into<ProblemCode>, label: Option<&SmolStr>) -> Problem {
    Problem {
        message: label.map(ToString::to_string),
        ..Problem::new(code)
    }
}

#[cfg(test)]
mod tests {
    use rollcall_core::metrics::Count;

    use super::*;

    fn kinds(readings: &mut Readings, metrics: &Metrics, seconds: u64) -> Vec<ProblemKind> {
        let time = Millis::secs(seconds);
        let now = Now {
            mono: time,
            wall: time,
            ..Now::default()
        };
        readings
            .take(metrics, now)
            .iter()
            .map(|found| found.kind)
            .collect()
    }

    #[test]
    fn each_check_reads_a_documented_metric() {
        let manual = include_str!("../../../../docs/reference/metrics.md");
        for (name, ..) in CHECKS {
            let rows = ["`", "_total`", "{"].map(|end| format!("| `{name}{end}"));
            assert!(rows.iter().any(|row| manual.contains(row)), "{name}");
        }
    }

    #[test]
    fn refusals_are_a_problem_only_while_they_go_on() {
        let mut readings = Readings::default();
        let burst = [(0, 500, false), (50, 500, false), (100, 500, false)];
        let lasting = [
            (110, 501, false),
            (160, 502, false),
            (200, 503, true),
            (260, 503, false),
        ];
        for (seconds, count, is_problem) in burst.into_iter().chain(lasting) {
            let mut metrics = Metrics::default();
            metrics.counter("rollcall_busy_refused", "", &Count::of(count));
            let found = kinds(&mut readings, &metrics, seconds);
            assert_eq!(found == [ProblemKind::RefusesClients], is_problem, "{seconds}");
        }
    }

    #[test]
    fn a_certificate_is_a_note_in_its_last_two_weeks_and_then_a_problem() {
        let mut metrics = Metrics::default();
        metrics.gauge(
            "rollcall_tls_certificate_expiry_timestamp_seconds",
            "",
            20 * 86_400,
        );
        let on_day = |day: u64| kinds(&mut Readings::default(), &metrics, day * 86_400);
        assert_eq!(on_day(5), []);
        assert_eq!(on_day(7), [ProblemKind::CertificateExpires]);
        assert_eq!(on_day(20), [ProblemKind::CertificateExpired]);
    }
}
