//! A list of Nacos, by where its instances come from.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rollcall_core::registry::FurtherByRow;
use rollcall_core::{Entries, Instance, RowKey, ServiceKey};

use crate::batch::is_further_entry;
use crate::message::{ID_PREFIX, NacosList, Rows};

#[derive(Debug, Default)]
pub(crate) struct SortedList {
    /// The instances of clients of Nacos.
    pub(crate) foreign: Rows,
    /// The instances that a bridge has exported. The copies of a row differ while a change spreads, or a Nacos node is dead.
    pub(crate) exported: BTreeMap<RowKey, Vec<Arc<Instance>>>,
    /// The further entries of the foreign rows.
    pub(crate) further: FurtherByRow,
    pub(crate) is_protected: bool,
}

impl SortedList {
    pub(crate) fn new(service: &ServiceKey, list: NacosList) -> Self {
        let mut sorted = SortedList {
            is_protected: list.is_protected,
            ..SortedList::default()
        };
        list.instances
            .into_iter()
            .for_each(|instance| sorted.add(service, instance));
        sorted.sort_out_further();
        sorted
    }

    /// Nacos also lists an address twice while two publishers have it. An entry that tells consumers something else has other
    /// metadata, and one with another health would get that of its row.
    fn sort_out_further(&mut self) {
        self.further.retain(|key, further| {
            let Some(first) = self.foreign.get(key) else {
                return false;
            };
            let mut entries = Entries::of(first.clone());
            for entry in further.drain(..).filter(|entry| entry.healthy == first.healthy) {
                if !entries
                    .iter()
                    .any(|known| known.metadata.has_same_pairs(&entry.metadata))
                {
                    entries.push(entry);
                }
            }
            *further = entries.further;
            !further.is_empty()
        });
    }

    fn add(&mut self, service: &ServiceKey, mut instance: Instance) {
        let key = instance.row_key();
        let id = instance.instance_id.take();
        if let Some(id) = id.as_ref().filter(|id| id.starts_with(ID_PREFIX)) {
            if !is_further_entry(id, &key) {
                self.exported.entry(key).or_default().push(Arc::new(instance));
            }
            return;
        }
        instance.instance_id = id.filter(|id| !id.is_empty() && !instance.has_usual_id(id, service));
        let is_worse =
            |known: &Arc<Instance>| (known.healthy, known.weight) < (instance.healthy, instance.weight);
        let other = match self.foreign.get(&key).is_none_or(is_worse) {
            true => self.foreign.insert(key.clone(), Arc::new(instance)),
            false => Some(Arc::new(instance)),
        };
        if let Some(other) = other {
            self.further.entry(key).or_default().push(other);
        }
    }

    /// Replaces the disabled instances, which no push has. Drops from `disabled` those that the list shows as enabled.
    pub(crate) fn set_disabled(&mut self, service: &ServiceKey, disabled: &mut Vec<Instance>) {
        self.foreign.retain(|_, instance| instance.enabled);
        self.further.retain(|key, _| self.foreign.contains_key(key));
        self.exported
            .retain(|_, copies| copies.iter().any(|copy| copy.enabled));
        disabled.retain(|instance| !self.has(&instance.row_key()));
        disabled
            .iter()
            .for_each(|instance| self.add(service, instance.clone()));
        self.sort_out_further();
    }

    fn has(&self, row: &RowKey) -> bool {
        self.foreign.contains_key(row) || self.exported.contains_key(row)
    }

    /// Whether it has all rows of an earlier list, and more.
    pub(crate) fn has_grown_from(&self, former: &SortedList) -> bool {
        let former: BTreeSet<_> = former.foreign.keys().chain(former.exported.keys()).collect();
        former.iter().all(|row| self.has(row)) && self.foreign.len() + self.exported.len() > former.len()
    }
}
