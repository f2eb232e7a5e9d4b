//! Compares a list of Nacos with the rows here, and finds the writes that make them equal.

use std::collections::BTreeSet;
use std::sync::Arc;

use rollcall_core::registry::{BridgedRows, MirrorWrite};
use rollcall_core::{Instance, Millis, RowKey, ServiceKey, Stamp};

use crate::message::{ID_PREFIX, NacosList, Rows};
use crate::report::Refused;

/// Age of a native registration at which it supersedes the mirrored row. All members have it by then.
const REPLICATION: Millis = Millis::secs(1);
/// Time for which a superseded address is not mirrored. Nacos keeps the rows of a dead node for three minutes, so an
/// address that it lists for longer has a live publisher there.
const GHOST_LIFE: Millis = Millis::secs(240);

/// A list of Nacos, by where its instances come from.
#[derive(Debug, Default)]
pub(crate) struct SortedList {
    /// The instances of clients of Nacos.
    pub(crate) foreign: Rows,
    pub(crate) exported: BTreeSet<RowKey>,
    pub(crate) is_protected: bool,
}

impl SortedList {
    pub(crate) fn new(service: &ServiceKey, list: NacosList) -> Self {
        let mut sorted = SortedList {
            is_protected: list.is_protected,
            ..SortedList::default()
        };
        for mut instance in list.instances {
            let (key, id) = (instance.row_key(), instance.instance_id.take());
            if id.as_ref().is_some_and(|id| id.starts_with(ID_PREFIX)) {
                sorted.exported.insert(key);
                continue;
            }
            instance.instance_id = id.filter(|id| !id.is_empty() && !instance.has_usual_id(id, service));
            let is_worse =
                |known: &Arc<Instance>| (known.healthy, known.weight) < (instance.healthy, instance.weight);
            if sorted.foreign.get(&key).is_none_or(is_worse) {
                sorted.foreign.insert(key, Arc::new(instance));
            }
        }
        sorted
    }
}

/// The result of a comparison.
#[derive(Debug, Default)]
pub(crate) struct Difference {
    /// Removals come last, so that no member shows an empty list in between.
    pub(crate) writes: Vec<MirrorWrite>,
    pub(crate) refused: Vec<Refused>,
    /// True when a row stays that the list lacks.
    pub(crate) keeps_unlisted: bool,
    /// Time after which the same comparison has another result.
    pub(crate) valid_for: Option<Millis>,
}

impl Difference {
    /// True when `stamp` is at least `age` old.
    fn has_aged(&mut self, stamp: Stamp, age: Millis, hybrid: Millis) -> bool {
        let rest = (Millis(stamp.time >> 16) + age).since(hybrid);
        if rest > Millis(0) {
            self.valid_for = Some(self.valid_for.map_or(rest, |known| known.min(rest)));
        }
        rest == Millis(0)
    }
}

/// `hybrid` is the time of the hybrid clock. `is_gone` tells whether the list can be trusted to lack a row.
pub(crate) fn compare(
    here: &BridgedRows,
    list: &SortedList,
    hybrid: Millis,
    is_gone: impl Fn(&RowKey) -> bool,
    refusal: impl Fn(&Instance, bool) -> Option<String>,
) -> Difference {
    let mut found = Difference::default();
    let (mut removals, mut superseded) = (Vec::new(), BTreeSet::new());
    for (key, row) in &here.mirrored {
        if !list.foreign.contains_key(key) {
            if is_gone(key) {
                removals.push(MirrorWrite::Remove(key.clone()));
                continue;
            }
            found.keeps_unlisted = true;
        }
        // A native row that is older than the mirrored one supersedes nothing: its provider has moved back to Nacos.
        let moved = here
            .native
            .get(key)
            .and_then(|native| native.registered)
            .filter(|stamp| *stamp > row.stamp);
        if row.instance.is_none() {
            if !found.has_aged(row.stamp, GHOST_LIFE, hybrid) {
                superseded.insert(key);
            }
        } else if let Some(moved) = moved {
            superseded.insert(key);
            if found.has_aged(moved, REPLICATION, hybrid) {
                removals.push(MirrorWrite::Supersede(key.clone()));
            }
        }
    }
    for (key, listed) in list.foreign.iter().filter(|(key, _)| !superseded.contains(key)) {
        let known = here.mirrored.get(key).and_then(|row| row.instance.as_ref());
        let wanted = match known.filter(|_| list.is_protected) {
            Some(known) => Arc::new(Instance {
                healthy: known.healthy,
                ..(**listed).clone()
            }),
            None => listed.clone(),
        };
        if known.is_some_and(|known| known.reads_like(&wanted)) {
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
