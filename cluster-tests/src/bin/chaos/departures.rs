//! Knows when and how each provider has left, and until when a list may have its instance. `chaos/README.md` has the
//! rules.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::expected_lists::{Protocol, RowId};
use crate::findings::Measure;

/// Time after an acknowledged deregistration from which no list may have the instance. A busy machine needs most of it;
/// the table shows the real time.
const DEREGISTERED_WITHIN: Duration = Duration::from_secs(2);
/// What a busy machine may add to the time for which the instance of a dead provider stays.
const TOLERANCE: Duration = Duration::from_secs(6);

/// Times for which instances of dead providers stay: from the death, or from the end of the fault if that is later.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DeathLimits {
    /// Of gRPC providers.
    pub(crate) grpc: Duration,
    /// Of HTTP providers.
    pub(crate) http: Duration,
}

/// A list with the instance of a provider that has left.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Sighting {
    /// The kind of time that `age` is.
    pub(crate) measure: Measure,
    /// Time from leaving until the query.
    pub(crate) age: Duration,
    /// True when the instance should be gone.
    pub(crate) is_late: bool,
}

#[derive(Debug)]
struct Departure {
    protocol: Protocol,
    at: Instant,
    /// The node that has acknowledged the deregistration; `None` for a provider that has died.
    acknowledged_by: Option<usize>,
    /// The nodes that have returned a list without the instance since.
    gone_from: BTreeSet<usize>,
}

impl Departure {
    /// True when the deregistration may be lost with this node. Over HTTP, any node may be the owner.
    fn depends_on(&self, node: usize) -> bool {
        self.protocol == Protocol::Http || self.acknowledged_by == Some(node)
    }
}

#[derive(Debug, Default)]
struct State {
    rows: BTreeMap<RowId, Departure>,
    /// Nodes that were killed or frozen, and when.
    failures: Vec<(usize, Instant)>,
    /// The limits for dead providers, and from when they count. `None` while nodes or the network fail.
    limits: Option<(DeathLimits, Instant)>,
}

/// The providers that have left.
#[derive(Debug, Default)]
pub(crate) struct Departures(Mutex<State>);

impl Departures {
    /// A provider has left without deregistering.
    pub(crate) fn died(&self, row: RowId, protocol: Protocol) {
        self.0.lock().rows.insert(row, departure(protocol, None));
    }

    /// A node has acknowledged a deregistration that was sent at `sent`.
    pub(crate) fn deregistered(&self, row: RowId, protocol: Protocol, node: usize, sent: Instant) {
        let mut state = self.0.lock();
        let mut departure = departure(protocol, Some(node));
        let mut failures = state.failures.iter();
        if failures.any(|(failed, at)| *at >= sent && departure.depends_on(*failed)) {
            departure.acknowledged_by = None;
        }
        state.rows.insert(row, departure);
    }

    /// A provider is about to register again.
    pub(crate) fn returns(&self, row: RowId) {
        self.0.lock().rows.remove(&row);
    }

    /// A node was killed or frozen. It may have told nobody of the deregistrations of the last `span`: they count as deaths.
    pub(crate) fn node_failed(&self, node: usize, span: Duration) {
        let mut state = self.0.lock();
        state.failures.push((node, Instant::now()));
        for departure in state.rows.values_mut() {
            if departure.at.elapsed() <= span && departure.depends_on(node) {
                departure.acknowledged_by = None;
            }
        }
    }

    /// From now on no node and no link fails, so that the limits for dead providers count.
    pub(crate) fn set_limits(&self, limits: DeathLimits) {
        self.0.lock().limits.get_or_insert((limits, Instant::now()));
    }

    /// An instance that was just deregistered, and that a node may still list.
    pub(crate) fn just_deregistered(&self, node: usize) -> Option<RowId> {
        let state = self.0.lock();
        let is_open = |departure: &Departure| {
            departure.acknowledged_by.is_some()
                && departure.at.elapsed() <= DEREGISTERED_WITHIN
                && !departure.gone_from.contains(&node)
        };
        let mut rows = state.rows.iter();
        rows.find_map(|(row, departure)| is_open(departure).then_some(*row))
    }

    /// Notes whether a node has listed an instance in its answer to a query of the time `asked`. Returns a sighting if it
    /// has, and the provider had left by then.
    pub(crate) fn note(&self, row: RowId, node: usize, asked: Instant, is_listed: bool) -> Option<Sighting> {
        let mut state = self.0.lock();
        let limits = state.limits;
        let departure = state
            .rows
            .get_mut(&row)
            .filter(|departure| departure.at < asked)?;
        if !is_listed {
            departure.gone_from.insert(node);
            return None;
        }
        let age = asked - departure.at;
        if departure.acknowledged_by.is_some() {
            return Some(Sighting {
                measure: Measure::AfterDeregistration,
                age,
                is_late: age > DEREGISTERED_WITHIN,
            });
        }
        let is_late = limits.is_some_and(|(limits, from)| {
            let limit = match departure.protocol {
                Protocol::Grpc => limits.grpc,
                Protocol::Http => limits.http,
            };
            asked > from.max(departure.at) + limit + TOLERANCE
        });
        let measure = match departure.protocol {
            Protocol::Grpc => Measure::AfterGrpcDeath,
            Protocol::Http => Measure::AfterHttpDeath,
        };
        Some(Sighting {
            measure,
            age,
            is_late,
        })
    }
}

fn departure(protocol: Protocol, acknowledged_by: Option<usize>) -> Departure {
    Departure {
        protocol,
        at: Instant::now(),
        acknowledged_by,
        gone_from: BTreeSet::new(),
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const ROW: RowId = RowId(1);

    fn is_late(departures: &Departures) -> Option<bool> {
        let sighting = departures.note(ROW, 0, Instant::now(), true);
        sighting.map(|sighting| sighting.is_late)
    }

    #[tokio::test(start_paused = true)]
    async fn a_deregistered_instance_is_late_soon_unless_its_node_has_failed() {
        let departures = Departures::default();
        departures.deregistered(ROW, Protocol::Grpc, 1, Instant::now());
        advance(SECOND).await;
        assert_eq!(is_late(&departures), Some(false));
        departures.node_failed(2, 5 * SECOND);
        advance(2 * SECOND).await;
        assert_eq!(is_late(&departures), Some(true));
        departures.node_failed(1, 5 * SECOND);
        assert_eq!(is_late(&departures), Some(false));
        departures.returns(ROW);
        assert_eq!(is_late(&departures), None);
    }

    #[tokio::test(start_paused = true)]
    async fn the_limit_of_a_dead_provider_counts_from_the_end_of_the_fault() {
        let departures = Departures::default();
        departures.died(ROW, Protocol::Grpc);
        advance(60 * SECOND).await;
        assert_eq!(is_late(&departures), Some(false));
        departures.set_limits(DeathLimits {
            grpc: 15 * SECOND,
            http: 30 * SECOND,
        });
        advance(15 * SECOND + TOLERANCE).await;
        assert_eq!(is_late(&departures), Some(false));
        advance(SECOND).await;
        assert_eq!(is_late(&departures), Some(true));
    }
}
