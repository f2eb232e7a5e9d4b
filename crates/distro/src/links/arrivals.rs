//! When data of another member last arrived: over its own link, or through a relay.

use rollcall_core::{MemberId, Millis};

/// Time without a frame after which a member has a backlog: what it has written meanwhile. A digest comes each second.
const ABSENCE_TIMEOUT: Millis = Millis::secs(3);

/// Time in which the frames arrive that a link has held during a cut. Old digests are among them.
const RESEND_WINDOW: Millis = Millis(300);

/// The last arrivals of one member's data.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Arrivals {
    /// When the last frame of its own link came.
    direct: Option<Millis>,
    /// Silence before this time says nothing: the member did not answer probes, or this process stood still.
    expected: Option<Millis>,
    /// The last answer of a relay since that frame.
    relayed: Option<Relayed>,
    /// The member was away, and no digest has agreed since.
    is_returning: bool,
    /// When the last frame came before it was away.
    before_backlog: Option<Millis>,
    /// Frames that come before this time may have waited in the link.
    resent_until: Millis,
}

/// The answer of a member that has compared its rows with those of the silent one a moment ago.
#[derive(Clone, Copy, Debug)]
struct Relayed {
    by: MemberId,
    at: Millis,
    /// It holds the same rows of the silent member as this one.
    agrees: bool,
    /// No relay has answered before, since the member fell silent.
    is_first: bool,
}

impl Arrivals {
    /// Notes a frame of the member's own link. What relays say from now on may be older.
    pub(super) fn note_frame(&mut self, is_new_link: bool, now: Millis) {
        if !self.has_link_spoken(now, ABSENCE_TIMEOUT) {
            self.is_returning = true;
            self.before_backlog = self.direct;
            self.resent_until = if is_new_link { now } else { now + RESEND_WINDOW };
        }
        self.direct = Some(now);
        self.relayed = None;
    }

    /// Notes that a digest of the member has agreed. Returns true if that ends its backlog.
    pub(super) fn note_agreed(&mut self) -> bool {
        std::mem::take(&mut self.is_returning)
    }

    /// True while the member is away, or sends what it has written meanwhile.
    pub(crate) fn has_backlog(&self, now: Millis) -> bool {
        self.sends_backlog(now) || !self.has_link_spoken(now, ABSENCE_TIMEOUT)
    }

    /// True while the backlog of the member may tell something new: no relay has lately brought all that it has.
    pub(crate) fn is_backlog_awaited(&self, now: Millis) -> bool {
        self.has_backlog(now) && !self.has_relay_agreed(now, ABSENCE_TIMEOUT)
    }

    /// True while the member sends what it has written while it was away.
    pub(crate) fn sends_backlog(&self, now: Millis) -> bool {
        (self.is_returning && self.has_link_spoken(now, ABSENCE_TIMEOUT)) || now < self.resent_until
    }

    /// True when the member went away only after this time.
    pub(super) fn has_left_after(&self, time: Millis) -> bool {
        self.before_backlog > Some(time)
    }

    /// True when a frame of the member's own link came within this time.
    pub(super) fn has_link_spoken(&self, now: Millis, within: Millis) -> bool {
        self.direct.is_some_and(|direct| now.since(direct) <= within)
    }

    /// Notes the answer of a relay.
    pub(super) fn note_relayed(&mut self, by: MemberId, agrees: bool, now: Millis) {
        self.relayed = Some(Relayed {
            by,
            at: now,
            agrees,
            is_first: self.relayed.is_none(),
        });
    }

    /// Counts silence from now on, or from the first call unless `anew`.
    pub(crate) fn expect(&mut self, anew: bool, now: Millis) {
        self.expected = self.expected.filter(|_| !anew).or(Some(now));
    }

    /// For how long the member's own link has brought nothing although it should.
    pub(super) fn link_silence(&self, now: Millis) -> Millis {
        now.since(self.direct.max(self.expected).unwrap_or(now))
    }

    /// For how long nothing has come on any way although it should.
    pub(crate) fn silence(&self, now: Millis) -> Millis {
        now.since(self.last().max(self.expected).unwrap_or(now))
    }

    /// True when data came within this time, on any way.
    pub(crate) fn is_recent(&self, now: Millis, within: Millis) -> bool {
        self.last().is_some_and(|last| now.since(last) <= within)
    }

    /// The relay that has answered last, unless the member's own link has spoken since.
    pub(super) fn relay(&self) -> Option<MemberId> {
        self.relayed.map(|relayed| relayed.by)
    }

    /// True unless another relay has answered within this time.
    pub(super) fn may_relay(&self, relay: MemberId, now: Millis, within: Millis) -> bool {
        self.relayed
            .is_none_or(|last| last.by == relay || now.since(last.at) > within)
    }

    /// True when a relay has held the same rows within this time.
    pub(crate) fn has_relay_agreed(&self, now: Millis, within: Millis) -> bool {
        self.relayed
            .is_some_and(|relayed| relayed.agrees && now.since(relayed.at) <= within)
    }

    /// True when the first answer of a relay came within this time, and has shown that rows are missing or left over.
    pub(super) fn awaits_first_relayed(&self, now: Millis, within: Millis) -> bool {
        self.relayed
            .is_some_and(|relayed| relayed.is_first && !relayed.agrees && now.since(relayed.at) <= within)
    }

    fn last(&self) -> Option<Millis> {
        self.relayed.map(|relayed| relayed.at).or(self.direct)
    }
}
