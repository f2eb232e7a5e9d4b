//! The kinds of data in the store, each in a file of its own. [`Part`] lists them.
//!
//! Parts are pure: the same commands in the same order give the same rows and outcomes on every node. Time and random
//! values stand in the command. Commands, outcomes and rows are on disks and on the way between nodes of two versions,
//! so new variants and fields go to the end, and a new command has a new [level](Command::level).

pub mod baselines;
pub mod bridge;
pub mod bridge_agreements;
#[cfg(test)]
pub(crate) mod change_set_tests;
pub mod conditions;
pub mod configurations;
pub mod fallbacks;
mod growth;
pub mod instances;
pub mod mirrored_instances;
pub mod notices;
pub mod proposals;
pub mod restores;
pub mod rollouts;
pub mod secrets;
pub mod sites;
pub(crate) mod table_numbers;
pub mod users;
pub mod webhooks;

use serde::{Deserialize, Serialize};

pub use self::table_numbers::Part;
use crate::command_levels::OLDEST;
use crate::tables::{RowChange, Tables};

/// A change that a client wants.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Changes a persistent instance.
    Instances(instances::Command),
    /// Changes a configuration.
    Configurations(configurations::Command),
    /// Changes a user, a permission or a token.
    Users(users::Command),
    /// Changes a webhook, or what waits for it.
    Webhooks(webhooks::Command),
    /// Changes a rollout.
    Rollouts(rollouts::Command),
    /// Opens or closes a proposal.
    Proposals(proposals::Command),
    /// Starts or ends the bridge to Nacos, or copies a configuration from there.
    Bridge(bridge::Command),
    /// Closes a proposal and keeps it, or removes closed ones.
    ClosedProposals(proposals::ClosedCommand),
    /// Changes what `config apply` remembers.
    Baselines(baselines::Command),
    /// Changes a secret.
    Secrets(secrets::Command),
    /// Changes a fallback rule.
    Fallbacks(fallbacks::Command),
    /// Changes a site.
    Sites(sites::Command),
    /// Notes a finished restore.
    Restores(restores::Command),
    /// Replaces or removes something, if it still has this checksum. `None`: if it does not exist.
    If(Option<u64>, conditions::Replacement),
    /// Removes old notices.
    Notices(notices::Command),
}

/// What a command has done. Conditions that do not hold are outcomes, too.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// Of a persistent instance.
    Instances(instances::Outcome),
    /// Of a configuration.
    Configurations(configurations::Outcome),
    /// Of a user, a permission or a token.
    Users(users::Outcome),
    /// Of a webhook.
    Webhooks(webhooks::Outcome),
    /// Of a rollout.
    Rollouts(rollouts::Outcome),
    /// Of a proposal.
    Proposals(proposals::Outcome),
    /// Of the bridge.
    Bridge(bridge::Outcome),
    /// Of baselines.
    Baselines(baselines::Outcome),
    /// Of a secret.
    Secrets(secrets::Outcome),
    /// Of a fallback rule.
    Fallbacks(fallbacks::Outcome),
    /// Of a site.
    Sites(sites::Outcome),
    /// Of the note of a restore.
    Restores(restores::Outcome),
    /// Of [`Command::If`]: nothing is written, because the condition does not hold.
    Changed,
    /// Of old notices.
    Notices(notices::Outcome),
}

/// A row that has changed, for readers of the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// A persistent instance.
    Instance(instances::Change),
    /// A configuration.
    Configuration(configurations::Change),
    /// A user, a permission or a token.
    Users(Box<users::Change>),
    /// A rollout.
    Rollout(rollouts::Change),
    /// A new notice, with its number. Never comes while all data follow anew.
    Notice(u64, Box<notices::Notice>),
    /// A proposal.
    Proposal(proposals::Change),
    /// The bridge.
    Bridge(Box<bridge::State>),
    /// A closed proposal.
    ClosedProposal(proposals::ClosedChange),
    /// A version of a secret.
    Secret(Box<secrets::Change>),
    /// A fallback rule.
    Fallback(fallbacks::Change),
    /// A site.
    Site(sites::Change),
}

/// The command of one part, for [`Store::execute`](crate::Store::execute).
pub trait PartCommand: Into<Command> {
    /// What this command can do.
    type Outcome;

    /// The outcome of this part; `None` for that of another part.
    fn outcome(outcome: Outcome) -> Option<Self::Outcome>;
}

macro_rules! part_commands {
    ($($part:ident => $variant:ident),* $(,)?) => {$(
        impl From<$part::Command> for Command {
            fn from(command: $part::Command) -> Self {
                Command::$variant(command)
            }
        }

        impl PartCommand for $part::Command {
            type Outcome = $part::Outcome;

            fn outcome(outcome: Outcome) -> Option<Self::Outcome> {
                match outcome {
                    Outcome::$variant(outcome) => Some(outcome),
                    _ => None,
                }
            }
        }
    )*};
}

part_commands! {
    instances => Instances,
    configurations => Configurations,
    users => Users,
    webhooks => Webhooks,
    rollouts => Rollouts,
    proposals => Proposals,
    notices => Notices,
    bridge => Bridge,
    baselines => Baselines,
    secrets => Secrets,
    fallbacks => Fallbacks,
    sites => Sites,
    restores => Restores,
}

impl From<proposals::ClosedCommand> for Command {
    fn from(command: proposals::ClosedCommand) -> Self {
        Command::ClosedProposals(command)
    }
}

impl PartCommand for proposals::ClosedCommand {
    type Outcome = proposals::Outcome;

    fn outcome(outcome: Outcome) -> Option<Self::Outcome> {
        proposals::Command::outcome(outcome)
    }
}

// The matches here name each command, so that a new one does not compile until both questions are answered for it.
impl Command {
    /// The level that every member must know before the command may be written. All members know the commands of the previous release.
    pub fn level(&self) -> u8 {
        use configurations::Command as Plain;
        use proposals::ClosedCommand as Closed;
        match self {
            Command::ClosedProposals(Closed::DropTexts(_) | Closed::OpenWithinShare(..)) => {
                proposals::closed::SIZES_LEVEL
            }
            Command::Notices(notices::Command::RemoveBefore(_)) => notices::LEVEL,
            Command::Restores(restores::Command::Note(_)) => restores::LEVEL,
            Command::If(..) => conditions::LEVEL,
            Command::Instances(
                instances::Command::Put { .. }
                | instances::Command::PutIf { .. }
                | instances::Command::Delete { .. }
                | instances::Command::DeleteIf { .. },
            )
            | Command::Configurations(
                Plain::Publish(..)
                | Plain::Remove(..)
                | Plain::Promote(..)
                | Plain::Complete
                | Plain::Edit(_)
                | Plain::Batch(..)
                | Plain::BatchWithInstances(..)
                | Plain::SetRule(_)
                | Plain::RemoveRule(_)
                | Plain::RuledBatch(..)
                | Plain::SetEnforcingRule(_)
                | Plain::Evict(_)
                | Plain::Mark(_)
                | Plain::Together(..),
            )
            | Command::Users(
                users::Command::Add(_)
                | users::Command::Remove(_)
                | users::Command::Edit(..)
                | users::Command::FirstAdministrator(_)
                | users::Command::RotateKey(_)
                | users::Command::Restore(_)
                | users::Command::Link(..)
                | users::Command::PutMachine { .. }
                | users::Command::Bind { .. }
                | users::Command::Reinstate(_),
            )
            | Command::Webhooks(
                webhooks::Command::Put { .. }
                | webhooks::Command::Remove(_)
                | webhooks::Command::Collect(_)
                | webhooks::Command::Settle { .. }
                | webhooks::Command::Expire { .. }
                | webhooks::Command::Skip { .. },
            )
            | Command::Rollouts(
                rollouts::Command::Start(..) | rollouts::Command::Update(_) | rollouts::Command::Forget(..),
            )
            | Command::Proposals(
                proposals::Command::Open { .. }
                | proposals::Command::Dismiss(..)
                | proposals::Command::Approve(..),
            )
            | Command::ClosedProposals(Closed::Keep(..) | Closed::Forget(_))
            | Command::Bridge(
                bridge::Command::Set { .. }
                | bridge::Command::Copy(_)
                | bridge::Command::Agree(_)
                | bridge::Command::AgreeOnInstances(_)
                | bridge::Command::Count(_),
            )
            | Command::Baselines(baselines::Command::Set { .. } | baselines::Command::SetOwned { .. })
            | Command::Fallbacks(fallbacks::Command::Set(..) | fallbacks::Command::Remove(_))
            | Command::Sites(sites::Command::Set(..) | sites::Command::Remove(_))
            | Command::Secrets(
                secrets::Command::Add(..)
                | secrets::Command::Destroy(_)
                | secrets::Command::Reencrypt(_)
                | secrets::Command::Restore(..)
                | secrets::Command::AddWithClass(..)
                | secrets::Command::RestoreWithClass(..)
                | secrets::Command::AddWithEscaping(..)
                | secrets::Command::RestoreWithEscaping(..),
            ) => OLDEST,
        }
    }

    /// Whether a bridge forbids it, because it may publish something or remove a formal release. The answer for a released
    /// command never changes.
    fn changes_configurations(&self) -> bool {
        use configurations::{Action, Command as Plain, ReleaseKey};
        let changes = |action: &Action| match action {
            Action::Publish(_) | Action::Promote(..) => true,
            Action::Remove(_, which) => *which == ReleaseKey::Formal,
        };
        match self {
            Command::Configurations(command) => match command {
                Plain::Publish(..) | Plain::Promote(..) => true,
                Plain::Remove(_, which, _) => *which == ReleaseKey::Formal,
                Plain::Edit(edit) => changes(&edit.action),
                Plain::Batch(edits, _) | Plain::BatchWithInstances(edits, ..) => {
                    edits.iter().any(|edit| changes(&edit.action))
                }
                Plain::RuledBatch(edits, ..) | Plain::Together(edits, _) => {
                    edits.iter().any(|(edit, _)| changes(&edit.action))
                }
                Plain::Complete
                | Plain::SetRule(_)
                | Plain::SetEnforcingRule(_)
                | Plain::RemoveRule(_)
                | Plain::Evict(_)
                | Plain::Mark(_) => false,
            },
            Command::Rollouts(command) => match command {
                rollouts::Command::Start(..) => true,
                // No rollout is open beside a bridge: whichever starts second is refused.
                rollouts::Command::Update(_) | rollouts::Command::Forget(..) => false,
            },
            Command::ClosedProposals(
                proposals::ClosedCommand::Forget(_)
                | proposals::ClosedCommand::DropTexts(_)
                | proposals::ClosedCommand::OpenWithinShare(..),
            )
            | Command::Notices(_) => false,
            Command::Proposals(command)
            | Command::ClosedProposals(proposals::ClosedCommand::Keep(command, _)) => match command {
                proposals::Command::Approve(..) => true,
                proposals::Command::Open { .. } | proposals::Command::Dismiss(..) => false,
            },
            Command::Baselines(_) | Command::Secrets(_) | Command::Fallbacks(_) | Command::Sites(_) => false,
            Command::Instances(_) | Command::Users(_) | Command::Webhooks(_) | Command::Bridge(_) => false,
            Command::Restores(_) | Command::If(..) => false,
        }
    }

    /// Does what the command says.
    pub fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        // Its member has not known of the bridge yet.
        if self.changes_configurations() && bridge::is_running(tables) {
            return Outcome::Bridge(bridge::Outcome::Running);
        }
        if let Some(refusal) = secrets::refusal(&self, tables) {
            return Outcome::Secrets(refusal);
        }
        match self {
            Command::Instances(command) => Outcome::Instances(command.apply(tables)),
            Command::Configurations(command) => Outcome::Configurations(command.apply(tables)),
            Command::Proposals(command) => Outcome::Proposals(command.apply(tables, None)),
            Command::ClosedProposals(command) => command.apply(tables),
            Command::Notices(command) => Outcome::Notices(command.apply(tables)),
            Command::Bridge(command) => Outcome::Bridge(command.apply(tables)),
            Command::Baselines(command) => Outcome::Baselines(command.apply(tables)),
            Command::Secrets(command) => Outcome::Secrets(command.apply(tables)),
            Command::Fallbacks(command) => Outcome::Fallbacks(command.apply(tables)),
            Command::Sites(command) => Outcome::Sites(command.apply(tables)),
            Command::Restores(command) => Outcome::Restores(command.apply(tables)),
            Command::If(checksum, replacement) => replacement.apply_if(checksum, tables),
            Command::Users(command) => Outcome::Users(command.apply(tables)),
            Command::Webhooks(command) => Outcome::Webhooks(command.apply(tables)),
            Command::Rollouts(command) => Outcome::Rollouts(command.apply(tables)),
        }
    }
}

impl Change {
    /// Reads a changed row. Rows that no reader needs give nothing.
    pub(crate) fn read(row: &RowChange) -> Option<Change> {
        match Part::followed_in(row.table)? {
            Part::Bridge => bridge::State::read(row.value.as_deref()?)
                .map(Box::new)
                .map(Change::Bridge),
            Part::Instances => instances::Change::read(&row.key, row.value.as_deref()).map(Change::Instance),
            Part::Configurations | Part::History => {
                configurations::Change::read(row).map(Change::Configuration)
            }
            Part::Proposals => proposals::Change::read(row).map(Change::Proposal),
            Part::ClosedProposals => proposals::ClosedChange::read(row).map(Change::ClosedProposal),
            Part::Users => users::Change::read(row).map(Box::new).map(Change::Users),
            Part::Rollouts => rollouts::Change::read(row).map(Change::Rollout),
            Part::Secrets => secrets::Change::read(row).map(Box::new).map(Change::Secret),
            Part::Fallbacks => fallbacks::Change::read(row).map(Change::Fallback),
            Part::Sites => sites::Change::read(row).map(Change::Site),
            Part::Notices => notices::read(row).map(|(number, notice)| Change::Notice(number, notice)),
            Part::Webhooks | Part::Baselines | Part::Restores => None,
        }
    }
}
