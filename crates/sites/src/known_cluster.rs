//! Which cluster a reader believes. A URL may lead to a reinstalled node, but the whole site may also have been rebuilt.

use rollcall_core::Millis;

/// Time for which only other clusters must respond, before one of them is believed.
const SWITCH_AFTER: Millis = Millis::secs(15);

/// The cluster of the held lists.
#[derive(Default, Debug)]
pub(crate) struct KnownCluster {
    /// `None` believes every cluster.
    id: Option<String>,
    /// The first response of another cluster since the last of the known one.
    challenge: Option<Challenge>,
}

#[derive(Clone, Copy, Debug)]
struct Challenge {
    since: Millis,
    round: u64,
}

impl KnownCluster {
    pub(crate) fn new(id: Option<String>) -> Self {
        KnownCluster { id, challenge: None }
    }

    pub(crate) fn id(&self) -> Option<&str> {
        self.id.as_deref()
    }

    /// Notes a response, and says whether its lists count. `round` rises whenever all URLs have failed.
    pub(crate) fn admits(&mut self, id: Option<&str>, round: u64, now: Millis) -> bool {
        if self.id.is_none() || self.id() == id {
            self.challenge = None;
            return true;
        }
        let challenge = self.challenge.get_or_insert(Challenge { since: now, round });
        round > challenge.round && now.since(challenge.since) >= SWITCH_AFTER
    }
}
