//! Handlers for webhooks. Only administrators may call them: a webhook sees all namespaces, and makes nodes send requests.

use std::cmp::Reverse;

use rollcall_api_types::webhooks::{
    CreateWebhook, GetWebhookWarnings, ListWebhookAttempts, ListWebhooks, RemoveWebhook, RotateWebhookSecret,
    SkipWebhookEvent, SkippedEvent, TestWebhook, UpdateWebhook, Webhook, WebhookAttempt, WebhookName,
    WebhookSecret, WebhookWarnings,
};
use rollcall_api_types::{Conditional, Page};
use rollcall_app::application::Application;
use rollcall_app::request::conditions::{HeldCondition, Replication, hold};
use rollcall_app::webhooks::administration;
use rollcall_consensus::parts::conditions;
use rollcall_node::{Subject, Verb};

use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    vec![
        row::<ListWebhooks, _>(Verb::Read, |_| Subject::Users, list),
        row::<CreateWebhook, _>(Verb::Operate, |_| Subject::Users, create),
        row::<UpdateWebhook, _>(Verb::Operate, |_| Subject::Users, update),
        row::<RemoveWebhook, _>(Verb::Operate, |_| Subject::Users, remove),
        row::<RotateWebhookSecret, _>(Verb::Operate, |_| Subject::Users, rotate),
        row::<TestWebhook, _>(Verb::Operate, |_| Subject::Users, test),
        row::<SkipWebhookEvent, _>(Verb::Operate, |_| Subject::Users, skip),
        row::<GetWebhookWarnings, _>(Verb::Read, |_| Subject::Users, warnings),
        row::<ListWebhookAttempts, _>(Verb::Read, |_| Subject::Users, attempts),
    ]
}

async fn list(request: Request<ListWebhooks>) -> Result<Page<Webhook>, Failure> {
    let all = administration::list(request.app.application()).await?;
    Ok(Page::of(all, &request.query, |webhook| webhook.name.clone())?)
}

async fn create(request: Request<CreateWebhook>) -> Result<WebhookSecret, Failure> {
    let creating = administration::create(request.app.application(), &request.query.name, request.body);
    let (secret, changed) = creating.await?;
    request.notes.changed([changed]);
    Ok(secret)
}

async fn unchanged<'a>(
    app: &'a Application,
    query: &Conditional<WebhookName>,
) -> Result<HeldCondition<'a>, Failure> {
    let present = async {
        let mut all = administration::list(app).await?.into_iter();
        Ok(all
            .find(|webhook| webhook.name == query.target.name)
            .and_then(|webhook| webhook.etag))
    };
    hold(
        app,
        (
            Replication::Raft(conditions::Subject::Webhook(query.target.name.as_str().into())),
            "the webhook",
        ),
        query.if_match.as_ref(),
        present,
    )
    .await
}

async fn update(request: Request<UpdateWebhook>) -> Result<(), Failure> {
    if request.body.url.is_some() {
        request.notes.parameter("url", "(hidden)");
    }
    let app = request.app.application();
    let held = unchanged(app, &request.query).await?;
    let changed = held
        .write(administration::update(
            app,
            &request.query.target.name,
            request.body,
        ))
        .await??;
    request.notes.changed([changed]);
    Ok(())
}

async fn remove(request: Request<RemoveWebhook>) -> Result<(), Failure> {
    let app = request.app.application();
    let held = unchanged(app, &request.query).await?;
    Ok(held
        .write(administration::remove(app, &request.query.target.name))
        .await??)
}

async fn rotate(request: Request<RotateWebhookSecret>) -> Result<WebhookSecret, Failure> {
    let app = request.app.application();
    let held = unchanged(app, &request.query).await?;
    Ok(held
        .write(administration::rotate(
            app,
            &request.query.target.name,
            request.body,
        ))
        .await??)
}

async fn test(request: Request<TestWebhook>) -> Result<WebhookAttempt, Failure> {
    Ok(administration::test(request.app.application(), &request.query.name).await?)
}

async fn skip(request: Request<SkipWebhookEvent>) -> Result<SkippedEvent, Failure> {
    let skipped = administration::skip(request.app.application(), &request.query.name).await?;
    request.notes.parameter("event", &skipped.event_id);
    Ok(skipped)
}

async fn warnings(request: Request<GetWebhookWarnings>) -> Result<WebhookWarnings, Failure> {
    Ok(administration::warnings(request.app.application(), &request.query.name).await?)
}

async fn attempts(request: Request<ListWebhookAttempts>) -> Result<Page<WebhookAttempt>, Failure> {
    let all = administration::attempts(request.app.application(), &request.query.name).await?;
    let newest_first = |attempt: &WebhookAttempt| Reverse((attempt.time, attempt.event_id.clone()));
    Ok(Page::of(all, &request.query.paging, newest_first)?)
}
