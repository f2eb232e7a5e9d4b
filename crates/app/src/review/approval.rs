//! Approves a proposal, which publishes it or starts its rollout.

use rollcall_api_types::changes::ChangeItem;
use rollcall_api_types::review::{ApprovalBody, Approved, ProposalDetails, ProposalQuery};
use rollcall_api_types::{ApiError, ErrorDetail, U64};
use rollcall_configs::draft::{store_key, table_key};
use rollcall_configs::risk::Risk;
use rollcall_configs::rule_refusal::Listeners;
use rollcall_consensus::parts::configurations::rules::{Exemption, Requirement};
use rollcall_consensus::parts::configurations::{Author, AuthorName, Edit};
use rollcall_consensus::parts::proposals::closed::Ending;
use rollcall_consensus::parts::proposals::{Closing, Command, Effect, Outcome, Proposal};
use vec1::Vec1;

use super::proposal_view::{approved, details_of};
use super::proposals::{Proposals, keys_in, not_open};
use super::stored_proposals::StoredProposal;
use crate::configs::api_values::key_of;
use crate::configs::changes::ChangeSets;
use crate::configs::changes::checks::{check_writable, readable_keys};
use crate::configs::request_error::RequestError;
use crate::configs::writing::edit::Editor;
use crate::request::names::configuration_name;
use crate::request::sender::Sender;
use crate::rollouts::start;
use crate::rules::second_user;

impl Proposals<'_> {
    /// Approves a proposal. Admission control has checked the right to write.
    ///
    /// # Errors
    /// The caller is no second user, the digest differs, or the change cannot be made. Then the proposal stays open.
    pub async fn approve(self, query: &ProposalQuery, body: ApprovalBody) -> Result<Approved, RequestError> {
        let stored = self.find(query).await?;
        let closing = self.closing(query.id, body.remark)?;
        check_writable(self.sender, &keys_in(stored.proposal()))?;
        second_user::check(&self.sender.identity, stored.proposal())?;
        if stored.proposal().digest != body.digest {
            let why = format!(
                "proposal {} has another digest than the one that was reviewed; read it again",
                query.id
            );
            return Err(ApiError::conflict(why).at("digest").into());
        }
        let failure = match &stored {
            StoredProposal::Open(open) => match self.approve_open(query, open, closing).await {
                Ok(approved) => return Ok(approved),
                Err(failure) => failure,
            },
            StoredProposal::Closed(closed) => not_open(query.id, Some(closed)).into(),
        };
        // The request may be a repeated one, or somebody else has been faster.
        match self.app.proposals().closed.get(&query.id.0) {
            Some(closed) if matches!(closed.ending, Ending::Applied(_) | Ending::RolledOut(_)) => Ok(
                approved(&closed.proposal, &store_key(&key_of(&query.name)?), closed.ending),
            ),
            Some(closed) => Err(not_open(query.id, Some(&closed)).into()),
            None => Err(failure),
        }
    }

    pub(super) async fn approve_open(
        self,
        query: &ProposalQuery,
        open: &Proposal,
        closing: Closing,
    ) -> Result<Approved, RequestError> {
        let configurations = self.app.configurations();
        configurations.upstream.check_none("an approval")?;
        // An approver's exempt role lifts nothing: the change is not the approver's.
        let exemption = Exemption {
            override_reason: self.sender.override_reason.clone(),
            ..Exemption::default()
        };
        let details = details_of(query.id.0, open)?;
        let plan = details.iter().find_map(|details| details.plan.clone());
        let listeners = self.listeners_of(open, plan.is_some(), &exemption).await;
        let mut in_steps = plan.is_some()
            && match listeners {
                Listeners::Present => true,
                Listeners::Absent => false,
                Listeners::Unknown(_) => exemption.override_reason.is_none(),
            };
        let plan = plan.unwrap_or_default();
        loop {
            let mut edits = self.approved_edits(query, open, &details, &closing).await?;
            let effect = match (in_steps, &listeners) {
                (false, _) => Effect::Edits(edits),
                (true, Listeners::Unknown(doubt)) => {
                    return Err(ApiError::conflict(format_args!(
                        "{} needs a rollout unless nobody listens. No listener is known, but there may be some: {doubt}. Try again \
                         later. In an emergency, an administrator can add `--override-rule REASON`",
                        query.name
                    ))
                    .into());
                }
                (true, _) => {
                    start::check_plan(self.app, &mut edits, &plan, &exemption)?;
                    start::check_not_withdrawn(self.app, self.sender, &edits).await?;
                    Effect::Rollout(Box::new(start::prepare(self.app, edits, &plan).await?))
                }
            };
            let command = Command::Approve(closing.clone(), effect, exemption.clone());
            match self
                .app
                .proposals()
                .write_with(command, listeners.reach())
                .await?
            {
                Outcome::Closed(number) => {
                    let ending = if in_steps {
                        Ending::RolledOut(number)
                    } else {
                        Ending::Applied(number)
                    };
                    return Ok(approved(open, &store_key(&key_of(&query.name)?), ending));
                }
                Outcome::Forbidden(rule) if rule.requirement == Requirement::Rollout && !in_steps => {
                    in_steps = true
                }
                Outcome::Forbidden(violation) => {
                    return Err(configurations.writes.rules.forbidden(violation).into());
                }
                Outcome::Conflict => {
                    // This member has the other change now, so the checks can name it.
                    let edits = self.approved_edits(query, open, &details, &closing).await?;
                    if in_steps {
                        start::prepare(self.app, edits, &plan).await?;
                    }
                    return Err(ApiError::conflict("the configuration has just changed; try again").into());
                }
                Outcome::Missing | Outcome::Opened(_) | Outcome::TooMany => {
                    return Err(not_open(query.id, None).into());
                }
            }
        }
    }

    /// Whether anybody listens to a file that gets a content. Without a plan, members are asked only if a rule needs that.
    async fn listeners_of(self, open: &Proposal, has_plan: bool, exemption: &Exemption) -> Listeners {
        let configurations = self.app.configurations();
        let with_content = open.files.iter().filter(|file| !file.removes);
        let keys = Vec::from_iter(with_content.map(|file| file.key.clone()));
        match has_plan {
            true => {
                configurations
                    .writes
                    .rules
                    .listeners(&Vec::from_iter(keys.iter().map(table_key)))
                    .await
            }
            false => {
                configurations
                    .writes
                    .rules
                    .listeners_for_rules(&keys, exemption)
                    .await
            }
        }
    }

    /// The changes of the formal releases that a proposal stands for, by its author and its approver.
    async fn approved_edits(
        self,
        ProposalQuery { name, id }: &ProposalQuery,
        open: &Proposal,
        details: &[ProposalDetails],
        closing: &Closing,
    ) -> Result<Vec1<Edit>, RequestError> {
        let contents = self.contents(*id, open).await?;
        let items = open.files.iter().zip(contents).zip(details.iter().cloned());
        let items = items.map(|((file, content), details)| ChangeItem {
            kind: details.kind,
            description: details.description,
            application: details.application,
            tags: details.tags,
            ..ChangeItem::new(
                &configuration_name(&table_key(&file.key)),
                U64(file.base),
                content,
            )
        });
        // The contents were checked when they were proposed. Only the listeners may have changed since.
        let allowed = self.sender.allowed.and(Risk::InvalidContent);
        let sender = &Sender {
            allowed: allowed.and(Risk::MisspeltReference),
            ..self.sender.clone()
        };
        let items = Vec::from_iter(items);
        let keys = readable_keys(sender, &name.namespace, &items)?;
        let note = details.first().and_then(|first| first.note.clone());
        let editor = Editor {
            sender,
            ..self.editor()
        };
        let prepared = ChangeSets::from(editor).prepare(&keys, items, note).await;
        let mut edits = prepared.map_err(|error| match error {
            RequestError::Api(error) if error.current_version.is_some() => {
                let message = format!("{name} has changed since proposal {id} was made. Merge both into a new proposal");
                ApiError { message, ..error }.because(None).into()
            }
            RequestError::Api(error) => match error.detail.as_deref() {
                Some(ErrorDetail::FilesChanged { names }) => {
                    let message = format!(
                        "nothing is published: {} changed after proposal {id} was made. Its author must propose the set anew",
                        names.join(", ")
                    );
                    ApiError { message, ..error }.into()
                }
                _ => error.into(),
            },
            other => other,
        })?;
        let [author, approver] = [&open.author, &closing.by].map(|by| by.user.as_deref().unwrap_or_default());
        for edit in &mut edits {
            edit.origin.author = Author {
                user: Some(AuthorName::approved(author, approver)),
                ip: open.author.ip.clone(),
            };
        }
        Ok(edits)
    }
}
