//! What has left is gone on time: each way to leave has a deadline, most of them far below the grace of orphans.
//!
//! The deadlines include the worst delays of the simulated network. Exact times are in `gone_on_time.rs`.

use std::collections::BTreeMap;

use rollcall_core::{Instance, RowKey, ServiceKey};

use super::Broken;

use super::oracle::State;
use super::world::World;

/// Longest time for a change to reach a member: a stream breaks and is dialed again, and messages are late.
const SPREAD: u64 = 4_000;
/// After this time without faults of the network or changes of the list, no member holds rows that the others lack.
const CALM: u64 = 70_000;
/// A connection that ends within this time after its node stood still, or asked it to move, may belong to a client that
/// moves. The longest pause is included.
const MAY_MOVE: u64 = 60_000;

/// How a client has left.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Leave {
    /// This node has taken its deregistration.
    Deregistered(usize),
    /// A node has acknowledged its deregistration over HTTP.
    DeregisteredOverHttp,
    /// It has closed its connection.
    Closed,
    /// A slow client has closed a connection that has only just taken over its rows, so it may be reconnecting.
    ClosedAfterReturn,
    /// Its beats have stopped.
    Silent,
}

impl Leave {
    /// Time after which the row is gone without faults.
    fn limit(self) -> u64 {
        match self {
            Leave::Deregistered(_) => 500,
            Leave::DeregisteredOverHttp => 0,
            Leave::Closed => 3_000,
            Leave::ClosedAfterReturn => 43_000,
            Leave::Silent => 30_000,
        }
    }
}

/// The rows whose clients have left and whose deadlines have not come yet, with the time of leaving.
pub(super) type Leavers = BTreeMap<(ServiceKey, RowKey), (Leave, u64)>;

impl World {
    pub(super) fn note_leave(&mut self, service: &ServiceKey, instance: &Instance, leave: Leave) {
        let key = (service.clone(), instance.row_key());
        self.leavers.insert(key, (leave, self.now));
    }

    /// Checks the rows whose deadlines have come.
    pub(super) fn check_gone_on_time(&mut self) -> Result<(), Broken> {
        let now = self.now;
        let is_due = |_: &_, (leave, at): &mut (Leave, u64)| *at + leave.limit() + SPREAD < now;
        let due: Vec<_> = self.leavers.extract_if(.., is_due).collect();
        for (row, (leave, at)) in due {
            let state = self.oracle.rows.get(&row).map(|promise| promise.state);
            let is_gone = matches!(state, Some(State::Dead { since, .. }) if since <= at);
            if !is_gone || self.is_excused(leave, at) {
                continue;
            }
            self.report.gone_on_time += 1;
            let (service, key) = row;
            for (n, node) in self.ready() {
                let view = node.registry().service(&service).map(|s| s.view());
                if view.is_some_and(|view| view.get(&key.ip, key.port, &key.cluster).is_some()) {
                    return Err(Broken {
                        invariant: "what has left is gone on time",
                        what: format!("{service} {key:?} at node {n}, {now}: {leave:?} at {at}"),
                    });
                }
            }
        }
        Ok(())
    }

    /// True when a fault may have kept the news from a member. Faults of the client's former node excuse no
    /// deregistration.
    fn is_excused(&self, leave: Leave, at: u64) -> bool {
        let is_after = |time: u64, span: u64| time > 0 && time + span >= at;
        let has_failed = |n: usize, span: u64| is_after(self.slots[n].failed_at, span);
        let has_any_failed = |span: u64| (0..self.slots.len()).any(|n| has_failed(n, span));
        let is_disturbed = !self.network.is_quiet_for(CALM + self.now - at, self.now)
            || is_after(self.list_busy_until, CALM)
            || self.had_log_gap();
        is_disturbed
            || match leave {
                Leave::Deregistered(n) => has_failed(n, 0),
                // The owner may have failed before it told all members.
                Leave::DeregisteredOverHttp => has_any_failed(SPREAD),
                // The client may have come from a failed node, and not have registered again. Or the service has a new owner.
                Leave::Closed | Leave::ClosedAfterReturn | Leave::Silent => has_any_failed(MAY_MOVE),
            }
    }
}
