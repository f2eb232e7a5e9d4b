//! Approves a proposal, which publishes it or starts its rollout.

use rollcall_api_types::review::{ApprovalBody, Approved, Proposal, ProposalQuery, ProposalWithContent};
use rollcall_api_types::{ApiError, U64};
use rollcall_consensus::parts::configurations::Author;
use rollcall_consensus::parts::configurations::rules::Requirement;
use rollcall_consensus::parts::proposals::{Command, Effect, Outcome};
use smol_str::format_smolstr;

use super::proposals::{Proposals, not_open};
use super::second_user;
use crate::configs::api_values::author_of;
use crate::configs::request_error::RequestError;
use crate::configs::write::exemption;
use crate::rollouts::start;

/// Stands between author and approver in the history.
pub(super) const APPROVED_BY: &str = ", approved by ";

impl Proposals<'_> {
    /// Approves a proposal. The door has checked the right to write.
    ///
    /// # Errors
    /// The caller is no second user, the digest differs, or the change cannot be made. Then the proposal stays open.
    pub async fn approve(self, query: &ProposalQuery, body: ApprovalBody) -> Result<Approved, RequestError> {
        let (configurations, open) = (self.app.configurations(), self.find(query).await?);
        let closing = self.closing(query.id, body.remark)?;
        second_user::check(&self.sender.identity, &open)?;
        if open.digest != body.digest {
            let why = format!(
                "proposal {} has another digest than the one that was reviewed; read it again",
                query.id
            );
            return Err(ApiError::conflict(why).at("digest").into());
        }
        configurations.check_no_upstream("an approval")?;
        let whole = self.get(query).await?;
        let approver = closing.by.user.clone().unwrap_or_default();
        let author = Author {
            user: Some(format_smolstr!(
                "{}{APPROVED_BY}{approver}",
                whole.proposal.author
            )),
            ip: open.author.ip.clone(),
        };
        let exemption = exemption(&author_of(self.sender), self.app.executor());
        let mut in_steps = whole.proposal.details.plan.is_some();
        loop {
            let effect = self.effect(&whole, in_steps, &author).await?;
            match self
                .app
                .proposals()
                .write(Command::Approve(closing.clone(), effect, exemption.clone()))
                .await?
            {
                Outcome::Closed(number) => {
                    return Ok(Approved {
                        version: (!in_steps && !open.removes).then_some(U64(number)),
                        rollout: in_steps.then_some(U64(number)),
                    });
                }
                Outcome::Forbidden(rule) if rule.requirement == Requirement::Rollout && !in_steps => {
                    in_steps = true
                }
                Outcome::Forbidden(violation) => return Err(configurations.forbidden(violation).into()),
                Outcome::Conflict => {
                    // This member has the other change now, so the checks can name it.
                    self.effect(&whole, in_steps, &author).await?;
                    return Err(ApiError::conflict("the configuration has just changed; try again").into());
                }
                _ => return Err(not_open(query.id).into()),
            }
        }
    }

    async fn effect(
        self,
        whole: &ProposalWithContent,
        in_steps: bool,
        author: &Author,
    ) -> Result<Effect, RequestError> {
        let Proposal {
            id,
            name,
            base_version,
            details,
            ..
        } = whole.proposal.clone();
        let plan = details.plan.clone().unwrap_or_default();
        let prepared = self
            .edit(&name, base_version, whole.content.clone(), details)
            .await;
        let mut edit = prepared.map_err(|error| match error {
            RequestError::Api(error) if error.current_version.is_some() => {
                let message = format!(
                    "{name} has changed since proposal {id} was made. Merge both into a new proposal"
                );
                ApiError { message, ..error }.into()
            }
            other => other,
        })?;
        edit.origin.author = author.clone();
        Ok(match in_steps {
            true => Effect::Rollout(Box::new(start::prepare(self.app, edit, &plan).await?)),
            false => Effect::Edit(Box::new(edit)),
        })
    }
}
