//! Handlers for the administration of sites.

use rollcall_api_types::Conditional;
use rollcall_api_types::drains::{
    DrainQuery, DrainReport, DrainedCalls, Drains, EndSiteDrain, EndedDrain, GetDrainedCalls, ListSiteDrains,
    SetSiteDrain,
};
use rollcall_api_types::sites::{ListSites, RemoveSite, SetSite, SiteChange, SitesReport};
use rollcall_app::application::Application;
use rollcall_app::audit::Changed;
use rollcall_app::request::conditions::{HeldCondition, Replication, hold};
use rollcall_app::sites::{self, administration, report};
use rollcall_node::{Subject, Verb};
use serde_json::json;

use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    vec![
        row::<ListSites, _>(Verb::Read, |_| Subject::Cluster, list),
        // A site holds credentials, and makes nodes send requests.
        row::<SetSite, _>(Verb::Operate, |_| Subject::Users, set),
        row::<RemoveSite, _>(Verb::Operate, |_| Subject::Users, remove),
        row::<ListSiteDrains, _>(Verb::Read, |_| Subject::Namespaces, list_drains),
        row::<GetDrainedCalls, _>(Verb::Read, |_| Subject::Cluster, drained_calls),
        row::<SetSiteDrain, _>(Verb::Operate, |_| Subject::Cluster, set_drain),
        row::<EndSiteDrain, _>(Verb::Operate, |_| Subject::Cluster, end_drain),
    ]
}

async fn list(request: Request<ListSites>) -> Result<SitesReport, Failure> {
    Ok(report::list(request.app.application(), &request.sender).await?)
}

async fn set(request: Request<SetSite>) -> Result<SiteChange, Failure> {
    request
        .notes
        .parameter("allowOpenAccess", request.body.allow_open_access);
    let app = request.app.application();
    let stored = administration::set(app, &request.sender, &request.query.name, &request.body).await?;
    request.notes.changed([stored.changed]);
    Ok(stored.response)
}

async fn remove(request: Request<RemoveSite>) -> Result<(), Failure> {
    let changed = administration::remove(request.app.application(), &request.query.name).await?;
    request.notes.changed([changed]);
    Ok(())
}

async fn list_drains(request: Request<ListSiteDrains>) -> Result<Drains, Failure> {
    Ok(sites::list_drains(
        request.app.exec().node(),
        &request.sender.scope,
    ))
}

async fn drained_calls(request: Request<GetDrainedCalls>) -> Result<DrainedCalls, Failure> {
    Ok(sites::drained_calls(request.app.application(), &request.sender, &request.query).await?)
}

async fn unchanged<'a>(
    app: &'a Application,
    query: &Conditional<DrainQuery>,
) -> Result<HeldCondition<'a>, Failure> {
    let present = async { Ok(sites::drain_etag(app.executor().node(), &query.target.namespace)) };
    hold(
        app,
        (Replication::Distro, "the drain"),
        query.if_match.as_ref(),
        present,
    )
    .await
}

async fn set_drain(request: Request<SetSiteDrain>) -> Result<DrainReport, Failure> {
    let app = request.app.application();
    let _held = unchanged(app, &request.query).await?;
    let report = sites::set_drain(app, &request.sender, &request.query.target, &request.body).await?;
    request.notes.changed((!report.dry_run).then(|| Changed {
        before: json!(report.replaced),
        after: json!(report.drain),
    }));
    Ok(report)
}

async fn end_drain(request: Request<EndSiteDrain>) -> Result<EndedDrain, Failure> {
    let (app, by) = (request.app.application(), request.sender.event_author(None));
    let _held = unchanged(app, &request.query).await?;
    let report = sites::end_drain_as(app, by, &request.query.target)?;
    request.notes.changed((!report.dry_run).then(|| Changed {
        before: json!(report.ended),
        after: json!(null),
    }));
    Ok(report)
}
