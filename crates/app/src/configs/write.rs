//! The way of every change into the store: rules, the upstream server, and the choice of the command.

use std::sync::Arc;

use rollcall_consensus::parts::configurations::rules::{Exemption, RuleViolation};
use rollcall_consensus::parts::configurations::{
    self as part, Action, Command, Edit, Kept, Origin, Outcome, Which,
};
use rollcall_consensus::{Command as StoreCommand, Outcome as StoreOutcome, StoreError};
use rollcall_core::{ConfigurationKey, Millis};
use rollcall_domain::configs::writer::Writer;
use rollcall_node::rights::Scope;
use rollcall_runtime::executor::Executor;
use smol_str::SmolStr;

use super::upstream::Upstream;
use super::{Configurations, Refusal};

impl Configurations {
    /// Makes another server the home of all configurations, or this cluster again.
    pub fn set_upstream(&self, upstream: Option<Arc<dyn Upstream>>) {
        *self.upstream.write() = upstream;
    }

    pub(super) fn upstream(&self) -> Option<Arc<dyn Upstream>> {
        self.upstream.read().clone()
    }

    /// Refuses what cannot be passed to an upstream server. `what` is its name, such as `an import`.
    ///
    /// # Errors
    /// [`Refusal::Bridged`].
    pub fn check_no_upstream(&self, what: &'static str) -> Result<(), Refusal> {
        self.upstream().map_or(Ok(()), |_| Err(Refusal::Bridged(what)))
    }

    /// Applies a change of the upstream server, whatever the rules say. Returns false when the formal release no longer
    /// has the version `base`, which is 0 for none.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    pub async fn copy(
        &self,
        action: Action,
        base: u64,
        user: Option<SmolStr>,
        exec: &Executor,
    ) -> Result<bool, Refusal> {
        let writer = Writer::exempt(user);
        let edit = Edit {
            base: vec![(Which::Formal, base)],
            ..Edit::plain(action, self.origin(&writer, exec))
        };
        Ok(self.apply(vec![edit], exemption(&writer, exec)).await? != Outcome::Refused)
    }

    pub(crate) fn origin(&self, writer: &Writer, exec: &Executor) -> Origin {
        let now = exec.now();
        let life = u64::try_from(self.rules.history_life.as_millis()).unwrap_or(u64::MAX);
        Origin {
            author: writer.author(),
            time: now.wall.0,
            kept: Kept {
                since: now.cutoff(Millis(life)).0,
                bytes: self.rules.history_bytes,
            },
        }
    }

    /// Makes one change without a base version or a note.
    pub(super) async fn submit_plain(
        &self,
        action: Action,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<Outcome, Refusal> {
        self.submit(vec![Edit::plain(action, self.origin(writer, exec))], writer, exec)
            .await
    }

    /// Makes the changes of a caller.
    pub(super) async fn submit(
        &self,
        edits: Vec<Edit>,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<Outcome, Refusal> {
        let exemption = exemption(writer, exec);
        match self.upstream() {
            Some(upstream) => Box::pin(self.pass_to(&*upstream, edits, exemption)).await,
            None => self.apply(edits, exemption).await,
        }
    }

    async fn pass_to(
        &self,
        upstream: &dyn Upstream,
        edits: Vec<Edit>,
        exemption: Exemption,
    ) -> Result<Outcome, Refusal> {
        let Ok([edit]) = <[Edit; 1]>::try_from(edits) else {
            return Err(Refusal::Bridged("an atomic change of several configurations"));
        };
        match &edit.action {
            Action::Publish(publication) if publication.audience.is_none() => {}
            Action::Remove(_, Which::Formal) => {}
            // A gray release from before the bridge exists only here.
            Action::Remove(..) => return self.apply(vec![edit], exemption).await,
            Action::Publish(_) | Action::Promote(..) => return Err(Refusal::Bridged("a gray release")),
        }
        self.store.catch_up().await?;
        let mut edit = self.check_rules(edit, exemption).await?;
        let key = edit.action.key();
        let releases = self
            .table
            .releases(&ConfigurationKey::new(&key.namespace, &key.group, &key.data_id));
        let version = |which| releases.get(which).map_or(0, |present| present.version);
        if edit.base.iter().any(|(which, base)| version(which) != *base) {
            return Ok(Outcome::Refused);
        }
        upstream.pass(&mut edit).await?;
        self.apply(
            vec![edit],
            Exemption {
                is_copy: true,
                ..Exemption::default()
            },
        )
        .await
    }

    /// Refuses what the rules would refuse now, and changes nothing.
    pub(super) async fn check_allowed(
        &self,
        action: Action,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<(), Refusal> {
        let edit = Edit::plain(action, self.origin(writer, exec));
        self.check_rules(edit, exemption(writer, exec)).await.map(drop)
    }

    /// Asks this member's copy of the store whether the rules allow an edit.
    pub(crate) async fn check_rules(&self, mut edit: Edit, exemption: Exemption) -> Result<Edit, Refusal> {
        if self.table.rules().is_empty() {
            return Ok(edit);
        }
        let checked = self
            .history
            .read(move |rows| Ok(part::check_rules(rows, &mut edit, &exemption)?.map(|()| edit)));
        checked.await?.map_err(|violation| self.forbidden(violation))
    }

    /// Counts a write that a rule forbids.
    pub(crate) fn forbidden(&self, violation: Box<RuleViolation>) -> Refusal {
        self.counts.forbidden.add();
        Refusal::Rule(violation)
    }

    /// Without rules, a single edit is a command that members of former versions know.
    async fn apply(&self, edits: Vec<Edit>, exemption: Exemption) -> Result<Outcome, Refusal> {
        let outcome = match <[Edit; 1]>::try_from(edits) {
            Ok([edit]) if exemption == Exemption::default() => self.write(edit.into()).await?,
            Ok([edit]) if self.table.rules().is_empty() => match self.write(edit.clone().into()).await? {
                // The first rule has just been set.
                Outcome::Forbidden(_) => self.write(Command::Batch(vec![edit], exemption)).await?,
                outcome => outcome,
            },
            edits => {
                self.write(Command::Batch(edits.map_or_else(|all| all, Vec::from), exemption))
                    .await?
            }
        };
        match outcome {
            Outcome::Forbidden(violation) => Err(self.forbidden(violation)),
            outcome => Ok(outcome),
        }
    }

    pub(crate) async fn write(&self, command: Command) -> Result<Outcome, Refusal> {
        match self.store.write(StoreCommand::Configurations(command)).await? {
            StoreOutcome::Configurations(outcome) => Ok(outcome),
            _ => Err(StoreError::WrongOutcome.into()),
        }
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
