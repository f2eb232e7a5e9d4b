//! This member's copy of the rollouts in the store, and what their drivers share.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use rollcall_api_types::Time;
use rollcall_api_types::rollouts::{RolloutCause, RolloutState};
use rollcall_configs::draft::table_key;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::rollouts::{self as part, Change, RowName};
use rollcall_core::{ConfigurationKey, Metrics, Now};
use rollcall_node::Node;
use rollcall_node::configurations::TracedContent;
use rollcall_outbound::webhook_client::WebhookClient;
use rollcall_outbound::webhook_options::WebhookSettings;
use rollcall_platform::metrics::counters;
use rollcall_platform::work_limit::WorkLimit;
use rollcall_rollout::{Clocks, Rollout, Watch, finding};
use rollcall_runtime::executor::Executor;
use tracing::warn;
use vec1::Vec1;

use crate::configs::rollout_releases::RolloutReleases;
use crate::store::documents::decode;
use crate::store::store_map::StoreMap;

/// Largest number of health paths that a node asks at a time.
pub(super) const MAX_PROBES: u32 = 256;

counters! {
    pub(super) struct Counts {
        /// Rollouts that this node has published for everybody.
        promoted = "rollcall_rollouts_promoted",
        /// Rollouts that this node has withdrawn because of a bad sign.
        withdrawn = "rollcall_rollouts_withdrawn",
        /// Decisions about rollouts that this node could not write, and makes again.
        failures = "rollcall_rollout_write_failures",
    }
}

/// A row of the store, decoded.
#[derive(Debug)]
pub(crate) struct StoredRollout {
    pub(super) keys: Vec1<ConfigurationKey>,
    /// The row without its state.
    pub(super) row: part::Rollout,
    pub(super) rollout: Rollout,
}

impl StoredRollout {
    fn read(mut row: part::Rollout) -> Result<Self, StoreError> {
        let keys = row.files.mapped_ref(|file| table_key(&file.key));
        let state = std::mem::take(&mut row.state);
        let mut rollout =
            decode::<Rollout>(&state, format_args!("the rollout of {}", keys.first()))?.upgraded();
        if let Some(end) = &row.interruption {
            let state = if end.supersedes {
                RolloutState::Superseded
            } else {
                RolloutState::Aborted
            };
            let (by, time) = (end.by.user.as_deref(), Time(end.time));
            rollout = rollout.turned(state, Some(finding(RolloutCause::Operator, by, time)), time);
        }
        Ok(StoredRollout { keys, row, rollout })
    }

    /// Its first file, by which the store and the leader find it while it is open.
    pub(super) fn key(&self) -> &ConfigurationKey {
        self.keys.first()
    }

    /// Its files that have a content, each with the MD5 of that.
    pub(super) fn contents(&self) -> Vec<(ConfigurationKey, [u8; 16])> {
        let files = self.keys.iter().zip(&self.row.files);
        files
            .filter_map(|(key, file)| Some((key.clone(), file.md5?)))
            .collect()
    }
}

/// The rollouts at this node.
pub(crate) struct Rollouts {
    /// Each under all its files. One of several files has its id beside the key.
    pub(crate) rows: StoreMap<(ConfigurationKey, Option<u64>), StoredRollout>,
    /// At the leader: what it sees of each rollout, by id.
    pub(super) watches: Mutex<BTreeMap<u64, Arc<Mutex<Watch>>>>,
    /// Held from the last check of the limits until a start is stored, because `config apply` sends several at once.
    pub(super) starting: tokio::sync::Mutex<()>,
    pub(super) probes: WorkLimit,
    /// Asks check URLs, with the CA and the proxy of webhooks, and within the networks of health checks.
    pub(super) checker: Option<WebhookClient>,
    pub(super) counts: Counts,
}

impl Rollouts {
    pub(crate) fn start(exec: &Executor, webhooks: &WebhookSettings) -> Arc<Self> {
        let settings = exec.prober().map(|prober| WebhookSettings {
            destinations: prober.destinations().clone(),
            ..webhooks.clone()
        });
        let rollouts = Arc::new(Rollouts {
            rows: StoreMap::default(),
            watches: Mutex::default(),
            starting: tokio::sync::Mutex::default(),
            probes: WorkLimit::new(MAX_PROBES),
            checker: settings.map(WebhookClient::new),
            counts: Counts::default(),
        });
        let shared = rollouts.clone();
        exec.sources().add(move |_, out| shared.metrics(out));
        rollouts
    }

    pub(crate) fn apply_change(&self, change: Change) {
        let now = change.now.and_then(|row| {
            StoredRollout::read(*row)
                .inspect_err(|error| warn!(%error, "this node neither shows nor advances a rollout"))
                .ok()
        });
        let keys = match (change.name, &now) {
            (RowName::File(key), _) => vec![(table_key(&key), None)],
            (RowName::Set(id), Some(now)) => now.keys.iter().map(|key| (key.clone(), Some(id))).collect(),
            (RowName::Set(id), None) => self
                .rows
                .all()
                .into_keys()
                .filter(|(_, set)| *set == Some(id))
                .collect(),
        };
        self.rows.set_shared(keys, now.map(Arc::new));
    }

    /// Lets the node keep traces of the contents that are being rolled out.
    pub(crate) fn trace_at(&self, node: &Node, now: Now) {
        let open = self.all().into_iter().filter(|stored| stored.row.is_gray);
        let contents = open.flat_map(|stored| {
            let rollout = stored.row.id;
            stored
                .contents()
                .into_iter()
                .map(move |(key, md5)| (key, TracedContent { rollout, md5 }))
        });
        node.configurations.trace(contents.collect(), now);
    }

    /// The configurations whose rollouts have paused by themselves, each with the time of the pause.
    pub(crate) fn stalled(&self) -> Vec<(ConfigurationKey, Time)> {
        let stalled = self
            .all()
            .into_iter()
            .filter(|stored| stored.rollout.is_stalled());
        stalled
            .map(|stored| (stored.key().clone(), stored.rollout.changed))
            .collect()
    }

    /// The last rollout of a configuration.
    pub(super) fn get(&self, key: &ConfigurationKey) -> Option<Arc<StoredRollout>> {
        self.rows
            .max_in((key.clone(), None)..=(key.clone(), Some(u64::MAX)), |stored| {
                stored.row.id
            })
    }

    pub(super) fn all(&self) -> Vec<Arc<StoredRollout>> {
        let once = self
            .rows
            .all()
            .into_iter()
            .filter(|((key, _), stored)| key == stored.key());
        once.map(|(_, stored)| stored).collect()
    }

    fn metrics(&self, out: &mut Metrics) {
        self.counts.metrics(out);
        let all = self.all();
        let count =
            |counts: fn(&Rollout) -> bool| all.iter().filter(|stored| counts(&stored.rollout)).count();
        out.gauge(
            "rollcall_rollouts_open",
            "Rollouts in the cluster that have not ended",
            count(|rollout| !rollout.state.has_ended()),
        );
        out.gauge(
            "rollcall_rollouts_paused",
            "Rollouts in the cluster that wait for a person",
            count(|rollout| rollout.state == RolloutState::Paused),
        );
        out.gauge(
            "rollcall_rollouts_stalled",
            "Rollouts in the cluster that have paused although no person has asked for it",
            count(Rollout::is_stalled),
        );
        out.gauge(
            "rollcall_rollout_probes_waiting",
            "Requests to health paths that wait because enough of them run",
            self.probes.n_waiting(),
        );
    }
}

impl RolloutReleases for Rollouts {
    fn contains(&self, key: &ConfigurationKey) -> bool {
        self.get(key).is_some_and(|stored| stored.row.is_gray)
    }
}

impl fmt::Debug for Rollouts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Rollouts").finish_non_exhaustive()
    }
}

pub(super) fn clocks(now: Now) -> Clocks {
    Clocks {
        mono: now.mono.0,
        wall: Time(now.wall.0),
    }
}
