//! Beats that wait on one link.
//!
//! Nobody acknowledges a beat. So the beats that may have been lost with a broken link are told again on the next one.
//! This is harmless: a silent row counts as silent a moment later. That moment counts from the first telling, or a link that
//! breaks again and again would keep a dead instance alive.

use std::collections::{BTreeMap, VecDeque};

use rollcall_core::{MemberId, Millis, RowKey, ServiceKey};

use crate::batches::Batch;
use crate::message::{Frame, WireRow, WireService};

/// Rows that may wait, and as many again that were told a moment ago.
const MAX_BEATS: usize = 100_000;
/// Bytes of rows that may wait.
const MAX_BYTES: usize = 16 << 20;
/// How long beats are collected before they are told.
pub(super) const BATCH_INTERVAL: Millis = Millis(100);
/// Time during which beats that were told may still be lost with the link.
const IN_FLIGHT_WINDOW: Millis = Millis::secs(2);

/// The service of a row, and its owner if that is another member than the peer.
type Target = (Option<MemberId>, ServiceKey);

/// The rows of one service. A beat that is told again has the time when it was first told.
type Beats = BTreeMap<RowKey, Option<Millis>>;

/// The beats of one link. Without a link they wait for the next one.
#[derive(Debug, Default)]
pub(crate) struct BeatQueue {
    rows: BTreeMap<Target, Beats>,
    n_rows: usize,
    n_bytes: usize,
    /// When the first beat came.
    since: Option<Millis>,
    /// Beats that were told a moment ago, each with that time.
    told: VecDeque<(Millis, Target, Beats)>,
    n_told: usize,
}

impl BeatQueue {
    /// Rows that wait.
    pub(crate) fn len(&self) -> usize {
        self.n_rows
    }

    /// When the next beats are due.
    pub(crate) fn due(&self) -> Option<Millis> {
        self.since.map(|since| since + BATCH_INTERVAL)
    }

    /// Adds the beat of a row. False when too many wait.
    pub(crate) fn add(&mut self, target: Target, row: RowKey, now: Millis) -> bool {
        self.enqueue(target, row, None, now)
    }

    fn enqueue(&mut self, target: Target, row: RowKey, first_told: Option<Millis>, now: Millis) -> bool {
        if self.n_rows >= MAX_BEATS || self.n_bytes >= MAX_BYTES {
            return false;
        }
        self.since.get_or_insert(now);
        let n_bytes = row.size();
        let waiting = self
            .rows
            .entry(target)
            .or_default()
            .entry(row)
            .or_insert_with(|| {
                self.n_rows += 1;
                self.n_bytes += n_bytes;
                first_told
            });
        // The newer beat counts.
        *waiting = waiting.zip(first_told).map(|(one, other)| one.max(other));
        true
    }

    /// The next beats for one owner, if they are due.
    pub(crate) fn next(&mut self, now: Millis) -> Option<Frame> {
        if self.due().is_none_or(|due| now < due) {
            return None;
        }
        let owner = self.rows.first_key_value().and_then(|((owner, _), _)| *owner);
        let mut rows: Vec<(WireService, Vec<WireRow>)> = Vec::new();
        let mut batch = Batch::default();
        while let Some(mut entry) = self.rows.first_entry()
            && entry.key().0 == owner
        {
            let n_service = entry.key().1.size();
            let mut keys = Beats::new();
            while let Some((key, _)) = entry.get().first_key_value()
                && batch.add(key.size() + if keys.is_empty() { n_service } else { 0 })
            {
                self.n_bytes -= key.size();
                keys.extend(entry.get_mut().pop_first());
            }
            if keys.is_empty() {
                break;
            }
            let target = match entry.get().is_empty() {
                true => entry.remove_entry().0,
                false => entry.key().clone(),
            };
            self.n_rows -= keys.len();
            self.n_told += keys.len();
            rows.push(((&target.1).into(), keys.keys().map(Into::into).collect()));
            self.told.push_back((now, target, keys));
        }
        self.forget_told(now);
        if self.rows.is_empty() {
            self.since = None;
        }
        let owner = owner.map(|owner| owner.0);
        Some(Frame::Beats { owner, rows })
    }

    /// The link has ended: beats that may be lost with it wait again.
    pub(crate) fn tell_again(&mut self, now: Millis) {
        self.forget_told(now);
        self.n_told = 0;
        for (told, target, keys) in std::mem::take(&mut self.told) {
            for (row, first_told) in keys {
                let first_told = first_told.unwrap_or(told);
                if now.since(first_told) <= IN_FLIGHT_WINDOW {
                    self.enqueue(target.clone(), row, Some(first_told), now);
                }
            }
        }
    }

    /// Forgets beats that have arrived by now, and the oldest when there are too many.
    fn forget_told(&mut self, now: Millis) {
        let is_over =
            |told: &(Millis, Target, Beats), n: usize| now.since(told.0) > IN_FLIGHT_WINDOW || n > MAX_BEATS;
        while self.told.front().is_some_and(|told| is_over(told, self.n_told))
            && let Some((.., keys)) = self.told.pop_front()
        {
            self.n_told -= keys.len();
        }
    }
}

#[cfg(test)]
mod tests {
    use rollcall_core::Instance;

    use super::*;

    fn target(name: &str) -> Target {
        (None, ServiceKey::new("public", "G", name))
    }

    fn row(port: u16) -> RowKey {
        Instance::at("10.1.0.1", port).row_key()
    }

    fn ports(frame: Option<Frame>) -> Vec<u16> {
        let Some(Frame::Beats { owner: None, rows }) = frame else {
            return Vec::new();
        };
        rows.into_iter()
            .flat_map(|(_, rows)| rows)
            .map(|row| row.port)
            .collect()
    }

    #[test]
    fn what_a_link_may_have_lost_is_told_on_the_next_and_nothing_older() {
        let mut queue = BeatQueue::default();
        queue.add(target("s"), row(1), Millis(1_000));
        assert_eq!(ports(queue.next(Millis(1_050))), [], "others may follow");
        assert_eq!(ports(queue.next(Millis(1_100))), [1]);
        queue.add(target("s"), row(2), Millis(2_500));
        queue.add(target("t"), row(3), Millis(2_500));
        assert_eq!(ports(queue.next(Millis(2_600))), [2, 3]);
        queue.add(target("s"), row(4), Millis(3_200));
        queue.tell_again(Millis(3_200));
        assert_eq!(queue.len(), 3);
        assert_eq!(ports(queue.next(Millis(3_300))), [2, 4, 3]);
        queue.tell_again(Millis(9_000));
        assert_eq!((queue.len(), queue.due()), (0, None));
    }

    #[test]
    fn a_link_that_keeps_breaking_repeats_only_recent_beats() {
        let mut queue = BeatQueue::default();
        queue.add(target("s"), row(1), Millis(0));
        queue.add(target("s"), row(2), Millis(0));
        assert_eq!(ports(queue.next(Millis(100))), [1, 2]);
        queue.add(target("s"), row(2), Millis(1_500));
        for (broken, told) in [(1_500, vec![1, 2]), (3_000, vec![2]), (4_500, vec![])] {
            queue.tell_again(Millis(broken));
            assert_eq!(ports(queue.next(Millis(broken + 100))), told);
        }
    }

    #[test]
    fn so_many_wait_at_most() {
        let mut queue = BeatQueue::default();
        for n in 0..MAX_BEATS {
            let name = format!("s{}", n / 10_000);
            assert!(queue.add(target(&name), row((n % 10_000) as u16), Millis(0)));
        }
        assert!(!queue.add(target("more"), row(1), Millis(0)));
        while queue.next(Millis(100)).is_some() {}
        assert!(queue.add(target("more"), row(1), Millis(100)));
        while queue.next(Millis(200)).is_some() {}
        queue.tell_again(Millis(200));
        assert!(
            (MAX_BEATS - 512..=MAX_BEATS).contains(&queue.len()),
            "one frame of the oldest was forgotten"
        );
        while queue.next(Millis(300)).is_some() {}
        assert_eq!((queue.len(), queue.n_bytes), (0, 0));
    }

    #[test]
    fn the_rows_of_one_service_are_told_in_several_frames() {
        let mut queue = BeatQueue::default();
        for port in 0..2_000 {
            let mut row = row(port);
            row.ip = "x".repeat(1_000).into();
            queue.add(target("s"), row, Millis(0));
        }
        let mut told = Vec::new();
        while let Some(frame) = queue.next(Millis(100)) {
            told.push(ports(Some(frame)).len());
        }
        assert!(told.iter().all(|n| (1..=256).contains(n)), "{told:?}");
        assert_eq!(told.iter().sum::<usize>(), 2_000);
    }
}
