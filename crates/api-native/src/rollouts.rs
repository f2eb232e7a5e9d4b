//! Handlers for rollouts.

use rollcall_api_types::Page;
use rollcall_api_types::configurations::ConfigurationAttributes;
use rollcall_api_types::rollouts::{
    CheckRollout, ControlRollout, DismissRollout, GetRollout, GetRolloutAttributes, GetRolloutContent,
    ListRollouts, PreviewRollout, Rollout, RolloutContent, RolloutPreview, RolloutStatus, StartRollout,
};
use rollcall_app::rollouts::{control, preview, start, status};
use rollcall_node::{Subject, Verb};

use crate::failure::Failure;
use crate::request::Request;
use crate::row::{Row, configuration, row};

pub(super) fn rows() -> Vec<Row> {
    vec![
        row::<ListRollouts, _>(
            Verb::Read,
            |q| Subject::Configurations(q.namespace.as_deref()),
            list,
        ),
        row::<GetRollout, _>(Verb::Read, configuration, get),
        row::<GetRolloutContent, _>(Verb::Read, configuration, content),
        row::<GetRolloutAttributes, _>(Verb::Read, configuration, attributes),
        row::<PreviewRollout, _>(Verb::Read, configuration, preview_plan),
        row::<CheckRollout, _>(Verb::Read, configuration, check).with_texts(),
        row::<StartRollout, _>(Verb::Write, configuration, begin).with_texts(),
        row::<ControlRollout, _>(Verb::Write, configuration, act),
        row::<DismissRollout, _>(Verb::Remove, configuration, dismiss),
    ]
}

async fn list(request: Request<ListRollouts>) -> Result<Page<Rollout>, Failure> {
    Ok(status::list(
        request.app.application(),
        &request.sender,
        &request.query,
    )?)
}

async fn get(request: Request<GetRollout>) -> Result<RolloutStatus, Failure> {
    Ok(status::status(request.app.application(), &request.sender, &request.query).await?)
}

async fn attributes(request: Request<GetRolloutAttributes>) -> Result<ConfigurationAttributes, Failure> {
    Ok(status::attributes(request.app.application(), &request.query).await?)
}

async fn content(request: Request<GetRolloutContent>) -> Result<RolloutContent, Failure> {
    Ok(status::content(request.app.application(), &request.query).await?)
}

async fn preview_plan(request: Request<PreviewRollout>) -> Result<RolloutPreview, Failure> {
    Ok(preview::of_plan(
        request.app.application(),
        &request.sender,
        &request.query,
        &request.body,
    )
    .await?)
}

async fn check(request: Request<CheckRollout>) -> Result<RolloutPreview, Failure> {
    Ok(preview::of_change(
        request.app.application(),
        &request.sender,
        &request.query,
        request.body,
    )
    .await?)
}

async fn begin(request: Request<StartRollout>) -> Result<Rollout, Failure> {
    let started = start::start(
        request.app.application(),
        &request.sender,
        &request.query,
        request.body,
    )
    .await?;
    request.notes.parameter("id", started.id);
    request
        .notes
        .files(started.files.iter().map(|file| file.name.clone()));
    request.notes.parameter("steps", started.plan.steps.join(","));
    request
        .notes
        .parameter("wait", started.plan.wait.unwrap_or_default());
    Ok(started)
}

async fn act(request: Request<ControlRollout>) -> Result<Rollout, Failure> {
    request.notes.parameter("id", request.body.id);
    request
        .notes
        .parameter("action", format!("{:?}", request.body.action).to_lowercase());
    Ok(control::act(
        request.app.application(),
        &request.sender,
        &request.query,
        &request.body,
    )
    .await?)
}

async fn dismiss(request: Request<DismissRollout>) -> Result<(), Failure> {
    Ok(control::dismiss(request.app.application(), &request.sender, &request.query).await?)
}
