//! Reads the proposals and rollouts of configurations: those under way, and the last one that has ended.

use std::collections::BTreeSet;

use rollcall_api_types::review::{
    GetProposal, ListProposals, Proposal, ProposalLookup, ProposalOutcome, ProposalQuery, ProposalsQuery,
};
use rollcall_api_types::rollouts::{GetRolloutContent, ListRollouts, Rollout, RolloutState, RolloutsQuery};
use rollcall_api_types::{ErrorCode, Name};
use rollcall_transfer::import::folder::content::fingerprint;

use super::decision::{Facts, OpenChange, OpenRollout};
use crate::config::change_set::n_files;
use crate::connection::Refusal;
use crate::invocation::Invocation;

/// The proposals and rollouts of a namespace.
pub(super) struct Submissions {
    proposals: Vec<Proposal>,
    rollouts: Vec<Rollout>,
}

impl Submissions {
    /// A change is a proposal, then a rollout, then published. Read in this order, it is seen also if it moves on meanwhile.
    pub(super) async fn read(call: &Invocation, id: &str) -> Result<Self, Refusal> {
        let connection = &call.connection;
        let proposals = ProposalsQuery {
            namespace: Some(id.into()),
            include_closed: true,
            ..ProposalsQuery::default()
        };
        let rollouts = RolloutsQuery {
            namespace: Some(id.into()),
            ..RolloutsQuery::default()
        };
        Ok(Submissions {
            proposals: connection
                .list::<ListProposals, _>(&proposals, usize::MAX)
                .await?
                .items,
            rollouts: connection
                .list::<ListRollouts, _>(&rollouts, usize::MAX)
                .await?
                .items,
        })
    }

    /// The configurations that have any.
    pub(super) fn names(&self) -> BTreeSet<&Name> {
        let proposed = self
            .proposals
            .iter()
            .flat_map(|it| it.files.iter().map(|file| &file.name).chain([&it.name]));
        let rolled_out = self
            .rollouts
            .iter()
            .flat_map(|it| it.files.iter().map(|file| &file.name).chain([&it.name]));
        proposed.chain(rolled_out).collect()
    }

    /// Needs all other facts.
    pub(super) async fn add_to(
        &self,
        call: &Invocation,
        name: &Name,
        facts: &mut Facts,
    ) -> Result<(), Refusal> {
        let proposals = || {
            self.proposals
                .iter()
                .filter(|it| it.name == *name || it.files.iter().any(|file| file.name == *name))
        };
        for proposal in proposals().filter(|it| it.closed.is_none()) {
            facts.proposals.extend(change_of(call, proposal, name).await?);
        }
        let rollout = self.rollouts.iter().find(|it| it.file(name).is_some());
        if let Some(rollout) = rollout.filter(|it| it.state.is_gray()) {
            facts.gray_releases.retain(Option::is_some);
            facts.rollout = Some(OpenRollout {
                id: rollout.id,
                content: content_of(call, rollout, name).await?,
                n_files: n_files(rollout.files.len(), rollout.hidden_files),
            });
        }
        if !facts.baseline.submitted || facts.published != facts.baseline.before {
            return Ok(());
        }
        // The newest one with the change of the baseline tells whether that has been in effect.
        let mut attempts = Vec::new();
        for proposal in proposals().rev() {
            if change_of(call, proposal, name)
                .await?
                .is_some_and(|it| facts.has_begun(&it.content))
            {
                let approval = proposal
                    .closed
                    .as_ref()
                    .filter(|end| end.outcome == ProposalOutcome::Approved);
                attempts.push((
                    proposal.created,
                    approval.is_some_and(|end| end.approved.rollout.is_none()),
                ));
                break;
            }
        }
        if let Some(rollout) = rollout
            && facts.has_begun(&content_of(call, rollout, name).await?)
        {
            attempts.push((rollout.started_at, rollout.state == RolloutState::Promoted));
        }
        facts.is_undone = attempts
            .into_iter()
            .max()
            .is_some_and(|(_, took_effect)| took_effect);
        Ok(())
    }
}

/// `None` if the proposal has just been dropped.
async fn change_of(
    call: &Invocation,
    proposal: &Proposal,
    name: &Name,
) -> Result<Option<OpenChange>, Refusal> {
    let query = ProposalLookup {
        proposal: ProposalQuery {
            name: name.clone(),
            id: proposal.id,
        },
        include_closed: true,
    };
    match call.connection.call::<GetProposal>(&query, &()).await {
        Ok(found) => Ok(Some(OpenChange {
            id: proposal.id,
            content: found.content.as_deref().map(fingerprint),
            is_outdated: proposal.outdated,
            is_own: proposal.may_withdraw,
            n_files: n_files(proposal.files.len(), proposal.hidden_files),
        })),
        Err(refusal) if refusal.code == Some(ErrorCode::NotFound) => Ok(None),
        Err(refusal) => Err(refusal),
    }
}

/// The fingerprint; for a content that is gone its MD5, which is the same unless it has CRLF or a byte order mark.
/// `None` for a removal.
async fn content_of(call: &Invocation, rollout: &Rollout, name: &Name) -> Result<Option<String>, Refusal> {
    match call.connection.call::<GetRolloutContent>(name, &()).await {
        Ok(found) if found.id == rollout.id => Ok(Some(fingerprint(&found.content))),
        Err(refusal) if refusal.code != Some(ErrorCode::NotFound) => Err(refusal),
        _ => Ok(rollout.file(name).and_then(|file| file.md5)),
    }
}
