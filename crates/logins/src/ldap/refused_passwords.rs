//! Remembers the wrong passwords of users, so that an application that repeats one does not lock its account in the directory.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use ldap3::LdapResult;
use quick_cache::sync::Cache;
use tokio::time::Instant;

use super::responses::Entry;

/// When the password was set: in Active Directory, and with the password policy of OpenLDAP.
const SET_AT: [&str; 2] = ["pwdLastSet", "pwdChangedTime"];
/// That policy notes wrong passwords here, and so changes [`MODIFIED_AT`] with each.
const FAILED_AT: &str = "pwdFailureTime";
/// While that policy locks an account, its right password is refused like a wrong one.
const LOCKED_AT: &str = "pwdAccountLockedTime";
const MODIFIED_AT: &str = "modifyTimestamp";
/// All attributes that this module reads.
pub(super) const ATTRIBUTES: [&str; 5] = [SET_AT[0], SET_AT[1], FAILED_AT, LOCKED_AT, MODIFIED_AT];

/// Number of passwords that a node remembers.
const REMEMBERED: usize = 16_384;
const INVALID_CREDENTIALS: u32 = 49;
/// For how long a password is held back that is surely wrong. Domains forget failures only after a time without any, and all
/// nodes add to one count.
const SURE_HOLD: Duration = Duration::from_hours(24);
/// The same for one that may become right without a sign, after its second refusal.
pub(super) const UNSURE_HOLD: Duration = Duration::from_hours(1);

/// What a refused bind says about its password.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum PasswordVerdict {
    /// It is wrong.
    Wrong,
    /// It is wrong, or the account cannot be used.
    MaybeWrong,
    /// Nothing.
    Unknown,
}

impl PasswordVerdict {
    /// Active Directory names the cause, such as `data 775` for a locked account.
    pub(super) fn of(result: &LdapResult) -> Self {
        match result.text.split_once(", data ") {
            _ if result.rc != INVALID_CREDENTIALS => PasswordVerdict::Unknown,
            Some((_, cause)) if cause.starts_with("52e") => PasswordVerdict::Wrong,
            Some(_) => PasswordVerdict::Unknown,
            None => PasswordVerdict::MaybeWrong,
        }
    }
}

/// What an entry shows about its password.
#[derive(Clone, Default, Debug)]
pub(super) struct PasswordState {
    set_at: String,
    modified_at: String,
    /// A new password would change `set_at`.
    shows_changes: bool,
    is_locked: bool,
}

impl PasswordState {
    pub(super) fn of(entry: &Entry) -> Self {
        let set_at: String = SET_AT.iter().flat_map(|name| entry.values(name)).collect();
        PasswordState {
            shows_changes: !set_at.is_empty() || entry.has(FAILED_AT),
            set_at,
            modified_at: entry.values(MODIFIED_AT).collect(),
            is_locked: entry.has(LOCKED_AT),
        }
    }

    fn is_still(&self, before: &PasswordState) -> bool {
        self.set_at == before.set_at && (self.shows_changes || self.modified_at == before.modified_at)
    }
}

#[derive(Clone)]
struct Refusal {
    state: PasswordState,
    time: Instant,
    is_repeated: bool,
}

/// The refusals, by a keyed hash of DN and password.
pub(super) struct RefusedPasswords(RandomState, Cache<u64, Refusal>);

impl RefusedPasswords {
    pub(super) fn new() -> Self {
        RefusedPasswords(RandomState::new(), Cache::new(REMEMBERED))
    }

    fn last(&self, login: (&str, &str), state: &PasswordState) -> Option<Refusal> {
        let refusal = self.1.get(&self.0.hash_one(login))?;
        state.is_still(&refusal.state).then_some(refusal)
    }

    /// True while this DN and password must not be sent.
    pub(super) fn is_held(&self, login: (&str, &str), state: &PasswordState) -> bool {
        self.last(login, state)
            .is_some_and(|last| match state.shows_changes {
                true => last.time.elapsed() < SURE_HOLD,
                false => last.is_repeated && last.time.elapsed() < UNSURE_HOLD,
            })
    }

    /// Notes what a bind has shown. `state` is from before it.
    pub(super) fn note(&self, login: (&str, &str), state: PasswordState, verdict: PasswordVerdict) {
        let key = self.0.hash_one(login);
        if verdict == PasswordVerdict::Unknown || state.is_locked {
            self.1.remove(&key);
            return;
        }
        let refusal = Refusal {
            is_repeated: self.last(login, &state).is_some(),
            state,
            time: Instant::now(),
        };
        self.1.insert(key, refusal);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DN: &str = "cn=ann";
    const PASSWORD: &str = "old";

    fn state(set_at: &str, modified_at: &str) -> PasswordState {
        PasswordState {
            set_at: set_at.into(),
            modified_at: modified_at.into(),
            shows_changes: !set_at.is_empty(),
            is_locked: false,
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_wrong_password_is_held_for_a_day_or_until_the_password_is_set() {
        let refused = RefusedPasswords::new();
        refused.note((DN, PASSWORD), state("1", "1"), PasswordVerdict::Wrong);
        assert!(!refused.is_held((DN, PASSWORD), &state("2", "2")));
        assert!(!refused.is_held(("cn=ann", "new"), &state("1", "1")));
        tokio::time::advance(SURE_HOLD - UNSURE_HOLD).await;
        assert!(refused.is_held((DN, PASSWORD), &state("1", "2")));
        tokio::time::advance(UNSURE_HOLD).await;
        assert!(!refused.is_held((DN, PASSWORD), &state("1", "1")));
    }

    #[tokio::test(start_paused = true)]
    async fn without_the_time_of_the_password_it_takes_two_refusals_and_lasts_an_hour() {
        let refused = RefusedPasswords::new();
        for is_held in [false, true] {
            refused.note((DN, PASSWORD), state("", "1"), PasswordVerdict::MaybeWrong);
            assert_eq!(refused.is_held((DN, PASSWORD), &state("", "1")), is_held);
        }
        assert!(!refused.is_held((DN, PASSWORD), &state("", "2")));
        tokio::time::advance(UNSURE_HOLD).await;
        assert!(!refused.is_held((DN, PASSWORD), &state("", "1")));
    }

    #[test]
    fn the_refusal_of_a_locked_account_holds_nothing_back() {
        let locked = PasswordState {
            is_locked: true,
            ..state("1", "1")
        };
        let refused = RefusedPasswords::new();
        refused.note((DN, PASSWORD), locked, PasswordVerdict::MaybeWrong);
        assert!(!refused.is_held((DN, PASSWORD), &state("1", "1")));
    }
}
