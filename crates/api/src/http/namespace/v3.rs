//! `/v3/admin/core/namespace` and `/v3/console/core/namespace`: requests that v2 does not have.

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::namespace;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    CREATE: waits create -> Data, "Creates a namespace", required "namespaceName",
        optional "customNamespaceId namespaceDesc";
    COUNT: now count -> Data, "Returns the number of namespaces with an id", required "namespaceId";
    EXISTS: now exists -> Data, "Checks whether a namespace exists", required "customNamespaceId";
}

/// GET check: the number of created namespaces with the id `namespaceId`.
///
/// # Errors
/// 400 when no id is given.
fn count(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let id = params.required("namespaceId")?;
    let exists = app.application().namespaces().is_created(id);
    Ok(Reply::value(params.api(), &u8::from(exists)))
}

/// GET exist: true when somebody has created a namespace with the id `customNamespaceId`.
///
/// # Errors
/// 400 when no id is given.
fn exists(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let id = params.required("customNamespaceId")?;
    Ok(Reply::value(
        params.api(),
        &app.application().namespaces().is_created(id),
    ))
}

/// POST of consoles: creates the namespace `customNamespaceId`. Without an id, makes a new id.
///
/// # Errors
/// As [`namespace::create`].
async fn create(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    namespace::create_with(app, params, "customNamespaceId", false).await
}
