//! The lines that a consumer prints about its calls, each with the time of arrival.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use parking_lot::Mutex;

/// Texts in the error of a call when the caller knew no provider.
const NO_PROVIDER: [&str; 2] = ["No instances available", "No provider available"];

/// One call of a consumer.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    /// Time at which the call ended.
    pub(crate) at: Instant,
    /// Time for which a failed call has waited. One that is under way when its provider is killed may wait for its timeout.
    pub(crate) waited: Duration,
    /// Name of the reference or client that made the call.
    pub(crate) via: String,
    /// The address of the provider that answered, or the error.
    pub(crate) outcome: Result<String, String>,
}

/// The lines of a consumer for the test. They begin with `@ `. The README of the applications describes them.
#[derive(Debug, Default)]
pub(crate) struct ConsumerLog {
    calls: Mutex<Vec<Call>>,
    heartbeats: Mutex<Vec<Vec<String>>>,
    settings: Mutex<Option<String>>,
}

impl ConsumerLog {
    /// Stores a line if it is for the test.
    pub(crate) fn read(&self, line: &str) -> bool {
        let Some(line) = line.strip_prefix("@ ") else {
            return false;
        };
        let (kind, rest) = line.split_once(' ').unwrap_or((line, ""));
        if kind == "services" {
            let names = rest.split_whitespace().map(str::to_owned).collect();
            self.heartbeats.lock().push(names);
            return true;
        }
        if kind == "settings" {
            *self.settings.lock() = Some(rest.to_owned());
            return true;
        }
        let Some((via, what)) = rest.split_once(' ') else {
            return false;
        };
        let failure = what.split_once(' ');
        let failure = failure.and_then(|(millis, reason)| Some((millis.parse().ok()?, reason)));
        let (millis, outcome) = match (kind, failure) {
            ("call", _) => (0, Ok(what.to_owned())),
            ("failed", Some((millis, reason))) => (millis, Err(reason.to_owned())),
            ("failed", None) => (0, Err(what.to_owned())),
            _ => return false,
        };
        self.calls.lock().push(Call {
            at: Instant::now(),
            waited: Duration::from_millis(millis),
            via: via.to_owned(),
            outcome,
        });
        true
    }

    /// The calls that ended since this time.
    pub(crate) fn since(&self, from: Instant) -> Calls {
        let calls = self.calls.lock();
        let start = calls.partition_point(|call| call.at < from);
        Calls(calls[start..].to_vec())
    }

    /// For each heartbeat of the discovery client, the names of all services.
    pub(crate) fn heartbeats(&self) -> Vec<Vec<String>> {
        self.heartbeats.lock().clone()
    }

    /// The newest settings of the application.
    pub(crate) fn settings(&self) -> Option<String> {
        self.settings.lock().clone()
    }
}

/// Consecutive calls.
#[derive(Debug)]
pub(crate) struct Calls(Vec<Call>);

impl Calls {
    /// The calls made with one reference.
    pub(crate) fn via<'a>(&'a self, via: &'a str) -> impl Iterator<Item = &'a Call> {
        self.0.iter().filter(move |call| call.via == via)
    }

    /// The calls made with these references.
    pub(crate) fn only(mut self, vias: &[&str]) -> Self {
        self.0.retain(|call| vias.contains(&call.via.as_str()));
        self
    }

    /// Checks that each of these references made at least `n_wanted` calls.
    pub(crate) fn at_least(&self, n_wanted: usize, vias: &[&str]) -> Result<usize> {
        for via in vias {
            let n_made = self.via(via).count();
            ensure!(n_made >= n_wanted, "{n_made} calls via {via}, wanted {n_wanted}");
        }
        Ok(self.0.len())
    }

    /// Checks that no call failed.
    pub(crate) fn none_failed(&self) -> Result<()> {
        let failed: Vec<(&str, &str)> = self.failed().collect();
        ensure!(
            failed.is_empty(),
            "{} of {} calls failed, the first via {}: {}",
            failed.len(),
            self.0.len(),
            failed[0].0,
            failed[0].1
        );
        Ok(())
    }

    /// Checks that no call failed because there was no provider.
    pub(crate) fn all_had_a_provider(&self) -> Result<()> {
        for (via, reason) in self.failed() {
            if NO_PROVIDER.iter().any(|words| reason.contains(words)) {
                bail!("a call via {via} had no provider: {reason}");
            }
        }
        Ok(())
    }

    /// Number of failed calls.
    pub(crate) fn n_failed(&self) -> usize {
        self.failed().count()
    }

    fn failed(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0
            .iter()
            .filter_map(|call| Some((call.via.as_str(), call.outcome.as_ref().err()?.as_str())))
    }

    /// The last call that this provider answered, or that failed. While the other providers live, only calls to this
    /// one fail.
    pub(crate) fn last_use_of(&self, provider: &str) -> Option<&Call> {
        let is_use = |call: &&Call| call.outcome.as_ref().map_or(true, |by| by == provider);
        self.0.iter().rfind(is_use)
    }

    /// Number of calls that each provider answered for a reference.
    pub(crate) fn answers<'a>(&'a self, via: &'a str) -> BTreeMap<&'a str, usize> {
        let mut counts = BTreeMap::new();
        for provider in self.via(via).filter_map(|call| call.outcome.as_deref().ok()) {
            *counts.entry(provider).or_default() += 1;
        }
        counts
    }
}
