//! `rollcall config proposal`.

use rollcall_api_types::configurations::Configuration;
use rollcall_api_types::review::{
    ApprovalBody, ApproveProposal, GetProposal, ListProposals, OpenProposal, Proposal, ProposalBody,
    ProposalQuery, ProposalsQuery, RejectProposal, RejectionBody, WithdrawProposal,
};
use rollcall_domain::configs::draft::kind_of;
use rollcall_domain::configs::line_diff;
use rollcall_domain::configs::syntax;

use super::lookup;
use super::proposal_arguments::{OneProposal, Open, ProposalAction};
use super::publish::{read_file, split_tags};
use super::rules::{plan_text, wanted_plan};
use crate::common_flags::Scope;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome, api_name};
use crate::naming::selection::{arguments_for, short_name, within};
use crate::output::table::{Table, cell, maybe};
use crate::output::times::{age, exact};
use crate::output::{Output, note};

impl OneProposal {
    /// Finds its configuration.
    async fn query(&self, call: &Invocation) -> Result<ProposalQuery, CommandError> {
        let all = call
            .connection
            .list::<ListProposals, _>(&ProposalsQuery::default(), usize::MAX)
            .await?;
        let found = all.items.into_iter().find(|open| open.id == self.id);
        found
            .map(|Proposal { name, id, .. }| ProposalQuery { name, id })
            .ok_or_else(|| {
                let hint = "`rollcall events` says whether one was replaced or closed";
                CommandError::Failed(format!("there is no open proposal {}. {hint}", self.id))
            })
    }
}

pub(super) async fn run(call: &Invocation, action: ProposalAction) -> Result<Outcome, CommandError> {
    let output = match action {
        ProposalAction::Open(arguments) => open(call, *arguments).await?,
        ProposalAction::List(scope) => return list(call, scope).await,
        ProposalAction::Show(of) => show(call, &of.query(call).await?).await?,
        ProposalAction::Approve { of, digest, remark } => {
            let query = of.query(call).await?;
            let done = call
                .connection
                .call::<ApproveProposal>(&query, &ApprovalBody { digest, remark })
                .await?;
            let name = short_name(&query.name);
            let result = match (done.version, done.rollout) {
                (Some(version), _) => format!("published {name} as version {version}"),
                (None, Some(_)) => {
                    format!(
                        "started its rollout. See `rollcall config rollout status {}`",
                        arguments_for(&query.name)
                    )
                }
                (None, None) => format!("removed {name}"),
            };
            call.show(&done, |_| {
                Output::line(format_args!("approved proposal {}, and {result}", of.id))
            })
        }
        ProposalAction::Reject { of, remark } => {
            call.connection
                .call::<RejectProposal>(&of.query(call).await?, &RejectionBody { remark })
                .await?;
            Output::line(format_args!("rejected proposal {}", of.id))
        }
        ProposalAction::Withdraw(of) => {
            call.connection
                .call::<WithdrawProposal>(&of.query(call).await?, &())
                .await?;
            Output::line(format_args!("withdrew proposal {}", of.id))
        }
    };
    Ok(output.into())
}

async fn open(call: &Invocation, arguments: Open) -> Result<Output, CommandError> {
    let (name, attributes) = (arguments.of.name(call).await?, arguments.attributes);
    lookup::check_namespace(call, &name.namespace).await?;
    let (base_version, present) = lookup::present(call, &name).await?;
    let content = match (&arguments.file, &present) {
        (Some(file), _) => Some(read_file(file)?),
        (None, Some(present)) => (!arguments.remove).then(|| present.content.clone()),
        (None, None) => return Err(lookup::missing(call, &name).await),
    };
    let body = ProposalBody {
        content,
        remove: arguments.remove,
        base_version,
        note: arguments.note,
        kind: serde_json::from_value(attributes.r#type.into()).ok(),
        description: attributes.description,
        application: attributes.application,
        tags: attributes.tags.as_deref().map(split_tags),
        plan: wanted_plan(arguments.rollout, arguments.plan.plan()),
        replaces: arguments.replaces,
    };
    let opened = call.connection.call::<OpenProposal>(&name, &body).await?;
    warn_of_syntax(&opened, body.content.as_deref(), present.as_ref());
    Ok(call.show(&opened, |Proposal { id, .. }| {
        Output::line(format_args!(
            "opened proposal {id}. Another user reviews it with `rollcall config proposal show {id}`"
        ))
    }))
}

fn warn_of_syntax(proposal: &Proposal, content: Option<&str>, present: Option<&Configuration>) {
    let kind = proposal
        .details
        .kind
        .or(present.map(|present| present.attributes.kind));
    let kind = kind.map_or_else(|| kind_of(&proposal.name.name).to_owned(), |kind| api_name(&kind));
    if let Some(Err(mistake)) = content.map(|content| syntax::check(&kind, content)) {
        note(format_args!("warning: the text is no {kind}: {mistake}"));
    }
}

async fn list(call: &Invocation, scope: Scope) -> Result<Outcome, CommandError> {
    let namespace = call.namespace_unless_all(&scope).await?;
    let query = ProposalsQuery {
        namespace,
        group: scope.group,
        ..ProposalsQuery::default()
    };
    let page = call
        .list_in::<ListProposals, _>(query.namespace.as_deref(), &query, None)
        .await?;
    let row = |open: &Proposal| {
        vec![
            cell(open.id),
            cell(&open.name),
            cell(change(open)),
            cell(if open.outdated { "outdated" } else { "open" }),
            cell(&open.author),
            cell(age(open.created)),
            maybe(open.details.note.as_ref()),
        ]
    };
    let headings = "ID CONFIGURATION CHANGE STATE AUTHOR AGE NOTE";
    let if_empty = format!("no open proposals{}", within(query.namespace.as_deref()));
    Ok(call.listed(&page, &if_empty, |all| Table::new(headings, all.iter().map(row))))
}

fn change(proposal: &Proposal) -> &'static str {
    match (proposal.remove, proposal.base_version.0) {
        (true, _) => "removes",
        (false, 0) => "creates",
        (false, _) => "changes",
    }
}

async fn show(call: &Invocation, query: &ProposalQuery) -> Result<Output, CommandError> {
    let found = call.connection.call::<GetProposal>(query, &()).await?;
    if call.json {
        return Ok(Output::json(&found));
    }
    let (
        open @ Proposal {
            id, digest, details, ..
        },
        content,
    ) = (&found.proposal, found.content.as_deref());
    let (_, present) = lookup::present(call, &open.name).await?;
    let fields = [
        ("note", details.note.clone()),
        ("type", details.kind.as_ref().map(api_name)),
        ("description", details.description.clone()),
        ("application", details.application.clone()),
        ("tags", details.tags.as_ref().map(|tags| tags.join(","))),
        ("rollout", details.plan.as_ref().map(plan_text)),
        ("expires", Some(exact(open.expires))),
    ];
    let fields = fields
        .into_iter()
        .filter_map(|(name, value)| Some(format!("{name}: {}", value?)));
    let title = format!("proposal {id} of {} {} {}", open.author, change(open), open.name);
    let published = present.as_ref().map_or("", |present| &present.content);
    let diff = Output::Diff(line_diff::unified(
        ("published", published),
        ("proposed", content.unwrap_or_default()),
    ));
    for part in [Output::plain_lines([title].into_iter().chain(fields)), diff] {
        part.print().map_err(CommandError::Output)?;
    }
    if content == Some(published) {
        note("the proposed content is the published one");
    }
    warn_of_syntax(open, content, present.as_ref());
    Ok(Output::line(match open.outdated {
        true => format!(
            "outdated: the configuration has changed since. Merge both, and run `rollcall config proposal open {} FILE --replaces {id}`",
            arguments_for(&open.name)
        ),
        false => format!("to approve: rollcall config proposal approve {id} {digest}"),
    }))
}
