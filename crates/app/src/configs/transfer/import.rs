//! Publishes the configurations of an import. Each one has its own outcome, so that none keeps another one out.

use futures_util::future::join_all;
use md5::{Digest, Md5};
use rollcall_api_types::ErrorDetail;
use rollcall_configs::draft::{self, Draft, KINDS, TEXT};
use rollcall_configs::refusal::Refusal;
use rollcall_configs::risk::Risk;
use rollcall_configs::writer::Writer;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::{Attributes, Condition, Release, ReleaseKey};
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use rollcall_core::{AboveLimit, ConfigurationKey, Limit};
use rollcall_node::NodeError;
use rollcall_runtime::executor::Executor;
use rollcall_transfer::import::archive::Fault;
use rollcall_transfer::import::protocol::{ImportKind, MAX_BYTES, MAX_ITEMS, Options, Outcome, Policy};
use rollcall_transfer::import::{Item, broken_rule};
use smol_str::SmolStr;

use crate::audit::audited_change::note_forbidden_item;
use crate::audit::{Changed, Target};
use crate::configs::Configurations;
use crate::configs::refusal_details::refusal_detail;
use crate::namespaces::Namespaces;
use crate::request::sender::Sender;

/// Why an import or a clone fails as a whole.
#[derive(Debug, thiserror::Error)]
pub enum ImportFailure {
    /// The store does not answer, or a copy breaks a rule. After the first, some configurations may be written, and the
    /// same request may come again.
    #[error(transparent)]
    Configuration(#[from] Refusal),
    /// The memory is full, a limit is reached, or the sender lacks a right.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// The target namespace is neither created nor in use.
    #[error("the namespace does not exist")]
    NoNamespace,
    /// There is nothing to write.
    #[error("there is no configuration")]
    Empty,
    /// The zip file cannot be read.
    #[error("{0}")]
    Archive(Fault),
    /// Each configuration in the zip file breaks a rule. Names the first ones.
    #[error("{}", .0.join("; "))]
    AllRefused(Vec<String>),
    /// The same, where each named configuration needs a review or a rollout.
    #[error("{}", .0.join("; "))]
    AllForbidden(Vec<String>),
    /// What should name a configuration to copy is no number.
    #[error("{0} is no id of a configuration")]
    NoId(String),
}

/// What an import of a zip file or a clone has done.
#[derive(Debug, Default)]
pub struct ImportSummary {
    /// Number of configurations that were created or replaced.
    pub n_written: usize,
    /// Group and data id of the configurations that were left as they are.
    pub skipped: Vec<(String, String)>,
    /// Group and data id of the configurations whose name is taken, with [`Policy::Abort`].
    pub failed: Vec<(String, String)>,
    /// Entries that break a rule, or are no configurations.
    pub refused: Vec<String>,
}

/// One import at a node.
pub struct Import<'a> {
    /// The node.
    pub exec: &'a Executor,
    /// Where the configurations go.
    pub configurations: &'a Configurations,
    /// Whose rights count.
    pub sender: &'a Sender,
    /// Author of all configurations.
    pub author: Writer,
    /// How to import.
    pub options: Options,
    /// Takes the changes for the audit log.
    pub note: &'a (dyn Fn(Vec<Changed>) + Sync),
}

/// An entry that was not imported.
pub(super) struct RefusedEntry {
    /// Its name and the reason.
    pub(crate) text: String,
    /// True when it needs a review or a rollout.
    pub(super) is_forbidden: bool,
}

/// What has become of one item.
pub(super) struct ItemResult {
    pub(crate) outcome: Outcome,
    /// What the reason of a refusal says, as a code.
    pub(crate) detail: Option<ErrorDetail>,
    /// True when the item is refused because it needs a review or a rollout.
    is_forbidden: bool,
}

impl From<Outcome> for ItemResult {
    fn from(outcome: Outcome) -> Self {
        ItemResult {
            outcome,
            detail: None,
            is_forbidden: false,
        }
    }
}

impl From<Refusal> for ItemResult {
    fn from(refusal: Refusal) -> Self {
        ItemResult {
            outcome: Outcome::Refused(broken_rule(&refusal)),
            detail: refusal_detail(&refusal),
            is_forbidden: matches!(refusal, Refusal::Rule(_)),
        }
    }
}

enum Step {
    /// Publish on this condition, with this outcome.
    Write(Condition, Outcome),
    /// Nothing to write.
    Done(Outcome),
    /// It breaks a rule.
    Refuse(ItemResult),
}

impl Import<'_> {
    /// Publishes the items. Returns their outcomes in the same order.
    ///
    /// # Errors
    /// [`ImportFailure`].
    pub async fn publish_all(&self, items: Vec<Item>) -> Result<Vec<Outcome>, ImportFailure> {
        let results = self.publish_items(items, Vec::new()).await?;
        Ok(results.into_iter().map(|result| result.outcome).collect())
    }

    /// The same, each item on the condition at its position, if there is one.
    pub(super) async fn publish_items(
        &self,
        items: Vec<Item>,
        conditions: Vec<Condition>,
    ) -> Result<Vec<ItemResult>, ImportFailure> {
        self.configurations.upstream.check_none("an import or a clone")?;
        self.configurations
            .store
            .catch_up()
            .await
            .map_err(Refusal::from)?;
        let (mut outcomes, mut conditions) = (Vec::with_capacity(items.len()), conditions.into_iter());
        let (mut items, mut is_aborted) = (items.into_iter().peekable(), false);
        while items.peek().is_some() {
            let (mut steps, mut n_bytes, mut n_new) = (Vec::new(), 0, 0);
            while steps.len() < MAX_ITEMS
                && n_bytes < MAX_BYTES
                && let Some(item) = items.next()
            {
                let step = match is_aborted {
                    true => Step::Done(Outcome::NotTried),
                    false => self.decide(&item, n_new).await?,
                };
                let step = match (step, conditions.next()) {
                    (Step::Write(_, outcome), Some(condition)) => Step::Write(condition, outcome),
                    (step, _) => step,
                };
                is_aborted |=
                    self.options.policy == Policy::Abort && matches!(step, Step::Done(Outcome::Exists));
                n_new += usize::from(matches!(step, Step::Write(_, Outcome::Created)));
                n_bytes += item.content.len();
                steps.push(self.carry_out(item, step));
            }
            // The store puts writes that wait together into one entry of its log.
            for outcome in join_all(steps).await {
                outcomes.push(outcome?);
            }
        }
        Ok(outcomes)
    }

    /// Publishes the items, but none unless the sender may write all. Returns the refused ones also with their causes.
    pub(super) async fn write_all(
        &self,
        items: Vec<Item>,
    ) -> Result<(ImportSummary, Vec<RefusedEntry>), ImportFailure> {
        let mut names = Vec::with_capacity(items.len());
        for item in &items {
            let key = ConfigurationKey::new(&item.namespace, &item.group, &item.data_id);
            self.sender.check(&key)?;
            names.push((item.group.clone(), item.data_id.clone()));
        }
        let mut done = ImportSummary::default();
        let mut refused = Vec::new();
        for ((group, data_id), result) in names
            .into_iter()
            .zip(self.publish_items(items, Vec::new()).await?)
        {
            match result.outcome {
                Outcome::Created | Outcome::Replaced => done.n_written += 1,
                Outcome::Exists if self.options.policy == Policy::Abort => done.failed.push((group, data_id)),
                Outcome::Refused(rule) => refused.push(RefusedEntry {
                    text: format!("{group}/{data_id}: {rule}"),
                    is_forbidden: result.is_forbidden,
                }),
                _ => done.skipped.push((group, data_id)),
            }
        }
        done.refused = refused.iter().map(|entry| entry.text.clone()).collect();
        Ok((done, refused))
    }

    pub(crate) fn check_namespace(&self, namespace: &str) -> Result<(), ImportFailure> {
        let id = namespace_of(namespace);
        let namespaces = Namespaces::new(
            self.exec,
            self.configurations.table(),
            self.configurations.vault(),
        );
        (id == DEFAULT_NAMESPACE || namespaces.exists(id))
            .then_some(())
            .ok_or(ImportFailure::NoNamespace)
    }

    /// Largest size of all texts of one request, in bytes.
    pub(super) fn largest(&self) -> usize {
        let node = self.exec.node();
        match node.memory.limit() {
            0 => node.limits().max(Limit::Transfer),
            memory => node.limits().max(Limit::Transfer).min(memory / 8),
        }
    }

    /// Counts a request with more than [`Import::largest`], and returns its error.
    pub(super) fn too_large(&self) -> NodeError {
        NodeError::AboveLimit(AboveLimit {
            max: self.largest(),
            ..self.exec.node().limits().refuse(Limit::Transfer)
        })
    }

    /// `n_new` configurations are about to be created before this one.
    async fn decide(&self, item: &Item, n_new: usize) -> Result<Step, Refusal> {
        let key = match draft::key(&item.namespace, &item.group, &item.data_id) {
            Ok(key) => key,
            Err(refusal) => return Ok(Step::Refuse(refusal.into())),
        };
        if self.sender.check(&key).is_err() {
            note_forbidden_item();
            return Ok(Step::Refuse(ItemResult {
                detail: Some(ErrorDetail::NotWritable),
                ..Outcome::Refused("the caller has no right to write it".to_owned()).into()
            }));
        }
        let (table, policy) = (self.configurations.table(), self.options.policy);
        if let Some(present) = table.releases(&key).formal() {
            // That two contents are equal confirms a guess. So only a reader learns it, or the author.
            let may_know = self.sender.scope.shows(&key) || present.author.user == self.author.user;
            let origin = self.options.origin.filter(|_| may_know);
            return Ok(compare(
                Options {
                    origin,
                    ..self.options
                },
                item,
                present,
            ));
        }
        if policy == Policy::Update && self.was_removed(&key).await? {
            return Ok(Step::Done(Outcome::ChangedHere));
        }
        if let Err(above) = self
            .exec
            .node()
            .limits()
            .check(Limit::Configurations, table.n_stored() + n_new + 1)
        {
            return Ok(Step::Refuse(Refusal::from(above).into()));
        }
        let condition = match policy {
            Policy::Overwrite => Condition::None,
            _ => Condition::Absent,
        };
        Ok(Step::Write(condition, Outcome::Created))
    }

    /// A missing configuration with a history was removed here.
    async fn was_removed(&self, key: &ConfigurationKey) -> Result<bool, Refusal> {
        let configurations = self.configurations;
        for number in configurations.history.numbers(key).await? {
            let entry = configurations.history.entries(vec![number]).await?;
            if entry.iter().any(|(_, entry)| entry.which == ReleaseKey::Formal) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn carry_out(&self, item: Item, step: Step) -> Result<ItemResult, ImportFailure> {
        let (condition, outcome) = match step {
            Step::Write(condition, outcome) => (condition, outcome),
            Step::Done(outcome) => return Ok(outcome.into()),
            Step::Refuse(result) => return Ok(result),
        };
        let (exec, configurations) = (self.exec, self.configurations);
        let key = ConfigurationKey::new(&item.namespace, &item.group, &item.data_id);
        let draft = draft_of(item, condition, self.author.clone());
        let written = if self.options.check {
            configurations.writes.check(&draft, exec).await
        } else {
            exec.node().memory.check_growth()?;
            let target = vec![Target::Configuration(key)];
            let (written, changed) = Target::around(
                target,
                exec.node(),
                configurations.table(),
                configurations.writes.publish(draft, exec),
            )
            .await;
            (self.note)(changed);
            written
        };
        if matches!(written, Err(Refusal::Rule(_))) {
            note_forbidden_item();
        }
        let outcome = match written {
            Ok(()) => outcome,
            Err(Refusal::Conflict) if self.options.policy == Policy::Update => Outcome::ChangedHere,
            Err(Refusal::Conflict) => Outcome::Exists,
            Err(Refusal::Store(error)) if !matches!(error, StoreError::TooLarge { .. }) => {
                return Err(Refusal::Store(error).into());
            }
            Err(refusal) => return Ok(refusal.into()),
        };
        Ok(outcome.into())
    }
}

/// The publication of an item for everybody. It has been published elsewhere, so its syntax keeps it out of no namespace that has
/// the default mode.
pub fn draft_of(item: Item, condition: Condition, author: Writer) -> Draft {
    Draft {
        namespace: item.namespace,
        group: item.group,
        data_id: item.data_id,
        text: item.content,
        attributes: item.attributes,
        addresses: None,
        tag: None,
        condition,
        author: author.allowing(Risk::InvalidContent),
    }
}

/// What to do with an item whose name is taken.
fn compare(options: Options, item: &Item, present: &Release) -> Step {
    let author = present.author.user.as_deref();
    let is_equal = Md5::digest(item.content.as_bytes())[..] == present.md5[..]
        && have_same_attributes(&item.attributes, &present.attributes);
    match (options.origin, options.policy) {
        (Some(origin), _) if is_equal && origin.has_made(author) => Step::Done(Outcome::ImportedBefore),
        (Some(ImportKind::Server), _) if is_equal => Step::Done(Outcome::Equal),
        (_, Policy::Overwrite) => Step::Write(Condition::None, Outcome::Replaced),
        (_, Policy::Update) if ImportKind::Server.has_made(author) => {
            Step::Write(Condition::Md5(present.md5_text()), Outcome::Replaced)
        }
        (_, Policy::Update) => Step::Done(Outcome::ChangedHere),
        (_, Policy::Abort | Policy::Skip) => Step::Done(Outcome::Exists),
    }
}

/// Compares the attributes that servers of all versions show. Type, application and tags stay when a publication has none.
fn have_same_attributes(new: &Attributes, present: &Attributes) -> bool {
    let kind = |of: &Attributes| KINDS.into_iter().find(|kind| of.kind.as_deref() == Some(*kind));
    let same = |a: &Option<SmolStr>, b: &Option<SmolStr>| {
        a.as_deref().unwrap_or_default() == b.as_deref().unwrap_or_default()
    };
    kind(new).is_none_or(|new| new == kind(present).unwrap_or(TEXT))
        && same(&new.description, &present.description)
        && same(&new.encrypted_key, &present.encrypted_key)
        && (new.app.is_none() || same(&new.app, &present.app))
        && (new.tags.is_none() || same(&new.tags, &present.tags))
}
