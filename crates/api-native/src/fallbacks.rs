//! Handlers for fallback rules.

use rollcall_api_types::Page;
use rollcall_api_types::fallbacks::{
    BorrowingService, Fallback, FallbackReport, ListBorrowingServices, ListFallbacks, RemoveFallback,
    SetFallback,
};
use rollcall_app::audit::Changed;
use rollcall_app::fallbacks::administration;
use rollcall_app::naming::borrowed;
use rollcall_node::{Subject, Verb};
use serde_json::json;

use crate::{Failure, Request, Row, row};

pub(super) fn rows() -> Vec<Row> {
    vec![
        row::<ListFallbacks, _>(Verb::Read, |_| Subject::Namespaces, list),
        row::<ListBorrowingServices, _>(
            Verb::Read,
            |query| Subject::Services(query.namespace.as_deref()),
            borrowing,
        ),
        // A rule grants access, as a permission does.
        row::<SetFallback, _>(Verb::Operate, |_| Subject::Users, set),
        row::<RemoveFallback, _>(Verb::Operate, |_| Subject::Users, remove),
    ]
}

async fn list(request: Request<ListFallbacks>) -> Result<Page<Fallback>, Failure> {
    Ok(administration::list(
        request.app.application(),
        &request.sender,
        &request.query,
    )?)
}

async fn borrowing(request: Request<ListBorrowingServices>) -> Result<Page<BorrowingService>, Failure> {
    Ok(borrowed::services(request.app.application(), request.sender.scope, request.query).await?)
}

async fn set(request: Request<SetFallback>) -> Result<FallbackReport, Failure> {
    request.notes.parameter("force", request.body.force);
    let report = administration::set(request.app.application(), &request.query, &request.body).await?;
    request.notes.changed((!report.dry_run).then(|| Changed {
        before: json!(report.replaced),
        after: json!(report.rule),
    }));
    Ok(report)
}

async fn remove(request: Request<RemoveFallback>) -> Result<FallbackReport, Failure> {
    let report = administration::remove(request.app.application(), &request.query).await?;
    request.notes.changed((!report.dry_run).then(|| Changed {
        before: json!(report.rule),
        after: json!(null),
    }));
    Ok(report)
}
