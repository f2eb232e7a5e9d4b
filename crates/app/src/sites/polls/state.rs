//! What a node keeps of polls: its sources, its readers, and their metrics.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use rollcall_api_types::Time;
use rollcall_api_types::drains::CallingReader;
use rollcall_api_types::sites::SiteReader;
use rollcall_core::metrics::{Family, Sample, Value};
use rollcall_core::{Count, Metrics, Millis, RemoteNamespace};
use rollcall_platform::work_limit::WorkLimit;
use rollcall_runtime::executor::Executor;
use rollcall_sites::reader::STALE_AFTER;
use rollcall_sites::sender::DigestCache;
use smol_str::SmolStr;
use tokio::sync::Notify;

use crate::request::sender::Sender;
use crate::sites::polls::polled_namespace::{PolledNamespace, SourceStatus};

/// Longest time for which a starting node waits for its first polls.
const START_TIMEOUT: Millis = Millis::secs(10);
/// How long a reader is remembered.
const READER_TTL: Millis = Millis::secs(600);
/// How long what a poll has told about calls outweighs later polls from its address, which may be those of other nodes.
const TOLD_LASTS: Millis = Millis::secs(3);
/// Largest number of remembered readers.
const MAX_READERS: usize = 256;
/// Largest number of remembered namespaces of one reader.
const MAX_READER_NAMESPACES: usize = 16;
/// Number of responses that are built at a time.
const BUILDERS: u32 = 2;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct ReaderKey {
    account: Option<SmolStr>,
    address: IpAddr,
}

/// Monotonic times. Behind a proxy, nodes of several releases have one key.
#[derive(Default)]
struct LastPolls {
    any: Millis,
    ignoring_drains: Option<Millis>,
    /// The last poll that did not say where the reader's callers go.
    silent: Option<Millis>,
    /// The last poll that named rules which lend drained instances.
    lending: Option<(Millis, CallingReader)>,
}

impl LastPolls {
    /// `None` when the reader has said that its callers get no instance of the namespace.
    fn calls(&self) -> Option<CallingReader> {
        let holds = |time: &Millis| self.any.since(*time) < TOLD_LASTS;
        let lending = self.lending.as_ref().filter(|(time, _)| holds(time));
        let told = lending.map(|(_, told)| told.clone());
        told.or_else(|| self.silent.filter(holds).map(|_| CallingReader::default()))
    }
}

/// The state of both ends.
pub(crate) struct SitePolls {
    exec: Executor,
    pub(super) sources: Mutex<BTreeMap<RemoteNamespace, Arc<PolledNamespace>>>,
    pub(super) sources_changed: Notify,
    /// When the thread was started.
    pub(super) began: OnceLock<Millis>,
    pub(super) directory: OnceLock<PathBuf>,
    /// Held while files are written or deleted.
    pub(super) saving: Mutex<()>,
    pub(super) save_now: Notify,
    pub(super) save_failures: Count,
    /// The cluster id of a node without a store.
    pub(super) random_id: OnceLock<String>,
    pub(super) digests: Mutex<DigestCache>,
    pub(super) builders: WorkLimit,
    pub(super) refused: Count,
    /// The monotonic time by which providers have registered after an import, or after a start of the cluster that other
    /// members have told of. `None` until those were asked.
    pub(super) grace_end: Mutex<Option<Millis>>,
    /// The last polls of each reader, by namespace.
    readers: Mutex<BTreeMap<ReaderKey, BTreeMap<SmolStr, LastPolls>>>,
}

impl SitePolls {
    /// Starts no work.
    pub(crate) fn new(exec: &Executor) -> Arc<Self> {
        let polls = Arc::new(SitePolls {
            exec: exec.clone(),
            sources: Mutex::default(),
            sources_changed: Notify::new(),
            began: OnceLock::new(),
            directory: OnceLock::new(),
            saving: Mutex::default(),
            save_now: Notify::new(),
            save_failures: Count::default(),
            random_id: OnceLock::new(),
            digests: Mutex::default(),
            builders: WorkLimit::new(BUILDERS),
            refused: Count::default(),
            grace_end: Mutex::default(),
            readers: Mutex::default(),
        });
        let weak = Arc::downgrade(&polls);
        exec.sources().add(move |now, out| {
            if let Some(polls) = weak.upgrade() {
                polls.metrics(out, now.mono);
            }
        });
        polls
    }

    pub(super) fn all(&self) -> Vec<Arc<PolledNamespace>> {
        self.sources.lock().values().cloned().collect()
    }

    /// What this node has of each source, sorted.
    pub(crate) fn statuses(&self) -> Vec<SourceStatus> {
        let now = self.exec.now().mono;
        self.all()
            .iter()
            .map(|source| source.status(self.exec.node().address(), now))
            .collect()
    }

    /// The last flag that this node has received.
    pub(crate) fn production_flag(&self, source: &RemoteNamespace) -> Option<bool> {
        let source = self.sources.lock().get(source).cloned()?;
        source.data.reader.lock().is_production()
    }

    /// True while a starting node should stay unready.
    pub(crate) fn awaits_first_polls(&self) -> bool {
        self.began
            .get()
            .is_some_and(|began| self.exec.now().mono.since(*began) < START_TIMEOUT)
            && self.all().iter().any(|source| !source.progress.lock().has_polled)
    }

    /// The bytes that the other sources leave of an eighth of `memory_limit`.
    pub(super) fn room_for(&self, source: &PolledNamespace) -> usize {
        let others = self.all().into_iter().filter(|other| other.name != source.name);
        match self.exec.node().memory.limit() {
            0 => usize::MAX,
            limit => (limit / 8).saturating_sub(others.map(|other| other.data.reader.lock().n_bytes()).sum()),
        }
    }

    pub(super) fn note_reader(
        &self,
        caller: &Sender,
        namespace: &str,
        heeds_drains: bool,
        told: Option<CallingReader>,
    ) {
        let key = ReaderKey {
            account: caller.author(None),
            address: caller.from,
        };
        let mut readers = self.readers.lock();
        let namespaces = readers.entry(key).or_default();
        let last = namespaces.entry(namespace.into()).or_default();
        last.any = caller.admitted.mono;
        if !heeds_drains {
            last.ignoring_drains = Some(last.any);
        }
        match told {
            None => last.silent = Some(last.any),
            Some(told) if told.rule_count > 0 => last.lending = Some((last.any, told)),
            Some(_) => {}
        }
        evict_oldest(namespaces, MAX_READER_NAMESPACES, |last| Some(last.any));
        evict_oldest(&mut *readers, MAX_READERS, |namespaces| {
            namespaces.values().map(|last| last.any).max()
        });
    }

    /// Who has polled this node within ten minutes.
    pub(crate) fn readers(&self) -> Vec<SiteReader> {
        self.readers_within(READER_TTL, |last| Some(last.any))
    }

    /// The nodes that poll this one now without the headers `Rollcall-*`.
    pub(crate) fn readers_ignoring_drains(&self) -> Vec<SiteReader> {
        self.readers_within(STALE_AFTER, |last| last.ignoring_drains)
    }

    /// The readers that poll a namespace now, unless they have said that their callers get none of its instances.
    pub(crate) fn calling_readers(&self, namespace: &str) -> Vec<CallingReader> {
        let now = self.exec.now().mono;
        let readers = self.readers.lock();
        let calling = readers.iter().filter_map(|(key, namespaces)| {
            let last = namespaces.get(namespace)?;
            let mut calls = last.calls().filter(|_| now.since(last.any) <= STALE_AFTER)?;
            calls.address = key.address.to_string();
            Some(calls)
        });
        calling.collect()
    }

    fn readers_within(&self, max_age: Millis, time: fn(&LastPolls) -> Option<Millis>) -> Vec<SiteReader> {
        let now = self.exec.now();
        let readers = self.readers.lock();
        readers
            .iter()
            .filter_map(|(key, namespaces)| {
                let recent = namespaces
                    .iter()
                    .filter_map(|(namespace, last)| Some((namespace, now.mono.since(time(last)?))))
                    .filter(|(_, age)| *age <= max_age);
                let age = recent.clone().map(|(_, age)| age).min()?;
                Some(SiteReader {
                    account: key.account.as_deref().map(str::to_owned),
                    address: key.address.to_string(),
                    namespaces: recent.map(|(namespace, _)| namespace.to_string()).collect(),
                    last_poll: Time(now.wall.since(age).0),
                })
            })
            .collect()
    }

    fn metrics(&self, out: &mut Metrics, now: Millis) {
        let sources = self.all();
        let family = |name: &'static str, help: &'static str, value: &dyn Fn(&PolledNamespace) -> Value| {
            let samples = sources.iter().map(|source| Sample {
                labels: vec![
                    ("site", source.name.site.clone()),
                    ("namespace", source.name.namespace.clone()),
                ],
                value: value(source),
            });
            Family {
                name,
                help,
                samples: samples.collect(),
            }
        };
        out.extend([
            family(
                "rollcall_site_age_seconds",
                "Time since a site has last given current lists, or else since polling began",
                &|source| Value::Gauge(source.status("", now).unread_for.0 as f64 / 1000.0),
            ),
            family(
                "rollcall_site_instances",
                "Instances that this node holds of a site",
                &|source| Value::Gauge(source.data.reader.lock().n_instances() as f64),
            ),
            family(
                "rollcall_site_polls",
                "Polls of a site, including failed ones",
                &|source| Value::Counter(source.data.polls.get()),
            ),
            family(
                "rollcall_site_poll_failures",
                "Polls of a site that have given no current lists",
                &|source| Value::Counter(source.data.failures.get()),
            ),
        ]);
        out.counter(
            "rollcall_site_save_failures",
            "Failed attempts to save the lists of a site",
            &self.save_failures,
        );
        out.gauge(
            "rollcall_site_responses_waiting",
            "Polls of other sites that wait for their response to be built",
            self.builders.n_waiting(),
        );
        out.counter(
            "rollcall_site_responses_refused",
            "Polls of other sites that were refused because too many were waiting",
            &self.refused,
        );
    }
}

fn evict_oldest<K: Ord + Clone, V>(
    map: &mut BTreeMap<K, V>,
    max: usize,
    time: impl Fn(&V) -> Option<Millis>,
) {
    if map.len() > max
        && let Some(oldest) = map
            .iter()
            .min_by_key(|&(_, value)| time(value))
            .map(|(key, _)| key.clone())
    {
        map.remove(&oldest);
    }
}
