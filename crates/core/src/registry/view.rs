//! The list of one service for readers. A list never changes. Each change of the service makes a new one.
//!
//! Rows are kept in chunks sorted by (ip, port, cluster). A change copies the chunk that it changes and the vector of
//! pointers to chunks. The new view shares all other chunks, with their encoded text, with the former view.

use std::cmp::Ordering;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use smol_str::SmolStr;

use crate::model::entries::listed_beside;
use crate::model::instance::{Instance, RowKey};
use crate::model::service_key::ServiceKey;
use crate::registry::answer_budget::{AnswerBudget, Kept, Measured};
use crate::registry::chunk::{
    Chunk, Encoding, HostEncoder, MAX_CHUNK, SelectedChunks, join, text_size, without_comma,
};
use crate::registry::compressed_lists::CompressedLists;
use crate::registry::selection::{Selected, Selection, show_as_healthy};
use crate::sync::Mutex;

/// Largest number of filtered answers that one view keeps.
const MAX_FILTERED: usize = 8;

/// Encoded instances for an answer.
#[derive(Clone, Debug)]
pub struct EncodedHosts {
    /// Text of the instances, separated by commas.
    pub hosts: Bytes,
    /// See [`Selected::reach_protection`].
    pub reach_protection: bool,
}

/// What a view keeps of a selection.
#[derive(Debug)]
enum Answer {
    Text(EncodedHosts),
    Chunks(SelectedChunks),
}

impl Measured for Answer {
    fn n_bytes(&self) -> usize {
        match self {
            Answer::Text(encoded) => encoded.hosts.len(),
            Answer::Chunks(selected) => selected.n_bytes,
        }
    }
}

#[derive(Debug)]
struct Filtered {
    clusters: Option<Arc<[SmolStr]>>,
    healthy_only: bool,
    answer: Kept<Answer>,
}

/// One version of the list of a service.
#[derive(Debug)]
pub struct ServiceView {
    service: ServiceKey,
    version: u64,
    chunks: Vec<Arc<Chunk>>,
    len: usize,
    unhealthy: usize,
    n_disabled: usize,
    /// Number of rows that are enabled and healthy.
    n_serving: usize,
    text_size: usize,
    /// If the share of healthy instances is not above this number, readers see all as healthy. `None` for no such
    /// protection.
    protection: Option<f64>,
    budget: Arc<AnswerBudget>,
    all: OnceLock<Kept>,
    filtered: Mutex<Vec<Filtered>>,
    pub(super) compressed_lists: CompressedLists,
}

impl ServiceView {
    /// The empty list of `service`.
    pub fn empty(service: ServiceKey, version: u64, budget: Arc<AnswerBudget>) -> Self {
        ServiceView {
            service,
            version,
            chunks: Vec::new(),
            len: 0,
            unhealthy: 0,
            n_disabled: 0,
            n_serving: 0,
            text_size: 0,
            protection: None,
            budget,
            all: OnceLock::new(),
            filtered: Mutex::new(Vec::new()),
            compressed_lists: CompressedLists::default(),
        }
    }

    /// The service.
    pub fn service(&self) -> &ServiceKey {
        &self.service
    }

    /// Version of the list. Every change of any service on this node gets a greater number.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Number of rows, disabled ones included.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Numbers of rows that are enabled and healthy, and of disabled rows.
    pub(super) fn n_serving_and_disabled(&self) -> (usize, usize) {
        (self.n_serving, self.n_disabled)
    }

    /// True when there is no row.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// If the share of healthy instances is not above this number, readers see all as healthy. `None` for no such
    /// protection.
    pub fn protection(&self) -> Option<f64> {
        self.protection
    }

    /// Approximate length of the text of all rows, in bytes.
    pub fn text_size(&self) -> usize {
        self.text_size
    }

    pub(super) fn encoding<'a>(&'a self, encoder: &'a dyn HostEncoder) -> Encoding<'a> {
        Encoding {
            service: &self.service,
            budget: &self.budget,
            encoder,
        }
    }

    /// All rows, sorted by (ip, port, cluster).
    pub fn instances(&self) -> impl Iterator<Item = &Arc<Instance>> + Clone {
        self.chunks.iter().flat_map(|chunk| chunk.rows.iter())
    }

    /// What lists have: each row, and its [further entries](crate::model::entries) after it.
    pub fn entries(&self) -> impl Iterator<Item = &Arc<Instance>> + Clone {
        self.chunks.iter().flat_map(|chunk| chunk.entries())
    }

    /// The further entries of a row.
    pub fn further_entries(&self, key: &RowKey) -> &[Arc<Instance>] {
        let chunk = self.chunks.get(self.chunk_of(&key.ip, key.port, &key.cluster));
        let further = chunk.and_then(|it| {
            it.further
                .get(it.further_range((&key.ip, key.port, &key.cluster)))
        });
        further.unwrap_or_default()
    }

    /// The rows that have further entries.
    pub(super) fn rows_with_entries(&self) -> impl Iterator<Item = &Arc<Instance>> {
        let chunks = self.chunks.iter().filter(|chunk| !chunk.further.is_empty());
        chunks.flat_map(|chunk| {
            chunk
                .rows
                .iter()
                .filter(|row| !chunk.further_range(row.row()).is_empty())
        })
    }

    /// The row with this key.
    pub fn get(&self, ip: &str, port: u16, cluster: &str) -> Option<&Arc<Instance>> {
        let chunk = self.chunks.get(self.chunk_of(ip, port, cluster))?;
        let at = chunk
            .rows
            .binary_search_by(|i| compare(i, ip, port, cluster))
            .ok()?;
        chunk.rows.get(at)
    }

    /// The rows with this address, of all clusters.
    pub fn at(&self, ip: &str, port: u16) -> Vec<&Arc<Instance>> {
        let start = self.chunk_of(ip, port, "");
        self.chunks
            .iter()
            .skip(start)
            .flat_map(|chunk| chunk.rows.iter())
            .skip_while(|i| (i.ip.as_str(), i.port) < (ip, port))
            .take_while(|i| (i.ip.as_str(), i.port) == (ip, port))
            .collect()
    }

    /// The instances that `selection` takes. If too few of them are healthy, returns all as healthy.
    pub fn select(&self, selection: &Selection<'_>) -> Selected {
        selection.select(self.instances(), self.protection)
    }

    /// The instances to which a reader with this `selection` sends calls.
    pub fn called(&self, selection: Selection<'_>) -> impl Iterator<Item = &Arc<Instance>> {
        selection.called(self.instances(), self.protection)
    }

    /// The entries that a reader with this `selection` gets. The protection threshold counts each row once.
    pub fn select_entries(&self, selection: &Selection<'_>) -> Selected {
        let mut selected = selection.select(self.entries(), None);
        selected.reach_protection = selection.reaches_protection(self.instances(), self.protection);
        if selected.reach_protection {
            show_as_healthy(&mut selected.instances);
        }
        selected
    }

    /// True when a reader of all clusters sees all instances as healthy, although some are not.
    pub fn is_protected(&self) -> bool {
        self.n_serving + self.n_disabled < self.len
            && Selection::default().reaches_protection(self.instances(), self.protection)
    }

    /// The encoded instances that `selection` takes. Readers of the same version share the text, so all callers must
    /// use encoders that write the same text.
    pub fn encoded(&self, selection: &Selection<'_>, encoder: &dyn HostEncoder) -> EncodedHosts {
        if self.is_whole_for(selection) {
            return EncodedHosts {
                hosts: self.encoded_whole(encoder),
                reach_protection: false,
            };
        }
        self.encoded_filtered(selection, encoder)
    }

    fn encoded_whole(&self, encoder: &dyn HostEncoder) -> Bytes {
        if let [only] = self.chunks.as_slice() {
            return without_comma(only.encoded(self.encoding(encoder)));
        }
        if let Some(kept) = self.all.get() {
            return kept.value.clone();
        }
        let parts: Vec<_> = self
            .chunks
            .iter()
            .map(|chunk| chunk.encoded(self.encoding(encoder)))
            .collect();
        let bytes = without_comma(parts.concat().into());
        if let Some(kept) = self.budget.keep(bytes.clone()) {
            let _ = self.all.set(kept);
        }
        bytes
    }

    fn encoded_filtered(&self, selection: &Selection<'_>, encoder: &dyn HostEncoder) -> EncodedHosts {
        let kept = self.kept(selection, |answer| match answer {
            Answer::Text(encoded) => Some(encoded.clone()),
            Answer::Chunks(_) => None,
        });
        kept.unwrap_or_else(|| {
            let Selected {
                instances,
                reach_protection,
            } = self.select_entries(selection);
            let hosts = without_comma(join(&self.service, instances.iter(), encoder));
            let encoded = EncodedHosts {
                hosts,
                reach_protection,
            };
            self.keep(selection, Answer::Text(encoded.clone()));
            encoded
        })
    }

    /// The rows that `selection` takes, in chunks whose texts its readers share.
    pub(super) fn selected_chunks(&self, selection: &Selection<'_>) -> SelectedChunks {
        if self.is_whole_for(selection) {
            return SelectedChunks {
                chunks: self.chunks.as_slice().into(),
                reach_protection: false,
                n_bytes: 0,
            };
        }
        let kept = self.kept(selection, |answer| match answer {
            Answer::Chunks(selected) => Some(selected.clone()),
            Answer::Text(_) => None,
        });
        kept.unwrap_or_else(|| {
            let selected = SelectedChunks::of(&self.chunks, selection, self.protection);
            self.keep(selection, Answer::Chunks(selected.clone()));
            selected
        })
    }

    fn is_whole_for(&self, selection: &Selection<'_>) -> bool {
        selection.cluster_names().is_none()
            && (!selection.healthy_only || self.unhealthy == 0)
            && self.protection.is_none()
    }

    fn kept<T>(&self, selection: &Selection<'_>, in_form: impl Fn(&Answer) -> Option<T>) -> Option<T> {
        let clusters = selection.cluster_names();
        let is_same =
            |f: &&Filtered| f.healthy_only == selection.healthy_only && f.clusters.as_ref() == clusters;
        let filtered = self.filtered.lock();
        filtered
            .iter()
            .filter(is_same)
            .find_map(|f| in_form(&f.answer.value))
    }

    fn keep(&self, selection: &Selection<'_>, answer: Answer) {
        let Some(answer) = self.budget.keep(answer) else {
            return;
        };
        let mut filtered = self.filtered.lock();
        if filtered.len() == MAX_FILTERED {
            filtered.remove(0);
        }
        filtered.push(Filtered {
            clusters: selection.cluster_names().cloned(),
            healthy_only: selection.healthy_only,
            answer,
        });
    }

    /// Makes a new version of this list. Each change sets a row (`Some`) or removes a row (`None`).
    pub fn changed(
        &self,
        version: u64,
        changes: &[(RowKey, Option<Arc<Instance>>)],
        protection: Option<f64>,
    ) -> Self {
        self.changed_with_entries(version, changes, protection, &|_| Vec::new())
    }

    /// Does the same, and gives each row that it sets the entries that `further` has for it.
    pub fn changed_with_entries(
        &self,
        version: u64,
        changes: &[(RowKey, Option<Arc<Instance>>)],
        protection: Option<f64>,
        further: &dyn Fn(&RowKey) -> Vec<Arc<Instance>>,
    ) -> Self {
        let mut next = ServiceView::empty(self.service.clone(), version, self.budget.clone());
        next.chunks = self.chunks.clone();
        next.len = self.len;
        next.unhealthy = self.unhealthy;
        (next.n_disabled, next.n_serving) = (self.n_disabled, self.n_serving);
        next.text_size = self.text_size;
        next.protection = protection;
        for (key, row) in changes {
            let further = row
                .as_ref()
                .map(|row| (row, further(key)))
                .filter(|(_, it)| !it.is_empty());
            let further = further.map(|(row, further)| listed_beside(row, further));
            next.change(key, row.as_ref(), further.unwrap_or_default());
        }
        next
    }

    fn chunk_of(&self, ip: &str, port: u16, cluster: &str) -> usize {
        let before = |chunk: &Arc<Chunk>| {
            chunk
                .rows
                .last()
                .is_some_and(|i| compare(i, ip, port, cluster) == Ordering::Less)
        };
        self.chunks
            .partition_point(before)
            .min(self.chunks.len().saturating_sub(1))
    }

    fn change(&mut self, key: &RowKey, row: Option<&Arc<Instance>>, further: Vec<Arc<Instance>>) {
        if self.chunks.is_empty() {
            self.chunks.push(Chunk::of(Vec::new()));
        }
        let at_chunk = self.chunk_of(&key.ip, key.port, &key.cluster);
        let Some(shared) = self.chunks.get_mut(at_chunk) else {
            return;
        };
        let chunk = Arc::make_mut(shared);
        chunk.forget_text();
        if !further.is_empty() || !chunk.further.is_empty() {
            self.text_size += further.iter().map(|entry| text_size(entry)).sum::<usize>();
            let place = chunk.further_range((&key.ip, key.port, &key.cluster));
            self.text_size -= chunk
                .further
                .splice(place, further)
                .map(|entry| text_size(&entry))
                .sum::<usize>();
        }
        let found = chunk
            .rows
            .binary_search_by(|i| compare(i, &key.ip, key.port, &key.cluster));
        let former = match (found, row) {
            (Ok(at), Some(row)) => Some(std::mem::replace(&mut chunk.rows[at], row.clone())),
            (Ok(at), None) => Some(chunk.rows.remove(at)),
            (Err(at), Some(row)) => {
                chunk.rows.insert(at, row.clone());
                None
            }
            (Err(_), None) => None,
        };
        let n_rows = chunk.rows.len();
        if n_rows > MAX_CHUNK {
            let upper = chunk.split_off(n_rows / 2);
            self.chunks.insert(at_chunk + 1, upper);
        } else if n_rows == 0 {
            self.chunks.remove(at_chunk);
        } else if n_rows < MAX_CHUNK / 4 && former.is_some() && row.is_none() {
            self.merge_with_next(at_chunk);
        }
        self.len = self.len + usize::from(row.is_some()) - usize::from(former.is_some());
        let recount = |n: usize, counts: fn(&Arc<Instance>) -> bool| {
            n + usize::from(row.is_some_and(counts)) - usize::from(former.as_ref().is_some_and(counts))
        };
        self.unhealthy = recount(self.unhealthy, |i| !i.healthy);
        self.n_disabled = recount(self.n_disabled, |i| !i.enabled);
        self.n_serving = recount(self.n_serving, |i| i.enabled && i.healthy);
        self.text_size =
            self.text_size + row.map_or(0, |i| text_size(i)) - former.map_or(0, |i| text_size(&i));
    }

    /// Joins two small chunks, so that a shrinking list does not keep many small ones.
    fn merge_with_next(&mut self, at: usize) {
        let fits = match (self.chunks.get(at), self.chunks.get(at + 1)) {
            (Some(a), Some(b)) => a.rows.len() + b.rows.len() <= MAX_CHUNK / 2,
            _ => false,
        };
        if fits {
            let next = self.chunks.remove(at + 1);
            if let Some(chunk) = self.chunks.get_mut(at) {
                let chunk = Arc::make_mut(chunk);
                chunk.rows.extend(next.rows.iter().cloned());
                chunk.further.extend(next.further.iter().cloned());
            }
        }
    }
}

fn compare(instance: &Instance, ip: &str, port: u16, cluster: &str) -> Ordering {
    instance.row().cmp(&(ip, port, cluster))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;
    use crate::registry::host_texts::HostTexts;

    struct Plain;

    impl HostEncoder for Plain {
        fn encode(&self, _: &ServiceKey, i: &Instance, out: &mut Vec<u8>) {
            out.extend_from_slice(format!("{}:{}/{}/{}", i.ip, i.port, i.weight, i.healthy).as_bytes());
        }
    }

    fn fresh(limit: usize) -> ServiceView {
        ServiceView::empty(
            ServiceKey::new("", "", "s"),
            0,
            Arc::new(AnswerBudget::new(limit)),
        )
    }

    fn text(view: &ServiceView, clusters: &str, healthy_only: bool) -> String {
        let hosts = view
            .encoded(
                &Selection {
                    clusters: Some(&clusters.into()),
                    healthy_only,
                },
                &Plain,
            )
            .hosts;
        String::from_utf8(hosts.to_vec()).unwrap()
    }

    /// The text in pieces, whose total length must be known before.
    fn text_in_pieces(view: &Arc<ServiceView>, clusters: &str, healthy_only: bool) -> String {
        let clusters = clusters.into();
        let selection = Selection {
            clusters: Some(&clusters),
            healthy_only,
        };
        let texts = HostTexts::new(view, &selection, Plain);
        assert_eq!(texts.reach_protection(), view.select(&selection).reach_protection);
        let n_bytes = texts.n_bytes();
        let text = String::from_utf8(texts.flatten().collect()).unwrap();
        assert_eq!(text.len(), n_bytes);
        text
    }

    fn slow_text(view: &ServiceView, clusters: &str, healthy_only: bool) -> String {
        let selected = view.select_entries(&Selection {
            clusters: Some(&clusters.into()),
            healthy_only,
        });
        let parts: Vec<_> = selected
            .instances
            .iter()
            .map(|i| format!("{}:{}/{}/{}", i.ip, i.port, i.weight, i.healthy))
            .collect();
        parts.join(",")
    }

    proptest! {
        /// Any sequence of changes leaves the same rows as a plain sorted map, in the same order, and every encoded
        /// answer equals the one made without caches.
        #[test]
        fn equals_a_sorted_map(
            changes in proptest::collection::vec((0u16..300, 0u8..6, proptest::bool::ANY, 0u8..3), 1..600),
            protection in proptest::option::of(0.5..1.0),
            budget in proptest::sample::select(&[0, 30_000, 1 << 20][..]),
        ) {
            let mut view = fresh(budget);
            let mut model = BTreeMap::new();
            for (n, (port, kind, remove, n_further)) in changes.into_iter().enumerate() {
                let mut instance = Instance::at("10.0.0.1", port);
                instance.weight = n as f64;
                instance.healthy = kind != 1;
                instance.enabled = kind != 2;
                if kind == 3 {
                    instance.cluster = "c1".into();
                }
                let key = instance.row_key();
                let entry = |n| Arc::new(Instance { weight: instance.weight + f64::from(n), ..instance.clone() });
                let entries: Vec<_> = (0..=n_further).map(entry).collect();
                let row = (!remove).then(|| entries[0].clone());
                match &row {
                    Some(_) => model.insert(key.clone(), entries.clone()),
                    None => model.remove(&key),
                };
                view = view.changed_with_entries(n as u64 + 1, &[(key, row)], protection, &|_| entries[1..].to_vec());
                if n % 7 == 0 {
                    text(&view, "", false);
                }
            }
            prop_assert_eq!(view.len(), model.len());
            prop_assert_eq!(view.text_size(), model.values().flatten().map(|row| text_size(row)).sum::<usize>());
            let view = Arc::new(view);
            prop_assert!(view.instances().eq(model.values().map(|entries| &entries[0])));
            prop_assert!(view.entries().eq(model.values().flatten()));
            for (key, entries) in &model {
                prop_assert_eq!(view.get(&key.ip, key.port, &key.cluster), entries.first());
                prop_assert_eq!(view.further_entries(key), &entries[1..]);
            }
            for clusters in ["", "c1", "DEFAULT,c1", "zz"] {
                for healthy_only in [false, true] {
                    let slow = slow_text(&view, clusters, healthy_only);
                    prop_assert_eq!(text_in_pieces(&view, clusters, healthy_only), slow.clone());
                    prop_assert_eq!(text(&view, clusters, healthy_only), slow.clone());
                    prop_assert_eq!(text(&view, clusters, healthy_only), slow);
                }
            }
        }
    }

    #[test]
    fn answers_stay_within_the_budget_and_give_it_back() {
        let mut view = fresh(100);
        let budget = view.budget.clone();
        for port in 0..200 {
            let instance = Instance::at("10.0.0.1", port);
            view = view.changed(
                u64::from(port),
                &[(instance.row_key(), Some(Arc::new(instance)))],
                None,
            );
        }
        let view = Arc::new(view);
        assert_eq!(text(&view, "", false), slow_text(&view, "", false));
        assert_eq!(text_in_pieces(&view, "", false), slow_text(&view, "", false));
        assert!(budget.used() <= 100);
        text(&view, "zz", true);
        drop(view);
        assert_eq!(budget.used(), 0);
    }
}
