//! Refuses new connections, and later reads and writes, while the process is too far behind with its work.

use std::sync::atomic::{AtomicU64, Ordering};

use rollcall_core::metrics::{Family, Value};
use rollcall_core::{Count, Metrics, Micros, Millis, Now};

use crate::call::{Call, Surface, Verb};
use crate::component::Component;
use crate::error::NodeError;
use crate::turn::Turn;

/// Time for which tasks must wait too long before the node refuses new connections.
const NEWCOMERS_AFTER: Millis = Millis(300);
/// Time for which tasks must wait too long before the node refuses reads and writes.
const WORK_AFTER: Millis = Millis(2_000);

/// Decides whether the process is too far behind. The server measures how long a ready task waits until it runs.
///
/// A busy processor is no overload while tasks wait only for a short time. The node is overloaded only when all waits
/// are too long for a while.
#[derive(Debug)]
pub struct Overload {
    /// Longest wait that is not too long; 0 for no limit.
    limit: Millis,
    /// Wait up to which reads and writes pass all the same. A refusal costs nearly as much, and its client comes again.
    request_wait: Millis,
    /// The last wait, in microseconds.
    wait: AtomicU64,
    /// Time since which every wait has been too long; 0 when the last wait was short.
    behind_since: AtomicU64,
    refused: Count,
}

impl Overload {
    pub(crate) fn new(limit: Millis, request_wait: Millis) -> Self {
        Overload {
            limit,
            request_wait,
            wait: AtomicU64::new(0),
            behind_since: AtomicU64::new(0),
            refused: Count::default(),
        }
    }

    /// Notes how long a ready task waited until it ran. The server measures this several times a second.
    pub fn note_wait(&self, wait: Micros, now: Now) {
        self.wait.store(wait.0, Ordering::Relaxed);
        let is_long = self.limit > Millis(0) && wait.0 > self.limit.0 * 1_000;
        if !is_long {
            self.behind_since.store(0, Ordering::Relaxed);
        } else if self.behind_since.load(Ordering::Relaxed) == 0 {
            self.behind_since.store(now.mono.0.max(1), Ordering::Relaxed);
        }
    }

    /// True when the last wait was too long.
    pub fn is_behind(&self) -> bool {
        self.behind_since.load(Ordering::Relaxed) != 0
    }

    /// Refuses new connections first, then reads and writes. Renewals, removals and calls of operators always pass.
    ///
    /// # Errors
    /// [`NodeError::Overloaded`].
    pub(crate) fn check(&self, call: &Call<'_>, now: Now) -> Result<(), NodeError> {
        let since = self.behind_since.load(Ordering::Relaxed);
        if since == 0 || matches!(call.surface, Surface::Process | Surface::Operators) {
            return Ok(());
        }
        let patience = match call.verb {
            Verb::Connect => NEWCOMERS_AFTER,
            _ if self.wait.load(Ordering::Relaxed) <= self.request_wait.0 * 1_000 => return Ok(()),
            Verb::Read | Verb::Subscribe | Verb::Write | Verb::Propose => WORK_AFTER,
            Verb::Renew | Verb::Unsubscribe | Verb::Remove | Verb::Operate => return Ok(()),
        };
        if now.mono.since(Millis(since)) < patience {
            return Ok(());
        }
        self.refused.add();
        Err(NodeError::Overloaded)
    }
}

impl Component for Overload {
    fn tick(&self, _: &mut Turn<'_>) -> Option<Millis> {
        None
    }

    fn metrics(&self, out: &mut Metrics, _: Now) {
        let wait = Micros(self.wait.load(Ordering::Relaxed));
        out.extend([Family::single(
            "rollcall_task_wait_seconds",
            "Time that a ready task waited before it ran, the last of 20 measurements a second",
            Value::Gauge(wait.as_secs()),
        )]);
        out.gauge(
            "rollcall_task_wait_microseconds",
            "Deprecated: the same as rollcall_task_wait_seconds, in microseconds",
            wait.0 as usize,
        );
        out.counter(
            "rollcall_busy_refused",
            "Connections and requests refused because of overload (busy_after)",
            &self.refused,
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::call::CallChannel;

    const VERBS: [Verb; 6] = [
        Verb::Connect,
        Verb::Renew,
        Verb::Read,
        Verb::Write,
        Verb::Remove,
        Verb::Operate,
    ];

    fn call(verb: Verb, surface: Surface<'_>) -> Call<'_> {
        Call {
            surface,
            ..Call::without_subject(CallChannel::Request, verb)
        }
    }

    fn at(ms: u64) -> Now {
        Now::at(Millis(ms), Millis(0))
    }

    /// The verbs that pass at this moment.
    fn passing(overload: &Overload, surface: Surface<'_>, ms: u64) -> Vec<&'static str> {
        let passes = |verb: &Verb| overload.check(&call(*verb, surface), at(ms)).is_ok();
        VERBS.into_iter().filter(passes).map(Verb::name).collect()
    }

    #[test]
    fn newcomers_are_refused_first_then_work_and_never_signs_of_life() {
        let overload = Overload::new(Millis(200), Millis(200));
        let long = Micros(200_001);
        overload.note_wait(long, at(1_000));
        assert_eq!(passing(&overload, Surface::Clients, 1_299).len(), 6);
        overload.note_wait(long, at(1_200));
        let without_newcomers = ["renew", "read", "write", "remove", "operate"];
        assert_eq!(passing(&overload, Surface::Clients, 1_300), without_newcomers);
        assert_eq!(
            passing(&overload, Surface::Clients, 3_000),
            ["renew", "remove", "operate"]
        );
        assert_eq!(passing(&overload, Surface::Operators, 3_000).len(), 6);
        assert_eq!(overload.refused.get(), 4);
        overload.note_wait(Micros(200_000), at(3_000));
        assert_eq!(passing(&overload, Surface::Clients, 9_000).len(), 6);
        overload.note_wait(long, at(9_000));
        assert_eq!(
            passing(&overload, Surface::Clients, 9_200).len(),
            6,
            "counted anew"
        );
    }

    #[test]
    fn without_a_limit_nobody_is_refused() {
        let overload = Overload::new(Millis(0), Millis(0));
        overload.note_wait(Micros(60_000_000), at(1_000));
        assert_eq!(passing(&overload, Surface::Clients, 90_000).len(), 6);
    }

    #[test]
    fn requests_wait_while_their_deadline_allows_it() {
        let overload = Overload::new(Millis(200), Millis(2_000));
        overload.note_wait(Micros(2_000_000), at(1_000));
        assert_eq!(
            passing(&overload, Surface::Clients, 60_000),
            ["renew", "read", "write", "remove", "operate"]
        );
        overload.note_wait(Micros(2_000_001), at(60_000));
        assert_eq!(
            passing(&overload, Surface::Clients, 60_000),
            ["renew", "remove", "operate"]
        );
    }
}
