//! What the leader has seen of one rollout, and what follows from it. A new leader begins with an empty watch and the events
//! of the step, and waits anew.

use std::collections::BTreeMap;

use rollcall_api_types::events::{Event, EventKind};
use rollcall_api_types::rollouts::{
    RolloutAddress, RolloutAddressState as AddressState, RolloutCause as Cause, RolloutFinding,
    RolloutProgress, RolloutState as State,
};
use rollcall_api_types::{Span, Time};
use rollcall_core::model::host;
use smol_str::SmolStr;

use crate::rollout::Rollout;
use crate::sign::Sign;
use crate::survey::Survey;
use crate::wording::{finding, instance};

// Times are in milliseconds.
/// Failures in a row that make a bad sign.
const FAILURES: u8 = 3;
/// Time between a bad sign and the decision, in which a common outage shows at other addresses.
const SETTLE: u64 = 300;
/// Signs that are at most so far apart belong together.
const TOGETHER: u64 = 10_000;
/// For this time after the loss of a member, a silent client may only have lost its node.
const AFTER_MEMBER_LOSS: u64 = 45_000;
/// Time for which an address may be absent or behind before a person is asked, and for which a former listener is known.
const PATIENCE: u64 = 60_000;
/// Largest number of addresses in a view.
const MAX_SHOWN: usize = 200;

/// The present time.
#[derive(Clone, Copy, Debug)]
pub struct Clocks {
    /// Milliseconds of the monotonic clock, for all waits.
    pub mono: u64,
    /// Dates what happens.
    pub wall: Time,
}

/// The observations of one leader about one rollout.
#[derive(Debug, Default)]
pub struct Watch {
    /// `changed` and `heeded_since` of the rollout that the rest is about.
    stage: (Time, Time),
    /// When the watch has first seen that stage.
    stage_began: u64,
    survey: Option<Survey>,
    /// True until the passes of that survey were compared with those in the rollout.
    has_new_survey: bool,
    /// How listeners spell their addresses, where that is not the canonical form. Made when a sign needs it, and with the
    /// `changed` of the rollout whose addresses it has.
    spellings: Option<(Time, BTreeMap<SmolStr, SmolStr>)>,
    /// When each address has listened last.
    listened: BTreeMap<SmolStr, u64>,
    /// The last failure of each address.
    failures: BTreeMap<SmolStr, Sign>,
    /// Its last deregistration.
    departures: BTreeMap<SmolStr, Sign>,
    /// Failures in a row, where the health path has passed.
    streaks: BTreeMap<(SmolStr, u16), u8>,
    check_streak: u8,
    member_lost: Option<Time>,
    /// The end of the last gap in the journal.
    gap: Option<Time>,
    /// Since when all chosen addresses have the content and all members respond.
    waits_since: Option<u64>,
    /// What keeps the wait from running, and since when something does.
    hold: Option<(RolloutFinding, u64)>,
    /// When the first bad sign was noticed.
    alarmed: Option<u64>,
}

impl Watch {
    /// Takes an event of the journal.
    pub fn note(&mut self, rollout: &Rollout, event: &Event) {
        if event.kind == EventKind::MemberDown {
            self.member_lost = self.member_lost.max(Some(event.time));
        }
        if let Some((ip, sign)) = Sign::of(event)
            && let Some(ip) = self.listener_at(rollout, &ip)
        {
            self.add(rollout, ip, sign);
        }
    }

    /// The address of an instance as its listener spells it. IPv6 has many spellings.
    fn listener_at(&mut self, rollout: &Rollout, ip: &str) -> Option<SmolStr> {
        self.spellings.take_if(|(changed, _)| *changed != rollout.changed);
        let (_, spellings) = self.spellings.get_or_insert_with(|| {
            let all = self.listened.keys().chain(rollout.chosen.keys());
            let all = all.map(|ip| (SmolStr::from(host::canonical(ip)), ip.clone()));
            (
                rollout.changed,
                all.filter(|(canonical, ip)| canonical != ip).collect(),
            )
        });
        let canonical = host::canonical(ip);
        let spelled = spellings.get(&*canonical).map(SmolStr::as_str);
        let all = [Some(ip), Some(&*canonical), spelled].into_iter().flatten();
        let mut all = all.filter(|spelled| host::is_same(spelled, ip));
        let chosen = all.clone().find(|ip| rollout.chosen.contains_key(*ip));
        chosen
            .or_else(|| all.find(|ip| self.listened.contains_key(*ip)))
            .map(SmolStr::new)
    }

    fn add(&mut self, rollout: &Rollout, ip: SmolStr, sign: Sign) {
        // A process that shuts down also fails its health path, and may leave other instances to its connection.
        let is_leaving = heeded(rollout, &ip, self.departures.get(&ip))
            .is_some_and(|left| left.time.0.abs_diff(sign.time.0) < TOGETHER);
        let signs = match sign.cause {
            Cause::Deregistered => &mut self.departures,
            _ if is_leaving => return,
            _ => &mut self.failures,
        };
        if signs.get(&ip).is_none_or(|known| known.time < sign.time) {
            signs.insert(ip, sign);
        }
    }

    /// Notes that no member has the events of a time that ends at `to`.
    pub fn note_gap(&mut self, to: Time) {
        self.gap = self.gap.max(Some(to));
    }

    /// Begins the wait anew when the rollout has changed.
    fn follow(&mut self, rollout: &Rollout, now: Clocks) {
        let stage = (rollout.changed, rollout.heeded_since);
        if stage.1 != self.stage.1 {
            (self.streaks, self.check_streak) = Default::default();
        }
        if std::mem::replace(&mut self.stage, stage) != stage {
            (self.waits_since, self.hold, self.alarmed, self.stage_began) = (None, None, None, now.mono);
        }
    }

    /// True when a survey that begins at this time may end the step, and so needs the probes for the next one.
    pub fn is_due(&self, rollout: &Rollout, mono: u64) -> bool {
        rollout.state != State::Paused
            && self
                .waits_since
                .is_some_and(|since| mono >= since + rollout.plan.wait.0)
    }

    /// Takes a survey with the results of its probes.
    pub fn observe(&mut self, rollout: &Rollout, survey: Survey, now: Clocks) {
        self.follow(rollout, now);
        if survey.began < self.stage_began && self.survey.is_some() {
            return;
        }
        self.listened
            .extend(survey.listeners().map(|(ip, _)| (ip.clone(), now.mono)));
        self.listened.retain(|_, last| now.mono < *last + PATIENCE);
        for signs in [&mut self.failures, &mut self.departures] {
            signs.retain(|ip, _| self.listened.contains_key(ip) || rollout.chosen.contains_key(ip));
        }
        self.count_failures(rollout, &survey, now.wall);
        if survey.silent_member.is_some() {
            self.member_lost = Some(now.wall);
        }
        let held_since = self
            .hold
            .take()
            .filter(|(hold, _)| hold.cause != Cause::SilentMember)
            .map(|(_, since)| since);
        self.hold = hold(rollout, &survey, now.wall).map(|hold| (hold, held_since.unwrap_or(now.mono)));
        self.waits_since = self.hold.is_none().then(|| self.waits_since.unwrap_or(now.mono));
        (self.survey, self.has_new_survey, self.spellings) = (Some(survey), true, None);
    }

    fn count_failures(&mut self, rollout: &Rollout, survey: &Survey, time: Time) {
        let former = std::mem::take(&mut self.streaks);
        for (ip, address) in &survey.addresses {
            let chosen = rollout.chosen.get(ip);
            for (&port, &passes) in &address.probes {
                // A process that starts again after a deregistration must pass anew.
                let stored = chosen.filter(|chosen| {
                    chosen.passed.contains(&port) && heeded(rollout, ip, self.departures.get(ip)).is_none()
                });
                let key = (ip.clone(), port);
                let streak = match former.get(&key).copied().or(stored.map(|_| 0)) {
                    _ if passes => 0,
                    Some(streak) if chosen.is_none() || stored.is_some() => streak.saturating_add(1),
                    _ => continue,
                };
                self.streaks.insert(key, streak);
                if let Some(chosen) = chosen.filter(|_| streak >= FAILURES) {
                    // The clock of the member that has chosen it may be ahead.
                    let time = time.max(Time(chosen.since)).max(rollout.heeded_since);
                    self.add(
                        rollout,
                        ip.clone(),
                        Sign {
                            cause: Cause::HealthPath,
                            port,
                            time,
                        },
                    );
                }
            }
        }
        self.check_streak = match survey.check {
            Some(false) => self.check_streak.saturating_add(1),
            _ if self.check_streak >= FAILURES => self.check_streak,
            _ => 0,
        };
    }

    /// The next state of the rollout, if it must change now. Call it after all events so far were noted.
    pub fn decide(&mut self, rollout: &Rollout, now: Clocks) -> Option<Rollout> {
        self.follow(rollout, now);
        let turn = |state, finding| Some(rollout.turned(state, Some(finding), now.wall));
        let paused_by = rollout.finding.as_ref().map(|finding| finding.cause);
        if rollout.state.has_ended() || matches!(paused_by, Some(Cause::Outage | Cause::Restored)) {
            return None;
        }
        if let Some(bad) = self.bad_sign(rollout, now.wall) {
            if now.mono < *self.alarmed.get_or_insert(now.mono) + SETTLE {
                return None;
            }
            return match rollout.state {
                State::Watching => turn(State::Promoted, bad),
                _ if self.is_outage(rollout, &bad) => turn(
                    State::Paused,
                    finding(Cause::Outage, bad.subject.as_deref(), bad.time),
                ),
                _ => turn(State::Withdrawn, bad),
            };
        }
        if let Some(doubt) = self
            .doubt(rollout, now)
            .filter(|_| rollout.state == State::Running)
        {
            return turn(State::Paused, doubt);
        }
        let survey = self.survey.as_ref()?;
        if !self.is_due(rollout, survey.began) || self.failing(rollout, now.wall).is_some() {
            let is_new = std::mem::take(&mut self.has_new_survey);
            return is_new.then(|| self.with_new_passes(rollout)).flatten();
        }
        let (plan, mut chosen) = (
            &rollout.plan,
            rollout.chosen.keys().filter_map(|ip| survey.addresses.get(ip)),
        );
        if rollout.state == State::Watching {
            Some(rollout.turned(State::Promoted, None, now.wall))
        } else if plan.timed
            || plan.check_url.is_some()
            || chosen.any(|address| address.has_content() && address.has_signal(plan))
        {
            Some(Rollout {
                judged_until: now.wall,
                ..rollout.advanced(survey, now.wall)
            })
        } else {
            turn(State::Paused, finding(Cause::NoSignal, None, now.wall))
        }
    }

    fn bad_sign(&self, rollout: &Rollout, now: Time) -> Option<RolloutFinding> {
        first(rollout, &self.failures)
            .or_else(|| (self.check_streak >= FAILURES).then(|| finding(Cause::CheckUrl, None, now)))
    }

    /// What only a person can judge.
    fn doubt(&self, rollout: &Rollout, now: Clocks) -> Option<RolloutFinding> {
        let gap = self
            .gap
            .filter(|to| *to >= rollout.heeded_since)
            .map(|to| finding(Cause::JournalGap, None, to));
        let stuck = self
            .hold
            .as_ref()
            .filter(|(hold, since)| hold.cause != Cause::SilentMember && now.mono >= since + PATIENCE);
        // A survey from before a person has resumed would pause again.
        let bridge = self
            .survey
            .as_ref()
            .filter(|survey| survey.has_bridge && survey.began >= self.stage_began);
        first(rollout, &self.departures)
            .or(gap)
            .or(bridge.map(|_| finding(Cause::Bridge, None, now.wall)))
            .or(stuck.map(|(hold, _)| hold.clone()))
    }

    /// A check that has failed last time, but not yet often enough.
    fn failing(&self, rollout: &Rollout, now: Time) -> Option<RolloutFinding> {
        let path = self
            .streaks
            .iter()
            .find(|((ip, _), streak)| **streak > 0 && rollout.chosen.contains_key(ip));
        let path = path.map(|((ip, port), _)| finding(Cause::HealthPath, Some(&instance(ip, *port)), now));
        path.or_else(|| (self.check_streak > 0).then(|| finding(Cause::CheckUrl, None, now)))
    }

    /// True when the addresses without the content fail at half the rate of the chosen ones, or more.
    fn is_outage(&self, rollout: &Rollout, bad: &RolloutFinding) -> bool {
        let is_near = |time: Time, within| time.0.abs_diff(bad.time.0) < within;
        let is_other = |ip: &SmolStr| !rollout.chosen.contains_key(ip);
        let (n_failed, n_others) = match bad.cause {
            Cause::CheckUrl => return false,
            Cause::Silent
                if self
                    .member_lost
                    .is_some_and(|lost| is_near(lost, AFTER_MEMBER_LOSS)) =>
            {
                return true;
            }
            Cause::HealthPath => {
                let others = self.streaks.iter().filter(|((ip, _), _)| is_other(ip));
                (
                    others
                        .clone()
                        .filter(|(_, streak)| (1..=3 * FAILURES).contains(streak))
                        .count(),
                    others.count(),
                )
            }
            _ => (
                self.failures
                    .iter()
                    .filter(|(ip, sign)| is_other(ip) && is_near(sign.time, TOGETHER))
                    .count(),
                self.listened.keys().filter(|ip| is_other(ip)).count(),
            ),
        };
        let n_bad = self
            .failures
            .iter()
            .filter_map(|(ip, sign)| heeded(rollout, ip, Some(sign)))
            .count();
        n_failed > 0 && 2 * n_failed * rollout.n_watched() >= n_bad * n_others
    }

    /// The rollout with the ports at which the health path has passed only after their address was chosen.
    fn with_new_passes(&self, rollout: &Rollout) -> Option<Rollout> {
        let mut next = None;
        for ((ip, port), streak) in &self.streaks {
            if *streak == 0
                && rollout
                    .chosen
                    .get(ip)
                    .is_some_and(|chosen| !chosen.passed.contains(port))
            {
                next.get_or_insert_with(|| rollout.clone())
                    .chosen
                    .get_mut(ip)?
                    .passed
                    .insert(*port);
            }
        }
        next
    }

    /// The live view. An empty watch lists the chosen addresses without their states.
    pub fn progress(&mut self, rollout: &Rollout, now: Clocks) -> RolloutProgress {
        self.follow(rollout, now);
        let seen = |ip: &SmolStr| self.survey.as_ref()?.addresses.get(ip);
        let state = |ip: &SmolStr| {
            let mut streaks = self.streaks.range((ip.clone(), 0)..=(ip.clone(), u16::MAX));
            match seen(ip).filter(|address| address.listens) {
                _ if streaks.any(|(_, streak)| *streak > 0)
                    || heeded(rollout, ip, self.failures.get(ip)).is_some() =>
                {
                    AddressState::Failing
                }
                None => AddressState::Absent,
                Some(address) if address.is_behind => AddressState::Behind,
                Some(address) if address.has_signal(&rollout.plan) => AddressState::Healthy,
                Some(_) => AddressState::NoSignal,
            }
        };
        let mut all: Vec<_> = rollout
            .chosen
            .iter()
            .map(|(ip, chosen)| (self.survey.as_ref().map(|_| state(ip)), chosen.step, ip))
            .collect();
        all.sort_unstable();
        let shown = all
            .into_iter()
            .take(MAX_SHOWN)
            .map(|(state, step, ip)| RolloutAddress {
                ip: ip.to_string(),
                step,
                application: seen(ip)
                    .and_then(|address| address.application.as_deref())
                    .map(Into::into),
                state,
            });
        let waits_since = self.waits_since.filter(|_| rollout.state != State::Paused);
        RolloutProgress {
            hold: self
                .hold
                .as_ref()
                .map(|(hold, _)| hold.clone())
                .or_else(|| self.failing(rollout, now.wall)),
            time_left: waits_since.map(|since| {
                Span(
                    (since + rollout.plan.wait.0)
                        .saturating_sub(now.mono)
                        .next_multiple_of(1000),
                )
            }),
            fetched: rollout
                .chosen
                .keys()
                .filter_map(seen)
                .filter(|address| address.has_content())
                .count(),
            addresses: shown.collect(),
        }
    }
}

/// What keeps the wait from running. After the publication nothing does.
fn hold(rollout: &Rollout, survey: &Survey, now: Time) -> Option<RolloutFinding> {
    rollout.state.is_gray().then_some(())?;
    if let Some(member) = &survey.silent_member {
        return Some(finding(Cause::SilentMember, Some(member), now));
    }
    let mut watched = rollout.chosen.iter().filter(|(_, chosen)| !chosen.excused);
    watched.find_map(
        |(ip, _)| match survey.addresses.get(ip).filter(|address| address.listens) {
            None => Some(finding(Cause::Absent, Some(ip), now)),
            Some(address) => address.is_behind.then(|| finding(Cause::Behind, Some(ip), now)),
        },
    )
}

/// The sign, if its address had the content then and nobody has excused it.
fn heeded(rollout: &Rollout, ip: &str, sign: Option<&Sign>) -> Option<Sign> {
    let since = Time(rollout.chosen.get(ip)?.since).max(rollout.heeded_since);
    sign.copied().filter(|sign| sign.time >= since)
}

/// The earliest of the signs that count.
fn first(rollout: &Rollout, signs: &BTreeMap<SmolStr, Sign>) -> Option<RolloutFinding> {
    let counting = signs
        .iter()
        .filter_map(|(ip, sign)| Some((ip, heeded(rollout, ip, Some(sign))?)));
    let (ip, sign) = counting.min_by_key(|(_, sign)| sign.time)?;
    Some(finding(sign.cause, Some(&instance(ip, sign.port)), sign.time))
}
