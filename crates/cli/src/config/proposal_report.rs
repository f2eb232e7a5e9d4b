//! What `rollcall config proposal` prints: lists, the diff of a proposal, and its outcome.

use std::time::Duration;

use rollcall_api_types::configurations::Configuration;
use rollcall_api_types::review::{
    Approved, GetProposal, ListProposals, Proposal, ProposalEnd, ProposalLookup, ProposalOutcome,
    ProposalQuery, ProposalWithContent, ProposalsQuery,
};
use rollcall_api_types::rollouts::GetRollout;
use rollcall_api_types::{ErrorCode, Name, U64};
use rollcall_configs::draft::kind_of;
use rollcall_formats::differences::Typed;
use rollcall_formats::{line_diff, syntax};
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::change_set::{further_files, n_files};
use super::open_rollouts::warn_of_rollout;
use super::reference_check::warn_of_references;
use super::rules::{NamespaceNames, plan_text};
use super::{keys, lookup, rollout};
use crate::common_flags::Scope;
use crate::connection::Refusal;
use crate::error::CommandError;
use crate::exit_code::{FAILURE, SUCCESS};
use crate::invocation::{Invocation, Outcome, api_name};
use crate::naming::selection::{arguments_for, short_name, within};
use crate::output::table::{Table, cell, maybe};
use crate::output::times::{age, exact};
use crate::output::{Output, note};

/// Time between two looks at an open proposal.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Time without a response after which the command stops waiting.
const OUTAGE_TIMEOUT: Duration = Duration::from_mins(5);

/// The open and the closed proposals for a configuration, the oldest first.
pub(super) async fn all_of(call: &Invocation, name: &Name) -> Result<Vec<Proposal>, Refusal> {
    let query = ProposalsQuery {
        namespace: Some(name.namespace.clone()),
        group: Some(name.group.clone()),
        name: Some(name.name.clone()),
        include_closed: true,
        ..ProposalsQuery::default()
    };
    Ok(call
        .connection
        .list::<ListProposals, _>(&query, usize::MAX)
        .await?
        .items)
}

pub(super) fn query_of(proposal: &Proposal) -> ProposalQuery {
    ProposalQuery {
        name: proposal.name.clone(),
        id: proposal.id,
    }
}

/// A proposal with the content of its first file.
pub(super) async fn read(call: &Invocation, proposal: &Proposal) -> Result<ProposalWithContent, Refusal> {
    read_file(call, proposal, proposal.name.clone()).await
}

/// A proposal with the content of one file.
pub(super) async fn read_file(
    call: &Invocation,
    proposal: &Proposal,
    name: Name,
) -> Result<ProposalWithContent, Refusal> {
    let lookup = ProposalLookup {
        proposal: ProposalQuery {
            name,
            id: proposal.id,
        },
        include_closed: proposal.closed.is_some(),
    };
    call.connection.call::<GetProposal>(&lookup, &()).await
}

pub(super) fn warn_of_syntax(proposal: &Proposal, content: Option<&str>, present: Option<&Configuration>) {
    let kind = proposal
        .details
        .kind
        .or(present.map(|present| present.attributes.kind));
    let kind = kind.map_or_else(|| kind_of(&proposal.name.name).to_owned(), |kind| api_name(&kind));
    if let Some(Err(mistake)) = content.map(|content| syntax::check(&kind, content)) {
        note(format_args!("warning: the text is no {kind}: {mistake}"));
    }
}

pub(super) async fn list(
    call: &Invocation,
    scope: Scope,
    include_closed: bool,
) -> Result<Outcome, CommandError> {
    let namespace = call.namespace_unless_all(&scope).await?;
    let query = ProposalsQuery {
        namespace,
        group: scope.group,
        include_closed,
        ..ProposalsQuery::default()
    };
    let page = call
        .list_in::<ListProposals, _>(query.namespace.as_deref(), &query, None)
        .await?;
    let names = NamespaceNames::read(call).await;
    let has_names = page
        .items
        .iter()
        .any(|proposal| names.of(&proposal.name.namespace).is_some());
    let row = |proposal: &Proposal| {
        let state = match &proposal.closed {
            Some(end) => api_name(&end.outcome),
            None if proposal.outdated => "outdated".into(),
            None => "open".into(),
        };
        vec![
            cell(proposal.id),
            cell(format!(
                "{}{}",
                proposal.name,
                further_files(proposal.files.len(), proposal.hidden_files)
            )),
            cell(if proposal.files.is_empty() {
                change(proposal)
            } else {
                "changes"
            }),
            cell(state),
            cell(&proposal.author),
            cell(age(proposal.created)),
            maybe(names.of(&proposal.name.namespace)),
            maybe(proposal.details.note.as_ref()),
        ]
    };
    let headings = "ID CONFIGURATION CHANGE STATE AUTHOR AGE NAMESPACE NOTE";
    let which = if include_closed { "" } else { " open" };
    let if_empty = format!("no{which} proposals{}", within(query.namespace.as_deref()));
    Ok(call.listed(&page, &if_empty, |all| {
        Table::new(headings, all.iter().map(row)).column_if("NAMESPACE", has_names)
    }))
}

fn change(proposal: &Proposal) -> &'static str {
    match (proposal.remove, proposal.base_version.0) {
        (true, _) => "removes",
        (false, 0) => "creates",
        (false, _) => "changes",
    }
}

/// Prints what a proposal changes. Returns the last line, which says how to go on.
pub(super) async fn show(call: &Invocation, listed: &Proposal) -> Result<Output, CommandError> {
    let mut files = Vec::new();
    for name in listed.names() {
        match (read_file(call, listed, name).await, &listed.closed) {
            // The store drops the contents of closed proposals before their outcomes.
            (Err(refusal), Some(end)) if refusal.code == Some(ErrorCode::NotFound) => {
                note("the content of this proposal is no longer kept");
                return Ok(if call.json {
                    Output::json(listed)
                } else {
                    outcome(listed, end)
                });
            }
            (file, _) => files.push(file?),
        }
    }
    let Some(found) = files.first() else {
        return Ok(Output::Text(String::new()));
    };
    if call.json {
        return Ok(match listed.files.is_empty() {
            true => Output::json(found),
            false => Output::json(&WithItems {
                proposal: &found.proposal,
                items: &files,
            }),
        });
    }
    let proposal = &found.proposal;
    let Proposal {
        id,
        details,
        name,
        author,
        ..
    } = proposal;
    let n_all = n_files(proposal.files.len(), proposal.hidden_files);
    let title = match n_all {
        1 => format!("proposal {id} of {author} {} {name}", change(proposal)),
        _ => format!(
            "proposal {id} of {author} changes {n_all} configurations of {} together",
            name.namespace
        ),
    };
    let plan = found
        .rollout
        .as_ref()
        .or(files.iter().find_map(|file| file.proposal.details.plan.as_ref()));
    let names = NamespaceNames::read(call).await;
    let first = lines_of([
        ("namespace", names.of(&name.namespace).cloned()),
        ("note", details.note.clone()),
    ]);
    let own = attributes(proposal).filter(|_| n_all == 1);
    let last = lines_of([
        ("rollout", plan.map(plan_text)),
        ("expires", Some(exact(proposal.expires))),
    ]);
    print(Output::plain_lines(
        [title].into_iter().chain(first).chain(own).chain(last),
    ))?;
    for file in &files {
        if n_all > 1 {
            let title = format!("{} {}", change(&file.proposal), short_name(&file.proposal.name));
            print(Output::plain_lines(
                [String::new(), title]
                    .into_iter()
                    .chain(attributes(&file.proposal)),
            ))?;
        }
        show_file(call, file).await?;
    }
    Ok(match &proposal.closed {
        Some(end) => outcome(proposal, end),
        None => next_step(proposal),
    })
}

/// Says how an open proposal can go on.
fn next_step(proposal: &Proposal) -> Output {
    let Proposal { id, digest, name, .. } = proposal;
    let outdated = Vec::from_iter(
        proposal
            .files
            .iter()
            .filter(|it| it.outdated)
            .map(|it| short_name(&it.name)),
    );
    Output::line(match proposal.hidden_files {
        Some(n_hidden) => format!("you may not read {n_hidden} of its files, and so cannot approve it"),
        None if !outdated.is_empty() => format!(
            "outdated: {} changed since. Its author replaces it by repeating `apply` or `take-over`",
            outdated.join(", ")
        ),
        None if proposal.outdated => format!(
            "outdated: the configuration has changed since. Merge both, and run `rollcall config proposal open {} FILE --replaces {id}`",
            arguments_for(name)
        ),
        None => format!("to approve: rollcall config proposal approve {id} {digest}"),
    })
}

/// A proposal of several files, with each as a proposal of one has it.
#[derive(Serialize)]
struct WithItems<'a> {
    #[serde(flatten)]
    proposal: &'a Proposal,
    items: &'a [ProposalWithContent],
}

fn print(output: Output) -> Result<(), CommandError> {
    output.print().map_err(CommandError::Output)
}

fn lines_of<const N: usize>(fields: [(&'static str, Option<String>); N]) -> impl Iterator<Item = String> {
    fields
        .into_iter()
        .filter_map(|(name, value)| Some(format!("{name}: {}", value?)))
}

fn attributes(Proposal { details, .. }: &Proposal) -> impl Iterator<Item = String> {
    lines_of([
        ("type", details.kind.as_ref().map(api_name)),
        ("description", details.description.clone()),
        ("application", details.application.clone()),
        ("tags", details.tags.as_ref().map(|tags| tags.join(","))),
    ])
}

/// Prints the keys and the diff of one file, and what its reviewer must know.
async fn show_file(call: &Invocation, found: &ProposalWithContent) -> Result<(), CommandError> {
    let (proposal, name, content) = (&found.proposal, &found.proposal.name, found.content.as_deref());
    let (_, present) = lookup::present(&call.connection.latest_available(), name).await?;
    let published = present.as_ref().map_or("", |present| &present.content);
    let base = match proposal.closed.is_some() && proposal.outdated {
        true => base_of(call, proposal).await,
        false => None,
    };
    let before = base
        .as_ref()
        .map_or(("published", published), |(label, content)| {
            (label.as_str(), content.as_str())
        });
    print(Output::plain_lines(
        changed_keys(found, present.as_ref(), before.1).into_iter(),
    ))?;
    print(Output::Diff(line_diff::unified(
        before,
        ("proposed", content.unwrap_or_default()),
    )))?;
    if proposal.closed.is_some() {
        return Ok(());
    }
    if content == Some(published) {
        note("the proposed content is the published one");
    }
    warn_of_syntax(proposal, content, present.as_ref());
    warn_of_references(&call.connection, name, content.unwrap_or_default()).await;
    if found.rollout.is_none() && !proposal.outdated {
        warn_of_rollout(&call.connection, name).await;
    }
    if !found.verbatim_secrets.is_empty() {
        note(format_args!(
            "warning: verbatim secrets are inserted without escaping, and can add keys that you do not see: {}. \
             `rollcall secrets list {}` shows who has set them",
            found.verbatim_secrets.join(", "),
            arguments_for(name)
        ));
    }
    Ok(())
}

fn changed_keys(found: &ProposalWithContent, present: Option<&Configuration>, before: &str) -> Vec<String> {
    let (old, new) = (present.map(|it| it.attributes.kind), found.proposal.details.kind);
    let [old, new] = [old.or(new), new.or(old)].map(|kind| {
        kind.map_or_else(
            || kind_of(&found.proposal.name.name).to_owned(),
            |kind| api_name(&kind),
        )
    });
    let after = found.content.as_deref().unwrap_or_default();
    keys::summary(
        Typed {
            kind: &old,
            text: before,
        },
        Typed {
            kind: &new,
            text: after,
        },
    )
}

/// A label and the content that the author has seen, while the history has it.
async fn base_of(call: &Invocation, proposal: &Proposal) -> Option<(String, String)> {
    match proposal.base_version {
        U64(0) => Some(("nothing".into(), String::new())),
        version => {
            let base = lookup::read(call, &proposal.name, Some(version)).await.ok()?;
            Some((format!("version {version}"), base.content))
        }
    }
}

/// What an approval has done, as the end of a sentence.
pub(super) fn effect(proposal: &Proposal, approved: &Approved) -> String {
    let name = &proposal.name;
    if let Some(id) = approved.change {
        return format!(
            "published change {id}: {} configurations",
            n_files(proposal.files.len(), proposal.hidden_files)
        );
    }
    match (approved.version, approved.rollout) {
        (Some(version), _) => format!("published {} as version {version}", short_name(name)),
        (None, Some(_)) => format!(
            "started its rollout. See `rollcall config rollout status {}`",
            arguments_for(name)
        ),
        (None, None) => format!("removed {}", short_name(name)),
    }
}

/// How a proposal has ended, and how to revise it.
pub(super) fn outcome(proposal: &Proposal, end: &ProposalEnd) -> Output {
    let id = proposal.id;
    let by = end.by.as_deref().unwrap_or_default();
    let headline = match end.outcome {
        ProposalOutcome::Approved => format!(
            "{by} has approved proposal {id}, and {}",
            effect(proposal, &end.approved)
        ),
        ProposalOutcome::Rejected => format!("{by} has rejected proposal {id}"),
        ProposalOutcome::Withdrawn => format!("{by} has withdrawn proposal {id}"),
        ProposalOutcome::Replaced => format!(
            "{by} has replaced proposal {id} by proposal {}",
            end.replaced_by.unwrap_or_default()
        ),
        ProposalOutcome::Expired => format!("proposal {id} has expired"),
    };
    let is_revisable = proposal.files.is_empty()
        && !proposal.remove
        && !matches!(end.outcome, ProposalOutcome::Approved | ProposalOutcome::Replaced);
    let revision = format!(
        "to revise: rollcall config proposal get {id} > FILE, edit it, and run `rollcall config proposal open {} FILE`",
        arguments_for(&proposal.name)
    );
    let remark = end.remark.as_ref().map(|remark| format!("remark: {remark}"));
    Output::plain_lines(
        [headline]
            .into_iter()
            .chain(remark)
            .chain(is_revisable.then_some(revision)),
    )
}

/// Waits for the outcome of a proposal, and then for the end of its rollout. Only a change that is made is a success.
pub(super) async fn follow(call: &Invocation, mut proposal: Proposal) -> Result<Outcome, CommandError> {
    let mut heard = Instant::now();
    let end = loop {
        if let Some(end) = &proposal.closed {
            break end;
        }
        sleep(POLL_INTERVAL).await;
        match all_of(call, &proposal.name).await {
            Ok(all) => match all.into_iter().find(|other| other.id == proposal.id) {
                Some(now) => {
                    proposal = now;
                    heard = Instant::now();
                }
                // This asks the leader: the node may only be behind.
                None => drop(read(call, &proposal).await?),
            },
            Err(refusal)
                if heard.elapsed() < OUTAGE_TIMEOUT
                    && refusal.status.is_none_or(|status| status.is_server_error()) => {}
            Err(refusal) => return Err(refusal.into()),
        }
    };
    let output = match call.json {
        true => Output::json_line(&proposal),
        false => outcome(&proposal, end),
    };
    let Some(id) = end.approved.rollout else {
        let code = if end.outcome == ProposalOutcome::Approved {
            SUCCESS
        } else {
            FAILURE
        };
        return Ok(Outcome { output, code });
    };
    output.print().map_err(CommandError::Output)?;
    let last = call
        .connection
        .call::<GetRollout>(&proposal.name, &())
        .await?
        .rollout;
    match last.id == id {
        true => rollout::follow(call, last).await,
        false => Err(CommandError::Failed(
            "another rollout has begun since; `rollcall events` says how this one has ended".into(),
        )),
    }
}
