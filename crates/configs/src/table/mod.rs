//! All configurations of this member's copy of the store, without their texts.

mod creation_order;
mod prefix;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Bound, ControlFlow, Range};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::RwLock;
use rollcall_consensus::parts::configurations::rules::Rule;
use rollcall_consensus::parts::configurations::{Audience, Change, Release, ReleaseKey, reserved};
use rollcall_core::model::audience::{Channel, EVERYBODY, is_address};
use rollcall_core::{ConfigurationKey, NameRange, RecentKeys};
use rollcall_node::pattern_watches::{Names, Watched};
use smol_str::SmolStr;

use self::creation_order::CreationOrder;

/// Who reads a configuration. Gray releases are for some readers only.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reader {
    /// IP address.
    pub ip: SmolStr,
    /// Tag of the reader.
    pub tag: Tag,
    /// How a client reads. `None` for an operator, who wants the formal release during a rollout too.
    pub channel: Option<Channel>,
}

/// The tag of a reader.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Tag {
    /// None.
    #[default]
    None,
    /// The reader takes the release for its tag if there is one, and else the formal release.
    Own(SmolStr),
    /// The reader wants the release for this tag, and nothing else.
    Only(SmolStr),
}

/// All releases of a configuration, sorted. Most configurations have one, for which a map would take ten times the memory.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Releases(
    Vec<(ReleaseKey, Arc<Release>)>,
    /// The readers of the gray release by addresses. A rollout may have thousands.
    Option<Arc<BTreeSet<SmolStr>>>,
);

impl Releases {
    /// One release.
    pub fn get(&self, which: &ReleaseKey) -> Option<&Arc<Release>> {
        self.0.get(self.place(which).ok()?).map(|(_, release)| release)
    }

    /// The index of a release, or else the index at which it belongs.
    fn place(&self, which: &ReleaseKey) -> Result<usize, usize> {
        self.0.binary_search_by(|(other, _)| other.cmp(which))
    }

    /// Sets or removes a release, and returns the former one.
    fn set(&mut self, which: ReleaseKey, now: Option<Arc<Release>>) -> Option<Arc<Release>> {
        if which == ReleaseKey::Beta {
            self.1 = match now.as_ref().and_then(|now| now.audience.as_ref()) {
                Some(Audience::Addresses(all)) => {
                    Some(Arc::new(all.split(',').map(|one| one.trim().into()).collect()))
                }
                _ => None,
            };
        }
        let (at, former) = match self.place(&which) {
            Ok(at) => (at, Some(self.0.remove(at).1)),
            Err(at) => (at, None),
        };
        if let Some(now) = now {
            self.0.reserve_exact(1);
            self.0.insert(at, (which, now));
        }
        former
    }

    /// What readers notice of all releases.
    fn seen(&self) -> impl Iterator<Item = impl PartialEq> {
        self.0.iter().map(|(which, release)| (which, seen(Some(release))))
    }

    /// The formal release, for all who read no gray release.
    pub fn formal(&self) -> Option<&Arc<Release>> {
        self.get(&ReleaseKey::Formal)
    }

    /// All releases.
    pub fn all(&self) -> impl Iterator<Item = &Arc<Release>> {
        self.0.iter().map(|(_, release)| release)
    }

    /// All gray releases.
    pub fn gray(&self) -> impl Iterator<Item = &Arc<Release>> {
        self.all().filter(|release| release.audience.is_some())
    }

    /// True when the gray release by addresses has this one.
    fn is_gray_for(&self, Reader { ip, channel, .. }: &Reader) -> bool {
        let (Some(all), Some(channel)) = (&self.1, channel) else {
            return false;
        };
        all.contains(EVERYBODY) || (is_address(ip) && all.contains(ip)) || all.contains(&channel.entry(ip))
    }

    /// The release that a reader gets. The addresses of a release count before its tag.
    pub fn for_reader(&self, reader: &Reader) -> Option<&Arc<Release>> {
        let beta = self
            .is_gray_for(reader)
            .then(|| self.get(&ReleaseKey::Beta))
            .flatten();
        beta.or_else(|| match &reader.tag {
            Tag::None => self.formal(),
            Tag::Own(tag) => self.get(&ReleaseKey::Tag(tag.clone())).or_else(|| self.formal()),
            Tag::Only(tag) => self.get(&ReleaseKey::Tag(tag.clone())),
        })
    }
}

/// Number of configurations that a search reads under one lock.
const STEP: usize = 256;
/// Number of keys in a row outside its range after which a search jumps ahead. A jump costs about as much as reading them.
const MISSES: usize = 32;

/// A part of the formal releases that a search has found, in the order of their creation.
#[derive(Debug, Default)]
pub struct Found {
    /// Number of all that it has found.
    pub n_all: usize,
    /// The part.
    pub items: Vec<(ConfigurationKey, Arc<Release>)>,
}

/// A configuration of which readers may get another text now.
#[derive(Debug)]
pub struct Replaced {
    /// The configuration.
    pub key: ConfigurationKey,
    /// Its releases before the change, if a gray release was among them or has come.
    pub before: Option<Releases>,
}

type Sorted = BTreeMap<ConfigurationKey, Releases>;

/// All keys of the store. Those of [`reserved`] groups are apart, so that a scan or a count of configurations cannot meet them.
#[derive(Debug, Default)]
struct All {
    configurations: Sorted,
    reserved: Sorted,
    /// Those of `configurations` that have a gray release, once more. They are few.
    gray: Sorted,
}

impl All {
    fn of_group(&self, group: &str) -> &Sorted {
        match group.starts_with(reserved::PREFIX) {
            true => &self.reserved,
            false => &self.configurations,
        }
    }

    fn get(&self, key: &ConfigurationKey) -> Option<&Releases> {
        self.of_group(key.group()).get(key)
    }

    fn iter(&self) -> impl Iterator<Item = (&ConfigurationKey, &Releases)> {
        self.configurations.iter().chain(&self.reserved)
    }

    /// Sets a release, and returns the former one.
    fn set(
        &mut self,
        key: &ConfigurationKey,
        which: ReleaseKey,
        now: Option<Arc<Release>>,
    ) -> Option<Arc<Release>> {
        let is_reserved = key.group().starts_with(reserved::PREFIX);
        let sorted = match is_reserved {
            true => &mut self.reserved,
            false => &mut self.configurations,
        };
        let releases = sorted.entry(key.clone()).or_default();
        let former = releases.set(which, now);
        match !is_reserved && releases.gray().next().is_some() {
            true => self.gray.insert(key.clone(), releases.clone()),
            false => self.gray.remove(key),
        };
        if releases.0.is_empty() {
            sorted.remove(key);
        }
        former
    }
}

/// The table.
#[derive(Debug, Default)]
pub struct Table {
    state: RwLock<State>,
    /// The version of [`State::recent`], for readers without the lock.
    version: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    all: All,
    by_id: CreationOrder,
    /// The keys that have last got or lost their formal release.
    recent: RecentKeys<ConfigurationKey>,
    /// Size of the texts of all releases.
    n_bytes: u64,
    /// What the store has told since it began anew. Readers go on with the former table until all is told.
    anew: Option<All>,
    /// See [`Change::Complete`].
    is_complete: bool,
    rules: Arc<[Rule]>,
}

impl State {
    fn index(&mut self) {
        self.n_bytes = self
            .all
            .iter()
            .flat_map(|(_, releases)| releases.all())
            .map(|release| release.size)
            .sum();
        self.by_id = CreationOrder::default();
        for (key, releases) in self.all.iter() {
            if let Some(formal) = releases.formal() {
                self.by_id.insert(formal.id, key);
            }
        }
    }
}

impl Table {
    /// Begins to collect all rows again, as after a snapshot. Readers see the former ones until that has ended.
    pub fn begin_reload(&self) {
        self.state.write().anew = Some(All::default());
    }

    /// Takes changes in one step, so that no reader finds a part of a set. Returns what each has done.
    pub fn apply_changes<'a>(&self, changes: impl Iterator<Item = &'a Change>) -> Vec<Option<Replaced>> {
        let mut state = self.state.write();
        changes.map(|change| self.apply(&mut state, change)).collect()
    }

    fn apply(&self, state: &mut State, change: &Change) -> Option<Replaced> {
        let (key, which, now) = match change {
            Change::Complete => {
                state.is_complete = true;
                return None;
            }
            Change::Rules(rules) => {
                state.rules = rules.as_slice().into();
                return None;
            }
            Change::Recorded(_) | Change::Marked(..) | Change::Set(_) => return None,
            Change::Release { key, which, now } => {
                (key, which.clone(), now.as_deref().cloned().map(Arc::new))
            }
        };
        let key = ConfigurationKey::new(&key.namespace, &key.group, &key.data_id);
        if let Some(anew) = &mut state.anew {
            anew.set(&key, which, now);
            return None;
        }
        let is_formal = which == ReleaseKey::Formal;
        let before = match is_formal {
            true => state.all.gray.get(&key).cloned(),
            false => Some(state.all.get(&key).cloned().unwrap_or_default()),
        };
        let former = state.all.set(&key, which, now.clone());
        state.n_bytes += now.as_ref().map_or(0, |now| now.size);
        state.n_bytes -= former.as_ref().map_or(0, |former| former.size);
        if is_formal {
            if let Some(former) = &former {
                state.by_id.remove(former.id, &key);
            }
            if let Some(now) = &now {
                state.by_id.insert(now.id, &key);
            }
            if former.is_some() != now.is_some() {
                state.recent.note(&key);
                self.version.fetch_add(1, Ordering::AcqRel);
            }
        }
        (seen(former.as_ref()) != seen(now.as_ref())).then_some(Replaced { key, before })
    }

    /// Ends what [`Table::begin_reload`] has begun. Returns the configurations of which readers may get another text now.
    pub fn complete(&self) -> Vec<ConfigurationKey> {
        let mut state = self.state.write();
        let Some(anew) = state.anew.take() else {
            return Vec::new();
        };
        let former = std::mem::replace(&mut state.all, anew);
        state.index();
        state.recent.note_all();
        self.version.fetch_add(1, Ordering::AcqRel);
        let changed = state
            .all
            .iter()
            .filter(|(key, now)| former.get(key).is_none_or(|former| former.seen().ne(now.seen())));
        let gone = former.iter().filter(|(key, _)| state.all.get(key).is_none());
        changed.chain(gone).map(|(key, _)| key.clone()).collect()
    }

    /// Size of the texts of all releases, in bytes.
    pub fn n_bytes(&self) -> u64 {
        self.state.read().n_bytes
    }

    /// The release of a configuration that a reader gets.
    pub fn release(&self, key: &ConfigurationKey, reader: &Reader) -> Option<Arc<Release>> {
        self.state.read().all.get(key)?.for_reader(reader).cloned()
    }

    /// All releases of a configuration; none if there is no such configuration.
    pub fn releases(&self, key: &ConfigurationKey) -> Releases {
        self.state.read().all.get(key).cloned().unwrap_or_default()
    }

    /// The releases that a configuration will have after [`Table::complete`].
    pub fn coming_releases(&self, key: &ConfigurationKey) -> Releases {
        let state = self.state.read();
        let all = state.anew.as_ref().unwrap_or(&state.all);
        all.get(key).cloned().unwrap_or_default()
    }

    /// All rules, in the order of their patterns.
    pub fn rules(&self) -> Arc<[Rule]> {
        self.state.read().rules.clone()
    }

    /// The configuration with this id.
    pub fn with_id(&self, id: u64) -> Option<ConfigurationKey> {
        self.state.read().by_id.get(id).cloned()
    }

    /// The formal releases of a namespace that `matches` picks, in the order of their creation.
    pub fn find(
        &self,
        namespace: &str,
        matches: impl Fn(&ConfigurationKey, &Release) -> bool,
    ) -> Vec<(ConfigurationKey, Arc<Release>)> {
        let range = NameRange::around(Some(namespace), "", "");
        self.find_page(range, 0..usize::MAX, matches).items
    }

    /// The same within a range, and only those at the given positions.
    pub fn find_page(
        &self,
        range: NameRange<'_>,
        positions: Range<usize>,
        matches: impl Fn(&ConfigurationKey, &Release) -> bool,
    ) -> Found {
        let (mut found, mut last_id) = (Found::default(), u64::MAX);
        let sort = |found: &mut Found| {
            found.items.sort_unstable_by_key(|(_, release)| release.id);
            found.items.truncate(positions.end);
        };
        self.scan_range(range, None, |key, releases| {
            if let Some(release) = releases.formal().filter(|release| matches(key, release)) {
                found.n_all += 1;
                if release.id <= last_id {
                    found.items.push((key.clone(), release.clone()));
                }
                if found.items.len() / 2 > positions.end {
                    // No newer one can be on the page any more.
                    sort(&mut found);
                    last_id = found.items.last().map_or(0, |(_, last)| last.id);
                }
            }
            ControlFlow::Continue(())
        });
        sort(&mut found);
        found.items.drain(..positions.start.min(found.items.len()));
        found
    }

    /// The formal releases of a namespace at the given positions, without a search. Holds the lock for all, so ask for few.
    pub fn page(&self, namespace: &str, positions: Range<usize>) -> Found {
        let state = self.state.read();
        let Some(by_id) = state.by_id.of(namespace) else {
            return Found::default();
        };
        let keys = by_id.values().skip(positions.start).take(positions.len());
        let items = keys.filter_map(|key| Some((key.clone(), state.all.get(key)?.formal()?.clone())));
        Found {
            n_all: by_id.len(),
            items: items.collect(),
        }
    }

    /// All gray releases of a namespace.
    pub fn gray(&self, namespace: &str) -> Vec<(ConfigurationKey, Arc<Release>)> {
        let mut found = Vec::new();
        let range = NameRange::around(Some(namespace), "", "");
        self.scan_gray(range, None, |key, releases| {
            found.extend(releases.gray().map(|release| (key.clone(), release.clone())));
            ControlFlow::Continue(())
        });
        found
    }

    /// [`Table::scan_range`] for one namespace or for all.
    pub fn scan_after(
        &self,
        namespace: Option<&str>,
        after: Option<&ConfigurationKey>,
        visit: impl FnMut(&ConfigurationKey, &Releases) -> ControlFlow<()>,
    ) {
        self.scan_range(NameRange::around(namespace, "", ""), after, visit);
    }

    /// Visits the configurations of a range after a key in order, until `visit` breaks. Holds the lock for few at a time,
    /// because a waiting change stops all readers. So `visit` must be quick, and must not call the table.
    pub fn scan_range(
        &self,
        range: NameRange<'_>,
        after: Option<&ConfigurationKey>,
        mut visit: impl FnMut(&ConfigurationKey, &Releases) -> ControlFlow<()>,
    ) {
        self.scan_in(&|all| &all.configurations, range, after, &mut visit);
    }

    /// [`Table::scan_range`] for the configurations that have a gray release.
    pub fn scan_gray(
        &self,
        range: NameRange<'_>,
        after: Option<&ConfigurationKey>,
        mut visit: impl FnMut(&ConfigurationKey, &Releases) -> ControlFlow<()>,
    ) {
        self.scan_in(&|all| &all.gray, range, after, &mut visit);
    }

    /// The formal releases of a group, also of a reserved one, in one namespace or in all.
    pub fn in_group(&self, namespace: Option<&str>, group: &str) -> Vec<(ConfigurationKey, Arc<Release>)> {
        let range = NameRange {
            namespace,
            group: Some(group),
            prefix: "",
        };
        let mut found = Vec::new();
        self.scan_in(&|all| all.of_group(group), range, None, &mut |key, releases| {
            found.extend(releases.formal().map(|release| (key.clone(), release.clone())));
            ControlFlow::Continue(())
        });
        found
    }

    fn scan_in(
        &self,
        part: &dyn Fn(&All) -> &Sorted,
        range: NameRange<'_>,
        after: Option<&ConfigurationKey>,
        visit: &mut dyn FnMut(&ConfigurationKey, &Releases) -> ControlFlow<()>,
    ) {
        let first = range.namespace.map(|namespace| match range.group {
            Some(group) => ConfigurationKey::new(namespace, group, range.prefix),
            None => ConfigurationKey::first_of(namespace),
        });
        let mut start = match after.filter(|after| Some(*after) >= first.as_ref()) {
            Some(after) => Bound::Excluded(after.clone()),
            None => first.map_or(Bound::Unbounded, Bound::Included),
        };
        loop {
            let state = self.state.read();
            let mut rest = part(&state.all).range((start, Bound::Unbounded)).enumerate();
            let mut n_misses = 0;
            start = loop {
                let Some((n_read, (key, releases))) = rest.next() else {
                    return;
                };
                if n_read == STEP {
                    break Bound::Included(key.clone());
                }
                if range.contains(key.parts()) {
                    n_misses = 0;
                    if visit(key, releases).is_break() {
                        return;
                    }
                } else if range
                    .namespace
                    .is_some_and(|id| range.group.is_some() || id != key.namespace())
                {
                    return; // A namespace has no gaps, and neither has a prefix in one of its groups.
                } else if n_misses == MISSES {
                    break resume_after(range, key);
                } else {
                    n_misses += 1;
                }
            };
        }
    }

    /// Number of configurations in each namespace that has one. A namespace with only [`reserved`] groups has 0.
    pub fn n_by_namespace(&self) -> BTreeMap<SmolStr, usize> {
        self.state.read().by_id.counts()
    }

    /// True when the namespace has a configuration, or a key of a [`reserved`] group.
    pub fn has_namespace(&self, namespace: &str) -> bool {
        let all = &self.state.read().all;
        [&all.configurations, &all.reserved].into_iter().any(|sorted| {
            let first = sorted.range(ConfigurationKey::first_of(namespace)..).next();
            first.is_some_and(|(key, _)| key.namespace() == namespace)
        })
    }

    /// Number of configurations.
    pub fn len(&self) -> usize {
        self.state.read().all.configurations.len()
    }

    /// Number of keys that count against `configuration_limit`: those of [`reserved`] groups too.
    pub fn n_stored(&self) -> usize {
        let all = &self.state.read().all;
        all.configurations.len() + all.reserved.len()
    }

    /// True when there is no configuration.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// When the oldest configuration was created, in milliseconds since 1970.
    pub fn first_created(&self) -> Option<u64> {
        let state = self.state.read();
        let key = state.by_id.first()?;
        Some(state.all.get(key)?.formal()?.created)
    }

    /// True when an operator has said that all configurations of a former server are here.
    pub fn is_complete(&self) -> bool {
        self.state.read().is_complete
    }
}

impl Names<ConfigurationKey> for Table {
    fn version(&self) -> u64 {
        self.version.load(Ordering::Acquire)
    }

    fn changed_since(&self, version: u64) -> Option<Vec<ConfigurationKey>> {
        self.state.read().recent.since(version)
    }

    fn matching(
        &self,
        range: NameRange<'_>,
        limit: usize,
        is_meant: &dyn Fn(&ConfigurationKey) -> bool,
    ) -> Vec<ConfigurationKey> {
        let mut found = Vec::new();
        self.scan_range(range, None, |key, releases| {
            if found.len() == limit {
                return ControlFlow::Break(());
            }
            if is_meant(key) && releases.formal().is_some() {
                found.push(key.clone());
            }
            ControlFlow::Continue(())
        });
        found
    }
}

/// Where a range may go on after a key that is not in it: at its prefix, or else in the next group.
fn resume_after(range: NameRange<'_>, key: &ConfigurationKey) -> Bound<ConfigurationKey> {
    let group = range.group.unwrap_or(key.group());
    let first = ConfigurationKey::new(key.namespace(), group, range.prefix);
    if first > *key {
        return Bound::Included(first);
    }
    let end_of_group = ConfigurationKey::new(key.namespace(), key.group(), "\u{10ffff}");
    Bound::Excluded(end_of_group.max(key.clone()))
}

/// What readers notice of a release: its text, and who gets it.
fn seen(release: Option<&Arc<Release>>) -> Option<(&[u8; 16], Option<&Audience>)> {
    release.map(|release| (&release.md5, release.audience.as_ref()))
}

#[cfg(test)]
mod tests;
