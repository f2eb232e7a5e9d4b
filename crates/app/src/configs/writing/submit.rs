//! The way of every change into the store: each edit is checked once, and [`Writes::submit`] hands them over.

use std::ops::Deref;

use rollcall_configs::draft::table_key;
use rollcall_configs::refusal::Refusal;
use rollcall_configs::rule_refusal::{Listeners, RuleRefusal};
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::rules::{Exemption, Reach};
use rollcall_consensus::parts::configurations::{Action, Command, Edit, Outcome, ReleaseKey};
use rollcall_consensus::parts::instances;
use rollcall_runtime::executor::Executor;

use super::Writes;
use super::rule_checks::exemption;
use crate::configs::upstream::Upstream;

/// An edit whose content has passed the checks that hold for every API. Only [`Writes::checked`] makes one.
#[derive(Debug)]
pub(crate) struct CheckedEdit(Edit);

impl Deref for CheckedEdit {
    type Target = Edit;

    fn deref(&self) -> &Edit {
        &self.0
    }
}

impl From<CheckedEdit> for Edit {
    fn from(checked: CheckedEdit) -> Edit {
        checked.0
    }
}

/// What holds the edits of one write together. They are applied completely or not at all.
#[derive(Debug)]
pub(crate) enum Grouping {
    /// They are a change set, which the history lists as one. A single edit is a set of one file.
    Set,
    /// They only change at the same moment, after these instances.
    Batch(Vec<instances::Command>),
}

impl Writes {
    /// Checks the secrets and the harms of an edit.
    pub(crate) async fn checked(
        &self,
        edit: Edit,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<CheckedEdit, Refusal> {
        self.contents.check_secrets(&edit.action, writer, exec).await?;
        self.contents.check_harms(&edit.action, writer, exec).await?;
        Ok(CheckedEdit(edit))
    }

    /// The same for an action without a base version or a note.
    pub(super) async fn checked_action(
        &self,
        action: Action,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<CheckedEdit, Refusal> {
        let edit = Edit::plain(action, self.history.authorship(writer, exec));
        self.checked(edit, writer, exec).await
    }

    /// Makes the changes of a writer. A rule that forbids one is an error, and a condition that does not hold is an outcome.
    pub(crate) async fn submit(
        &self,
        edits: Vec<CheckedEdit>,
        grouping: Grouping,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<Outcome, Refusal> {
        let edits = Vec::from_iter(edits.into_iter().map(Edit::from));
        let has_instances = matches!(&grouping, Grouping::Batch(instances) if !instances.is_empty());
        if !has_instances && let Some(version) = self.repeated_beside_rollout(&edits, writer, exec).await? {
            return Ok(Outcome::Published { version });
        }
        let exemption = exemption(writer, exec);
        if let Some(upstream) = self.upstream.get().filter(|_| is_for_upstream(&edits, &grouping)) {
            return Box::pin(self.pass_to(&*upstream, edits, exemption)).await;
        }
        let missing = self.copies.missing_in(&edits);
        let mut listeners = match self.table.rules().is_empty() {
            true => Default::default(),
            false => Box::pin(self.rules.listeners_of_ruled(&edits, &exemption)).await,
        };
        let with_reach = |edit: Edit| {
            let reach = listeners
                .get(edit.action.key())
                .map_or(Reach::Listeners, Listeners::reach);
            (edit, reach)
        };
        let (edits, is_undo) = (edits.into_iter().map(with_reach).collect(), exemption.reverts);
        let command = match grouping {
            Grouping::Set => Command::change_set(edits, exemption),
            Grouping::Batch(instances) => Command::RuledBatch(edits, exemption, instances),
        };
        let is_set = matches!(command, Command::Together(..));
        match (self.store.execute(command).await?, missing) {
            (Outcome::Forbidden(violation), _) => Err(self.rules.refuse(RuleRefusal {
                listeners: listeners.remove(&violation.key).unwrap_or(Listeners::Present),
                is_undo,
                is_set,
                ..RuleRefusal::from(*violation)
            })),
            (Outcome::RollingOut, _) => Err(Refusal::RollingOut),
            (outcome, Some(key)) if outcome != Outcome::Refused => Box::pin(self.copies.give_up(key)).await,
            (outcome, _) => Ok(outcome),
        }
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
                _ => return Err(Refusal::Bridged("a gray release")),
            }
            let edit = self.rules.check_rules(edit, exemption.clone()).await?;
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
}

/// False for what an upstream server cannot take as one, which the store then refuses. And for the end of a gray release from before
/// the bridge, which exists only here.
fn is_for_upstream(edits: &[Edit], grouping: &Grouping) -> bool {
    match (grouping, edits) {
        (Grouping::Set, [edit]) => {
            !matches!(&edit.action, Action::Remove(_, which) if *which != ReleaseKey::Formal)
        }
        (Grouping::Set, _) => false,
        (Grouping::Batch(instances), _) => instances.is_empty(),
    }
}
