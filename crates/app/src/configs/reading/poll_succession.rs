//! Finds the answered long polls whose clients have polled again elsewhere, as behind a load balancer.
//!
//! Polls do not name their client, so this goes by addresses and times. A member keeps only the last poll of a *series*, in
//! which each poll has promptly followed the one before it. All times are ages in milliseconds.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_node::configurations::{POLL_SERIES_GAP, PollAges};
use serde::{Deserialize, Serialize};

/// See [`PollAges`].
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Poll {
    began: u64,
    pub(super) answered: Option<u64>,
    /// True when it is not the first of its series.
    continued: bool,
    /// When the series of a continued poll began.
    #[serde(skip_serializing_if = "Option::is_none")]
    series: Option<u64>,
}

impl From<PollAges> for Poll {
    fn from(ages: PollAges) -> Self {
        Poll {
            began: ages.began.0,
            answered: ages.answered.map(|age| age.0),
            continued: ages.series_began.is_some(),
            series: ages.series_began.map(|age| age.0),
        }
    }
}

impl Poll {
    fn series_began(&self) -> Option<u64> {
        self.series.or((!self.continued).then_some(self.began))
    }
}

/// Removes the listeners whose clients have polled again. `poll_of` gives the address, the member and the poll of a listener
/// that polls. Members have measured their ages at most `skew` apart.
pub(super) fn remove_succeeded<T>(
    listeners: &mut Vec<T>,
    poll_of: impl Fn(&T) -> Option<(&str, &str, Poll)>,
    skew: u64,
) {
    let mut at_addresses = BTreeMap::<&str, Vec<(&str, Poll)>>::new();
    for (ip, member, poll) in listeners.iter().filter_map(&poll_of) {
        at_addresses.entry(ip).or_default().push((member, poll));
    }
    let mut verdicts: BTreeMap<_, _> = at_addresses
        .into_iter()
        .map(|(ip, polls)| (ip.to_owned(), are_succeeded(&polls, skew).into_iter()))
        .collect();
    listeners.retain(|listener| {
        let is_succeeded = poll_of(listener).and_then(|(ip, ..)| verdicts.get_mut(ip)?.next());
        is_succeeded != Some(true)
    });
}

/// For each of the polls from one address, given with their members: whether another one has taken its place.
fn are_succeeded(polls: &[(&str, Poll)], skew: u64) -> Vec<bool> {
    // Only a poll of a lower rank takes the place of another, so that one always stays.
    let rank = |index: usize| (polls[index].1.answered.is_some(), polls[index].1.began, index);
    let mut unmatched_series = BTreeSet::new();
    let mut newest_continued = BTreeMap::new();
    for (index, (member, poll)) in polls.iter().enumerate() {
        unmatched_series.extend(poll.series_began().map(|began| (began, index)));
        if poll.continued {
            let newest = newest_continued.entry(*member).or_insert((poll.began, index));
            *newest = (poll.began, index).min(*newest);
        }
    }
    let is_succeeded = |(index, (member, poll)): (usize, &(&str, Poll))| {
        let Some(answered) = poll.answered else {
            return false;
        };
        let latest = answered.saturating_add(skew);
        let follows = |(began, next): &(u64, usize)| {
            let is_same_member = polls[*next].0 == *member;
            let oldest = if is_same_member { answered } else { latest };
            *began <= oldest && rank(*next) < rank(index)
        };
        // A client may have sent a short poll here between two of a series elsewhere.
        let is_short = poll.began.saturating_sub(answered) <= POLL_SERIES_GAP.0;
        if is_short
            && newest_continued
                .iter()
                .any(|(other, next)| other != member && follows(next))
        {
            return true;
        }
        let next = unmatched_series
            .range(..=(latest, usize::MAX))
            .rev()
            .copied()
            .find(follows);
        next.is_some_and(|next| unmatched_series.remove(&next))
    };
    polls.iter().enumerate().map(is_succeeded).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBERS: [&str; 3] = ["a", "b", "c"];

    fn poll(began: u64, answered: Option<u64>, series: Option<u64>) -> Poll {
        Poll {
            began,
            answered,
            continued: series.is_some(),
            series,
        }
    }

    /// What the members keep of a client that has sent these polls, each with its member and its duration. The last one waits.
    fn kept(hops: &[(usize, u64)], delays: [u64; 3]) -> Vec<(&'static str, Poll)> {
        let mut at_members = BTreeMap::<usize, (u64, u64, Option<u64>)>::new();
        let mut now = 0;
        for (member, duration) in hops {
            now += 1;
            let former = at_members
                .get(member)
                .filter(|(_, answered, _)| now - answered <= POLL_SERIES_GAP.0);
            let series = former.map(|(began, _, series)| series.unwrap_or(*began));
            at_members.insert(*member, (now, now + duration, series));
            now += duration;
        }
        let as_told = |(member, (began, answered, series)): (usize, (u64, u64, Option<u64>))| {
            let age = |time| now + delays[member] - time;
            (
                MEMBERS[member],
                poll(
                    age(began),
                    (answered < now).then(|| age(answered)),
                    series.map(age),
                ),
            )
        };
        at_members.into_iter().map(as_told).collect()
    }

    #[test]
    fn a_client_is_one_listener_whichever_members_get_its_polls() {
        let choices =
            Vec::from_iter((0..3).flat_map(|member| [100, 3_000, 29_500].map(|time| (member, time))));
        for number in 0..choices.len().pow(5) {
            let hops =
                [0, 1, 2, 3, 4].map(|place| choices[number / choices.len().pow(place) % choices.len()]);
            for delays in [[0, 0, 0], [0, 20, 40], [40, 20, 0]] {
                let polls = kept(&hops, delays);
                let waiting = polls.iter().map(|(_, poll)| poll.answered.is_some());
                assert_eq!(
                    are_succeeded(&polls, 40),
                    Vec::from_iter(waiting),
                    "{hops:?} {delays:?}"
                );
            }
        }
    }

    #[test]
    fn a_client_that_polls_at_one_member_after_another_is_listed_once() {
        let mut listeners = vec![
            ("second", "10.0.0.1", "b", Some(poll(40, Some(11), None))),
            ("stuck", "10.0.0.2", "a", Some(poll(70, Some(41), None))),
            ("first", "10.0.0.1", "a", Some(poll(70, Some(41), None))),
            ("connected", "10.0.0.1", "a", None),
            ("third", "10.0.0.1", "c", Some(poll(10, None, None))),
            (
                "its neighbour",
                "10.0.0.2",
                "a",
                Some(poll(10, None, Some(90_000))),
            ),
        ];
        remove_succeeded(
            &mut listeners,
            |(_, ip, member, poll)| Some((ip, member, (*poll)?)),
            0,
        );
        let names = Vec::from_iter(listeners.into_iter().map(|(name, ..)| name));
        assert_eq!(names, ["stuck", "connected", "third", "its neighbour"]);
    }

    #[test]
    fn a_client_that_has_not_come_back_stays_beside_its_neighbour() {
        let stuck = ("a", poll(40_000, Some(20_000), None));
        let of_older_member = Poll {
            series: None,
            ..poll(100, None, Some(90_000))
        };
        for neighbour in [
            poll(100, None, Some(90_000)),
            poll(25_000, None, None),
            of_older_member,
        ] {
            assert_eq!(are_succeeded(&[stuck, ("b", neighbour)], 40), [false, false]);
        }
        let both = [stuck, stuck, ("b", poll(100, None, None))];
        assert_eq!(are_succeeded(&both, 40), [true, false, false]);
    }

    #[test]
    fn of_two_polls_within_the_skew_one_stays() {
        let quick = poll(100, Some(100), Some(110));
        assert_eq!(are_succeeded(&[("a", quick), ("b", quick)], 40), [false, true]);
    }
}
