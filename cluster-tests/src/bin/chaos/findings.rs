//! Collects the results of a scenario: faults by kind with examples, and measured times.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use cluster_tests::Times;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Number of nodes in the scenarios under load.
pub(crate) const N_NODES: u8 = 3;
/// Number of examples that are stored and printed for each kind of fault in a scenario.
const MAX_EXAMPLES: usize = 5;

/// Kinds of faults.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Fault {
    /// A node returned a list without any instance.
    EmptyList,
    /// A node returned a list in which a living instance is missing or unhealthy.
    ShortList,
    /// An official client gave such a list to its application.
    ShortListTold,
    /// A provider could not register at any node for longer than clients try.
    FailedRegistration,
    /// A node listed an instance too long after its provider had left.
    LateList,
    /// An instance of a provider that has left is still listed at the end of the scenario.
    DeadRow,
    /// The nodes did not get the same data in time.
    Unequal,
    /// A node ended by itself, panicked, or did not become ready.
    BrokenNode,
    /// A node listed an instance again after its deregistration had removed it there.
    Revival,
    /// The store took no write for too long at a node that reaches a majority.
    LateWrite,
    /// A listener had an old configuration for too long.
    StaleListener,
    /// `rollcall status` did not name a sick node, or did not pass without a fault.
    WrongStatus,
    /// Without a fault of the network there was an election, or a node took itself for cut off.
    FalseAlarm,
}

/// All kinds, in the order of tables.
pub(crate) const FAULTS: [Fault; 13] = [
    Fault::EmptyList,
    Fault::ShortList,
    Fault::ShortListTold,
    Fault::FailedRegistration,
    Fault::LateList,
    Fault::DeadRow,
    Fault::Unequal,
    Fault::BrokenNode,
    Fault::Revival,
    Fault::LateWrite,
    Fault::StaleListener,
    Fault::WrongStatus,
    Fault::FalseAlarm,
];

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Fault::EmptyList => "empty lists",
            Fault::ShortList => "short lists",
            Fault::ShortListTold => "short lists told by official clients",
            Fault::FailedRegistration => "failed registrations",
            Fault::LateList => "late lists",
            Fault::DeadRow => "dead rows",
            Fault::Unequal => "times unequal",
            Fault::BrokenNode => "broken nodes",
            Fault::Revival => "revivals",
            Fault::LateWrite => "late writes",
            Fault::StaleListener => "stale listeners",
            Fault::WrongStatus => "wrong statuses",
            Fault::FalseAlarm => "false alarms",
        })
    }
}

/// Kinds of measured times.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Measure {
    /// From a change at one node until another node lists it, without a fault.
    Convergence,
    /// The same during a fault, between nodes that reach each other.
    ConvergenceInFault,
    /// From the fault of a node until another node shows it as `DOWN`.
    Detection,
    /// From the start of a node's process until it is ready.
    Start,
    /// From the end of a fault until all nodes have the same data.
    Equal,
    /// From an acknowledged deregistration until a query whose answer still has the instance.
    AfterDeregistration,
    /// The same from the death of a gRPC provider.
    AfterGrpcDeath,
    /// The same from the death of an HTTP provider.
    AfterHttpDeath,
    /// From a fault until the store has taken a write at a node that reaches a majority.
    WritesResume,
}

/// The results of one scenario.
#[derive(Clone, Debug)]
pub(crate) struct Outcome {
    /// Name of the scenario.
    pub(crate) name: String,
    /// Number of its nodes.
    pub(crate) n_nodes: u8,
    /// Duration of the scenario.
    pub(crate) took: Duration,
    /// Number of checked lists.
    pub(crate) lists: u64,
    /// Number of queries that were refused or not answered.
    pub(crate) refused: u64,
    /// Number of lists that official clients got.
    pub(crate) told: u64,
    /// Number of acknowledged registrations, also after reconnects.
    pub(crate) registrations: u64,
    /// Measured times.
    pub(crate) times: BTreeMap<Measure, Times>,
    faults: BTreeMap<Fault, u64>,
    examples: Vec<(Fault, String)>,
}

impl Outcome {
    fn new(name: &str) -> Self {
        Outcome {
            name: name.to_owned(),
            n_nodes: N_NODES,
            took: Duration::ZERO,
            lists: 0,
            refused: 0,
            told: 0,
            registrations: 0,
            times: BTreeMap::new(),
            faults: BTreeMap::new(),
            examples: Vec::new(),
        }
    }

    /// Number of faults of this kind.
    pub(crate) fn count(&self, fault: Fault) -> u64 {
        self.faults.get(&fault).copied().unwrap_or_default()
    }

    /// Number of all faults.
    pub(crate) fn n_faults(&self) -> u64 {
        self.faults.values().sum()
    }

    /// True without any fault.
    pub(crate) fn is_good(&self) -> bool {
        self.faults.is_empty()
    }

    /// Examples of each kind of fault.
    pub(crate) fn examples(&self) -> impl Iterator<Item = String> {
        self.examples
            .iter()
            .map(|(fault, text)| format!("{fault}: {text}"))
    }
}

/// Collects the results of all tasks.
#[derive(Debug)]
pub(crate) struct Findings {
    current: Mutex<(Instant, Outcome)>,
}

impl Findings {
    /// Creates empty findings, with the name of the first scenario.
    pub(crate) fn new(first: &str) -> Self {
        Findings {
            current: Mutex::new((Instant::now(), Outcome::new(first))),
        }
    }

    /// Begins the next scenario. Returns the results of the previous one.
    pub(crate) fn next(&self, name: &str) -> Outcome {
        let next = (Instant::now(), Outcome::new(name));
        let (began, mut outcome) = std::mem::replace(&mut *self.current.lock(), next);
        outcome.took = began.elapsed();
        outcome
    }

    /// Counts a checked list.
    pub(crate) fn list(&self) {
        self.current.lock().1.lists += 1;
    }

    /// Counts a query that was refused or not answered.
    pub(crate) fn refusal(&self) {
        self.current.lock().1.refused += 1;
    }

    /// Counts a list that an official client got.
    pub(crate) fn told(&self) {
        self.current.lock().1.told += 1;
    }

    /// Counts an acknowledged registration.
    pub(crate) fn registration(&self) {
        self.current.lock().1.registrations += 1;
    }

    /// Adds a fault.
    pub(crate) fn fault(&self, fault: Fault, example: impl FnOnce() -> String) {
        let (began, outcome) = &mut *self.current.lock();
        let count = outcome.faults.entry(fault).or_default();
        *count += 1;
        if *count <= MAX_EXAMPLES as u64 {
            let text = format!("{:.3} s: {}", began.elapsed().as_secs_f64(), example());
            eprintln!("  fault in {}: {fault}: {text}", outcome.name);
            outcome.examples.push((fault, text));
        }
    }

    /// Adds a measured time.
    pub(crate) fn time(&self, measure: Measure, time: Duration) {
        self.current.lock().1.times.entry(measure).or_default().note(time);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_belong_to_the_scenario_that_runs() {
        let findings = Findings::new("first");
        findings.fault(Fault::EmptyList, || "orders".into());
        findings.list();
        let first = findings.next("second");
        assert_eq!((first.count(Fault::EmptyList), first.lists), (1, 1));
        assert!(!first.is_good() && findings.next("third").is_good());
        assert!(first.examples().all(|text| text.starts_with("empty lists: ")));
    }
}
