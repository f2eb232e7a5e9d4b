//! `/v1/console/namespaces`: namespaces in the form of v1.

use rollcall_core::limits;
use rollcall_node::Subject;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::namespace;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::HttpFailure;

handlers! {
    NAMESPACES: now namespaces -> Json, "Lists the namespaces, returns one namespace, or checks whether an id exists",
        optional "show namespaceId checkNamespaceIdExist customNamespaceId";
    CREATE: waits create -> Json, "Creates a namespace", required "customNamespaceId namespaceName",
        optional "namespaceDesc";
    UPDATE: now update -> Json, "Changes name and description of a namespace", required "namespace namespaceShowName",
        optional "namespaceDesc";
    REMOVE: now remove -> Data, "Removes name and description of a namespace. The services stay", required "namespaceId";
}

/// GET: all namespaces. With `show=all`, only the namespace `namespaceId`. With `checkNamespaceIdExist=true`, whether
/// `customNamespaceId` was created.
///
/// # Errors
/// 500 for an unknown namespace and a missing id, as in Nacos 2.5.1.
fn namespaces(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let api = params.api();
    if params.selects("show", "all")? {
        let id = params.get("namespaceId").unwrap_or_default();
        return match namespace::find(app, params, id) {
            Some(namespace) => Ok(Reply::bare(&namespace)),
            None => Err(HttpFailure::caused(namespace::unknown(id))),
        };
    }
    if params.choice("checkNamespaceIdExist", false)? {
        if !params.has("customNamespaceId") {
            return Err(HttpFailure::not_present("customNamespaceId"));
        }
        let id = params.get("customNamespaceId");
        params
            .sender()
            .check(Subject::Namespace(id.unwrap_or_default()))?;
        return Ok(Reply::bare(
            &id.is_some_and(|id| app.application().namespaces().is_created(id)),
        ));
    }
    Ok(Reply::core(api, &namespace::all(app, params)))
}

/// The value of a required parameter, which may be empty.
fn given<'a>(params: &'a Params, name: &str) -> Result<&'a str, HttpFailure> {
    match params.get(name) {
        None if !params.has(name) => Err(HttpFailure::not_present(name)),
        value => Ok(value.unwrap_or_default()),
    }
}

/// POST: creates the namespace `customNamespaceId`. If the id is blank, makes a new id. Answers false when the
/// namespace was created before.
///
/// # Errors
/// 400 for an illegal parameter, 500 for a missing one.
async fn create(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let desc = params.get("namespaceDesc").unwrap_or_default();
    limits::check_namespace(params.get("customNamespaceId").unwrap_or_default())?;
    limits::check_namespace_name(params.get("namespaceName").unwrap_or_default())?;
    limits::check_namespace_desc(desc)?;
    given(params, "customNamespaceId")?;
    let name = given(params, "namespaceName")?;
    let taken =
        namespace::create_unless_taken(app, params, params.get("customNamespaceId"), name, desc).await?;
    Ok(Reply::bare(&taken.is_none()))
}

/// PUT: changes name and description. Answers true also for an unknown namespace, and false for an illegal text.
///
/// # Errors
/// 500 for a missing parameter.
fn update(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (id, name) = (given(params, "namespace")?, given(params, "namespaceShowName")?);
    let desc = params.get("namespaceDesc").unwrap_or_default();
    if limits::check_namespace_name(name).is_err() || limits::check_namespace_desc(desc).is_err() {
        return Ok(Reply::bare(&false));
    }
    app.application().namespaces().update(id, name, desc)?;
    Ok(Reply::bare(&true))
}

/// DELETE: removes name and description. Answers true also for an unknown namespace.
///
/// # Errors
/// 500 when no namespace is named.
fn remove(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    app.application()
        .namespaces()
        .remove(given(params, "namespaceId")?)?;
    Ok(Reply::bare(&true))
}
