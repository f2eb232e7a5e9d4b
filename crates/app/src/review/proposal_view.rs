//! Lists and reads proposals, as one caller may see them.

use std::collections::BTreeMap;
use std::slice;

use rollcall_api_types::review::{
    Approved, Proposal, ProposalDetails, ProposalEnd, ProposalLookup, ProposalOutcome, ProposalQuery,
    ProposalWithContent, ProposalsQuery, ProposedFile,
};
use rollcall_api_types::rollouts::RolloutPlan;
use rollcall_api_types::{Page, Time, U64};
use rollcall_configs::draft::{store_key, table_key};
use rollcall_configs::rule_refusal::Listeners;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::Key;
use rollcall_consensus::parts::proposals::closed::{ClosedProposal, Ending};
use rollcall_consensus::parts::proposals::{self as part, Dismissal};

use super::expiry::{CLOSED_TTL, OPEN_TTL};
use super::proposals::{Proposals, keys_in, not_open};
use super::stored_proposals::StoredProposal;
use crate::configs::api_values::{key_of, namespace_id};
use crate::configs::changes::checks::check_writable;
use crate::configs::request_error::RequestError;
use crate::request::names::configuration_name;
use crate::rules::{plans, second_user};
use crate::store::documents::proposal_details::StoredDetails;

impl Proposals<'_> {
    /// A page of the proposals that the caller may read.
    ///
    /// # Errors
    /// A wrong namespace or cursor.
    pub fn page(self, query: &ProposalsQuery) -> Result<Page<Proposal>, RequestError> {
        let namespace = query.namespace.as_deref().map(namespace_id).transpose()?;
        let fits = |wanted: Option<&str>, part: &str| wanted.is_none_or(|wanted| wanted == part);
        let open = self.app.proposals().open.all().into_iter();
        let mut all: BTreeMap<_, _> = open.map(|(id, open)| (id, StoredProposal::Open(open))).collect();
        if query.include_closed {
            let closed = self.app.proposals().closed.all().into_iter();
            all.extend(closed.map(|(id, closed)| (id, StoredProposal::Closed(closed))));
        }
        let is_wanted = |file: &&part::ProposedFile| {
            fits(namespace, &file.key.namespace)
                && fits(query.group.as_deref(), &file.key.group)
                && fits(query.name.as_deref(), &file.key.data_id)
                && self.sender.scope.shows(&table_key(&file.key))
        };
        let found = all
            .iter()
            .filter_map(|(id, stored)| Some((*id, stored, stored.proposal().files.iter().find(is_wanted)?)));
        let page = Page::of(found.collect(), &query.paging, |(id, ..)| *id)?;
        Ok(page.map(|(id, stored, file)| self.shown(id, stored, file)))
    }

    /// A proposal with the content of one file.
    ///
    /// # Errors
    /// There is none, or an error of the store.
    pub async fn get(self, lookup: &ProposalLookup) -> Result<ProposalWithContent, RequestError> {
        let id = lookup.proposal.id;
        let stored = self.find(&lookup.proposal).await?;
        if stored.closed().is_some() && !lookup.include_closed {
            return Err(not_open(id, stored.closed()).into());
        }
        let (key, open) = (key_of(&lookup.proposal.name)?, stored.proposal());
        let contents = self.contents(id, open).await?;
        let rollout = match stored.closed() {
            None => self.planned_rollout(id.0, open, &contents).await?,
            Some(_) => None,
        };
        let found = open
            .files
            .iter()
            .zip(contents)
            .find(|(file, _)| file.key == store_key(&key));
        let (file, content) = found.ok_or_else(|| not_open(id, None))?;
        let text = content.as_deref().unwrap_or_default();
        Ok(ProposalWithContent {
            verbatim_secrets: self
                .app
                .configurations()
                .writes
                .contents
                .verbatim_secrets(&key, text.as_bytes()),
            proposal: self.shown(id.0, &stored, file),
            content,
            rollout,
        })
    }

    /// The plan of the rollout that an approval would start now.
    async fn planned_rollout(
        self,
        id: u64,
        open: &part::Proposal,
        contents: &[Option<String>],
    ) -> Result<Option<RolloutPlan>, RequestError> {
        let configurations = self.app.configurations();
        let own = details_of(id, open)
            .unwrap_or_default()
            .into_iter()
            .find_map(|details| details.plan);
        let mut in_steps = Vec::new();
        for (key, content) in keys_in(open).into_iter().zip(contents) {
            let Some(content) = content else { continue };
            if own.is_none() {
                if plans::demanded_plan(self.app, slice::from_ref(&key))?.is_none() {
                    continue;
                }
                let formal = configurations
                    .table()
                    .releases(&key)
                    .formal()
                    .map(|formal| formal.version);
                if let Some(version) = formal
                    && configurations.texts.text(version).await? == content.as_bytes()
                {
                    continue;
                }
            }
            in_steps.push(key);
        }
        if in_steps.is_empty() || configurations.writes.rules.listeners(&in_steps).await == Listeners::Absent
        {
            return Ok(None);
        }
        Ok(own.or(plans::demanded_plan(self.app, &keys_in(open))?))
    }

    /// An open or a closed proposal without its content.
    ///
    /// # Errors
    /// As [`Proposals::get`].
    pub async fn summary(self, query: &ProposalQuery) -> Result<Proposal, RequestError> {
        let stored = self.find(query).await?;
        let file = stored.proposal().file(&store_key(&key_of(&query.name)?));
        Ok(self.shown(query.id.0, &stored, file.ok_or_else(|| not_open(query.id, None))?))
    }

    /// A proposal with the name and the attributes of one file.
    fn shown(self, id: u64, stored: &StoredProposal, file: &part::ProposedFile) -> Proposal {
        let (proposal, table) = (stored.proposal(), self.app.configurations().table());
        let closed = stored.closed().map(|closed| end_of(closed, &file.key));
        let caller = self.author().ok().filter(|_| closed.is_none());
        let may_reject = caller.is_some() && check_writable(self.sender, &keys_in(proposal)).is_ok();
        let is_outdated = |file: &part::ProposedFile| {
            table
                .releases(&table_key(&file.key))
                .formal()
                .map_or(0, |formal| formal.version)
                != file.base
        };
        let readable = proposal
            .files
            .iter()
            .filter(|file| self.sender.scope.shows(&table_key(&file.key)));
        let n_hidden = proposal.files.len() - readable.clone().count();
        let files = readable
            .filter(|_| proposal.files.len() > 1)
            .map(|file| ProposedFile {
                name: configuration_name(&table_key(&file.key)),
                base_version: U64(file.base),
                outdated: is_outdated(file),
                remove: file.removes,
            });
        let details = StoredDetails::of(id, file);
        Proposal {
            id: U64(id),
            name: configuration_name(&table_key(&file.key)),
            // It would confirm a guess at a hidden content.
            digest: if n_hidden == 0 {
                proposal.digest.to_string()
            } else {
                String::new()
            },
            author: proposal.author.user.clone().unwrap_or_default().into(),
            created: Time(proposal.created),
            expires: Time(match &closed {
                Some(end) => end.time.0.saturating_add(CLOSED_TTL.0),
                None => proposal.created.saturating_add(OPEN_TTL.0),
            }),
            base_version: U64(file.base),
            outdated: proposal.files.iter().any(is_outdated),
            remove: file.removes,
            may_approve: may_reject
                && details.is_ok()
                && second_user::check(&self.sender.identity, proposal).is_ok(),
            // It stays listed, so that somebody can reject it.
            details: details.map_or_else(
                |error| ProposalDetails {
                    note: Some(error.to_string()),
                    ..ProposalDetails::default()
                },
                Into::into,
            ),
            may_reject,
            may_withdraw: caller.is_some_and(|caller| caller.user == proposal.author.user),
            closed,
            files: files.collect(),
            hidden_files: (n_hidden > 0).then_some(n_hidden),
        }
    }
}

/// The details of each file.
pub(super) fn details_of(id: u64, proposal: &part::Proposal) -> Result<Vec<ProposalDetails>, StoreError> {
    proposal
        .files
        .iter()
        .map(|file| Ok(StoredDetails::of(id, file)?.into()))
        .collect()
}

/// What an approval has done to a proposal, and to its file with this key.
pub(super) fn approved(proposal: &part::Proposal, key: &Key, ending: Ending) -> Approved {
    match ending {
        Ending::Applied(id) => {
            let published = (id..)
                .zip(&proposal.files)
                .find(|(_, file)| file.key == *key && !file.removes);
            Approved {
                version: published.map(|(version, _)| U64(version)),
                rollout: None,
                change: (proposal.files.len() > 1).then_some(U64(id)),
            }
        }
        Ending::RolledOut(id) => Approved {
            rollout: Some(U64(id)),
            ..Approved::default()
        },
        Ending::Replaced(_) | Ending::Dismissed(_) => Approved::default(),
    }
}

fn end_of(closed: &ClosedProposal, key: &Key) -> ProposalEnd {
    let mut end = ProposalEnd {
        outcome: ProposalOutcome::Approved,
        by: closed.closing.by.user.as_deref().map(Into::into),
        time: Time(closed.closing.time),
        remark: closed.closing.remark.as_deref().map(Into::into),
        approved: approved(&closed.proposal, key, closed.ending),
        replaced_by: None,
    };
    match closed.ending {
        Ending::Applied(_) | Ending::RolledOut(_) => {}
        Ending::Replaced(id) => {
            end.outcome = ProposalOutcome::Replaced;
            end.replaced_by = Some(U64(id));
            // The store has made it.
            end.remark = None;
        }
        Ending::Dismissed(Dismissal::Rejected) => end.outcome = ProposalOutcome::Rejected,
        Ending::Dismissed(Dismissal::Withdrawn) => end.outcome = ProposalOutcome::Withdrawn,
        Ending::Dismissed(Dismissal::Expired) => end.outcome = ProposalOutcome::Expired,
    }
    end
}
