//! The last 24 hours of this node, by minute, and their sum over all members.

use std::collections::VecDeque;

use parking_lot::Mutex;
use rollcall_api_types::Time;
use rollcall_api_types::naming::{OverviewSeries, SeriesLine, SeriesName};
use rollcall_core::Millis;
use serde::{Deserialize, Serialize};

/// Number of minutes that a node keeps.
pub(crate) const MINUTES: u16 = 24 * 60;

const MINUTE: u64 = 60_000;

/// How the values of a series add up.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// Each member knows the whole. The last sample of a minute counts.
    Shared,
    /// Each member knows its share. The last sample of a minute counts.
    Own,
    /// Each member counts its events.
    Counter,
}

/// Members send values in this order, so add new series at the end.
const SERIES: [(SeriesName, Kind); 13] = [
    (SeriesName::Services, Kind::Shared),
    (SeriesName::Instances, Kind::Shared),
    (SeriesName::UnhealthyInstances, Kind::Shared),
    (SeriesName::HiddenInstances, Kind::Shared),
    (SeriesName::Configurations, Kind::Shared),
    (SeriesName::NodesUp, Kind::Shared),
    (SeriesName::Connections, Kind::Own),
    (SeriesName::Subscriptions, Kind::Own),
    (SeriesName::Listeners, Kind::Own),
    (SeriesName::Pushes, Kind::Counter),
    (SeriesName::FailedPushes, Kind::Counter),
    (SeriesName::StoreWrites, Kind::Counter),
    (SeriesName::MemoryMib, Kind::Own),
];

/// The values of one minute, which counts from 1970.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Minute(u64, Vec<u32>);

/// The last 24 hours of this node.
#[derive(Debug, Default)]
pub struct Series(Mutex<Samples>);

#[derive(Debug, Default)]
struct Samples {
    minutes: VecDeque<Minute>,
    /// What the last sample has read, for the differences of counters.
    last: [u64; SERIES.len()],
}

impl Series {
    /// Takes a sample. For a counter, `read` returns its total since the start.
    pub(super) fn sample(&self, wall: Millis, read: impl Fn(SeriesName) -> u64) {
        let (minute, values) = (wall.0 / MINUTE, SERIES.map(|(name, _)| read(name)));
        let mut samples = self.0.lock();
        let last = std::mem::replace(&mut samples.last, values);
        // The clock may have jumped back.
        samples
            .minutes
            .retain(|kept| kept.0 <= minute && minute - kept.0 < u64::from(MINUTES));
        let so_far = samples.minutes.pop_back_if(|kept| kept.0 == minute);
        let so_far = so_far
            .into_iter()
            .flat_map(|kept| kept.1)
            .chain(std::iter::repeat(0));
        let row = SERIES.iter().zip(values.into_iter().zip(last)).zip(so_far);
        let row = row.map(|(((_, kind), (value, last)), so_far)| match kind {
            Kind::Shared | Kind::Own => value,
            Kind::Counter => u64::from(so_far) + value.saturating_sub(last),
        });
        let row = row.map(|value| value.try_into().unwrap_or(u32::MAX));
        samples.minutes.push_back(Minute(minute, row.collect()));
    }

    /// The newest `n_minutes`.
    pub(crate) fn newest(&self, n_minutes: u16) -> Vec<Minute> {
        let samples = self.0.lock();
        samples
            .minutes
            .iter()
            .rev()
            .take(n_minutes.into())
            .cloned()
            .collect()
    }
}

/// The series of the whole cluster for the last `n_minutes`, from the minutes of all members.
pub(crate) fn merge<'a>(
    minutes: impl Iterator<Item = &'a Minute>,
    n_minutes: u16,
    wall: Millis,
) -> OverviewSeries {
    let first = (wall.0 / MINUTE + 1).saturating_sub(n_minutes.into());
    let mut lines = SERIES.map(|(name, _)| SeriesLine {
        name,
        values: vec![None; n_minutes.into()],
    });
    for Minute(minute, values) in minutes {
        let Some(at) = minute.checked_sub(first).and_then(|at| usize::try_from(at).ok()) else {
            continue;
        };
        for ((line, (_, kind)), value) in lines.iter_mut().zip(SERIES).zip(values) {
            if let Some(sum) = line.values.get_mut(at) {
                let others = sum.unwrap_or_default();
                *sum = Some(if kind == Kind::Shared {
                    others.max(*value)
                } else {
                    others.saturating_add(*value)
                });
            }
        }
    }
    OverviewSeries {
        start: Time(first * MINUTE),
        lines: lines.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(members: &[&Series], name: SeriesName, seconds: u64) -> Vec<Option<u32>> {
        let minutes: Vec<_> = members.iter().flat_map(|member| member.newest(MINUTES)).collect();
        let merged = merge(minutes.iter(), 3, Millis::secs(seconds));
        merged
            .lines
            .into_iter()
            .find(|line| line.name == name)
            .unwrap()
            .values
    }

    #[test]
    fn shares_add_up_and_counters_count_by_minute() {
        let (one, other) = (Series::default(), Series::default());
        for (seconds, value) in [(600, 1), (630, 4), (720, 10)] {
            one.sample(Millis::secs(seconds), |_| value);
        }
        other.sample(Millis::secs(725), |_| 7);
        let line = |name| line(&[&one, &other], name, 730);
        assert_eq!(line(SeriesName::Services), [Some(4), None, Some(10)]);
        assert_eq!(line(SeriesName::Connections), [Some(4), None, Some(17)]);
        assert_eq!(line(SeriesName::Pushes), [Some(4), None, Some(13)]);
    }

    #[test]
    fn a_node_keeps_one_day() {
        let series = Series::default();
        for minute in 0..2_000 {
            series.sample(Millis::secs(minute * 60), |_| 1);
        }
        assert_eq!(series.newest(u16::MAX).len(), usize::from(MINUTES));
    }
}
