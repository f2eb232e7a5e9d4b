//! Makes a backup, in parts.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use rollcall_consensus::parts::Part;
use rollcall_consensus::parts::baselines;
use rollcall_consensus::parts::configurations::{self, Release};
use rollcall_consensus::parts::proposals;
use rollcall_consensus::parts::restores::{self, StorePosition};
use rollcall_consensus::parts::rollouts;
use rollcall_consensus::parts::secrets::{self, VersionId};
use rollcall_consensus::parts::users::Row;
use rollcall_consensus::parts::webhooks;
use rollcall_consensus::tables::DeserializeError;
use rollcall_consensus::{Change, Contents, StoreError};
use rollcall_core::registry::{DataKind, Kind, N_BUCKETS, NamespaceDrain, Record, RecordKey, RowOp};
use rollcall_core::{Instance, ServiceKey};
use rollcall_node::{Node, NodeError};
use rollcall_platform::work_limit::WorkPermit;
use rollcall_transfer::backup::baseline_item::BaselineItem;
use rollcall_transfer::backup::configuration_item::ConfigurationItem;
use rollcall_transfer::backup::fallback_item::FallbackItem;
use rollcall_transfer::backup::item::Item;
use rollcall_transfer::backup::origin::{Moment, Origin};
use rollcall_transfer::backup::secret_item::SecretItem;
use rollcall_transfer::backup::site_item::SiteItem;
use rollcall_transfer::backup::whole_file::{Form, Omitted, Writer};
use rollcall_users::item::UserItem;
use rollcall_wire::document::LONG;
use rollcall_wire::timestamp::timestamp;
use smol_str::SmolStr;

use crate::application::Application;
use crate::bridge::NacosBridge;
use crate::naming::persistent_instances;
use crate::review::backup::{saved_proposal, saved_rule};
use crate::rollouts::backup::saved_rollout;
use crate::webhooks::backup::saved_webhook;

/// Number of baselines that are read at a time.
const BASELINES_PER_PART: usize = 500;
/// The same for versions of secrets.
const SECRETS_PER_PART: usize = 100;

/// Why a backup does not begin, or breaks off.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// Another backup runs.
    #[error(transparent)]
    Refused(#[from] NodeError),
    /// This member still waits for the data of the store.
    #[error("this node has not received all persistent data yet; try again later, or ask another node")]
    Incomplete,
    /// The store cannot be read.
    #[error("{0}")]
    Store(rollcall_consensus::ReadError),
    /// A rule, a proposal, a rollout or a webhook cannot be read.
    #[error(transparent)]
    Document(#[from] StoreError),
    /// A newer version has written an instance of this service.
    #[error("an instance of {0} cannot be read: {1}")]
    Instance(ServiceKey, DeserializeError),
    /// The content of a configuration is missing, or is not UTF-8.
    #[error("the text of {0:?} cannot be read")]
    Content(configurations::Key),
}

/// What a backup has of accounts and other credentials. Each variant has all that the one before has.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SavedUsers {
    /// Nothing.
    None,
    /// All but the hashes and the machine tokens, which are of no use without theirs.
    WithoutHashes,
    /// All, with the hashes of passwords and machine tokens. Only such a backup has webhooks, whose URLs are secrets.
    WithHashes,
    /// The same with the times that keep tokens valid. Releases before 0.6.0 cannot read it.
    WithTimes,
    /// Also the signing keys, and the sites with their tokens. Releases before 0.9.0 cannot read it.
    WithKeys,
}

impl SavedUsers {
    fn item(self, row: Row) -> Option<UserItem> {
        match self {
            SavedUsers::None => None,
            SavedUsers::WithoutHashes => {
                UserItem::without_secrets(row).filter(|item| !matches!(item, UserItem::Machine { .. }))
            }
            SavedUsers::WithHashes => UserItem::with_hashes(row),
            SavedUsers::WithTimes | SavedUsers::WithKeys => UserItem::with_times(row),
        }
    }

    fn form(self) -> Form {
        match self {
            SavedUsers::None | SavedUsers::WithoutHashes | SavedUsers::WithHashes => Form::Plain,
            SavedUsers::WithTimes => Form::WithTimes,
            SavedUsers::WithKeys => Form::WithKeys,
        }
    }
}

/// The parts of a backup, in order. Only one is in memory.
pub struct Backup {
    app: Application,
    _permit: WorkPermit,
    cluster_name: String,
    writer: Writer,
    contents: Contents,
    /// Rows of `contents` that are read, but not written yet.
    rows: VecDeque<Change>,
    /// The persistent instances that a bridge mirrors from Nacos, by service and address, until they are written.
    mirrored: BTreeMap<(ServiceKey, SmolStr, u16), Arc<Instance>>,
    saved_users: SavedUsers,
    has_configurations: bool,
    /// What is left to do.
    steps: BTreeSet<Step>,
}

/// The steps, in their order. Settings come before instances, so that a restored instance is never shown without them.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Head,
    /// Operator data from this bucket on.
    OperatorData(usize),
    /// Secrets below this version. No restored content must be served without them.
    Secrets(Option<VersionId>),
    /// The rows that readers of the store learn when they begin.
    Store,
    /// Baselines below this key.
    Baselines(Option<configurations::Key>),
    Mirrored,
    End,
}

impl Step {
    fn all() -> BTreeSet<Step> {
        let of_store = Part::all().into_iter().filter_map(Step::saving);
        of_store
            .chain([Step::Head, Step::OperatorData(0), Step::Mirrored, Step::End])
            .collect()
    }

    /// The step that saves a part of the store.
    fn saving(part: Part) -> Option<Step> {
        match part {
            Part::Webhooks => Some(Step::Head),
            Part::Secrets => Some(Step::Secrets(None)),
            Part::Instances
            | Part::Configurations
            | Part::Users
            | Part::Proposals
            | Part::Rollouts
            | Part::Fallbacks
            | Part::Sites => Some(Step::Store),
            Part::Baselines => Some(Step::Baselines(None)),
            // A restored cluster must not write to the Nacos of another.
            Part::Bridge => None,
            // A backup has the present state, and not what has led to it.
            Part::History | Part::Notices | Part::ClosedProposals | Part::Restores => None,
        }
    }
}

impl Backup {
    /// Begins a backup. The persistent data are those of this moment.
    ///
    /// # Errors
    /// [`BackupError::Refused`], [`BackupError::Incomplete`], [`BackupError::Store`].
    pub async fn begin(
        app: &Application,
        cluster_name: &str,
        saved_users: SavedUsers,
    ) -> Result<Self, BackupError> {
        let permit = app.backups().try_take().ok_or(NodeError::OverLimit("backups"))?;
        let store = app.store();
        if store.awaits_data_of_group() {
            return Err(BackupError::Incomplete);
        }
        // Otherwise a follower could seem to be behind the backup that another member has just given.
        let is_confirmed = store.catch_up().await.is_ok();
        // Before the store is read, into which the end of the bridge moves them.
        let application = app.clone();
        let mirrored = app
            .scans()
            .run(move |node| Some(application.bridge()?.persistent_instances(node.registry())))
            .await;
        let contents = store.contents().await.map_err(BackupError::Store)?;
        let origin = origin_of(app, &contents, is_confirmed).await?;
        Ok(Backup {
            mirrored: mirrored
                .into_iter()
                .flatten()
                .map(|(service, it)| ((service, it.ip.clone(), it.port), it))
                .collect(),
            app: app.clone(),
            _permit: permit,
            cluster_name: cluster_name.to_owned(),
            writer: Writer::new(saved_users.form())
                .with_bridge(app.bridge().map(NacosBridge::nacos_nodes).unwrap_or_default())
                .with_origin(origin),
            contents,
            rows: VecDeque::new(),
            saved_users,
            has_configurations: true,
            steps: Step::all(),
        })
    }

    /// Leaves out the contents of configurations and proposals, for a caller that compares the rest.
    #[must_use]
    pub fn without_configurations(self) -> Self {
        Backup {
            has_configurations: false,
            ..self
        }
    }

    /// The next lines; `None` after the last one.
    ///
    /// # Errors
    /// What cannot be read.
    pub async fn next_part(&mut self) -> Result<Option<Vec<u8>>, BackupError> {
        let mut out = Vec::new();
        while out.is_empty() {
            let Some(step) = self.steps.pop_first() else {
                return Ok(None);
            };
            let rest = match step {
                Step::Head => {
                    out = self.head().await?;
                    None
                }
                Step::Secrets(below) => self.secrets(below, &mut out).await?,
                Step::OperatorData(N_BUCKETS) => None,
                Step::OperatorData(bucket) => {
                    let found = self
                        .app
                        .scans()
                        .run(move |node| operator_data(node, bucket))
                        .await;
                    for item in found {
                        self.writer.item(&mut out, &item);
                    }
                    Some(Step::OperatorData(bucket + 1))
                }
                Step::Store if self.rows.is_empty() => {
                    self.rows = self.contents.next().await.map_err(BackupError::Store)?.into();
                    (!self.rows.is_empty()).then_some(Step::Store)
                }
                Step::Store => {
                    // A row may stand for a text of megabytes.
                    while out.len() < LONG
                        && let Some(row) = self.rows.pop_front()
                    {
                        if let Change::Configuration(configurations::Change::Rules(rules)) = row {
                            for rule in &rules {
                                self.writer.item(&mut out, &saved_rule(rule)?);
                            }
                        } else if let Some(item) = self.persistent(row).await? {
                            self.writer.item(&mut out, &item);
                        }
                    }
                    Some(Step::Store)
                }
                Step::Baselines(below) => self.baselines(below, &mut out).await?,
                Step::Mirrored => {
                    while out.len() < LONG
                        && let Some(((service, ..), instance)) = self.mirrored.pop_first()
                    {
                        self.writer.item(
                            &mut out,
                            &Item::of_instance(&service, Arc::unwrap_or_clone(instance)),
                        );
                    }
                    (!self.mirrored.is_empty()).then_some(Step::Mirrored)
                }
                Step::End => {
                    out = self.writer.end();
                    None
                }
            };
            self.steps.extend(rest);
        }
        Ok(Some(out))
    }

    /// The first line, and the webhooks.
    async fn head(&mut self) -> Result<Vec<u8>, BackupError> {
        let now = timestamp(self.app.executor().now().wall);
        let webhooks = self
            .contents
            .read(webhooks::all)
            .await
            .map_err(BackupError::Store)?;
        let (saved, n_webhooks) = match self.saved_users >= SavedUsers::WithHashes {
            true => (webhooks, 0),
            false => (Vec::new(), webhooks.len() as u64),
        };
        let omitted = Omitted {
            n_machine_tokens: (self.saved_users == SavedUsers::WithoutHashes)
                .then(|| self.app.users().directory().machines().count() as u64),
            n_webhooks,
            n_sites: match self.saved_users {
                SavedUsers::WithKeys => 0,
                _ => self.app.site_rows().all().len() as u64,
            },
        };
        let mut out = self.writer.head(now, &self.cluster_name, omitted);
        for (webhook, _) in saved {
            self.writer
                .item(&mut out, &Item::Webhook(saved_webhook(webhook)?));
        }
        Ok(out)
    }

    /// Adds the next versions of secrets. Returns the step for the rest.
    async fn secrets(
        &mut self,
        below: Option<VersionId>,
        out: &mut Vec<u8>,
    ) -> Result<Option<Step>, BackupError> {
        let found = self
            .contents
            .read(move |rows| secrets::page(rows, below.as_ref(), SECRETS_PER_PART))
            .await
            .map_err(BackupError::Store)?;
        let next = found.last().map(|(id, _)| Step::Secrets(Some(id.clone())));
        for item in found
            .into_iter()
            .filter_map(|(id, version)| SecretItem::new(id, version))
        {
            self.writer.item(out, &Item::Secret(Box::new(item)));
        }
        Ok(next)
    }

    /// Adds the next baselines. Returns the step for the rest.
    async fn baselines(
        &mut self,
        below: Option<configurations::Key>,
        out: &mut Vec<u8>,
    ) -> Result<Option<Step>, BackupError> {
        let found = self
            .contents
            .read(move |rows| baselines::page(rows, None, below.as_ref(), BASELINES_PER_PART, &|_| true))
            .await
            .map_err(BackupError::Store)?;
        let next = found.last().map(|(key, ..)| Step::Baselines(Some(key.clone())));
        for row in found {
            self.writer.item(out, &Item::Baseline(BaselineItem::new(row)));
        }
        Ok(next)
    }

    /// A row of the store as an item, with the health that this node knows.
    async fn persistent(&mut self, change: Change) -> Result<Option<Item>, BackupError> {
        let change = match change {
            Change::Instance(change) => change,
            Change::Bridge(_) => return Ok(None),
            Change::Site(change) => {
                let site = change.now.filter(|_| self.saved_users == SavedUsers::WithKeys);
                return Ok(site.map(|site| Item::Site(Box::new(SiteItem::new(change.name, site)))));
            }
            Change::Fallback(change) => {
                return Ok(change
                    .now
                    .map(|rule| Item::Fallback(FallbackItem::new(change.key, rule))));
            }
            Change::Configuration(_) | Change::Proposal(_) | Change::Rollout(_)
                if !self.has_configurations =>
            {
                return Ok(None);
            }
            Change::Configuration(change) => return self.configuration(change).await,
            Change::Rollout(change) => return self.rollout(change).await,
            Change::Notice(..) | Change::ClosedProposal(_) | Change::Secret(_) => {
                return Ok(None);
            }
            Change::Proposal(change) => return self.proposal(change).await,
            Change::Users(change) => return Ok(change.now.and_then(|row| self.access(row))),
        };
        let Some(stored) = change.now else {
            return Ok(None);
        };
        let service = persistent_instances::service_of(&change.key);
        let (mut instance, _) = persistent_instances::read(&change.key, &stored.value)
            .map_err(|error| BackupError::Instance(service.clone(), error))?;
        self.mirrored
            .remove(&(service.clone(), instance.ip.clone(), instance.port));
        let registry = self.app.executor().node().registry();
        if let Some(is_healthy) = registry
            .services()
            .persistent_health(&service, &instance.row_key())
        {
            instance.healthy = is_healthy;
        }
        Ok(Some(Item::of_instance(&service, instance)))
    }

    fn access(&self, row: Row) -> Option<Item> {
        let Row::TokenKeys(keys) = row else {
            return self.saved_users.item(row).map(Item::Access);
        };
        // Keys that the settings have replaced may have been stolen.
        let is_saved =
            self.saved_users == SavedUsers::WithKeys && self.app.users().settings.accepts_generated_keys();
        is_saved.then_some(Item::TokenKeys(keys))
    }

    /// An open proposal with its text.
    async fn proposal(
        &self,
        proposals::Change { id, now }: proposals::Change,
    ) -> Result<Option<Item>, BackupError> {
        let Some(proposal) = now else {
            return Ok(None);
        };
        let own = proposal.clone();
        let texts = self
            .contents
            .read(move |rows| proposals::contents(rows, id, &own));
        let texts = texts.await.map_err(BackupError::Store)?;
        let texts = texts.ok_or_else(|| BackupError::Content(proposal.files.first().key.clone()))?;
        Ok(Some(saved_proposal(id, *proposal, texts)?))
    }

    /// An open rollout with its gray releases.
    async fn rollout(&self, change: rollouts::Change) -> Result<Option<Item>, BackupError> {
        let Some(rollout) = change.now.filter(|rollout| rollout.is_gray) else {
            return Ok(None);
        };
        let mut contents = Vec::new();
        for key in rollout.files.iter().map(|file| &file.key) {
            let Some(id) = rollout.release_id(key) else {
                continue;
            };
            let of = key.clone();
            let gray = self.contents.read(move |rows| rollouts::release(rows, &of, id));
            let gray = gray.await.map_err(BackupError::Store)?;
            let gray = gray.ok_or_else(|| BackupError::Content(key.clone()))?;
            let text = self.text(key, gray.version).await?;
            contents.push(ConfigurationItem::new(
                key.clone(),
                Release {
                    audience: None,
                    ..gray
                },
                text,
            ));
        }
        Ok(saved_rollout(*rollout, contents)?)
    }

    async fn text(&self, key: &configurations::Key, version: u64) -> Result<String, BackupError> {
        let text = self
            .contents
            .read(move |rows| configurations::text(rows, version));
        let text = text.await.map_err(BackupError::Store)?;
        let text = text.and_then(|text| String::from_utf8(text).ok());
        text.ok_or_else(|| BackupError::Content(key.clone()))
    }

    /// A release of a configuration with its text.
    async fn configuration(&self, change: configurations::Change) -> Result<Option<Item>, BackupError> {
        let configurations::Change::Release {
            key,
            now: Some(release),
            ..
        } = change
        else {
            return Ok(None);
        };
        if release.audience.is_some() {
            let of = key.clone();
            let is_of_rollout = self.contents.read(move |rows| rollouts::is_open(rows, &of));
            if is_of_rollout.await.map_err(BackupError::Store)? {
                return Ok(None);
            }
        }
        let text = self.text(&key, release.version).await?;
        Ok(Some(Item::Configuration(Box::new(ConfigurationItem::new(
            key, *release, text,
        )))))
    }
}

/// `None` at a node that is in no store.
async fn origin_of(
    app: &Application,
    contents: &Contents,
    is_confirmed: bool,
) -> Result<Option<Origin>, BackupError> {
    let Some(store) = app.store().group_number() else {
        return Ok(None);
    };
    let restored = contents.read(restores::all).await.map_err(BackupError::Store)?;
    let position = contents.position();
    Ok(Some(Origin {
        position: Moment(StorePosition { store, position }),
        restored: restored.into_iter().map(Moment).collect(),
        unconfirmed: !is_confirmed,
        outdated: !is_confirmed && app.executor().node().store_lag.is_outdated(),
    }))
}

fn operator_data(node: &Node, bucket: usize) -> Vec<Item> {
    let registry = node.registry();
    let mut found = registry.inventory().operator_data(bucket);
    // A backup is restored later, or at another site.
    found.retain(|op| !matches!(op, RowOp::Record { key, .. } if NamespaceDrain::has_key(key)));
    for op in &mut found {
        // Instances count more than settings. Otherwise the settings would keep the instances from coming back.
        if let RowOp::Record {
            key: RecordKey::Service(service),
            record: Some(Record::Service(settings)),
            ..
        } = op
            && settings.is_ephemeral
            && (registry.services().kind_of(service) == Some(Kind::Persistent)
                || registry.services().is_mixed(service))
        {
            Arc::make_mut(settings).is_ephemeral = false;
        }
    }
    found.into_iter().filter_map(Item::of_operator_data).collect()
}
