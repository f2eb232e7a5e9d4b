//! Configurations of applications. The texts are in the replicated store (`rollcall_consensus::parts::configurations`).
//!
//! Each folder has a type that holds what it needs, and [`Configurations`] puts them together.
//!
//! | folder or file | contents |
//! |---|---|
//! | [`reading`] | what clients get; lists, listeners and comparisons |
//! | [`writing`] | the one way of each change into the store, and its checks |
//! | [`history`] | former versions |
//! | [`changes`] | change sets: publishes, lists, undoes, saves and merges them |
//! | [`copies`] | the protection of the clients' copies |
//! | [`transfer`] | imports, exports and copies |
//! | [`baselines`], [`initial`] | what `config apply` remembers; the folder that fills a new store |
//! | [`texts`], `disk_reads.rs` | the texts that were read last; limits the reads of texts and of the history |
//! | [`upstream`] | a server that takes each change first |
//! | `store_changes.rs`, `group_watch.rs`, `rollout_releases.rs`, `change_counts.rs` | the way of each change from the store to the table, indexes and listeners |
//! | `api_values.rs`, [`request_error`], `refusal_details.rs` | native API: its types from those of the store; its errors, and their codes |

pub(crate) mod api_values;
pub mod baselines;
mod change_counts;
pub mod changes;
pub mod copies;
mod disk_reads;
pub(crate) mod group_watch;
pub mod history;
pub mod initial;
pub mod reading;
mod refusal_details;
pub mod request_error;
pub(crate) mod rollout_releases;
mod store_changes;
pub mod texts;
pub mod transfer;
pub mod upstream;
#[cfg(test)]
mod waiting_tests;
pub mod writing;

use std::sync::Arc;

use parking_lot::RwLock;
use rollcall_configs::table::Table;
use rollcall_consensus::Store;
use rollcall_core::Metrics;
use rollcall_platform::metrics::Sources;
use rollcall_platform::work_limit::WorkLimit;
use rollcall_settings::features::ConfigurationSettings;

use self::baselines::Baselines;
use self::change_counts::ChangeCounts;
use self::copies::ClientCopies;
use self::disk_reads::DiskReads;
use self::group_watch::GroupWatch;
use self::history::History;
use self::reading::Reads;
use self::reading::fetches::Fetches;
use self::rollout_releases::RolloutReleases;
use self::texts::Texts;
use self::transfer::Transfers;
use self::upstream::UpstreamSlot;
use self::writing::Writes;
use self::writing::content_checks::{CHECKS, ContentChecks};
use self::writing::listener_census::CensusSlot;
use self::writing::rule_checks::RuleChecks;
use crate::store::vault::Vault;

pub use self::history::eviction::evict_history;
pub use self::reading::ReleaseContent;
pub use self::refusal_details::refusal_detail;
pub use rollcall_configs::refusal::Refusal;

/// All configurations, as clients and operators use them.
#[derive(Debug)]
pub struct Configurations {
    /// What they are.
    pub reads: Arc<Reads>,
    /// Their changes.
    pub writes: Writes,
    /// What they have been.
    pub history: Arc<History>,
    /// The protection of the copies that clients have.
    pub copies: Arc<ClientCopies>,
    /// Imports and exports.
    pub transfers: Transfers,
    /// What `config apply` remembers.
    pub baselines: Baselines,
    /// The texts, also of former versions.
    pub texts: Arc<Texts>,
    /// The server that is their home during a bridge.
    pub upstream: UpstreamSlot,
    /// The changes that listeners have fetched last.
    pub fetches: Fetches,
    store: Store,
    settings: Arc<ConfigurationSettings>,
    table: Arc<Table>,
    vault: Arc<Vault>,
    changes: ChangeCounts,
    rollouts: Arc<dyn RolloutReleases>,
    group_watches: RwLock<Vec<Arc<GroupWatch>>>,
}

impl Configurations {
    /// The configurations in `store`, at the member with this address.
    pub(crate) fn new(
        store: Store,
        settings: ConfigurationSettings,
        rollouts: Arc<dyn RolloutReleases>,
        member: &str,
    ) -> Self {
        let (settings, table) = (Arc::new(settings), Arc::<Table>::default());
        let (upstream, census) = (UpstreamSlot::default(), CensusSlot::default());
        let texts = Arc::new(Texts::new(&store, settings.cache_bytes));
        let vault = Arc::new(Vault::new(settings.encryption_keys.clone(), member));
        let rows = Arc::new(DiskReads::new(&store));
        let copies = Arc::new(ClientCopies::new(&store, &settings, &table, &rows, &upstream));
        let reads = Arc::new(Reads::new(&store, &table, &texts, &copies, &upstream));
        let history = Arc::new(History::new(&reads, &rows, &settings));
        let writes = Writes {
            store: store.clone(),
            table: table.clone(),
            reads: reads.clone(),
            history: history.clone(),
            copies: copies.clone(),
            upstream: upstream.clone(),
            rollouts: rollouts.clone(),
            contents: ContentChecks {
                store: store.clone(),
                settings: settings.clone(),
                table: table.clone(),
                texts: texts.clone(),
                vault: vault.clone(),
                rollouts: rollouts.clone(),
                census: census.clone(),
                places: WorkLimit::new(CHECKS),
                faultless: Default::default(),
                counts: Default::default(),
            },
            rules: RuleChecks {
                table: table.clone(),
                rows: rows.clone(),
                upstream: upstream.clone(),
                census,
                counts: Default::default(),
            },
        };
        Configurations {
            transfers: Transfers::new(&store),
            baselines: Baselines {
                store: store.clone(),
                rows,
            },
            fetches: Fetches::default(),
            changes: ChangeCounts::default(),
            group_watches: RwLock::default(),
            reads,
            writes,
            history,
            copies,
            texts,
            upstream,
            store,
            settings,
            table,
            vault,
            rollouts,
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

    /// Whether the settings of the former server name a database.
    pub fn replaces_database(&self) -> bool {
        self.settings.replaces_database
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
                self.history.rows.places().waiting("history"),
                self.writes.contents.places.waiting("syntax"),
                self.transfers.imports.waiting("import"),
            ],
        );
        self.writes.contents.counts.metrics(out);
        self.writes.rules.counts.metrics(out);
        self.copies.metrics(out);
        self.changes.metrics(out);
        self.fetches.metrics(out);
        self.vault.metrics(out);
    }
}
