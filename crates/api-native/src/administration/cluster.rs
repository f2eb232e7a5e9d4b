//! The nodes, their store, their agreement, and the moving of clients.

use std::cmp::Reverse;

use rollcall_api::http::app::HttpApp;
use rollcall_api_types::administration::{
    Agreement, AgreementVerdict, CheckAgreement, ClusterNode, ComparedNode, DataDifference, DrainNode,
    EndDrain, EvenOut, GetLogFilter, GetNodeSettings, GetStore, ListNodes, ListRepairs, LogFilter,
    LogLevelChange, MoveClients, MovedClients, NodeSettings, RemoveStoreMember, Repair, SetLogLevel,
    StoreStatus,
};
use rollcall_api_types::{ApiError, Etag, MissingMember, MissingReason, Page};
use rollcall_app::cluster::{agreement, clients, nodes, process, store};
use rollcall_app::request::Sender;
use rollcall_app::request::conditions;
use rollcall_app::request::{Answers, ask_all};
use rollcall_app::{member_drain, status};
use rollcall_node::{Subject, Verb};
use rollcall_outbound::compare_members::Verdict;

use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    let about_processes = [
        row::<ListNodes, _>(Verb::Read, |_| Subject::Cluster, list),
        row::<GetNodeSettings, _>(Verb::Read, |_| Subject::Cluster, settings),
        row::<GetLogFilter, _>(Verb::Read, |_| Subject::Cluster, log_filter),
        row::<SetLogLevel, _>(Verb::Operate, |_| Subject::Cluster, set_log_level),
        row::<MoveClients, _>(Verb::Operate, |_| Subject::Cluster, move_clients),
        row::<EvenOut, _>(Verb::Operate, |_| Subject::Cluster, even_out),
        row::<GetStore, _>(Verb::Read, |_| Subject::Cluster, store),
        row::<RemoveStoreMember, _>(Verb::Operate, |_| Subject::Cluster, remove_store_member),
        row::<CheckAgreement, _>(Verb::Read, |_| Subject::Cluster, agreement),
        row::<ListRepairs, _>(Verb::Read, |_| Subject::Cluster, repairs),
    ];
    let drains = [
        row::<DrainNode, _>(Verb::Operate, |_| Subject::Cluster, drain),
        row::<EndDrain, _>(Verb::Operate, |_| Subject::Cluster, end_drain),
    ];
    about_processes
        .map(Row::in_every_state)
        .into_iter()
        .chain(drains)
        .collect()
}

async fn list(request: Request<ListNodes>) -> Result<Page<ClusterNode>, Failure> {
    let status::Survey {
        nodes: all, missing, ..
    } = status::survey(request.app.application(), &request.sender).await;
    let page = Page::of(all, &request.query, |node| node.address.clone())?;
    Ok(Page { missing, ..page })
}

async fn settings(request: Request<GetNodeSettings>) -> Result<NodeSettings, Failure> {
    let Request {
        app, sender, query, ..
    } = request;
    let (node, settings) = nodes::ask(
        app.application(),
        &sender,
        query.node.as_deref(),
        process::Settings,
    )
    .await?;
    Ok(NodeSettings { node, settings })
}

async fn log_of(
    app: &HttpApp,
    sender: &Sender,
    node: Option<&str>,
    change: Option<LogLevelChange>,
) -> Result<LogFilter, Failure> {
    let (node, filter) = nodes::ask(app.application(), sender, node, process::LogLevels(change)).await?;
    let filter = filter?;
    let etag = Some(Etag::of(&filter));
    Ok(LogFilter { node, filter, etag })
}

async fn log_filter(request: Request<GetLogFilter>) -> Result<LogFilter, Failure> {
    log_of(&request.app, &request.sender, request.query.node.as_deref(), None).await
}

async fn set_log_level(request: Request<SetLogLevel>) -> Result<LogFilter, Failure> {
    let Request {
        app,
        sender,
        query,
        body,
        notes,
        ..
    } = request;
    process::check_level(&body)?;
    let node = query.target.node.as_deref();
    // That member may be silent, so this holds up no other write.
    if let Some(expected) = &query.if_match {
        let present = log_of(&app, &sender, node, None).await?.etag;
        conditions::check("the filter of the log", expected, present)?;
    }
    let log = log_of(&app, &sender, node, Some(body)).await?;
    notes.parameter("filter", &log.filter);
    Ok(log)
}

async fn move_clients(request: Request<MoveClients>) -> Result<MovedClients, Failure> {
    let Request {
        app,
        sender,
        query,
        body,
        notes,
        ..
    } = request;
    let moved = clients::move_clients(app.application(), &sender, query.node.as_deref(), body).await?;
    notes.parameter("clients", moved.clients);
    Ok(moved)
}

async fn even_out(request: Request<EvenOut>) -> Result<MovedClients, Failure> {
    Ok(clients::even_out(request.app.application(), &request.sender).await)
}

async fn drain(request: Request<DrainNode>) -> Result<MovedClients, Failure> {
    Ok(member_drain::drain(
        request.app.application(),
        &request.sender,
        request.query.node.as_deref(),
    )
    .await?)
}

async fn end_drain(request: Request<EndDrain>) -> Result<(), Failure> {
    Ok(member_drain::end_drain(
        request.app.application(),
        request.query.node.as_deref(),
    )?)
}

async fn store(request: Request<GetStore>) -> Result<StoreStatus, Failure> {
    let Request {
        app, sender, query, ..
    } = request;
    Ok(nodes::ask(
        app.application(),
        &sender,
        query.node.as_deref(),
        store::StoreView,
    )
    .await?
    .1)
}

async fn remove_store_member(request: Request<RemoveStoreMember>) -> Result<(), Failure> {
    let id = u64::from_str_radix(&request.query.id, 16);
    let id = id.map_err(|_| ApiError::invalid("id", "want an id as GET store shows it"))?;
    Ok(request
        .app
        .application()
        .store()
        .remove(id)
        .await
        .map_err(ApiError::conflict)?)
}

async fn agreement(request: Request<CheckAgreement>) -> Result<Agreement, Failure> {
    let found = agreement::compare(request.app.application()).await?;
    let silent = found.nodes.iter().filter(|node| node.error.is_some());
    let silent = silent.map(|node| (node.address.clone(), MissingReason::Silent));
    let older = found
        .stores_not_compared
        .into_iter()
        .map(|node| (node, MissingReason::Older));
    let missing = silent
        .chain(older)
        .map(|(node, reason)| MissingMember { node, reason })
        .collect();
    let nodes = found.nodes.into_iter().map(|node| ComparedNode {
        address: node.address,
        ready: node.ready,
        error: node.error,
    });
    let differences = found.differences.into_iter().map(|difference| DataDifference {
        subject: difference.subject,
        origin: difference.origin,
        changing: difference.changing,
        digests: difference
            .digests
            .into_iter()
            .map(|(node, digest)| (node, digest.to_string()))
            .collect(),
    });
    Ok(Agreement {
        verdict: match found.verdict {
            Verdict::Agree => AgreementVerdict::Agree,
            Verdict::Differ => AgreementVerdict::Differ,
            Verdict::Unknown => AgreementVerdict::Unknown,
        },
        reason: found.reason,
        nodes: nodes.collect(),
        differences: differences.collect(),
        missing,
    })
}

async fn repairs(request: Request<ListRepairs>) -> Result<Page<Repair>, Failure> {
    let asking = ask_all(request.app.application(), &request.sender, nodes::Repairs);
    let Answers { answers, missing } = asking.await;
    let all = answers.into_iter().flat_map(|(_, repairs)| repairs).collect();
    let key = |repair: &Repair| {
        (
            Reverse(repair.time.0),
            repair.node.clone(),
            repair.from.clone(),
            repair.subject.clone(),
        )
    };
    Ok(Page {
        missing,
        ..Page::of(all, &request.query, key)?
    })
}
