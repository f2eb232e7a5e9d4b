//! `rollcall config proposal`. A repeated command succeeds, and changes nothing.

use rollcall_api_types::Name;
use rollcall_api_types::configurations::Configuration;
use rollcall_api_types::review::{
    ApprovalBody, ApproveProposal, ListProposals, OpenProposal, Proposal, ProposalBody, ProposalOutcome,
    ProposalsQuery, RejectProposal, RejectionBody, WithdrawProposal,
};
use rollcall_api_types::rollouts::{GetRollout, RolloutState};
use serde_json::json;

use super::change_set::named;
use super::lookup;
use super::open_rollouts::OpenRollouts;
use super::proposal_arguments::{OneProposal, Open, ProposalAction};
use super::proposal_report::{self as report, query_of};
use super::publish::{read_file, split_tags};
use super::reference_check::{warn_of_published, warn_of_references};
use super::rules::wanted_plan;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::naming::selection::short_name;
use crate::output::{Output, note};

impl OneProposal {
    async fn find(&self, call: &Invocation) -> Result<Proposal, CommandError> {
        let query = ProposalsQuery {
            include_closed: true,
            ..ProposalsQuery::default()
        };
        let all = call
            .connection
            .latest_available()
            .list::<ListProposals, Proposal>(&query, usize::MAX)
            .await?;
        let found = all.items.into_iter().find(|proposal| proposal.id == self.id);
        found.ok_or_else(|| {
            CommandError::Failed(format!(
                "there is no open proposal {}. Closed ones stay for 7 days. `rollcall events` says whether one was replaced or \
                 closed",
                self.id
            ))
        })
    }

    /// The output of a command that has closed it. `before` stands in if the cluster has not kept it.
    async fn closed(&self, call: &Invocation, before: Proposal, verb: &str) -> Output {
        match call.json {
            true => Output::json(&self.find(call).await.unwrap_or(before)),
            false => Output::line(format_args!("{verb} proposal {}", self.id)),
        }
    }
}

pub(super) async fn run(call: &Invocation, action: ProposalAction) -> Result<Outcome, CommandError> {
    let output = match action {
        ProposalAction::Open(arguments) => return open(call, *arguments).await,
        ProposalAction::List { scope, closed } => return report::list(call, scope, closed).await,
        ProposalAction::Show { of, follow: true } => return report::follow(call, of.find(call).await?).await,
        ProposalAction::Show { of, .. } => report::show(call, &of.find(call).await?).await?,
        ProposalAction::Get { of, data_id } => {
            let proposal = of.find(call).await?;
            let name = match named(
                data_id.as_slice(),
                &proposal.names(),
                &format!("proposal {}", of.id),
            )?
            .pop()
            {
                Some(name) => name,
                None if proposal.files.is_empty() => proposal.name.clone(),
                None => {
                    return Err(CommandError::Usage(format!(
                        "proposal {} has several files; name one after its id",
                        of.id
                    )));
                }
            };
            let found = report::read_file(call, &proposal, name).await?;
            if found.content.is_none() && !call.json {
                return Err(CommandError::Failed(format!(
                    "proposal {} is a removal, and has no text",
                    of.id
                )));
            }
            call.show(&found, |found| {
                Output::Raw(found.content.clone().unwrap_or_default())
            })
        }
        ProposalAction::Approve { of, digest, remark } => {
            let found = of.find(call).await?;
            let query = query_of(&found);
            let rollouts = OpenRollouts::read(&call.connection, Some(&query.name.namespace)).await;
            let done = call
                .connection
                .call::<ApproveProposal>(&query, &ApprovalBody { digest, remark })
                .await?;
            if done.rollout.is_none() {
                for name in &found.names() {
                    if found.closed.is_none() {
                        rollouts.warn_of_change(name);
                    }
                    warn_of_published(&call.connection, name).await;
                }
            }
            call.show(&done, |done| {
                Output::line(format_args!(
                    "approved proposal {}, and {}",
                    of.id,
                    report::effect(&found, done)
                ))
            })
        }
        ProposalAction::Reject { of, remark } => {
            let found = of.find(call).await?;
            call.connection
                .call::<RejectProposal>(&query_of(&found), &RejectionBody { remark })
                .await?;
            of.closed(call, found, "rejected").await
        }
        ProposalAction::Withdraw(of) => {
            let found = of.find(call).await?;
            call.connection
                .call::<WithdrawProposal>(&query_of(&found), &())
                .await?;
            of.closed(call, found, "withdrew").await
        }
    };
    Ok(output.into())
}

async fn open(call: &Invocation, arguments: Open) -> Result<Outcome, CommandError> {
    let name = arguments.of.name(call).await?;
    let attributes = arguments.attributes;
    lookup::check_namespace(call, &name.namespace).await?;
    let (base_version, present) = lookup::present(&call.connection.latest(), &name).await?;
    let content = match (&arguments.file, &present) {
        (Some(file), _) => Some(read_file(file)?),
        (None, Some(present)) if !arguments.remove => Some(present.content.clone()),
        (None, _) => None,
    };
    let body = ProposalBody {
        content,
        remove: arguments.remove,
        base_version: Some(base_version),
        note: arguments.note,
        kind: serde_json::from_value(attributes.r#type.into()).ok(),
        description: attributes.description,
        application: attributes.application,
        tags: attributes.tags.as_deref().map(split_tags),
        plan: wanted_plan(arguments.rollout, arguments.plan.plan()),
        replaces: arguments.replaces,
        items: None,
    };
    let is_made = match &present {
        Some(present) => base_version.0 > 0 && changes_nothing(&body, present),
        None => body.remove,
    };
    let proposal = match approved_before(call, &name, &body, is_made).await {
        Some(approved) => approved,
        None if body.content.is_none() && present.is_none() => return Err(lookup::missing(call, &name).await),
        None if is_made => {
            let line = Output::line(format_args!(
                "{} is like this already; nothing is proposed",
                short_name(&name)
            ));
            return Ok(call.show(&json!({"unchanged": true}), |_| line).into());
        }
        None => {
            let opened = call.connection.call::<OpenProposal>(&name, &body).await?;
            report::warn_of_syntax(&opened, body.content.as_deref(), present.as_ref());
            warn_of_references(
                &call.connection,
                &name,
                body.content.as_deref().unwrap_or_default(),
            )
            .await;
            opened
        }
    };
    let id = proposal.id;
    let opened =
        format!("opened proposal {id}. Another user reviews it with `rollcall config proposal show {id}`");
    if arguments.follow {
        if proposal.closed.is_none() {
            note(opened);
        }
        return report::follow(call, proposal).await;
    }
    let for_people = |proposal: &Proposal| match &proposal.closed {
        Some(end) => report::outcome(proposal, end),
        None => Output::line(opened),
    };
    Ok(call.show(&proposal, for_people).into())
}

fn changes_nothing(body: &ProposalBody, present: &Configuration) -> bool {
    let attributes = &present.attributes;
    body.content.as_ref() == Some(&present.content)
        && body.kind.is_none_or(|kind| kind == attributes.kind)
        && body
            .description
            .as_ref()
            .is_none_or(|text| *text == attributes.description)
        && body
            .application
            .as_ref()
            .is_none_or(|text| *text == attributes.application)
        && body.tags.as_ref().is_none_or(|tags| *tags == attributes.tags)
}

/// The approved proposal of an earlier run, if that has made this change, or its rollout is under way. After any failure the
/// command goes on as a first run.
async fn approved_before(
    call: &Invocation,
    name: &Name,
    body: &ProposalBody,
    is_made: bool,
) -> Option<Proposal> {
    let all = report::all_of(call, name).await.ok()?;
    let approved = all
        .iter()
        .filter(|proposal| proposal.files.is_empty())
        .filter_map(|proposal| {
            let end = proposal
                .closed
                .as_ref()
                .filter(|end| end.outcome == ProposalOutcome::Approved)?;
            Some((proposal, end))
        });
    let (last, end) = approved.max_by_key(|(_, end)| end.time)?;
    let rollout = match end.approved.rollout {
        Some(id) => {
            let last = call.connection.call::<GetRollout>(name, &()).await.ok()?.rollout;
            Some((last.id == id).then_some(last.state)?)
        }
        None => None,
    };
    let stands = match rollout {
        Some(state) if !state.has_ended() => {
            let details = &last.details;
            (
                &details.kind,
                &details.description,
                &details.application,
                &details.tags,
            ) == (&body.kind, &body.description, &body.application, &body.tags)
        }
        Some(state) => is_made && state == RolloutState::Promoted,
        None => is_made,
    };
    (stands && report::read(call, last).await.ok()?.content == body.content).then(|| last.clone())
}
