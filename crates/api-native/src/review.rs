//! Handlers for rules and proposals. Only administrators change rules, so that nobody whom a rule binds can lift it.

use rollcall_api::http::app::HttpApp;
use rollcall_api_types::review::{
    ApproveProposal, Approved, ChangeRule, GetProposal, GetRequirements, ListProposals, ListRules,
    OpenProposal, PreviewRule, Proposal, ProposalQuery, ProposalWithContent, RejectProposal, RemoveRule,
    Requirements, RulePreview, RuleQuery, SetRule, WithdrawProposal,
};
use rollcall_api_types::{Conditional, Page};
use rollcall_app::application::Application;
use rollcall_app::request::Sender;
use rollcall_app::request::conditions::{HeldCondition, Replication, hold};
use rollcall_app::review::proposals::Proposals;
use rollcall_app::rules::{administration as rules, recent_writers};
use rollcall_node::{Subject, Verb};

use crate::row::configuration;
use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    use Verb::{Operate, Propose, Read, Write};
    vec![
        row::<ListRules, _>(Read, |_| Subject::Users, list_rules),
        row::<SetRule, _>(Operate, |_| Subject::Users, set_rule),
        row::<RemoveRule, _>(Operate, |_| Subject::Users, remove_rule),
        row::<PreviewRule, _>(Read, |_| Subject::Users, preview_rule),
        row::<GetRequirements, _>(Read, configuration, requirements),
        row::<ListProposals, _>(Read, |q| Subject::Configurations(q.namespace.as_deref()), list),
        row::<GetProposal, _>(Read, |q| configuration(&q.proposal.name), get),
        row::<OpenProposal, _>(Propose, configuration, open).with_texts(),
        row::<WithdrawProposal, _>(Propose, |q| configuration(&q.name), withdraw),
        row::<ApproveProposal, _>(Write, |q| configuration(&q.name), approve),
        row::<RejectProposal, _>(Write, |q| configuration(&q.name), reject),
    ]
}

async fn list_rules(request: Request<ListRules>) -> Result<Page<ChangeRule>, Failure> {
    let all = rules::list(request.app.application()).await?;
    Ok(Page::of(all, &request.query, |rule| rule.pattern.clone())?)
}

async fn unchanged<'a>(
    app: &'a Application,
    query: &Conditional<RuleQuery>,
) -> Result<HeldCondition<'a>, Failure> {
    let present = async { Ok(rules::etag(app, &query.target.pattern)?) };
    hold(
        app,
        (
            Replication::Raft(rules::subject(app, &query.target.pattern)?),
            "the rule",
        ),
        query.if_match.as_ref(),
        present,
    )
    .await
}

async fn set_rule(request: Request<SetRule>) -> Result<(), Failure> {
    let app = request.app.application();
    let held = unchanged(app, &request.query).await?;
    let changed = held
        .write(rules::set(app, &request.query.target.pattern, request.body))
        .await??;
    request.notes.changed([changed]);
    Ok(())
}

async fn remove_rule(request: Request<RemoveRule>) -> Result<(), Failure> {
    let app = request.app.application();
    let held = unchanged(app, &request.query).await?;
    let changed = held
        .write(rules::remove(app, &request.query.target.pattern))
        .await??;
    request.notes.changed([changed]);
    Ok(())
}

async fn preview_rule(request: Request<PreviewRule>) -> Result<RulePreview, Failure> {
    Ok(recent_writers::preview(request.app.application(), &request.query.pattern).await?)
}

async fn requirements(request: Request<GetRequirements>) -> Result<Requirements, Failure> {
    Ok(rules::requirements(request.app.application(), &request.sender, &request.query).await?)
}

fn proposals<'a>(app: &'a HttpApp, sender: &'a Sender) -> Proposals<'a> {
    Proposals {
        app: app.application(),
        sender,
    }
}

async fn list(request: Request<ListProposals>) -> Result<Page<Proposal>, Failure> {
    Ok(proposals(&request.app, &request.sender).page(&request.query)?)
}

async fn get(request: Request<GetProposal>) -> Result<ProposalWithContent, Failure> {
    Ok(proposals(&request.app, &request.sender)
        .get(&request.query)
        .await?)
}

async fn open(request: Request<OpenProposal>) -> Result<Proposal, Failure> {
    let proposals = proposals(&request.app, &request.sender);
    let name = request.query;
    let id = proposals.open(&name, request.body).await?;
    let opened = proposals.summary(&ProposalQuery { name, id }).await?;
    request.notes.parameter("id", opened.id);
    request.notes.parameter("digest", &opened.digest);
    request
        .notes
        .files(opened.files.iter().map(|file| file.name.clone()));
    Ok(opened)
}

async fn withdraw(request: Request<WithdrawProposal>) -> Result<(), Failure> {
    Ok(proposals(&request.app, &request.sender)
        .withdraw(&request.query)
        .await?)
}

async fn approve(request: Request<ApproveProposal>) -> Result<Approved, Failure> {
    request.notes.parameter("digest", &request.body.digest);
    if let Some(remark) = &request.body.remark {
        request.notes.parameter("remark", remark);
    }
    let proposals = proposals(&request.app, &request.sender);
    let files = proposals.summary(&request.query).await?.files;
    request.notes.files(files.into_iter().map(|file| file.name));
    Ok(proposals.approve(&request.query, request.body).await?)
}

async fn reject(request: Request<RejectProposal>) -> Result<(), Failure> {
    if let Some(remark) = &request.body.remark {
        request.notes.parameter("remark", remark);
    }
    Ok(proposals(&request.app, &request.sender)
        .reject(&request.query, request.body.remark)
        .await?)
}
