//! The bytes of proposals and their commands. One about a single file has those of 0.8.0, which knew no others.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;
use vec1::Vec1;

use super::{Closing, Command, Dismissal, Effect, Proposal, ProposedFile};
use crate::parts::configurations::rules::Exemption;
use crate::parts::configurations::{Author, Edit, Key};
use crate::parts::rollouts::Start;
use crate::parts::rollouts::forms::StartOfOne;
use crate::tables::{DeserializeError, SerializeError};

#[derive(Serialize, Deserialize)]
pub(super) struct ProposalOfOne {
    key: Key,
    base: u64,
    base_md5: Option<SmolStr>,
    author: Author,
    maker: Option<SmolStr>,
    created: u64,
    digest: SmolStr,
    removes: bool,
    details: String,
}

impl From<&Proposal> for ProposalOfOne {
    fn from(proposal: &Proposal) -> Self {
        let file = proposal.files.first().clone();
        ProposalOfOne {
            key: file.key,
            base: file.base,
            base_md5: file.base_md5,
            author: proposal.author.clone(),
            maker: proposal.maker.clone(),
            created: proposal.created,
            digest: proposal.digest.clone(),
            removes: file.removes,
            details: file.details,
        }
    }
}

impl From<ProposalOfOne> for Proposal {
    fn from(one: ProposalOfOne) -> Self {
        Proposal {
            files: Vec1::new(ProposedFile {
                key: one.key,
                base: one.base,
                base_md5: one.base_md5,
                removes: one.removes,
                details: one.details,
                start: 0,
            }),
            author: one.author,
            maker: one.maker,
            created: one.created,
            digest: one.digest,
        }
    }
}

impl Proposal {
    /// Its row. Several files follow where 0.8.0 does not look. That release finds no details then, and so approves no part.
    pub(super) fn to_row(&self) -> Result<Vec<u8>, SerializeError> {
        let mut head = ProposalOfOne::from(self);
        if self.files.len() == 1 {
            return postcard::to_vec(&head);
        }
        head.details.clear();
        postcard::to_vec(&(head, &self.files))
    }

    pub(in crate::parts) fn from_row(row: &[u8]) -> Result<Self, DeserializeError> {
        let (head, rest) = postcard::take_from_bytes::<ProposalOfOne>(row)?;
        let mut proposal = Proposal::from(head);
        if !rest.is_empty() {
            proposal.files = postcard::from_bytes(rest)?;
        }
        Ok(proposal)
    }
}

#[derive(Serialize, Deserialize)]
pub(super) enum StoredCommand {
    OpenOne(
        Box<ProposalOfOne>,
        #[serde(with = "crate::as_bytes")] Vec<u8>,
        Option<u64>,
    ),
    Dismiss(Closing, Dismissal),
    Approve(Closing, StoredEffect, Exemption),
    OpenSeveral(
        Box<Proposal>,
        #[serde(with = "crate::as_bytes")] Vec<u8>,
        Option<u64>,
    ),
}

#[derive(Serialize, Deserialize)]
pub(super) enum StoredEffect {
    EditOfOne(Box<Edit>),
    RolloutOfOne(Box<StartOfOne>),
    Edits(Vec1<Edit>),
    Rollout(Box<Start>),
}

impl From<Command> for StoredCommand {
    fn from(command: Command) -> Self {
        match command {
            Command::Open {
                proposal,
                text,
                replaces,
            } => match proposal.files.len() {
                1 => StoredCommand::OpenOne(Box::new(ProposalOfOne::from(&*proposal)), text, replaces),
                _ => StoredCommand::OpenSeveral(proposal, text, replaces),
            },
            Command::Dismiss(closing, dismissal) => StoredCommand::Dismiss(closing, dismissal),
            Command::Approve(closing, effect, exemption) => {
                let effect = match (effect.edits().len(), effect) {
                    (1, Effect::Edits(edits)) => StoredEffect::EditOfOne(Box::new(edits.split_off_first().0)),
                    (1, Effect::Rollout(start)) => StoredEffect::RolloutOfOne(Box::new((*start).into())),
                    (_, Effect::Edits(edits)) => StoredEffect::Edits(edits),
                    (_, Effect::Rollout(start)) => StoredEffect::Rollout(start),
                };
                StoredCommand::Approve(closing, effect, exemption)
            }
        }
    }
}

impl From<StoredCommand> for Command {
    fn from(stored: StoredCommand) -> Self {
        let open = |proposal, text, replaces| Command::Open {
            proposal,
            text,
            replaces,
        };
        match stored {
            StoredCommand::OpenOne(one, text, replaces) => open(Box::new((*one).into()), text, replaces),
            StoredCommand::OpenSeveral(proposal, text, replaces) => open(proposal, text, replaces),
            StoredCommand::Dismiss(closing, dismissal) => Command::Dismiss(closing, dismissal),
            StoredCommand::Approve(closing, effect, exemption) => {
                let effect = match effect {
                    StoredEffect::EditOfOne(edit) => Effect::Edits(Vec1::new(*edit)),
                    StoredEffect::RolloutOfOne(start) => Effect::Rollout(Box::new((*start).into())),
                    StoredEffect::Edits(edits) => Effect::Edits(edits),
                    StoredEffect::Rollout(start) => Effect::Rollout(start),
                };
                Command::Approve(closing, effect, exemption)
            }
        }
    }
}
