//! Says which commands can fill a disk, so that a store that is short of space refuses only those.

use super::configurations::{self, Action};
use super::{Command, bridge, instances, proposals, rollouts, secrets};

impl Command {
    /// False for removals, for what ends or continues work that has begun, and for parts whose limits keep them small. Logins
    /// are among the last, because an operator needs one to remove anything.
    pub(crate) fn adds_data(&self) -> bool {
        match self {
            Command::Instances(command) => matches!(
                command,
                instances::Command::Put { .. }
                    | instances::Command::PutIf {
                        expected: None | Some(instances::OF_COPY),
                        ..
                    }
            ),
            Command::If(_, replacement) => Command::from(replacement.clone()).adds_data(),
            Command::Configurations(command) => adds_contents(command),
            Command::Rollouts(command) => matches!(command, rollouts::Command::Start(..)),
            // The proposal of a removal has no text.
            Command::Proposals(command)
            | Command::ClosedProposals(proposals::ClosedCommand::Keep(command, _)) => {
                matches!(command, proposals::Command::Open { text, .. } if !text.is_empty())
            }
            Command::Bridge(command) => {
                matches!(command, bridge::Command::Copy(edit) if publishes([&edit.action]))
            }
            Command::Secrets(command) => !matches!(
                command,
                secrets::Command::Destroy(_) | secrets::Command::Reencrypt(_)
            ),
            Command::ClosedProposals(proposals::ClosedCommand::Forget(_))
            | Command::Users(_)
            | Command::Webhooks(_)
            | Command::Baselines(_)
            | Command::Fallbacks(_)
            | Command::Sites(_)
            | Command::Restores(_) => false,
        }
    }
}

fn adds_contents(command: &configurations::Command) -> bool {
    use configurations::Command as Plain;
    match command {
        Plain::Publish(..) => true,
        Plain::Edit(edit) => publishes([&edit.action]),
        Plain::Batch(edits, _) | Plain::BatchWithInstances(edits, ..) => {
            publishes(edits.iter().map(|edit| &edit.action))
        }
        Plain::RuledBatch(edits, ..) | Plain::Together(edits, _) => {
            publishes(edits.iter().map(|(edit, _)| &edit.action))
        }
        Plain::Remove(..)
        | Plain::Promote(..)
        | Plain::Complete
        | Plain::SetRule(_)
        | Plain::SetEnforcingRule(_)
        | Plain::RemoveRule(_)
        | Plain::Evict(_)
        | Plain::Mark(_) => false,
    }
}

/// True when there are more publications than removals. The removal of one version of a skill also publishes its manifest.
fn publishes<'a>(actions: impl IntoIterator<Item = &'a Action>) -> bool {
    let balance = actions.into_iter().map(|action| match action {
        Action::Publish(_) => 1,
        Action::Remove(..) => -1,
        Action::Promote(..) => 0,
    });
    balance.sum::<i64>() > 0
}
