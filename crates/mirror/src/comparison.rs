//! Compares a list of Nacos with the rows here, and finds the writes that make them equal.

use std::collections::BTreeSet;
use std::sync::Arc;

use rollcall_core::registry::{BridgedRows, MirrorWrite};
use rollcall_core::{Instance, Millis, RowKey, Stamp};

use crate::message::Rows;
use crate::report::Refused;

/// Age of a native registration at which it supersedes the mirrored row. All members have it by then.
const REPLICATION: Millis = Millis::secs(1);
/// Time for which a superseded address is not mirrored while its native row is here, or Nacos calls it unhealthy. Nacos keeps the
/// rows of a dead node for three minutes.
const GHOST_TTL: Millis = Millis::secs(240);

/// The result of a comparison.
#[derive(Debug, Default)]
pub(crate) struct Difference {
    /// Removals come last, so that no member shows an empty list in between.
    pub(crate) writes: Vec<MirrorWrite>,
    pub(crate) refused: Vec<Refused>,
    /// The rows that stay although the list lacks them.
    pub(crate) unlisted: Vec<RowKey>,
    /// The superseded rows that callers at Nacos get, and those here do not.
    pub(crate) hidden: Vec<RowKey>,
    /// Time after which the same comparison has another result.
    pub(crate) valid_for: Option<Millis>,
}

impl Difference {
    /// True when `stamp` is at least `age` old.
    fn has_aged(&mut self, stamp: Stamp, age: Millis, hybrid: Millis) -> bool {
        let rest = (stamp.millis() + age).since(hybrid);
        if rest > Millis(0) {
            self.valid_for = Some(self.valid_for.map_or(rest, |known| known.min(rest)));
        }
        rest == Millis(0)
    }
}

/// `listed` are the instances of Nacos, and `has_same_entries` tells whether a row has their further entries, and need not be written anew.
/// `hybrid` is the time of the hybrid clock. `is_gone` tells whether the list can be trusted to lack a row.
pub(crate) fn compare(
    here: &BridgedRows,
    (listed, has_same_entries): (&Rows, impl Fn(&RowKey) -> bool),
    is_protected: bool,
    hybrid: Millis,
    mut is_gone: impl FnMut(&RowKey) -> bool,
    refusal: impl Fn(&Instance, bool) -> Option<String>,
) -> Difference {
    let mut found = Difference::default();
    let (mut removals, mut superseded) = (Vec::new(), BTreeSet::new());
    for (key, row) in &here.mirrored {
        if !listed.contains_key(key) {
            if is_gone(key) {
                removals.push(MirrorWrite::Remove(key.clone()));
                continue;
            }
            found.unlisted.push(key.clone());
        }
        // A native row that is older than the mirrored one supersedes nothing: its provider has moved back to Nacos.
        let moved = here
            .native
            .get(key)
            .and_then(|native| native.registered)
            .filter(|stamp| *stamp > row.stamp);
        if row.instance.is_none() {
            // An address that is healthy at Nacos for longer than its heartbeats may fail has a live publisher there.
            let returned = listed
                .get(key)
                .filter(|it| it.healthy && !here.native.contains_key(key));
            let life = returned.map_or(GHOST_TTL, |it| it.beat_times().timeout.min(GHOST_TTL));
            if !found.has_aged(row.stamp, life, hybrid) {
                superseded.insert(key);
                found.hidden.extend(returned.map(|_| key.clone()));
            }
        } else if let Some(moved) = moved {
            superseded.insert(key);
            if found.has_aged(moved, REPLICATION, hybrid) {
                removals.push(MirrorWrite::Supersede(key.clone()));
            }
        }
    }
    for (key, listed) in listed.iter().filter(|(key, _)| !superseded.contains(key)) {
        let known = here.mirrored.get(key).and_then(|row| row.instance.as_ref());
        let wanted = match known.filter(|_| is_protected) {
            Some(known) => Arc::new(Instance {
                healthy: known.healthy,
                ..(**listed).clone()
            }),
            None => listed.clone(),
        };
        if known.is_some_and(|known| known.reads_like(&wanted)) && has_same_entries(key) {
            continue;
        }
        match refusal(&wanted, known.is_none()) {
            Some(reason) => found.refused.push(Refused::new(key, false, &reason)),
            None => found.writes.push(MirrorWrite::Put(wanted)),
        }
    }
    found.writes.append(&mut removals);
    found
}
