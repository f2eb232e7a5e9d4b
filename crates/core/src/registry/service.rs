//! One service: its rows behind a lock, and the view that readers get without this lock.

use std::collections::BTreeMap;
use std::sync::Arc;

use arc_swap::ArcSwap;
use foldhash::fast::FixedState;
use hashbrown::{HashMap, HashTable};

use crate::clock::{Millis, Stamp};
use crate::events::{InstanceView, Since};
use crate::model::entries::listed_beside;
use crate::model::instance::{Instance, RowAddress, RowKey};
use crate::model::service_key::ServiceKey;
use crate::registry::address_filter::AddressFilter;
use crate::registry::client_id::ClientId;
use crate::registry::further_entries::FurtherEntries;
use crate::registry::last_reads::LastReads;
use crate::registry::masks::Mask;
use crate::registry::operation::VersionedKind;
use crate::registry::overrides::Override;
use crate::registry::publisher_counts::PublisherCounts;
use crate::registry::record::{HiddenRows, Quarantine, ServiceSettings};
use crate::registry::ref_time::RefTime;
use crate::registry::row::{MirroredRow, Publication, Publisher, Row, overlaid};
use crate::registry::tombstones::Tombstones;
use crate::registry::view::ServiceView;
use crate::sync::Mutex;

/// A service with its rows and its view.
#[derive(Debug)]
pub struct Service {
    /// Key of the service.
    pub key: ServiceKey,
    /// Its last reads at this member.
    pub last_reads: LastReads,
    pub(crate) bucket: usize,
    view: ArcSwap<ServiceView>,
    reading: Mutex<Reading>,
    pub(crate) rows: Mutex<Rows>,
}

/// Which list readers get, and its time. They load the view under the lock around this type. Otherwise a slow thread could give
/// an older list a later time, or get the empty list that a guard has just begun to hide.
#[derive(Debug)]
struct Reading {
    /// The last list, while a guard against empty lists shows it to readers.
    held: Option<Box<Held>>,
    ref_time: RefTime,
}

/// The last list of a service that has no instances any more.
#[derive(Debug)]
struct Held {
    view: Arc<ServiceView>,
    until: Millis,
}

/// The rows of a service. Every change of the service needs the lock around this type.
#[derive(Debug)]
pub(crate) struct Rows {
    /// Up to half of the table is empty, so it has only pointers.
    table: HashTable<Box<Row>>,
    /// Covers each publication in the table.
    pub(crate) addresses: AddressFilter,
    pub(crate) overrides: HashMap<RowKey, OverrideRow, FixedState>,
    pub(crate) mirrored: BTreeMap<RowKey, MirroredRow>,
    pub(crate) further: FurtherEntries,
    pub(crate) tombstones: Tombstones,
    /// The rows that the list does not show as they are.
    pub(crate) masks: BTreeMap<RowKey, Mask>,
    /// Settings of the service.
    pub(crate) settings: Option<Arc<ServiceSettings>>,
    /// Rows that are hidden from readers, with their quarantines.
    pub(crate) hidden: Vec<(HiddenRows, Arc<Quarantine>)>,
    /// Number of rows that a client with beats publishes.
    pub(crate) n_beating: usize,
    /// Number of rows that are persistent instances.
    pub(crate) n_persistent: usize,
    /// True when the last rows were persistent instances. The service then takes no others until it is cleaned or deleted.
    pub(crate) was_persistent: bool,
    /// Number of changes of the list.
    pub(crate) n_changes: u64,
    /// Number of changes of the bucket with the last change of a row or a publisher.
    pub(crate) last_change: u64,
    /// What the last census has counted. Writes do not renew it.
    pub(crate) counted: PublisherCounts,
    /// True while the service stands among those that the next cleaning looks at.
    pub(crate) awaits_cleaning: bool,
    /// Wall time of the last change of a row; `None` when there was none since this member began to serve.
    pub(crate) changed_at: Option<Millis>,
    /// Number of rows that are [usable](Instance::is_usable) and not in quarantine.
    pub(crate) n_usable: usize,
    /// Wall time since which it has no such row, if this member has seen that begin.
    pub(crate) unusable_since: Option<Millis>,
    /// Wall time of the first write.
    pub(crate) known_since: Millis,
    /// Time when the last row went.
    pub(crate) empty_since: Option<Millis>,
    /// Entry of the service in the catalogue: true when the service has an instance; `None` when there is no entry.
    pub(crate) listed: Option<bool>,
    /// True until the first write. This write reads the quarantines that operators set before the service existed.
    pub(crate) is_new: bool,
    /// True after the service was removed from the registry. Code with an old reference must look up the service
    /// again.
    pub(crate) is_gone: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct OverrideRow {
    pub(crate) stamp: Stamp,
    pub(crate) value: Arc<Override>,
    /// Time when the row of this override was last seen.
    pub(crate) row_seen: Millis,
    /// True when this process has seen the override on a running, ephemeral instance. One from the disk or a backup may still
    /// wait for its instance.
    pub(crate) has_met_instance: bool,
}

impl Service {
    pub(crate) fn new(key: ServiceKey, view: ServiceView, ref_time: RefTime, seed: u64) -> Self {
        let hasher = FixedState::with_seed(seed);
        Service {
            last_reads: LastReads::default(),
            bucket: key.bucket(),
            view: ArcSwap::from_pointee(view),
            reading: Mutex::new(Reading { held: None, ref_time }),
            rows: Mutex::new(Rows {
                table: HashTable::new(),
                addresses: AddressFilter::for_rows(0),
                overrides: HashMap::with_hasher(hasher.clone()),
                tombstones: Tombstones::new(hasher),
                masks: BTreeMap::new(),
                settings: None,
                hidden: Vec::new(),
                n_beating: 0,
                n_persistent: 0,
                was_persistent: false,
                n_changes: 0,
                last_change: 0,
                counted: PublisherCounts::default(),
                awaits_cleaning: false,
                mirrored: BTreeMap::new(),
                further: FurtherEntries::default(),
                changed_at: None,
                n_usable: 0,
                unusable_since: None,
                known_since: Millis(0),
                empty_since: None,
                listed: None,
                is_new: true,
                is_gone: false,
            }),
            key,
        }
    }

    /// The list that readers get: the current list, or the last list while a guard shows it.
    pub fn shown(&self) -> Arc<ServiceView> {
        self.shown_to(&self.reading.lock())
    }

    /// The list that readers get, and its `lastRefTime`.
    pub(crate) fn read(&self, wall: Millis) -> (Arc<ServiceView>, Millis) {
        let mut reading = self.reading.lock();
        let view = self.shown_to(&reading);
        let time = reading.ref_time.of(view.version(), wall);
        (view, time)
    }

    fn shown_to(&self, reading: &Reading) -> Arc<ServiceView> {
        match &reading.held {
            Some(held) => held.view.clone(),
            None => self.view(),
        }
    }

    /// Time until which readers get the last list; `None` when they get the current list.
    pub(crate) fn held_until(&self) -> Option<Millis> {
        self.reading.lock().held.as_ref().map(|held| held.until)
    }

    pub(crate) fn hold(&self, view: Arc<ServiceView>, until: Millis) {
        self.reading.lock().held = Some(Box::new(Held { view, until }));
    }

    /// Shows readers the current list again. If they got the last list until now, returns its planned end.
    pub(crate) fn let_go(&self) -> Option<Millis> {
        let held = self.reading.lock().held.take();
        held.map(|held| held.until)
    }

    /// Wall time since which this member has had the service without a break.
    pub fn known_since(&self) -> Millis {
        self.rows.lock().known_since
    }

    /// The number of removals that the service remembers.
    pub fn n_tombstones(&self) -> usize {
        self.rows.lock().tombstones.len()
    }

    /// The current list.
    pub fn view(&self) -> Arc<ServiceView> {
        self.view.load_full()
    }

    pub(crate) fn set_view(&self, view: ServiceView) {
        self.view.store(Arc::new(view));
    }
}

impl Rows {
    pub(crate) fn len(&self) -> usize {
        self.table.len()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Row> {
        self.table.iter().map(Box::as_ref)
    }

    pub(crate) fn find(&self, hash: u64) -> Option<&Row> {
        self.table.find(hash, |row| row.hash == hash).map(Box::as_ref)
    }

    pub(crate) fn find_mut(&mut self, hash: u64) -> Option<&mut Row> {
        self.table.find_mut(hash, |row| row.hash == hash).map(Box::as_mut)
    }

    /// The publication of a row by a connection.
    pub(crate) fn publication_of(&self, client: ClientId, hash: u64) -> Option<&Publication> {
        self.find(hash)?.publication(Publisher::Connection(client))
    }

    /// True when a client has deregistered the row after this publication.
    pub(crate) fn is_deregistered(&self, publication: &Publication) -> bool {
        self.deregistered(&publication.instance) > Some(publication.stamp)
    }

    /// The stamp of the last deregistration of an instance's row, while that is remembered.
    pub(crate) fn deregistered(&self, instance: &Instance) -> Option<Stamp> {
        if self.tombstones.is_empty() {
            return None;
        }
        let tombstone = self.tombstones.get(VersionedKind::Beat, &instance.row_key())?;
        (!tombstone.is_expiry).then_some(tombstone.stamp)
    }

    /// The number of orphans of a row.
    pub(crate) fn n_orphans(&self, hash: u64) -> usize {
        let publications = self.find(hash).map(|row| row.publications.as_slice());
        let publications = publications.unwrap_or_default().iter();
        publications.filter(|p| p.is_orphan).count()
    }

    /// Sets the publication of one publisher of a row. Returns its former publication.
    pub(crate) fn set(&mut self, hash: u64, publication: Publication) -> Option<Publication> {
        let publisher = publication.publisher;
        let may_persist = matches!(publisher, Publisher::Store | Publisher::Mirror);
        if may_persist {
            self.n_persistent -= usize::from(self.is_persistent(hash));
        }
        self.addresses.add(&publication.instance);
        let former = self.replace(hash, publication);
        self.drop_outdated_entries(hash);
        if self.addresses.is_full() {
            self.renew_addresses();
        }
        if may_persist {
            self.n_persistent += usize::from(self.is_persistent(hash));
        } else if publisher == Publisher::Beats {
            self.n_beating += usize::from(former.is_none());
        }
        former
    }

    /// Sets the further entries of the publication that a publisher has at a row.
    pub(crate) fn set_further(&mut self, hash: u64, publisher: Publisher, entries: Vec<Arc<Instance>>) {
        if entries.is_empty() && self.further.is_empty() {
            return;
        }
        let row = self.table.find(hash, |row| row.hash == hash);
        if let Some(publication) = row.and_then(|row| row.publication(publisher)) {
            self.further.set(hash, publication, entries);
        }
    }

    /// Further entries go with their publication.
    fn drop_outdated_entries(&mut self, hash: u64) {
        if !self.further.is_empty() {
            let row = self.table.find(hash, |row| row.hash == hash);
            self.further
                .keep_only(hash, row.map_or(&[], |row| &row.publications));
        }
    }

    /// The further entries that readers see beside a row, or would see without a quarantine.
    pub(crate) fn listed_further(&self, key: &RowKey, service: &ServiceKey) -> Vec<Arc<Instance>> {
        if self.further.is_empty() {
            return Vec::new();
        }
        let hash = key.stable_hash(service);
        let Some(shown) = self.find(hash).and_then(Row::shown) else {
            return Vec::new();
        };
        let over = self.overrides.get(key).map(|o| &*o.value);
        let further = self.further.of(hash, shown.publisher).iter();
        listed_beside(
            &overlaid(&shown.instance, over),
            further.map(|entry| overlaid(entry, over)),
        )
    }

    /// Makes room in the filter of addresses, and drops those that are gone.
    #[cold]
    fn renew_addresses(&mut self) {
        let mut addresses = AddressFilter::for_rows(self.len());
        for publication in self.iter().flat_map(|row| &row.publications) {
            addresses.add(&publication.instance);
        }
        self.addresses = addresses;
    }

    #[cold]
    fn is_persistent(&self, hash: u64) -> bool {
        self.find(hash).is_some_and(Row::is_persistent)
    }

    /// A publication for reports: a mirrored one gets the stamp of its version.
    pub(crate) fn dated(&self, publication: &Publication) -> Publication {
        let mut dated = publication.clone();
        if dated.publisher == Publisher::Mirror
            && let Some(row) = self.mirrored.get(&dated.instance.row_key())
        {
            dated.stamp = row.stamp;
        }
        dated
    }

    fn replace(&mut self, hash: u64, mut publication: Publication) -> Option<Publication> {
        match self.find_mut(hash) {
            Some(row) => {
                let (publisher, stamp) = (publication.publisher, publication.stamp);
                for other in row.publications.iter_mut().filter(|p| p.publisher != publisher) {
                    other.is_superseded |= other.stamp < stamp && publication.is_alive();
                    publication.is_superseded |= other.stamp > stamp && other.is_alive();
                }
                match row.publications.iter_mut().find(|p| p.publisher == publisher) {
                    Some(former) => {
                        publication.is_superseded |= former.is_superseded && former.stamp == stamp;
                        Some(std::mem::replace(former, publication))
                    }
                    None => {
                        row.publications.push(publication);
                        None
                    }
                }
            }
            None => {
                let publications = smallvec::SmallVec::from([publication]);
                self.table.insert_unique(
                    hash,
                    Box::new(Row {
                        hash,
                        publications,
                        beats: None,
                        since: Since::default(),
                    }),
                    |row| row.hash,
                );
                None
            }
        }
    }

    /// Removes a publication. Removes the row too if this was its last publication.
    pub(crate) fn remove(&mut self, hash: u64, publisher: Publisher) -> Option<Publication> {
        let row = self.find_mut(hash)?;
        let at = row.publications.iter().position(|p| p.publisher == publisher)?;
        let removed = row.publications.remove(at);
        if publisher == Publisher::Beats {
            row.beats = None;
        }
        if row.publications.is_empty()
            && let Ok(entry) = self.table.find_entry(hash, |row| row.hash == hash)
        {
            entry.remove();
        }
        self.drop_outdated_entries(hash);
        match publisher {
            Publisher::Store | Publisher::Mirror => {
                if removed.instance.is_persistent && !self.is_persistent(hash) {
                    self.n_persistent -= 1;
                    self.was_persistent = self.table.is_empty();
                }
            }
            Publisher::Beats => self.n_beating -= 1,
            Publisher::Connection(_) => {}
        }
        Some(removed)
    }

    /// The instance of a row with the values of its override, and whether a quarantine hides it.
    pub(crate) fn instance_view(&self, hash: u64, key: &RowKey) -> Option<InstanceView> {
        Some(InstanceView {
            instance: self.overlaid(hash, key)?,
            is_quarantined: self.is_quarantined(key),
        })
    }

    pub(crate) fn is_quarantined(&self, key: &RowKey) -> bool {
        self.hidden
            .iter()
            .any(|(rows, _)| rows.has(&key.ip, key.port, &key.cluster))
    }

    /// Ends the masks of one kind. Returns what the list must have for their rows.
    pub(crate) fn unmask(
        &mut self,
        mask: Mask,
        service: &ServiceKey,
    ) -> Vec<(RowKey, Option<Arc<Instance>>)> {
        let keys: Vec<_> = self.masks.extract_if(.., |_, of_row| *of_row == mask).collect();
        let entry = |(key, _): (RowKey, Mask)| {
            let row = self.instance_view(key.stable_hash(service), &key);
            (key, row.and_then(|row| row.listed().cloned()))
        };
        keys.into_iter().map(entry).collect()
    }

    /// Finds the masked row for an address in a request.
    pub(crate) fn masked_target(&self, address: RowAddress<'_>) -> Option<RowKey> {
        if self.masks.is_empty() {
            return None;
        }
        Some(address.row_key()).filter(|key| self.masks.contains_key(key))
    }

    /// Finds the hidden row for an address in a request. The rules are the same as for visible rows.
    pub(crate) fn hidden_target(&self, address: RowAddress<'_>) -> Option<RowKey> {
        if self.hidden.is_empty() {
            return None;
        }
        let same: Vec<RowKey> = self
            .iter()
            .filter_map(|row| Some(row.shown()?.instance.row_key()))
            .filter(|key| key.ip == address.ip && key.port == address.port)
            .collect();
        address.meant_among(same)
    }

    /// The instance that readers see, or would see without a quarantine.
    pub(crate) fn overlaid(&self, hash: u64, key: &RowKey) -> Option<Arc<Instance>> {
        let shown = self.find(hash)?.shown()?;
        let over = self.overrides.get(key).map(|o| &*o.value);
        Some(overlaid(&shown.instance, over))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::answer_budget::AnswerBudget;

    #[test]
    fn ref_times_rise_with_every_version_and_never_fall() {
        let key = ServiceKey::new("", "", "s");
        let budget = Arc::new(AnswerBudget::new(0));
        let service = Service::new(
            key.clone(),
            ServiceView::empty(key, 1, budget),
            RefTime::default(),
            1,
        );
        let times = [(1, 100), (1, 100), (2, 100), (2, 90), (3, 90), (3, 500), (4, 500)]
            .map(|(version, wall)| service.reading.lock().ref_time.of(version, Millis(wall)).0);
        assert_eq!(times, [100, 100, 101, 101, 102, 500, 501]);
    }
}
