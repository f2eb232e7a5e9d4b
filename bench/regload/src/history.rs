// SPDX-License-Identifier: Apache-2.0
//! The lists that one subscription got. They are judged after the load, so that receiving them costs little.

use crate::wire;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

/// Servers may hold changes back from a younger subscription.
pub const SETTLED: Duration = Duration::from_millis(1500);

#[derive(Clone, Copy)]
pub struct Removal {
    pub ip: Ipv4Addr,
    /// When the deregistration was sent.
    pub at: Instant,
}

struct List {
    at: Instant,
    /// Sorted.
    ips: Vec<Ipv4Addr>,
}

#[derive(Default)]
pub struct History {
    lists: Vec<List>,
}

impl History {
    pub fn add_push(&mut self, body: &[u8], at: Instant) {
        let mut ips: Vec<_> = wire::host_ips(body).collect();
        ips.sort_unstable();
        self.lists.push(List { at, ips });
    }

    /// The response has its own stream, so a newer push may overtake it.
    pub fn add_response(&mut self, body: &[u8], at: Instant) {
        if self.lists.is_empty() {
            self.add_push(body, at);
        }
    }

    pub fn ends_with(&self, sorted: impl Iterator<Item = Ipv4Addr>) -> bool {
        self.lists
            .last()
            .is_some_and(|list| list.ips.iter().copied().eq(sorted))
    }

    /// The time until the instance was gone for good, or until the subscription's `end`.
    /// `None` unless a settled subscription listed it after its removal.
    pub fn delay(&self, removal: Removal, end: Instant) -> Option<Duration> {
        if removal.at < self.lists.first()?.at + SETTLED {
            return None;
        }
        let last_with_it = self
            .lists
            .iter()
            .rposition(|list| list.ips.binary_search(&removal.ip).is_ok())?;
        let gone = self.lists.get(last_with_it + 1).map_or(end, |list| list.at);
        gone.checked_duration_since(removal.at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
    const SECOND: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);
    const BOTH: &str = r#"[{"ip":"10.0.0.2"},{"ip":"10.0.0.1"}]"#;
    const ONLY_SECOND: &str = r#"[{"ip":"10.0.0.2"}]"#;

    /// Times are in ms. The subscription ends at 9,000.
    fn delay_of_first(removed: u64, lists: &[(u64, &str)]) -> Option<u128> {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let mut history = History::default();
        for (ms, body) in lists {
            history.add_push(body.as_bytes(), at(*ms));
        }
        let removal = Removal {
            ip: FIRST,
            at: at(removed),
        };
        history.delay(removal, at(9000)).map(|delay| delay.as_millis())
    }

    #[test]
    fn a_delay_lasts_until_the_instance_is_gone_for_good() {
        let lists = [(0, BOTH), (2100, ONLY_SECOND), (2200, BOTH), (2700, ONLY_SECOND)];
        assert_eq!(delay_of_first(2000, &lists[..2]), Some(100));
        assert_eq!(delay_of_first(2000, &lists[..3]), Some(7000));
        assert_eq!(delay_of_first(2000, &lists), Some(700));
    }

    #[test]
    fn young_ended_and_unconcerned_subscriptions_have_no_delay() {
        assert_eq!(delay_of_first(1499, &[(0, BOTH), (2000, ONLY_SECOND)]), None);
        assert_eq!(delay_of_first(9001, &[(0, BOTH)]), None);
        assert_eq!(delay_of_first(2000, &[(0, ONLY_SECOND)]), None);
    }

    #[test]
    fn the_last_push_must_have_exactly_the_right_addresses() {
        let mut history = History::default();
        history.add_push(ONLY_SECOND.as_bytes(), Instant::now());
        history.add_response(BOTH.as_bytes(), Instant::now());
        assert!(history.ends_with([SECOND].into_iter()));
        assert!(!history.ends_with([FIRST].into_iter()));
        assert!(!history.ends_with([FIRST, SECOND].into_iter()));
        history.add_push(ONLY_SECOND.repeat(2).as_bytes(), Instant::now());
        assert!(!history.ends_with([SECOND].into_iter()));
    }
}
