//! What each command changes.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use smol_str::format_smolstr;

use super::closed::{self, ClosedProposal, Ending};
use super::{Closing, Command, Effect, MAX_PER_AUTHOR, MAX_PROPOSALS, Outcome, Proposal};
use crate::parts::configurations::rules::{Exemption, Reach};
use crate::parts::configurations::{self, Command as Plain};
use crate::parts::notices::{self, Notice, NoticeKind};
use crate::parts::table_numbers::{PROPOSAL_TEXTS, PROPOSALS};
use crate::parts::{self, rollouts};
use crate::tables::Tables;

impl closed::Command {
    /// Does what the command says.
    pub(in crate::parts) fn apply(self, tables: &mut Tables<'_>) -> parts::Outcome {
        parts::Outcome::Proposals(match self {
            closed::Command::Keep(command, reach) => command.apply(tables, Some(reach)),
            closed::Command::Forget(ids) => {
                ids.into_iter().for_each(|id| closed::forget(tables, id));
                Outcome::Closed(tables.version())
            }
            closed::Command::DropTexts(ids) => {
                ids.into_iter().for_each(|id| closed::drop_text(tables, id));
                Outcome::Closed(tables.version())
            }
            closed::Command::OpenWithinShare(command, share) if command.n_own_files(tables) > share => {
                Outcome::TooMany
            }
            // From the top, where the checks of secrets are.
            closed::Command::OpenWithinShare(command, _) => {
                return parts::Command::from(closed::Command::Keep(command, Reach::Listeners)).apply(tables);
            }
        })
    }
}

impl Command {
    /// The number of open files that the author of a new proposal has with it.
    fn n_own_files(&self, tables: &mut Tables<'_>) -> usize {
        let Command::Open {
            proposal, replaces, ..
        } = self
        else {
            return 0;
        };
        let others = all(tables).into_iter().filter(|(id, other)| {
            other.author.user == proposal.author.user
                && Some(*id) != *replaces
                && other.digest != proposal.digest
        });
        proposal.files.len() + others.map(|(_, other)| other.files.len()).sum::<usize>()
    }

    /// Does what the command says. Only within [`closed::Command::Keep`] it has a reach, and keeps what it closes.
    pub(in crate::parts) fn apply(self, tables: &mut Tables<'_>, reach: Option<Reach>) -> Outcome {
        let keeps = reach.is_some();
        let done = match self {
            Command::Open {
                proposal,
                text,
                replaces,
            } => open(tables, *proposal, text, replaces, keeps),
            Command::Dismiss(closing, dismissal) => find(tables, closing.id)
                .map(|proposal| close(tables, proposal, closing, Ending::Dismissed(dismissal), keeps)),
            Command::Approve(closing, effect, exemption) => {
                approve(tables, closing, effect, exemption, reach)
            }
        };
        done.unwrap_or(Outcome::Missing)
    }
}

fn open(
    tables: &mut Tables<'_>,
    proposal: Proposal,
    text: Vec<u8>,
    replaces: Option<u64>,
    keeps: bool,
) -> Option<Outcome> {
    let mut others = all(tables);
    let same = others.iter().find(|(_, other)| other.digest == proposal.digest);
    let same = same.map(|(id, same)| (*id, same.created));
    let (id, created) = same.unwrap_or((tables.version(), proposal.created));
    others.remove(&id);
    let replaced = match replaces.filter(|former| *former != id) {
        Some(former) => Some(others.remove_entry(&former)?),
        None => None,
    };
    let own = others
        .values()
        .filter(|other| other.author.user == proposal.author.user);
    let n_files: usize = others.values().chain([&proposal]).map(|it| it.files.len()).sum();
    if own.count() >= MAX_PER_AUTHOR || n_files > MAX_PROPOSALS {
        return Some(Outcome::TooMany);
    }
    let keys = proposal.files.mapped_ref(|file| file.key.clone());
    let (by, time) = (proposal.author.clone(), proposal.created);
    tables.put(
        PROPOSALS,
        &id.to_be_bytes(),
        Proposal { created, ..proposal }.to_row().ok()?,
    );
    if let Some((former, replaced)) = replaced {
        let remark = Some(format_smolstr!("see proposal {id}"));
        close(
            tables,
            replaced,
            Closing {
                id: former,
                by: by.clone(),
                time,
                remark,
            },
            Ending::Replaced(id),
            keeps,
        );
    }
    if same.is_none() {
        tables.put(PROPOSAL_TEXTS, &id.to_be_bytes(), text);
        let kind = NoticeKind::ProposalOpened;
        notices::add(
            tables,
            &Notice {
                keys,
                kind,
                id,
                by,
                time,
                reason: None,
                details: String::new(),
            },
        );
    }
    Some(Outcome::Opened(id))
}

fn approve(
    tables: &mut Tables<'_>,
    closing: Closing,
    effect: Effect,
    mut exemption: Exemption,
    reach: Option<Reach>,
) -> Option<Outcome> {
    let proposal = find(tables, closing.id)?;
    exemption.is_approved = closing.by.user != proposal.author.user;
    if effect.edits().len() != proposal.files.len() {
        return Some(Outcome::Conflict);
    }
    let first_version = tables.version();
    let ending = match effect {
        Effect::Edits(_) => Ending::Applied(first_version),
        Effect::Rollout(_) => Ending::RolledOut(first_version),
    };
    let batch = |edits: Vec<_>, exemption| match reach {
        Some(reach) => Plain::change_set(edits.into_iter().map(|edit| (edit, reach)).collect(), exemption),
        None => Plain::Batch(edits, exemption),
    };
    let failure = match effect {
        Effect::Edits(edits) => match batch(edits.into(), exemption).apply(tables) {
            configurations::Outcome::Published { .. }
            | configurations::Outcome::Removed
            | configurations::Outcome::Together { .. } => None,
            configurations::Outcome::Forbidden(violation) => Some(Outcome::Forbidden(violation)),
            _ => Some(Outcome::Conflict),
        },
        Effect::Rollout(start) => match rollouts::Command::Start(start, exemption).apply(tables) {
            rollouts::Outcome::Done { .. } => None,
            rollouts::Outcome::Forbidden(violation) => Some(Outcome::Forbidden(violation)),
            rollouts::Outcome::Conflict => Some(Outcome::Conflict),
        },
    };
    Some(failure.unwrap_or_else(|| {
        close(tables, proposal, closing, ending, reach.is_some());
        Outcome::Closed(first_version)
    }))
}

fn close(
    tables: &mut Tables<'_>,
    proposal: Proposal,
    closing: Closing,
    ending: Ending,
    keeps: bool,
) -> Outcome {
    let Closing { id, by, time, remark } = closing.clone();
    let keys = proposal.files.mapped_ref(|file| file.key.clone());
    let outcome = ending.word();
    // In this order, a reader always finds a kept proposal.
    if keeps {
        closed::keep(
            tables,
            &ClosedProposal {
                closing,
                ending,
                proposal,
            },
        );
    }
    tables.remove(PROPOSALS, &id.to_be_bytes());
    if !keeps {
        tables.remove(PROPOSAL_TEXTS, &id.to_be_bytes());
    }
    let notice = Notice {
        keys,
        kind: NoticeKind::ProposalClosed,
        id,
        by,
        time,
        reason: Some(remark.map_or(outcome.into(), |remark| format_smolstr!("{outcome}: {remark}"))),
        details: format!(r#"{{"outcome":"{outcome}"}}"#),
    };
    notices::add(tables, &notice);
    Outcome::Closed(tables.version())
}

fn find(tables: &mut Tables<'_>, id: u64) -> Option<Proposal> {
    Proposal::from_row(&tables.get(PROPOSALS, &id.to_be_bytes())?).ok()
}

/// The open proposals by their ids.
pub(in crate::parts) fn all(tables: &mut Tables<'_>) -> BTreeMap<u64, Proposal> {
    let mut found = BTreeMap::new();
    tables.scan(PROPOSALS, &[], |id, row| {
        found.extend(
            id.try_into()
                .ok()
                .map(u64::from_be_bytes)
                .zip(Proposal::from_row(row).ok()),
        );
        ControlFlow::Continue(())
    });
    found
}
