//! Says which commands can fill a disk, so that a store that is short of space refuses only those.

use super::configurations::{self, Action, Key, ReleaseKey};
use super::{Command, bridge, instances, proposals, rollouts, secrets};
use crate::tables::{ReadRows, RowsError, Tables};

/// A write that removes some contents, and publishes others. The removal of one version of a skill also publishes its manifest.
#[derive(Debug)]
pub(crate) struct Exchange {
    /// Size of the new contents, in bytes.
    published: u64,
    /// The configurations whose formal releases it removes or replaces.
    keys: Vec<Key>,
}

impl Exchange {
    /// True when the new contents are larger than those that go.
    pub(crate) fn adds_data(&self, rows: &dyn ReadRows) -> Result<bool, RowsError> {
        Tables::read_only(rows, |tables| {
            let present = self
                .keys
                .iter()
                .filter_map(|key| configurations::release(tables, key, &ReleaseKey::Formal));
            self.published > present.map(|release| release.size).sum()
        })
    }
}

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
            Command::Configurations(configurations::Command::Publish(..)) => true,
            Command::Configurations(command) => publishes(actions(command)),
            Command::Rollouts(command) => matches!(command, rollouts::Command::Start(..)),
            // The proposal of a removal has no text.
            Command::Proposals(command)
            | Command::ClosedProposals(
                proposals::ClosedCommand::Keep(command, _)
                | proposals::ClosedCommand::OpenWithinShare(command, _),
            ) => {
                matches!(command, proposals::Command::Open { text, .. } if !text.is_empty())
            }
            Command::Bridge(command) => {
                matches!(command, bridge::Command::Copy(edit) if publishes([&edit.action]))
            }
            Command::Secrets(command) => !matches!(
                command,
                secrets::Command::Destroy(_) | secrets::Command::Reencrypt(_)
            ),
            Command::ClosedProposals(
                proposals::ClosedCommand::Forget(_) | proposals::ClosedCommand::DropTexts(_),
            )
            | Command::Notices(_)
            | Command::Users(_)
            | Command::Webhooks(_)
            | Command::Baselines(_)
            | Command::Fallbacks(_)
            | Command::Sites(_)
            | Command::Restores(_) => false,
        }
    }

    /// Says so if the rows decide whether the command [adds data](Command::adds_data).
    pub(crate) fn as_exchange(&self) -> Option<Exchange> {
        let Command::Configurations(command) = self else {
            return None;
        };
        let (mut published, mut keys, mut removes) = (0, Vec::new(), false);
        for action in actions(command) {
            let is_formal = match action {
                Action::Publish(publication) => {
                    published += publication.text.len() as u64;
                    publication.audience.is_none()
                }
                Action::Remove(_, which) => {
                    removes = true;
                    *which == ReleaseKey::Formal
                }
                Action::Promote(..) => false,
            };
            keys.extend(is_formal.then(|| action.key().clone()));
        }
        removes.then_some(Exchange { published, keys })
    }
}

/// The actions of a command that consists of edits.
fn actions(command: &configurations::Command) -> Vec<&Action> {
    use configurations::Command as Plain;
    match command {
        Plain::Edit(edit) => vec![&edit.action],
        Plain::Batch(edits, _) | Plain::BatchWithInstances(edits, ..) => {
            edits.iter().map(|edit| &edit.action).collect()
        }
        Plain::RuledBatch(edits, ..) | Plain::Together(edits, _) => {
            edits.iter().map(|(edit, _)| &edit.action).collect()
        }
        Plain::Publish(..)
        | Plain::Remove(..)
        | Plain::Promote(..)
        | Plain::Complete
        | Plain::SetRule(_)
        | Plain::SetEnforcingRule(_)
        | Plain::RemoveRule(_)
        | Plain::Evict(_)
        | Plain::Mark(_) => Vec::new(),
    }
}

fn publishes<'a>(actions: impl IntoIterator<Item = &'a Action>) -> bool {
    actions
        .into_iter()
        .any(|action| matches!(action, Action::Publish(_)))
}
