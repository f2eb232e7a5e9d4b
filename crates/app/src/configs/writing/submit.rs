//! The way of every change into the store: rules, the upstream server, and the choice of the command.

use std::sync::Arc;
use std::time::Duration;

use rollcall_configs::draft::table_key;
use rollcall_configs::rule_refusal::{Listeners, RuleRefusal};
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::rules::{Exemption, Reach};
use rollcall_consensus::parts::configurations::{
    Action, Authorship, Command, Edit, Kept, Outcome, ReleaseKey,
};
use rollcall_consensus::parts::instances;
use rollcall_core::Millis;
use rollcall_node::rights::Scope;
use rollcall_runtime::executor::Executor;

use crate::configs::upstream::Upstream;
use crate::configs::{Configurations, Refusal};

impl Configurations {
    /// Makes another server the home of all configurations, or this cluster again.
    pub fn set_upstream(&self, upstream: Option<Arc<dyn Upstream>>) {
        *self.upstream.write() = upstream;
    }

    pub(crate) fn upstream(&self) -> Option<Arc<dyn Upstream>> {
        self.upstream.read().clone()
    }

    /// True while another server is the home of all configurations.
    pub(crate) fn has_upstream(&self) -> bool {
        self.upstream.read().is_some()
    }

    /// Refuses what cannot be passed to an upstream server. `what` is its name, such as `an import`. The store refuses each
    /// local change anyway, so call this only to refuse before other work, or to refuse more.
    ///
    /// # Errors
    /// [`Refusal::Bridged`].
    pub fn check_no_upstream(&self, what: &'static str) -> Result<(), Refusal> {
        self.upstream().map_or(Ok(()), |_| Err(Refusal::Bridged(what)))
    }

    /// The time for which the history keeps an entry.
    pub fn history_life(&self) -> Duration {
        self.settings.history_life
    }

    /// Who makes a change and when, and how much history stays.
    pub fn origin(&self, writer: &Writer, exec: &Executor) -> Authorship {
        self.changing.notify_one();
        let now = exec.now();
        let life = u64::try_from(self.settings.history_life.as_millis()).unwrap_or(u64::MAX);
        Authorship {
            author: writer.author(),
            time: now.wall.0,
            kept: Kept {
                since: now.cutoff(Millis(life)).0,
                // Evictions limit the size.
                bytes: u64::MAX,
            },
        }
    }

    /// Makes one change without a base version or a note.
    pub(crate) async fn submit_plain(
        &self,
        action: Action,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<Outcome, Refusal> {
        self.submit(vec![Edit::plain(action, self.origin(writer, exec))], writer, exec)
            .await
    }

    /// Makes the changes of a caller.
    pub(crate) async fn submit(
        &self,
        edits: Vec<Edit>,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<Outcome, Refusal> {
        for edit in &edits {
            self.check_content(&edit.action, writer, exec).await?;
        }
        if let Some(version) = self.repeated_beside_rollout(&edits, writer, exec).await? {
            return Ok(Outcome::Published { version });
        }
        let exemption = exemption(writer, exec);
        match self.upstream() {
            Some(upstream) => Box::pin(self.pass_to(&*upstream, edits, exemption)).await,
            None => {
                let missing = self.missing_in(&edits);
                let outcome = self.apply(edits, exemption, Vec::new()).await?;
                match missing {
                    Some(key) if outcome != Outcome::Refused => Box::pin(self.give_up(key)).await,
                    _ => Ok(outcome),
                }
            }
        }
    }

    /// Makes the changes of a set whose contents are checked. Only one file can be passed to an upstream server.
    pub(crate) async fn submit_set(
        &self,
        edits: Vec<Edit>,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<Outcome, Refusal> {
        if edits.len() == 1 {
            return self.submit(edits, writer, exec).await;
        }
        let exemption = exemption(writer, exec);
        let listeners = self.listeners_if_ruled(&edits, &exemption).await;
        let listeners = listeners.unwrap_or_else(|| vec![Listeners::Present; edits.len()]);
        self.write_ruled(edits, listeners, exemption, &Command::change_set)
            .await
    }

    /// The checks of a content that hold for every API.
    pub(crate) async fn check_content(
        &self,
        action: &Action,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<(), Refusal> {
        self.check_secrets(action, writer, exec).await?;
        self.check_harms(action, writer, exec).await
    }

    /// The upstream server has no batches. So all edits are checked first, and then passed in order until one fails.
    async fn pass_to(
        &self,
        upstream: &dyn Upstream,
        edits: Vec<Edit>,
        exemption: Exemption,
    ) -> Result<Outcome, Refusal> {
        self.store.catch_up().await?;
        let mut checked = Vec::new();
        for edit in edits {
            match &edit.action {
                Action::Publish(publication) if publication.audience.is_none() => {}
                Action::Remove(_, ReleaseKey::Formal) => {}
                // A gray release from before the bridge exists only here. It is never part of a batch.
                Action::Remove(..) => return self.apply(vec![edit], exemption, Vec::new()).await,
                Action::Publish(_) | Action::Promote(..) => return Err(Refusal::Bridged("a gray release")),
            }
            let edit = self.check_rules(edit, exemption.clone()).await?;
            let releases = self.table.releases(&table_key(edit.action.key()));
            let version = |which| releases.get(which).map_or(0, |present| present.version);
            if edit.base.iter().any(|(which, base)| version(which) != *base) {
                return Ok(Outcome::Refused);
            }
            checked.push(edit);
        }
        let mut outcome = Outcome::Done;
        for edit in checked {
            outcome = upstream.pass(edit).await?;
            if outcome == Outcome::Refused {
                break;
            }
        }
        Ok(outcome)
    }

    /// Refuses what the rules would refuse now, and changes nothing.
    pub(super) async fn check_allowed(
        &self,
        action: Action,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<(), Refusal> {
        self.check_content(&action, writer, exec).await?;
        let edit = Edit::plain(action, self.origin(writer, exec));
        self.check_rules(edit, exemption(writer, exec)).await.map(drop)
    }

    /// Writes edits to the store, together with changes of instances.
    pub(crate) async fn apply(
        &self,
        edits: Vec<Edit>,
        exemption: Exemption,
        instances: Vec<instances::Command>,
    ) -> Result<Outcome, Refusal> {
        if !self.table.rules().is_empty()
            && let Some(listeners) = Box::pin(self.listeners_if_ruled(&edits, &exemption)).await
        {
            let command = |edits, exemption| Command::RuledBatch(edits, exemption, instances.clone());
            return Box::pin(self.write_ruled(edits, listeners, exemption, &command)).await;
        }
        let outcome = match instances.is_empty() {
            true => self.write_plain(edits, exemption).await?,
            false => {
                self.write(Command::BatchWithInstances(edits, exemption, instances))
                    .await?
            }
        };
        self.accepted(outcome)
    }

    fn accepted(&self, outcome: Outcome) -> Result<Outcome, Refusal> {
        match outcome {
            Outcome::Forbidden(violation) => Err(self.forbidden(violation)),
            Outcome::RollingOut => Err(Refusal::RollingOut),
            outcome => Ok(outcome),
        }
    }

    /// Writes edits with their reach.
    async fn write_ruled(
        &self,
        edits: Vec<Edit>,
        listeners: Vec<Listeners>,
        exemption: Exemption,
        command: &(dyn Fn(Vec<(Edit, Reach)>, Exemption) -> Command + Sync),
    ) -> Result<Outcome, Refusal> {
        let keys = Vec::from_iter(edits.iter().map(|edit| edit.action.key().clone()));
        let ruled = edits
            .into_iter()
            .zip(listeners.iter().map(Listeners::reach))
            .collect();
        let is_undo = exemption.reverts;
        let command = command(ruled, exemption);
        let is_set = matches!(command, Command::Together(..));
        let violation = match self.write(command).await? {
            Outcome::Forbidden(violation) => violation,
            outcome => return self.accepted(outcome),
        };
        let refused = keys.iter().zip(listeners).find(|(key, _)| **key == violation.key);
        Err(self.refuse(RuleRefusal {
            listeners: refused.map_or(Listeners::Present, |(_, listeners)| listeners),
            is_undo,
            is_set,
            ..RuleRefusal::from(*violation)
        }))
    }

    /// Where no exemption can count, a single edit needs no batch.
    async fn write_plain(&self, edits: Vec<Edit>, exemption: Exemption) -> Result<Outcome, Refusal> {
        let is_exempt = exemption != Exemption::default();
        match <[Edit; 1]>::try_from(edits) {
            Ok([edit]) if !is_exempt || self.table.rules().is_empty() => {
                let plain = Command::from(edit);
                let again = is_exempt.then(|| plain.clone());
                match (self.write(plain).await?, again) {
                    // The first rule has just been set.
                    (Outcome::Forbidden(_), Some(plain)) => self.write(plain.with_exemption(exemption)).await,
                    (outcome, _) => Ok(outcome),
                }
            }
            edits => {
                self.write(Command::Batch(edits.map_or_else(|all| all, Vec::from), exemption))
                    .await
            }
        }
    }

    pub(crate) async fn write(&self, command: Command) -> Result<Outcome, Refusal> {
        Ok(self.store.execute(command).await?)
    }
}

/// What the store must know of a writer to decide on rules.
pub(crate) fn exemption(Writer { standing, .. }: &Writer, exec: &Executor) -> Exemption {
    let mut exemption = Exemption {
        reverts: standing.reverts,
        override_reason: standing.override_reason.clone(),
        is_copy: standing.is_copy,
        ..Exemption::default()
    };
    if let Ok(Scope::Of(account)) = exec
        .node()
        .rights()
        .scope_with_login(&standing.identity, exec.now())
    {
        exemption.roles.clone_from(&account.roles);
    }
    exemption
}
