//! Compares what the sender sees with what it has reported, and decides when a difference is due.
//!
//! Instances have no log that all members share, so the sender looks at states. A round shows the tracker the watched
//! subjects that have changed or are [open](Tracker::open_services), and ends with [`Tracker::end_round`]. After
//! [`Tracker::open_all`] it shows each watched subject.

use std::collections::{HashMap, HashSet};

use rollcall_core::{Millis, Now, ServiceKey};

use crate::state::{Reported, State, Subject};

/// A subject that never comes to rest is due after so many quiet times.
const MAX_QUIET_TIMES: u64 = 6;
/// Time for which a service without instances is remembered, so that its return is a recovery.
const GONE_TTL: Millis = Millis::secs(7 * 24 * 3600);
/// Largest number of such services.
const MAX_GONE: usize = 32_768;

/// What the sender must do about a subject.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Due {
    /// Note its state without an event, because it was there before anybody watched it.
    Adopt,
    /// Report its state.
    Report,
    /// Remove its reported state.
    Forget,
}

#[derive(Debug, Default)]
struct Entry {
    reported: Option<Reported>,
    seen: State,
    /// The version of the list that `seen` is of.
    version: Option<u64>,
    /// While `seen` is not reported: since when, and the time of its last change. On the monotonic clock.
    differs: Option<(Millis, Millis)>,
    /// True when this round has shown it.
    is_present: bool,
}

/// The watched subjects.
#[derive(Debug)]
pub struct Tracker {
    quiet: Millis,
    entries: HashMap<Subject, Entry>,
    /// The subjects that the end of this round judges. It leaves all others as they are.
    open: HashSet<Subject>,
}

impl Tracker {
    /// A tracker that reports a change after `quiet` without another one.
    pub fn new(quiet: Millis) -> Self {
        let (entries, open) = Default::default();
        Tracker { quiet, entries, open }
    }

    /// The services that each round must show, changed or not, because they are not reported as they are.
    pub fn open_services(&self) -> impl Iterator<Item = &ServiceKey> {
        self.open.iter().filter_map(|subject| match subject {
            Subject::Service(service) => Some(service),
            Subject::Member(_) => None,
        })
    }

    /// Begins a round that shows each watched subject. Only such a round finds all that is to be forgotten.
    pub fn open_all(&mut self) {
        self.open.extend(self.entries.keys().cloned());
    }

    /// What receivers know about a subject.
    pub fn reported(&self, subject: &Subject) -> Option<Reported> {
        self.entries.get(subject)?.reported
    }

    /// The state of a subject in the last round.
    pub fn seen(&self, subject: &Subject) -> State {
        self.entries
            .get(subject)
            .map(|entry| entry.seen)
            .unwrap_or_default()
    }

    /// Takes over a row of the store.
    pub fn set_reported(&mut self, subject: Subject, reported: Option<Reported>) {
        let entry = Entry {
            reported,
            seen: reported.unwrap_or_default().state,
            ..Entry::default()
        };
        self.open.insert(subject.clone());
        self.entries.insert(subject, entry);
    }

    /// Shows the tracker a subject. It calls `state` only for another `version` than in the round before.
    pub fn see(&mut self, subject: Subject, version: u64, now: Now, state: impl FnOnce() -> State) {
        self.open.insert(subject.clone());
        let entry = self.entries.entry(subject).or_default();
        entry.is_present = true;
        if entry.version.replace(version) != Some(version) {
            entry.see(state(), now);
        }
    }

    /// Ends a round, and returns what is due, sorted. Open subjects that it has not shown are gone. `is_watched` holds for those
    /// that a webhook wants, and `was_watched` for those that the reported states cover.
    pub fn end_round(
        &mut self,
        now: Now,
        is_watched: impl Fn(&Subject) -> bool,
        was_watched: impl Fn(&Subject) -> bool,
    ) -> Vec<(Due, Subject)> {
        let (quiet, mut due, mut gone) = (self.quiet, Vec::new(), Vec::new());
        let is_ripe = |(first, last): (Millis, Millis)| {
            now.mono.since(last) >= quiet || now.mono.since(first).0 >= quiet.0 * MAX_QUIET_TIMES
        };
        self.open.retain(|subject| {
            let Some(entry) = self.entries.get_mut(subject) else {
                return false;
            };
            let is_present = std::mem::take(&mut entry.is_present);
            if !is_present {
                entry.version = None;
                entry.see(State::default(), now);
            }
            let what = match (entry.reported, entry.differs) {
                (Some(_), _) if !is_present && !is_watched(subject) => Some(Due::Forget),
                (None, Some(_)) if !was_watched(subject) => Some(Due::Adopt),
                (_, Some(differs)) => is_ripe(differs).then_some(Due::Report),
                (Some(reported), None) if reported.state.n_instances == 0 => {
                    gone.push((Millis(reported.time), subject.clone()));
                    None
                }
                _ => None,
            };
            due.extend(what.map(|what| (what, subject.clone())));
            // No counter tells of a member that has left the list.
            let is_open = what.is_some() || entry.differs.is_some() || matches!(subject, Subject::Member(_));
            if !is_present && entry.reported.is_none() {
                self.entries.remove(subject);
            }
            is_open
        });
        self.open.shrink_to(4 * self.open.len() + 64);
        gone.sort_unstable();
        let n_old = gone.partition_point(|(time, _)| *time < now.cutoff(GONE_TTL));
        gone.truncate(n_old.max(gone.len().saturating_sub(MAX_GONE)));
        due.extend(gone.into_iter().map(|(_, subject)| (Due::Forget, subject)));
        due.sort_unstable();
        due
    }
}

impl Entry {
    fn see(&mut self, state: State, now: Now) {
        if std::mem::replace(&mut self.seen, state) != state {
            let first = self.differs.map_or(now.mono, |(first, _)| first);
            let differs = state != self.reported.unwrap_or_default().state;
            self.differs = differs.then_some((first, now.mono));
        }
    }
}

#[cfg(test)]
mod tests {
    use rollcall_core::{Instance, ServiceKey};

    use super::*;

    fn at(seconds: u64) -> Now {
        Now::at(Millis::secs(seconds), Millis::secs(seconds))
    }

    fn subject() -> Subject {
        Subject::Service(ServiceKey::new("", "", "s"))
    }

    fn state(port: u16) -> State {
        State::of_service([&Instance::at("10.0.0.1", port)])
    }

    /// A tracker that has reported the port 1.
    fn tracker() -> Tracker {
        let mut tracker = Tracker::new(Millis::secs(5));
        tracker.set_reported(subject(), Reported::adopted(state(1), Millis(0)));
        tracker
    }

    /// The first second in which something is due, while the service has an instance at `port`.
    fn first_due(mut tracker: Tracker, port: impl Fn(u64) -> Option<u16>) -> Option<(u64, Due)> {
        (0..100).find_map(|second| {
            if let Some(port) = port(second) {
                tracker.see(subject(), port.into(), at(second), || state(port));
            }
            let due = tracker.end_round(at(second), |_| true, |_| true);
            due.first().map(|(due, _)| (second, *due))
        })
    }

    #[test]
    fn a_change_is_due_after_the_quiet_time() {
        let ports = |second: u64| Some(second.clamp(1, 3) as u16);
        assert_eq!(first_due(tracker(), ports), Some((8, Due::Report)));
        assert_eq!(first_due(tracker(), |_| None), Some((5, Due::Report)));
    }

    #[test]
    fn a_service_that_never_rests_is_due_after_six_quiet_times() {
        let ports = |second| Some(second as u16 + 2);
        assert_eq!(first_due(tracker(), ports), Some((30, Due::Report)));
    }

    #[test]
    fn a_short_flap_is_never_due() {
        assert_eq!(
            first_due(tracker(), |second| (second % 10 > 3).then_some(1)),
            None
        );
    }

    #[test]
    fn a_service_from_before_the_webhook_is_adopted_and_a_new_one_is_reported() {
        let mut tracker = Tracker::new(Millis::secs(5));
        tracker.see(subject(), 1, at(0), || state(1));
        assert_eq!(
            tracker.end_round(at(0), |_| true, |_| false),
            [(Due::Adopt, subject())]
        );
        assert_eq!(first_due(tracker, |_| Some(1)), Some((5, Due::Report)));
    }

    #[test]
    fn a_round_need_not_show_a_service_that_is_reported_as_it_is() {
        let mut tracker = tracker();
        let round = |tracker: &mut Tracker, second| tracker.end_round(at(second), |_| true, |_| true);
        tracker.see(subject(), 1, at(0), || state(1));
        assert_eq!(
            (round(&mut tracker, 0), tracker.open_services().count()),
            (vec![], 0)
        );
        assert_eq!(
            (round(&mut tracker, 1), round(&mut tracker, 60)),
            (vec![], vec![])
        );
        tracker.see(subject(), 2, at(61), || state(2));
        assert_eq!(
            (round(&mut tracker, 61), tracker.open_services().count()),
            (vec![], 1)
        );
        tracker.see(subject(), 2, at(66), || state(2));
        assert_eq!(round(&mut tracker, 66), [(Due::Report, subject())]);
    }

    #[test]
    fn a_service_that_nobody_watches_is_forgotten_without_an_event() {
        assert_eq!(
            tracker().end_round(at(0), |_| false, |_| true),
            [(Due::Forget, subject())]
        );
    }

    #[test]
    fn services_that_are_gone_are_remembered_within_bounds() {
        let mut tracker = Tracker::new(Millis::secs(5));
        let named = |number: usize| Subject::Service(ServiceKey::new("", "", &number.to_string()));
        for number in 0..=MAX_GONE {
            let gone = Reported {
                time: number as u64,
                awaits_recovery: true,
                ..Reported::default()
            };
            tracker.set_reported(named(number), Some(gone));
        }
        assert_eq!(
            tracker.end_round(at(99), |_| true, |_| true),
            [(Due::Forget, named(0))]
        );
        tracker.open_all();
        assert_eq!(
            tracker.end_round(at(700_000), |_| true, |_| true).len(),
            MAX_GONE + 1
        );
    }
}
