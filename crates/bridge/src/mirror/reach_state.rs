//! Whether this member has lost Nacos, by its own probes and by what the other members say.

use rollcall_core::Millis;

/// Time for which the probes of a member fail before it has lost Nacos.
const LOST_AFTER: Millis = Millis::secs(15);
/// Time for which another member must have reached Nacos meanwhile. After an outage of Nacos, one member is always the first.
const HEAD_START: Millis = Millis::secs(8);

/// The way from this member to Nacos.
#[derive(Default)]
pub(super) struct ReachState {
    has_probed: bool,
    failing_since: Option<Millis>,
    /// Since when another member reaches Nacos while this one fails.
    outdone_since: Option<Millis>,
    has_lost: bool,
}

impl ReachState {
    /// Takes the result of a probe that has begun at this time.
    pub(super) fn probed(&mut self, is_reached: bool, began: Millis) {
        if is_reached {
            *self = ReachState::default();
        } else {
            self.failing_since.get_or_insert(began);
        }
        self.has_probed = true;
    }

    /// Takes what the others say, and returns [`ReachState::has_lost`].
    pub(super) fn compared(&mut self, another_reaches: bool, now: Millis) -> bool {
        self.outdone_since =
            (another_reaches && self.is_failing()).then(|| self.outdone_since.unwrap_or(now));
        let has_lasted = |since: Option<Millis>, time| since.is_some_and(|since| now.since(since) >= time);
        self.has_lost |=
            has_lasted(self.failing_since, LOST_AFTER) && has_lasted(self.outdone_since, HEAD_START);
        self.has_lost
    }

    pub(super) fn reaches(&self) -> bool {
        self.has_probed && !self.is_failing()
    }

    pub(super) fn is_failing(&self) -> bool {
        self.failing_since.is_some()
    }

    /// Stays true until a probe succeeds.
    pub(super) fn has_lost(&self) -> bool {
        self.has_lost
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first second in which a member that never reaches Nacos has lost it.
    fn lost_at(another_reaches: impl Fn(u64) -> bool) -> Option<u64> {
        let mut state = ReachState::default();
        (0..100).find(|second| {
            state.probed(false, Millis::secs(*second));
            state.compared(another_reaches(*second), Millis::secs(*second))
        })
    }

    #[test]
    fn a_member_has_lost_nacos_only_if_another_one_keeps_reaching_it() {
        assert_eq!(lost_at(|_| true), Some(15));
        assert_eq!(lost_at(|_| false), None);
        assert_eq!(
            lost_at(|second| second < 5),
            None,
            "all lose it, one after the other"
        );
        assert_eq!(
            lost_at(|second| second >= 60),
            Some(68),
            "Nacos returns for the others"
        );
    }

    #[test]
    fn one_good_probe_ends_the_loss() {
        let mut state = ReachState::default();
        state.probed(false, Millis(0));
        state.compared(true, Millis(0));
        assert!(state.compared(true, LOST_AFTER) && state.compared(false, LOST_AFTER));
        state.probed(true, LOST_AFTER);
        assert!(state.reaches() && !state.compared(true, LOST_AFTER));
    }
}
