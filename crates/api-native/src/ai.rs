//! Handlers for MCP servers and agents.

use rollcall_api_types::ai::{
    AiResource, AiResourceQuery, AiResourceSummary, GetAiResource, ListAiResources, RemoveAiResource,
};
use rollcall_api_types::{ApiError, ErrorCode, Page};
use rollcall_app::ai::error::AiError;
use rollcall_app::ai::queries::{self, AiSelector};
use rollcall_app::ai::{changes, summaries};
use rollcall_node::{Subject, Verb};

use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    vec![
        // The console asks for each user whether there is anything, so the list is filtered and never refused.
        row::<ListAiResources, _>(Verb::Read, |_| Subject::Namespaces, list),
        row::<GetAiResource, _>(Verb::Read, subject, get),
        row::<RemoveAiResource, _>(Verb::Remove, subject, remove),
    ]
}

impl From<AiError> for Failure {
    fn from(error: AiError) -> Self {
        let code = match error {
            AiError::Configuration(refusal) => return refusal.into(),
            AiError::Node(error) => return error.into(),
            AiError::Spec(_) => ErrorCode::Invalid,
            AiError::NotFound(..) | AiError::NoVersion(..) | AiError::NoService(_) => ErrorCode::NotFound,
            AiError::Exists(..) | AiError::VersionExists(..) | AiError::Collision(_) => ErrorCode::Conflict,
            AiError::Unreadable(..) => ErrorCode::Internal,
        };
        ApiError::new(code, error).into()
    }
}

fn subject(query: &AiResourceQuery) -> Subject<'_> {
    Subject::AiResource {
        namespace: &query.namespace,
        name: &query.name,
    }
}

fn selector(query: &AiResourceQuery) -> Result<AiSelector, Failure> {
    let version = query.version.as_deref();
    // An unset variable in a script must not remove all versions.
    for (field, text) in [("name", Some(query.name.as_str())), ("version", version)] {
        if text == Some("") {
            return Err(ApiError::invalid(field, "it must not be empty").into());
        }
    }
    Ok(AiSelector::new(
        query.kind,
        &query.namespace,
        (&query.name, ""),
        version.unwrap_or_default(),
    )?)
}

async fn list(request: Request<ListAiResources>) -> Result<Page<AiResourceSummary>, Failure> {
    let (app, sender, query) = (request.app.application(), &request.sender, &request.query);
    let part = query.search.as_deref().unwrap_or_default().to_lowercase();
    let all = queries::list(app, sender, (query.kind, &query.namespace), |name| {
        name.to_lowercase().contains(&part)
    })
    .await?;
    let page = Page::of(all, &query.paging, |entry| {
        (entry.name.clone(), entry.location.id.clone())
    })?;
    let mut items = Vec::new();
    for entry in &page.items {
        items.push(summaries::summary(app, sender, entry, "").await);
    }
    Ok(Page {
        next: page.next,
        total: page.total,
        ..Page::whole(items)
    })
}

async fn get(request: Request<GetAiResource>) -> Result<AiResource, Failure> {
    Ok(summaries::resource(
        request.app.application(),
        &request.sender,
        &selector(&request.query)?,
    )
    .await?)
}

async fn remove(request: Request<RemoveAiResource>) -> Result<(), Failure> {
    changes::remove(
        request.app.application(),
        &request.sender,
        selector(&request.query)?,
    )
    .await?;
    Ok(())
}
