//! Version of a list that one subscriber has, and the time of its next push.

use std::num::{NonZeroU32, NonZeroU64};

use rollcall_core::{Micros, Millis, Now};

/// Time for which a new subscription gets no push that differs from its response.
///
/// Official clients handle responses and pushes in different threads, and call listeners only when their cache changes. So an
/// early push is overwritten by the response, or passes before the listener is added. They rely on the push delay of Nacos,
/// 500 ms. Tests of applications often sleep for a second.
const FIRST_CHANGE_DELAY: Millis = Millis(750);
/// Pause after a failed push. Doubles with each further failure, up to [`MAX_BACKOFF`].
const MIN_BACKOFF: Millis = Millis(1_000);
/// Longest pause after a failed push.
const MAX_BACKOFF: Millis = Millis(30_000);

/// Progress of a subscriber with the list of a service.
#[derive(Debug)]
pub(super) struct Progress {
    /// Version of the last list sent to the subscriber. `None` when the last push failed, or a change was held back.
    version: Option<u64>,
    /// Time of the oldest change that was not sent to the subscriber.
    behind_since: Option<Micros>,
    /// The subscriber must get one push, even if it has the current version.
    is_first_due: bool,
    failures: u32,
    not_before: Millis,
    /// End of the [`FIRST_CHANGE_DELAY`]; 0 until a response has had a list.
    settled_at: Millis,
    /// Time of the last push, as in [`Now::fine`].
    sent_at: Option<NonZeroU64>,
    /// Microseconds until the last push was acknowledged.
    acked_after: Option<NonZeroU32>,
}

/// Whether a subscriber has the current list.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PushState {
    /// It has.
    Current,
    /// The list has changed, and is not sent yet.
    Waiting,
    /// A list is sent, and not acknowledged yet.
    Sent,
    /// The last push that has ended was refused, or not acknowledged in time.
    Failing,
}

/// The last push to a subscriber.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LastPush {
    /// Whether the subscriber has the current list.
    pub state: PushState,
    /// Wall time of the push; `None` before the first one.
    pub sent_at: Option<Millis>,
    /// Time until it was acknowledged, if it was.
    pub acked_after: Option<Micros>,
    /// Number of failed pushes since the last acknowledged one.
    pub failures: u32,
}

/// Time of the next push to a subscriber.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Due {
    /// No push: the subscriber has the current list.
    No,
    /// At this time, because the last push failed or the subscription is new.
    At(Millis),
    /// At once.
    Now,
}

impl Progress {
    /// Progress of a new subscriber, which gets one push in any case.
    pub(super) fn new() -> Self {
        Progress {
            version: None,
            settled_at: Millis(0),
            behind_since: None,
            is_first_due: true,
            failures: 0,
            not_before: Millis(0),
            sent_at: None,
            acked_after: None,
        }
    }

    /// Compares the version of the subscriber with the current version. `changed` is the time of the oldest new
    /// change.
    pub(super) fn look(&mut self, version: u64, changed: Option<Micros>, now: Millis) -> Due {
        let has_version = self.has(version);
        self.behind_since = match has_version {
            true => None,
            false => self.behind_since.or(changed),
        };
        if has_version && !self.is_first_due {
            Due::No
        } else if let Some(end) = self.hold_back(version, now) {
            Due::At(end)
        } else if now < self.not_before {
            Due::At(self.not_before)
        } else {
            Due::Now
        }
    }

    /// Notes that a version was sent. Returns the time of the oldest change in this push.
    pub(super) fn sent(&mut self, version: u64, now: Now) -> Option<Micros> {
        (self.sent_at, self.acked_after) = (NonZeroU64::new(now.fine.0.max(1)), None);
        self.version = Some(version);
        self.is_first_due = false;
        // The hold is intended, so it does not count as latency.
        let settled_at = Micros(self.settled_at.0.saturating_mul(1_000));
        self.behind_since.take().map(|since| since.max(settled_at))
    }

    /// Notes the version in a response. The first one begins the hold. Returns the time of a push that this makes necessary.
    pub(super) fn responded(&mut self, version: u64, now: Millis) -> Option<Millis> {
        if self.settled_at == Millis(0) {
            self.version.get_or_insert(version);
            self.settled_at = now + FIRST_CHANGE_DELAY;
        }
        self.hold_back(version, now)
    }

    /// Returns the end of the hold if `version` must wait for it. A push is then due even if the former version comes back, as
    /// it does after a fallback: the response to a repeated request may have given the client this one.
    fn hold_back(&mut self, version: u64, now: Millis) -> Option<Millis> {
        (now < self.settled_at && !self.has(version)).then(|| {
            self.version = None;
            self.settled_at
        })
    }

    /// Notes that the last push arrived.
    pub(super) fn arrived(&mut self, now: Now) {
        self.failures = 0;
        let micros = self.age(now).map(|age| u32::try_from(age).unwrap_or(u32::MAX));
        self.acked_after = micros.and_then(|micros| NonZeroU32::new(micros.max(1)));
    }

    /// Notes that the last push was not acknowledged, and is not repeated.
    pub(super) fn given_up(&mut self) {
        self.failures = self.failures.saturating_add(1);
    }

    /// The last push. `version` is that of the current list.
    pub(super) fn last_push(&self, version: u64, is_unacked: bool, now: Now) -> LastPush {
        LastPush {
            state: match (self.failures, is_unacked, self.has(version)) {
                (1.., _, _) => PushState::Failing,
                (0, true, _) => PushState::Sent,
                (0, false, true) => PushState::Current,
                (0, false, false) => PushState::Waiting,
            },
            sent_at: self.age(now).map(|age| now.wall - Millis(age / 1_000)),
            acked_after: self.acked_after.map(|micros| Micros(micros.get().into())),
            failures: self.failures,
        }
    }

    /// True until the push that each new subscription gets is sent.
    pub(super) fn is_first_due(&self) -> bool {
        self.is_first_due
    }

    /// True when the last push that has ended has failed.
    pub(super) fn is_failing(&self) -> bool {
        self.failures > 0
    }

    /// Microseconds since the last push.
    fn age(&self, now: Now) -> Option<u64> {
        self.sent_at.map(|sent| now.fine.0.saturating_sub(sent.get()))
    }

    /// True when the subscriber has this version of the list.
    pub(super) fn has(&self, version: u64) -> bool {
        self.version == Some(version)
    }

    /// Notes that the last push failed. `changed` is the time of its oldest change. Returns the time of the next try.
    pub(super) fn failed(&mut self, changed: Option<Micros>, now: Millis) -> Millis {
        let pause = MIN_BACKOFF.0 << self.failures.min(10);
        self.failures += 1;
        self.version = None;
        self.behind_since = changed.or(self.behind_since);
        self.not_before = now + Millis(pause).min(MAX_BACKOFF);
        self.not_before
    }
}
