//! Handlers for the bridge. Only administrators may call them: a bridge gives all data to another server.

use rollcall_api_types::bridge::{
    Bridge, BridgeFinished, BridgePruned, BridgePushed, BridgeState, BridgeStatus, FinishBridge, GetBridge,
    GetBridgeStatus, PruneBridge, PushBridge, StartBridge,
};
use rollcall_bridge as bridge;
use rollcall_node::{Subject, Verb};

use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    vec![
        row::<GetBridge, _>(Verb::Read, |_| Subject::Users, describe),
        row::<StartBridge, _>(Verb::Operate, |_| Subject::Users, start),
        row::<GetBridgeStatus, _>(Verb::Read, |_| Subject::Users, status),
        row::<PruneBridge, _>(Verb::Operate, |_| Subject::Users, prune),
        row::<PushBridge, _>(Verb::Operate, |_| Subject::Users, push),
        row::<FinishBridge, _>(Verb::Operate, |_| Subject::Users, finish),
    ]
}

async fn describe(request: Request<GetBridge>) -> Result<BridgeState, Failure> {
    Ok(bridge::describe(request.app.application()))
}

async fn start(request: Request<StartBridge>) -> Result<Bridge, Failure> {
    request.notes.parameter("overwrite", request.body.overwrite);
    request
        .notes
        .parameter("allowOpenAccess", request.body.allow_open_access);
    let started = bridge::start(request.app.application(), request.body).await?;
    // Only checked URLs are sure to have no password.
    request.notes.parameter("nodes", started.nodes.join(","));
    Ok(started)
}

async fn status(request: Request<GetBridgeStatus>) -> Result<BridgeStatus, Failure> {
    Ok(bridge::status(request.app.application(), &request.sender, request.query.fresh).await?)
}

async fn prune(request: Request<PruneBridge>) -> Result<BridgePruned, Failure> {
    let pruned = bridge::prune(request.app.application()).await?;
    request.notes.parameter("removed", pruned.removed);
    request.notes.parameter("replaced", pruned.replaced);
    request.notes.parameter("instances", pruned.instances);
    Ok(pruned)
}

async fn push(request: Request<PushBridge>) -> Result<BridgePushed, Failure> {
    request.notes.parameter("apply", request.body.apply);
    let pushed = bridge::push(request.app.application(), request.body).await?;
    request.notes.parameter("changes", pushed.changes.len());
    Ok(pushed)
}

async fn finish(request: Request<FinishBridge>) -> Result<BridgeFinished, Failure> {
    Ok(bridge::finish(request.app.application(), &request.sender, request.query.force).await?)
}
