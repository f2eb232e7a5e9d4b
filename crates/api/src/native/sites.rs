//! Handlers for the administration of sites.

use rollcall_api_types::sites::{ListSites, RemoveSite, SetSite, SiteChange, SitesReport};
use rollcall_app::sites::{administration, report};
use rollcall_node::{Subject, Verb};

use crate::native::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    vec![
        row::<ListSites, _>(Verb::Read, |_| Subject::Cluster, list),
        // A site holds credentials, and makes nodes send requests.
        row::<SetSite, _>(Verb::Operate, |_| Subject::Users, set),
        row::<RemoveSite, _>(Verb::Operate, |_| Subject::Users, remove),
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
