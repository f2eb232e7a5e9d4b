//! Configurations of applications. The texts are in the replicated store (`rollcall_consensus::parts::configurations`).
//!
//! | files | contents |
//! |---|---|
//! | this file | reads and removes one configuration |
//! | `publication.rs`, `check.rs` | publishes one configuration; native API: what a publication would meet |
//! | [`texts`], `disk_reads.rs` | the texts that were read last; limits the reads of texts and of the history |
//! | `write.rs`, [`upstream`], [`batch`] | the way of each change into the store; a server that takes it first; several changes at once |
//! | `rule_checks.rs`, `listener_census.rs` | what the store must know to decide on rules, and what a refused writer is told |
//! | `store_changes.rs`, `group_watch.rs`, `rollout_releases.rs` | the way of each change from the store to the table, indexes and listeners |
//! | [`client_copies`], `unconfirmed.rs` | whether a listener with another MD5 hears of a change, now or later |
//! | `missing.rs`, `marks.rs` | the names that an import or a new store still lacks |
//! | `syntax_check.rs`, `harms.rs` | refuse a text with a wrong syntax; one that cuts off listeners, or undoes an encryption |
//! | `delivery_warnings.rs` | who would not get a content because of its secrets |
//! | [`changes`] | change sets: publishes, lists, undoes, saves and merges them |
//! | [`metadata`] | changes description and tags |
//! | `promote.rs`, `undo.rs`, `unchanged.rs` | makes a gray release the formal one; undoes the last change; finds publications that change nothing |
//! | [`import`], [`import_zip`], [`export`] | publishes a batch or a zip file; writes a zip file |
//! | `baselines.rs`, [`initial`] | what `config apply` remembers; the folder that fills a new store |
//! | [`clone`] | copies configurations to another namespace or name |
//! | `change_counts.rs` | the configurations that change most |
//! | `history_eviction.rs` | the task that limits the size of the history |
//! | [`edit`], `versions.rs` | native API: changes on a base version; reads a configuration and its versions |
//! | [`list`], `filter.rs` | native API: pages, filters, the search in contents, removed configurations |
//! | [`listeners`], [`compare`], [`take_over`], [`transfer`] | native API: listeners at all members; differences; chosen keys of another content; export, import and copies |
//! | `changed_keys.rs`, `key_history.rs`, `unpack.rs` | native API: the keys that an edit changes; the versions of one key; the contents in a zip file |
//! | `poll_succession.rs` | which long polls at several members belong to one client |
//! | `api_values.rs`, [`request_error`], `refusal_details.rs` | native API: its types from those of the store; its errors, and their codes |

pub(crate) mod api_values;
pub(crate) mod baselines;
mod change_counts;
pub mod changes;
pub mod copies;
pub(crate) mod group_watch;
pub mod history;
pub mod initial;
pub mod reading;
mod refusal_details;
pub mod request_error;
pub(crate) mod rollout_releases;
mod store_changes;
pub mod transfer;
pub mod upstream;
#[cfg(test)]
mod waiting_tests;
pub mod writing;

use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use parking_lot::RwLock;
use rollcall_configs::draft::store_key;
use rollcall_configs::table::{Reader, Table};
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{self as part, Action, Entry, Outcome, Release, ReleaseKey};
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_consensus::{Store, StoreError};
use rollcall_core::{ConfigurationKey, Metrics};
use rollcall_platform::address_queues::AddressQueues;
use rollcall_platform::metrics::{Sources, counters};
use rollcall_platform::work_limit::{WorkLimit, WorkPermit};
use rollcall_runtime::executor::Executor;
use rollcall_settings::features::ConfigurationSettings;
use smol_str::SmolStr;

use self::change_counts::ChangeCounts;
use self::group_watch::GroupWatch;
use self::reading::disk_reads::DiskReads;
use self::reading::texts::Texts;
use self::rollout_releases::RolloutReleases;
use self::upstream::Upstream;
use self::writing::listener_census::ListenerCensus;
use crate::store::vault::Vault;

pub use self::history::eviction::evict_history;
pub use self::refusal_details::refusal_detail;
pub use rollcall_configs::refusal::Refusal;

/// Number of long texts whose syntax is checked at a time. A check needs many times the memory of its text.
const CHECKS: u32 = 2;
/// Largest number of searches in the texts at a time. Further ones wait.
const SEARCHES: u32 = 2;
/// Largest number of exports at a time. Further ones wait.
const EXPORTS: u32 = 8;

/// A release with its text.
#[derive(Clone, Debug)]
pub struct ReleaseContent {
    /// The release.
    pub release: Arc<Release>,
    /// The text.
    pub text: Bytes,
    /// Form of the text. A gray release without one has that of the formal release.
    pub kind: SmolStr,
}

/// All configurations, as clients and operators use them.
#[derive(Debug)]
pub struct Configurations {
    store: Store,
    settings: ConfigurationSettings,
    table: Arc<Table>,
    texts: Texts,
    vault: Vault,
    history: DiskReads,
    /// Notified before each change at this node.
    changing: tokio::sync::Notify,
    pub(crate) checks: WorkLimit,
    faultless: writing::syntax_check::FaultlessTexts,
    transfer: WorkLimit,
    pub(crate) searches: WorkLimit,
    pub(crate) exports: WorkLimit,
    /// The reader decides how long an export takes, so one caller must not get all places.
    exporters: AddressQueues,
    counts: Counts,
    changes: ChangeCounts,
    rollouts: Arc<dyn RolloutReleases>,
    group_watches: RwLock<Vec<Arc<GroupWatch>>>,
    /// The changes that listeners have fetched last.
    pub fetches: reading::fetches::Fetches,
    census: OnceLock<Arc<dyn ListenerCensus>>,
    upstream: RwLock<Option<Arc<dyn Upstream>>>,
    marks: copies::marks::Marks,
    unconfirmed: copies::unconfirmed::Unconfirmed,
}

counters! {
    struct Counts {
        /// Published configurations that are not what their type says.
        malformed = "rollcall_configurations_malformed",
        /// Publications without a key whose data id begins with cipher-: probably clear text.
        without_key = "rollcall_configurations_without_key",
        /// Changes of configurations that a rule has refused.
        forbidden = "rollcall_configuration_rule_refusals",
        /// Requests with which an administrator has overridden the rules.
        overrides = "rollcall_configuration_rule_overrides",
    }
}

impl Configurations {
    /// The configurations in `store`, at the member with this address.
    pub(crate) fn new(
        store: Store,
        settings: ConfigurationSettings,
        rollouts: Arc<dyn RolloutReleases>,
        member: &str,
    ) -> Self {
        Configurations {
            table: Arc::default(),
            texts: Texts::new(&store, settings.cache_bytes),
            vault: Vault::new(settings.encryption_keys.clone(), member),
            history: DiskReads::new(&store),
            changing: tokio::sync::Notify::new(),
            store,
            checks: WorkLimit::new(CHECKS),
            faultless: writing::syntax_check::FaultlessTexts::default(),
            transfer: WorkLimit::new(1),
            searches: WorkLimit::new(SEARCHES),
            exports: WorkLimit::new(EXPORTS),
            exporters: AddressQueues::new(),
            counts: Counts::default(),
            changes: ChangeCounts::default(),
            rollouts,
            group_watches: RwLock::default(),
            fetches: reading::fetches::Fetches::default(),
            census: OnceLock::new(),
            upstream: RwLock::default(),
            marks: copies::marks::Marks::default(),
            unconfirmed: copies::unconfirmed::Unconfirmed::default(),
            settings,
        }
    }

    /// All configurations of this member's copy of the store, without their texts.
    pub fn table(&self) -> &Arc<Table> {
        &self.table
    }

    /// The secrets.
    #[inline]
    pub(crate) fn vault(&self) -> &Vault {
        &self.vault
    }

    /// As [`Configurations::catch_up`], also while an import is awaited.
    pub(crate) async fn catch_up_with_store(&self) -> Result<(), StoreError> {
        self.store.catch_up().await
    }

    /// `history_size`, in bytes.
    pub(crate) fn history_budget(&self) -> u64 {
        self.settings.history_bytes
    }

    /// The cache of texts.
    pub fn texts(&self) -> &Texts {
        &self.texts
    }

    /// What `reader` gets, if the text is in memory. Otherwise ask [`Configurations::find`].
    pub fn find_now(&self, key: &ConfigurationKey, reader: &Reader) -> Option<ReleaseContent> {
        let release = self.table.release(key, reader)?;
        let text = self.texts.cached(release.version)?;
        Some(self.content(key, release, text))
    }

    /// What `reader` gets. `None`: there is no such configuration, as a majority of the members knows. Clients delete the
    /// copies on their disks when they hear this.
    ///
    /// # Errors
    /// [`Refusal::NotImported`], [`Refusal::Missing`]; [`Refusal::Store`] when this member cannot know whether the configuration exists.
    pub async fn find(
        &self,
        key: &ConfigurationKey,
        reader: &Reader,
    ) -> Result<Option<ReleaseContent>, Refusal> {
        let (mut is_newest, mut missing) = (false, None);
        loop {
            let release = self.table.release(key, reader);
            if let Some(release) = release {
                // The text is gone if the configuration has changed in this moment. Then there is another one.
                if let Some(text) = self.texts.read(release.version).await? {
                    return Ok(Some(self.content(key, release, text)));
                }
                if is_newest && missing == Some(release.version) {
                    let text = format!("the text of {key} is missing on the disk of this node");
                    return Err(StoreError::Unreadable(text).into());
                }
                missing = Some(release.version);
            } else if is_newest {
                // Operators must see that it does not exist, to publish it.
                return reader
                    .channel
                    .map_or(Ok(()), |_| self.check_not_awaited(key))
                    .map(|()| None);
            }
            self.catch_up().await?;
            if let Some(upstream) = self.upstream()
                && self.table.releases(key).formal().is_none()
            {
                upstream.fetch(key).await?;
            }
            is_newest = true;
        }
    }

    fn content(&self, key: &ConfigurationKey, release: Arc<Release>, text: Bytes) -> ReleaseContent {
        let own = release.attributes.kind.clone();
        let formal = || self.table.releases(key).formal()?.attributes.kind.clone();
        let kind = own.or_else(formal);
        ReleaseContent {
            release,
            text,
            kind: kind.unwrap_or(SmolStr::new_static(rollcall_configs::draft::TEXT)),
        }
    }

    /// Waits until the table has everything that was acknowledged before this call.
    ///
    /// # Errors
    /// As [`Configurations::find`].
    pub async fn catch_up(&self) -> Result<(), Refusal> {
        self.check_imported()?;
        if let Some(member) = self.store.member_of_other_group() {
            return Err(StoreError::OtherStore(member.to_string()).into());
        }
        Ok(self.store.catch_up().await?)
    }

    /// Adds the metrics to those of the process.
    pub fn add_metrics(self: &Arc<Self>, sources: &Sources) {
        let configurations = self.clone();
        sources.add(move |_, out| configurations.metrics(out));
    }

    fn metrics(&self, out: &mut Metrics) {
        out.gauge(
            "rollcall_configurations",
            "Configurations in the cluster",
            self.table.len(),
        );
        out.gauge(
            "rollcall_configuration_cache_bytes",
            "Memory for the configurations that were read last",
            usize::try_from(self.texts.n_bytes()).unwrap_or(usize::MAX),
        );
        out.labelled(
            "rollcall_configuration_requests_waiting",
            "Requests about configurations that wait because enough work of their kind runs, by kind: \
             text, history, syntax, import",
            "kind",
            [
                self.texts.reads().waiting("text"),
                self.history.places().waiting("history"),
                self.checks.waiting("syntax"),
                self.transfer.waiting("import"),
            ],
        );
        self.counts.metrics(out);
        self.metrics_of_marks(out);
        self.unconfirmed.metrics(out);
        self.changes.metrics(out);
        self.fetches.metrics(out);
        self.vault.metrics(out);
    }

    /// Counts a request with which an administrator overrides the rules.
    pub fn count_override(&self) {
        self.counts.overrides.add();
    }

    /// Reads from the store, within the limit for reads of the history.
    pub async fn read_rows<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn ReadRows) -> Result<T, RowsError> + Send + 'static,
    ) -> Result<T, StoreError> {
        self.history.read(read).await
    }

    /// The text of a version, also of a former one.
    ///
    /// # Errors
    /// [`Refusal::Store`], also when the history has just dropped the text.
    pub async fn text(&self, version: u64) -> Result<Bytes, Refusal> {
        Ok(self.texts.read(version).await?.ok_or(StoreError::JustRemoved)?)
    }

    /// Waits until no other import or copy runs. Each has all its texts in memory.
    pub async fn may_transfer(&self) -> WorkPermit {
        self.transfer.take().await
    }

    /// Waits for a place to export configurations. Keep the place until the export ends.
    pub async fn may_export(&self, caller: IpAddr) -> impl Send + use<> {
        self.exports.take_after(self.exporters.wait(caller)).await
    }

    /// Waits for a place to search in the texts. Keep the place until they are read.
    pub async fn may_search(&self) -> WorkPermit {
        self.searches.take().await
    }

    /// Removes a release, and with the formal one all others. Returns false when there was none.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    ///
    /// # Cancellation
    /// The release may be removed all the same.
    pub async fn remove(
        &self,
        key: &ConfigurationKey,
        which: ReleaseKey,
        author: Writer,
        exec: &Executor,
    ) -> Result<bool, Refusal> {
        if !rollcall_configs::draft::may_exist(&which) {
            return Ok(false);
        }
        let action = Action::Remove(store_key(key), which);
        Ok(self.submit_plain(action, &author, exec).await? == Outcome::Removed)
    }

    /// Whether the settings of the former server name a database.
    pub fn replaces_database(&self) -> bool {
        self.settings.replaces_database
    }

    /// The numbers of all entries in the history of a configuration, the newest first.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    pub async fn history(&self, key: &ConfigurationKey) -> Result<Vec<u64>, Refusal> {
        let key = store_key(key);
        Ok(self.history.read(move |rows| part::entries(rows, &key)).await?)
    }

    /// Entries of the history, in the order of their numbers. Leaves out those that are gone.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    pub async fn entries(&self, numbers: Vec<u64>) -> Result<Vec<(u64, Entry)>, Refusal> {
        let read = move |rows: &dyn ReadRows| {
            let mut found = Vec::with_capacity(numbers.len());
            for number in numbers {
                found.extend(part::entry(rows, number)?.map(|entry| (number, entry)));
            }
            Ok(found)
        };
        Ok(self.history.read(read).await?)
    }

    /// Finds the releases whose text has what `matches` looks for.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    pub async fn with_text(
        &self,
        releases: Vec<(ConfigurationKey, Arc<Release>)>,
        matches: impl Fn(&str) -> bool + Send + 'static,
    ) -> Result<Vec<(ConfigurationKey, Arc<Release>)>, Refusal> {
        let read = move |rows: &dyn ReadRows| {
            let mut found = Vec::new();
            for (key, release) in releases {
                let text = part::text(rows, release.version)?.unwrap_or_default();
                if matches(&String::from_utf8_lossy(&text)) {
                    found.push((key, release));
                }
            }
            Ok(found)
        };
        Ok(self.store.read(read).await?)
    }
}
