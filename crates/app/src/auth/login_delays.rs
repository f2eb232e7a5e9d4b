//! Protects against brute force: delays the next login after wrong passwords.
//!
//! No delay depends on the user alone, so a caller cannot lock a user out at other addresses. A caller who tries many users
//! delays only those that have never logged in from the caller's address.

use std::net::IpAddr;

use quick_cache::sync::Cache;
use rollcall_core::Millis;
use smol_str::SmolStr;

/// Wrong passwords without a delay, for one user at one address.
const FREE_TRIES_PER_USER: u32 = 4;
/// Longest delay for one user at one address.
const MAX_USER_DELAY: Millis = Millis::secs(60);
/// Wrong passwords without a delay, for all users at one address.
const FREE_TRIES_PER_ADDRESS: u32 = 20;
/// Longest delay for all users at one address.
const MAX_ADDRESS_DELAY: Millis = Millis::secs(5);
/// The first delay. Each further wrong password doubles the delay.
const FIRST: Millis = Millis(500);
/// Time without a wrong password after which the count begins again.
const FORGET: Millis = Millis::secs(15 * 60);
/// Largest number of remembered users and addresses.
const REMEMBERED: usize = 16_384;

#[derive(Clone, Copy, Default)]
struct Tries {
    n_wrong: u32,
    last_wrong: Millis,
    has_logged_in: bool,
}

impl Tries {
    fn is_delayed(self, n_free: u32, longest: Millis, now: Millis) -> bool {
        let n_more = self.n_wrong.checked_sub(n_free + 1);
        n_more.is_some_and(|n_more| now < self.last_wrong + Millis(FIRST.0 << n_more.min(16)).min(longest))
    }
}

/// The recent logins at this node. Calls about one address must come one after the other.
pub(super) struct LoginDelays(Cache<(IpAddr, Option<SmolStr>), Tries>);

impl LoginDelays {
    pub(super) fn new() -> Self {
        LoginDelays(Cache::new(REMEMBERED))
    }

    /// True while no password of this user from this address is checked.
    pub(super) fn is_delayed(&self, user: &str, from: IpAddr, now: Millis) -> bool {
        let tries = |user| self.0.get(&(from, user)).unwrap_or_default();
        let of_user = tries(Some(user.into()));
        of_user.is_delayed(FREE_TRIES_PER_USER, MAX_USER_DELAY, now)
            || (!of_user.has_logged_in
                && tries(None).is_delayed(FREE_TRIES_PER_ADDRESS, MAX_ADDRESS_DELAY, now))
    }

    /// Notes a right password. The count stays, because the caller who guesses may be a neighbour at the same address.
    pub(super) fn right(&self, user: &str, from: IpAddr) {
        self.change((from, Some(user.into())), |tries| tries.has_logged_in = true);
    }

    /// Notes a wrong password.
    pub(super) fn wrong(&self, user: &str, from: IpAddr, now: Millis) {
        for user in [Some(user.into()), None] {
            self.change((from, user), |tries| {
                let is_old = now.since(tries.last_wrong) > FORGET;
                tries.n_wrong = if is_old {
                    1
                } else {
                    tries.n_wrong.saturating_add(1)
                };
                tries.last_wrong = now;
            });
        }
    }

    fn change(&self, key: (IpAddr, Option<SmolStr>), change: impl FnOnce(&mut Tries)) {
        let mut tries = self.0.get(&key).unwrap_or_default();
        change(&mut tries);
        self.0.insert(key, tries);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_grow_and_concern_only_the_address_that_guesses() {
        let (delays, here, there) = (LoginDelays::new(), [10, 0, 0, 1].into(), [10, 0, 0, 2].into());
        for millis in [
            0, 0, 0, 0, 500, 1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000,
        ] {
            delays.wrong("a", here, Millis(1));
            assert_eq!(delays.is_delayed("a", here, Millis(millis)), millis > 0);
            assert!(!delays.is_delayed("a", here, Millis(millis + 1)));
        }
        assert!(!delays.is_delayed("a", there, Millis(1)) && !delays.is_delayed("b", here, Millis(1)));
        delays.right("b", here);
        (0..8).for_each(|number| delays.wrong(&format!("u{number}"), here, Millis(1)));
        assert!(delays.is_delayed("c", here, Millis(1)) && !delays.is_delayed("b", here, Millis(1)));
        let later = FORGET + Millis(2);
        delays.wrong("a", here, later);
        assert!(!delays.is_delayed("a", here, later));
    }
}
