//! Finds the services that still have instances, but lose them without deregistrations.
//!
//! An instance with a connection vanishes when its process crashes, so the rest of its service looks healthy. Only the journal shows
//! the loss. A graceful deployment and a planned scale-down deregister or disable their instances, and do not count.

use std::collections::BTreeMap;

use rollcall_api_types::ColdSort;
use rollcall_api_types::events::EventKind;
use rollcall_api_types::naming::{Problem, ProblemKind};
use rollcall_core::events::Cause;
use rollcall_core::{Millis, Registry, ServiceKey, clock};
use rollcall_journal::{Filter, Record, Search, Values};

use crate::events::convert;
use crate::events::event_journal::EventJournal;
use crate::naming::lost_services::is_loss;
use crate::request::names;

/// Time for which a loss counts, in the unit of events.
const WINDOW: u64 = clock::ticks(Millis::secs(15 * 60));
/// Instances keep ending when one of them, or on average each, has been lost so often.
const N_REPEATED: usize = 3;
/// Largest number of events that one search takes, the newest first.
const EVENTS_MAX: usize = 100_000;

/// An instance has come or gone.
#[derive(Clone, Copy, Debug)]
struct Step {
    time: u64,
    /// Hash of the instance.
    instance: u32,
    is_arrival: bool,
    /// The changes that it stands for, of which it is the last. They are arrivals and removals in turn.
    n_changes: usize,
    /// True when the removals among them had no deregistration.
    is_lost: bool,
}

impl Step {
    fn n_removals(&self) -> usize {
        (self.n_changes + usize::from(!self.is_arrival)) / 2
    }

    fn n_losses(&self) -> usize {
        if self.is_lost { self.n_removals() } else { 0 }
    }
}

/// The notes about the services for which `is_meant` holds.
pub(super) fn notes(
    registry: &Registry,
    journal: &EventJournal,
    is_meant: impl Fn(&ServiceKey) -> bool,
) -> Vec<Problem> {
    let mut lossy = steps(
        journal,
        vec![EventKind::Down],
        journal.now().saturating_sub(WINDOW),
        &is_meant,
    );
    lossy.retain(|_, steps| steps.iter().any(|step| step.is_lost));
    let Some(first) = lossy.values().flatten().map(|step| step.time).min() else {
        return Vec::new();
    };
    let all = steps(journal, vec![EventKind::Up, EventKind::Down], first, &|service| {
        lossy.contains_key(service)
    });
    let notes = all.into_iter().filter_map(|(service, mut steps)| {
        steps.cold_sort_by_key(|step| step.time);
        let (kind, count, since) = judge(&steps, registry.service(&service)?.status().rows.total())?;
        Some(Problem {
            subject: Some(names::name_of(&service)),
            count: Some(count),
            since: Some(convert::time(since)),
            ..Problem::new(kind)
        })
    });
    notes.collect()
}

fn steps(
    journal: &EventJournal,
    kinds: Vec<EventKind>,
    from: u64,
    is_meant: &dyn Fn(&ServiceKey) -> bool,
) -> BTreeMap<ServiceKey, Vec<Step>> {
    let (mut found, n_events) = (BTreeMap::<_, Vec<_>>::new(), std::cell::Cell::new(0));
    let mut note = |record: &Record| {
        n_events.set(n_events.get() + 1);
        let service = record
            .subject
            .name()
            .map(|name| ServiceKey::new(&name.namespace, &name.group, &name.name));
        if let Some(service) = service.filter(is_meant) {
            let is_arrival = record.kind == EventKind::Up;
            found.entry(service).or_default().push(Step {
                time: record.id.time,
                instance: record.id.subject,
                is_arrival,
                n_changes: record.repetitions as usize,
                // Of merged changes only the last cause is known.
                is_lost: !is_arrival && is_loss(Cause::from_code(record.cause)) && !was_hidden(record),
            });
        }
        false
    };
    journal.search(Search {
        filter: &Filter {
            kinds,
            ..Filter::default()
        },
        times: std::slice::from_ref(&(from..=journal.horizon())),
        before: None,
        limit: 1,
        accepts: &mut note,
        is_late: &|| n_events.get() >= EVENTS_MAX,
    });
    found
}

/// True for an instance that got no calls on purpose, as after a shutdown hook.
fn was_hidden(record: &Record) -> bool {
    matches!(record.before, Some(Values::Instance { enabled, quarantined, .. }) if !enabled || quarantined)
}

/// The kind, the count and the begin of a note, from the steps of a service in their order. A service without instances is a problem of
/// its own.
fn judge(steps: &[Step], n_present: usize) -> Option<(ProblemKind, usize, u64)> {
    let steps = &steps[steps
        .iter()
        .position(|step| step.is_lost)
        .filter(|_| n_present > 0)?..];
    let n_removals: usize = steps.iter().map(Step::n_removals).sum();
    let n_arrivals = steps.iter().map(|step| step.n_changes).sum::<usize>() - n_removals;
    let n_before = (n_present + n_removals).saturating_sub(n_arrivals);
    let mut by_instance = BTreeMap::<_, usize>::new();
    for step in steps {
        *by_instance.entry(step.instance).or_default() += step.n_losses();
    }
    let n_losses: usize = by_instance.values().sum();
    let n_missing = n_before.saturating_sub(n_present).min(n_losses);
    let keeps_ending =
        by_instance.values().any(|n| *n >= N_REPEATED) || n_losses >= N_REPEATED * n_before.max(n_present);
    let since = steps.first()?.time;
    match n_missing > n_present {
        true => Some((ProblemKind::MostInstancesLost, n_missing, since)),
        false => keeps_ending.then_some((ProblemKind::InstancesKeepEnding, n_losses, since)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `+1` registers the instance 1, `-1` deregisters it, and `!1` loses it.
    fn judged(steps: &str, n_present: usize) -> Option<(ProblemKind, usize)> {
        let steps = steps.split(' ').zip(0..).map(|(step, time)| Step {
            time,
            instance: step[1..].parse().unwrap(),
            is_arrival: step.starts_with('+'),
            n_changes: 1,
            is_lost: step.starts_with('!'),
        });
        judge(&Vec::from_iter(steps), n_present).map(|(kind, count, _)| (kind, count))
    }

    /// DI-5
    #[test]
    fn losses_are_noted_and_deployments_are_not() {
        use ProblemKind::{InstancesKeepEnding, MostInstancesLost};
        for (what, steps, n_present, note) in [
            ("two of three crash", "!1 !2", 1, Some((MostInstancesLost, 2))),
            (
                "the last one is deployed then",
                "!1 !2 +4 -3",
                1,
                Some((MostInstancesLost, 2)),
            ),
            ("they return", "!1 !2 +1 +2", 3, None),
            ("one of two crashes", "!1", 1, None),
            ("all crash", "!1 !2", 0, None),
            ("a scale-down", "-1 -2 -3", 1, None),
            ("a scale-down after a crash", "!1 -2 -3 -4", 1, None),
            ("a deployment that kills", "+3 +4 !1 !2", 2, None),
            ("a second one", "+3 +4 !1 !2 +5 +6 !3 !4", 2, None),
            (
                "a crash loop",
                "!1 +1 !1 +1 !1 +1",
                50,
                Some((InstancesKeepEnding, 3)),
            ),
            (
                "the same at new ports",
                "!1 +2 !2 +3 !3 +4",
                1,
                Some((InstancesKeepEnding, 3)),
            ),
            ("graceful restarts", "-1 +1 -1 +1 -1 +1", 1, None),
        ] {
            assert_eq!(judged(steps, n_present), note, "{what}");
        }
    }
}
