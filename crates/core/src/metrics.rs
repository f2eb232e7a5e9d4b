//! Types for metrics. Each metric is defined in the file that counts it.

use std::sync::atomic::{AtomicU64, Ordering};

use smol_str::SmolStr;

use crate::clock::Micros;
use crate::latency::LatencyCounts;

/// One metric, with one value for each set of labels.
#[derive(Clone, Debug)]
pub struct Family {
    /// Name; for a counter without the ending `_total`.
    pub name: &'static str,
    /// Description for operators.
    pub help: &'static str,
    /// Values, all of the same kind.
    pub samples: Vec<Sample>,
}

/// One value of a metric.
#[derive(Clone, Debug)]
pub struct Sample {
    /// Labels that distinguish this value from the other values of the metric.
    pub labels: Vec<(&'static str, SmolStr)>,
    /// The value.
    pub value: Value,
}

/// A value of a metric.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Value {
    /// A number that only rises.
    Counter(u64),
    /// A number that rises and falls.
    Gauge(f64),
    /// Latencies by bucket.
    Histogram(LatencyCounts),
    /// Number and sum of latencies.
    Summary {
        /// Number of latencies.
        count: u64,
        /// Sum of latencies.
        sum: Micros,
    },
}

impl Family {
    /// A metric with one value.
    pub fn single(name: &'static str, help: &'static str, value: Value) -> Self {
        let labels = Vec::new();
        let samples = vec![Sample { labels, value }];
        Family { name, help, samples }
    }
}

/// A counter that only rises.
#[derive(Debug, Default)]
pub struct Count(AtomicU64);

impl Count {
    /// A counter that begins at `n`, for a number that a library has counted.
    pub fn of(n: usize) -> Self {
        Count(AtomicU64::new(n as u64))
    }

    /// Adds one.
    pub fn add(&self) {
        self.add_many(1);
    }

    /// Adds `n`.
    pub fn add_many(&self, n: usize) {
        self.0.fetch_add(n as u64, Ordering::Relaxed);
    }

    /// The current number.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// Metrics at one moment, in the order in which they were added.
#[derive(Clone, Debug, Default)]
pub struct Metrics {
    families: Vec<Family>,
}

impl Metrics {
    /// Adds a counter.
    pub fn counter(&mut self, name: &'static str, help: &'static str, count: &Count) {
        self.families
            .push(Family::single(name, help, Value::Counter(count.get())));
    }

    /// Adds a gauge.
    pub fn gauge(&mut self, name: &'static str, help: &'static str, value: usize) {
        self.families
            .push(Family::single(name, help, Value::Gauge(value as f64)));
    }

    /// Adds a gauge that is 1 if `is_so` is true, and 0 otherwise.
    pub fn flag(&mut self, name: &'static str, help: &'static str, is_so: bool) {
        self.gauge(name, help, usize::from(is_so));
    }

    /// Adds a metric with one label, and a value for each text of the label.
    pub fn labelled(
        &mut self,
        name: &'static str,
        help: &'static str,
        label: &'static str,
        values: impl IntoIterator<Item = (SmolStr, Value)>,
    ) {
        let samples = values.into_iter().map(|(text, value)| Sample {
            labels: vec![(label, text)],
            value,
        });
        let samples = samples.collect();
        self.families.push(Family { name, help, samples });
    }

    /// Adds finished metrics.
    pub fn extend(&mut self, families: impl IntoIterator<Item = Family>) {
        self.families.extend(families);
    }

    /// Removes all metrics that have this label.
    pub fn remove_labelled(&mut self, label: &str) {
        self.families.retain(|family| {
            !family
                .samples
                .iter()
                .flat_map(|sample| &sample.labels)
                .any(|(name, _)| *name == label)
        });
    }

    /// The metrics, in the order in which they were added.
    pub fn families(&self) -> &[Family] {
        &self.families
    }

    /// The value of a counter or gauge without labels.
    pub fn get(&self, name: &str) -> Option<u64> {
        let family = self.families.iter().find(|family| family.name == name)?;
        match family.samples.first()?.value {
            Value::Counter(value) => Some(value),
            Value::Gauge(value) => Some(value as u64),
            Value::Histogram(_) | Value::Summary { .. } => None,
        }
    }
}
