//! What must stay true, whatever fails:
//!
//! 1. The node that acknowledges a write shows it at once. A node that has caught up shows all that was acknowledged before.
//! 2. Reads never go back on a node while it keeps its disk.
//! 3. All nodes do the same writes in the same order, and none twice.
//! 4. Of the writes with the same condition, one wins at most.
//! 5. Each request is answered within 2.5 s.
//! 6. After the faults all nodes have the same rows, with all that was acknowledged, and all nodes take writes.
//! 7. No write crosses between two clusters, and a copy of a running node acknowledges none.
//! 8. No accident of one list or of another node costs a member its vote, or stops the writes of a majority.
//! 9. Neither does a wrong name server, or the replacement of one machine after the other.
//! 10. No node reports that the replicas have diverged.

use std::collections::BTreeMap;
use std::time::Duration;

/// The name of the row that all clients write with a condition. Each other row is written once.
pub(super) const CONTESTED: &str = "contested";

/// The name of the row that is written at copies and at other clusters.
pub(super) const FOREIGN: &str = "foreign";

/// The version of each row, by name.
pub(super) type Rows = BTreeMap<String, u64>;

/// A way to break an invariant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Broken {
    OldRead,
    WentBack,
    OtherOrder,
    Twice,
    TwoWinners,
    Late,
    Unequal,
    Lost,
    NoWrites,
    Crossed,
    Expelled,
    FalseAlarm,
}

/// The first case of each kind.
pub(super) type Findings = BTreeMap<Broken, String>;

/// What has happened.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Counts {
    pub(super) acknowledged: u64,
    pub(super) unanswered: u64,
    pub(super) conflicts: u64,
    pub(super) caught_up: u64,
    pub(super) snapshots: u64,
    pub(super) elections: u64,
}

/// All that clients and readers have seen.
#[derive(Default)]
pub(super) struct Seen {
    /// What each node shows.
    pub(super) nodes: Vec<Rows>,
    pub(super) acknowledged: Rows,
    pub(super) counts: Counts,
    pub(super) findings: Findings,
    /// The row that each version has written, and the other way round.
    order: BTreeMap<u64, String>,
    done: Rows,
    /// The version that has followed each expected one.
    winners: BTreeMap<Option<u64>, u64>,
}

impl Seen {
    pub(super) fn check(&mut self, holds: bool, broken: Broken, what: impl FnOnce() -> String) {
        if !holds {
            self.findings.entry(broken).or_insert_with(what);
        }
    }

    /// Checks that a node shows these rows, or later versions of them.
    pub(super) fn check_shows(&mut self, node: usize, rows: &Rows, broken: Broken) {
        let missing = rows
            .iter()
            .find(|(name, version)| self.nodes[node].get(*name) < Some(version));
        self.check(missing.is_none(), broken, || {
            format!("node {node} lacks {missing:?}")
        });
    }

    /// Notes a row that a node shows from now on.
    pub(super) fn applied(&mut self, node: usize, name: &str, version: u64) {
        let what = || format!("node {node} has {name} with version {version}");
        self.check(name != FOREIGN, Broken::Crossed, what);
        let is_same = self.order.entry(version).or_insert_with(|| name.into()) == name;
        self.check(is_same, Broken::OtherOrder, what);
        let first = *self.done.entry(name.into()).or_insert(version);
        self.check(first == version || name == CONTESTED, Broken::Twice, what);
        let before = self.nodes[node].insert(name.into(), version);
        self.check(before <= Some(version), Broken::WentBack, what);
    }

    /// Notes all rows of a node, after a start or a snapshot.
    pub(super) fn loaded(&mut self, node: usize, rows: &Rows) {
        let before = std::mem::take(&mut self.nodes[node]);
        for (name, version) in rows {
            self.applied(node, name, *version);
        }
        self.check_shows(node, &before, Broken::WentBack);
    }

    pub(super) fn answered(&mut self, node: usize, took: Duration) {
        let is_in_time = took <= Duration::from_millis(2_500);
        self.check(is_in_time, Broken::Late, || format!("node {node} took {took:?}"));
    }

    pub(super) fn written(&mut self, node: usize, name: &str, version: u64) {
        self.counts.acknowledged += 1;
        self.check_shows(node, &Rows::from([(name.into(), version)]), Broken::OldRead);
        let newest = self.acknowledged.entry(name.into()).or_default();
        *newest = version.max(*newest);
    }

    pub(super) fn won(&mut self, expected: Option<u64>, version: u64) {
        let other = self.winners.insert(expected, version);
        let what = || format!("{version} and {other:?} follow {expected:?}");
        self.check(other.is_none(), Broken::TwoWinners, what);
    }
}
