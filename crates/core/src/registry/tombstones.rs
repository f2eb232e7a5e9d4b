//! The tombstones of one service: the removals that it remembers, so that older versions of a row stay out.

use std::collections::BTreeMap;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use crate::clock::{Millis, Stamp};
use crate::model::instance::RowKey;
use crate::registry::operation::VersionedKind;
use crate::registry::tombstone_expiry::TombstoneExpiry;

/// Memory of a service without rows, in bytes, rounded up. It may exist only for its tombstones.
const SERVICE_BYTES: usize = 1_024;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Tombstone {
    pub(crate) stamp: Stamp,
    pub(crate) is_expiry: bool,
    /// When it came to this member.
    pub(crate) at: Millis,
}

#[derive(Debug)]
pub(crate) struct Tombstones {
    /// These count for the budget of memory.
    of_instances: HashMap<(VersionedKind, RowKey), Tombstone, FixedState>,
    /// Bytes of the texts in their keys.
    n_text_bytes: usize,
    /// What the registry has counted for this service.
    n_counted: usize,
    of_overrides: BTreeMap<RowKey, Tombstone>,
}

impl Tombstones {
    pub(crate) fn new(hasher: FixedState) -> Self {
        Tombstones {
            of_instances: HashMap::with_hasher(hasher),
            n_text_bytes: 0,
            n_counted: 0,
            of_overrides: BTreeMap::new(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.of_instances.is_empty() && self.of_overrides.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.of_instances.len() + self.of_overrides.len()
    }

    pub(crate) fn get(&self, kind: VersionedKind, row: &RowKey) -> Option<&Tombstone> {
        match kind {
            VersionedKind::Override => self.of_overrides.get(row),
            _ if self.of_instances.is_empty() => None,
            _ => self.of_instances.get(&(kind, row.clone())),
        }
    }

    /// All tombstones, in no order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (VersionedKind, &RowKey, &Tombstone)> {
        let of_instances = self
            .of_instances
            .iter()
            .map(|((kind, row), tombstone)| (*kind, row, tombstone));
        let of_overrides = self.of_overrides.iter();
        of_instances.chain(of_overrides.map(|(row, tombstone)| (VersionedKind::Override, row, tombstone)))
    }

    pub(crate) fn insert(&mut self, kind: VersionedKind, row: &RowKey, tombstone: Tombstone) {
        if kind == VersionedKind::Override {
            self.of_overrides.insert(row.clone(), tombstone);
        } else if self.of_instances.insert((kind, row.clone()), tombstone).is_none() {
            self.n_text_bytes += text_bytes(row);
        }
    }

    pub(crate) fn remove(&mut self, kind: VersionedKind, row: &RowKey) {
        if kind == VersionedKind::Override {
            self.of_overrides.remove(row);
        } else if !self.of_instances.is_empty() && self.of_instances.remove(&(kind, row.clone())).is_some() {
            self.n_text_bytes -= text_bytes(row);
        }
    }

    /// Forgets the tombstones of instances that came before `time`, and gives their memory back.
    pub(crate) fn forget_instances_before(&mut self, time: Millis) {
        for ((_, row), _) in self.of_instances.extract_if(|_, tombstone| tombstone.at < time) {
            self.n_text_bytes -= text_bytes(&row);
        }
        self.of_instances.shrink_to_fit();
    }

    /// Forgets the expired tombstones of overrides.
    pub(crate) fn forget_overrides(&mut self, expiry: TombstoneExpiry) {
        self.of_overrides
            .retain(|_, tombstone| !expiry.may_forget(tombstone.stamp, tombstone.at));
    }

    /// The bytes that count for the budget: those at the last call, and those of now. `n_name_bytes`: the size of the
    /// service's name.
    pub(crate) fn recount(&mut self, n_name_bytes: usize) -> (usize, usize) {
        // A full table doubles with the next tombstone.
        let growth = if self.of_instances.len() == self.of_instances.capacity() {
            2
        } else {
            1
        };
        let n_bytes = match self.of_instances.allocation_size() {
            0 => 0,
            table => table * growth + self.n_text_bytes + SERVICE_BYTES + n_name_bytes,
        };
        (std::mem::replace(&mut self.n_counted, n_bytes), n_bytes)
    }
}

/// Short texts stand in the key itself.
fn text_bytes(row: &RowKey) -> usize {
    let long = [&row.ip, &row.cluster]
        .into_iter()
        .filter(|text| text.is_heap_allocated());
    long.map(|text| text.len() + 2 * size_of::<usize>()).sum()
}
