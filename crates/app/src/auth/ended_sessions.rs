//! The sessions whose users have signed out, until they would have expired.
//!
//! The set only grows, apart from expiry, so members merge their copies in any order.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// Largest number of sessions in the set. Its JSON then has less than 1 MB.
const MAX_SESSIONS: usize = 10_000;

/// Names a session, and does not help to forge it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct EndedSession {
    /// A hash of whose session it is.
    account: u64,
    /// The last second in which its signature counts, since 1970.
    end: u64,
    /// A hash of its signed text. The id in that text will not do: a session shares it with the token that has begun it.
    digest: u64,
}

impl EndedSession {
    pub(super) fn new(account: &str, text: &str, end: u64) -> Self {
        let hash = |text| {
            Sha256::digest(text)
                .first_chunk()
                .copied()
                .map_or(0, u64::from_le_bytes)
        };
        EndedSession {
            account: hash(account),
            end,
            digest: hash(text),
        }
    }
}

/// The sessions, by account.
#[derive(Default)]
pub(super) struct EndedSessions(BTreeMap<u64, BTreeSet<EndedSession>>);

/// What [`EndedSessions::merge`] has done.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct MergeOutcome {
    pub(super) has_changed: bool,
    /// Number of sessions that found no room, and count again.
    pub(super) n_dropped: usize,
}

impl EndedSessions {
    pub(super) fn contains(&self, session: &EndedSession) -> bool {
        self.0
            .get(&session.account)
            .is_some_and(|all| all.contains(session))
    }

    pub(super) fn len(&self) -> usize {
        self.0.values().map(BTreeSet::len).sum()
    }

    pub(super) fn all(&self) -> impl Iterator<Item = EndedSession> {
        self.0.values().flatten().copied()
    }

    /// Equal at members that have the same sessions.
    pub(super) fn checksum(&self) -> u64 {
        self.all().fold(0, |sum, session| sum ^ session.digest)
    }

    /// Adds sessions, and forgets those that have expired before the second `now`.
    ///
    /// Without room, the account with the most sessions loses the one that expires first. So whoever signs in and out in a loop
    /// revives only sessions of their own.
    pub(super) fn merge(&mut self, sessions: &[EndedSession], now: u64) -> MergeOutcome {
        let before = self.checksum();
        for session in sessions {
            self.0.entry(session.account).or_default().insert(*session);
        }
        for of_account in self.0.values_mut() {
            of_account.retain(|session| session.end >= now);
        }
        let n_dropped = self.len().saturating_sub(MAX_SESSIONS);
        for _ in 0..n_dropped {
            let largest = self.0.values_mut().max_by_key(|all| all.len());
            largest.and_then(BTreeSet::pop_first);
        }
        self.0.retain(|_, all| !all.is_empty());
        MergeOutcome {
            has_changed: self.checksum() != before,
            n_dropped,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_stays_ended_up_to_its_last_second() {
        let (mut ended, session) = (EndedSessions::default(), EndedSession::new("ann", "one", 100));
        assert!(ended.merge(&[session], 50).has_changed);
        assert!(!ended.merge(&[session], 100).has_changed);
        assert!(ended.contains(&session) && !ended.contains(&EndedSession::new("ann", "two", 100)));
        assert!(ended.merge(&[session], 101).has_changed);
        assert_eq!(ended.len(), 0);
    }

    #[test]
    fn a_flood_of_one_account_revives_no_session_of_another() {
        let (mut ended, session) = (EndedSessions::default(), EndedSession::new("ann", "one", 10));
        ended.merge(&[session], 0);
        let flood = (0..MAX_SESSIONS as u64 + 4).map(|n| EndedSession::new("bob", &n.to_string(), 100 + n));
        let flood = Vec::from_iter(flood);
        assert_eq!(ended.merge(&flood, 0).n_dropped, 5);
        assert_eq!(ended.len(), MAX_SESSIONS);
        assert!(ended.contains(&session) && ended.contains(&flood[5]) && !ended.contains(&flood[4]));
    }
}
