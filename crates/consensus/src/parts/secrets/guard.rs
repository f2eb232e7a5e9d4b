//! What secrets forbid to the commands of other parts. The receiving node has checked the same, but not atomically.

use std::ops::ControlFlow;

use super::apply::{has_any, is_usable};
use super::{COUNT, Outcome, Version, VersionId, references};
use crate::parts::configurations::{self, Action, Edit, Key};
use crate::parts::table_numbers::SECRETS;
use crate::parts::{Command, bridge, proposals, rollouts};
use crate::tables::Tables;

/// Why a command must not be applied. A content without references costs no read.
pub(in crate::parts) fn refusal(command: &Command, tables: &mut Tables<'_>) -> Option<Outcome> {
    if let Command::Bridge(bridge::Command::Set { bridge: Some(_), .. }) = command {
        return has_ciphertext(tables).then_some(Outcome::BesideBridge);
    }
    let mut is_broken = |key: &Key, content: &[u8]| {
        references::has_any(content)
            && has_any(tables, key)
            && !references::find(content).all(|reference| {
                let id = reference.version.map(|name| VersionId {
                    key: key.clone(),
                    name,
                });
                id.is_some_and(|id| is_usable(tables, &id))
            })
    };
    any_new_content(command, &mut is_broken).then_some(Outcome::BrokenReference)
}

/// Whether `picks` accepts a content that the command brings. Those of approvals and promotions are in the store already.
fn any_new_content(command: &Command, picks: &mut dyn FnMut(&Key, &[u8]) -> bool) -> bool {
    use configurations::Command as Plain;
    let mut in_edit = |edit: &Edit| matches!(&edit.action, Action::Publish(it) if picks(&it.key, &it.text));
    match command {
        Command::Configurations(command) => match command {
            Plain::Edit(edit) => in_edit(edit),
            Plain::Batch(edits, _) | Plain::BatchWithInstances(edits, ..) => edits.iter().any(in_edit),
            Plain::RuledBatch(edits, ..) | Plain::Together(edits, _) => {
                edits.iter().any(|(edit, _)| in_edit(edit))
            }
            Plain::Publish(publication, _) => picks(&publication.key, &publication.text),
            Plain::Remove(..)
            | Plain::Promote(..)
            | Plain::Complete
            | Plain::SetRule(_)
            | Plain::SetEnforcingRule(_)
            | Plain::RemoveRule(_)
            | Plain::Evict(_)
            | Plain::Mark(_) => false,
        },
        Command::Rollouts(rollouts::Command::Start(start, _)) => start.edits.iter().any(in_edit),
        Command::Bridge(bridge::Command::Copy(edit)) => in_edit(edit),
        Command::Proposals(command)
        | Command::ClosedProposals(proposals::ClosedCommand::Keep(command, _)) => {
            matches!(command, proposals::Command::Open { proposal, text, .. } if proposal.contents(text).any(|(file, content)| picks(&file.key, content)))
        }
        _ => false,
    }
}

fn has_ciphertext(tables: &mut Tables<'_>) -> bool {
    let mut is_found = false;
    tables.scan(SECRETS, &[], |key, row| {
        is_found =
            key != COUNT && postcard::from_bytes::<Version>(row).is_ok_and(|it| it.ciphertext.is_some());
        match is_found {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    });
    is_found
}
